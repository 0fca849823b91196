/* SPDX-License-Identifier: GPL-2.0-or-later */
/* LVM's commands. */
#include "lib/admin/replica/lvm.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/admin/cib/layout.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

#define STEM_MAX 40 /* LVM doubles each hyphen in a name of at most 127 characters */

int lvm_report(const char *program, const char *fields, const char *selection,
	       struct ferry_deadline deadline, char ***ret_rows, struct ferry_error *err)
{
	g_autofree char *out = NULL;
	int r = RUN(deadline, &out, err, program, "--noheadings", "--nosuffix", "--units=b",
		    "--separator= ", "--options", fields, "--select", selection);

	if (r < 0)
		return r;
	*ret_rows = g_strsplit(g_strstrip(out), "\n", 0);
	for (char **row = *ret_rows; *row; row++)
		g_strstrip(*row);
	return 0;
}

int lvm_find_group(const char *wanted, struct ferry_deadline deadline, struct lvm_group *ret_group,
		   GString *names, struct ferry_error *err)
{
	g_auto(GStrv) rows = NULL;
	int r = lvm_report("vgs", "vg_name,vg_free,vg_extent_size", "vg_name!=\"\"", deadline,
			   &rows, err);

	for (size_t i = 0; r == 0 && rows[i]; i++) {
		const int count = sscanf(rows[i], "%127s %" SCNu64 " %" SCNu64, ret_group->name,
					 &ret_group->free_bytes, &ret_group->extent_bytes);

		if (count != 3 || ret_group->extent_bytes == 0)
			continue;
		if (g_str_equal(ret_group->name, wanted) || (!wanted[0] && !rows[1]))
			return 1;
		if (names)
			g_string_append_printf(names, " %s", ret_group->name);
	}
	return r;
}

int lvm_list_tagged(const char *id, struct ferry_deadline deadline, char ***ret_lvs,
		    struct ferry_error *err)
{
	g_autofree char *selection = g_strconcat("lv_tags=ferry-", id, NULL);

	return lvm_report("lvs", "lv_full_name", selection, deadline, ret_lvs, err);
}

bool lvm_has_our_tag(const char *tags)
{
	g_auto(GStrv) list = g_strsplit(tags, ",", 0);

	for (char **tag = list; *tag; tag++)
		if (g_str_has_prefix(*tag, "ferry-") && nonce_valid(*tag + strlen("ferry-")))
			return true;
	return false;
}

int lvm_check_pool(const char *vg, const char *pool, struct ferry_deadline deadline,
		   uint64_t *ret_free, struct ferry_error *err)
{
	g_autofree char *selection =
		g_strdup_printf("lv_full_name=\"%s/%s\" && segtype=thin-pool", vg, pool);
	g_auto(GStrv) rows = NULL;
	char attributes[16], discards[16];
	double bytes, percent = 0; /* unknown while the pool is inactive */
	const int r = lvm_report("lvs", "lv_attr,discards,lv_size,data_percent", selection,
				 deadline, &rows, err);

	if (r < 0)
		return r;
	if (!rows[0] ||
	    sscanf(rows[0], "%15s %15s %lf %lf", attributes, discards, &bytes, &percent) < 3)
		return error_set(err, OCF_ERR_INSTALLED, ENOENT,
				 "--thin-pool \"%s\": volume group %s has no such thin pool; see "
				 "lvs",
				 pool, vg);
	if (!strchr(attributes, 'z') || g_str_equal(discards, "ignore"))
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "the thin pool %s/%s can show old data, which would differ "
				 "between the replicas; use lvchange to set --zero y and "
				 "--discards passdown",
				 vg, pool);
	*ret_free = (uint64_t)(bytes * (100 - percent) / 100);
	return 0;
}

int lvm_find_volume(const char *path, struct ferry_deadline deadline, struct lvm_volume *ret_volume,
		    struct ferry_error *err)
{
	g_autofree char *selection = NULL;
	g_auto(GStrv) rows = NULL, fields = NULL;
	struct stat st;
	int r;

