"""The driver of agent_retries.sh."""
import contextlib
import http.server
import json
import os
import pathlib
import re
import signal
import socket
import socketserver
import threading
import time
from typing import Any, NamedTuple

from agent import Agent, response_of
from driver import DIRECTORY, case, run
from hosts import ENSEMBLE_HOST, Host
from waiting import wait_until

SYNC = json.dumps({"Generation": "1", "Node": "registered", "Warning": "", "CheckNetworks": "any", "Sequence": 0,
                   "Services": [], "Checks": {}, "Maintenance": {}}).encode()
QUERY = b"id\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x03web\x05synod\x00\x00\x01\x00\x01"
HUGE = 64 << 20


class Received(NamedTuple):
    member: "Member"
    target: str
    headers: Any
    connection: int  # counts in the order in which the member has accepted them


RECEIVED: list[Received] = []
EVENTS: list[str] = []


class Handler(http.server.BaseHTTPRequestHandler):
    """The last part of the path says how to respond."""
    protocol_version = "HTTP/1.1"
    server: "Member"

    def respond(self, status: int, body: bytes, fields: str = "", missing: int = 0) -> None:
        head = f"HTTP/1.1 {status} X\r\n{fields}Content-Length: {len(body) + missing}\r\n\r\n"
        self.wfile.write(head.encode() + (b"" if self.command == "HEAD" else body))

    def send_huge(self) -> None:
        self.respond(200, b"", missing=HUGE)
        self.connection.settimeout(0.3)
        rest = memoryview(bytes(HUGE))
        while rest:
            try:
                rest = rest[self.connection.send(rest):]
            except socket.timeout:
                EVENTS.append("blocked")

    def do_GET(self) -> None:
        member, action = self.server, self.path.split("?")[0].rsplit("/", 1)[1]
        body = self.rfile.read(int(self.headers["Content-Length"]))
        RECEIVED.append(Received(member, self.path, self.headers, member.accepted.index(self.connection)))
        self.close_connection = action in ("lose", "cut", "cut-late", "huge", "hold")
        if action == "readyz":
            time.sleep(member.delay)
            self.respond(member.status, b"", member.fields + f"X-Synod-Members: {member.advertised}\r\n")
        elif action == "hold":
            self.rfile.read(1)
            EVENTS.append("closed " + self.path)
        elif action == "huge":
            self.send_huge()
        elif action.startswith("cut"):
            self.respond(200, bytes(1 if action == "cut" else 200_000), missing=1)
        elif action != "lose":
            self.respond({"busy": 503, "fail": 500}.get(action, 200), SYNC if action == "sync" else body or b"null")
    do_PUT = do_DELETE = do_HEAD = do_GET


class Member(socketserver.ThreadingTCPServer):
    daemon_threads, request_queue_size = True, 500

    def __init__(self) -> None:
        super().__init__((ENSEMBLE_HOST, 0), Handler)
        self.address = f"{ENSEMBLE_HOST}:{self.server_address[1]}"
        self.accepted: list[socket.socket] = []
        self.dns = socket.socket(type=socket.SOCK_DGRAM)
        self.dns.bind((ENSEMBLE_HOST, 0))
        self.fields = f"X-Synod-Agent-Protocol: 2\r\nX-Synod-DNS: 0.0.0.0:{self.dns.getsockname()[1]}\r\n"
        self.status, self.advertised, self.delay, self.rcode = 200, "", 0.0, 0
        for serve in self.serve_forever, self.serve_dns:
            threading.Thread(target=serve, daemon=True).start()

    def verify_request(self, request: Any, client_address: Any) -> bool:
        self.accepted.append(request)
        return True

    def serve_dns(self) -> None:
        while True:
            _, sender = self.dns.recvfrom(512)
            if self.rcode >= 0:
                self.dns.sendto(dns_response(self.rcode), sender)


def dns_response(rcode: int) -> bytes:
    return QUERY[:2] + bytes([0x81, rcode]) + QUERY[4:]


def received(text: str) -> list[Received]:
    return [request for request in RECEIVED if text in request.target]


def exchange(data: bytes) -> bytes:
    with AGENT.connect() as connection:
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)
        return b"".join(iter(lambda: connection.recv(65536), b""))


def members_in_use(agent: Agent) -> set[Member]:
    target = f"/probe{time.monotonic_ns()}"
    for _ in range(6):
        agent.request("GET", target)
    return {request.member for request in received(target)}


