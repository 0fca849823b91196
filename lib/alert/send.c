/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The delivery of an alert. */
#include "lib/alert/send.h"

#include <errno.h>
#include <glib.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/run.h"

/* Narrower than RFC 5322, so that sendmail cannot take it for an option, a file or a pipe. */
#define ADDRESS_PATTERN "[A-Za-z0-9_][A-Za-z0-9_.+=-]{0,63}(@[A-Za-z0-9][A-Za-z0-9.-]{0,254})?"
#define PROGRAM_PATTERN "/[^\\x00-\\x20\\x7f]+"
#define SUBJECT_MAX 200

bool alert_recipient_valid(const char *recipient)
{
	return g_regex_match_simple("\\A(" ADDRESS_PATTERN "|" PROGRAM_PATTERN ")\\z", recipient,
				    G_REGEX_RAW, 0);
}

char *alert_mail_headers(const char *recipient, const struct alert *alert)
{
	g_autofree char *subject = g_strndup(alert->summary, SUBJECT_MAX);

	for (char *c = subject; *c; c++)
		if (!g_ascii_isprint(*c))
			*c = '?';
	return g_strdup_printf("To: %s\nSubject: [Ferry] %s\nX-Ferry-Alert: %s\n"
			       "Auto-Submitted: auto-generated\nMIME-Version: 1.0\n"
			       "Content-Type: text/plain; charset=utf-8\n\n",
			       recipient, subject, alert->code);
}

static int deliver(const char *const argv[], const char *input, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	int r = run_with_input(argv, input, deadline, &result, err);

	if (r < 0)
		return r;
	if (result.status != 0)
		return error_fail(err, EIO, "%s has exited with %d%s%s", argv[0], result.status,
				  result.err[0] ? ": " : "", result.err);
	return 0;
}

int alert_send(const struct alert_opts *opts, const struct alert *alert, struct ferry_error *err)
{
	const char *to = opts->recipient;
	g_autofree char *text = g_strdup_printf("%s.\n\n%s\nSent by ferry-alert(8) on %s.\n",
						alert->summary, alert->advice, opts->host);
	int r;

	if (!alert_recipient_valid(to))
		return error_fail(err, EINVAL, "recipient '%.64s': " ALERT_RECIPIENT_HINT, to);
	if (to[0] == '/') {
		r = deliver(ARGV(to, alert->code, alert->names, alert->summary), text,
			    opts->deadline, err);
	} else {
		g_autofree char *headers = alert_mail_headers(to, alert);
		g_autofree char *mail = g_strconcat(headers, text, NULL);

		r = deliver(ARGV("sendmail", "-i", to), mail, opts->deadline, err);
	}
	if (r < 0)
		return error_wrap(err, r, "cannot send \"%.100s\" to %s", alert->summary, to);
	log_info("sent to %s: %s", to, alert->summary);
	return 0;
}
