/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The QEMU guest agent, a program inside the guest, reached through libvirt. The agent may be
 * missing, not answer, or answer and then hang, and libvirt may wait for it for ever: so a child
 * process with a libvirt connection of its own asks each question, under a deadline. Source:
 * libvirt's virDomainGetTime, virDomainSetTime, virDomainFSFreeze, virDomainFSThaw,
 * virDomainAgentSetResponseTimeout.
 */
#pragma once

#include "lib/virt/virt.h"

enum virt_agent_command {
	VIRT_AGENT_SET_TIME, /* set the guest's clock to this node's; QEMU then drops the timer
				ticks that the guest has missed */
	VIRT_AGENT_FREEZE, /* freeze all file systems of the guest, after flushing them */
	VIRT_AGENT_THAW, /* thaw them; succeeds also if nothing is frozen */
};

/* -ENOTSUP: the guest has no channel for an agent. -ETIMEDOUT: no answer by DEADLINE; libvirt may
 * still pass the request on later. Other errors: the agent is not there, was too slow (and may have
 * done it all the same), or reported an error itself. Only a running guest can answer; just after
 * it was resumed, its agent is waited for. */
int virt_agent(struct virt_dom *dom, enum virt_agent_command what, struct ferry_deadline deadline,
	       struct ferry_error *err);

/* The agent time-out, in seconds, with which libvirt's call returns within LEFT_MS; 0: there is no
 * time to ask. */
int virt_agent_wait_s(int left_ms);

/* The note in the guest's metadata (lib/domain/frozen.h). */
bool virt_is_frozen(struct virt_dom *dom);
int virt_set_frozen(struct virt_dom *dom, bool frozen, struct ferry_error *err);