@case
def clients_cannot_supply_or_gain_an_identity() -> None:
    forged = {name: "forged" for name in ("x-synod-agent", "X-Synod-Machine", "X-SYNOD-AGENT-KEY", "X-Synod-Heartbeat")}
    assert AGENT.request("GET", "/identity", headers={**forged, "Synod-Check": "1"})[0] == 200
    headers, key = received("/identity")[0].headers, (AGENT.data / "key").read_text()
    assert not re.search(f"forged|own-secret|{key}", str(headers)) and headers["Synod-Check"] == "1", headers
    assert headers["X-Synod-Agent"].endswith(" web1 " + HOST.address) and headers["X-Synod-Machine"].startswith("web1 ")
    assert received("/readyz")[0].headers["X-Synod-Agent-Key"] == key


@case
def only_reads_and_reports_are_repeated() -> None:
    for method, target, status, count in (
            ("PUT", "/1/lose", 500, 1), ("DELETE", "/2/lose", 500, 1), ("GET", "/3/lose", 500, 4),
            ("PUT", "/4/busy", 503, 1), ("GET", "/5/busy", 503, 4), ("GET", "/6/cut", 500, 4),
            ("GET", "/v1/agent/%63heck/pass/lose", 500, 2), ("PUT", "/v1/agent/check/pass/busy", 503, 2),
            ("GET", "/v1/agent/service/deregister/lose", 500, 1), ("PUT", "/v1/session/renew/lose", 500, 4),
            ("PUT", "/v1/leases/lose", 500, 4), ("PUT", "/v1/session/destroy/lose", 500, 1),
            ("PUT", "/v1/session/renew/fail", 500, 4), ("GET", "/7/fail", 500, 1)):
        members_in_use(AGENT)  # leaves connections to reuse
        assert (AGENT.request(method, target)[0], len(received(target))) == (status, count), target
    assert len({request.member for request in received("/v1/agent/check/pass/busy")}) == 2
    response = exchange(b"GET /cut-late HTTP/1.1\r\nHost: a\r\n\r\n" * 2)
    assert response.endswith(b"200001\r\n\r\n" + bytes(200_000)) and len(received("/cut-late")) == 1


@case
def waits_are_limited() -> None:
    for query, limit in (("index=1", 60000), ("hash=1&wait=10m", 60000), ("index=1&wait=0s", 60000),
                         ("index=1&wait=30s", 30000), ("index=1&%63onsistent&wait=59s", 10000),
                         ("index=1&wait=soon", 0), ("raw", 0)):
        AGENT.ok("GET", "/v1/kv/key?" + query)
        match = re.fullmatch(r"/v1/kv/key\?(?:wait=(\d+)ms&)?" + query, received("/v1/kv/key")[-1].target)
        assert match and limit / 2 <= int(match[1] or 0) <= limit, query


@case
def requests_are_normalized_or_refused() -> None:
    put, chunked = b"PUT /bad HTTP/1.1\r\nHost: a\r\n", b"Transfer-Encoding: chunked\r\n\r\n"
    for data, status in ((put + b"Content-Length: 1\r\n" + chunked, 400), (put + b"Content-Length: 2\r\n\r\nx", 400),
                         (put + b"Content-Length: 5000000\r\n\r\n", 413), (put + chunked + b"500000\r\nx", 413),
                         (put + chunked + b"x\r\n", 400), (put + b"A: " + b"x" * 20000, 431), (put, 400),
                         (b"GET /bad%00 HTTP/1.0\r\n\r\n", 400), (b"\x16\x03\x01", 400)):
        assert exchange(data).startswith(b"HTTP/1.1 %d " % status), data
    assert not received("/bad")
    response = exchange(b"PUT /a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n" + chunked + b"2\r\nab\r\n0\r\n\r\n"
                        b"\r\nHEAD /b HTTP/1.1\r\nHost: a\r\n\r\nGET /c HTTP/1.0\r\n\r\n")
    ok = b"HTTP/1.1 200 OK\r\nContent-Length: "
    assert response.split(ok) == [b"HTTP/1.1 100 Continue\r\n\r\n", b"2\r\n\r\nab", b"4\r\n\r\n",
                                  b"4\r\nConnection: close\r\n\r\nnull"], response


