# SPDX-License-Identifier: GPL-2.0-or-later
"""Turns the names of tests into jobs. Each build is made once, and only if a test needs it."""
from jobs import CORES, LABS, Job
from suites import DRBD9, SEED, TESTS, TOP, is_lab_test, lab_of, runs_on_host_system, source_of

# These tests read only the sources, or make a build of their own.
WITHOUT_BUILD = ("configure", "distcheck", "doc/findings", "doc/links", "doc/tested", "format",
                 "lab/oracles", "model/run", "prometheus", "rpm", "safeguards/run", "static",
                 "tally")

CONFIGURE = 'mkdir "$1" && cd "$1" && shift && ../src/configure --enable-werror "$@"'


class Plan:
    """All jobs use the copy of the tree in WORK/src, so the tree can be edited during a run."""

    def __init__(self, work, logs):
        self.work, self.logs, self.tests = work, logs, work / "src/tests"
        self.steps = {}

    def step(self, name, argv, needs=(), env=None):
        if name not in self.steps:
            self.steps[name] = Job(name, argv, list(needs), env or {}, is_test=False)
        return self.steps[name]

    def sources(self):
        return self.step("autoreconf", ["autoreconf", "-fi", self.work / "src"])

    def shipped(self):
        """The build that the lab installs, where tests/lab/run looks for it."""
        return self.step("build with -Werror", [self.tests / "stage", self.work / "build-host",
                                                "--enable-werror"], [self.sources()])

    def build(self, name, target, *options):
        script = f"{CONFIGURE} && make -j{CORES} {target}"
        return self.step(f"build with {name}", ["sh", "-c", script, "-", self.work / name,
                                                *options], [self.sources()])

    def sanitizers(self):
        # Without optimization it compiles several times faster, and no access is optimized away.
        return self.build("sanitizers", "check TESTS=", "--prefix=/usr", "--sysconfdir=/etc",
                          "--localstatedir=/var", "--enable-sanitizers", "--enable-unit-tests",
                          "--enable-fault-injection", "CFLAGS=-O0 -g")

    def fuzzers(self):
        return self.build("fuzzers", "fuzzers", "CC=clang", "--enable-fuzzers",
                          "--enable-sanitizers")

    def lab_job(self, test):
        kind, _, name = test.partition(":")[0].partition("/")
        if kind == "matrix":
            name += "@all"
        engine, release = lab_of(test)
        env = {"FERRY_LAB_BUILDS": self.work, "FERRY_LAB_RELEASE": release,
               "FERRY_LAB_REPOSITORY": TOP,     # The copy of the tree has no history.
               "FERRY_LAB_DRBD": "9" if test.endswith(DRBD9) else "8",
               "FERRY_LAB_KEEP": self.logs / test.replace("/", "-")}
        if seed := SEED.search(test):
            env["FERRY_LAB_SEED"] = seed[1]
        run = self.tests / "lab/run"
        need = self.shipped() if runs_on_host_system(test) else self.sources()
        prepared = self.step(f"prepare {engine} {release}".strip(), [run, "--prepare", name],
                             [need], env)
        # Under emulation, Xen's two nodes keep two cores busy.
        return Job(test, [run, name], [prepared], env, labs=LABS if engine == "xen" else 1)

    def job(self, test):
        if is_lab_test(test):
            return self.lab_job(test)
        name, _, variant = test.partition(":")
        source = source_of(test)
        script = self.tests / source.relative_to(TESTS)
        if source.suffix == ".c":
            return Job(test, [self.work / "sanitizers/tests" / name], [self.sanitizers()])
        if name == "package":
            return Job(test, [script, self.work / "build-host/build"], [self.shipped()])
        if name == "fuzz/hunt":
            seconds_and_seed = ["60", "0"] if variant == "long" else ["5", "1"]
            return Job(test, [script, self.work / "fuzzers", *seconds_and_seed], [self.fuzzers()])
        need = self.sources() if name in WITHOUT_BUILD else self.sanitizers()
        return Job(test, [script, f"--{variant}"] if variant else [script], [need],
                   labs=int(variant == "lab"))

    def jobs(self, tests):
        """Returns the jobs of these tests, after those that prepare for them."""
        jobs = [self.job(test) for test in tests]
        return [*self.steps.values(), *jobs]

    def environment(self):
        """Returns what AM_TESTS_ENVIRONMENT in tests/local.mk sets. A missing tool is a failure."""
        return {"FERRY_SRCDIR": self.work / "src", "FERRY_BUILDDIR": self.work / "sanitizers",
                "CMOCKA_MESSAGE_OUTPUT": "TAP", "LC_ALL": "C", "FERRY_ALL_TOOLS": "1"}
