# SPDX-License-Identifier: GPL-2.0-or-later
"""Installs what is missing, builds Ferry and runs its tests, as root.

Without arguments it runs the suite "core", which takes less than 15 minutes on a new machine with
two cores, and changes nothing in the tree. Otherwise, if all changes are committed, each result is
recorded in tests/results and doc/reference/tested.md as soon as its test has ended.

Name suites, or use --changed or --full. The last line is "N passed, N failed", and counts
assertions. A build that fails, and a test that dies, hangs, has no plan or runs nothing, count as
failed. The exit code is 0 if all has passed, 1 after a failure, 2 for a usage error, and 3 if
nothing has failed but --for has left tests to a later run. The packages and the lab's cache remain
afterwards, and so do the logs after a failure."""
import argparse
import contextlib
import datetime
import functools
import math
import os
import platform
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import results
import suites
from jobs import Pool, end
from plan import Plan
from suites import CORE, ONLY_FULL, TESTS, TOP, UsageError

# Recording changes these files, which does not make the tree another one.
RECORDS = {results.RESULTS, results.PAGE}
# These pages are written by hand, from the results of tests and benchmarks.
REPORTS = {"README.md", "NEWS", "doc/reference/performance.md"}
# These parts of the runner choose a lab's release, DRBD and seed.
LAB_PLANNERS = {"tests/runner/plan.py", "tests/runner/suites.py"}
# No lab test reads these directories, apart from its own file and the planners.
NOT_READ_BY_LAB = tuple(f"tests/{name}/" for name in (
    "bench", "cli", "doc", "fuzz", "lab/t", "model", "net", "runner", "safeguards", "sim", "unit",
    "virt"))
# Tests get no other variable of ours: most would make one test less, or something else, than what
# is recorded. Nor do they get git's, with which a hook would point them at this repository.
SETTINGS = ("FERRY_CACHE", "FERRY_WAIT_FACTOR", "FERRY_LAB_KERNEL", "FERRY_LAB_MODULES",
            "FERRY_LAB_QEMU_KERNEL", "FERRY_LAB_QEMU_MODULES", "FERRY_LAB_QEMU_ACCEL",
            "FERRY_LAB_MODULAR")
# A lab test's platform ends with this if one of these settings has replaced the lab's kernel.
OTHER_KERNEL = ", another kernel or other modules"
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


class Parser(argparse.ArgumentParser):
    def error(self, message):
        raise UsageError(f"{message}; see tests/check --help")


