"""Runs the faults of recovery.sh, and prints its tables.

A client is a process that takes a lock, and then prints "wrote" after each write.  At the end of its input it prints
"kept" or "lost".  Curator also prints "suspended" for each disconnection.
"""

from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import itertools
import os
import signal
import statistics
import subprocess
import sys
import threading
import time
from typing import Callable, Iterator, NamedTuple

from hosts import Host
from network_faults import Network
from systems import CURATOR, Baseline, Etcd, Library, Synod, System, ZooKeeper
from waiting import wait_until

STAGGER_S = 1  # between the faults of the systems, so that their elections do not compete for the cores
RENEWAL_S = 10 / 3  # of sessions; the runs spread the faults over this period
SYNC_US = 1500000  # of a slow disk
NOTICEABLE_S = 0.25
PEERS = {"zookeeper": ZooKeeper, "etcd": Etcd}
SYSTEMS = [Synod, *([Baseline] if os.environ.get("BASELINE") else []),
           *(kind for name, kind in PEERS.items() if name in os.environ.get("BENCH_PEERS", name).split())]
GROUPS = {False: "the other members", True: "the faulty member"}


class Fault(NamedTuple):
    title: str
    apply: Callable[[subprocess.Popen, Network, Host], None]
    seconds: float = 20  # at least a session's timeout
    is_at_leader: bool = True


def slow_down_syncs(process: subprocess.Popen, network: Network, _: Host) -> None:
    """etcd does not call the C library, so a preloaded one could not delay its syncs."""
    tracer = subprocess.Popen(["strace", "-fqq", "-o", os.devnull, "-e", "trace=fsync,fdatasync",
                               "-e", f"inject=fsync,fdatasync:delay_exit={SYNC_US}", "-p", str(process.pid)])

    def detach() -> None:
        assert tracer.poll() is None, "strace has not delayed the syncs"
        tracer.terminate()
        tracer.wait()
    network.at_repair(detach)


FAULTS = {
    "stopped": Fault("stopped", lambda process, *_: process.terminate(), 12),
    "killed": Fault("killed", lambda process, *_: process.kill(), 12),
    "frozen": Fault("frozen", lambda process, *_: process.send_signal(signal.SIGSTOP)),
    "cut": Fault("cut off", lambda _, network, host: network.cut_off(host)),
    "loss": Fault("40 % loss", lambda _, network, host: network.lose_packets(host, 40)),
    "congested": Fault("congested link", lambda _, network, host: network.congest(host, 2, 1)),
    "disk": Fault("slow disk", slow_down_syncs),
    "follower-disk": Fault("slow disk at a follower", slow_down_syncs, is_at_leader=False),
}


class Outcome(NamedTuple):
    pause_s: float
    waited_s: float  # in all noticeable pauses
    writes_per_s: float  # during the fault
    has_lost_lock: bool
    disconnections: int


Outcomes = dict[tuple[str, str, bool], list[Outcome]]  # by fault, library, and whether its member was the faulty one


