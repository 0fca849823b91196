/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ferry's ports in firewalld. */
#include "lib/admin/setup/firewalld.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/for_each.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define PROGRAM "firewall-cmd"
#define SERVICE "ferry"
#define RICH_SERVICE "service name=\"" SERVICE "\""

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

/* A rich rule is the administrator's way to restrict the sources, which must not be undone. */
static bool has_rich_rule(const char *settings, char *const *ports)
{
	for (; *ports; ports++) {
		g_autofree char *start = g_strdup_printf("port port=\"%d", atoi(*ports));

		if (strstr(settings, start))
			return true;
	}
	return strstr(settings, RICH_SERVICE);
}

static bool admits_ferry(const char *settings, char *const *ports)
{
	if (lists(settings, "services", SERVICE) ||
	    g_regex_match_simple(RICH_SERVICE ".* accept", settings, 0, 0))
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
		g_autofree char *out = NULL;
		const int r = RUN(deadline, &out, &cause, PROGRAM, "--permanent", "--service",
				  SERVICE, "--get-ports");

		if (r == 0) {
			*ret_ports = g_strsplit(g_strstrip(out), " ", 0);
			return 0;
		}
		if (!deadline_retry(noticed, POLL_MS))
			return error_set(err, OCF_ERR_INSTALLED, -r,
					 "%s; install Ferry's " SERVICE
					 ".xml in /usr/lib/firewalld/services",
					 cause.text);
	}
}

static int plan_zone(const char *zone, struct ferry_deadline deadline, struct firewalld_plan *plan,
		     struct ferry_error *err)
{
	g_autofree char *runtime = NULL, *permanent = NULL;
	int r = RUN(deadline, &runtime, err, PROGRAM, "--zone", zone, "--list-all");

	if (r < 0 || lists(runtime, "target", "ACCEPT"))
		return r;
	r = RUN(deadline, &permanent, err, PROGRAM, "--permanent", "--zone", zone, "--list-all");
	if (r < 0)
		return r;
	if (admits_ferry(runtime, plan->ports) && admits_ferry(permanent, plan->ports))
		return 0;
	if (!admits_corosync(runtime) || has_rich_rule(runtime, plan->ports) ||
	    has_rich_rule(permanent, plan->ports))
		g_ptr_array_add(plan->closed, g_strdup(zone));
	else
		g_ptr_array_add(plan->zones, g_strdup(zone));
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
