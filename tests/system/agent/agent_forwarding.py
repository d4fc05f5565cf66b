"""The driver of agent_forwarding.sh.  $FOLLOWER names a member that does not lead."""
import base64
import contextlib
import json
import os
import resource
import signal
import socket
import subprocess

import web
from agent import Agent, response_of
from driver import DIRECTORY as WORK, HTTP, PID, PKI, case, run
from hosts import Host
from waiting import wait_until

TOKEN, MEMBERS = os.environ["TOKEN"], list(HTTP.values())
FOLLOWER_PID, FOLLOWER = PID[os.environ["FOLLOWER"]], HTTP[os.environ["FOLLOWER"]]
KEY = "/v1/kv/app/colour"


def dig(*arguments: str) -> str:
    with HOST.entered():
        return subprocess.check_output(["dig", "@127.0.0.1", "-p", "8600", "+timeout=60", *arguments], text=True)


def blocking_target() -> str:
    return f"{KEY}?raw&index={AGENT.ok('GET', KEY)[0]['ModifyIndex']}&wait=10m"


@case
def clients_have_only_their_own_permissions() -> None:
    AGENT.ok("PUT", KEY, "blue")
    basic = {"Authorization": "Basic " + base64.b64encode(b"ann:passphrase").decode()}
    for _ in MEMBERS:
        assert AGENT.request("GET", KEY + "?raw", headers=basic) == (200, b"blue")
        assert AGENT.request("GET", f"{KEY}?raw&token={TOKEN}", headers={}) == (200, b"blue")
    for headers in [{}, {"X-Consul-Token": "wrong"}] * len(MEMBERS):
        assert AGENT.request("GET", KEY, headers=headers)[0] == 403, headers
    assert AGENT.request("PUT", "/v1/kv/other")[0] == 403
    assert TOKEN not in AGENT.log.read_text()


@case
def web_pages_are_refused() -> None:
    assert AGENT.request("GET", KEY, headers={"Host": "example.test"})[0] == 421
    for connection, is_refused in ("connection", False), ("Connection", True):  # Node's fetch(), and a page
        headers = {"Host": "consul", "Accept-Language": "*", connection: "keep-alive"}
        assert (AGENT.request("GET", KEY, headers=headers)[0] == 421) == is_refused, connection
    assert AGENT.request("GET", "http://example.test" + KEY, headers={"Host": "localhost"})[0] == 421
    headers = {"X-Consul-Token": TOKEN, "Origin": "http://example.test", "Connection": "origin"}
    assert AGENT.request("GET", KEY, headers=headers)[0] == 403


@case
def readiness_names_the_problem() -> None:
    with Host(12) as host:
        for member, options, text in ((FOLLOWER, (), b"start the agent with --ca"),
                                      (FOLLOWER, ("--ca", PKI + "/a/clients.crt"), b"certificate"),
                                      ("10.77.0.1:1", (), b"connection refused"),
                                      ("127.0.0.1:8500", (), b"this is an agent")):
            agent = Agent(host, "lost", [member], *options, tls=False)
            agent.start(until="/livez")
            wait_until(lambda: text in agent.request("GET", "/readyz")[1], agent.log.read_text)
            assert (agent.request("GET", "/readyz")[0], agent.request("GET", KEY)[0]) == (503, 500)
            agent.stop()


@case
def bad_starts_are_explained() -> None:
    (WORK / "damaged").mkdir()
    (WORK / "damaged/key").write_text("12")
    program, join, data = AGENT.command()[0], ("--join", FOLLOWER), ("--data", str(WORK / "other"))
    for arguments, status, text in ((AGENT.command()[1:], 1, "another agent is using it"),
                                    ((*join, *data), 1, "cannot listen for HTTP"),
                                    ((*join, *data, "--http", "127.0.0.1:0"), 1, "cannot listen for DNS"),
                                    ((*join, "--data", str(WORK / "damaged")), 1, "it is damaged"),
                                    ((*join, *data, "--node", "two words"), 2, "not a valid node name"),
                                    ((*join, *data, "--token-file", "/dev/null"), 2, "must contain one token"),
                                    ((*join, *data, "--ca", "missing.crt"), 2, "missing.crt"),
                                    ((*join, *join), 2, "given twice"),
                                    (("--join", "a:1,", *data), 2, "--join"),
                                    (("--server",), 2, "--server: unknown option")):
        with HOST.entered():
            result = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=120)
        assert result.returncode == status and text in result.stderr, result
    assert {path.stat().st_mode & 0o077 for path in (AGENT.data, *AGENT.data.iterdir())} == {0}


