# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs commands side by side, each after those that it needs, and never more than two labs."""
import os
import signal
import subprocess
import time
from dataclasses import dataclass, field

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

    def signal(self, number):
        try:
            os.killpg(self.process.pid, number)
        except ProcessLookupError:
            pass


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
        ended = []
        for job in self.running:
            job.seconds = time.monotonic() - job.began
            if job.process.poll() is not None:
                job.code = job.process.returncode or int(job.hung)
                ended.append(job)
            elif job.seconds > self.limit + GRACE_SECONDS:
                job.signal(signal.SIGKILL)
            elif job.seconds > self.limit and not job.hung:
                job.hung = True
                job.signal(signal.SIGTERM)
        self.running = [job for job in self.running if job not in ended]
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

    def stop(self):
        """Ends the jobs that still run, and gives them time to clean up."""
        for job in self.running:
            job.signal(signal.SIGTERM)
        end = time.monotonic() + GRACE_SECONDS
        for job in self.running:
            try:
                job.process.wait(max(0, end - time.monotonic()))
            except subprocess.TimeoutExpired:
                job.signal(signal.SIGKILL)
                job.process.wait()
