/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Init of the Linux guest: verifies memory and disk on a real kernel with virtio.
 *
 * Every few milliseconds it writes a block derived from a sequence number to the next slot on the
 * disk, verifies another slot against the sequence number kept in memory, and verifies a piece of a
 * constant memory pattern. It then updates sector 1 as witness.S does, so the same tools can watch
 * it. Progress goes to the console. O_DIRECT keeps the page cache from hiding the disk's contents.
 *
 * With server=ADDRESS on the kernel's command line, it takes each step for one byte from a TCP
 * client instead, and replies with the beginning of sector 1 (src/linux_client.c).
 *
 * There, pattern_mib=N sets the size of the pattern, and interval_us=N the pause after each step.
 *
 * With --file PATH it is a service of the installed guest (guest/debian), and uses that file.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define BLOCK 16384
#define SLOTS_OFFSET (1 << 20) /* past the witness's sectors */
#define SLOTS 1024
#define SERVER_SLOTS 64
#define SERVER_PORT 7
#define PATTERN_MIB 8
#define PIECE (64 << 10)

struct block {
	uint64_t sequence, checksum;
	uint64_t words[BLOCK / 8 - 2];
};

struct witness {
	char magic[4];
	uint32_t nonce, counter, errors;
	char rest[496];
};

/* The kernel passes the parameters that it does not know in the environment. */
static unsigned int get_parameter(const char *name, unsigned int fallback)
{
	const char *value = getenv(name);

	return value ? (unsigned int)atoi(value) : fallback;
}

static uint64_t mix(uint64_t x)
{
	x ^= x >> 33;
	x *= 0xff51afd7ed558ccdULL;
	x ^= x >> 33;
	x *= 0xc4ceb9fe1a85ec53ULL;
	return x ^ x >> 33;
}

static void fill(struct block *b, uint64_t sequence, uint32_t nonce)
{
	uint64_t sum = mix(sequence ^ (uint64_t)nonce << 32);

	b->sequence = sequence;
	for (size_t i = 0; i < BLOCK / 8 - 2; i++) {
		b->words[i] = mix(sequence * 2048 + i) ^ nonce;
		sum = mix(sum ^ b->words[i]);
	}
	b->checksum = sum;
}

/* The files in /modules are numbered in load order. */
static void load_modules(void)
{
	char path[64];

	for (int i = 0; i < 32; i++) {
		snprintf(path, sizeof(path), "/modules/%02d.ko", i);
		int fd = open(path, O_RDONLY | O_CLOEXEC);

		if (fd < 0)
			return;
		if (syscall(SYS_finit_module, fd, "", 0) < 0)
			perror(path);
		close(fd);
	}
}

static void start_guest_agent(void)
{
	if (access("/agent/start", X_OK) == 0 && fork() == 0) {
		execl("/agent/start", "start", NULL);
		_exit(1);
	}
}

static int open_disk(void)
{
	for (int i = 0; i < 200; i++) {
		int fd = open("/dev/vda", O_RDWR | O_DIRECT | O_SYNC | O_CLOEXEC);

		if (fd < 0)
			fd = open("/dev/xvda", O_RDWR | O_DIRECT | O_SYNC | O_CLOEXEC);
		if (fd >= 0)
			return fd;
		usleep(50000);
	}
	return -1;
}

static void report_error(const char *what, uint64_t sequence, uint32_t *errors)
{
	++*errors;
	printf("mismatch in %s at %llu: errors %u\n", what, (unsigned long long)sequence, *errors);
}

struct workload {
	int disk;
	unsigned int slots;
	size_t pattern_size;
	uint64_t sequence, written[SLOTS], *pattern;
	struct block *b, *expected;
	struct witness *w;
};

static void verify_slot(struct workload *load, size_t slot)
{
	if (!load->written[slot])
		return;
	fill(load->expected, load->written[slot], load->w->nonce);
	if (pread(load->disk, load->b, BLOCK, SLOTS_OFFSET + (off_t)slot * BLOCK) != BLOCK ||
	    memcmp(load->b, load->expected, BLOCK) != 0)
		report_error("block on the disk", load->written[slot], &load->w->errors);
}

/* The slot that is verified is the next to be overwritten, so no write escapes. */
static void step(struct workload *load)
{
	const uint64_t sequence = ++load->sequence;
	const size_t slot = sequence % load->slots;
	const size_t piece = sequence % (load->pattern_size / PIECE) * (PIECE / 8);
	struct witness *w = load->w;

	fill(load->b, sequence, w->nonce);
	if (pwrite(load->disk, load->b, BLOCK, SLOTS_OFFSET + (off_t)slot * BLOCK) != BLOCK)
		report_error("write", sequence, &w->errors);
	load->written[slot] = sequence;
	verify_slot(load, (slot + 1) % load->slots);
	for (size_t i = piece; i < piece + PIECE / 8; i++)
		if (load->pattern[i] != mix(i ^ w->nonce)) {
			report_error("memory", i, &w->errors);
			break;
		}
	w->counter = (uint32_t)sequence;
	if (pwrite(load->disk, w, 512, 512) != 512)
		report_error("sector 1", sequence, &w->errors);
	if (sequence % 100 == 1)
		printf("at %llu, errors %u\n", (unsigned long long)sequence, w->errors);
}

