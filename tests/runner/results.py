# SPDX-License-Identifier: GPL-2.0-or-later
"""The recorded results in tests/results, and doc/reference/tested.md, which is made from them."""
import fcntl
import os
import re
from dataclasses import astuple, dataclass, fields

from suites import ONLY_FULL, TOP, UsageError, resolve

RESULTS = "tests/results"
PAGE = "doc/reference/tested.md"

PAGE_HEAD = """\
# What has been tested

`tests/check` generates this page from tests/results. Do not edit either of them.

Each row is the latest run of a test that came to its end, on the code of the commit that it names.
"passed" means that the test ran in one piece and no assertion failed: nothing was repeated or
continued by hand. A run whose assertions were all skipped is not recorded. A name that ends in
`:drbd9` is the same test on DRBD 9, which is skipped without that module. The platform of a lab
test is what its nodes reported, and the [lab's engine](../../tests/lab/README.md#engines).
[HACKING.md](../../HACKING.md#tests) says how to run the tests.
"""


@dataclass
class Result:
    """One run of one test. In tests/results, it is a line of these fields with tabs between."""
    test: str
    passed: int
    failed: int
    skipped: int
    seconds: int
    commit: str
    date: str
    platform: str
    first_failure: str      # "-" if there was none

    @property
    def good(self):
        return self.passed > 0 and self.failed == 0

    def summary(self):
        if self.failed:
            return f"FAILED {self.failed} of {self.passed + self.failed}"
        if not self.passed:
            return "skipped"
        return f"passed {self.passed}" + (f", skipped {self.skipped}" if self.skipped else "")


def load():
    """Returns {test: its latest Result}."""
    results = {}
    for line in (TOP / RESULTS).read_text(encoding="utf-8").splitlines():
        if not line.startswith("#"):
            values = zip(fields(Result), line.split("\t"), strict=True)
            result = Result(*(field.type(value) for field, value in values))
            results[result.test] = result
    return results


def replace_file(path, text):
    new = TOP / f"{path}.tmp"
    new.write_text(text, encoding="utf-8")
    new.replace(TOP / path)


def record(suites, new=()):
    """Adds these results, or if there are none, drops those of tests that no longer exist. Then it
    writes the page."""
    lock = os.open(TOP / "tests", os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX)
        results = load() | {result.test: result for result in new}
        known = {test for suite in suites.values() for test in suite.tests}
        rows = [[field.name for field in fields(Result)]]
        rows += [astuple(results[test]) for test in sorted(results) if new or test in known]
        replace_file(RESULTS, "# " + "".join("\t".join(map(str, row)) + "\n" for row in rows))
        replace_file(PAGE, page(suites, results))
    finally:
        os.close(lock)


def table_row(*cells):
    return "| " + " | ".join(str(cell).replace("|", "\\|") for cell in cells) + " |"


def page(suites, results):
    """Returns the text of doc/reference/tested.md."""
    overview = [table_row("Suite", "Tests", "Passed", "Failed", "No result"), "|---" * 5 + "|"]
    details = []
    for suite in suites.values():
        title = "Only with --full" if suite.name == ONLY_FULL else suite.name
        have = [results[test] for test in suite.tests if test in results]
        passed = sum(result.good for result in have)
        failed = [result for result in have if result.failed]
        overview.append(table_row(title, len(suite.tests), passed, len(failed),
                                  len(suite.tests) - passed - len(failed)))
        details += ["", f"## {title}", "", f"{suite.about}.", "",
                    table_row("Test", "Platform", "Commit", "Date", "Seconds", "Result"),
                    "|---" * 6 + "|"]
        for test in suite.tests:
            if result := results.get(test):
                details.append(table_row(test, result.platform, result.commit, result.date,
                                         result.seconds, result.summary()))
            else:
                details.append(table_row(test, "-", "-", "-", "-", "not run"))
        for result in failed:
            details += ["", f"The first failure of {result.test}: `{result.first_failure}`"]
    return "\n".join([PAGE_HEAD, *overview, *details]) + "\n"


def support_problems(readme, suites, results):
    """Yields each claim of README's support table that the results do not bear out."""
    section = re.search(r"(?ms)^## What is supported$(.*?)(^## |\Z)", readme)
    rows = re.findall(r"(?m)^\|(.*)\|$", section[1])[2:] if section else []
    if not rows:
        yield 'README has no table under "What is supported"'
    for row in rows:
        feature, status, *evidence = (cell.strip() for cell in row.split("|"))
        if not re.match("Tested|Experimental|Not supported", status):
            yield f"{feature}: the status must begin with Tested, Experimental or Not supported"
        names = re.findall("`([^`]*)`", " ".join(evidence))
        if status.startswith("Tested") and not names:
            yield f'{feature}: "Tested" needs the names of tests or suites in the last column'
        try:
            tests = [test for name in names for test in resolve(suites, name)]
        except UsageError as error:
            yield f"{feature}: {error}"
            continue
        for test in tests if status.startswith("Tested") else ():
            if test not in results or not results[test].good:
                yield f'{feature}: {test} has not passed; run it, or write "Experimental"'
                continue
            for claimed in re.findall(r"(?:Debian|DRBD|QEMU) [0-9.]*[0-9]", f"{feature} {status}"):
                if not re.search(rf"{re.escape(claimed)}\b", results[test].platform):
                    yield f"{feature}: {test} has passed on {results[test].platform} instead"
