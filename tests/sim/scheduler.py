# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster in a file: the real crm_simulate schedules and simulates transitions, the real
crm_resource and crm_attribute change the configuration, and this module sets the promotion scores
in place of the agents."""
import copy
import functools
import glob
import os
import re
import shutil
import subprocess
import sys
import xml.etree.ElementTree as ET

from plan import Plan


# A resource's role after each action.
ROLES = {
    "start": "Started",
    "migrate_from": "Started",
    "promote": "Promoted",
    "demote": "Unpromoted"
}


@functools.cache
def trixie_root():
    release = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../lab/release")
    return os.environ.get("FERRY_SIM_ROOT") or subprocess.run(
        [release, "trixie"], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def pacemaker(tool, *args):
    """The command line for one of Pacemaker's tools. With the option --trixie it is that of
    Pacemaker 3, from the lab's Debian 13, or from the root file system in FERRY_SIM_ROOT."""
    if "--trixie" not in sys.argv:
        return [tool, *args]
    root = trixie_root()
    loader = glob.glob(f"{root}/usr/lib/*-linux-*/ld-linux*")[0]
    return ["env", f"PCMK_schema_directory={root}/usr/share/pacemaker", loader, "--library-path",
            os.path.dirname(loader), f"{root}/usr/sbin/{tool}", *args]


def pacemaker_version():
    return subprocess.run(pacemaker("crm_simulate", "--version"), capture_output=True, text=True,
                          check=True).stdout.splitlines()[0]


class State:
    """The cluster status: roles as {resource: {node: role}}, and the online and unclean nodes."""

    def __init__(self, element):
        self.roles = {}
        self.blocked = set()
        self.online = set()
        self.unclean = set()
        for node in element.findall("nodes/node"):
            if node.get("online") == "true":
                self.online.add(node.get("name"))
            if node.get("unclean") == "true":
                self.unclean.add(node.get("name"))
        for r in element.iter("resource"):
            name = r.get("id").split(":")[0]
            if name == "fencing":
                continue
            self.roles.setdefault(name, {})
            if r.get("blocked") == "true":
                self.blocked.add(name)
            for node in r.findall("node"):
                self.roles[name][node.get("name")] = r.get("role")

    def text(self, only=None, renamed=str):
        out = []
        for name in sorted(self.roles if only is None else only):
            roles = self.roles.get(name, {})
            where = " ".join(n if roles[n] == "Started" else f"{n}:{roles[n]}"
                             for n in sorted(roles))
            blocked = " (blocked)" if name in self.blocked else ""
            out.append(f"{renamed(name)} {where or '-'}{blocked}")
        return "; ".join(out)

    def after(self, plan):
        """The state once PLAN has been executed."""
        out = copy.copy(self)
        out.roles = {name: dict(roles) for name, roles in self.roles.items()}
        for a in (plan.actions[i] for i in plan.steps()):
            if a.task == "stonith":
                out.online = out.online - {a.node}
                for roles in out.roles.values():
                    roles.pop(a.node, None)
            elif a.resource:
                role = ROLES.get(a.task)
                if role:
                    out.roles[a.resource][a.node] = role
                elif a.task in ("stop", "migrate_to"):
                    out.roles[a.resource].pop(a.node, None)
        return out


def uptodate_score(state, disk, node):
    """The promotion score of an UpToDate disk (DRBD_AGENT_SCORE_UPTODATE)."""
    return "10000" if node in state.roles[disk] and node in state.online else None


def dual_primary_score(state, disk, node):
    """dual_score() of lib/drbd/dual.h, for UpToDate disks: high on the only Primary or, of two, on
    the guest's node (the agent waits until the cluster is idle; here, until a transition has
    ended), and low if the peer is stopped."""
    up = {n: role for n, role in state.roles[disk].items() if n in state.online}
    promoted = [n for n, role in up.items() if role == "Promoted"]
    if node in promoted and (len(promoted) == 1 or node in state.roles[disk.removeprefix("disk-")]):
        return "10000"
    return "5" if list(up) == [node] and not promoted else None


