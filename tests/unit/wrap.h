/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replacements for the functions that local.mk lists with $(call wrap,...). */
#pragma once

/* Most replacements ignore most of their parameters. */
#pragma GCC diagnostic ignored "-Wunused-parameter"

/* The head of __wrap_NAME(), which must match NAME's prototype. Also declares __real_NAME(). */
#define WRAP(type, name, ...) \
	__typeof__(name) __wrap_##name, __real_##name; \
	type __wrap_##name(__VA_ARGS__)
