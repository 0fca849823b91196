/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/virt/guest_agent.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/domain/domxml.h"
#include "lib/domain/frozen.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/virt/virt_priv.h"

#define CONNECT_MS \
	3000 /* after the guest was resumed, QEMU tells libvirt within this time that the agent is \
		there */
#define AT_ONCE_MS \
	1000 /* an error within this time means that no agent is connected: for a silent one \
		libvirt waits longer */
#define RETRY_MS 100
#define GREETING_S \
	5 /* libvirt greets the agent first, and waits for that answer as long as for the other \
	     one, but at most this long */
#define GIVE_BACK_MS 1000
#define AGENT_COMMAND_TIMEOUT \
	112 /* VIR_ERR_AGENT_COMMAND_TIMEOUT of newer libvirts: the agent answered only the \
	       greeting */

struct question {
	const char *uri, *name;
	enum virt_agent_command what;
	bool unasked; /* ask nothing, only reset libvirt's time-out */
	struct ferry_deadline deadline;
};

static int ask(const struct virt_dom *dom, enum virt_agent_command what)
{
	unsigned int ns;
	long long s;
	int64_t now;

	switch (what) {
	case VIRT_AGENT_FREEZE:
		return dom->api->virDomainFSFreeze(dom->dom, NULL, 0, 0);
	case VIRT_AGENT_THAW:
		return dom->api->virDomainFSThaw(dom->dom, NULL, 0, 0);
	case VIRT_AGENT_SET_TIME:
		break;
	}
	/* libvirt may wait long for an agent that is starting or busy, and would then set a time
	 * that has passed. So first ask for something else, and read the clock after that. */
	if (dom->api->virDomainGetTime(dom->dom, &s, &ns, 0) < 0)
		return -1;
	/* Give the time itself: VIR_DOMAIN_TIME_SYNC would read the guest's RTC, which stood still
	 * too if its <timer> says track='guest'. */
	now = wall_ms();
	return dom->api->virDomainSetTime(dom->dom, now / 1000,
					  (unsigned int)(now % 1000) * 1000000, 0);
}

int virt_agent_wait_s(int left_ms)
{
	int left = left_ms / 1000, half = left / 2;

	return half > left - GREETING_S ? half : left - GREETING_S;
}

/* 0 if an agent has opened its channel, or if that cannot be told; else -ENOTCONN, or -ENOTSUP
 * without a channel. Asking the agent would tell too, but libvirtd logs an error each time. */
static int channel_state(const struct virt_dom *dom)
{
	ferry_autofree char *xml = dom->api->virDomainGetXMLDesc(dom->dom, 0);
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *devices;
	char text[32];

	if (!xml || domxml_read_doc(xml, strlen(xml), &doc, NULL) < 0)
		return 0;
	devices = xml_child(xmlDocGetRootElement(doc), "devices");
	for (const xmlNode *n = xml_child(devices, "channel"); n; n = xml_next(n, "channel")) {
		xml_attr(xml_child(n, "target"), "name", text, sizeof text, NULL);
		if (strcmp(text, "org.qemu.guest_agent.0") != 0)
			continue;
		xml_attr(xml_child(n, "target"), "state", text, sizeof text, NULL);
		return strcmp(text, "disconnected") == 0 ? -ENOTCONN : 0;
	}
	return -ENOTSUP;
}

static int await_channel(const struct virt_dom *dom, struct ferry_deadline until,
			 struct ferry_error *err)
{
	int r;

	while ((r = channel_state(dom)) == -ENOTCONN && !deadline_passed(until))
		deadline_sleep(until, RETRY_MS);
	if (r == -ENOTCONN)
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN,
				 "the guest's agent is not connected");
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, ENOTSUP,
				 "the guest has no channel for an agent");
	return 0;
}

/*
 * A guest that has just woken is slow to answer, so ask again until the deadline. If no agent is
 * connected, libvirt says so at once, with the same error number; most such guests never had an
 * agent, so they are not waited for as long. If libvirt has waited for a freeze, that may still be
 * in progress, and is not started again.
 */
