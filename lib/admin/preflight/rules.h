/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The preflight's rules: can a node run a guest, or be the target of its migration? They judge the
 * facts that facts.c has collected on that node. Commands use both through check_target.h.
 *
 * The preflight is only for the administrator's commands. Whoever starts a migration, the agent
 * makes a last check of its own: migration_check() in lib/vm/migration/check.c.
 */
#pragma once

#include "lib/util/findings.h"
#include "lib/util/json.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/virt/host_info.h"

/* What each rule requires of the node. Names in capitals are members of struct preflight. */
enum preflight_rule {
	RULE_CONFIG = 1 << 0, /* it can read the file in the parameter config */
	RULE_LIBVIRT = 1 << 1, /* its libvirtd answers */
	RULE_GUEST = 1 << 2, /* with RULE_LIBVIRT: it can describe the domain NAME */
	RULE_AGENT = 1 << 3, /* the agent's validate-all accepts PARAMS */
	RULE_CAN_SEND = 1 << 4, /* the agent's checks before migrate_to pass */
	RULE_FIRMWARE_SHARED = 1 << 5, /* with RULE_GUEST: other nodes get the firmware state */
	RULE_XML = 1 << 6, /* XML fits PARAMS and the hypervisor */
	RULE_NAME_FREE = 1 << 7, /* it has no domain of the guest's name; else -EEXIST */
	RULE_CONFIG_FREE = 1 << 8, /* it has no file for that name in CONFIG_DIR; else -EEXIST */
	RULE_FIRMWARE_FREE = 1 << 9, /* no domain there uses the paths of the firmware state */
	RULE_SHARED_DISKS = 1 << 10, /* it provably shares DISKS */
	RULE_DOMAIN = 1 << 11, /* it has the CPU model, machine type, networks and images of XML */
	RULE_IMAGES = 1 << 12, /* it has the optional images too, and those for the next boot */
	RULE_CONNECTION = 1 << 13, /* it reaches libvirt on PEER */
	RULE_CAPACITY = 1 << 14, /* it could allocate the memory of XML if nothing else ran there */
	/* These compare the node with SOURCE, and need DEF. */
	RULE_VERSIONS = 1 << 15, /* it could restore a checkpoint from there */
	RULE_HOST_CPU = 1 << 16, /* it has the same CPU, if the guest sees that of its host */
	RULE_MEMORY = 1 << 17, /* it has the memory that the guest uses now */
	RULE_MAX_MEMORY = 1 << 18, /* it has all the memory that the guest may use */
};

/* The node that has the guest now. */
struct preflight_source {
	struct virt_host_info host;
	uint64_t resident; /* bytes of memory that the guest uses */
	const char *xml, *live_xml; /* of its domain; "" if there is none */
};

/* A question about one node. Members are borrowed, and needed only if a chosen rule uses them. */
struct preflight {
	unsigned int errors, warnings; /* the rules to apply, by the severity of a violation */

	/* For collecting the facts */
	const char *name; /* of the domain, if there is no XML */
	const char *xml;
	const char *live_xml; /* has the actual CPU model; by default XML */
	char *const *params; /* the agent's NAME=VALUE, then NULL */
	const char *peer;
	struct json_object *disks; /* an array of the results of sharing_begin() */
	bool is_container;
	bool has_disks; /* RULE_DOMAIN also requires the writable disks */
	bool await_libvirt; /* wait for a libvirtd that is restarting */

	/* For judging them */
	struct preflight_source source;
	const struct domxml *def; /* the guest as it is on the source */
	const char *target; /* the node's name, for the messages about memory */
	bool suggest_force; /* the command's --force skips RULE_HOST_CPU and RULE_MEMORY */
};

/* The arguments with which preflight_op_facts collects what the rules need. Release the result. */
struct json_object *preflight_request(const struct preflight *preflight);

/*
 * Apply the rules to FACTS, and add to FINDINGS under TOPIC. Returns the highest enum severity
 * found. A missing or malformed fact is always an error among the findings, and gives -ENODATA.
 */
int preflight_judge(const struct preflight *preflight, struct json_object *facts, const char *topic,
		    struct findings *findings);

/* Read the fact of RULE_LIBVIRT. Returns false if it is missing or malformed. */
bool preflight_read_host(struct json_object *facts, struct virt_host_info *ret_host);

/* Likewise, with that of RULE_GUEST. The strings are always set, and belong to FACTS. */
bool preflight_read_source(struct json_object *facts, struct preflight_source *ret_source);