@case
def slow_clients_delay_only_themselves() -> None:
    reader = AGENT.send("GET", "/huge")
    writers = [AGENT.send("PUT", "/echo", bytes(50_000), {"Content-Length": "50001"}) for _ in range(20)]
    wait_until(lambda: "blocked" in EVENTS, "the agent stops reading from the member")
    assert AGENT.ok("PUT", "/echo", "1") == 1
    for writer in writers:
        writer.send(bytes(1))
    assert {response_of(writer) for writer in writers} == {(200, bytes(50_001))}
    assert response_of(reader) == (200, bytes(HUGE))


@case
def a_disconnect_ends_a_blocking_query() -> None:
    with contextlib.closing(AGENT.send("GET", "/gone/hold?index=1")):
        wait_until(lambda: received("/gone/hold"), "the query has arrived")
    wait_until(lambda: any(event.startswith("closed /gone") for event in EVENTS), "it has ended", 60)


@case
def dns_queries_move_to_a_member_that_answers() -> None:
    with AGENT.connect(8600, socket.SOCK_DGRAM) as client:
        client.send(b"short")
        client.send(dns_response(5))
        for A.rcode, B.rcode, expected in (2, 3, 3), (0, -1, 0), (2, 2, 2):
            for _ in range(2):
                client.send(QUERY)
                assert client.recv(512) == dns_response(expected)
    with AGENT.connect(8600) as client:  # the mocks refuse TCP
        client.sendall((bytes([0, len(QUERY)]) + QUERY) * 2)
        client.shutdown(socket.SHUT_WR)
        assert b"".join(iter(lambda: client.recv(512), b"")) == (bytes([0, len(QUERY)]) + dns_response(2)) * 2


@case
def without_a_quorum_lock_monitors_fail_and_stale_reads_work() -> None:
    monitor = AGENT.send("GET", "/v1/kv/hold?consistent&index=1")
    wait_until(lambda: received("/v1/kv/hold"), "the query has arrived")
    A.status = B.status = 503
    assert response_of(monitor)[0] == 500
    wait_until(lambda: AGENT.request("GET", "/readyz")[0] == 503, "the agent is not ready")
    assert AGENT.request("GET", "/v1/kv/key?consistent")[1].startswith(b"No cluster leader")
    AGENT.ok("GET", "/v1/kv/key?stale")
    with contextlib.closing(AGENT.send("GET", "/stale/hold?index=1")):
        other = A if wait_until(lambda: received("/stale/hold"))[0].member is B else B
        other.status = 200
        wait_until(lambda: received("/stale/hold")[-1].member is other, "the query moves to the ready member")
    assert members_in_use(AGENT) == {other}


@case
def near_and_advertised_members_are_preferred() -> None:
    seed, near, far, alien = (Member() for _ in range(4))
    far.delay, alien.fields = 0.3, ""
    seed.advertised = near.advertised = far.advertised = f"{near.address},{far.address},{alien.address},127.0.0.1:1,?"
    with Host(12) as host, Agent(host, "web2", [seed.address]) as agent:
        wait_until(lambda: f"{far.address} is ready" in agent.log.read_text(), "the far member is known")
        for member in near, far, seed:
            wait_until(lambda: members_in_use(agent) == {member}, "the best member is used")
            member.status = 503
        assert "does not serve agents" in agent.log.read_text() and "127.0.0.1:1" not in agent.log.read_text()
    assert {request.target for request in RECEIVED if request.member is alien} == {"/readyz?read"}


@case
def a_renewal_passes_a_burst_of_blocking_queries() -> None:
    with Host(13) as host, Agent(host, "web3", [Member().address]) as agent, contextlib.ExitStack() as stack:
        clients = [stack.enter_context(agent.connect()) for _ in range(200)]
        agent.ok("GET", "/accepted")
        agent.process.send_signal(signal.SIGSTOP)
        os.waitpid(agent.process.pid, os.WUNTRACED)
        for client in clients[:-10]:
            client.sendall(b"GET /burst/hold?index=1 HTTP/1.0\r\n\r\n")
        for client in clients[-10:]:
            client.sendall(b"PUT /burst/renew/hold HTTP/1.0\r\n\r\n")
        agent.process.send_signal(signal.SIGCONT)
        wait_until(lambda: len(received("/burst")) >= len(clients), "all requests have arrived")
        assert max(request.connection for request in received("/burst/renew")) < 100


def heartbeats_to(member: Member) -> list[Received]:
    return [request for request in received("/readyz") if request.member is member]


