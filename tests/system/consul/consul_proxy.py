"""The driver of consul_proxy.sh.  Each member and each client has a host of its own."""
import contextlib
import http.client
import http.server
import json
import os
import pathlib
import re
import shutil
import signal
import ssl
import subprocess
import threading
import time
from typing import Any, Callable, Iterator, Optional

import web
from agent import response_of
from driver import DIRECTORY as WORK, case, run, setup_synod
from hosts import Host
from waiting import wait_until

PKI = pathlib.Path(os.environ["ENSEMBLE_PKI"])
MANUAL = pathlib.Path("docs/compatibility/consul-hosts.md").read_text()
PREPARE, INSTALL, USE = re.findall(r"```sh\n(.*?)```", MANUAL, re.S)
KEY = "/v1/kv/app/colour"
# HAProxy 3.3 and later do this by default.
AUTOMATIC_SNI = "defaults\n    default-server sni req.hdr(host),field(1,:)\n"
NO_TIMEOUT = ("timeout server 75s", "timeout server 1h")  # so that something else must end a request


def wait_long(condition: Callable[[], bool], what: str) -> None:
    """Poll only once a second, to save CPU time."""
    wait_until(condition, what, pause_s=1)


def run_block(block: str) -> None:
    stubs = 'systemctl() { :; }; editor() { sed -i "s/10.0.0./10.77.0.2/" "$1"; }\n'
    subprocess.run(["bash", "-ec", stubs + block], cwd=WORK, check=True)


def token() -> dict[str, str]:
    return {"X-Consul-Token": (WORK / "token").read_text()}


class Machine(Host):
    proxy: Optional[subprocess.Popen] = None

    def spawn(self, *command: str) -> subprocess.Popen:
        with open(WORK / f"{os.path.basename(command[0])}-{self.address}.log", "a") as log:
            return self.start(*command, stdout=log, stderr=log)

    def start_proxy(self, *edits: tuple[str, str]) -> None:
        """Start or reload the proxy.  EDITS are patterns of the configuration, and their replacements."""
        path, text = WORK / f"{self.address}.cfg", AUTOMATIC_SNI + (WORK / "haproxy.cfg").read_text()
        for edit in edits:
            text, count = re.subn(*edit, text)
            assert count, edit
        path.write_text(text)
        reload = ("-sf", str(self.proxy.pid)) if self.proxy else ()
        self.proxy = self.spawn("haproxy", "-db", "-n", "200", "-f", str(path), *reload)
        if reload:
            log = WORK / f"haproxy-{self.address}.log"
            wait_until(lambda: f"({reload[1]}) : Proxy synod-consul stopped" in log.read_text(), "the reload is done")
        wait_until(lambda: self.request("GET", "/livez")[0], "the proxy responds")

    def lock(self, *arguments: str) -> subprocess.Popen:
        return self.spawn("consul", "lock", "-token-file", str(WORK / "token"), *arguments)

    def send(self, method: str, target: str, body: str = "",
             headers: Optional[dict] = None) -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection("localhost", 8500, timeout=120)
        with self.entered():
            connection.request(method, target, body or None, token() if headers is None else headers)
        return connection

    def request(self, *arguments: Any, **options: Any) -> tuple[int, bytes]:
        with contextlib.suppress(ConnectionError):
            return response_of(self.send(*arguments, **options))
        return 0, b""

    def ok(self, method: str, target: str, body: str = "") -> Any:
        def attempt() -> Optional[bytes]:
            status, data = self.request(method, target, body)
            assert status in (0, 200, 500, 503), (target, status, data)
            return data if status == 200 else None
        return json.loads(wait_until(attempt, f"{method} {target} succeeds"))

    def session(self, member: Optional["Member"] = None, **fields: Any) -> str:
        """Create a session through the proxy, or directly at MEMBER."""
        with self.entered():
            return (member.admin if member else self).ok("PUT", "/v1/session/create", json.dumps(fields))["ID"]

    def blackhole(self, verb: str, *others: Host) -> None:
        with self.entered():
            for other in others:
                subprocess.run(["ip", "route", verb, "blackhole", other.address], check=True)