class Client:
    def __init__(self, system: System, library: Library, member: Host, host: Host, path: str) -> None:
        self.library, self.member = library, member
        self._times: dict[str, list[float]] = collections.defaultdict(list)  # by the line of output
        with system.open_log(host) as log:
            self._process = host.start(*library.command, system.endpoints(library.port), path, text=True,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def await_write(self, after: float) -> None:
        def has_written() -> bool:
            assert self._process.poll() is None, f"a client of {self.library.title} has failed"
            return bool(self._times["wrote"]) and self._times["wrote"][-1] > after
        wait_until(has_written, f"a client of {self.library.title} writes")

    def finish(self, began: float, ended: float) -> Outcome:
        self.await_write(ended)
        self._process.stdin.close()
        wait_until(lambda: not self._reader.is_alive(), f"a client of {self.library.title} ends")
        self._process.wait()
        assert self._times["kept"] or self._times["lost"], f"a client of {self.library.title} has failed"
        writes = self._times["wrote"]
        pauses = [end - start for start, end in zip(writes, writes[1:]) if end > began and start < ended]
        return Outcome(max(pauses), sum(pause for pause in pauses if pause > NOTICEABLE_S),
                       sum(began < at < ended for at in writes) / (ended - began), bool(self._times["lost"]),
                       sum(at > began for at in self._times["suspended"]))

    def _read(self) -> None:
        with self._process.stdout as lines:
            for line in lines:
                self._times[line.strip()].append(time.monotonic())


@contextlib.contextmanager
def reaching_one_member_each(system: System) -> Iterator[None]:
    def change_routes(verb: str) -> None:
        for (own, host), member in itertools.product(zip(system.members, system.client_hosts), system.members):
            if member is not own:
                host.check_output("ip", "route", verb, "unreachable", member.address)
    change_routes("add")
    yield
    change_routes("delete")


def start_clients(system: System, number: int) -> list[Client]:
    """Each library gets one client whose session is at each member, although all clients have all addresses."""
    with reaching_one_member_each(system):
        clients = [Client(system, library, member, host, f"/{number}-{index}-{host.address}")
                   for index, library in enumerate(system.libraries)
                   for member, host in zip(system.members, system.client_hosts)]
        for client in clients:
            client.await_write(0)
    expected = sum(library.connections for library in system.libraries)
    wait_until(lambda: all(len(host.connections()) == expected for host in system.client_hosts), "the clients connect")
    return clients


def run_fault(system: System, clients: list[Client], fault: Fault) -> Iterator[tuple[str, bool, Outcome]]:
    leader, network = system.leader(), Network(system.members + system.client_hosts)
    faulty = leader if fault.is_at_leader else next(member for member in system.members if member is not leader)
    for member, host in zip(system.members, system.client_hosts):
        assert member.address in {address for _, address, _ in host.connections()}, "the clients have moved"
    began = time.monotonic()
    fault.apply(system.processes[faulty], network, faulty)
    time.sleep(fault.seconds)
    ended = time.monotonic()
    network.repair()
    system.processes[faulty].send_signal(signal.SIGCONT)
    for client in clients:
        yield client.library.title, client.member is faulty, client.finish(began, ended)


def measure(kind: type[System], faults: dict[str, Fault], runs: int, barrier: threading.Barrier) -> Outcomes:
    """The barrier keeps the start of processes away from the faults of the other systems."""
    system, outcomes = kind(), collections.defaultdict(list)
    for number, (run, name) in enumerate(itertools.product(range(runs), faults)):
        system.start_members()
        clients = start_clients(system, number)
        barrier.wait()
        time.sleep(0.5 + RENEWAL_S * run / runs + STAGGER_S * SYSTEMS.index(kind))
        for library, is_faulty, outcome in run_fault(system, clients, faults[name]):
            outcomes[name, library, is_faulty].append(outcome)
            print(f"{run + 1}, {name}, {library} at {GROUPS[is_faulty]}: {outcome.pause_s:.2f} s"
                  f"{', lock lost' * outcome.has_lost_lock}\n", end="", file=sys.stderr)
        barrier.wait()
    return outcomes


def format_cell(outcomes: list[Outcome]) -> str:
    pauses, lost = [outcome.pause_s for outcome in outcomes], sum(outcome.has_lost_lock for outcome in outcomes)
    cell = " / ".join(f"{pause:.{2 if pause < 1 else 1}f}" for pause in (statistics.median(pauses), max(pauses)))
    return f"{cell}; {lost} lost" if lost else cell


def print_table(libraries: list[Library], faults: list[str], cell: Callable[[str, str], str]) -> None:
    print("| Fault |", " | ".join(library.title for library in libraries), "|")
    print("|---|" + "--:|" * len(libraries))
    for name in faults:
        print(f"| {FAULTS[name].title} |", " | ".join(cell(name, library.title) for library in libraries), "|")
    print()


def print_tables(outcomes: Outcomes, faults: list[str], runs: int) -> None:
    libraries = [library for kind in SYSTEMS for library in kind.libraries]
    for is_faulty, group in GROUPS.items():
        print(f"\nClients of {group}: median / longest pause in seconds; locks lost of {runs * (2 - is_faulty)}\n")
        print_table(libraries, faults, lambda name, title: format_cell(outcomes[name, title, is_faulty]))
        for title in (library.title for library in libraries if library.command == CURATOR):
            counts = {name: sum(each.disconnections for each in outcomes[name, title, is_faulty]) for name in faults}
            print(f"{title}: disconnections:", ", ".join(f"{name} {count}" for name, count in counts.items()))
    print(f"\nAll clients: median sum of the pauses over {NOTICEABLE_S} s, in seconds\n")
    print_table(libraries, faults, lambda name, title: "{:.1f}".format(statistics.median(
        each.waited_s for is_faulty in GROUPS for each in outcomes[name, title, is_faulty])))
    print("Median writes per second during the fault: a client of the faulty member / of the others\n")
    print_table(libraries, faults, lambda name, title: " / ".join(
        f"{statistics.median(each.writes_per_s for each in outcomes[name, title, is_faulty]):.1f}"
        for is_faulty in (True, False)))


def read_count(variable: str, default: int) -> int:
    text = os.environ.get(variable) or str(default)
    if not text.isdecimal() or int(text) == 0:
        sys.exit(f"{variable} is '{text}', but must be a positive number")
    return int(text)


def main() -> None:
    faults = os.environ.get("BENCH_FAULTS", "").split() or list(FAULTS)
    runs, percent = read_count("BENCH_RUNS", 10), read_count("BENCH_PERCENT", 100)
    if unknown := set(faults) - set(FAULTS):
        sys.exit(f"BENCH_FAULTS: there is no fault {min(unknown)}; choose from {' '.join(FAULTS)}")
    scaled = {name: FAULTS[name]._replace(seconds=FAULTS[name].seconds * percent / 100) for name in faults}
    barrier, outcomes = threading.Barrier(len(SYSTEMS)), Outcomes()
    with concurrent.futures.ThreadPoolExecutor(len(SYSTEMS)) as pool:
        tasks = [pool.submit(measure, kind, scaled, runs, barrier) for kind in SYSTEMS]
        try:
            for task in concurrent.futures.as_completed(tasks):
                outcomes |= task.result()
        finally:
            barrier.abort()
    print_tables(outcomes, faults, runs)


if __name__ == "__main__":
    main()
