/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/domain/domstatus.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define STATUS_MAX (2 * 1024 * 1024)
#define GATE_PREFIX "/dev/mapper/ferry-"

static int bad_status(struct ferry_error *err, const char *what)
{
	return error_set(err, OCF_ERR_GENERIC, EINVAL, "libvirt's status file: %s", what);
}

/* After a failed migration the phase is "confirm3_cancelled", and libvirt resumes the guest. */
static bool is_moved_away(const xmlNode *root)
{
	const xmlNode *job = xml_child(root, "job");
	char async[24], phase[24];

	return job && xml_attr(job, "async", async, sizeof async, NULL) == 0 &&
	       strcmp(async, "migration out") == 0 &&
	       xml_attr(job, "phase", phase, sizeof phase, NULL) == 0 &&
	       strcmp(phase, "confirm3") == 0;
}

static enum virt_job job_of(const xmlNode *root)
{
	char async[32];

	if (xml_attr(xml_child(root, "job"), "async", async, sizeof async, NULL) < 0)
		return VIRT_JOB_UNKNOWN;
	return virt_job_from_status(async);
}

bool domstatus_is_drbd(const char *path)
{
	return strncmp(path, "/dev/drbd", strlen("/dev/drbd")) == 0;
}

/* Is PATH named like a gate? The first one's resource is noted in S. */
static bool note_gate(const char *path, struct domstatus *s)
{
	const char *name, *dash;

	if (strncmp(path, GATE_PREFIX, strlen(GATE_PREFIX)) != 0)
		return false;
	name = path + strlen(GATE_PREFIX);
	dash = strrchr(name, '-');
	if (!dash || !dash[1] || dash[1 + strspn(dash + 1, "0123456789")])
		return false;
	if (!s->gate[0])
		snprintf(s->gate, sizeof s->gate, "%.*s", (int)(dash - name), name);
	return true;
}

/* LAYER is a <disk> or a <backingStore>. False for an empty drive, and at the end of a chain. */
static bool source_of(const xmlNode *layer, char ret_path[PATH_MAX])
{
	static const char *const attrs[] = { "dev", "file", "name", "volume" };

	for (size_t i = 0; i < sizeof attrs / sizeof *attrs; i++)
		if (xml_attr(xml_child(layer, "source"), attrs[i], ret_path, PATH_MAX, NULL) == 0 &&
		    ret_path[0])
			return true;
	return false;
}

static void note_sources(const xmlNode *layer, struct domstatus *s)
{
	char path[PATH_MAX];

	for (; layer && source_of(layer, path); layer = xml_child(layer, "backingStore"))
		if (s->nsources < sizeof s->sources / sizeof *s->sources)
			s->sources[s->nsources++] = XXH3_64bits(path, strlen(path));
}

bool domstatus_uses(const struct domstatus *s, const char *source)
{
	const uint64_t hash = XXH3_64bits(source, strlen(source));

	for (unsigned int i = 0; i < s->nsources; i++)
		if (s->sources[i] == hash)
			return true;
	return false;
}

static void read_disk(const xmlNode *disk, struct domstatus *s)
{
	struct domstatus_disk d = { .overlay = false };
	const xmlNode *layer = disk;
	char path[PATH_MAX];

	note_sources(disk, s);
	if (!source_of(disk, path) || note_gate(path, s) || domstatus_is_drbd(path))
		return;
	snprintf(d.source, sizeof d.source, "%.*s", (int)sizeof d.source - 1, path);
	xml_attr(xml_child(disk, "target"), "dev", d.target, sizeof d.target, NULL);
	while ((layer = xml_child(layer, "backingStore")) && source_of(layer, path))
		d.overlay |= note_gate(path, s) || domstatus_is_drbd(path);
	if (!xml_child(disk, "readonly") && s->noff_drbd < DOMSTATUS_DISKS)
		s->off_drbd[s->noff_drbd++] = d;
}

int domstatus_parse(const char *xml, size_t len, struct domstatus *ret_status,
		    struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *root, *domain;
	struct domstatus s;
	uint64_t pid = 0;
	int r = xml_read_doc(xml, len, STATUS_MAX, "libvirt's status file", &doc, err);

	if (r < 0)
		return r;
	memset(&s, 0, sizeof s);
	root = xmlDocGetRootElement(doc);
	domain = xml_child(root, "domain");
	if (!xml_is(root, "domstatus") || !domain || xml_next(domain, "domain"))
		return bad_status(err, "not one <domain> in a <domstatus>");
	r = xml_attr(root, "state", s.state_name, sizeof s.state_name, err);
	if (r == 0)
		r = xml_attr(root, "reason", s.reason_name, sizeof s.reason_name, err);
	if (r == 0)
		r = xml_attr_u64(root, "pid", INT_MAX, &pid, err);
	if (r == -ENOENT || (r == 0 && pid == 0))
		return bad_status(err, "no pid");
	if (r == 0 && (s.state_name[0] == '\0' || s.reason_name[0] == '\0'))
		return bad_status(err, "no state or no reason");
	s.pid = (pid_t)pid;
	s.migrated = is_moved_away(root);
	if (r == 0)
		r = xml_text(xml_child(domain, "name"), s.name, sizeof s.name, err);
	if (r == 0)
		r = xml_text(xml_child(domain, "uuid"), s.uuid, sizeof s.uuid, err);
	if (r == 0 && (s.name[0] == '\0' || !uuid_valid(s.uuid)))
		return bad_status(err, "no name or no uuid");
	if (r == 0)
		r = run_meta_from_domain(domain, &s.meta, err);
	origin_from_domain(domain, &s.origin);
	s.job = job_of(root);
	s.state = domstate_from_status(s.state_name, s.reason_name, s.job);
	for (const xmlNode *n = xml_child(xml_child(domain, "devices"), "disk"); n;
	     n = xml_next(n, "disk"))
		read_disk(n, &s);
	s.frozen = frozen_in_domain(domain);
	if (r == 0)
		*ret_status = s;
	return r;
}
