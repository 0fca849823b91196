#!/usr/bin/python3 -B
# SPDX-License-Identifier: GPL-2.0-or-later
"""scheduler_time.py DIR RUNS GUESTS...: crm_simulate's CPU time with that many guests on node1.

Prints "CASE-GUESTS OURS PEER" for each figure: medians of RUNS runs, in milliseconds."""
import os
import resource
import statistics
import subprocess
import sys
import xml.etree.ElementTree as ET

here = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(here, "../sim"))

from case import Case
from check import Guest
from play import Sim
from shape import Shape


def clusters(work, example, sizes):
    """One guest is loaded and played until it runs, the others are its copies."""
    shape = Shape("single-primary", [], Guest, None, (), (), {
        "vm1": lambda n: f"vm{n}",
        "r0": lambda n: f"r{n - 1}"
    })
    shape.example = example
    os.makedirs(work)
    sim = Sim(shape, work)
    done = sim.load("empty", example)
    if done.returncode != 0:
        sys.exit(f"{example} does not load: {done.stderr}")
    _, _, end = sim.play(Case("running", "node1", after="empty"), sim.guests(1))
    if list(end.roles["vm1"]) != ["node1"]:
        sys.exit(f"{example}: the guest is on {end.roles['vm1']}")
    out = {}
    for size in sizes:
        sim.many(size)
        out["idle", size] = sim.cibs[f"{size}-running"]
        out["standby", size] = os.path.join(work, f"{size}-standby.xml")
        tree = ET.parse(out["idle", size])
        node = ET.SubElement(tree.getroot().find("configuration/nodes/node[@uname='node1']"),
                             "instance_attributes", id="away")
        ET.SubElement(node, "nvpair", id="away-standby", name="standby", value="on")
        tree.write(out["standby", size])
    return out


def cost(cib):
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
    subprocess.run(["crm_simulate", "--xml-file", cib, "--run", "--quiet"], check=True,
                   stdout=subprocess.DEVNULL)
    return (resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before) * 1000


def main(work, runs, sizes):
    ours = clusters(os.path.join(work, "ours"),
                    os.path.join(here, "../../doc/examples/single-primary.crm"), sizes)
    peer = clusters(os.path.join(work, "peer"), os.path.join(here, "peer.crm"), sizes)
    for (case, size), cib in ours.items():
        # in turns: whatever else the machine does meets both
        pairs = [(cost(cib), cost(peer[case, size])) for _ in range(runs)]
        print(f"{case}-{size}", *(f"{statistics.median(side):.0f}" for side in zip(*pairs)),
              flush=True)


main(sys.argv[1], int(sys.argv[2]), [int(size) for size in sys.argv[3:]])
