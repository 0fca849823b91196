/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extraction of one resource from DRBD's configuration files, and its snapshot. */
#include "lib/drbd/files.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/sections.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

#define SNAPSHOT_DIR STATEFILE_RUN "/drbd"
#define REGISTRY_DIR "/var/run/drbd"
#define FILE_MAX (8 * 1024 * 1024)
#define ORIGIN "# from line " /* precedes each section of a snapshot */
#define NO_IP_CHECK " disable-ip-verification;"
#define BEYOND_DUMP "floating|volume.*fencing" /* matches what dump-xml omits: see conf.h */

struct extraction {
	const char *resource;
	GString *out;
	GHashTable *seen; /* real paths: like drbdadm, read each file only once */
	bool has_global, has_resource, is_stacked;
	char **ret_path; /* of the resource; may be NULL */
	char template[PATH_MAX]; /* the resource's template-file, once that is known */
};

/* The file that drbdadm reads by default. */
static const char *default_config_file(void)
{
	static const char *const versioned[] = {
		"/etc/drbd-90.conf", "/etc/drbd-84.conf", "/etc/drbd-83.conf",
		"/etc/drbd-82.conf", "/etc/drbd-08.conf",
	};

	for (size_t i = drbd_module_major() == 8; i < G_N_ELEMENTS(versioned); i++)
		if (access(versioned[i], R_OK) == 0)
			return versioned[i];
	return "/etc/drbd.conf";
}

/* Length of the directory part of PATH that resolves NAME, a file name used in that file. */
static int prefix_length(const char *path, struct drbd_span name)
{
	const char *slash = strrchr(path, '/');

	return *name.begin == '/' || !slash ? 0 : (int)(slash + 1 - path);
}

/* Copy SECTION from TEXT, the contents of PATH, preserving its line breaks. */
static void copy_section(struct extraction *ctx, const char *path, const char *text,
			 const struct drbd_section *section)
{
	const char *from = section->text.begin;
	unsigned int line = 1;

	for (const char *p = text; p < from; p++)
		line += *p == '\n';
	g_string_append_printf(ctx->out, ORIGIN "%u of %.*s\n", line, (int)strcspn(path, "\n"),
			       path);
	if (section->kind == DRBD_SECTION_GLOBAL && section->body) {
		g_string_append_printf(ctx->out, "%.*s" NO_IP_CHECK, (int)(section->body - from),
				       from);
		from = section->body;
	} else if (section->kind == DRBD_SECTION_RESOURCE && section->template.begin) {
		const struct drbd_span name = section->template;

		snprintf(ctx->template, sizeof ctx->template, "%.*s%.*s", prefix_length(path, name),
			 path, (int)(name.end - name.begin), name.begin);
		g_string_append_printf(ctx->out, "%.*s", (int)(section->template_text.begin - from),
				       from);
		from = section->template_text.end;
	}
	g_string_append_printf(ctx->out, "%.*s\n", (int)(section->text.end - from), from);
	ctx->has_global |= section->kind == DRBD_SECTION_GLOBAL;
	if (section->kind == DRBD_SECTION_RESOURCE && ctx->ret_path && !*ctx->ret_path)
		*ctx->ret_path = g_strdup(path);
	ctx->is_stacked |= section->is_stacked;
	ctx->has_resource |= section->kind == DRBD_SECTION_RESOURCE;
}

static bool first_visit(struct extraction *ctx, const char *path)
{
	char *real = realpath(path, NULL);

	return real && g_hash_table_add(ctx->seen, real);
}

static int extract_file(struct extraction *ctx, const char *path);

static void extract_included(struct extraction *ctx, const char *path, struct drbd_span name)
{
	char pattern[PATH_MAX];
	glob_t files;

	snprintf(pattern, sizeof pattern, "%.*s%.*s", prefix_length(path, name), path,
		 (int)(name.end - name.begin), name.begin);
	if (glob(pattern, 0, NULL, &files) != 0)
		return;
	/* Ignore errors: an unreadable file may belong to another resource. */
	for (size_t i = 0; i < files.gl_pathc; i++)
		extract_file(ctx, files.gl_pathv[i]);
	globfree(&files);
}

