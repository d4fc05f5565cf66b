"""Members and agents on hosts of their own, and what the members say about those hosts."""
import contextlib
import itertools
import json
import os
import signal
import subprocess
import time

import web
from agent import Agent
from driver import DIRECTORY, PKI, setup_synod
from hosts import Host
from waiting import retry, wait_until

SYNODD = os.environ["SYNOD_BIN"] + "/synodd"
TOKEN_FILE = DIRECTORY / "token"
stack = contextlib.ExitStack()
members = []
_numbers = itertools.count(31)


def set_firewall(host, rule=""):
    """Replace the rule for the packets that HOST receives from the network."""
    with host.entered():
        subprocess.run(["nft", "flush ruleset; table ip test { chain in { type filter hook input priority 0; "
                        "iif lo accept; %s\n}; }" % rule], check=True)


@contextlib.contextmanager
def partition(one, *others):
    set_firewall(one, "ip saddr { %s } drop" % ", ".join(other.address for other in others))
    for other in others:
        set_firewall(other, f"ip saddr {one.address} drop")
    try:
        yield
    finally:
        for host in one, *others:
            set_firewall(host)


@contextlib.contextmanager
def frozen(*chosen):
    for member in chosen:
        member.process.send_signal(signal.SIGSTOP)
    yield
    for member in chosen:
        member.process.send_signal(signal.SIGCONT)


class Member(Host):
    def __init__(self, name, number):
        super().__init__(number)
        self.name, self.http, self.data = name, self.address + ":7480", DIRECTORY / name
        self.admin = web.Client(self.http, "admin")

    def run(self):
        with open(DIRECTORY / f"{self.name}.log", "a") as log:
            self.process = self.start(SYNODD, "-f", f"{PKI}/{self.name}/synod.conf", "--data",
                                      str(self.data), "--http", self.http, "--tls-passwords", "on",
                                      stdout=log, stderr=log)

    def stop(self):
        self.process.terminate()
        assert self.process.wait() == 0


class HostAgent(Agent):
    """It runs on a new host."""

    def __init__(self):
        number = next(_numbers)
        super().__init__(stack.enter_context(Host(number)), f"host{number}", [member.http for member in members],
                         "--token-file", str(TOKEN_FILE), token=TOKEN_FILE.read_text())
        self.start()

    def register(self, service, **fields):
        self.ok("PUT", "/v1/agent/service/register", {"Name": service, "Port": 80, **fields})

    def crash(self):
        self.host.cut()
        self.kill()


def wait_for_members():
    setup_synod("status", "--wait", "120")


def start_members():
    for number, name in enumerate("abc", 21):
        members.append(stack.enter_context(Member(name, number)))
        members[-1].run()
    wait_for_members()
    setup_synod("user", "add", "app", stdin="passphrase")
    setup_synod("access", "grant", "app", "all", "/services")
    setup_synod("access", "grant", "app", "all", "/app")
    TOKEN_FILE.write_text(setup_synod("user", "token", "app").strip())


def get(path):
    return retry(lambda: members[0].admin.ok("GET", path), OSError)


def leader():
    address = wait_until(lambda: get("/v1/status/leader"), "there is a leader").split(":")[0]
    return next(member for member in members if member.address == address)


def followers():
    chosen = leader()
    return [member for member in members if member is not chosen]


def passing(service):
    return {entry["Node"]["Node"] for entry in get(f"/v1/health/service/{service}?passing")}


def heartbeat_checks(service):
    """Return the stored `_heartbeat` of each instance.  Even a short silence gives it another lease."""
    paths = (f"/services/{service}/{name.split('/')[-1]}" for name in setup_synod("ls", f"/services/{service}").split())
    return {path: check for path in paths for check in json.loads(setup_synod("get", path)).get("checks", [])
            if check["id"] == "_heartbeat"}


def serve(service, agents):
    """Register SERVICE on AGENTS, and wait until the members renew the last instance, so that they follow them all."""
    for agent in agents:
        agent.register(service)
    lease = list(heartbeat_checks(service).values())[-1]["lease"]

    def remaining_ms():
        owners = get("/v1/sessions")
        return next(owner.get("remaining_ms") or 0 for owner in owners if str(owner["id"]) == str(lease))

    seen = [remaining_ms()]
    wait_until(lambda: seen.append(remaining_ms()) or seen[-1] > seen[-2], "the lease is renewed", pause_s=0.3)
    return agents


@contextlib.contextmanager
def no_silence(service):
    before = heartbeat_checks(service)
    yield
    time.sleep(5)  # a verdict may be on its way
    wait_for_members()
    after = heartbeat_checks(service)
    assert after == before, [(path, check) for path, check in after.items() if check != before.get(path)]
