# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs commands side by side, each after those that it needs, and never more than two labs."""
import contextlib
import os
import signal
import subprocess
import time
from dataclasses import dataclass, field
from pathlib import Path

LABS = 2
CORES = len(os.sched_getaffinity(0))
GRACE_SECONDS = 60      # A lab needs some time to take its nodes down.


@dataclass(eq=False)
class Job:
    name: str
    argv: list
    needs: list = field(default_factory=list)
    env: dict = field(default_factory=dict)     # in addition to the Pool's
    labs: int = 0           # how many of the LABS it takes
    is_test: bool = True    # It prints TAP. Other jobs prepare for tests, and only exit.
    process: subprocess.Popen = None
    began: float = 0
    seconds: float = 0
    hung: bool = False
    code: int = None        # its exit code, once it has ended


def live_groups():
    """Returns the process groups that have a member which is not a zombie."""
    groups = set()
    for pid in filter(str.isdigit, os.listdir("/proc")):
        stat = Path("/proc", pid, "stat")
        try:
            state, _, group = stat.read_bytes().rpartition(b")")[2].split()[:3]
        except (OSError, ValueError):
            continue    # It has just exited.
        if state != b"Z":
            groups.add(int(group))
    return groups


def end(jobs):
    """Ends all that is left in the jobs' process groups, and gives it time to clean up."""
    groups = {job.process.pid for job in jobs}
    for number in signal.SIGTERM, signal.SIGKILL:
        for group in groups & live_groups():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(group, number)
        deadline = time.monotonic() + GRACE_SECONDS
        while groups & live_groups() and time.monotonic() < deadline:
            time.sleep(0.1)


class Pool:
    """Starts jobs in the given order, as far as their needs and the machine allow."""

    def __init__(self, jobs, logs, env, limit):
        """A job writes to a file in the directory LOGS, and is ended after LIMIT seconds."""
        self.waiting, self.running = list(jobs), []
        self.logs, self.env, self.limit = logs, env, limit

    def log(self, job):
        return self.logs / (job.name.replace("/", "-").replace(" ", "-") + ".log")

    def start(self, job):
        self.waiting.remove(job)
        with open(self.log(job), "wb") as log:
            job.process = subprocess.Popen(
                ["env", "--default-signal", *job.argv], env=self.env | job.env, cwd=self.logs,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        job.began = time.monotonic()
        self.running.append(job)

    def start_what_fits(self):
        labs_are_full = False
        for job in [j for j in self.waiting if all(need.code == 0 for need in j.needs)]:
            labs = sum(other.labs for other in self.running)
            if job.labs:
                # No lab overtakes one that is waiting for both places.
                labs_are_full = labs_are_full or labs + job.labs > LABS
                fits = not labs_are_full
            else:
                # A lab waits for about half of its time, so two of them count as one core.
                others = sum(not other.labs for other in self.running)
                fits = others < max(1, CORES - labs // 2)
            if fits:
                self.start(job)

    def reap(self):
        """Returns the jobs that have ended since the last call, and ends those that hang."""
        for job in self.running:
            job.seconds = time.monotonic() - job.began
        ended = [job for job in self.running
                 if job.process.poll() is not None or job.seconds > self.limit]
        for job in ended:
            job.hung = job.process.returncode is None
            end([job])
            job.code = 1 if job.hung else job.process.returncode
            self.running.remove(job)
        return ended

    def run(self, last_start, tick):
        """Yields each job when it has ended. None is started after the time.monotonic() value
        LAST_START. Those that were not started remain in self.waiting. TICK() is called often."""
        while True:
            if time.monotonic() < last_start:
                self.start_what_fits()
            if not self.running:
                return
            time.sleep(0.05)
            tick()
            yield from self.reap()