class Member(Machine):
    def __init__(self, name: str, number: int) -> None:
        super().__init__(number)
        self.name, self.settings = name, str(PKI / name / "synod.conf")
        self.admin = web.Client(self.address + ":7480", "admin")
        run_block(PREPARE.replace("10.0.0.1", self.address).replace("/etc/synod.conf", self.settings))
        self.run()

    def run(self, *options: str) -> None:
        self.process = self.spawn(os.environ["SYNOD_BIN"] + "/synodd", "-f", self.settings, *options)

    def stop(self) -> None:
        self.process.terminate()
        assert self.process.wait() == 0

    def wait_ready(self) -> None:
        def is_ready() -> bool:
            with contextlib.suppress(OSError):
                return self.admin.status("GET", "/readyz") == 200
            return False
        wait_until(is_ready, self.name + " is ready")


@case("proxy")
def install() -> None:
    for member in MEMBERS:
        member.wait_ready()
    setup_synod("user", "add", "ann", stdin="passphrase")
    setup_synod("access", "grant", "ann", "all", "/app")
    (WORK / "token").write_text(setup_synod("user", "token", "ann").strip())
    shutil.copy(PKI / "admin/members.crt", WORK)
    block = re.sub("/etc/(haproxy|systemd)", str(WORK), INSTALL)
    run_block(block.replace("/usr/share/doc/synod", os.path.abspath("etc")))
    path = WORK / "haproxy.cfg"
    path.write_text(path.read_text().replace("/etc/haproxy", str(WORK)))
    for host in CLIENT, DOOMED, C:
        host.start_proxy(NO_TIMEOUT)
    with CLIENT.entered():
        run_block(USE)


@case("proxy")
def the_proxy_adds_no_identity_and_verifies_members() -> None:
    assert CLIENT.request("GET", KEY + "?raw") == (200, b"blue")
    for headers in {}, {"X-Consul-Token": "wrong"}, {**token(), "Origin": "http://example.test"}:
        assert C.request("GET", KEY, headers=headers)[0] == 403, headers
    assert C.request("PUT", "/v1/kv/other")[0] == 403
    assert CLIENT.request("GET", KEY, headers={"Host": "example.test"})[0] == 421
    for edit in (r"sni str\(", "sni str(not-"), ("synod-members.crt", "pki/a/clients.crt"):
        with Machine(14) as host:
            host.start_proxy(edit)
            # The proxy closes a request that is connecting to a member when it marks that member as down.
            assert wait_until(lambda: host.request("GET", KEY)[0], "a response") == 500, edit


def sessions() -> dict[str, dict]:
    return {session["ID"]: session for session in A.admin.ok("GET", "/v1/session/list")}


def serf_health(node: str) -> list[str]:
    checks = A.admin.ok("GET", "/v1/health/node/" + node)
    return [check["Status"] for check in checks if check["CheckID"] == "serfHealth"]


def members_in_use() -> int:
    return int((["3"] + re.findall(r"(\d) active and", (WORK / f"haproxy-{CLIENT.address}.log").read_text()))[-1])


def fail_over(fault: Callable[[], None]) -> None:
    """Blocking queries that began before FAULT must succeed, or end in a way that clients retry."""
    wait_until(lambda: members_in_use() == 3, "the proxy uses all members")
    index = CLIENT.ok("GET", KEY)[0]["ModifyIndex"]
    queries = [CLIENT.send("GET", f"{KEY}?index={index}&wait=10m") for _ in range(6)]
    CLIENT.ok("GET", KEY)
    fault()
    CLIENT.ok("PUT", KEY, str(index))
    statuses = {response_of(query)[0] for query in queries}
    wait_until(lambda: all(CLIENT.request("GET", KEY)[0] == 200 for _ in range(6)), "only working members are used")
    assert statuses <= {0, 200, 500}, statuses  # HAProxy 3.0 closes the connection


