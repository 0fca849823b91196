/* SPDX-License-Identifier: GPL-2.0-or-later */
/* State file of the dual-primary window. */
#include "lib/drbd/dual_file.h"

#include <errno.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"

static const struct statefile window_file = { STATEFILE_RUN "/drbd", ".dual-primary", name_valid };

int dual_file_read(const char *resource, struct dual_window *ret_window, struct ferry_error *err)
{
	ferry_autofree char *text = NULL;
	int r = statefile_read(&window_file, resource, &text, NULL, err);

	if (r == -ENOENT) {
		*ret_window = (struct dual_window){ .state = DUAL_CLOSED };
		return 0;
	}
	if (r < 0)
		return r;
	r = dual_window_parse(text, ret_window, err);
	if (r < 0)
		statefile_error_context(&window_file, resource, err);
	return r;
}

int dual_file_write(const char *resource, const struct dual_window *window, struct ferry_error *err)
{
	char text[64];
	int r;

	if (window->state == DUAL_CLOSED)
		return statefile_remove(&window_file, resource, err);
	r = dual_window_print(window, text, sizeof text);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "%s: dual-primary record is too long",
				 resource);
	return statefile_write(&window_file, resource, text, err);
}