class Cluster:
    def __init__(self, cib, work, score=uptodate_score):
        self.score = score
        self.cib = os.path.join(work, "cib.xml")
        if cib != self.cib:
            shutil.copy(cib, self.cib)
        self.work = work

    def run(self, *argv):
        """One of Pacemaker's own tools on this CIB."""
        subprocess.run(pacemaker(*argv), env={**os.environ, "CIB_file": self.cib}, check=True,
                       stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)

    def call(self, commands):
        """Makes the calls of a Case."""
        for method, *args in commands:
            getattr(self, method)(*args)

    def _simulate(self, *options):
        out = os.path.join(self.work, "out.xml")
        argv = ["crm_simulate", "--xml-file", self.cib, "--simulate", "--output-as=xml",
                "--save-output", out, *options]
        done = subprocess.run(pacemaker(*argv), capture_output=True, text=True, check=False)
        if not done.stdout.startswith("<"):
            raise RuntimeError(f"crm_simulate {' '.join(options)}: {done.stdout}{done.stderr}")
        os.replace(out, self.cib)
        return done

    def step(self, options=(), fail=()):
        """Schedules and simulates one transition. OPTIONS: events to inject before it; FAIL: its
        actions that fail. Returns the plan, the states before and after, and any "invalid
        transition" errors."""
        graph = os.path.join(self.work, "graph.xml")
        self.before = os.path.join(self.work, "before.xml")
        # Inject the events in a separate run, so that the initial state includes them.
        if options:
            before = os.path.join(self.work, "in.xml")
            self._plan_only("--save-input", before, *options)
            os.replace(before, self.cib)
        shutil.copy(self.cib, self.before)
        done = self._simulate("--save-graph", graph, *(f"--op-fail={f}" for f in fail))
        root = ET.fromstring(done.stdout[:done.stdout.rindex(">") + 1])
        output = done.stdout + done.stderr
        errors = [line for line in output.splitlines() if "nvalid transition" in line]
        plan = Plan(graph)
        after = root.find("revised_cluster_status")
        before = State(root.find("cluster_status"))
        self._fail_counts(self.scheduled_failures(plan, fail))
        self._scores(State(after) if after is not None else before)
        return plan, before, State(after) if after is not None else before, errors

    def settle(self, options=(), fail=()):
        """Runs transitions until idle; each of FAIL fails once. Returns the final state."""
        after, fails = None, list(fail)
        for _ in range(9):
            plan, _, after, _ = self.step(options, fails)
            if not plan.steps():
                break
            failed = self.scheduled_failures(plan, fails)
            options, fails = (), [f for f in fails if f not in failed]
        return after

    def schedule(self, options=()):
        """The plan and the state that it starts from; nothing is executed."""
        graph = os.path.join(self.work, "graph.xml")
        done = self._plan_only("--save-graph", graph, *options)
        return Plan(graph), State(ET.fromstring(done.stdout).find("cluster_status"))

    def _plan_only(self, *options):
        return subprocess.run(
            pacemaker("crm_simulate", "--xml-file", self.cib, "--run", "--output-as=xml", *options),
            capture_output=True, text=True, check=True)

    @staticmethod
    def scheduled_failures(plan, fail):
        """Those of the failing actions that are in the plan."""
        keys = {f"{a.resource}_{a.task}_0@{a.node}" for a in plan.actions.values()}
        return [f for f in fail if f.split("=")[0] in keys]

    def _fail_counts(self, failed):
        """crm_simulate adds one to the fail count for whatever fails. The controller
        (update_failcount() in controld_te_events.c) does so for promote, demote and recurring
        monitors, makes it INFINITY for start and stop, as the graph's failed-start-offset and
        failed-stop-offset say, and leaves it alone for migrate_to and migrate_from. What comes next
        depends on it."""
        for spec in failed:
            resource, task, node = parse_spec(spec)
            name = f"fail-count-{resource}#{task}_0"
            if task in ("start", "stop"):
                self.attribute(node, name, "INFINITY")
            elif task.startswith("migrate"):
                self.attribute(node, name, None)

    def abort_transition(self, spec, pending):
        """Turns the failure of an action in the last step into an abort of the transition, either
        while the action was PENDING or before it began. Earlier actions remain completed."""
        resource, task, node = parse_spec(spec)
        history = (f"status/node_state[@uname='{node}']"
                   f"/lrm/lrm_resources/lrm_resource[@id='{resource}']")
        old = ET.parse(self.before).getroot().find(history)
        tree = ET.parse(self.cib)
        new = tree.getroot().find(history)
        for record in [r for r in new if r.get("operation") == task and r.get("rc-code") != "0"]:
            new.remove(record)
            if record.get("id").endswith("_last_failure_0"):
                continue
            if pending:
                record.set("op-status", "-1")
                record.set("rc-code", "193")
                new.append(record)
                continue
            new.extend(
                [r for r in (old if old is not None else ()) if r.get("id") == record.get("id")])
        # The scheduler orders actions on different nodes by this time, which is in seconds.
        for record in tree.getroot().iterfind(".//lrm_rsc_op[@last-rc-change]"):
            record.set("last-rc-change", str(int(record.get("last-rc-change")) - 1))
        tree.write(self.cib)
        for name in ("fail-count", "last-failure"):
            self.attribute(node, f"{name}-{resource}#{task}_0", None)

    def _scores(self, state):
        """Sets each disk's promotion score on each node, as ocf:ferry:drbd would."""
        tree = ET.parse(self.cib)
        for node_state in tree.getroot().findall("status/node_state"):
            node = node_state.get("uname")
            for disk in [r for r in state.roles if r.startswith("disk-")]:
                set_attribute(node_state, f"master-{disk}", self.score(state, disk, node))
            if node not in state.online:    # as the controller does for a node that left
                for t in node_state.findall("transient_attributes"):
                    node_state.remove(t)
        tree.write(self.cib)

    def attribute(self, node, name, value):
        """A transient attribute, as pacemaker-attrd writes it."""
        tree = ET.parse(self.cib)
        for node_state in tree.getroot().findall("status/node_state"):
            if node_state.get("uname") == node:
                set_attribute(node_state, name, value)
        tree.write(self.cib)


def parse_spec(spec):
    """vm1_stop_0@node1=1 -> (vm1, stop, node1)"""
    return re.fullmatch(r"(.*?)_(migrate_to|migrate_from|[a-z]+)_0@([^=]*)(?:=.*)?", spec).groups()


def set_attribute(node_state, name, value):
    node_id = node_state.get("id")
    transient = node_state.find("transient_attributes")
    if transient is None:
        transient = ET.SubElement(node_state, "transient_attributes", id=node_id)
    group = transient.find("instance_attributes")
    if group is None:
        group = ET.SubElement(transient, "instance_attributes", id=f"status-{node_id}")
    for pair in group.findall("nvpair"):
        if pair.get("name") == name:
            group.remove(pair)
    if value is not None:
        ET.SubElement(group, "nvpair", id=f"status-{node_id}-{name}", name=name, value=value)
