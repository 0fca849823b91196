# SPDX-License-Identifier: GPL-2.0-or-later
"""TAP for the tests that are written in Python."""

outcomes = []


def check(what, problems):
    """Passes if PROBLEMS, the lines that say what is wrong, is empty."""
    problems = list(problems)
    outcomes.append(not problems)
    print(f"{'not ok' if problems else 'ok'} {len(outcomes)} - {what}", flush=True)
    for problem in problems:
        print("#", str(problem).replace("\n", "\n# "))


def done():
    """Prints the plan, and returns the exit code."""
    print(f"1..{len(outcomes)}")
    return 0 if all(outcomes) else 1