static int ask_until_there(const struct virt_dom *dom, const struct question *q,
			   struct ferry_error *err)
{
	struct ferry_deadline connected = deadline_min(q->deadline, CONNECT_MS);
	int seconds, r = await_channel(dom, connected, err);

	if (r < 0)
		return r;
	while ((seconds = virt_agent_wait_s(deadline_poll_ms(q->deadline))) > 0) {
		int64_t began = now_ms();
		bool waited;
		int no;

		dom->api->virDomainAgentSetResponseTimeout(dom->dom, seconds, 0);
		if (ask(dom, q->what) >= 0)
			return 0;
		no = virt_api_errno(dom->api);
		waited = now_ms() - began >= AT_ONCE_MS;
		if ((no != VIR_ERR_AGENT_UNRESPONSIVE && no != AGENT_COMMAND_TIMEOUT) ||
		    (waited ? q->what == VIRT_AGENT_FREEZE : deadline_passed(connected)))
			return virt_api_error(dom->api, err, "the guest's agent");
		deadline_sleep(q->deadline, RETRY_MS);
	}
	return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
			 "the guest's agent did not answer in the time that there was");
}

static int in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct question *q = arg;
	struct virt_conn *conn = NULL;
	struct virt_dom *dom = NULL;
	int r = virt_open(q->uri, &conn, err);

	(void)reply;
	if (r == 0)
		r = virt_lookup(conn, q->name, &dom, err);
	if (r == 0 && !dom)
		r = error_set(err, OCF_ERR_GENERIC, ENOENT, "'%s' has gone", q->name);
	if (r == 0 && !q->unasked)
		r = ask_until_there(dom, q, err);
	/* The time-out is a property of the domain, and would apply to whoever asks next. libvirt
	 * does not tell the old value; its default is to wait for ever. */
	if (dom)
		dom->api->virDomainAgentSetResponseTimeout(dom->dom,
							   VIR_DOMAIN_AGENT_RESPONSE_TIMEOUT_BLOCK,
							   0);
	virt_dom_free(dom);
	virt_close(conn);
	return r;
}

int virt_agent(struct virt_dom *dom, enum virt_agent_command what, struct ferry_deadline deadline,
	       struct ferry_error *err)
{
	ferry_autofree char *uri =
		dom->api->virConnectGetURI(dom->api->virDomainGetConnect(dom->dom));
	struct question q = { .uri = uri,
			      .name = dom->api->virDomainGetName(dom->dom),
			      .what = what,
			      .deadline = deadline };
	int r;

	if (!q.uri || !q.name)
		return virt_api_error(dom->api, err, "cannot ask libvirt a second time");
	r = bounded("libvirt, asked for the guest's agent,", in_child, &q, NULL, 0, deadline, err);
	if (r == -ETIMEDOUT) { /* the child may have been killed before it reset the time-out */
		q.unasked = true;
		bounded("libvirt", in_child, &q, NULL, 0, deadline_in(GIVE_BACK_MS), NULL);
	}
	return r;
}

bool virt_is_frozen(struct virt_dom *dom)
{
	ferry_autofree char *xml =
		dom->api->virDomainGetMetadata(dom->dom, VIR_DOMAIN_METADATA_ELEMENT, FROZEN_URI,
					       VIR_DOMAIN_AFFECT_LIVE);

	return xml;
}

int virt_set_frozen(struct virt_dom *dom, bool frozen, struct ferry_error *err)
{
	if (dom->api->virDomainSetMetadata(dom->dom, VIR_DOMAIN_METADATA_ELEMENT,
					   frozen ? FROZEN_XML : NULL, FROZEN_KEY, FROZEN_URI,
					   VIR_DOMAIN_AFFECT_LIVE) < 0)
		return virt_api_error(dom->api, err,
				      "cannot note in the domain whether its file systems are "
				      "frozen");
	return 0;
}
