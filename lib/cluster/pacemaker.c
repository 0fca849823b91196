/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pacemaker's CIB manager and controller. What a child allocates or opens lasts until it exits. */
#include "lib/cluster/pacemaker.h"

#include <crm/crm.h>

#include <crm/cib.h>
#include <crm/common/ipc_controld.h>
#include <errno.h>
#include <glib.h>
#include <libxml/xmlsave.h>
#include <limits.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/dynlib.h"
#include "lib/util/xml.h"

/* The same limits as in Pacemaker's own tools. */
#define CIB_TIMEOUT_S 30
#define CONNECT_ATTEMPTS 5
#define CONNECT_BACKOFF_MS 500
/* A ping is never answered if there is no DC. */
#define DC_TIMEOUT_MS 10000
#define SOCKET_LIST_ATTEMPTS 3

/* clang-format off */
#define FUNCTIONS(X) \
	X(cib_native_new) \
	X(pcmk_connect_ipc) \
	X(pcmk_controld_api_list_nodes) \
	X(pcmk_controld_api_node_info) \
	X(pcmk_controld_api_ping) \
	X(pcmk_dispatch_ipc) \
	X(pcmk_ipc_is_connected) \
	X(pcmk_legacy2rc) \
	X(pcmk_new_ipc_api) \
	X(pcmk_poll_ipc) \
	X(pcmk_rc_str) \
	X(pcmk_register_ipc_callback) \
	X(query_node_uuid) \
	X(update_attr_delegate)
/* clang-format on */

static struct {
	FUNCTIONS(DYNLIB_MEMBER)
} api;

static const struct dynlib_symbol symbols[] = { FUNCTIONS(DYNLIB_SYMBOL) };

static int load_libraries(struct ferry_error *err)
{
	return dynlib_load(SONAME_CIB, "the Pacemaker version that Ferry was built for", symbols,
			   G_N_ELEMENTS(symbols), err);
}

void pacemaker_preload(void)
{
	load_libraries(NULL);
}

/* Like bounded(), but this forks even after bounded_inline_nested(). */
static int run_in_child(const char *what, bounded_fn fn, void *arg, void *reply, size_t size,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	struct bounded *child;
	int r = bounded_begin(what, fn, arg, reply, size, &child, err);

	if (r < 0)
		return r;
	return bounded_end(child, reply, deadline, err);
}

/* RC is a standard Pacemaker return code. */
static int check_rc(int rc, const char *action, struct ferry_error *err)
{
	if (rc == pcmk_rc_ok)
		return 0;
	return error_fail(err, EIO, "cannot %s: %s", action, api.pcmk_rc_str(rc));
}

static int check_legacy_rc(int rc, const char *action, struct ferry_error *err)
{
	return rc >= 0 ? 0 : check_rc(api.pcmk_legacy2rc(rc), action, err);
}

/*
 * Wait before the next attempt to connect to a busy daemon. Returns false if there is to be none.
 */
static bool back_off(int errnum, int attempt)
{
	if ((errnum != EAGAIN && errnum != EALREADY) || attempt == CONNECT_ATTEMPTS)
		return false;
	deadline_sleep(deadline_never(), (int64_t)attempt * CONNECT_BACKOFF_MS);
	return true;
}

bool pacemaker_is_stopped(void)
{
	g_autofree char *sockets = NULL;

	/* libqb names a socket after its IPC server. pacemakerd restarts a dead CIB manager. */
	return g_file_get_contents("/proc/net/unix", &sockets, NULL, NULL) &&
	       !strstr(sockets, "cib_rw") && !strstr(sockets, CRM_SYSTEM_MCP);
}

char *pacemaker_get_run_id(void)
{
	/* The columns are the flags of a listening socket, its type, state, inode and name. */
	g_autoptr(GRegex) line =
		g_regex_new(" 00010000 \\S+ \\S+ +(\\d+) (@|(/var)?/run/)" CRM_SYSTEM_MCP "@*$",
			    G_REGEX_RAW | G_REGEX_MULTILINE, 0, NULL);

	/* The kernel can skip a line if another socket closes between two reads. */
	for (int attempt = 0; attempt < SOCKET_LIST_ATTEMPTS; attempt++) {
		g_autofree char *sockets = NULL;
		g_autoptr(GMatchInfo) match = NULL;

		if (g_file_get_contents("/proc/net/unix", &sockets, NULL, NULL) &&
		    g_regex_match(line, sockets, 0, &match))
			return g_match_info_fetch(match, 1);
	}
	return NULL;
}

