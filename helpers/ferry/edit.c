/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry edit, ferry restart and ferry console. */
#include "lib/admin/edit/edit.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "helpers/ferry/ferry.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/virt/hypervisor.h"

static const char *get_editor(void)
{
	if (getenv("VISUAL"))
		return getenv("VISUAL");
	return getenv("EDITOR") ? getenv("EDITOR") : "vi";
}

/* Let the administrator edit XML in a new file. The caller frees *RET_PATH in any case. */
static int run_editor(const char *xml, char **ret_path, struct ferry_error *err)
{
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
	g_auto(GStrv) words = NULL, argv = NULL;
	g_autoptr(GError) error = NULL;
	ferry_autoclose int fd = g_file_open_tmp("ferry-XXXXXX.xml", ret_path, &error);
	int status, r;

	if (fd < 0)
		return error_fail(err, EIO, "%s", error->message);
	r = io_write_all(fd, xml, strlen(xml));
	if (r < 0)
		return file_error(*ret_path, r, err);
	if (g_shell_parse_argv(get_editor(), NULL, &words, &error)) {
		run_add_arguments(builder, (const char *const *)words);
		g_strv_builder_add(builder, *ret_path);
		argv = g_strv_builder_end(builder);
		if (g_spawn_sync(NULL, argv, NULL,
				 G_SPAWN_SEARCH_PATH | G_SPAWN_CHILD_INHERITS_STDIN, NULL, NULL,
				 NULL, NULL, &status, &error))
			g_spawn_check_exit_status(status, &error);
	}
	if (error)
		return error_fail(err, EIO, "EDITOR \"%s\": %s; nothing was changed", get_editor(),
				  error->message);
	return 0;
}

static int read_text(const char *path, char **ret_text, struct ferry_error *err)
{
	const int r = g_str_equal(path, "-") ? io_read_fd(STDIN_FILENO, DOMXML_MAX, ret_text, NULL)
					     : io_read_file(path, DOMXML_MAX, ret_text, NULL);

	if (r < 0)
		return error_set(err, OCF_ERR_ARGS, -r, "%s: %s; name a file with the domain XML",
				 path, strerror(-r));
	return 0;
}

static void show_result(const struct cli *cli, const struct admin_guest *guest,
			struct json_object *result)
{
	struct json_object *applied = json_object_object_get(result, "applied");
	struct json_object *pending = json_object_object_get(result, "pending");

	json_add_all(cli_answer(cli), result);
	say(cli, "All nodes have this XML of %s.\n", guest->id);
	for (size_t i = 0; i < json_array_length(applied); i++)
		say_line(cli, "Applied: %s", json_string_at(applied, i));
	for (size_t i = 0; i < json_array_length(pending); i++)
		say_line(cli, "Waits for a restart: %s", json_string_at(pending, i));
	if (json_array_length(pending) > 0)
		say(cli, "To apply that, run: ferry restart %s\n", guest->id);
	if (!applied)
		say(cli, "It takes effect when the guest boots.\n");
}

/* The lock is not held while the editor is open. */
static int install(const struct cli *cli, const struct params *options, struct admin_guest *guest,
		   const char *text, struct ferry_error *err)
{
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	g_autofree char *base = g_strdup(guest->xml), *xml = NULL;
	json_auto struct json_object *result = NULL;
	int r = admin_guest_lock(guest, &lock, JOB_EDIT, options->dry_run, err);

	if (r < 0)
		return r;
	if (!g_str_equal(base, guest->xml))
		return error_fail(err, ESTALE, "%s has changed meanwhile; edit it again",
				  guest->config);
	r = admin_guest_require_steady(guest, err);
	if (r == 0)
		r = edit_check(guest, text, &xml, err);
	if (r == 0 && options->dry_run)
		say(cli, "Every node of %s accepts this XML.\n", guest->id);
	if (r < 0 || options->dry_run)
		return r;
	r = edit_run(guest, xml, &result, err);
	if (r == 0)
		show_result(cli, guest, result);
	return r;
}

int cmd_edit(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	admin_guest_auto struct admin_guest guest = { 0 };
	g_autofree char *draft = NULL, *text = NULL;
	int r;

	if (options->abort && options->file)
		return cli_refuse(cli, "abort", err, "leave out the file");
	r = admin_guest_load(&guest, options->guest, cli_deadline(cli), err);
	if (r == 0)
		r = admin_guest_require_nodes(&guest, err);
	if (r < 0)
		return r;
	if (!options->file && !options->abort)
		r = run_editor(guest.xml, &draft, err);
	if (options->abort)
		text = g_strdup(guest.xml);
	else if (r == 0)
		r = read_text(draft ? draft : options->file, &text, err);
	if (r == 0 && draft && g_str_equal(text, guest.xml))
		say(cli, "The XML of %s was not changed.\n", guest.id);
	else if (r == 0)
		r = install(cli, options, &guest, text, err);
	if (draft && (r < 0 || options->dry_run))
		log_warning("your text is kept; to use it, run: ferry edit '%s' %s", options->guest,
			    draft);
	else if (draft)
		unlink(draft);
	return r;
}

int cmd_restart(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	admin_guest_auto struct admin_guest guest = { 0 };
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;
	int r = admin_guest_load(&guest, options->guest, cli_deadline(cli), err);

	if (r == 0)
		r = admin_guest_lock(&guest, &lock, JOB_RESTART, false, err);
	if (r == 0)
		r = edit_restart(&guest, err);
	if (r < 0)
		return r;
	json_add_string(cli_answer(cli), "node", guest.state.node);
	say(cli, "%s has been booted on %s.\n", guest.id, guest.state.node);
	return 0;
}

int cmd_console(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	const char *local = hypervisor_get()->system_uri;
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };
	g_autofree char *remote = NULL;
	const int r = load_guest(cli, &view, options->guest, 0, err);

	if (r < 0)
		return r;
	state_get(&view, view.guest, &state);
	if (view.guest->kind == GUEST_CONTAINER || !name_valid(state.node))
		return error_fail(err, ESRCH, "%s is not a running domain; see ferry status",
				  view.guest->id);
	remote = g_strdup_printf("%.*s+ssh://root@%s/system", (int)strcspn(local, ":"), local,
				 state.node);
	execlp("virsh", "virsh", "--connect", g_str_equal(state.node, view.self) ? local : remote,
	       "console", "--domain", state.name, options->force ? "--force" : NULL, NULL);
	return error_set(err, OCF_ERR_INSTALLED, errno, "cannot run virsh: %s", strerror(errno));
}
