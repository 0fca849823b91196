/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ferry's ports in firewalld. */
#include "lib/admin/setup/firewalld.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/for_each.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define PROGRAM "firewall-cmd"
#define SERVICE "ferry"
#define PACKAGED_DIR "/usr/lib/firewalld/services"

/* firewalld notices a new file only some seconds after its installation. */
#define NOTICE_MS 15000
#define POLL_MS 1000

void firewalld_plan_clear(struct firewalld_plan *plan)
{
	g_clear_pointer(&plan->zones, g_ptr_array_unref);
	g_clear_pointer(&plan->closed, g_ptr_array_unref);
	g_clear_pointer(&plan->ports, g_strfreev);
}

/* Whether the line "KEY: ..." in the output of --list-all has WORD. */
static bool lists(const char *settings, const char *key, const char *word)
{
	g_autofree char *pattern = g_strdup_printf("^ +%s:.* \\Q%s\\E( |$)", key, word);

	return g_regex_match_simple(pattern, settings, G_REGEX_MULTILINE, 0);
}

/* These are the ways of pcs, YaST and crmsh. */
static bool admits_corosync(const char *settings)
{
	return lists(settings, "services", "high-availability") ||
	       lists(settings, "services", "cluster") || lists(settings, "ports", "5405/udp");
}

static int query_ports(const char *service, struct ferry_deadline deadline, char ***ret_ports,
		       struct ferry_error *err)
{
	g_autofree char *out = NULL;
	const int r = RUN(deadline, &out, err, PROGRAM, "--permanent", "--service", service,
			  "--get-ports");

	if (r == 0)
		*ret_ports = g_strsplit(g_strstrip(out), " ", 0);
	return r;
}

/* RANGE begins with "FIRST-LAST", or with a single port. */
static int last_port(const char *range)
{
	const char *end = range + strspn(range, "0123456789");

	return atoi(*end == '-' ? end + 1 : range);
}

static bool overlaps(const char *range, char *const *ports)
{
	for (; *ports; ports++)
		if (atoi(range) <= last_port(*ports) && atoi(*ports) <= last_port(range))
			return true;
	return false;
}

/*
 * A rich rule is the administrator's way to restrict the sources, which must not be undone. Returns
 * 1 if one names any of PORTS, by its number or by a service, else 0 or -errno.
 */
static int has_rich_rule(const char *settings, char *const *ports, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	g_auto(GStrv) by_port = g_strsplit(settings, " port port=\"", 0);
	g_auto(GStrv) by_service = g_strsplit(settings, " service name=\"", 0);

	for (size_t i = 1; i < g_strv_length(by_port); i++)
		if (overlaps(by_port[i], ports))
			return 1;
	for (size_t i = 1; i < g_strv_length(by_service); i++) {
		g_autofree char *name = g_strndup(by_service[i], strcspn(by_service[i], "\""));
		g_auto(GStrv) ranges = NULL;
		const int r = query_ports(name, deadline, &ranges, err);

		if (r < 0)
			return r;
		for (char **range = ranges; *range; range++)
			if (overlaps(*range, ports))
				return 1;
	}
	return 0;
}

static bool admits_ferry(const char *settings, char *const *ports)
{
	if (lists(settings, "services", SERVICE) ||
	    g_regex_match_simple("service name=\"" SERVICE "\".* accept", settings, 0, 0))
		return true;
	for (; *ports; ports++)
		if (!lists(settings, "ports", *ports))
			return false;
	return true;
}

static int read_ports(struct ferry_deadline deadline, char ***ret_ports, struct ferry_error *err)
{
	const struct ferry_deadline noticed = deadline_min(deadline, NOTICE_MS);

	for (;;) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		const int r = query_ports(SERVICE, deadline, ret_ports, &cause);

		if (r == 0)
			return 0;
		if (!deadline_retry(noticed, POLL_MS))
			return error_set(err, OCF_ERR_INSTALLED, -r,
					 "%s; install Ferry's " SERVICE ".xml in " PACKAGED_DIR,
					 cause.text);
	}
}

