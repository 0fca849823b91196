/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The same input as a supervisor's message, as its status and as the domain XML that it offers. */
#include <glib.h>

#include "lib/colo/message.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct colo_offer offer;
	ferry_autofree char *text = fuzz_text(data, size), *xml = NULL;
	json_auto struct json_object *obj = NULL, *again = NULL;
	struct colo_message message, copy;
	struct colo_status status;

	if (!text)
		return 0;
	obj = json_read_object(text, size, NULL);
	if (obj && colo_message_parse(obj, &message, &offer, NULL) == 0) {
		/* The address goes into QMP commands. */
		must(!strpbrk(message.address, "'\"\\"));
		again = colo_message_format(&message, NULL);
		must(colo_message_parse(again, &copy, NULL, NULL) == 0);
		must(copy.member.phase == message.member.phase &&
		     copy.member.disk == message.member.disk &&
		     strcmp(copy.member.session, message.member.session) == 0);
	}
	if (obj && colo_status_parse(obj, &status, NULL) == 0)
		json_object_put(colo_status_format(&status));

	colo_domain_derive(text, COLO_XML_SECONDARY, &xml, NULL);
	if (colo_domain_devices(text, &status.devices, NULL) == 0)
		for (unsigned int i = 0; i < status.devices.ndisks; i++)
			must(name_valid(status.devices.disks[i].alias));
	return 0;
}
