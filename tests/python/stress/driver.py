"""A stress test of the Python package: driver.py FIRST_SEED ROUNDS.

A round is one process.  Its threads and tasks use every kind of object in both APIs (operations.py), while they close,
drop, cancel, interrupt and fork at random (workers.py), and then it exits in the middle of that (rounds.py).  The seed
fixes each worker's choices but not the scheduling, so a failure may need several attempts to repeat.

The driver kills members now and then.  It checks how each round has ended, and that it has left nothing behind.
"""

import collections
import concurrent.futures
import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import time

import rounds
import synod
from report import COUNT, INTERRUPTED_CLOSE, KILLED_CHILD, TIMEOUT_S
from synod.testing import Ensemble

LAUNCHERS = 4
SECURE_EVERY = 10  # these rounds use three members with TLS; the others use one member, which costs less
KILL_EVERY = 95  # every second of these rounds is secure
MALLOC_EVERY = 7
FAILURES_MAX = 3
CLOSE_S = 1  # after this time, closing gives up and leaves the session to expire
EXCUSES = {INTERRUPTED_CLOSE, KILLED_CHILD}
ROUNDS_FOR_COVERAGE = 100
EXTRA_ROUNDS_MAX = 300
SANITIZER_REPORT = re.compile(r"(ERROR|WARNING): \w+Sanitizer|: runtime error: ")