/* Copy the sections that the resource needs from the file PATH and its includes. */
static int extract_file(struct extraction *ctx, const char *path)
{
	ferry_autofree char *text = NULL;
	struct drbd_section section;
	struct drbd_span rest;
	size_t len;
	int r = io_read_file(path, FILE_MAX, &text, &len);

	if (r < 0 || !first_visit(ctx, path))
		return r;
	rest = (struct drbd_span){ text, text + len };
	while (drbd_section_next(&rest, &section)) {
		if (section.kind == DRBD_SECTION_INCLUDE)
			extract_included(ctx, path, section.name);
		else if (section.kind == DRBD_SECTION_GLOBAL ||
			 (section.kind == DRBD_SECTION_COMMON &&
			  (!ctx->template[0] || path == ctx->template)) ||
			 (section.kind == DRBD_SECTION_RESOURCE &&
			  drbd_span_is(section.name, ctx->resource)))
			copy_section(ctx, path, text, &section);
	}
	return 0;
}

char *drbd_files_find(const char *resource)
{
	g_autoptr(GHashTable) seen = g_hash_table_new_full(g_str_hash, g_str_equal, free, NULL);
	g_autoptr(GString) out = g_string_new(NULL);
	char *path = NULL;
	struct extraction ctx = { resource, out, seen, .ret_path = &path };

	extract_file(&ctx, default_config_file());
	return path;
}

char **drbd_files_list(void)
{
	g_autoptr(GHashTable) seen = g_hash_table_new_full(g_str_hash, g_str_equal, free, NULL);
	g_autoptr(GString) out = g_string_new(NULL);
	struct extraction ctx = { "", out, .seen = seen };
	g_autofree char **paths = NULL;

	extract_file(&ctx, default_config_file());
	paths = (char **)g_hash_table_get_keys_as_array(seen, NULL);
	return g_strdupv(paths);
}

GHashTable *drbd_files_read_sections(void)
{
	GHashTable *sections = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
	g_auto(GStrv) paths = drbd_files_list();

	for (char **path = paths; *path; path++) {
		ferry_autofree char *text = NULL;
		struct drbd_section section;
		struct drbd_span rest;
		size_t len;

		if (io_read_file(*path, FILE_MAX, &text, &len) < 0)
			continue;
		for (rest = (struct drbd_span){ text, text + len };
		     drbd_section_next(&rest, &section);) {
			g_autofree char *name =
				g_strndup(section.name.begin,
					  (size_t)(section.name.end - section.name.begin));

			if (section.kind == DRBD_SECTION_RESOURCE && name_valid(name))
				g_hash_table_insert(sections, take_ptr(name),
						    drbd_span_normalize(section.text));
			else if (section.kind == DRBD_SECTION_COMMON)
				g_hash_table_insert(sections, g_strdup(""),
						    drbd_span_normalize(section.text));
		}
	}
	return sections;
}

char **drbd_files_list_resources(void)
{
	g_autoptr(GHashTable) sections = drbd_files_read_sections();
	g_autofree char **names = NULL;

	g_hash_table_remove(sections, "");
	names = (char **)g_hash_table_get_keys_as_array(sections, NULL);
	return g_strdupv(names);
}

int drbd_files_lock(struct ferry_deadline deadline, struct ferry_error *err)
{
	static const struct statefile lock_file = { STATEFILE_LOCK, ".files", name_valid };
	int fd = statefile_lock(&lock_file, "drbd", LOCK_EX, deadline, err);

	if (fd == -EWOULDBLOCK)
		return error_fail(err, EBUSY,
				  "another ferry command is editing DRBD's files; wait for it");
	return fd;
}

int drbd_files_extract(const char *path, const char *resource, char **ret_text,
		       struct ferry_error *err)
{
	g_autoptr(GHashTable) seen = g_hash_table_new_full(g_str_hash, g_str_equal, free, NULL);
	g_autoptr(GString) out = g_string_new(NULL);
	struct extraction ctx = { resource, out, .seen = seen };
	int r;

