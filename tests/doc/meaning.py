# SPDX-License-Identifier: GPL-2.0-or-later
"""What a CIB's configuration means: the IDs that a tool invents, and the order, are left out.
As a program, prints that for the CIB on standard input."""
import sys
import xml.etree.ElementTree as ET

DEFAULTS = {"boolean-op=and"}
WORDS = {"0": "0s", "inf": "INFINITY", "-inf": "-INFINITY"}


def pairs(element, *kinds):
    """name=value of the nvpairs in an element's own sets of these kinds."""
    return {
        f"{kind} {p.get('name')}={p.get('value')}"
        for kind in kinds for s in element.findall(kind) for p in s.findall("nvpair")
    }


def attributes(element, *but):
    return {f"{k}={WORDS.get(v, v)}" for k, v in element.attrib.items() if k not in but}


def meaning(cib):
    """Lines, one for each thing that the configuration says."""
    root = ET.parse(cib).getroot().find("configuration")
    lines = set()
    for r in root.iter("primitive"):
        what = f"primitive {r.get('id')}"
        lines.add(f"{what} {r.get('class')}:{r.get('provider')}:{r.get('type')}")
        lines |= {f"{what} {p}" for p in pairs(r, "instance_attributes", "meta_attributes")}
        for op in r.iter("op"):
            settings = attributes(op, "id") | pairs(op, "instance_attributes", "meta_attributes")
            lines.add(f"{what} op {' '.join(sorted(settings))}")
    for c in root.iter("clone"):
        lines.add(f"clone {c.get('id')} of {c.find('primitive').get('id')}")
        lines |= {f"clone {c.get('id')} {p}" for p in pairs(c, "meta_attributes")}
    for c in root.find("constraints"):
        # What pcs writes out and crmsh leaves away: a role that is any, and the action of an order
        # that is start, or the first's.
        said = attributes(c) - {"rsc-role=Started", "with-rsc-role=Started"}
        if c.tag == "rsc_order":
            said |= {f"first-action={c.get('first-action', 'start')}"}
            said |= {f"then-action={c.get('then-action', c.get('first-action', 'start'))}"}
        lines.add(f"{c.tag} {' '.join(sorted(said))}")
        lines |= {
            f"{c.get('id')} {r.tag} {' '.join(sorted(attributes(r, 'id') - DEFAULTS))}"
            for r in c.iter() if r is not c
        }
    for s in root.iter("cluster_property_set"):
        lines |= {f"property {p.get('name')}={p.get('value')}" for p in s.findall("nvpair")}
    return lines


if __name__ == "__main__":
    print(*sorted(meaning(sys.stdin)), sep="\n")