/* The CIB manager */

struct cib_request {
	const char *client; /* the name to sign on with, if not "ferry" */
	int (*perform)(cib_t *cib, const struct cib_request *request, struct ferry_error *err);
	const char *node;
	const char *path; /* an XPath, or a section */
	const char *name, *value; /* of a node attribute */
	xmlNode *input;
	int output_fd;
};

static int cib_child_main(void *arg, void *reply, struct ferry_error *err)
{
	const struct cib_request *request = arg;
	int rc, attempt = 0;
	cib_t *cib;
	int r = load_libraries(err);

	if (r < 0)
		return r;
	/* Unlike cib_new(), a native connection reads no other CIB_* variable. */
	unsetenv("CIB_user");
	cib = api.cib_native_new();
	if (!cib)
		return -ENOMEM;
	do {
		errno = 0;
		rc = cib->cmds->signon(cib, request->client ? request->client : "ferry",
				       cib_command);
	} while (rc < 0 && back_off(errno, ++attempt));
	if (rc < 0)
		return check_legacy_rc(rc, "connect to the CIB manager", err);
	cib->call_timeout = CIB_TIMEOUT_S;
	return request->perform(cib, request, err);
}

static int call_cib(struct cib_request *request, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	return run_in_child("CIB request", cib_child_main, request, NULL, 0, deadline, err);
}

static int call_cib_with_input(struct cib_request request, const char *xml,
			       struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = xml_read_doc(xml, strlen(xml), INT_MAX, "CIB update", &doc, err);

	if (r < 0)
		return r;
	request.input = xmlDocGetRootElement(doc);
	return call_cib(&request, deadline, err);
}

/* Returns 1 with the result in output_fd, or 0 if nothing matches. */
static int perform_query(cib_t *cib, const struct cib_request *request, struct ferry_error *err)
{
	xmlNode *result = NULL;
	xmlSaveCtxt *output;
	int rc = cib->cmds->query_from(cib, request->node, request->path, &result,
				       cib_sync_call | (request->path ? cib_xpath : cib_none));

	if (rc == -ENXIO && request->path)
		return 0;
	if (rc < 0 || !result)
		return check_legacy_rc(rc < 0 ? rc : -ENODATA, "read the CIB", err);
	output = xmlSaveToFd(request->output_fd, "UTF-8", 0);
	if (!output || xmlSaveTree(output, result) < 0 || xmlSaveClose(output) < 0)
		return check_rc(ENOMEM, "read the CIB", err);
	return 1;
}

/* The child of pacemaker_prepare_query(), which belongs to the process PARENT. */
static struct {
	struct bounded *child;
	pid_t parent;
	const char *xpath;
	int cue_fd, output_fd;
} prepared;

/* In the prepared child: wait until run_prepared_query() gives the cue, and then query. */
static int perform_query_on_cue(cib_t *cib, const struct cib_request *request,
				struct ferry_error *err)
{
	eventfd_t count;

	if (eventfd_read(prepared.cue_fd, &count) < 0)
		return check_rc(errno, "read the CIB", err);
	return perform_query(cib, request, err);
}

void pacemaker_prepare_query(const char *xpath)
{
	ferry_autoclose int cue_fd = eventfd(0, EFD_CLOEXEC);
	ferry_autoclose int output_fd = memfd_create("cib", MFD_CLOEXEC);
	struct cib_request request = { .perform = perform_query_on_cue,
				       .path = xpath,
				       .output_fd = output_fd };

	if (prepared.child || cue_fd < 0 || output_fd < 0)
		return;
	prepared.cue_fd = cue_fd;
	if (bounded_begin("CIB request", cib_child_main, &request, NULL, 0, &prepared.child, NULL) <
	    0)
		return;
	prepared.parent = getpid();
	prepared.xpath = xpath;
	prepared.cue_fd = take_fd(&cue_fd);
	prepared.output_fd = take_fd(&output_fd);
}