@case("proxy")
def waiting_reads_end_without_health_checks() -> None:
    target = f"{KEY}?index={CLIENT.ok('GET', KEY)[0]['ModifyIndex']}"
    with Machine(15) as host:
        host.start_proxy(("wait=[16]0s", "wait=1ms"))
        for options in "", "&wait=10m", "&wait=0s", "&wait=300000ms", "&consistent=", "&consistent&wait=59s":
            assert host.request("GET", target + options)[0] == 200, options
        started = time.monotonic()
        host.ok("GET", target + "&consistent&wait=300ms")
        assert time.monotonic() - started > 0.25, "a short wait is kept"
        # As in the old process after a reload, nothing marks the frozen member as down.
        host.start_proxy((" check verifyhost", " verifyhost"), (r"server [ab]\b.*", ""), (r"(server \d)5s", r"\1s"))
        queries = [host.send("GET", target + options) for options in ("", "&consistent=")]
        host.ok("GET", KEY)
        C.process.send_signal(signal.SIGSTOP)
        assert [response_of(query)[0] for query in queries] == [500, 500]
    C.process.send_signal(signal.SIGCONT)
    C.wait_ready()


@case("proxy")
def clients_and_sessions_survive_the_faults_of_one_member() -> None:
    kept = {host.session(member) for host, member in ((CLIENT, None), (A, A), (B, B), (C, None))}
    holder = CLIENT.lock("-monitor-retry", "60", "app/job",
                         f"touch {WORK}/held; while [ -e {WORK}/held ]; do sleep 1; done")
    wait_until((WORK / "held").exists, "the lock is held")
    for member in MEMBERS:
        fail_over(member.stop)
        member.run()
        member.wait_ready()
    fail_over(lambda: C.process.send_signal(signal.SIGSTOP))
    C.process.send_signal(signal.SIGCONT)
    C.wait_ready()
    assert kept <= sessions().keys()
    fail_over(lambda: C.blackhole("add", A, B))
    C.blackhole("delete", A, B)
    C.wait_ready()
    assert holder.poll() is None
    (WORK / "held").unlink()


@contextlib.contextmanager
def cut_off_after_a_reload() -> Iterator[None]:
    """Cut off DOOMED.  Its waiting read must end, and its lock holder must stop before the next one starts."""
    DOOMED.lock("app/single", f"exec 9>{WORK}/mutex; flock 9; touch {WORK}/working; exec sleep 300")
    wait_until((WORK / "working").exists, "the lock is held")
    query = DOOMED.send("GET", f"{KEY}?index={DOOMED.ok('GET', KEY)[0]['ModifyIndex']}")
    DOOMED.start_proxy()
    DOOMED.cut()
    yield
    assert C.lock("-child-exit-code", "app/single", f"flock --nonblock {WORK}/mutex true").wait(120) == 0
    assert response_of(query)[0] in (0, 500)


@case("proxy")
def a_session_ends_only_if_no_member_hears_its_host() -> None:
    # The members lose c, but not the proxy on its host.  Only b hears the client.
    kept = {host.session(TTL=ttl) for host in (CLIENT, C) for ttl in ("", "1h")}
    kept |= {C.session(C), B.session(A, TTL="1h"), DOOMED.session(Checks=[]), DOOMED.session(TTL="60s")}
    fail_over(C.process.kill)
    CLIENT.blackhole("add", A)
    lost = {DOOMED.session(TTL=ttl) for ttl in ("", "1h")}
    for session in lost:
        assert (sessions()[session]["Node"], sessions()[session]["NodeChecks"]) == (DOOMED.address, ["serfHealth"])
        assert DOOMED.ok("PUT", f"/v1/kv/app/{session}?acquire={session}")
    with cut_off_after_a_reload():
        wait_long(lambda: not lost & sessions().keys(), "the sessions of the dead host have ended")
        assert not any(A.admin.ok("GET", "/v1/kv/app/" + session)[0].get("Session") for session in lost)
        assert kept <= sessions().keys()
    assert serf_health("c") == ["passing"]
    assert [entry["Node"]["Node"] for entry in A.admin.ok("GET", "/v1/health/service/consul?passing")] == ["a", "b"]
    CLIENT.blackhole("delete", A)
    C.run()
    C.wait_ready()


