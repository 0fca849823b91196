/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The trace file, TRACE_DIR/PROGRAM.jsonl, with one JSON object per trace event:
 *
 *	wall, mono			ms of CLOCK_REALTIME and CLOCK_MONOTONIC
 *	pid, program, verb		the process
 *	instance, resource, domain	optional: the IDs of Pacemaker, DRBD and libvirt
 *	step, detail			the event's name, and optional text
 *
 * It is rotated to PROGRAM.jsonl.1 at TRACE_MAX bytes.
 */
#pragma once

#define TRACE_DIR "/var/lib/ferry/trace"
#define TRACE_MAX (1024 * 1024)

struct trace {
	const char *program, *verb;
	const char *instance, *resource, *domain; /* may be NULL */
};

/* Name the domain in this process's further events, if its parameters have not. Copies DOMAIN. */
void trace_set_domain(const char *domain);

/* Ignores errors: a full or read-only disk must not fail an action. */
void trace_append(const struct trace *trace, const char *event, const char *detail);