static int parse_output(int fd, xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autoptr(GMappedFile) output = g_mapped_file_new_from_fd(fd, FALSE, NULL);

	if (!output)
		return error_fail(err, ENOMEM, "cannot map the CIB into memory");
	return xml_read_doc(g_mapped_file_get_contents(output), g_mapped_file_get_length(output),
			    INT_MAX, "CIB", ret_doc, err);
}

static int run_prepared_query(struct ferry_deadline deadline, xmlDoc **ret_doc,
			      struct ferry_error *err)
{
	ferry_autoclose int cue_fd = prepared.cue_fd;
	ferry_autoclose int output_fd = prepared.output_fd;
	int r;

	eventfd_write(cue_fd, 1);
	r = bounded_end(take_ptr(prepared.child), NULL, deadline, err);
	if (r <= 0)
		return r;
	return parse_output(output_fd, ret_doc, err);
}

int pacemaker_query(const char *node, const char *xpath, struct ferry_deadline deadline,
		    xmlDoc **ret_doc, struct ferry_error *err)
{
	struct cib_request request = { .perform = perform_query, .node = node, .path = xpath };
	ferry_autoclose int fd = -1;
	int r;

	*ret_doc = NULL;
	if (prepared.child && prepared.parent == getpid() && !node &&
	    g_strcmp0(xpath, prepared.xpath) == 0)
		return run_prepared_query(deadline, ret_doc, err);
	/* A CIB has no size limit, so it does not fit the fixed reply of bounded(). */
	fd = request.output_fd = memfd_create("cib", MFD_CLOEXEC);
	if (fd < 0)
		return error_errno(err, errno, "cannot read the CIB");
	r = call_cib(&request, deadline, err);
	if (r <= 0)
		return r;
	return parse_output(fd, ret_doc, err);
}

static int report_conflict(struct ferry_error *err)
{
	return error_fail(err, ESTALE, "another node updated the CIB first");
}

static int perform_create(cib_t *cib, const struct cib_request *request, struct ferry_error *err)
{
	int rc = cib->cmds->create(cib, request->path, request->input, cib_sync_call);

	return rc == -EEXIST ? report_conflict(err) : check_legacy_rc(rc, "add to the CIB", err);
}

int pacemaker_create(const char *section, const char *xml, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	struct cib_request request = { .perform = perform_create, .path = section };

	return call_cib_with_input(request, xml, deadline, err);
}

static int perform_merge(cib_t *cib, const struct cib_request *request, struct ferry_error *err)
{
	int rc = cib->cmds->modify(cib, request->path, request->input, cib_sync_call);

	return check_legacy_rc(rc, "update the CIB", err);
}

int pacemaker_merge(const char *section, const char *xml, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	struct cib_request request = { .perform = perform_merge, .path = section };

	return call_cib_with_input(request, xml, deadline, err);
}

static int perform_replace(cib_t *cib, const struct cib_request *request, struct ferry_error *err)
{
	int rc = cib->cmds->replace(cib, request->path, request->input, cib_sync_call | cib_xpath);

	return rc == -ENXIO ? report_conflict(err) : check_legacy_rc(rc, "update the CIB", err);
}

int pacemaker_replace(const char *xpath, const char *xml, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	struct cib_request request = { .perform = perform_replace, .path = xpath };

	return call_cib_with_input(request, xml, deadline, err);
}

static int perform_replace_cib(cib_t *cib, const struct cib_request *request,
			       struct ferry_error *err)
{
	int rc = cib->cmds->replace(cib, NULL, request->input, cib_sync_call);

	if (rc == -pcmk_err_old_data)
		return report_conflict(err);
	return check_legacy_rc(rc, "update the CIB", err);
}

int pacemaker_replace_configuration(xmlDoc *cib, const char *xml, struct ferry_deadline deadline,
				    struct ferry_error *err)
{
	struct cib_request request = { .perform = perform_replace_cib,
				       .input = xmlDocGetRootElement(cib) };
	xml_autodoc xmlDoc *doc = NULL;
	int r = xml_read_doc(xml, strlen(xml), INT_MAX, "CIB update", &doc, err);

