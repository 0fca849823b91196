/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry-vm: starts, stops and moves a guest with its memory. */
#include <errno.h>
#include <json-c/json.h>
#include <string.h>

#include "helpers/common/cli.h"
#include "helpers/vm/checkpoints.h"
#include "helpers/vm/options.h"
#include "helpers/vm/stop_params.h"
#include "lib/agent/vm.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/identity.h"

static int verb_start(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct vm_opts opts;
	int r = vm_read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0)
		r = vm_read_way(c, &opts, err);
	return r < 0 ? r : vm_start(&opts, err);
}

/* For verbs that must not fail for a bad value. */
static void try_way(const struct cli *c, struct vm_opts *opts)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (vm_read_way(c, opts, &why) < 0)
		log_warning("%s", why.text);
}

/* An invalid name, path or URI is an error only if the guest is not here; else it is left in BAD.
 */
static int read_for_running(const struct cli *c, struct vm_opts *opts, struct ferry_error *bad,
			    struct ferry_error *err)
{
	if (vm_read_opts(c, opts, bad) < 0 && vm_is_absent(opts))
		return error_set(err, bad->code, bad->err, "%s", bad->text);
	if (!opts->hypervisor)
		opts->hypervisor = VIRT_SYSTEM_URI;
	return 0;
}

static int verb_stop(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct ferry_error bad = FERRY_ERROR_INIT;
	struct vm_opts opts;
	int r = read_for_running(c, &opts, &bad, err);

	(void)ret_code;
	if (r < 0)
		return r;
	if (bad.code)
		log_warning("%s; stopping the guest without it", bad.text);
	try_way(c, &opts);
	return vm_stop(&opts, err);
}

static int verb_monitor(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct ferry_error bad = FERRY_ERROR_INIT;
	const char *word = "";
	struct vm_opts opts;
	int64_t level;
	int r = read_for_running(c, &opts, &bad, err);

	if (r == 0)
		r = cli_get_int(c, "level", 0, 20, &level, err);
	if (r == 0)
		r = vm_monitor(&opts, level >= 10, ret_code, &word, err);
	if (r == 0 && bad.code && *ret_code == OCF_SUCCESS) {
		*ret_code = OCF_DEGRADED;
		error_set(err, OCF_DEGRADED, 0, "%s", bad.text);
	}
	if (r == 0)
		cli_answer(c, "state", json_object_new_string(word));
	return r;
}

static int verb_migrate_to(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	const char *target;
	struct vm_opts opts;
	int r = vm_read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0)
		r = cli_get_name(c, "target", &target, err);
	if (r == 0)
		r = vm_read_way(c, &opts, err);
	return r < 0 ? r : vm_migrate_to(&opts, target, err);
}

static int verb_migrate_from(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	const char *source = NULL;
	struct vm_opts opts;
	int r = vm_read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0 && cli_get(c, "source"))
		r = cli_get_name(c, "source", &source, err);
	return r < 0 ? r : vm_migrate_from(&opts, source, err);
}

/* Every action reads the parameters anew, so a reload only has to warn of what is wrong. It must
 * not fail for a bad word or number, because Pacemaker would restart the guest. */
static int verb_reload(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct vm_opts opts;
	int r = vm_read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0)
		try_way(c, &opts);
	return r;
}

static int verb_validate(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	struct vm_opts opts;
	int64_t level = 0;

	(void)ret_code;
	if (!cli_get(c, "config") && !cli_get(c, "domain"))
		error_set(findings_next(&findings), OCF_ERR_CONFIGURED, EINVAL,
			  "neither config nor domain is set: give the path of the domain's XML, "
			  "or the name of a defined domain");
	vm_collect_opts(c, &opts, &findings);
	vm_collect_way(c, &opts, &findings);
	cli_get_int(c, "level", 0, 20, &level, findings_next(&findings));
	vm_validate(&opts, (int)level, &findings);
	return findings_report(&findings, err);
}

static int verb_discard(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct vm_opts opts;
	int r = vm_read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0 && !cli_flag(c, "yes"))
		r = error_set(err, OCF_ERR_ARGS, EINVAL,
			      "this gives the guest's memory up: say --yes if that is meant");
	return r < 0 ? r : vm_discard(&opts, err);
}

