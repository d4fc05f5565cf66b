"""Runs and measures the jobs of one area of tests/bench/features.sh.

    from harness import LINEAR, command, fill, job, main

    @job("list children", "children", (10, 1000, 10000), LINEAR, through=["command"])
    def list_children(run):
        fill(f"{run.path}/{i}" for i in range(run.size))    # not measured
        run.repeat(lambda: command("ls", run.path))

    main()

A job is called once for each interface and size, and measures once, with a method of Run.  The cost has four parts:

    requests  that the member has answered, with those that its gateways send to it; about ten a second are its own
    bytes     of TCP payload on loopback, in both directions; a UDP packet counts 24 bytes too few
    client    CPU time of this process, of the commands that it has waited for, and of each Program
    member    CPU time of the member, and of the other processes in SERVERS

Jobs with the same name and sizes are siblings, also in different areas, so they must do the same work.
"""
import contextlib
import functools
import http.client
import json
import os
import pathlib
import re
import resource
import subprocess
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import driver
import synod
from web import exchange

# The factor by which the cost of one operation may grow at ten times the size.
CONSTANT, LINEAR = 1, 10

SOURCE = pathlib.Path(os.environ["BENCH_SOURCE"])  # the checkout whose libraries are measured
BUILD = pathlib.Path(os.environ["SYNOD_BIN"])      # its programs
SERVERS = [driver.PID["a"]]

_BATCH_CPU_US = 15_000
_HEADER_BYTES = 52  # IP, and TCP with timestamps
_rows = []
_programs = []
_metrics_requests = []


class Cost(NamedTuple):
    requests: float
    bytes: float
    client_us: float
    member_us: float


@functools.cache
def client():
    """Return a client that all jobs share."""
    return synod.Client()


