/* SPDX-License-Identifier: GPL-2.0-or-later */
/* QEMU guest agent commands. */
#include "lib/vm/virt/guest_agent.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/domain/metadata.h"
#include "lib/vm/virt/virt_priv.h"

/* How long after a resume QEMU may take to report the agent as connected. */
#define CONNECT_MS 3000

/* A faster error means that no agent is connected; libvirt waits longer for a hung one. */
#define IMMEDIATE_ERROR_MS 1000

/* libvirt sends guest-sync before a command, and waits at most this long for its reply. */
#define SYNC_TIMEOUT_S 5

#define RETRY_MS 100
#define RESET_TIMEOUT_MS 1000
#define AGENT_TARGET_XPATH "devices/channel/target[@name='org.qemu.guest_agent.0']"

/* VIR_ERR_AGENT_COMMAND_TIMEOUT in newer libvirt: only guest-sync was answered. */
#define AGENT_COMMAND_TIMEOUT 112

struct agent_request {
	const char *uri, *name;
	enum virt_agent_command command;
	bool reset_only; /* send no command, only restore the default timeout */
	struct ferry_deadline deadline;
};

static int send_command(const struct virt_dom *dom, enum virt_agent_command command)
{
	unsigned int ns;
	long long seconds;
	int64_t now;

	switch (command) {
	case VIRT_AGENT_FREEZE:
		return libvirt.virDomainFSFreeze(dom->dom, NULL, 0, 0);
	case VIRT_AGENT_THAW:
		return libvirt.virDomainFSThaw(dom->dom, NULL, 0, 0);
	case VIRT_AGENT_SET_TIME:
		break;
	}
	/*
	 * A starting or busy agent would receive an outdated time. Wait for it with a harmless
	 * command before reading the clock.
	 */
	if (libvirt.virDomainGetTime(dom->dom, &seconds, &ns, 0) < 0)
		return -1;
	/*
	 * Do not use VIR_DOMAIN_TIME_SYNC: it reads the guest's RTC, which was also stopped if its
	 * <timer> has track='guest'.
	 */
	now = wall_ms();
	return libvirt.virDomainSetTime(dom->dom, now / 1000, (unsigned int)(now % 1000) * 1000000,
					0);
}

int virt_agent_wait_s(int left_ms)
{
	int left = left_ms / 1000, half = left / 2;

	return MAX(half, left - SYNC_TIMEOUT_S);
}

/*
 * Returns 0 if the agent is connected or its state is unknown, -ENOTCONN, or -ENOTSUP without a
 * channel. Pinging the agent instead would make libvirtd log an error each time.
 */
static int channel_state(const struct virt_dom *dom)
{
	ferry_autofree char *xml = libvirt.virDomainGetXMLDesc(dom->dom, 0);
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *target;

	if (!xml || domxml_read_doc(xml, strlen(xml), &doc, NULL) < 0)
		return 0;
	target = xml_xpath_node(xmlDocGetRootElement(doc), AGENT_TARGET_XPATH);
	if (!target)
		return -ENOTSUP;
	return xml_prop_is(target, "state", "disconnected") ? -ENOTCONN : 0;
}

static int wait_for_channel(const struct virt_dom *dom, struct ferry_deadline deadline,
			    struct ferry_error *err)
{
	int r;

	while ((r = channel_state(dom)) == -ENOTCONN && !deadline_passed(deadline))
		deadline_sleep(deadline, RETRY_MS);
	if (r == -ENOTCONN)
		return error_fail(err, ENOTCONN, "guest agent is not connected");
	if (r < 0)
		return error_fail(err, ENOTSUP, "no guest agent channel is configured");
	return 0;
}

/*
 * A freshly resumed guest responds slowly, so retry until the deadline. Without a connected agent
 * libvirt fails immediately, with the same error code; most such guests have none, so give up
 * sooner. Never repeat a freeze that timed out: it may still be in progress.
 */
static int send_with_retry(const struct virt_dom *dom, const struct agent_request *request,
			   struct ferry_error *err)
{
	struct ferry_deadline connect_deadline = deadline_min(request->deadline, CONNECT_MS);
	int seconds, r = wait_for_channel(dom, connect_deadline, err);

	if (r < 0)
		return r;
	while ((seconds = virt_agent_wait_s(deadline_poll_ms(request->deadline))) > 0) {
		int64_t start = now_ms();
		bool waited, unanswered, may_be_freezing, no_agent;
		int code;

		libvirt.virDomainAgentSetResponseTimeout(dom->dom, seconds, 0);
		if (send_command(dom, request->command) >= 0)
			return 0;
		code = virt_api_errno();
		waited = now_ms() - start >= IMMEDIATE_ERROR_MS;
		unanswered = code == VIR_ERR_AGENT_UNRESPONSIVE || code == AGENT_COMMAND_TIMEOUT;
		may_be_freezing = waited && request->command == VIRT_AGENT_FREEZE;
		no_agent = !waited && deadline_passed(connect_deadline);
		if (!unanswered || may_be_freezing || no_agent)
			return virt_api_error(err, "guest agent");
		deadline_sleep(request->deadline, RETRY_MS);
	}
	return error_fail(err, ETIMEDOUT, "guest agent did not respond in time");
}

static int agent_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct agent_request *request = arg;
	virt_autoconn struct virt_conn *conn = NULL;
	virt_autodom struct virt_dom *dom = NULL;
	int r = virt_open(request->uri, &conn, err);

	if (r < 0)
		return r;
	r = virt_lookup(conn, request->name, &dom, err);
	if (r < 0)
		return r;
	if (!dom)
		return error_fail(err, ENOENT, "%s: domain not found", request->name);

	if (!request->reset_only)
		r = send_with_retry(dom, request, err);
	/*
	 * The timeout is per domain and would affect other clients. The previous value cannot be
	 * queried, so restore the default.
	 */
	libvirt.virDomainAgentSetResponseTimeout(dom->dom, VIR_DOMAIN_AGENT_RESPONSE_TIMEOUT_BLOCK,
						 0);
	return r;
}

int virt_agent(struct virt_dom *dom, enum virt_agent_command command,
	       struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autofree char *uri = libvirt.virConnectGetURI(libvirt.virDomainGetConnect(dom->dom));
	struct agent_request request = { .uri = uri,
					 .name = libvirt.virDomainGetName(dom->dom),
					 .command = command,
					 .deadline = deadline };
	int r;

	if (!request.uri || !request.name)
		return virt_api_error(err, "cannot get the connection URI or domain name");
	r = bounded("guest agent command", agent_child, &request, NULL, 0, deadline, err);
	if (r == -ETIMEDOUT) { /* the child may have been killed before it reset the timeout */
		request.reset_only = true;
		bounded("libvirt", agent_child, &request, NULL, 0, deadline_in(RESET_TIMEOUT_MS),
			NULL);
	}
	return r;
}

bool virt_is_frozen(struct virt_dom *dom)
{
	ferry_autofree char *xml = virt_get_metadata(dom->dom, FROZEN_URI);

	return xml;
}

int virt_set_frozen(struct virt_dom *dom, bool frozen, struct ferry_error *err)
{
	if (virt_set_metadata(dom->dom, frozen ? FROZEN_XML : NULL, FROZEN_KEY, FROZEN_URI) < 0)
		return virt_api_error(err, "cannot update the frozen flag in the domain metadata");
	return 0;
}