	*ret_volume = (struct lvm_volume){ .bytes = 0 };
	if (path[0] != '/' || strpbrk(path, "\"\\") || !run_is_installed("lvs"))
		return 0;
	if (stat(path, &st) == 0)
		selection = g_strdup_printf("lv_kernel_major=%u && lv_kernel_minor=%u",
					    major(st.st_rdev), minor(st.st_rdev));
	else /* It may be inactive. */
		selection = g_strdup_printf("lv_path=\"%s\"", path);
	r = lvm_report("lvs", "vg_name,lv_full_name,pool_lv,lv_tags,lv_attr,lv_size", selection,
		       deadline, &rows, err);
	if (r < 0 || !rows[0])
		return r;
	fields = g_strsplit(rows[0], " ", 0);
	if (rows[1] || g_strv_length(fields) != 6)
		return error_fail(err, EPROTO, "%s: cannot understand the output of lvs", path);
	g_strlcpy(ret_volume->vg, fields[0], sizeof ret_volume->vg);
	g_strlcpy(ret_volume->lv, fields[1], sizeof ret_volume->lv);
	if (fields[4][0] == 'V')
		g_strlcpy(ret_volume->pool, fields[2], sizeof ret_volume->pool);
	ret_volume->is_ours = lvm_has_our_tag(fields[3]);
	ret_volume->has_snapshots = g_ascii_tolower(fields[4][0]) == 'o';
	ret_volume->bytes = g_ascii_strtoull(fields[5], NULL, 10);
	return 1;
}

int lvm_add_tag(const char *lv, const char *id, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	g_autofree char *tag = g_strconcat("--addtag=ferry-", id, NULL);

	return RUN(deadline, NULL, err, "lvchange", tag, lv);
}

int lvm_remove_tag(const char *lv, const char *id, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	g_autofree char *tag = g_strconcat("--deltag=ferry-", id, NULL);

	return RUN(deadline, NULL, err, "lvchange", tag, lv);
}

int lvm_create(const char *lv, const char *pool, uint64_t bytes, const char *id,
	       struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *tag = g_strconcat("--addtag=ferry-", id, NULL);
	g_autofree char *size =
		g_strdup_printf("--%s=%" PRIu64 "b", pool[0] ? "virtualsize" : "size", bytes);

	return RUN(deadline, NULL, err, "lvcreate", "--yes", size, tag, "--name", lv,
		   pool[0] ? "--thinpool" : NULL, pool);
}

int lvm_delete_tagged(const char *id, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *selection = g_strconcat("lv_tags=ferry-", id, NULL);
	g_auto(GStrv) rows = NULL;
	int r = lvm_report("lvs", "lv_full_name,lv_attr", selection, deadline, &rows, err);

	for (size_t i = 0; r == 0 && rows[i]; i++) {
		g_auto(GStrv) fields = g_strsplit(rows[i], " ", 2);

		/* lvremove would also delete the volume's snapshots, which are not Ferry's. */
		if (fields[0] && fields[1] && g_ascii_tolower(fields[1][0]) == 'o')
			log_warning("%s is kept on %s, because it has snapshots; to delete all of "
				    "them, run there: lvremove %s",
				    fields[0], g_get_host_name(), fields[0]);
		else
			r = RUN(deadline, NULL, err, "lvremove", "--yes", fields[0]);
	}
	return r;
}

char *lvm_name_for(const char *domain)
{
	g_autofree char *id = layout_id(domain);
	const bool reserved = g_str_has_prefix(id, "snapshot") || g_str_has_prefix(id, "pvmove");

	return g_strdup_printf("%s%.*s", reserved ? "vm-" : "", STEM_MAX, id);
}

bool lvm_name_valid(const char *name)
{
	return g_regex_match_simple("^[A-Za-z0-9+_.][-A-Za-z0-9+_.]*\\z", name, 0, 0);
}