def positive(text):
    if not re.fullmatch(r"[0-9]*\.?[0-9]+", text) or float(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' is not a number greater than 0")
    return float(text)


def parse_arguments():
    parser = Parser(prog="tests/check", description=__doc__, allow_abbrev=False,
                    formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("names", nargs="*", metavar="SUITE",
        help="a suite, or tests by name or pattern: migration, lab/uefi, 'unit/drbd/*'")
    add("--changed", nargs="?", const="HEAD", metavar="REV",
        help="the suites that the changes since REV touch (default: the uncommitted ones)")
    add("--full", action="store_true",
        help="all suites, the long fault tests and the fault matrix (many hours)")
    add("--list", action="store_true",
        help="print the suites; with a selection, print its tests instead of running them")
    add("--resume", action="store_true",
        help="count the results that are recorded for this code instead of running those tests")
    add("--for", dest="minutes", type=positive, default=math.inf,
        help="start nothing after this many minutes, builds included; what runs comes to its end")
    add("--timeout", type=positive, metavar="SECONDS",
        help="a test that takes longer has hung (default: 1800 for core, otherwise 14400)")
    add("--report", action="store_true", help="only write doc/reference/tested.md again")
    add("--no-setup", action="store_true", help="install nothing")
    args = parser.parse_intermixed_args()
    if bool(args.names) + args.full + (args.changed is not None) > 1:
        raise UsageError("name suites, or use --changed or --full, but only one of these")
    args.is_default = not (args.names or args.full or args.changed is not None)
    if args.resume and args.is_default:
        raise UsageError("--resume: name suites, or add --full")
    return args


def git(*argv):
    """Returns the NUL-separated words that git prints, or None if it fails or is missing."""
    try:
        output = subprocess.check_output(["git", "-C", TOP, *argv], stderr=subprocess.DEVNULL)
    except (OSError, subprocess.CalledProcessError):
        return None
    return [word for word in os.fsdecode(output).removesuffix("\n").split("\0") if word]


def changed_since(revision):
    """Returns the files of the tree that differ from that commit, or None if it is unknown."""
    changed = git("diff", "-z", "--name-only", "--no-renames", "--end-of-options", revision, "--")
    if changed is None:
        return None
    return set(changed + git("ls-files", "-z", "--others", "--exclude-standard")) - RECORDS


def why_not_recorded():
    """Returns the reason why the tree is not the code of a commit, or None if it is."""
    changed = changed_since("HEAD")
    if changed is None:
        return "git cannot read a repository here"
    return f"{min(changed)} is not committed" if changed else None


def host_system():
    release = platform.freedesktop_os_release()
    return f"{release['NAME'].split()[0]} {release.get('VERSION_ID', 'testing')}"


def has_other_kernel(test):
    return suites.is_lab_test(test) and any(
        os.environ.get(name) for name in SETTINGS if name.endswith(("_KERNEL", "_MODULES")))


@functools.cache
def is_named_by_lab(path):
    return any(path.encode() in file.read_bytes() for file in (TESTS / "lab").rglob("*")
               if file.is_file() and file.suffix != ".md")


def outdates(path, test):
    """Returns whether a change to that file can change the test's result.

    The reports change with the results, so they outdate only the tests that read them. The lab
    takes hours, and reads neither other tests nor the pages that it does not name."""
    if path in REPORTS:
        return test == "format" or test.startswith("doc/")
    if not suites.is_lab_test(test):
        return True
    if path.startswith(NOT_READ_BY_LAB):
        return TOP / path == suites.source_of(test) or path in LAB_PLANNERS
    return not path.endswith(".md") or is_named_by_lab(path)


def ran_on_same_kernel(result):
    """Nothing says whether two replaced kernels are the same. But DRBD 9 is always such a module,
    and a run without one could only skip the tests that need it."""
    return not has_other_kernel(result.test) and (
        suites.needs_drbd9(result.test) or not result.platform.endswith(OTHER_KERNEL))


def resumable(tests, recorded):
    """Returns the recorded results that hold for this code and this machine's system."""
    if reason := why_not_recorded():
        raise UsageError(f"--resume: {reason}")
    changes = {commit: changed_since(commit) for commit in {r.commit for r in recorded.values()}}
    found = []
    for result in (recorded[test] for test in tests if test in recorded):
        changed = changes[result.commit]
        same_code = changed is not None and not any(outdates(path, result.test) for path in changed)
        same_system = (not suites.runs_on_host_system(result.test) or
                       result.platform.split(",")[0] == host_system())
        same_kernel = ran_on_same_kernel(result)
        if same_code and same_system and same_kernel and (result.passed or result.failed):
            found.append(result)
    return found


def select(args, table):
    """Returns a list of tests for each suite or pattern that the arguments select."""
    if args.full:
        return [suite.tests for suite in table.values()]
    names = args.names or [CORE]
    if args.changed is not None:
        paths = changed_since(args.changed)
        if paths is None:
            raise UsageError(f"--changed '{args.changed}': git finds no repository here, or no "
                             "such commit in it")
        names = list(dict.fromkeys([CORE, *suites.touched_by(table, paths)]))
        print("The changes touch:", *names, file=sys.stderr)
    return [suites.resolve(table, name) for name in names]


def in_order(groups, recorded):
    """Within a suite the longest tests begin first, so that the last ones end together."""
    def seconds(test):
        return recorded[test].seconds if test in recorded else math.inf
    return list(dict.fromkeys(test for group in groups
                              for test in sorted(group, key=seconds, reverse=True)))


def copy_tree(destination):
    """Copies the tree as it stands, committed or not, without what git ignores."""
    files = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    if not files:
        shutil.copytree(TOP, destination, symlinks=True)
        return
    for file in files:
        if os.path.lexists(TOP / file):
            (destination / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(TOP / file, destination / file, follow_symlinks=False)


class Run:
    """Counts and reports the results of one call of tests/check."""

    def __init__(self, table):
        self.table = table
        self.commit = None      # Results are recorded only if this is set.
        self.began = self.last_line = time.monotonic()
        self.passed = self.failed = self.skipped = 0
        self.failures, self.left = [], []
        self.interrupted = False

    def interrupt(self, *_):
        """Only notes a signal: an exception would lose a job that is being started or ended."""
        self.interrupted = True

    def stop_if_interrupted(self):
        if self.interrupted:
            raise KeyboardInterrupt

    def say(self, text):
        self.last_line = time.monotonic()
        minutes, seconds = divmod(int(self.last_line - self.began), 60)
        print(f"[{minutes:2}:{seconds:02}] {text}", flush=True)

    def count(self, name, passed, failed, skipped=0):
        self.passed += passed
        self.failed += failed
        self.skipped += skipped
        if failed:
            self.failures.append(name)

    def judge_step(self, job, log):
        if job.code == 0:
            self.say(f"{job.name}: done ({job.seconds:.0f} s)")
            return
        self.count(job.name, 0, 1)
        self.say(f"{job.name}: FAILED, {'it hung' if job.hung else f'exit code {job.code}'}")
        for line in log.read_text(errors="replace").splitlines()[-30:]:
            print("   ", line)

    def judge_test(self, job, log):
        tally = subprocess.check_output(["awk", "-v", f"rc={job.code}", "-f",
                                         TESTS / "tally.awk", log], text=True, errors="replace")
        counts, *reasons = tally.splitlines()
        passed, failed, skipped = map(int, counts.split())
        if job.hung:
            failed += 1
            reasons.append(f"it hung, and was ended after {job.seconds:.0f} s")
        text = log.read_text(errors="replace")
        system = host_system()
        if suites.is_lab_test(job.name):
            nodes = re.search(r"(?m)^# platform: (.+)$", text)
            system = nodes[1] if nodes else "unknown"
            system += OTHER_KERNEL if has_other_kernel(job.name) else ""
        result = results.Result(
            job.name, passed, failed, skipped, round(job.seconds), self.commit,
            datetime.date.today().isoformat(), system,
            " ".join(reasons[0].replace("`", "'").split())[:160] if reasons else "-")
        self.count(job.name, passed, failed, skipped)
        self.say(f"{job.name}: {result.summary()} ({result.seconds} s)")
        if failed:
            shown = "".join(re.findall(r"(?m)^not ok.*\n(?:#.*\n)*", text)).splitlines()[:60]
            shown = shown or text.splitlines()[-20:]
            shown += [reason for reason in reasons if not reason.startswith("not ok")]
            print("".join(f"    {line}\n" for line in shown), end="", flush=True)
        elif not passed:
            for reason in dict.fromkeys(re.findall(r"# SKIP (.+)", text)):
                print("   ", reason, flush=True)
        if self.commit and (passed or failed):
            # Tests may have been added since the run began, or their list may be half edited.
            with contextlib.suppress(Exception):
                self.table = suites.load()
            results.record(self.table, [result])

    def count_earlier(self, earlier):
        self.say(f"{len(earlier)} tests have a result for this code already")
        for result in earlier:
            self.count(result.test, result.passed, result.failed, result.skipped)
            if result.failed:
                self.say(f"{result.test}: {result.summary()}, beginning with: "
                         f"{result.first_failure}; name it without --resume to run it again")

    def execute(self, tests, args, work, logs):
        copy_tree(work / "src")
        plan = Plan(work, logs)
        only_core = set(tests) <= set(self.table[CORE].tests)
        if not args.no_setup:
            plan.sources().needs.append(
                plan.step("setup", [plan.tests / "setup", "core" if only_core else "lab"]))
        env = {name: value for name, value in os.environ.items()
               if name in SETTINGS or not name.startswith(("FERRY_", "GIT_"))}
        pool = Pool(plan.jobs(tests), logs, env | plan.environment(),
                    args.timeout or (1800 if only_core else 14400))

        def tick():
            self.stop_if_interrupted()
            if time.monotonic() - self.last_line > 120:
                self.say("still running: " + ", ".join(job.name for job in pool.running))

        try:
            for job in pool.run(self.began + args.minutes * 60, tick):
                judge = self.judge_test if job.is_test else self.judge_step
                judge(job, pool.log(job))
        finally:
            end(pool.running)
        self.stop_if_interrupted()
        self.left = [job.name for job in pool.waiting if job.is_test]

    def finish(self):
        """Prints the summary, and returns the exit code."""
        if self.left:
            print(f"not run: {len(self.left)} tests" +
                  ("; --resume goes on with them" if self.commit else ""))
        if self.failures:
            print("failed:", ", ".join(self.failures))
        print("took {} min {} s".format(*divmod(int(time.monotonic() - self.began), 60)))
        print(f"{self.passed} passed, {self.failed} failed" +
              (f", {self.skipped} skipped" if self.skipped else ""))
        if self.failed or not (self.passed or self.left):
            return 1
        return 3 if self.left else 0


def list_suites(table):
    for suite in table.values():
        name = "--full" if suite.name == ONLY_FULL else suite.name
        print(f"{name:14} {suite.about}")
    print(f"\n--list SUITE prints its tests. {results.PAGE} has their results and durations.")


def main():
    args = parse_arguments()
    table, recorded = suites.load(), results.load()
    if args.report:
        results.record(table)
        return 0
    if args.list and args.is_default:
        list_suites(table)
        return 0
    tests = in_order(select(args, table), recorded)
    earlier = resumable(tests, recorded) if args.resume else []
    tests = [test for test in tests if test not in {result.test for result in earlier}]
    if args.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        print("".join(f"{test}\n" for test in tests), end="", flush=True)
        return 0

    run = Run(table)
    if not args.is_default:
        if reason := why_not_recorded():
            run.say(f"No result will be recorded: {reason}.")
        else:
            run.commit = git("rev-parse", "--short=10", "HEAD")[0]
    if args.resume:
        run.count_earlier(earlier)

    for number in STOP_SIGNALS:
        signal.signal(number, run.interrupt)
    with tempfile.TemporaryDirectory(prefix="ferry-check.") as work:
        logs = Path(f"{work}.logs")
        logs.mkdir()
        try:
            if tests:
                run.execute(tests, args, Path(work), logs)
        finally:
            if run.failed and any(logs.iterdir()):
                print("logs:", logs)
            else:
                shutil.rmtree(logs)
    return run.finish()


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (UsageError, PermissionError) as error:
        print("tests/check:", error, file=sys.stderr)
        sys.exit(2)
    except KeyboardInterrupt:
        print("tests/check: interrupted; results that were recorded until now are kept",
              file=sys.stderr)
        sys.exit(130)