@case
def large_bodies_and_events_pass() -> None:
    value = os.urandom(500_000)
    for name in "abc":
        AGENT.ok("PUT", "/v1/kv/app/large/" + name, value)
    assert [base64.b64decode(row["Value"]) for row in AGENT.ok("GET", "/v1/kv/app/large?recurse")] == [value] * 3
    with contextlib.closing(AGENT.send("GET", "/v1/watch/app?recurse&initial")) as connection:
        events = connection.getresponse()
        events.readline()
        AGENT.ok("PUT", "/v1/kv/app/event", "1")
        assert any(b"/app/event" in line for line in events)


@case
def one_write_wakes_many_blocking_queries() -> None:
    target = blocking_target()
    queries = [AGENT.send("GET", target) for _ in range(int(os.environ.get("QUERIES", "150")))]
    AGENT.ok("PUT", KEY, "green")
    assert {response_of(query) for query in queries} == {(200, b"green")}


@case
def dns_works_over_udp_and_tcp() -> None:
    with contextlib.closing(web.Client(FOLLOWER, "admin").keep_alive()) as connection:
        for number in range(40):
            body = json.dumps({"Node": "far", "Address": "10.1.0.0",
                               "Service": {"ID": f"w{number}", "Service": "web", "Address": f"10.1.1.{number}"}})
            assert web.exchange(connection, "PUT", "/v1/catalog/register", body)[0] == 200
    for option in "+notcp", "+tcp", "+noedns":  # the last one is truncated, and repeated over TCP
        wait_until(lambda: dig("+short", option, "web.service.synod").count("10.1.1.") == 40, option)
    assert "NXDOMAIN" in dig("missing.service.synod") and "REFUSED" in dig("example.test")


@case
def reads_survive_the_loss_of_the_joined_member() -> None:
    wait_until(lambda: all(f"{member} is ready" in AGENT.log.read_text() for member in MEMBERS), AGENT.log.read_text)
    target = blocking_target()
    queries = [AGENT.send("GET", target) for _ in range(6)]
    AGENT.ok("GET", KEY)
    os.kill(FOLLOWER_PID, signal.SIGKILL)
    AGENT.ok("PUT", KEY, "red")
    assert {response_of(query) for query in queries} == {(200, b"red")}
    assert all("10.1.1." in dig(option, "web.service.synod") for option in ("+notcp", "+tcp") * 3)


@case
def a_restart_keeps_the_identity_the_members_and_the_sessions() -> None:
    key, session = (AGENT.data / "key").read_text(), AGENT.ok("PUT", "/v1/session/create")["ID"]
    query = AGENT.send("GET", blocking_target())
    AGENT.ok("GET", KEY)
    AGENT.stop()
    assert response_of(query) == (500, b"the agent is stopping")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(str(WORK / "notify"))
        manager.settimeout(120)
        AGENT.prefix = ["env", f"NOTIFY_SOCKET={WORK}/notify"]
        AGENT.start()
        wait_until(lambda: manager.recv(1000).startswith(b"READY=1\nSTATUS=Not serving: the agent reaches no"), "READY")
        wait_until(lambda: manager.recv(1000) == b"STATUS=Serving as agent", "the status")
    assert (AGENT.data / "key").read_text() == key and AGENT.ok("GET", "/v1/session/info/" + session)


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
os.environ.update(https_proxy="http://127.0.0.1:1", ALL_PROXY="http://127.0.0.1:1", no_proxy="", NO_PROXY="")
(WORK / "token").write_text(f"\ufeff{TOKEN}\r\n", encoding="utf-8")
with Host(11) as HOST, Agent(HOST, "web1", [FOLLOWER], "--token-file", str(WORK / "token"), token=TOKEN) as AGENT:
    run(in_order=True)
