/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Commands for the QEMU guest agent. The agent may be absent or hang, and libvirt may wait for it
 * forever, so each command runs under a deadline in a child process with its own connection.
 * Source: virDomainGetTime(), virDomainSetTime(), virDomainFSFreeze(), virDomainFSThaw(),
 * virDomainAgentSetResponseTimeout().
 */
#pragma once

#include "lib/vm/virt/virt.h"

enum virt_agent_command {
	VIRT_AGENT_SET_TIME, /* to the host's time; QEMU then drops missed timer ticks */
	VIRT_AGENT_FREEZE, /* flush and freeze all guest file systems */
	VIRT_AGENT_THAW, /* thaw them; succeeds also if nothing is frozen */
};

/*
 * Send COMMAND to a running domain, waiting briefly for its agent to connect. Returns 0 or:
 *   -ENOTSUP    no agent channel is configured
 *   -ETIMEDOUT  no reply by DEADLINE; libvirt may still deliver the command later
 *   other       the agent is absent, failed, or was too slow (and may have run the command)
 */
int virt_agent(struct virt_dom *dom, enum virt_agent_command command,
	       struct ferry_deadline deadline, struct ferry_error *err);

/* The agent timeout, in seconds, that makes libvirt return within LEFT_MS; 0 if too short. */
int virt_agent_wait_s(int left_ms);

/* Get and set the frozen flag (lib/vm/domain/metadata.h). */
bool virt_is_frozen(struct virt_dom *dom);
int virt_set_frozen(struct virt_dom *dom, bool frozen, struct ferry_error *err);
