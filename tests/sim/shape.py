# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests a shape: a storage configuration with its example, guests and cases. Prints TAP.

In each case, every transition must be safe in every order that it allows (check.py), the guests
must end up where expected, and the plans must match the golden plans in plans/SHAPE/ (--update
rewrites them; --show prints them). The checker itself is tested on known bad configurations."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ET
from dataclasses import dataclass
from typing import Callable

from case import Case, move
from play import Sim, here
from scheduler import pacemaker, pacemaker_version, uptodate_score


class Tap:
    count, failed = 0, False

    def result(self, what, problems):
        Tap.count += 1
        Tap.failed |= bool(problems)
        print(f"{'not ok' if problems else 'ok'} {Tap.count} - {what}", flush=True)
        for line in problems:
            print(f"# {line}")

    def skip(self, what, why):
        Tap.count += 1
        print(f"ok {Tap.count} - {what} # SKIP {why}", flush=True)


def skip_all(why):
    """Skips the whole test, or fails it with FERRY_ALL_TOOLS=1. Returns the exit code."""
    if os.environ.get("FERRY_ALL_TOOLS") == "1":
        print(f"1..1\nnot ok 1 - the scheduler over the example\n# {why}")
        return 1
    print(f"1..0 # SKIP {why}")
    return 77


@dataclass
class Shape:
    """What is specific to one storage configuration."""
    name: str                       # doc/examples/NAME.crm, plans/NAME/
    cases: list
    guest: Callable                 # name -> Guest (check.py)
    check_final_state: Callable     # Case, final State -> problems
    bad_configs: tuple              # (description, change to the CIB, expected fault)
    bad_cases: tuple                # the cases to run on those
    names: dict                     # substitutions for guest N: {"vm1": lambda n: f"vm{n}"}
    score: Callable = uptodate_score    # State, disk, node -> promotion score or None
    sizes: tuple = (10, 100)

    def __post_init__(self):
        self.example = os.path.join(here, f"../../doc/examples/{self.name}.crm")
        self.plans = os.path.join(here, "plans", self.name)

    def renamed(self, text, n):
        """A text about the first guest, for guest N."""
        for old, new in self.names.items():
            text = text.replace(old, new(n))
        return text


def golden(tap, shape, name, text, update, version):
    path = os.path.join(shape.plans, f"{name}.txt")
    text = "\n".join(text) + "\n"
    if update:
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        return
    with open(os.path.join(shape.plans, "VERSION"), encoding="utf-8") as f:
        recorded = f.read().strip()
    if recorded != version:
        tap.skip(f"{name}: golden plans", f"recorded with {recorded}, this is {version}")
        return
    old = ""
    if os.path.exists(path):
        with open(path, encoding="utf-8") as f:
            old = f.read()
    problems = [] if old == text else ["expected:", *old.splitlines(), "got:", *text.splitlines()]
    tap.result(f"{name}: golden plans", problems)


def without(*ids):
    """Takes these constraints out of a CIB."""
    def mutate(root):
        constraints = root.find("configuration/constraints")
        for c in [c for c in constraints if c.get("id") in ids]:
            constraints.remove(c)
    return mutate


def bad_configs(sim, tap):
    """The checker must detect each known bad configuration."""
    for what, mutate, expected in sim.shape.bad_configs:
        tree = ET.parse(sim.cibs["empty"])
        mutate(tree.getroot())
        sim.cibs["bad"] = os.path.join(sim.work, "bad.xml")
        tree.write(sim.cibs["bad"])
        faults = []
        for case in sim.shape.bad_cases:
            _, found, end = sim.play(case, sim.guests(1))
            faults += [*found, *sim.shape.check_final_state(case, end)]
        seen = any(re.search(expected, f) for f in faults)
        tap.result(f"the checker detects: {what}",
                   [] if seen else [f"expected: {expected}", "got:", *faults])


def ids_of(cib):
    return {e.get("id") for e in ET.parse(cib).getroot().find("configuration").iter()}


def prepare(sim, tap):
    """Clusters to start from: "empty" and "running" with one guest, "two-running" with one on each
    node, "10-running" and so on with that many, all on node1. Returns False if the example
    does not load."""
    shape = sim.shape
    done = sim.load("empty", shape.example)
    if done.returncode == 77:
        sys.exit(skip_all("needs root and a mount namespace, to show crmsh the agents"))
    warnings = [w for w in done.stderr.splitlines() if "fence_sim" not in w]
    tap.result("crmsh loads the example without warnings",
               warnings if done.returncode == 0 else warnings + [f"exit code {done.returncode}"])
    if done.returncode != 0:
        return False
    sim.play(Case("running", "node1", after="empty"), sim.guests(1))
    verify = subprocess.run(pacemaker("crm_verify", "--xml-file", sim.cibs["running"], "-V"),
                            capture_output=True, text=True, check=False)
    tap.result("crm_verify has no warnings", verify.stderr.splitlines())
    with open(shape.example, encoding="utf-8") as f:
        done = sim.load("two", shape.example, sim.file("vm2.crm", shape.renamed(f.read(), 2)))
    tap.result("a second guest loads beside it",
               [] if done.returncode == 0 else done.stderr.splitlines())
    loaded = ids_of(sim.cibs["two"])
    for size in (2, *shape.sizes):
        sim.many(size)
    copied = ids_of(sim.cibs["2-running"])
    tap.result("a copied guest has the same IDs as a loaded one",
               [f"{i} is in only one of them" for i in sorted(loaded ^ copied)])
    sim.play(Case("two-running", "node1", move("vm2", "node2"), after="2-running"), sim.guests(2))
    return True


def play_all(sim, tap, wanted, version):
    update, show = "--update" in sys.argv, "--show" in sys.argv
    shape = sim.shape
    if update and not wanted:
        shutil.rmtree(shape.plans, ignore_errors=True)
        os.makedirs(shape.plans)
        with open(os.path.join(shape.plans, "VERSION"), "w", encoding="utf-8") as f:
            f.write(version + "\n")
    for case in shape.cases:
        text, faults, end = sim.play(case, sim.guests(case.guests))
        if wanted and case.name not in wanted:
            continue
        faults += shape.check_final_state(case, end)
        if show:
            print("\n".join(f"# {t}" for t in text))
        if case.stuck:
            outcome = f"STUCK until a manual cleanup: {case.stuck}"
        elif case.guests == 1:
            outcome = f"the guest ends {case.end}"
        else:
            outcome = f"{case.guests} guests end {case.end}"
        tap.result(f"{case.name}: safe in every order, and {outcome}", faults and faults + text)
        golden(tap, shape, case.name, text, update, version)


def main(shape):
    wanted = [a for a in sys.argv[1:] if not a.startswith("--")]
    for tool in ("crm", "crm_simulate", "crm_verify", "unshare"):
        if not shutil.which(tool):
            return skip_all(f"{tool} is not installed")
    version = pacemaker_version()
    tap = Tap()
    with tempfile.TemporaryDirectory() as work:
        sim = Sim(shape, work)
        if not prepare(sim, tap):
            print("Bail out! the example does not load")
            return 1
        play_all(sim, tap, wanted, version)
        if not wanted:
            bad_configs(sim, tap)
            stuck = [c.name for c in shape.cases if c.stuck]
            blocked = [c.name for c in shape.cases if c.end == "blocked"]
            for what, names in (("a transition that cannot complete", stuck),
                                ("a blocked guest", blocked)):
                print(f"# {len(names)} of {len(shape.cases)} cases end with {what}, "
                      f"until a manual cleanup: {', '.join(names)}")
    print(f"1..{tap.count}")
    return 1 if tap.failed else 0