	if (r < 0)
		return r;
	/*
	 * Pacemaker compares versions only if it gets a whole CIB. An XPath with the epoch would
	 * move the section behind the status, which the schema forbids.
	 */
	xmlFreeNode(xmlReplaceNode(xml_child(request.input, "configuration"),
				   xmlDocCopyNode(xmlDocGetRootElement(doc), cib, 1)));
	return call_cib(&request, deadline, err);
}

static int perform_remove(cib_t *cib, const struct cib_request *request, struct ferry_error *err)
{
	const int options = cib_sync_call | cib_xpath | cib_multiple;
	int rc = cib->cmds->remove(cib, request->path, NULL, options);

	return check_legacy_rc(rc, "remove from the CIB", err);
}

int pacemaker_remove(const char *xpath, struct ferry_deadline deadline, struct ferry_error *err)
{
	struct cib_request request = { .perform = perform_remove, .path = xpath };

	return call_cib(&request, deadline, err);
}

int pacemaker_remove_history(const char *xpath, struct ferry_deadline deadline,
			     struct ferry_error *err)
{
	struct cib_request request = {
		.client = "crm_resource",
		.perform = perform_remove,
		.path = xpath,
	};

	return call_cib(&request, deadline, err);
}

static int perform_set_attribute(cib_t *cib, const struct cib_request *request,
				 struct ferry_error *err)
{
	char *id = NULL;
	int remote = 0;
	int rc = api.query_node_uuid(cib, request->node, &id, &remote);

	if (rc < 0)
		return check_legacy_rc(rc, "find the node in the CIB", err);
	rc = api.update_attr_delegate(cib, cib_sync_call, "nodes", id, NULL, NULL, NULL,
				      request->name, request->value, FALSE, NULL,
				      remote ? "remote" : NULL);
	return check_legacy_rc(rc, "set a node attribute", err);
}

int pacemaker_set_node_attribute(const char *node, const char *name, const char *value,
				 struct ferry_deadline deadline, struct ferry_error *err)
{
	struct cib_request request = {
		.perform = perform_set_attribute,
		.node = node,
		.name = name,
		.value = value,
	};

	return call_cib(&request, deadline, err);
}

/* The controller */

struct controller_request {
	int (*send)(pcmk_ipc_api_t *ipc);
	enum pcmk_controld_api_reply reply_type;
	int (*parse)(const pcmk_controld_api_reply_t *reply, void *result, struct ferry_error *err);
};

struct controller_call {
	const struct controller_request *request;
	void *result;
	struct ferry_error *err;
	int status; /* -EINPROGRESS until the reply has arrived */
};

static void on_controller_event(pcmk_ipc_api_t *ipc, enum pcmk_ipc_event event, crm_exit_t status,
				void *event_data, void *user_data)
{
	const pcmk_controld_api_reply_t *reply = event_data;
	struct controller_call *call = user_data;

	if (event != pcmk_ipc_event_reply || call->status != -EINPROGRESS)
		return;
	if (status != CRM_EX_OK || reply->reply_type != call->request->reply_type)
		call->status = check_rc(EPROTO, "query the controller", call->err);
	else
		call->status = call->request->parse(reply, call->result, call->err);
}

static int connect_controller(pcmk_ipc_api_t **ret_ipc)
{
	int attempt = 0;
	int rc = api.pcmk_new_ipc_api(ret_ipc, pcmk_ipc_controld);

	if (rc != pcmk_rc_ok)
		return rc;
	/* Synchronous dispatch would busy-wait for the reply. */
	do
		rc = api.pcmk_connect_ipc(*ret_ipc, pcmk_ipc_dispatch_poll);
	while (back_off(rc, ++attempt));
	return rc;
}

