/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The process in the trial container (lib/container/validate.c). It opens a TCP connection to
 * itself, as descriptors 3 to 5, and waits to be killed.
 */
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

int main(void)
{
	struct sockaddr_in address = { .sin_family = AF_INET,
				       .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	struct sockaddr *generic = (struct sockaddr *)&address;
	socklen_t len = sizeof address;
	const int listener = socket(AF_INET, SOCK_STREAM, 0);
	const int client = socket(AF_INET, SOCK_STREAM, 0);

	if (listener < 0 || client < 0 || bind(listener, generic, len) < 0 ||
	    listen(listener, 1) < 0 || getsockname(listener, generic, &len) < 0 ||
	    connect(client, generic, len) < 0 || accept(listener, NULL, NULL) < 0)
		return EXIT_FAILURE;
	for (;;)
		pause();
}