	path = path ? path : default_config_file();
	r = extract_file(&ctx, path);
	if (r == 0 && ctx.template[0]) {
		/*
		 * A template takes the place of the common section, so start again without that.
		 * With template-file, dump-xml is malformed and lacks the template's options.
		 */
		g_string_truncate(out, 0);
		g_hash_table_remove_all(ctx.seen);
		r = extract_file(&ctx, path);
		if (r == 0) {
			g_hash_table_remove_all(ctx.seen);
			path = ctx.template;
			r = extract_file(&ctx, path);
		}
	}
	if (r < 0)
		return error_set(err, OCF_ERR_INSTALLED, -r, "%s: %s%s", path, strerror(-r),
				 ctx.template[0] ? "" : "; install drbd-utils");
	if (!ctx.has_resource)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "DRBD resource %s is not in "
				 "drbdadm's configuration; see /etc/drbd.d",
				 resource);
	/*
	 * A stacked resource runs wherever the lower one is Primary, so its peer is no fixed node.
	 */
	if (ctx.is_stacked)
		return error_set(err, OCF_ERR_INSTALLED, ENOTSUP,
				 "DRBD resource %s is stacked, so its peer cannot be fenced; use "
				 "one DRBD 9 resource with three replicas",
				 resource);
	*ret_text =
		g_strconcat(ctx.has_global ? "" : "global {" NO_IP_CHECK " }\n", out->str, NULL);
	return 0;
}

/* Print the original "FILE:LINE" of a line of the snapshot TEXT. */
static void print_origin(GString *out, const char *text, unsigned long snapshot_line)
{
	char file[256] = "";
	unsigned int line = 0, first;

	for (; snapshot_line > 1 && *text; snapshot_line--) {
		bool marker = strncmp(text, ORIGIN, strlen(ORIGIN)) == 0 &&
			      sscanf(text, ORIGIN "%u of %255[^\n]", &first, file) == 2;

		line = marker ? first : line + 1;
		text += strcspn(text, "\n");
		text += *text == '\n';
	}
	g_string_append_printf(out, "%s:%u", file, line);
}

/* Report MESSAGE, mapping positions in TEMP, which contains TEXT, to the original files. */
static int drbdadm_error(char *message, const char *temp, const char *text, struct ferry_error *err)
{
	g_autoptr(GString) out = g_string_new(NULL);

	for (char *p; (p = strstr(message, temp)) && p[strlen(temp)] == ':';) {
		g_string_append_printf(out, "%.*s", (int)(p - message), message);
		print_origin(out, text, strtoul(p + strlen(temp) + 1, &message, 10));
	}
	return error_set(err, OCF_ERR_INSTALLED, EINVAL, "drbdadm: %s%s", out->str, message);
}

static int snapshot_error(int r, struct ferry_error *err)
{
	error_errno(err, -r, "cannot write to " SNAPSHOT_DIR);
	return r;
}

/*
 * Run drbdadm COMMAND [OBJECT] with TEXT as its configuration; "up" only as a dry run. The caller
 * frees *RET_OUTPUT.
 */
static int run_with_config(const char *text, const char *command, const char *object,
			   const char *const env[], struct ferry_deadline deadline,
			   char **ret_output, struct ferry_error *err)
{
	char temp[] = SNAPSHOT_DIR "/.new-XXXXXX";
	ferry_autoclose int fd = -1;
	ferry_cleanup(run_result_clear) struct run_result res = { .out = NULL };
	int r = io_make_dirs(SNAPSHOT_DIR, 0700);

	if (r < 0)
		return snapshot_error(r, err);
	fd = mkostemp(temp, O_CLOEXEC);
	if (fd < 0)
		return snapshot_error(-errno, err);
	r = io_write_all(fd, text, strlen(text));
	if (r < 0)
		snapshot_error(r, err);
	else
		r = run(ARGV("drbdadm", "--config-file", temp, command, object,
			     g_str_equal(command, "up") ? "--dry-run" : NULL),
			env, deadline, &res, err);
	unlink(temp);
	if (r == -ENOENT)
		error_context(err, "install drbd-utils");
	if (r < 0)
		return r;
	*ret_output = take_ptr(res.out);
	return res.status == 0 ? 0 : drbdadm_error(res.err, temp, text, err);
}

