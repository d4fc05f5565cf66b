"""Runs members and workers, injects faults, and checks the history.  Started by mixed.sh."""
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
from pathlib import Path
from typing import Callable, ContextManager, Iterator

import history
from hosts import Host
from waiting import wait_until

DIRECTORY = Path(sys.argv[1])
WORKERS = {"go": ["./go-worker"], "libsynod": ["./c-worker"],
           "python": [*sys.argv[3:], "-B", str(Path(__file__).resolve().with_name("worker.py"))]}


def synod(*arguments: str, check: bool = True) -> str:
    return subprocess.run([sys.argv[2], *arguments], stdout=subprocess.PIPE, text=True, check=check).stdout


class Process:
    """A member or a worker, alone on its host."""

    def __init__(self, name: str, host: Host, command: list[str]) -> None:
        self.name, self.host, self.command = name, host, command
        self.log = DIRECTORY / f"{name}.log"
        self.start()

    def start(self) -> None:
        environment = {**os.environ, "SYNOD_CREDENTIALS": str(DIRECTORY / "pki/worker/credentials")}
        with open(DIRECTORY / f"{self.name}.out", "a") as out, self.log.open("a") as log:
            self.process = self.host.start(*self.command, cwd=DIRECTORY, env=environment, stdout=out, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def killed(self) -> Iterator[None]:
        self.kill()
        yield
        self.start()

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def cut_off(self) -> Iterator[None]:
        self.host.cut()
        yield
        self.host.restore()

    @contextlib.contextmanager
    def mute_to(self, *others: "Process") -> Iterator[None]:
        """Drop what this host sends to the others."""
        def change_routes(verb: str) -> None:
            with self.host.entered():
                for other in others:
                    subprocess.run(["ip", "route", verb, "blackhole", other.host.address], check=True)
        change_routes("add")
        yield
        change_routes("delete")


class Scenario:
    def __init__(self, hosts: list[Host]) -> None:
        self.members = {name: Process(name, host, (DIRECTORY / f"{name}.command").read_text().splitlines())
                        for name, host in zip("abc", hosts)}
        wait_until(lambda: synod("stat", "/synod/access/closed", check=False), "access control is enabled")
        for path in ("/shared", "/services"):
            synod("-q", "access", "grant", "worker", "read,write,create,delete,lock,watch", path)
        synod("put", "-p", "/shared/data", "")
        self.first = str(json.loads(synod("--json", "stat", "/shared/data"))["stat"]["modified"] + 1)
        self.leader()
        self.workers = {name: Process(name, host, [*WORKERS[name], self.first])
                        for name, host in zip(WORKERS, hosts[3:])}
        self.reports = {name: history.Report(DIRECTORY / f"{name}.out") for name in WORKERS}
        self.go = self.workers["go"]

    def wait(self, condition: Callable[[], object], what: str) -> None:
        def poll() -> object:
            for worker in self.workers.values():
                assert worker.process.poll() is None, f"{worker.name} has ended: {worker.log.read_text()[-3000:]}"
            return condition()
        wait_until(poll, lambda: f"{what}\n{self.go.log.read_text()[-2000:]}", 90)

    def progress(self, *names: str) -> None:
        """Wait until these workers, or all, have had both roles, written, caught up, and find just each other."""
        reports = {name: self.reports[name] for name in names or WORKERS}
        newest = max((row[0] for report in self.reports.values() for row in report["saw"][-1:]), default=0)
        written = {name: len(report["wrote"]) for name, report in reports.items()}
        for name, report in reports.items():
            for words in ("held lock", "held election", "saw"):  # tokens are revisions
                self.wait(lambda: report[words] and report[words][-1][0] > newest, f"{name} {words}")
            self.wait(lambda: any(is_applied for _, is_applied in report["wrote"][written[name]:]), f"{name} writes")
            self.wait(lambda: report["usable"][-1:] == [(len(reports),)], f"{name} finds the live instances")

    def leader(self) -> Process:
        pattern = re.compile(r"^(\w) +leader", re.M)
        return self.members[wait_until(lambda: pattern.search(synod("status", "--wait", "60", check=False)))[1]]

    def go_addresses(self) -> list[str]:
        return re.findall(r"connected to (.*):", self.go.log.read_text())

    def go_member(self) -> Process:
        self.leader()  # all members are in sync
        address = self.go_addresses()[-1]
        return next(member for member in self.members.values() if member.host.address == address)

    def survive(self, fault: ContextManager[None]) -> None:
        with fault:
            self.progress()

    def partition_member(self) -> None:
        """The member still answers its clients."""
        member = self.go_member()
        self.survive(member.mute_to(*(other for other in self.members.values() if other is not member)))

    def lose_responses(self) -> None:
        member, connections = self.go_member(), len(self.go_addresses())
        with member.mute_to(self.go):
            self.wait(lambda: self.go_addresses()[connections - 1:] != [member.host.address], "go leaves its member")
            self.progress()

    def depose(self, fault: ContextManager[None]) -> None:
        """The Go worker keeps both roles until it is told that it has lost them."""
        report = self.reports["go"]
        counts = {role: len(report["stays " + role]) for role in history.ROLES}
        (DIRECTORY / "stay").touch()
        self.wait(lambda: all(len(report["stays " + role]) > n for role, n in counts.items()), "go has both roles")
        with fault:
            (DIRECTORY / "stay").unlink()
            self.progress("libsynod", "python")

    def faults(self) -> dict[str, Callable[[], None]]:
        return {
            "kill_leader": lambda: self.survive(self.leader().killed()),
            "freeze_leader": lambda: self.survive(self.leader().frozen()),
            "cut_leader": lambda: self.survive(self.leader().cut_off()),
            "kill_member": lambda: self.survive(self.go_member().killed()),
            "freeze_member": lambda: self.survive(self.go_member().frozen()),
            "partition_member": self.partition_member,
            "lose_responses": self.lose_responses,
            "cut_holder": lambda: self.depose(self.go.cut_off()),
            "freeze_holder": lambda: self.depose(self.go.frozen()),
        }

    def check(self) -> None:
        for worker in self.workers.values():
            worker.kill()
        rows = map(json.loads, synod("--json", "log", "-r", "--from", self.first, "/shared/data").splitlines())
        changes = [history.Change(row["revision"], Path(row["path"]).name, int(row["data"])) for row in rows]
        history.check_holders(self.reports, changes)
        for name, report in self.reports.items():
            history.check_writes(name, report, changes)
            history.check_watch(name, report, changes)


def main() -> None:
    with contextlib.ExitStack() as stack:
        scenario = Scenario([stack.enter_context(Host(number)) for number in range(11, 17)])
        scenario.progress()
        for name in os.environ.get("MIXED_FAULTS", "").split() or scenario.faults():
            print(name, flush=True)
            scenario.faults()[name]()
            scenario.progress()
        scenario.check()


main()
