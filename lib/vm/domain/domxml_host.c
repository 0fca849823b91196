/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the host resources that a domain's XML refers to. No I/O. */
#include "lib/vm/domain/domxml_host.h"

#include <errno.h>
#include <glib.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

/* See qemuTPMEmulatorStorageBuildPath() in libvirt, and swtpm's directory backend. */
#define TPM_DIR "/var/lib/libvirt/swtpm"

#define QEMU_ARGS_XPATH \
	"*[namespace-uri()='" QEMU_URI "' and local-name()='commandline']/*[local-name()='arg']"

__attribute__((format(printf, 2, 3))) static int add_blocker(struct domxml_host *host,
							     const char *fmt, ...)
{
	va_list ap;

	if (host->nblockers == DOMXML_MAX_BLOCKERS)
		return 0;
	va_start(ap, fmt);
	vsnprintf(host->blockers[host->nblockers++], sizeof host->blockers[0], fmt, ap);
	va_end(ap);
	return 0;
}

/* Record a read-only image. An empty path is ignored. */
static int add_image(struct domxml_host *host, const char *element, const char *path,
		     struct ferry_error *err)
{
	struct domxml_image *image = &host->images[host->nimages];

	if (path[0] == '\0')
		return 0;
	if (host->nimages == DOMXML_MAX_IMAGES)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL,
				 "domain XML has more than %d read-only images", DOMXML_MAX_IMAGES);
	snprintf(image->element, sizeof image->element, "%s", element);
	snprintf(image->path, sizeof image->path, "%s", path);
	host->nimages++;
	return 0;
}

static int add_image_element(struct domxml_host *host, const xmlNode *node, struct ferry_error *err)
{
	char path[sizeof host->images[0].path];
	int r = xml_string(node, path, sizeof path, err);

	if (r < 0 || !node)
		return r;
	return add_image(host, (const char *)node->name, path, err);
}

static int check_firmware(const xmlNode *os, struct domxml_host *host, struct ferry_error *err)
{
	const xmlNode *loader = xml_child(os, "loader");
	bool flash = xml_prop_is(loader, "type", "pflash");
	bool efi = xml_prop_is(os, "firmware", "efi");

	if (xml_prop_is(xml_child(os, "nvram"), "type", "block"))
		return add_blocker(host, "<nvram type='block'> is a host device; use a file");
	if (xml_child(os, "varstore"))
		return add_blocker(host, "<varstore> is not replicated; use <nvram>");
	if (xml_prop_is(loader, "readonly", "no") ||
	    (flash && !efi && !xml_prop_is(loader, "readonly", "yes")))
		return add_blocker(host, "<loader> is a local file that the guest may write to; "
					 "set readonly='yes'");
	return add_image_element(host, loader, err);
}

static int check_os(const xmlNode *os, struct domxml_host *host, struct ferry_error *err)
{
	if (check_firmware(os, host, err) < 0 ||
	    add_image_element(host, xml_child(os, "kernel"), err) < 0 ||
	    add_image_element(host, xml_child(os, "initrd"), err) < 0 ||
	    add_image_element(host, xml_child(os, "dtb"), err) < 0)
		return -EINVAL;
	xml_for_each_match (table, os, "acpi[1]/table")
		if (add_image_element(host, table, err) < 0)
			return -EINVAL;
	return 0;
}

/* <sysinfo type='fwcfg'><entry name= file=/></sysinfo> */
static int add_fwcfg_images(const xmlNode *domain, struct domxml_host *host,
			    struct ferry_error *err)
{
	char path[sizeof host->images[0].path];

	xml_for_each_match (entry, domain, "sysinfo/entry")
		if (xml_prop(entry, "file", path, sizeof path, err) < 0 ||
		    add_image(host, "sysinfo", path, err) < 0)
			return -EINVAL;
	return 0;
}

