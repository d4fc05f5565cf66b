"""The steps of reused_addresses.sh.  Each service has one instance, at a port of its own."""
import contextlib
import json
import socket
import subprocess
from typing import Any, Iterator

import web
from driver import HTTP, case, run, synod
from waiting import wait_until

ADMIN = web.Client(HTTP["a"], "admin")
HOST = "10.215.0.1"
PORTS = {name: port for port, name in enumerate(
    ["silent", "crashed", "crashed-shared", "shared", "expired", "down", "moved", "rebooted", "crowded"], 8001)}
NEW_PORT = 8100
LIVE_PORT = 8101
CROWD = [f"crowd-{number}" for number in range(40)]


def record(service: str) -> dict[str, Any]:
    status, _, text = ADMIN.request("GET", f"/v1/tree/services/{service}/one")
    return json.loads(text) if status == 200 else {"state": status, "checks": [{}]}


def await_state(service: str, state: str | int) -> None:
    wait_until(lambda: record(service)["state"] == state, lambda: (service, state, record(service)), seconds=60)


def add(service: str, port: int) -> None:
    ADMIN.ok("PUT", f"/v1/services/{service}/one", {"address": HOST, "port": port, "checks": [
        {"kind": "tcp", "target": f"{HOST}:{port}", "interval_ms": 1000, "timeout_ms": 30000}]})


def listen(port: int) -> socket.socket:
    return socket.create_server((HOST, port), backlog=1024)


def set_reachable(port: int, is_reachable: bool) -> None:
    subprocess.run(["ip", "rule", "del" if is_reachable else "add", "pref", "1", "to", HOST, "ipproto", "tcp",
                    "dport", str(port), "unreachable"], check=True)


@contextlib.contextmanager
def session(service: str, port: int) -> Iterator[subprocess.Popen]:
    """Register with a session, which is left to expire."""
    with subprocess.Popen(["synod", "register", service, "--id", "one", "--address", HOST, "--port", str(port),
                           "--session-timeout", "2"]) as process:
        try:
            await_state(service, "passing")
            yield process
        finally:
            process.kill()


def await_absence(service: str) -> None:
    wait_until(lambda: "absent_revision" in record(service)["checks"][0], lambda: record(service), seconds=60)


@case("before")
def programs_fail_and_hosts_vanish() -> None:
    # The rule for local addresses must follow those of set_reachable().
    subprocess.run("ip rule add pref 2 lookup local && ip rule del pref 0", shell=True, check=True)
    servers = {service: listen(port) for service, port in PORTS.items()}
    for service, port in PORTS.items():
        add(service, port)
        await_state(service, "passing")
    with session("expired-alias", PORTS["expired"]), session("crashed-shared-alias", PORTS["crashed-shared"]), \
            session("moved-alias", NEW_PORT), session("rebooted-alias", PORTS["rebooted"]):
        pass
    with contextlib.ExitStack() as crowd:
        for service in CROWD:
            crowd.enter_context(session(service, PORTS["crowded"]))
    for service in ["expired-alias", "crashed-shared-alias", "moved-alias", "rebooted-alias", *CROWD]:
        await_state(service, 404)
    for service in "crashed", "crashed-shared", "down", "rebooted":
        servers[service].close()
        await_state(service, "critical")
    synod("quota", "set", "/services/crashed", "--bytes", "1")
    with session("shared-alias", PORTS["shared"]):
        for service in PORTS.keys() - {"down", "rebooted"}:
            set_reachable(PORTS[service], False)
        for service in PORTS:
            await_state(service, "critical")
    await_state("shared-alias", 404)
    set_reachable(NEW_PORT, False)
    add("moved", NEW_PORT)
    await_absence("crashed")
    await_absence("crashed-shared")
    assert "absent_revision" not in record("down")["checks"][0]


@case("before")
def a_session_expires_at_the_port_of_a_healthy_instance() -> None:
    """The instance's probe goes to a member, so that it passes after this process has ended."""
    ADMIN.ok("PUT", "/v1/services/live/one", {"address": HOST, "port": LIVE_PORT, "checks": [
        {"kind": "tcp", "target": HTTP["c"], "interval_ms": 1000, "failures_before_critical": 1000}]})
    await_state("live", "passing")
    with session("live-alias", LIVE_PORT):
        pass
    await_state("live-alias", 404)
    wait_until(lambda: "port_sharers" in record("live")["checks"][0], lambda: record("live"), seconds=60)


def answer(service: str, newcomer: str, outcome: str | int, port: int = 0) -> None:
    """NEWCOMER registers the port of SERVICE with a session, and the port then accepts connections."""
    port = port or PORTS[service]
    with session(newcomer, port), listen(port):
        if service != "down":
            set_reachable(port, True)
        state = wait_until(lambda: (found := record(service)["state"]) != "critical" and found, service, seconds=60)
        assert state == outcome, (service, state)


@case("after")
def a_session_replaces_a_silent_instance() -> None:
    answer("silent", "first", 404)


@case("after")
def a_new_session_is_not_mistaken_for_one_of_many_that_shared_the_port() -> None:
    answer("crowded", "newcomer", 404)


@case("after")
def an_instance_that_failed_before_its_host_vanished_is_replaced() -> None:
    answer("crashed", "second", 404)


@case("after")
def a_session_that_shared_the_port_replaces_nothing() -> None:
    for service in "shared", "expired", "crashed-shared":
        answer(service, f"{service}-alias", "passing")


@case("after")
def a_session_that_expired_before_the_restart_returns_after_a_later_reboot() -> None:
    set_reachable(PORTS["rebooted"], False)
    await_absence("rebooted")
    answer("rebooted", "rebooted-alias", "passing")


@case("after")
def a_session_that_expired_before_the_restart_returns_after_a_later_silence() -> None:
    set_reachable(LIVE_PORT, False)
    add("live", LIVE_PORT)
    await_state("live", "critical")
    answer("live", "live-alias", "passing", LIVE_PORT)


@case("after")
def a_session_at_the_port_to_which_an_instance_has_moved_replaces_nothing() -> None:
    answer("moved", "moved-alias", "passing", NEW_PORT)


@case("after")
def a_session_does_not_replace_a_program_that_was_only_down() -> None:
    answer("down", "third", "passing")


run()
