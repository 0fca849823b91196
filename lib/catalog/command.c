/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/catalog/command.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/util/json.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

/* Helpers give the reason on the last line of stderr. */
static int ask(const char *const argv[], struct ferry_deadline deadline, struct run_result *res,
	       struct ferry_error *err)
{
	int r = run(argv, NULL, deadline, res, err);

	if (r < 0 || res->status == 0)
		return r;
	r = error_set(err, OCF_ERR_GENERIC, ENOTCONN, "%s", res->err);
	run_result_clear(res);
	return r;
}

int ferryd_run_locate(const char *domain, struct ferry_deadline deadline,
		      struct catalog_location *ret, size_t max, size_t *ret_n,
		      struct ferry_error *err)
{
	const char *const argv[] = { "ferry-xfer", "locate", "--domain", domain, "--json", NULL };
	json_auto struct json_object *o = NULL;
	struct run_result res;
	int r = ask(argv, deadline, &res, err);

	if (r < 0)
		return r;
	o = json_read_object(res.out, res.out_len, err);
	run_result_clear(&res);
	return o ? catalog_locations_read(o, ret, max, ret_n, err) : -EINVAL;
}

int ferryd_run_expire(const char *domain, uint64_t epoch, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	char text[24];
	const char *const argv[] = { "ferry-xfer", "expire", "--domain", domain,
				     "--epoch",	   text,     NULL };
	struct run_result res;
	int r;

	snprintf(text, sizeof text, "%" PRIu64, epoch);
	r = ask(argv, deadline, &res, err);
	if (r == 0)
		run_result_clear(&res);
	return r;
}
