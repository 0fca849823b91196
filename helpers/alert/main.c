/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pacemaker's alert agent for Ferry's guests: ferry-alert(8). */
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "helpers/common/background.h"
#include "helpers/common/cli.h"
#include "lib/alert/notify.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

#define ALERT_USER "hacluster"
#define ALERTS_XPATH "/cib/configuration/alerts/alert[contains(@path,'/ferry-alert')]"
#define SELECTS_ALL "select[select_attributes[not(*)] and select_fencing and select_resources]"
#define NICENESS 10

/* cli_verb.id */
enum {
	V_TEST = 1 << 0,
	V_NOTIFY = 1 << 1,
};

struct params {
	struct alert_opts alert;
};

static const struct param param_table[] = {
	{
		.name = "recipient",
		PARAM_CHECKED(alert.recipient, "RECIPIENT", alert_recipient_valid,
			      ALERT_RECIPIENT_HINT),
		.verbs = V_TEST,
		.shortdesc = "A mail address, or the absolute path of a program",
	},
	{ 0 },
};

static int read_params(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	params->alert.host = cli_node(cli);
	params->alert.deadline = cli_deadline(cli);
	return cli_read_params(cli, params, err);
}

static const char *get_text(const char *name)
{
	g_autofree char *variable = g_strconcat("CRM_alert_", name, NULL);
	const char *value = getenv(variable);

	return value ? value : "";
}

static int64_t get_number(const char *name)
{
	return g_ascii_strtoll(get_text(name), NULL, 10);
}

/* Like pacemaker-execd, keep no other groups. What works for root may fail for a real alert. */
static int drop_root(struct ferry_error *err)
{
	const struct passwd *user;

	if (geteuid() != 0)
		return 0;
	user = getpwnam(ALERT_USER);
	if (!user)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "there is no user " ALERT_USER "; install Pacemaker");
	if (setgroups(0, NULL) < 0 || setgid(user->pw_gid) < 0 || setuid(user->pw_uid) < 0)
		return error_errno(err, errno, "cannot become " ALERT_USER);
	return 0;
}

static int verb_notify(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	const struct alert_event event = {
		.kind = get_text("kind"),
		.node = get_text("node"),
		.desc = get_text("desc"),
		.rsc = get_text("rsc"),
		.task = get_text("task"),
		.attribute_name = get_text("attribute_name"),
		.rc = get_number("rc"),
		.target_rc = get_number("target_rc"),
		.status = get_number("status"),
		.interval = get_number("interval"),
		.timestamp_epoch = get_number("timestamp_epoch"),
	};
	int r;

	if (!event.kind[0])
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "CRM_alert_kind is not set; to send a test, run: ferry-alert "
				 "test");
	r = drop_root(err);
	if (r < 0)
		return r;
	/* Events come in bursts during a failover, which needs the processors more. */
	setpriority(PRIO_PROCESS, 0, NICENESS);
	log_set_sink(log_to_syslog, NULL);
	params->alert.recipient = get_text("recipient");
	return log_failure(alert_notify(&params->alert, &event, err), err);
}

static int send_test(const struct alert_opts *opts, struct ferry_error *err)
{
	g_autofree char *summary = g_strdup_printf("This is a test from %s", opts->host);

	return alert_send(opts, &(struct alert){ "test", "", summary, "Nothing has failed.\n" },
			  err);
}

/* Like Pacemaker, go on after a recipient has failed. Returns the first error. */
static int test_recipients(struct alert_opts *opts, const xmlNode *alert, struct ferry_error *err)
{
	int r = 0;

	xml_for_each_child (recipient, alert, "recipient") {
		opts->recipient = cib_attr(recipient, "value");
		if (r == 0)
			r = send_test(opts, err);
		else
			call_or_warn(send_test, opts);
	}
	return r;
}

static int test_configured(struct alert_opts *opts, const xmlNode *alert, struct ferry_error *err)
{
	if (access(cib_attr(alert, "path"), X_OK) < 0)
		return error_errno(err, errno, "alert %s: %s", cib_id(alert),
				   cib_attr(alert, "path"));
	if (!xml_xpath_node(alert, SELECTS_ALL))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "alert %s must select all attributes, fencing and resources; see "
				 "ferry-alert(8)",
				 cib_id(alert));
	if (!xml_child(alert, "recipient"))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "alert %s has no recipient; see ferry-alert(8)", cib_id(alert));
	if (!xml_xpath_node(alert, ".//meta_attributes/nvpair[@name='timeout']"))
		log_warning("alert %s has Pacemaker's default timeout, which can end it before it "
			    "has reported a loss of redundancy; set meta timeout=300s",
			    cib_id(alert));
	return test_recipients(opts, alert, err);
}

static int verb_test(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = drop_root(err);

	if (r < 0)
		return r;
	if (params->alert.recipient)
		return send_test(&params->alert, err);
	r = pacemaker_query(NULL, ALERTS_XPATH, cli_deadline(cli), &doc, err);
	if (r < 0)
		return r;
	if (!doc)
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "no alert of the cluster uses ferry-alert; see ferry-alert(8)");
	xml_for_each_match (alert, xmlDocGetRootElement(doc), "//alert") {
		if (r == 0)
			r = test_configured(&params->alert, alert, err);
		else
			call_or_warn(test_configured, &params->alert, alert);
	}
	return r;
}

static const struct cli_verb verbs[] = {
	{
		.name = "test",
		.id = V_TEST,
		.flags = VERB_QUIET | VERB_ANY_USER,
		.args = { "recipient" },
		.run = verb_test,
		.shortdesc = "Send a test alert from this node",
		.longdesc = "Check the alert's configuration, and send a test from this node to "
			    "each of its recipients. With a RECIPIENT, only send a test to that. "
			    "Root sends it as " ALERT_USER ", as Pacemaker would.",
	},
	{
		.name = "notify",
		.id = V_NOTIFY,
		/* Pacemaker enforces the alert's timeout, but does not tell it to the agent. */
		.flags = VERB_QUIET | VERB_ANY_USER | VERB_SLOW | VERB_INTERNAL,
		.run = verb_notify,
		.shortdesc = "Handle the event in CRM_alert_*; implied when Pacemaker calls",
	},
	{ 0 },
};

static const struct cli_program program = {
	.name = "ferry-alert",
	.shortdesc = "Report lost redundancy, failed migrations, failovers and lost memory",
	.params = param_table,
	.verbs = verbs,
	.strict_verbs = ALL_VERBS,
	.params_size = sizeof(struct params),
	.read_params = read_params,
	.interactive = true,
};

int main(int argc, char **argv)
{
	char notify[] = "notify";

	/* Pacemaker passes no arguments to an alert agent. */
	if (argc == 1 && get_text("kind")[0])
		return cli_main(&program, 2, (char *[]){ argv[0], notify, NULL });
	return cli_main(&program, argc, argv);
}
