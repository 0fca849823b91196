/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/catalog/command.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/util/run.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

/* Helpers give the reason on the last line of stderr. */
static int ask(const char *const argv[], struct ferry_deadline d, struct run_result *res,
	       struct ferry_error *e)
{
	int r = run(argv, NULL, d, res, e);

	if (r < 0 || res->status == 0)
		return r;
	r = error_set(e, OCF_ERR_GENERIC, ENOTCONN, "%s", res->err);
	run_result_clear(res);
	return r;
}

int ferryd_run_who(const char *domain, struct ferry_deadline d, struct ferryd_holder *ret,
		   size_t max, size_t *ret_n, struct ferry_error *e)
{
	const char *const argv[] = { "ferry-xfer", "who", "--domain", domain, "--json", NULL };
	json_auto struct json_object *o = NULL;
	struct run_result res;
	int r = ask(argv, d, &res, e);

	if (r < 0)
		return r;
	o = json_read_object(res.out, res.out_len, e);
	run_result_clear(&res);
	return o ? holders_read(o, ret, max, ret_n, e) : -EINVAL;
}

int ferryd_run_forget(const char *domain, uint64_t epoch, struct ferry_deadline d,
		      struct ferry_error *e)
{
	char text[24];
	const char *const argv[] = { "ferry-xfer", "forget", "--domain", domain,
				     "--epoch",	   text,     NULL };
	struct run_result res;
	int r;

	snprintf(text, sizeof text, "%" PRIu64, epoch);
	r = ask(argv, d, &res, e);
	if (r == 0)
		run_result_clear(&res);
	return r;
}
