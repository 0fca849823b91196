# SPDX-License-Identifier: GPL-2.0-or-later
"""Test cases. Unless a case says otherwise, the guest starts on node1; node2 is its peer."""
from dataclasses import dataclass, field


@dataclass
class Case:
    name: str
    # Where the guest must end up: a node, "-" (stopped), "blocked" (until a manual cleanup), or
    # another value that the shape's check_final_state() accepts.
    end: str
    commands: tuple = ()    # calls of Cluster methods, made first
    inject: tuple = ()      # crm_simulate options that inject node events and operation results
    fails: tuple = ()       # actions that fail, each the first time that it is scheduled
    live: bool = False      # the guest must be migrated before it is stopped
    after: str = "running"  # the case whose final CIB this one starts from
    abort_at: str = ""      # the first transition is aborted at this action,
    dies: str = ""          # because this node fails (empty: no node does)
    then: tuple = ()        # calls of Cluster methods, made after that abort
    stuck: str = ""         # the last transition is known not to complete: the guest's state then
    guests: int = 1         # vm1, vm2 ...
    overrides: dict = field(default_factory=dict)   # {guest: node}, where it differs from END


MOVE = (("run", "crm_resource", "--move", "-r", "vm1", "-N", "node2"),)
BAN = (("run", "crm_resource", "--ban", "-r", "vm1", "-N", "node1"),)
CLEAR = (("run", "crm_resource", "--clear", "-r", "vm1"),)


def standby(node, value="on"):
    return (("run", "crm_attribute", "-N", node, "-n", "standby", "-v", value),)


def shutdown(*nodes):
    return tuple(("attribute", node, "shutdown", "1700000000") for node in nodes)


def injected(op, node, code):
    return (f"--op-inject={op}@{node}={code}",)


def expected_nodes(case):
    """{guest: where it must end up}"""
    return {f"vm{n}": case.overrides.get(f"vm{n}", case.end) for n in range(1, case.guests + 1)}


def move(guest, node):
    return (("run", "crm_resource", "--move", "-r", guest, "-N", node),)


def many(size, live=True):
    """Cases for SIZE guests that all run on node1. LIVE: planned moves are live migrations."""
    return [
        Case(f"{size}-standby", "node2", standby("node1"), guests=size, live=live,
             after=f"{size}-running"),
        Case(f"{size}-active-dies", "node2", inject=("--node-fail=node1",), guests=size,
             after=f"{size}-running"),
        Case(f"{size}-move-one", "node1", move("vm7", "node2"), guests=size, live=live,
             after=f"{size}-running", overrides={"vm7": "node2"})
    ]