def store_session_of_earlier_release(node: str) -> str:
    lease = int(A.admin.ok("POST", "/v1/leases?ttl=604800")["id"])
    session = f"73796e6f-6400-8000-0000-{lease:012x}"
    A.admin.ok("PUT", f"/v1/tree/consul/sessions/{session}?lease={lease}", {"Node": node, "NodeChecks": ["serfHealth"]})
    return session


@case("proxy")
def a_dead_member_ends_only_the_sessions_of_its_node() -> None:
    unwatched = {CLIENT.session(B, NodeChecks=["serfHealth"]), store_session_of_earlier_release("b")}
    lost = {B.session(B), B.session(A, TTL="1h"), CLIENT.session(B, Node="b")}
    fail_over(B.process.kill)
    wait_long(lambda: serf_health("b") == ["critical"], "serfHealth of b is critical")
    assert not lost & sessions().keys()
    unwatched.add(B.session(A))
    assert all(sessions()[session]["NodeChecks"] == [] for session in unwatched)
    assert b"'serfHealth' is in critical state" in A.admin.request("PUT", "/v1/session/create", {"Node": "b"})[2]


@case("proxy")
def reads_survive_without_a_quorum_and_without_space() -> None:
    C.stop()
    wait_long(lambda: A.admin.status("GET", "/readyz?read") == 503, "a has no quorum")
    wait_until(lambda: members_in_use() == 0, "the proxy has noticed")
    CLIENT.ok("GET", KEY + "?stale")
    assert CLIENT.request("GET", KEY + "?consistent=") == (500, b"No cluster leader: the proxy reaches no ready member")
    A.stop()
    for member in A, C:
        member.run("--space-reserve-bytes", "1024G")
    wait_until(lambda: CLIENT.request("PUT", KEY, os.urandom(50).hex())[0] == 507, "the disks are full")
    wait_until(lambda: A.admin.status("GET", "/readyz?read") == 200, "a stays in use")
    CLIENT.ok("GET", KEY)
    A.stop()
    C.stop()


@case("proxy")
def only_reads_are_repeated() -> None:
    received, is_frozen = [], threading.Event()

    class LosesResponses(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            received.append((self.command, self.path))
            if self.path == "/v1/kv/freeze":
                is_frozen.set()
                self.rfile.read(1)
            elif not self.path.startswith("/v1/") and not is_frozen.is_set():
                self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n")
        do_PUT = do_DELETE = do_GET

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(PKI / "a/a.crt", PKI / "a/a.key")
    with A.entered():
        server = http.server.ThreadingHTTPServer((A.address, 7480), LosesResponses)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    wait_until(lambda: all(CLIENT.request("GET", "/livez")[0] == 200 for _ in range(6)), "the mock is in use")
    for request in (("PUT", KEY), ("DELETE", KEY), ("GET", "/v1/agent/check/pass/x"),
                    ("GET", "/v1/agent/service/deregister/x")):
        assert CLIENT.request(*request)[0] == 500 and received.count(request) == 1, received
    wait_until(lambda: received.clear() or CLIENT.request("GET", KEY) and received.count(("GET", KEY)) > 1, "a retry")
    assert CLIENT.request("PUT", "/v1/kv/freeze")[0] in (0, 500) and received.count(("PUT", "/v1/kv/freeze")) == 1


if __name__ == "__main__":
    with Member("a", 21) as A, Member("b", 22) as B, Member("c", 23) as C, Machine(11) as CLIENT, Machine(12) as DOOMED:
        MEMBERS = (A, B, C)
        run(in_order=True)