@case
def a_report_goes_to_each_member_that_it_has_not_tried() -> None:
    members = {Member() for _ in range(3)}
    with Host(14) as host, Agent(host, "web4", [member.address for member in members]) as agent:
        wait_until(lambda: members_in_use(agent) == members, "the members take turns")
        with contextlib.closing(agent.send("PUT", "/v1/agent/check/pass/hold")):
            wait_until(lambda: members_in_use(agent) and len(received("/pass/hold")) == 3, "there are three copies", 25)
        assert {request.member for request in received("/pass/hold")} == members


@case
def a_failing_or_slow_heartbeat_gets_a_new_connection_only_at_a_balancer() -> None:
    balancer, member = Member(), Member()
    balancer.advertised = member.advertised = member.address
    with Host(15) as host, Agent(host, "web5", [balancer.address]) as agent:
        wait_until(lambda: f"{member.address} is ready" in agent.log.read_text(), "the member is known")
        balancer.status = member.status = 503
        first = len(heartbeats_to(balancer))
        wait_until(lambda: len(heartbeats_to(balancer)) >= first + 3, "three heartbeats have failed")
        assert len({request.connection for request in heartbeats_to(balancer)[first:first + 3]}) == 3
        member.status, member.delay = 200, 3
        first = len(heartbeats_to(member))
        wait_until(lambda: len(heartbeats_to(member)) >= first + 2, "a slow heartbeat has ended")
        assert len({request.connection for request in heartbeats_to(member)}) == 1


@case
def the_last_heartbeat_before_a_stop_announces_a_longer_timeout() -> None:
    member = Member()
    member.advertised = member.address
    with Host(16) as host, Agent(host, "web6", [member.address]):
        pass
    timeouts = [request.headers["X-Synod-Agent-Timeout"] for request in heartbeats_to(member)]
    assert (timeouts[0], timeouts[-1]) == ("8000", "30000"), timeouts


@case
def a_hung_disk_delays_no_request() -> None:
    member = Member()
    member.advertised = member.address
    with Host(17) as host:
        agent = Agent(host, "web7", [member.address])
        agent.data.mkdir()
        hung = [agent.data / name for name in ("address.new", "members.new")]
        for path in hung:
            os.mkfifo(path)  # opening it waits for a reader
        with agent:
            agent.ok("GET", "/again")
            assert hung[0].read_text() == host.address and member.address in hung[1].read_text()


@case
def the_status_mentions_a_hung_disk() -> None:
    def is_mentioned() -> bool:
        return b"the data directory does not respond" in agent.request("GET", "/readyz")[1]

    member = Member()
    with Host(30) as host:
        agent = Agent(host, "web30", [member.address])
        agent.data.mkdir()
        os.mkfifo(hung := agent.data / "registrations.json.new")
        with agent:
            wait_until(is_mentioned, "the status mentions the disk", 60)
            with open(hung, "rb") as pipe:
                hung.unlink(missing_ok=True)
                pipe.read()
            wait_until(lambda: not is_mentioned(), "the disk responds", 60)


@case
def a_reload_from_a_hung_disk_delays_no_request() -> None:
    member = Member()
    with Host(29) as host:
        agent = Agent(host, "web29", [member.address], "--default-token-file", str(token := DIRECTORY / "hung.token"))
        token.write_text("first")
        with agent:
            token.unlink()
            os.mkfifo(token)
            with open(token, "r+b", buffering=0) as pipe:  # reading it waits until this is closed
                agent.process.send_signal(signal.SIGHUP)
                wait_until(lambda: any(file.resolve() == token for file in
                                       pathlib.Path(f"/proc/{agent.process.pid}/fd").iterdir()), "the file is opened")
                agent.ok("GET", "/again")
                pipe.write(b"second")
            wait_until(lambda: "reloaded the configuration" in agent.log.read_text(), "the reload ends")


@case
def too_many_clients_are_refused() -> None:
    AGENT.stop()
    AGENT.prefix = ["prlimit", "--nofile=128"]
    AGENT.start()
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(AGENT.connect()) for _ in range(20)]
        assert clients[-1].recv(1000).endswith(b"too many connections")
    AGENT.ok("GET", "/again")


A, B = Member(), Member()
TOKEN_FILE = str(DIRECTORY / "token")
with open(TOKEN_FILE, "w") as file:
    file.write("own-secret")
with Host(11) as HOST, Agent(HOST, "web1", [A.address, B.address], "--token-file", TOKEN_FILE) as AGENT:
    wait_until(lambda: members_in_use(AGENT) == {A, B}, "the members take turns")
    run(in_order=True)