static int plan_zone(const char *zone, struct ferry_deadline deadline, struct firewalld_plan *plan,
		     struct ferry_error *err)
{
	g_autofree char *runtime = NULL, *permanent = NULL, *both = NULL;
	int r = RUN(deadline, &runtime, err, PROGRAM, "--zone", zone, "--list-all");

	if (r < 0 || lists(runtime, "target", "ACCEPT"))
		return r;
	r = RUN(deadline, &permanent, err, PROGRAM, "--permanent", "--zone", zone, "--list-all");
	if (r < 0)
		return r;
	if (admits_ferry(runtime, plan->ports) && admits_ferry(permanent, plan->ports))
		return 0;
	both = g_strconcat(runtime, permanent, NULL);
	r = admits_corosync(runtime) ? has_rich_rule(both, plan->ports, deadline, err) : 1;
	if (r < 0)
		return r;
	g_ptr_array_add(r > 0 ? plan->closed : plan->zones, g_strdup(zone));
	return 0;
}

int firewalld_make_plan(struct ferry_deadline deadline, struct firewalld_plan *ret_plan,
			struct ferry_error *err)
{
	g_autofree char *default_zone = NULL, *active = NULL;
	g_auto(GStrv) lines = NULL;
	int r;

	*ret_plan = (struct firewalld_plan){
		.zones = g_ptr_array_new_with_free_func(g_free),
		.closed = g_ptr_array_new_with_free_func(g_free),
	};
	r = read_ports(deadline, &ret_plan->ports, err);
	if (r < 0)
		return r;
	r = RUN(deadline, &default_zone, err, PROGRAM, "--get-default-zone");
	if (r < 0)
		return r;
	r = RUN(deadline, &active, err, PROGRAM, "--get-active-zones");
	if (r < 0)
		return r;

	/* Before version 2, the default zone is not listed as active unless it has an interface. */
	r = plan_zone(g_strstrip(default_zone), deadline, ret_plan, err);
	lines = g_strsplit(active, "\n", 0);
	for (char **line = lines; r == 0 && *line; line++) {
		g_autofree char *zone = g_strndup(*line, strcspn(*line, " "));

		if (zone[0] && strcmp(zone, default_zone) != 0)
			r = plan_zone(zone, deadline, ret_plan, err);
	}
	return r;
}

static int open_zone(const char *zone, char *const *ports, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	int r = RUN(deadline, NULL, err, PROGRAM, "--permanent", "--zone", zone, "--add-service",
		    SERVICE);

	if (r < 0 ||
	    RUN(deadline, NULL, NULL, PROGRAM, "--zone", zone, "--add-service", SERVICE) == 0)
		return r;
	/* The runtime configuration knows a new service only after the next reload. */
	for (; r == 0 && *ports; ports++)
		r = RUN(deadline, NULL, err, PROGRAM, "--zone", zone, "--add-port", *ports);
	return r;
}

int firewalld_apply_plan(const struct firewalld_plan *plan, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	ptr_array_for_each (const char, zone, plan->zones) {
		const int r = open_zone(zone, plan->ports, deadline, err);

		if (r < 0)
			return r;
	}
	return 0;
}

int firewalld_keep_services(bool dry_run, struct ferry_error *err)
{
	static const char *const files[] = { SERVICE ".xml", SERVICE "-colo.xml" };
	int count = 0;

	for (size_t i = 0; i < G_N_ELEMENTS(files); i++) {
		g_autofree char *from = g_build_filename(PACKAGED_DIR, files[i], NULL);
		g_autofree char *to = g_build_filename(FIREWALLD_LOCAL_DIR, files[i], NULL);
		g_autofree char *text = NULL;
		size_t size;
		int r;

		if (!g_file_test(from, G_FILE_TEST_EXISTS) || g_file_test(to, G_FILE_TEST_EXISTS))
			continue;
		count++;
		if (dry_run)
			continue;
		r = io_read_file(from, RUN_OUTPUT_MAX, &text, &size);
		if (r < 0)
			return file_error(from, r, err);
		r = io_replace_file(to, text, size, 0644);
		if (r < 0)
			return file_error(to, r, err);
	}
	return count;
}
