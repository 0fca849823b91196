/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Error reporting.
 *
 * A function that can fail in several ways takes a struct ferry_error, which may be NULL, as its
 * last argument, and returns 0 or -errno. The error is filled where the failure happens; callers
 * may add context but never overwrite the cause. A result such as "not running" is not an error.
 */
#pragma once

#include <stdarg.h>

struct ferry_error {
	int code; /* OCF exit code; 0 while the error is empty */
	int err; /* positive errno */
	char text[768]; /* one line: "object: problem; hint" */
};

#define FERRY_ERROR_INIT { 0, 0, "" }

/* Fill ERR if it is empty, and return -ERRNUM. Control characters are replaced by spaces. */
int error_set(struct ferry_error *err, int code, int errnum, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));

/*
 * Like error_set() with OCF_ERR_GENERIC: the operation has failed, and Pacemaker may try it again.
 * Use error_set() for the codes that blame the node, the configuration or the arguments.
 */
int error_fail(struct ferry_error *err, int errnum, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/*
 * Like error_fail(), and append ": " and the description of ERRNUM. The result
 * is always negative: ERRNUM may have either sign, and 0 counts as EIO.
 */
int error_errno(struct ferry_error *err, int errnum, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* Like error_set(), with the code, errno and text of CAUSE. Returns -EIO if it has no errno. */
int error_copy(struct ferry_error *err, const struct ferry_error *cause);

/* Like error_copy(), with ERRNUM instead of the errno of CAUSE. */
int error_copy_as(struct ferry_error *err, int errnum, const struct ferry_error *cause);

/* Return 0 if RESULT is 0. Otherwise like error_errno(), with the text "PATH: reason". */
int file_error(const char *path, int result, struct ferry_error *err);

/* Prefix ERR's text with "CONTEXT: ", unless ERR is empty. */
void error_context(struct ferry_error *err, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/* Return RESULT, after error_context() if it is negative. */
int error_wrap(struct ferry_error *err, int result, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* Empty ERR after handling it. */
void error_clear(struct ferry_error *err);

/* Empty ERR and return 0, for a failure that the caller takes as success. */
int error_ignore(struct ferry_error *err);
