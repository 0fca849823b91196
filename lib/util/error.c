/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Error reporting. */
#include "lib/util/error.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/ocf.h"

#define CONTEXT_SIZE 256

static void replace_control_chars(char *text)
{
	for (; *text; text++)
		if ((unsigned char)*text < ' ' || *text == 0x7f)
			*text = ' ';
}

__attribute__((format(printf, 4, 0))) static void fill(struct ferry_error *err, int code,
						       int errnum, const char *fmt, va_list ap)
{
	if (!err || err->code != 0)
		return;
	err->code = code;
	err->err = errnum;
	vsnprintf(err->text, sizeof err->text, fmt, ap);
	replace_control_chars(err->text);
}

int error_set(struct ferry_error *err, int code, int errnum, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	fill(err, code, errnum, fmt, ap);
	va_end(ap);
	return -errnum;
}

int error_fail(struct ferry_error *err, int errnum, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	fill(err, OCF_ERR_GENERIC, errnum, fmt, ap);
	va_end(ap);
	return -errnum;
}

int error_errno(struct ferry_error *err, int errnum, const char *fmt, ...)
{
	char text[sizeof err->text];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof text, fmt, ap);
	va_end(ap);
	errnum = errnum ? abs(errnum) : EIO;
	return error_fail(err, errnum, "%s: %s", text, strerror(errnum));
}

int error_copy(struct ferry_error *err, const struct ferry_error *cause)
{
	if (cause->code == 0)
		return error_fail(err, EIO, "failed for an unknown reason");
	return error_copy_as(err, cause->err ? cause->err : EIO, cause);
}

int error_copy_as(struct ferry_error *err, int errnum, const struct ferry_error *cause)
{
	return error_set(err, cause->code, errnum, "%s", cause->text);
}

void error_context(struct ferry_error *err, const char *fmt, ...)
{
	char prefix[CONTEXT_SIZE], cause[sizeof err->text];
	va_list ap;

	if (!err || err->code == 0)
		return;
	va_start(ap, fmt);
	vsnprintf(prefix, sizeof prefix, fmt, ap);
	va_end(ap);
	replace_control_chars(prefix);
	memcpy(cause, err->text, sizeof cause);
	snprintf(err->text, sizeof err->text, "%s: %.*s", prefix,
		 (int)(sizeof err->text - strlen(prefix) - 3), cause);
}

int error_wrap(struct ferry_error *err, int result, const char *fmt, ...)
{
	char prefix[CONTEXT_SIZE];
	va_list ap;

	if (result >= 0)
		return result;
	va_start(ap, fmt);
	vsnprintf(prefix, sizeof prefix, fmt, ap);
	va_end(ap);
	error_context(err, "%s", prefix);
	return result;
}

void error_clear(struct ferry_error *err)
{
	if (err)
		memset(err, 0, sizeof *err);
}

int error_ignore(struct ferry_error *err)
{
	error_clear(err);
	return 0;
}

int file_error(const char *path, int result, struct ferry_error *err)
{
	if (result == 0)
		return 0;
	return error_errno(err, result, "%s", path);
}
