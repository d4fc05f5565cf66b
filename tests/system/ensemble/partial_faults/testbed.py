"""The hosts of one row: three members with default settings, a TCP balancer, and clients."""
import contextlib
import os
import subprocess
import threading
from pathlib import Path
from typing import Any, Callable, NamedTuple

import hosts
import web
from waiting import wait_until

WORK, PKI, BIN = (Path(os.environ[name]) for name in ("ENSEMBLE_DIR", "ENSEMBLE_PKI", "SYNOD_BIN"))
IS_BENCHMARK = "FAULTS_BENCHMARK" in os.environ
NATIVE, HTTP, ZOOKEEPER = PORTS = 7400, 7480, 2181
FIREWALL = "flush ruleset; table ip test { chain in { type filter hook input priority 0; %s\n}; }"

# It has no health checks, and avoids only a member that refuses the connection.
BALANCER = """
listen members
    bind :7400,:7480,:2181
    balance roundrobin
    timeout connect 5s
    timeout client 1h
    timeout server 1h
    retries 9
    option redispatch 1
"""


def credentials(user: str) -> str:
    return str(PKI / user / "credentials")


class Machine(hosts.Host):
    def __init__(self, number: int, name: str) -> None:
        super().__init__(number)
        self.name, self.log = name, Path(name + ".log")

    def spawn(self, *command: str, **options: Any) -> subprocess.Popen:
        with self.log.open("a") as log:
            return self.start(*command, **{"stdout": log, "stderr": log, **options})

    def run(self, *command: str) -> str:
        with self.entered():
            return subprocess.check_output(command, text=True)

    def set_firewall(self, rule: str) -> None:
        """Replace the rule for incoming packets."""
        self.run("nft", FIREWALL % rule)


class Member(Machine):
    def __init__(self, number: int, name: str) -> None:
        super().__init__(number, name)
        self.program = str(BIN / "synodd")
        self.admin = web.Client(f"{self.address}:{HTTP}", "admin")
        self.launch()

    def launch(self, **variables: str) -> None:
        self.process = self.spawn(self.program, "-f", str(PKI / self.name / "synod.conf"), "--data", self.name,
                                  "--http", f"{self.address}:{HTTP}", "--zookeeper", f"{self.address}:{ZOOKEEPER}",
                                  env=os.environ | variables)

    def readiness(self) -> str:
        with contextlib.suppress(OSError):
            return self.admin.request("GET", "/readyz?read")[2].decode().strip()
        return ""


class Route(NamedTuple):
    """A way of connecting: the clients' host, and the host names that they are given."""
    host: Machine
    names: list[str]

    def endpoints(self, port: int) -> str:
        return ",".join(f"{name}:{port}" for name in self.names)


class Testbed:
    """The fault is always at `target`, which comes first in the list, the name and the balancer."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        hosts.enter_new_network()
        self.failures: list[str] = []
        self.members = [stack.enter_context(Member(11 + index, name)) for index, name in enumerate("abc")]
        self.target, *self.others = self.members
        self.admin = self.others[0].admin
        self.balancer, direct, indirect, self.faulty_client = (
            stack.enter_context(Machine(20 + index, name))
            for index, name in enumerate(("balancer", "direct", "indirect", "faulty")))
        self.routes = {"list": Route(direct, [member.address for member in self.members]),
                       "name": Route(direct, ["members.internal"]),
                       "balancer": Route(indirect, ["balancer.internal"])}
        # Native clients learn the members' addresses, and must not bypass the balancer.
        indirect.set_firewall(f"ip saddr != {self.balancer.address} drop")

    def prepare(self) -> None:
        Path("balancer.cfg").write_text(BALANCER + "".join(f"    server {m.name} {m.address}\n" for m in self.members))
        self.balancer.spawn("haproxy", "-db", "-n", "200", "-f", "balancer.cfg")
        for member in self.members:
            self.wait(lambda: member.readiness() == "ok", f"{member.name} is ready")
        self.wait(lambda: self.balancer.run("ss", "-Hltn").count("\n") >= len(PORTS), "the balancer listens")
        rule = {"rights": ["read", "write", "create", "delete", "watch", "lock"]}
        for path, user in ("locks", "bystander"), ("services", "bystander"), ("data", "bystander"), ("load", "faulty"):
            self.admin.ok("PUT", f"/v1/tree/{path}")
            self.admin.ok("PUT", f"/v1/rules/{path}?subject={user}", rule)
        self.admin.ok("PUT", "/v1/tree/data/tick", "0")
        self.synchronize()

    def synchronize(self) -> None:
        """Wait until every member has applied all writes so far."""
        for member in self.members:
            member.admin.ok("GET", "/v1/tree/data/tick")

    def command(self, user: str, member: Member, *arguments: str) -> list[str]:
        return [str(BIN / "synod"), "-q", "--credentials", credentials(user), "-e", f"{member.address}:{NATIVE}",
                *arguments]

    def elect(self, member: Member) -> None:
        def leads() -> bool:
            if member.admin.metric("synod_is_leader"):
                return True
            self.faulty_client.spawn(*self.command("admin", member, "member", "transfer", member.name)).wait()
            return False
        self.wait(leads, f"{member.name} leads")

    def admit_bystanders_at(self, *admitting: Member) -> None:
        """The other members refuse new connections of bystanders."""
        rule = "ip saddr 10.77.0.20-10.77.0.22 tcp flags == syn reject with tcp reset"
        for member in self.members:
            member.set_firewall("" if member in admitting else rule)

    def background(self, name: str, work: Callable[[], object]) -> threading.Thread:
        """Run WORK on the caller's host.  An exception fails the row."""
        def run() -> None:
            try:
                work()
            except Exception as error:
                self.failures.append(f"{name}: {error!r:.300}")
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def wait(self, condition: Callable[[], object], what: str) -> None:
        def poll() -> object:
            result = condition()
            for member in self.others:
                assert member.process.poll() is None, f"the healthy member {member.name} has exited"
            assert not self.failures, "; ".join(self.failures)
            return result
        wait_until(poll, what)