/* Output files, host devices and pipes do not migrate with the domain. */
static int check_chardev(const xmlNode *node, const char *type, struct domxml_host *host)
{
	const char *name = (const char *)node->name;

	if (strcmp(type, "file") == 0)
		return add_blocker(host,
				   "<%s type='file'> writes to a local file; use type='pty' with "
				   "<log file='...' append='on'/>",
				   name);
	if (strcmp(type, "dev") == 0 || strcmp(type, "pipe") == 0)
		return add_blocker(host,
				   "<%s type='%s'> is a host device or pipe; use type='pty', 'tcp' "
				   "or 'unix'",
				   name, type);
	return 0;
}

/* Record the device if it blocks migration. */
static int check_device(const xmlNode *node, struct domxml_host *host, struct ferry_error *err)
{
	static const struct {
		const char *element, *attr, *value, *message; /* value NULL: any value */
	} blockers[] = {
		{ "hostdev", "type", NULL, "is a host device; remove it" },
		{ "filesystem", "type", NULL,
		  "is a host directory; put its files on a disk, or mount them over the network" },
		{ "shmem", "name", NULL, "is memory shared with host processes; remove it" },
		{ "pstore", "backend", NULL, "keeps its content in a local file; remove it" },
		{ "memory", "model", "nvdimm", "keeps its content in a local file; use a disk" },
		{ "memory", "model", "virtio-pmem",
		  "keeps its content in a local file; use a disk" },
		{ "memory", "model", "sgx-epc", "is bound to the host CPU; remove it" },
		{ "input", "type", "passthrough", "is a host device; remove it" },
		{ "input", "type", "evdev", "is a host device; remove it" },
		{ "smartcard", "mode", "host", "is a host device; use mode='passthrough'" },
		{ "smartcard", "mode", "host-certificates",
		  "needs local files; use mode='passthrough'" },
		{ "audio", "type", "file", "writes to a local file; use type='none'" },
	};
	static const char *const chardevs[] = { "serial",   "parallel",	 "console", "channel",
						"redirdev", "smartcard", NULL };
	const char *name = (const char *)node->name;
	char value[256];
	int r;

	if (strcmp(name, "tpm") == 0 &&
	    !xml_prop_is(xml_child(node, "backend"), "type", "emulator"))
		return add_blocker(host, "<tpm> is bound to this host; use the emulator backend");
	for (size_t i = 0; i < G_N_ELEMENTS(blockers); i++) {
		if (strcmp(name, blockers[i].element) != 0)
			continue;
		r = xml_prop(node, blockers[i].attr, value, sizeof value, err);
		if (r < 0)
			return r;
		if (!blockers[i].value || strcmp(value, blockers[i].value) == 0)
			return add_blocker(host, "<%s %s='%s'> %s", name, blockers[i].attr, value,
					   blockers[i].message);
	}
	r = xml_prop(node, "type", value, sizeof value, err);
	if (r < 0)
		return r;
	if (strcmp(name, "interface") == 0 &&
	    (strcmp(value, "hostdev") == 0 || strcmp(value, "vdpa") == 0))
		return add_blocker(host,
				   "<interface type='%s'> is a host device; use type='bridge' or "
				   "'network'",
				   value);
	if (g_strv_contains(chardevs, name))
		return check_chardev(node, value, host);
	return 0;
}

/* Passthrough arguments are opaque to libvirt and Ferry, so reject any that contain a path. */
static void check_qemu_args(const xmlNode *domain, struct domxml_host *host)
{
	xml_for_each_match (arg, domain, QEMU_ARGS_XPATH) {
		char *value = (char *)xmlGetProp(arg, (const xmlChar *)"value");

		if (value && (value[0] == '/' || strstr(value, "=/")))
			add_blocker(host,
				    "<qemu:arg value='%.120s'> names a file on the host that Ferry "
				    "cannot check; remove it",
				    value);
		xmlFree(value);
	}
}