def fill(paths, value=b""):
    """Put `value` at all `paths`, and create their parents."""
    operations = [("put", path, value, {"parents": True}) for path in paths]
    step = max(1, min(1000, 500_000 // (len(value) + 1)))
    for start in range(0, len(operations), step):
        client().transact(operations[start:start + step])


def remove(path):
    with contextlib.suppress(synod.NotFound):
        client().delete(path, recursive=True)


def command(*words, **options):
    """Run `synod`, which must succeed, and return its output."""
    return driver.synod(*map(str, words), **options)


_connection = http.client.HTTPConnection(driver.HTTP["a"], timeout=120)


def request(method, target, body=None, headers=None):
    """Send an HTTP request on a connection that stays open, and return the body of its successful response."""
    status, _, data = exchange(_connection, method, target, body, headers)
    assert 200 <= status < 300, (method, target, status, data[:200])
    return data


def together(function, participants):
    """Call `function` for each participant in its own thread, and return the results."""
    with ThreadPoolExecutor(len(participants)) as pool:
        return list(pool.map(function, participants))


def _cpu_us(pid):
    return time.clock_gettime(~pid << 3 | 2) * 1e6  # the clock that clock_getcpuclockid() returns


def _requests():
    metrics = request("GET", "/metrics")
    return sum(map(float, re.findall(rb"^synod_request_duration_seconds_count\{.*\} (\S+)", metrics, re.M)))


def _requests_for_metrics():
    """Return the requests that reading them causes: the fewest seen, because the member adds its own at times."""
    _metrics_requests.append(-_requests() + _requests())
    return min(_metrics_requests)


def _bytes():
    size, packets = re.search(r"\blo: *(\d+) +(\d+)", pathlib.Path("/proc/net/dev").read_text()).groups()
    return int(size) - _HEADER_BYTES * int(packets)


def _client_us():
    waited = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (time.process_time() + waited.ru_utime + waited.ru_stime) * 1e6 + sum(map(_cpu_us, _programs))


def _member_us():
    return sum(map(_cpu_us, SERVERS))


def _cost(action, operations):
    """The counters are read in such an order that none includes the reading of another."""
    counters = _requests, _bytes, _member_us, _client_us
    before = [read() for read in counters]
    action()
    after = [read() for read in reversed(counters)][::-1]
    requests, size, member_us, client_us = (end - start for start, end in zip(before, after))
    totals = requests - _requests_for_metrics(), size, client_us, member_us
    return Cost(*(max(total, 0) / operations for total in totals))


class Program:
    """A program that runs jobs in another language.  It finds the member in SYNOD_ENDPOINTS, and answers each line of
    its input with one line, which is "ok" unless it has failed:

        prepare JOB SIZE PATH    set up the job
        run COUNT                do its operation so many times
        finish                   close what the job has opened

    It exits at the end of its input.  `warm_up` is the CPU time in seconds that each job first gets for a JIT compiler.
    """

    def __init__(self, *words, warm_up=0, **options):
        self.warm_up = warm_up
        self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **options)
        _programs.append(self.process.pid)

    def tell(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline().strip()
        assert answer == "ok", (words, answer or "the program has ended")


class Run(contextlib.ExitStack):
    """One job at one `size`, `through` one interface.  The empty node `path` is its own, and is deleted afterwards.

    The job can register more to undo with callback() and enter_context().
    """

    def __init__(self, through, size):
        super().__init__()
        self.through, self.size, self.path, self.cost = through, size, "/job", None
        client().put(self.path)
        self.callback(remove, self.path)

    def count_as_client(self, pid):
        """Add the CPU time of a running process to the client's."""
        _programs.append(pid)
        self.callback(_programs.remove, pid)

    def once(self, action, operations=1):
        """Measure one call of `action`, which does so many operations."""
        self.cost = _cost(action, operations)

    def repeat(self, action, operations=1, reset=None):
        """Measure the cheapest of several calls of `action`.  `reset` runs before each, and is not measured."""
        if reset:
            self._cheapest(lambda: (reset(), _cost(action, operations))[1])
            return

        def batch(count):
            for _ in range(count):
                action()
        self.batches(batch, operations)

    def batches(self, batch, operations=1, warm_up=0):
        """Like repeat(), for a function that does the action as many times as its argument says."""
        count, spent_us = 1, 0
        while True:
            cost = _cost(lambda: batch(count), 1)
            batch_us = cost.client_us + cost.member_us
            spent_us += batch_us
            if batch_us < _BATCH_CPU_US:
                count = int(count * min(10, 1.2 * _BATCH_CPU_US / batch_us)) + 1
            elif spent_us >= warm_up * 1e6:
                break
        self._cheapest(lambda: _cost(lambda: batch(count), count * operations))

    def in_program(self, program, name, operations=1):
        """Measure the job that a Program knows by `name`."""
        self.callback(program.tell, "finish")
        program.tell("prepare", name, self.size, self.path)
        self.batches(lambda count: program.tell("run", count), operations, program.warm_up)

    def _cheapest(self, sample):
        """Take three samples, or only one if that needs much CPU time.  Noise can only add to a cost."""
        before_us = _client_us() + _member_us()
        costs = [sample()]
        if _client_us() + _member_us() - before_us < 20 * _BATCH_CPU_US:
            costs += [sample(), sample()]
        self.cost = Cost(*map(min, zip(*costs)))


def job(name, unit, sizes, growth, through):
    """Add a row for each interface in `through`.  `sizes` count `unit`: a small size, a usual one, and ten times that.

    `growth` is CONSTANT or LINEAR: what the job itself needs for one operation.
    """
    assert len(sizes) == 3 and sizes[2] == 10 * sizes[1], (name, sizes)

    def register(function):
        for interface in through:
            _rows.append((function, dict(job=name, through=interface, unit=unit, sizes=sizes, growth=growth)))
        return function
    return register


def _measure(function, row, size):
    _connection.close()  # the member closes idle ones
    with Run(row["through"], size) as run:
        function(run)
    costs = ", ".join(f"{name} {value:,.1f}" for name, value in run.cost._asdict().items())
    print(f"{row['job']}, {row['through']}, {size:,} {row['unit']}: {costs}", file=sys.stderr)
    return run.cost


def main():
    """Run the rows that BENCH_ROWS selects, and print them for table.py.  A row that fails has no costs."""
    has_failed = False
    for function, row in _rows:
        if not re.search(os.environ.get("BENCH_ROWS", ""), f"{row['job']}, {row['through']}"):
            continue
        try:
            row["costs"] = [_measure(function, row, size) for size in row["sizes"]]
        except Exception:
            traceback.print_exc()
            has_failed = True
        print(json.dumps(row))
    sys.exit(has_failed)
