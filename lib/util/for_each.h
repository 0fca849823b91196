/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The basis of json_for_each() and its like. Each declares ITEM, a pointer, for its body only. As
 * in a loop by index, the array and its length are evaluated in each iteration, so they must have
 * no side effects, and break and continue work as usual.
 */
#pragma once

#include <stddef.h>

/*
 * ITEM points to TYPE, and is ELEMENT, an expression in ITEM_index. The
 * outer loop runs once, since one for statement cannot declare variables of two types.
 */
#define indexed_for_each(type, item, length, element) \
	for (size_t item##_index = 0, item##_once = 1; item##_once; item##_once = 0) \
		for (type * item; item##_index < (size_t)(length) && (item = (element), 1); \
		     item##_index++)

/* ITEM points to each of the first LENGTH elements of ARRAY. LENGTH must not be negative. */
#define array_for_each(item, array, length) \
	indexed_for_each(__typeof__((array)[0]), item, length, &(array)[item##_index])

/* ITEM is each element of ARRAY, a GPtrArray of pointers to TYPE. */
#define ptr_array_for_each(type, item, array) \
	indexed_for_each(type, item, (array)->len, (array)->pdata[item##_index])
