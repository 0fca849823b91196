# SPDX-License-Identifier: GPL-2.0-or-later
"""Which tests exist, and which of them a suite, a name or a change selects. See tests/suites."""
import configparser
import difflib
import os
import re
import subprocess
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
TESTS = TOP / "tests"
CORE = "core"           # the suite that runs without arguments
DRBD9 = ":drbd9"        # the suffix of a lab test that runs on DRBD 9
SEED = re.compile(r":seed(\d+)")
ONLY_FULL = "full"      # the section of the tests that only --full runs


class UsageError(Exception):
    """The message says what is wrong with the command line, and what to do instead."""


@dataclass
class Suite:
    name: str
    about: str
    tests: list
    paths: list     # shell patterns of the files whose change selects this suite


def source_of(test):
    """Returns the file that a test is written in, or None if there is no such test."""
    name = test.partition(":")[0]
    if name.startswith("matrix/"):
        return TESTS / "lab/matrix"
    candidates = (name, f"{name}.t", f"{name}.c", re.sub("^lab/", "lab/t/", name) + ".t")
    return next((TESTS / c for c in candidates if (TESTS / c).is_file()), None)


def is_lab_test(test):
    """Returns whether the test is one of those that tests/lab/run runs."""
    return test.startswith("matrix/") or source_of(test).parent == TESTS / "lab/t"


def lab_of(test):
    """Returns the engine and the release that a lab test asks for. With "uml" and no release, its
    nodes run the system of this machine."""
    headers = {}
    if not test.startswith("matrix/"):
        headers = dict(re.findall(r"(?m)^# (engine|release): (.*)$",
                                  source_of(test).read_text(encoding="utf-8")))
    release = SEED.sub("", test).removesuffix(DRBD9).partition(":")[2]
    return headers.get("engine", "uml"), headers.get("release", release)


def needs_drbd9(test):
    return test.endswith(DRBD9) or is_lab_test(test) and bool(
        re.search(r"(?m)^# drbd: .*9", source_of(test).read_text(encoding="utf-8")))


def runs_on_host_system(test):
    return not is_lab_test(test) or lab_of(test) == ("uml", "")


def expand(pattern):
    """Returns the names of the tests that an entry of tests/suites stands for."""
    if pattern == "matrix/*":
        listed = subprocess.check_output([TESTS / "lab/run", "--list"], text=True).split()
        return [f"matrix/{row.removesuffix('@all')}" for row in listed if "@" in row]
    if "*" not in pattern:
        return [pattern] if source_of(pattern) else []
    files = (f for f in sorted(TESTS.glob(pattern)) if f.is_file())
    return [re.sub(r"\.[ct]$", "", str(f.relative_to(TESTS))) for f in files
            if f.suffix in (".c", ".t") or os.access(f, os.X_OK) and not f.suffix]


def load():
    """Returns {name: Suite}, in the order of the file."""
    parser = configparser.ConfigParser(interpolation=None)
    with open(TESTS / "suites", encoding="utf-8") as file:
        parser.read_file(file)
    suites = {}
    for name in parser.sections():
        section, tests = parser[name], []
        for pattern in section["tests"].split():
            found = expand(pattern)
            if not found:
                raise UsageError(f"tests/suites: [{name}] names {pattern}, which is no test")
            tests += found
        suites[name] = Suite(name, section["about"], tests, section.get("paths", "").split())
    return suites


def all_tests(suites):
    return list(dict.fromkeys(test for suite in suites.values() for test in suite.tests))


def resolve(suites, name):
    """Returns the tests of a suite, or those that a name, a shell pattern or a path matches."""
    names = [suite for suite in suites if suite != ONLY_FULL]
    if name in names:
        return suites[name].tests
    pattern = re.sub(r"^tests/|\.[ct]$|/$", "", name).replace("lab/t/", "lab/")
    known = all_tests(suites)
    tests = [test for test in known if fnmatchcase(test, pattern) or test.startswith(f"{pattern}/")]
    if tests:
        return tests
    if pattern.startswith("lab/") and source_of(pattern) and is_lab_test(pattern):
        raise UsageError(f"{pattern} is in no suite; add it to tests/suites")
    close = difflib.get_close_matches(pattern, [*names, *known, "--full"], n=1)
    raise UsageError(f"'{name}' is neither a suite nor a test; " +
                     (f"did you mean {close[0]}?" if close else "see tests/check --list"))


def touched_by(suites, paths):
    """Returns the suites to run after a change to these files. A changed test selects itself."""
    names = [suite.name for suite in suites.values()
             if any(fnmatchcase(path, pattern) for path in paths for pattern in suite.paths)]
    selected = {test for name in names for test in suites[name].tests}
    return names + [test for test in all_tests(suites) if test not in selected
                    and str(source_of(test).relative_to(TOP)) in paths]
