"""Run one check with injected bugs, and decide whether it detects them.

A check is a tuple of words: a program in the build directory, and its arguments.  The argument of
a unit test program is the name of one test.
"""
import contextlib
import enum
import os
import resource
import signal
import subprocess
import tempfile
from typing import NamedTuple

# A failed assertion exits with 1, and a failed CHECK() aborts.  Usage errors exit with 2.
DETECTING_STATUSES = (1, -signal.SIGABRT)


class Outcome(enum.Enum):
    PASSED = "passes"
    FAILED = "fails"
    TIMED_OUT = "times out"
    BROKEN = "does not run to a verdict"


class Result(NamedTuple):
    outcome: Outcome
    output: str


def is_unit(check):
    return check[0].startswith("unit/")


def outcome_of(status):
    if status == 0:
        return Outcome.PASSED
    if status in DETECTING_STATUSES:
        return Outcome.FAILED
    return Outcome.TIMED_OUT if status == -signal.SIGXCPU else Outcome.BROKEN


class Runner:
    def __init__(self, build, cpu_limit_s=60, wall_limit_s=300):
        self.build = build
        self.cpu_limit_s = cpu_limit_s
        self.wall_limit_s = wall_limit_s
        self.controls = {}

    def run(self, check, bugs):
        program, *arguments = check
        command = [os.path.join(self.build, program)]
        environment = dict(os.environ, PLANTED=",".join(bugs))
        if is_unit(check):
            environment["PLANTED_TEST"] = " ".join(arguments) or "*"
            environment["CMOCKA_TEST_ABORT"] = "1"  # a teardown could use what the failed test had on its stack
        else:
            command += arguments
        # A test that fails does not remove its files.
        with tempfile.TemporaryDirectory(dir="/tmp") as scratch, tempfile.TemporaryFile() as log:
            environment["TEST_SCRATCH"] = scratch
            try:
                process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL,
                                           stdout=log, stderr=log, start_new_session=True)
            except OSError as error:
                return Result(Outcome.BROKEN, str(error))
            outcome = self.wait(process)
            log.seek(0)
            return Result(outcome, log.read().decode(errors="replace"))

    def wait(self, process):
        try:
            resource.prlimit(process.pid, resource.RLIMIT_CPU, (self.cpu_limit_s, self.cpu_limit_s + 1))
            return outcome_of(process.wait(self.wall_limit_s))
        except subprocess.TimeoutExpired:
            return Outcome.TIMED_OUT
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def control(self, check):
        """Return the result of CHECK without any bug."""
        if check not in self.controls:
            self.controls[check] = self.run(check, [])
        return self.controls[check]

    def why_missed(self, check, bug):
        """Return why CHECK does not detect BUG, or None if it does."""
        outcome = self.control(check).outcome
        if outcome != Outcome.PASSED:
            return f"{outcome.value} without the bug"
        outcome = self.run(check, [bug]).outcome
        return None if outcome == Outcome.FAILED else f"{outcome.value} with the bug"

    def detected(self, check, bugs):
        """Return those of BUGS that CHECK detects singly.  It takes one run if there are none."""
        outcome = self.run(check, bugs).outcome if bugs else Outcome.PASSED
        if outcome == Outcome.PASSED or self.control(check).outcome != Outcome.PASSED:
            return []
        if len(bugs) == 1:
            return bugs if outcome == Outcome.FAILED else []
        half = len(bugs) // 2
        return self.detected(check, bugs[:half]) + self.detected(check, bugs[half:])