int domxml_read_host(const xmlNode *domain, struct domxml_host *host, struct ferry_error *err)
{
	const xmlNode *backing = xml_child(domain, "memoryBacking");

	if (check_os(xml_child(domain, "os"), host, err) < 0)
		return -EINVAL;
	if (xml_prop_is(xml_child(backing, "source"), "type", "file"))
		add_blocker(host, "<memoryBacking>: <source type='file'/> keeps guest memory in a "
				  "local file; set type='memfd', or remove it");
	if (xml_child(domain, "launchSecurity"))
		add_blocker(host, "<launchSecurity>: memory encrypted by the host CPU cannot be "
				  "migrated; remove it");
	if (add_fwcfg_images(domain, host, err) < 0)
		return -EINVAL;
	xml_for_each_match (device, domain, "devices/*")
		if (!device->ns && check_device(device, host, err) < 0)
			return -EINVAL;
	check_qemu_args(domain, host);
	return 0;
}

static int read_nvram_path(const xmlNode *nvram, char *path, size_t size, struct ferry_error *err)
{
	if (xml_prop_is(nvram, "type", ""))
		return xml_text(nvram, path, size, err);
	return xml_prop(xml_child(nvram, "source"), "file", path, size, err);
}

/* Get the path of swtpm's state file. The backend's <source> is new in libvirt 10.10. */
static int read_tpm_path(const xmlNode *backend, const char *uuid, char *path, size_t size,
			 struct ferry_error *err)
{
	const xmlNode *source = xml_child(backend, "source");
	const bool old = xml_prop_is(backend, "version", "1.2");
	int r = xml_prop(source, "path", path, size, err);

	if (r < 0 || xml_prop_is(source, "type", "file"))
		return r;
	if (!source)
		snprintf(path, size, TPM_DIR "/%s/%s", uuid, old ? "tpm1.2" : "tpm2");
	if (g_strlcat(path, old ? "/tpm-00.permall" : "/tpm2-00.permall", size) >= size)
		return error_set(err, OCF_ERR_INSTALLED, EINVAL, "<tpm>: the path is too long");
	return 0;
}

/* Every monitor runs this, so it uses no XPath. */
int domxml_read_firmware(const xmlNode *domain, const char *uuid,
			 struct domxml_firmware *ret_firmware, struct ferry_error *err)
{
	const xmlNode *tpm = xml_child(xml_child(domain, "devices"), "tpm");
	const xmlNode *backend = xml_child(tpm, "backend");
	const xmlNode *os = xml_child(domain, "os"), *nvram = xml_child(os, "nvram");

	ret_firmware->tpm[0] = '\0';
	ret_firmware->has_variables = nvram || xml_prop_is(os, "firmware", "efi") ||
				      xml_prop_is(xml_child(os, "loader"), "type", "pflash");
	if (read_nvram_path(nvram, ret_firmware->nvram, sizeof ret_firmware->nvram, err) < 0)
		return -EINVAL;
	if (!xml_prop_is(backend, "type", "emulator"))
		return 0;
	return read_tpm_path(backend, uuid, ret_firmware->tpm, sizeof ret_firmware->tpm, err);
}

/* Whether the domain NAME keeps its UEFI variables in PATH, by its XML or by libvirt's default. */
static bool uses_nvram(const char *name, const struct domxml_firmware *files, const char *path)
{
	g_autofree char *stem = g_strdup_printf(DOMXML_DEFAULT_NVRAM, name, "");

	if (files->nvram[0])
		return strcmp(files->nvram, path) == 0;
	return files->has_variables && g_str_has_prefix(path, stem);
}

const char *domxml_common_firmware(const char *name_a, const struct domxml_firmware *a,
				   const char *name_b, const struct domxml_firmware *b)
{
	if (uses_nvram(name_a, a, b->nvram))
		return b->nvram;
	if (uses_nvram(name_b, b, a->nvram))
		return a->nvram;
	/* A domain without a UUID gets a new one, and so a directory of its own. */
	if (a->tpm[0] && !g_str_has_prefix(a->tpm, TPM_DIR "//") && strcmp(a->tpm, b->tpm) == 0)
		return a->tpm;
	return NULL;
}
