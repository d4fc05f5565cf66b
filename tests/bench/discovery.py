"""The driver of tests/bench/discovery.sh: discovery.py BASELINE-DIRECTORY BUILD-DIRECTORY

The builds alternate.  Costs are the CPU time of the whole member, and all results are medians.
"""
import contextlib
import http.client
import os
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Callable, Iterator, Optional, Sequence, TypeVar

from catalog_records import Record, consul_record, native_record, transaction, transactions
from waiting import retry

RUNS = int(os.environ.get("BENCH_RUNS", 5))
INSTANCES = int(os.environ.get("BENCH_INSTANCES", 100000))
IN_FLIGHT = 20
TYPES = {"A": 1, "SRV": 33}
Subject = TypeVar("Subject")


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as holder:
        return holder.getsockname()[1]


class Member:
    def __init__(self, build: str, data: str) -> None:
        self.http_port, self.dns_port = free_port(), free_port()
        self.process = subprocess.Popen(
            [build + "/synodd", "--data", data, "--clients", "127.0.0.1:0", "--listen", "127.0.0.1:0",
             "--http", f"127.0.0.1:{self.http_port}", "--dns", f"127.0.0.1:{self.dns_port}"], stderr=subprocess.DEVNULL)

    def ask(self, path: str, body: Optional[str] = None) -> None:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=120)) as connection:
            connection.request("GET" if body is None else "POST", path, body)
            response = connection.getresponse()
            text = response.read()
        if response.status != 200:
            raise OSError(f"{path}: {response.status} {text!r}")

    def await_leader(self) -> None:
        retry(lambda: self.ask("/v1/txn", '{"then": [{"op": "put", "path": "/ready", "data": ""}]}'), OSError, 60)

    def await_idle(self) -> None:
        """After a start, the health checker reads all records once."""
        samples = [self.cpu_s()]
        while len(samples) < 8 or samples[-1] - samples[-8] > 0.07:
            assert len(samples) < 600, "the member does not become idle"
            time.sleep(0.2)
            samples.append(self.cpu_s())

    def cpu_s(self) -> float:
        return time.clock_gettime(~self.process.pid << 3 | 2)  # the ID that clock_getcpuclockid() returns


@contextlib.contextmanager
def running(build: str, data: str) -> Iterator[Member]:
    member = Member(build, data)
    try:
        member.await_leader()
        yield member
    finally:
        member.process.terminate()
        member.process.wait()


def compare(title: str, subjects: Sequence[Subject], measure: Callable[[Subject], dict[str, float]]) -> None:
    runs = [[measure(subject) for subject in subjects] for _ in range(RUNS)]
    for unit in runs[0][0]:
        before, after = (statistics.median(run[side][unit] for run in runs) for side in (0, 1))
        print(f"{title:34}{unit:26}{before:10.1f}{after:10.1f}{after / before:9.3f}", flush=True)


def query_cost(member: Member, service: str, kind: int) -> dict[str, float]:
    query = b"\0\1\0\0\0\1\0\0\0\0\0\0%c%s\7service\5synod\0\0%c\0\1" % (len(service), service.encode(), kind)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.connect(("127.0.0.1", member.dns_port))
        udp.settimeout(60)
        count, start, cpu_s = 0, time.monotonic(), member.cpu_s()
        for _ in range(IN_FLIGHT):
            udp.send(query)
        sent = IN_FLIGHT
        while count < sent:
            assert udp.recv(512)[7] >= 3, "the response lacks records"
            count += 1
            if time.monotonic() < start + 0.4:
                udp.send(query)
                sent += 1
    return {"CPU us per query": (member.cpu_s() - cpu_s) / count * 1e6,
            "queries per second": count / (time.monotonic() - start)}


def compare_dns(builds: Sequence[str], work: str) -> None:
    with running(builds[0], work + "/before") as before, running(builds[1], work + "/after") as after:
        for size in (3, 3000):
            records = {f"s{size}/i{i}": {**native_record(i, size), "state": "passing", "weight": 1 + i % 7}
                       for i in range(size)}
            for member in (before, after):
                member.ask("/v1/txn", transaction(records))
                member.ask(f"/v1/health/service/s{size}?tag=none")
            for name, kind in TYPES.items():
                compare(f"DNS {name}, {size} instances", (before, after), lambda m: query_cost(m, f"s{size}", kind))


def load_cost(build: str, original: str) -> dict[str, float]:
    """Measure the first request after a start, and then two that would show any deferred work."""
    costs = {}
    with tempfile.TemporaryDirectory() as work, running(build, shutil.copytree(original, work + "/data")) as member:
        member.await_idle()
        for unit, path, count in (("CPU ms to load", "/v1/health/service/s7", 1),
                                  ("CPU ms, 20 lists by state", "/v1/health/state/critical", 20),
                                  ("CPU ms, 5 service lists", "/v1/catalog/services", 5)):
            cpu_s = member.cpu_s()
            for _ in range(count):
                member.ask(path)
            costs[unit] = (member.cpu_s() - cpu_s) * 1000
    return costs


def compare_load(builds: Sequence[str], work: str, name: str, make: Callable[[int, int], Record]) -> None:
    with running(builds[0], f"{work}/{name}") as member:
        for body in transactions(make, INSTANCES):
            member.ask("/v1/txn", body)
    compare(f"{INSTANCES} {name} instances", builds, lambda build: load_cost(build, f"{work}/{name}"))


def main() -> None:
    builds, parts = sys.argv[1:3], os.environ.get("BENCH_PARTS", "dns load").split()
    print(f"{'baseline':>70}{'this':>10}{'ratio':>9}")
    with tempfile.TemporaryDirectory() as work:
        if "dns" in parts:
            compare_dns(builds, work)
        if "load" in parts:
            compare_load(builds, work, "Consul", consul_record)
            compare_load(builds, work, "native", native_record)


if __name__ == "__main__":
    main()