class Target:
    """An ensemble, with a client that examines what the rounds leave in it."""

    def __init__(self, ensemble):
        self.ensemble = ensemble
        self.client = ensemble.client(timeout=TIMEOUT_S, session_timeout=3600)
        self.killing = threading.Lock()
        self.restarted_at = 0

    def kill_and_restart(self, seed):
        with self.killing:
            self.ensemble.members[seed // KILL_EVERY % len(self.ensemble.members)].restart()
            self.restarted_at = time.monotonic()

    def was_calm(self, since):
        return not self.killing.locked() and self.restarted_at < since

    def leftovers(self, seed):
        """Return the nodes of a round that belong to a session or a lease."""
        with self.client.cache(rounds.root_of(seed), wait=TIMEOUT_S) as cache:
            found = [node.path for node in cache.nodes().values() if node.owner]
        service = "/services/" + rounds.service_of(seed)
        with contextlib.suppress(synod.NotFound):
            found += [f"{service}/{name}" for name in self.client.names(service)]
            self.client.delete(service, recursive=True)  # so that listing the services stays cheap
        return found


class Launcher:
    """A process that runs launcher.py."""

    def __init__(self, allocator):
        environment = dict(os.environ, PYTHONMALLOC=allocator)
        environment["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":log_path=stderr"
        self.output = tempfile.NamedTemporaryFile("r", errors="replace", prefix="synod-stress-")
        self.process = subprocess.Popen([sys.executable, os.path.join(os.path.dirname(__file__), "launcher.py")],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment)

    def start(self, seed, ensemble):
        order = {"seed": seed, "endpoints": ensemble.endpoints, "credentials": ensemble.credentials,
                 "output": self.output.name}
        print(json.dumps(order), file=self.process.stdin, flush=True)

    def wait(self):
        """Return how the round has ended, and the lines of its output."""
        status = json.loads(self.process.stdout.readline())
        self.output.seek(0)
        return status, self.output.read().splitlines()

    def close(self):
        self.process.communicate()
        self.output.close()


class Driver:
    def __init__(self, seeds, plain, secure):
        self.seeds = seeds
        self.started = 0
        self.plain, self.secure = plain, secure
        self.counts = collections.Counter()
        self.failures = []
        self.mutex = threading.Lock()
        # Under tests/run.sh, a slow machine runs fewer rounds and says so.
        limit = float("inf") if "STRESS_ROUNDS" in os.environ else int(os.environ.get("TEST_TIMEOUT_S", 300))
        self.deadline = time.monotonic() + 0.85 * limit

    def missing_actions(self):
        required = [*rounds.required_actions(), "member: killed", "checked: nothing is left after the exit"]
        return [action for action in required if len(self.seeds) >= ROUNDS_FOR_COVERAGE and not self.counts[action]]

    def next_seed(self):
        """Return None at the end.  Some actions depend on the scheduling, so more rounds follow until all have run."""
        with self.mutex:
            limit = len(self.seeds) + (EXTRA_ROUNDS_MAX if self.missing_actions() else 0)
            if self.started >= limit or len(self.failures) >= FAILURES_MAX or time.monotonic() > self.deadline:
                return None
            self.started += 1
            return self.seeds.start + self.started - 1

    def run_rounds(self):
        """With malloc, ASan also checks the small buffers that Python passes, but a round costs twice as much."""
        with contextlib.closing(Launcher("pymalloc")) as usual, contextlib.closing(Launcher("malloc")) as thorough:
            for seed in iter(self.next_seed, None):
                actions, problems = self.run_round(thorough if seed % MALLOC_EVERY == 0 else usual, seed)
                with self.mutex:
                    self.counts.update(["round", *actions])
                    if problems:
                        self.failures.append(seed)
                        print(f"---- seed {seed} ----", *problems, sep="\n", flush=True)

    def run_round(self, launcher, seed):
        target = self.secure if seed % SECURE_EVERY == 0 else self.plain
        began = time.monotonic()
        launcher.start(seed, target.ensemble)
        actions = []
        if seed % KILL_EVERY == 0:
            time.sleep(seed % 7 / 100)
            target.kill_and_restart(seed)
            actions.append("member: killed")
        status, lines = launcher.wait()
        was_quick = time.monotonic() - began < CLOSE_S
        actions += [line[len(COUNT):] for line in lines if line.startswith(COUNT)]
        problems = [line for line in lines if not line.startswith(COUNT)]
        if status != rounds.EXIT_CODES[rounds.exit_of(seed)]:
            problems.append(f"the round, which ends by {rounds.exit_of(seed)}, ended with: {status}")
        if not (leftovers := target.leftovers(seed)):
            actions.append("checked: nothing is left after the exit")
        elif was_quick and target.was_calm(began) and not EXCUSES.intersection(actions):
            problems.append(f"left after the exit: {leftovers}")
        else:
            actions.append("excused: nodes are left, but closing was cut short or may have timed out")
        return actions, problems


def summarize(driver, first, total):
    """Print the counts, and return the reasons why the test has failed."""
    done = driver.counts["round"]
    for action, number in sorted(driver.counts.items()):
        print(f"{number:7} {action}")
    script = "tests/system/python/python_stress.sh"
    command = f"SYNOD_BIN={os.environ['SYNOD_BIN']} STRESS_ROUNDS=1 STRESS_FIRST=%d {script}"
    reasons = [f"seed {seed} failed; repeat it with: {command % seed}" for seed in driver.failures]
    if done < total and not reasons:
        print(f"skipped part: the seeds from {first + done} to {first + total - 1}, for lack of time")
    if done >= total + EXTRA_ROUNDS_MAX or done >= 2 * EXTRA_ROUNDS_MAX:
        reasons += [f"this never ran: {action}" for action in driver.missing_actions()]
    elif driver.missing_actions() and not reasons:
        print(f"skipped part: for lack of time, these never ran: {', '.join(driver.missing_actions())}")
    for member in driver.plain.ensemble.members + driver.secure.ensemble.members:
        if report := SANITIZER_REPORT.search(member.log()):
            reasons.append(f"member {member.name}: {member.log()[report.start():][:4000]}")
    return reasons


def main(first, total):
    with Ensemble(1) as plain, Ensemble(3, secure=True) as secure:
        driver = Driver(range(first, first + total), Target(plain), Target(secure))
        with concurrent.futures.ThreadPoolExecutor(LAUNCHERS) as pool:
            for future in [pool.submit(driver.run_rounds) for _ in range(LAUNCHERS)]:
                future.result()
        plain.wait_ready()  # raises if a member has crashed
        secure.wait_ready()
    return "\n".join(summarize(driver, first, total)) or 0


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), int(sys.argv[2])))