int drbd_files_dump(const char *text, const char *resource, const char *const env[],
		    struct ferry_deadline deadline, char **ret_xml, struct ferry_error *err)
{
	g_autofree char *commands = NULL, *tail = NULL, *head = NULL;
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = run_with_config(text, "dump-xml", NULL, env, deadline, ret_xml, err);
	char *end = r < 0 ? NULL : g_strrstr(*ret_xml, "</config>");

	/* Add the element <up> only if the dump may lack something: see conf.h. */
	if (!end || !g_regex_match_simple(BEYOND_DUMP, text, G_REGEX_DOTALL, 0))
		return r;
	r = run_with_config(text, "up", resource, env, deadline, &commands, &cause);
	if (r == -EINVAL) /* It cannot be brought up on this host. */
		return 0;
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	*end = '\0';
	head = *ret_xml;
	tail = g_markup_printf_escaped("<up>%s</up></config>\n", commands);
	*ret_xml = g_strconcat(head, tail, NULL);
	return 0;
}

static int parse_local(const char *xml, const char *resource, struct drbd_conf *ret_conf,
		       struct ferry_error *err)
{
	struct utsname host = { .nodename = "" };
	int r;

	uname(&host);
	r = drbd_conf_parse(xml, strlen(xml), resource, host.nodename, ret_conf, err);
	if (r < 0 && err)
		err->code = OCF_ERR_INSTALLED;
	return r;
}

int drbd_files_parse(const char *text, const char *resource, const char *host,
		     struct ferry_deadline deadline, struct drbd_conf *ret_conf,
		     struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	int r = drbd_files_dump(text, resource, NULL, deadline, &xml, err);

	if (r < 0)
		return r;
	return drbd_conf_parse(xml, strlen(xml), resource, host, ret_conf, err);
}

int drbd_files_read(const char *resource, struct ferry_deadline deadline,
		    struct drbd_conf *ret_conf, struct ferry_error *err)
{
	ferry_autofree char *text = NULL, *xml = NULL;
	int r = drbd_files_extract(default_config_file(), resource, &text, err);

	if (r < 0)
		return r;
	r = drbd_files_dump(text, resource, NULL, deadline, &xml, err);
	if (r < 0)
		return r;
	return parse_local(xml, resource, ret_conf, err);
}

char *drbd_files_dump_all(struct ferry_deadline deadline)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };

	/* Unlike run(), this takes the output for hundreds of resources. */
	if (run_with_input(ARGV("drbdadm", "dump-xml"), "", deadline, &result, NULL) < 0 ||
	    result.status != 0)
		return NULL;
	return take_ptr(result.out);
}

bool drbd_files_read_dumped(const char *dump, const char *resource, const char *section,
			    struct drbd_conf *ret_conf)
{
	g_autofree char *tag = g_strdup_printf("<resource name=\"%s\"", resource), *xml = NULL;
	const char *begin = dump ? strstr(dump, tag) : NULL;
	const char *end = begin ? strstr(begin, "</resource>") : NULL;

	if (!end || g_regex_match_simple(BEYOND_DUMP "|template-file|stacked-on", section, 0, 0))
		return false;
	/* The common section precedes the resources, and the others need not be parsed. */
	xml = g_strdup_printf("%.*s%.*s</resource></config>",
			      (int)(strstr(dump, "<resource ") - dump), dump, (int)(end - begin),
			      begin);
	return parse_local(xml, resource, ret_conf, NULL) == 0;
}

int drbd_files_dry_run(const char *text, const char *resource, struct ferry_deadline deadline,
		       char **ret_commands, struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	struct drbd_conf conf;
	int r = drbd_files_dump(text, resource, NULL, deadline, &xml, err);

	if (r < 0)
		return r;
	r = parse_local(xml, resource, &conf, err);
	if (r < 0)
		return r == -ENOENT ? -ENXIO : r;
	return run_with_config(text, "up", resource, NULL, deadline, ret_commands, err);
}