static const struct cli_verb verbs[] = {
	{ "start", "look for the guest's memory, adopt or bring it, else boot behind its gate", "",
	  VM_COMMON VM_WAKING " instance peers migration-address-attribute", false, verb_start },
	{ "stop", "shut the guest down, save or end it; memory that is held is saved in any case",
	  "", VM_STOPPING, false, verb_stop },
	{ "monitor", "tell whether the guest is here: 0, 7 or 1", "",
	  VM_COMMON VM_MOVING VM_SAVING " instance probe stop-mode on-stale sync-time level", true,
	  verb_monitor },
	{ "migrate-to", "move the guest to another node, live", "target",
	  VM_COMMON VM_MOVING " instance", false, verb_migrate_to },
	{ "migrate-from", "check that the guest has arrived here", "",
	  VM_STOPPING " source migration-downtime handoff sync-time", false, verb_migrate_from },
	{ "reload", "warn of what is wrong with parameters that were changed", "",
	  VM_COMMON VM_MOVING VM_SAVING " instance stop-mode on-stale sync-time", true,
	  verb_reload },
	{ "validate", "check the parameters; at level 10 the host too", "",
	  VM_COMMON VM_MOVING VM_SAVING " stop-mode on-stale sync-time level", true,
	  verb_validate },
	{ "discard", "give up a copy that is held here, and the saved memory of the guest", "",
	  VM_COMMON " checkpoint-store yes", false, verb_discard },
	{ "checkpoint-save", "save the guest's memory and end it, or fail with the guest running",
	  "",
	  VM_COMMON " checkpoint-store checkpoint-peers checkpoint-compression "
		    "checkpoint-bandwidth checkpoint-freeze peers migration-address-attribute",
	  false, verb_checkpoint_save },
	{ "checkpoint-restore", "as start, but fail where saved memory cannot be used", "",
	  VM_COMMON " checkpoint-store checkpoint-peers sync-time peers "
		    "migration-address-attribute",
	  false, verb_checkpoint_restore },
	{ "checkpoint-list", "the saved memory that there is, of one guest or of all", "",
	  "domain checkpoint-store", true, verb_checkpoint_list },
	{ "checkpoint-show", "what the manifest of a checkpoint says", "domain",
	  "checkpoint-store id", true, verb_checkpoint_show },
	{ "checkpoint-verify", "read a checkpoint and compare every byte with its manifest",
	  "domain", "checkpoint-store id", true, verb_checkpoint_verify },
	{ "checkpoint-discard", "give a checkpoint up, or all of a guest's", "domain",
	  "checkpoint-store id yes", false, verb_checkpoint_discard },
	{ NULL, NULL, NULL, NULL, false, NULL },
};

static const struct cli_parameter parameters[] = {
	{ "migration-transport", "migration_transport" },
	{ "migration-address-attribute", "migration_address_attribute" },
	{ "migration-downtime", "migration_downtime" },
	{ "migration-bandwidth", "migration_bandwidth" },
	{ "migration-convergence", "migration_convergence" },
	{ "migration-parallel", "migration_parallel" },
	{ "migration-retries", "migration_retries" },
	{ "checkpoint-store", "checkpoint_store" },
	{ "checkpoint-peers", "checkpoint_peers" },
	{ "checkpoint-compression", "checkpoint_compression" },
	{ "checkpoint-freeze", "checkpoint_freeze" },
	{ NULL, NULL },
};

static bool nothing_here(const struct cli *c)
{
	struct findings ignored = FINDINGS_INIT;
	struct vm_opts opts;

	vm_collect_opts(c, &opts, &ignored);
	return vm_is_absent(&opts);
}

static const struct cli_program program = {
	.stop = "stop",
	.nothing_here = nothing_here,
	.name = "ferry-vm",
	.prepare = vm_stop_params_prepare,
	.parameters = parameters,
	.patient = "checkpoint-save checkpoint-restore checkpoint-verify",
	.forgiving = "stop monitor migrate-from reload",
	.summary = "moves, starts and stops a guest without losing its memory",
	.options = vm_options,
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
