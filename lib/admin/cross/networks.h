/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The option --map-network, applied to domain XML. */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"

/*
 * MAP is "OLD=NEW,...", or "". OLD is an interface's libvirt network, bridge or (macvtap) device.
 * NEW is a libvirt network if IS_NETWORK (may be NULL) says so; else a bridge, or a device if OLD
 * is one. Returns 0, or -EINVAL for a bad MAP or, if STRICT, an OLD that no interface has. The
 * caller frees *RET_XML.
 */
int networks_map(const char *xml, const char *map, bool strict,
		 bool (*is_network)(void *arg, const char *name), void *arg, char **ret_xml,
		 struct ferry_error *err);