static int controller_child_main(void *arg, void *result, struct ferry_error *err)
{
	struct controller_call call = { arg, result, err, -EINPROGRESS };
	pcmk_ipc_api_t *ipc = NULL;
	int rc, r = load_libraries(err);

	if (r < 0)
		return r;
	rc = connect_controller(&ipc);
	if (rc != pcmk_rc_ok)
		return check_rc(rc, "connect to the controller", err);
	api.pcmk_register_ipc_callback(ipc, on_controller_event, &call);

	rc = call.request->send(ipc);
	while (rc == pcmk_rc_ok) {
		api.pcmk_dispatch_ipc(ipc);
		if (call.status != -EINPROGRESS)
			return call.status;
		rc = api.pcmk_ipc_is_connected(ipc) ? api.pcmk_poll_ipc(ipc, -1) : ENOTCONN;
	}
	return check_rc(rc, "query the controller", err);
}

static int call_controller(struct controller_request *request, void *result, size_t size,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	memset(result, 0, size);
	return run_in_child("controller request", controller_child_main, request, result, size,
			    deadline, err);
}

static int copy_node_name(const char *name, char ret_name[NAME_SIZE], struct ferry_error *err)
{
	if (!name || !name_valid(name))
		return error_fail(err, EPROTO, "controller: invalid node name '%.60s'",
				  name ? name : "");
	strcpy(ret_name, name);
	return 0;
}

static int send_node_info(pcmk_ipc_api_t *ipc)
{
	return api.pcmk_controld_api_node_info(ipc, 0);
}

static int parse_node_info(const pcmk_controld_api_reply_t *reply, void *result,
			   struct ferry_error *err)
{
	return copy_node_name(reply->data.node_info.uname, result, err);
}

int pacemaker_local_node(struct ferry_deadline deadline, char ret_node[NAME_SIZE],
			 struct ferry_error *err)
{
	struct controller_request request = {
		.send = send_node_info,
		.reply_type = pcmk_controld_reply_info,
		.parse = parse_node_info,
	};

	return call_controller(&request, ret_node, NAME_SIZE, deadline, err);
}

static int send_list_nodes(pcmk_ipc_api_t *ipc)
{
	return api.pcmk_controld_api_list_nodes(ipc);
}

static int compare_names(const void *a, const void *b)
{
	return strverscmp(a, b);
}

static int parse_node_list(const pcmk_controld_api_reply_t *reply, void *result,
			   struct ferry_error *err)
{
	struct cluster_membership *members = result;

	for (const GList *item = reply->data.nodes; item; item = item->next) {
		const pcmk_controld_api_node_t *node = item->data;
		int r;

		if (g_strcmp0(node->state, "member") != 0 || !node->uname || !node->uname[0])
			continue;
		if (members->nnodes == CLUSTER_MAX_NODES)
			return error_fail(err, EPROTO, "controller: more than %d members",
					  CLUSTER_MAX_NODES);
		r = copy_node_name(node->uname, members->nodes[members->nnodes++], err);
		if (r < 0)
			return r;
	}
	if (members->nnodes == 0)
		return error_fail(err, EPROTO, "controller: empty membership");
	qsort(members->nodes, members->nnodes, NAME_SIZE, compare_names);
	return 0;
}

int pacemaker_list_members(struct ferry_deadline deadline, struct cluster_membership *ret_members,
			   struct ferry_error *err)
{
	struct controller_request request = {
		.send = send_list_nodes,
		.reply_type = pcmk_controld_reply_nodes,
		.parse = parse_node_list,
	};

	return call_controller(&request, ret_members, sizeof *ret_members, deadline, err);
}

static int send_dc_ping(pcmk_ipc_api_t *ipc)
{
	return api.pcmk_controld_api_ping(ipc, NULL);
}

static int parse_dc_ping(const pcmk_controld_api_reply_t *reply, void *result,
			 struct ferry_error *err)
{
	*(bool *)result = g_strcmp0(reply->data.ping.fsa_state, "S_IDLE") == 0;
	return 0;
}

int pacemaker_is_idle(struct ferry_deadline deadline, struct ferry_error *err)
{
	struct controller_request request = {
		.send = send_dc_ping,
		.reply_type = pcmk_controld_reply_ping,
		.parse = parse_dc_ping,
	};
	bool idle;
	int r = call_controller(&request, &idle, sizeof idle, deadline_min(deadline, DC_TIMEOUT_MS),
				err);

	return r < 0 ? r : idle;
}