int drbd_files_check_metadata(const char *resource, int volume, struct ferry_deadline deadline,
			      struct ferry_error *err)
{
	ferry_autofree char *text = NULL, *state = NULL;
	g_autofree char *object = g_strdup_printf("%s/%d", resource, volume);
	int r = drbd_files_extract(default_config_file(), resource, &text, err);

	if (r < 0)
		return r;
	r = run_with_config(text, "dstate", object, NULL, deadline, &state, err);
	if (r == -EINVAL)
		error_context(err,
			      "cannot read the metadata of %s (see A NEW RESOURCE in "
			      "ferry-drbd(8), or " DRBD_FAILED_DISK_HINT ")",
			      object);
	return r;
}

/* A snapshot, and drbdadm's dump of it. Both may contain shared-secret. */
static const struct statefile conf_file = { SNAPSHOT_DIR, ".conf", NULL };
static const struct statefile xml_file = { SNAPSHOT_DIR, ".xml", NULL };

int drbd_snapshot_update(const char *resource, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	ferry_autofree char *old = NULL, *text = NULL, *xml = NULL, *commands = NULL;
	struct drbd_conf conf;
	int r = drbd_files_extract(default_config_file(), resource, &text, err);

	if (r < 0)
		return r;
	if (statefile_read(&conf_file, resource, &old, NULL, NULL) == 0 && strcmp(old, text) == 0)
		return 0;
	r = drbd_files_dump(text, resource, NULL, deadline, &xml, err);
	if (r < 0)
		return r;
	r = parse_local(xml, resource, &conf, err);
	if (r == 0 && old)
		r = drbd_conf_check_local(&conf, err);
	/*
	 * Try a dry run too: dump-xml accepts some files with which drbdadm would refuse to call a
	 * handler.
	 */
	if (r == 0 && old)
		r = run_with_config(text, "up", resource, NULL, deadline, &commands, err);
	if (r < 0)
		return r;
	r = statefile_write(&xml_file, resource, xml, err);
	if (r < 0)
		return r;
	return statefile_write(&conf_file, resource, text, err);
}

static int register_link(const char *kind, const char *name, const char *target,
			 struct ferry_error *err)
{
	char link[NAME_SIZE + 64], temp[sizeof link + 8], old[DRBD_SNAPSHOT_PATH_SIZE] = "";

	snprintf(link, sizeof link, REGISTRY_DIR "/drbd-%s-%s.conf", kind, name);
	if (readlink(link, old, sizeof old - 1) > 0 && strcmp(old, target) == 0)
		return 0;
	snprintf(temp, sizeof temp, "%s.new", link);
	io_make_dirs(REGISTRY_DIR, 0700);
	unlink(temp);
	if (symlink(target, temp) < 0 || rename(temp, link) < 0)
		return file_error(link, -errno, err);
	return 0;
}

int drbd_snapshot_register(const struct drbd_state *state, struct ferry_error *err)
{
	ferry_autofree char *path = statefile_path(&conf_file, state->resource, NULL);
	char minor[16];
	int r;

	if (!path || access(path, R_OK) < 0)
		return 0;
	r = register_link("resource", state->resource, path, err);
	for (unsigned int i = 0; r == 0 && i < state->nvolumes; i++) {
		snprintf(minor, sizeof minor, "%d", state->volumes[i].minor);
		r = register_link("minor", minor, path, err);
	}
	return r;
}

int drbd_snapshot_read(const char *resource, struct drbd_conf *ret_conf)
{
	ferry_autofree char *xml = NULL;
	int r = statefile_read(&xml_file, resource, &xml, NULL, NULL);

	if (r < 0)
		return r;
	return parse_local(xml, resource, ret_conf, NULL);
}

const char *drbd_snapshot_path(const char *resource, char buf[DRBD_SNAPSHOT_PATH_SIZE])
{
	ferry_autofree char *path = statefile_path(&conf_file, resource, NULL);

	if (!path || access(path, R_OK) < 0)
		return default_config_file();
	snprintf(buf, DRBD_SNAPSHOT_PATH_SIZE, "%s", path);
	return buf;
}

void drbd_snapshot_remove(const char *resource)
{
	statefile_remove(&conf_file, resource, NULL);
	statefile_remove(&xml_file, resource, NULL);
}