static int listen_at(const char *address)
{
	struct sockaddr_in in = { .sin_family = AF_INET, .sin_addr.s_addr = inet_addr(address) };
	struct ifreq request = { .ifr_name = "eth0" };
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	memcpy(&request.ifr_addr, &in, sizeof(in));
	ioctl(fd, SIOCSIFADDR, &request);
	request.ifr_flags = IFF_UP;
	ioctl(fd, SIOCSIFFLAGS, &request);
	in.sin_port = htons(SERVER_PORT);
	if (bind(fd, (struct sockaddr *)&in, sizeof(in)) < 0 || listen(fd, 64) < 0)
		perror(address);
	return fd;
}

/* A new connection replaces the old one. The power button, or the keyboard, ends the loop. */
static void serve(struct workload *load, const char *address)
{
	struct pollfd fds[] = { { listen_at(address), POLLIN, 0 },
				{ -1, POLLIN, 0 },
				{ open("/dev/input/event0", O_RDONLY), POLLIN, 0 },
				{ open("/dev/input/event1", O_RDONLY), POLLIN, 0 } };
	const unsigned int interval_us = get_parameter("interval_us", 0);
	char request;

	load->slots = SERVER_SLOTS;
	while (poll(fds, 4, -1) > 0 && !fds[2].revents && !fds[3].revents) {
		if (fds[0].revents) {
			close(fds[1].fd);
			fds[1].fd = accept(fds[0].fd, NULL, NULL);
		} else if (read(fds[1].fd, &request, 1) == 1) {
			step(load);
			send(fds[1].fd, load->w, offsetof(struct witness, rest), MSG_NOSIGNAL);
			if (interval_us)
				usleep(interval_us);
		} else {
			close(fds[1].fd);
			fds[1].fd = -1;
		}
	}
	printf("powering off\n");
}

/* The oldest slot is left out: an unacknowledged step may have overwritten it. */
static void verify_previous_boot(struct workload load)
{
	if (pread(load.disk, load.w, 512, 512) != 512)
		return;
	for (uint32_t age = 0; age < SERVER_SLOTS - 1 && age < load.w->counter; age++) {
		const uint32_t sequence = load.w->counter - age;

		load.written[sequence % SERVER_SLOTS] = sequence;
		verify_slot(&load, sequence % SERVER_SLOTS);
	}
	printf("boot %u left step %u, errors %u\n", load.w->nonce, load.w->counter, load.w->errors);
}

static void run_workload(int disk, uint32_t nonce)
{
	static struct workload load = { .slots = SLOTS };

	load.disk = disk;
	load.pattern_size = (size_t)get_parameter("pattern_mib", PATTERN_MIB) << 20;
	load.pattern = malloc(load.pattern_size);
	if (!load.pattern || posix_memalign((void **)&load.b, 4096, BLOCK) ||
	    posix_memalign((void **)&load.expected, 4096, BLOCK) ||
	    posix_memalign((void **)&load.w, 4096, sizeof(*load.w)))
		return;
	if (getpid() != 1)
		verify_previous_boot(load);
	*load.w = (struct witness){ .magic = { 'T', 'I', 'C', 'K' }, .nonce = nonce };
	for (size_t i = 0; i < load.pattern_size / 8; i++)
		load.pattern[i] = mix(i ^ nonce);
	if (getenv("server")) {
		serve(&load, getenv("server"));
		return;
	}
	for (;;) {
		step(&load);
		usleep(get_parameter("interval_us", 5000));
	}
}

int main(int argc, char **argv)
{
	struct timespec t;
	int disk;

	if (argc == 3 && strcmp(argv[1], "--file") == 0) {
		disk = open(argv[2], O_RDWR | O_CREAT | O_DIRECT | O_SYNC, 0600);
		if (disk < 0)
			return 1;
		sync();
		run_workload(disk, (uint32_t)mix((uint64_t)time(NULL)));
		return 0;
	}
	if (getpid() != 1) /* as /sbin/poweroff, which the kernel runs when Xen asks it to */
		return reboot(RB_POWER_OFF);
	mkdir("/dev", 0755);
	mount("dev", "/dev", "devtmpfs", 0, NULL);
	int console = open("/dev/ttyS0", O_RDWR);

	if (console >= 0) {
		dup2(console, 1);
		dup2(console, 2);
	}
	setvbuf(stdout, NULL, _IOLBF, 0);
	load_modules();
	start_guest_agent();
	disk = open_disk();
	clock_gettime(CLOCK_REALTIME, &t);
	if (disk < 0)
		printf("no disk\n");
	else
		run_workload(disk,
			     (uint32_t)mix((uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec));
	reboot(RB_POWER_OFF);
	return 1;
}
