# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs a case: transitions are scheduled and simulated until the cluster is idle."""
import copy
import os
import shutil
import subprocess
import tempfile
import xml.etree.ElementTree as ET

from check import check
from plan import by_guest
from scheduler import Cluster

here = os.path.dirname(os.path.abspath(__file__))
NODES_UP = ("--node-up=node1", "--node-up=node2", "--node-up=node3")
MAX_PLANS = 9       # a cluster that is not idle by then does not settle
MANY = 10           # from this many guests on, plans are summarized
TOO_MANY = 100      # from this many on, only schedule: it takes a second, simulating takes minutes


class Sim:
    def __init__(self, shape, work, cluster="cluster.xml"):
        self.cluster = cluster
        self.shape = shape
        self.work = work
        self.ignored = ()       # resources to omit from the output; if any, shutdowns are too
        self.cibs = {}          # case -> its final CIB
        self.fresh = {"bad"}    # those in which nothing runs yet

    def load(self, name, *crm):
        """Loads these configurations into a new CIB. Returns crmsh's CompletedProcess."""
        cib = os.path.join(self.work, f"{name}.xml")
        shutil.copy(os.path.join(here, self.cluster), cib)
        done = subprocess.run([os.path.join(here, "load"), cib, *crm], capture_output=True,
                              text=True, check=False)
        self.cibs[name] = cib
        self.fresh.add(name)
        return done

    def file(self, name, text):
        path = os.path.join(self.work, name)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        return path

    def many(self, count):
        """The case "COUNT-running": that many guests, all on node1. Each is a copy of the one that
        runs in "running", its history too: the guest's name is replaced everywhere."""
        tree = ET.parse(self.cibs["running"])

        def copies(parent):
            for child in list(parent):
                if "vm1" in child.get("id", ""):
                    parent.extend(self.clone_for_guest(child, n) for n in range(2, count + 1))
                else:
                    copies(child)

        copies(tree.getroot())
        name = f"{count}-running"
        self.cibs[name] = os.path.join(self.work, f"{name}.xml")
        tree.write(self.cibs[name])

    def clone_for_guest(self, element, n):
        out = copy.deepcopy(element)
        for e in out.iter():
            for key, value in e.attrib.items():
                if key != "value":      # of a parameter: its digest is in the history
                    e.set(key, self.shape.renamed(value, n))
        return out

    def guests(self, count):
        return [self.shape.guest(f"vm{n}") for n in range(1, count + 1)]

    def play(self, case, guests):
        """Plays a case. Returns its plans as text, the faults found, and the last state."""
        directory = tempfile.mkdtemp(dir=self.work)
        cluster = Cluster(self.cibs[case.after], directory, self.shape.score)
        cluster.call(case.commands)
        inject = case.inject or (NODES_UP if case.after in self.fresh else ())
        text, faults, fails, count = [], [], list(case.fails), 0
        fails += [f"{case.abort_at}=1"] if case.abort_at else []
        assumed = ()
        while True:
            if len(guests) >= TOO_MANY:
                plan, before = cluster.schedule(inject)
                text += self.format_plan(count + 1, plan, before, guests)
                faults += check(plan, before, guests)
                if case.live:
                    faults += not_live(plan, before, guests)
                after = before.after(plan)
                break
            plan, before, after, errors = cluster.step(inject, fails)
            left = {a.node for a in plan.actions.values() if a.task == "do_shutdown"}
            inject = tuple(f"--node-down={n}" for n in sorted(left))
            count += 1
            found = check(plan, before, guests, assumed)
            if case.stuck and plan.stuck:
                text += self.format_plan(count, plan, before, guests)
                faults += [f"plan {count}: {f}" for f in found if not f.startswith("never begins")]
                break
            faults += [f"plan {count}: {f}" for f in errors + found]
            if not plan.steps() and not plan.stuck:
                faults += ["expected to be stuck, but is not"] if case.stuck else []
                break
            text += self.format_plan(count, plan, before, guests)
            failed = cluster.scheduled_failures(plan, fails)
            if case.abort_at and failed:
                pending = case.dies and failed[0].split("=")[0].endswith(case.dies)
                cluster.abort_transition(failed[0], pending)
                inject = (f"--node-fail={case.dies}",) if case.dies else ()
                cause = f" as {case.dies} dies" if case.dies else ""
                text.append(f"   ! aborted at {case.abort_at}{cause}")
                cluster.call(case.then)
            else:
                text += [f"   ! {f.split('=')[0]} fails" for f in failed]
            assumed = tuple(f for f in failed if "_demote_" in f)
            fails = [f for f in fails if f not in failed]
            if count == 1 and case.live:
                faults += not_live(plan, before, guests)
            if errors or count == MAX_PLANS:
                faults.append(f"does not settle: {count} plans")
                break
        faults += [f"{f} was never scheduled" for f in fails]
        text += self.state_of("end, ", after, guests)
        self.cibs[case.name] = cluster.cib
        return text, faults, after

    def format_plan(self, count, plan, before, guests):
        """A plan in the format of the golden files."""
        shown = None
        if self.ignored:
            shown = [i for i, a in plan.actions.items() if i in plan.before
                     and a.resource not in self.ignored and a.task != "do_shutdown"]
        steps = by_guest(plan, guests) if len(guests) >= MANY else plan.text(shown)
        return self.state_of(f"plan {count}, from ", before, guests) + steps

    def state_of(self, head, state, guests):
        if len(guests) < MANY:
            return [head + state.text([r for r in state.roles if r not in self.ignored])]
        alike = {}
        for g in guests:
            alike.setdefault(state.text(g.resources, g.anonymous), []).append(g)
        groups = [f"  {len(which):3} guests: {roles}" for roles, which in alike.items()]
        return [head.rstrip(", "), *groups]


def not_live(plan, before, guests):
    """A guest that leaves its node must be migrated, and stopped only after that."""
    vms = {g.vm for g in guests}
    for i in plan.before:
        a = plan.actions[i]
        if a.resource not in vms or a.task != "stop" or a.node not in before.roles[a.resource]:
            continue
        if not any(plan.actions[w].task == "migrate_from" and plan.actions[w].resource == a.resource
                   for w in plan.before[i]):
            yield f"{a} without a migration before it"
