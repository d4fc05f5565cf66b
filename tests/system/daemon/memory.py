"""Loads one member with connections that stall or read, and checks its memory budget.

usage: memory.py PID COUNT NATIVE ZOOKEEPER HTTP DNS PEER [--resident MIB] KIND...

A KIND is a key of KINDS, several joined by "+", or a key of CASES.
Other clients must be served throughout.
"""
import argparse
import contextlib
import ctypes
import dataclasses
import http.client
import json
import os
import resource
import select
import selectors
import socket
import ssl
import struct
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from waiting import wait_until
from web import format_request, split_address, tls_context

MIB = 1 << 20
VALUE = b"v" * 300_000
HELLO, REQUEST = 1, 10
GET, WATCH = 1, 40
BUSY = 42
ORDINARY = b"o" * 20_000
CACHES = "node_cache", "write_buffer", "held_history", "log_cache"
HEALTH = "/v1/health/service/web"

parser = argparse.ArgumentParser()
parser.add_argument("pid", type=int)
parser.add_argument("count", type=int)
for port_name in "native", "zookeeper", "http", "dns", "peer":
    parser.add_argument(port_name, type=split_address)
parser.add_argument("--resident", type=int)
parser.add_argument("kinds", nargs="+")
options = parser.parse_args()
context = tls_context("admin") if os.environ.get("ENSEMBLE_PKI") else None

# ---- protocols ----

xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
xxh3.argtypes, xxh3.restype = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64], ctypes.c_uint64


def pack(value: object) -> bytes:
    if isinstance(value, list):
        return bytes([0x90 + len(value)]) + b"".join(map(pack, value))
    if isinstance(value, str):
        return bytes([0xA0 + len(value)]) + value.encode()
    if isinstance(value, int) and value > 127:
        return b"\xcf" + value.to_bytes(8, "big")
    return bytes([value]) if isinstance(value, int) else b"\xc0"


def header(kind: int, size: int) -> bytes:
    return struct.pack(">I2sBBI", size, b"SY", 1, kind, 0)


def frame(kind: int, *fields: object) -> bytes:
    body = pack(list(fields))
    head = header(kind, len(body))
    return head + struct.pack(">I", xxh3(body, len(body), xxh3(head, 12, 0)) & 0xFFFFFFFF) + body


def native_get(path: str) -> bytes:
    return frame(REQUEST, 1, GET, 2, 0, [path, 0, None, []])


def sized(body: bytes) -> bytes:
    return struct.pack(">I", len(body)) + body


def client_hello() -> bytes:
    output = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), output, server_hostname="a").do_handshake()
    return output.read()


def receive(connection: socket.socket, size: int) -> bytes:
    data = bytearray()
    while len(data) < size:
        chunk = connection.recv(size - len(data))
        assert chunk, "the member closed a connection that reads"
        data += chunk
    return bytes(data)


def receive_frame(connection: socket.socket) -> bytes:
    return receive(connection, int.from_bytes(receive(connection, 16)[:4], "big"))


def connect(port: str, is_raw: bool = False, is_narrow: bool = True) -> socket.socket:
    connection = socket.socket()
    connection.settimeout(120)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    if is_narrow:  # on loopback the kernel would otherwise take megabytes
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8192)
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 16384)
    connection.connect(getattr(options, port))
    if is_raw:
        return connection
    if context:
        connection = context.wrap_socket(connection, server_hostname=options.http[0])
    if port == "native":
        connection.sendall(frame(HELLO, 1, 1, 1, None, 0, None, 0, "", ""))
        receive_frame(connection)
    elif port == "zookeeper":
        connection.sendall(sized(struct.pack(">iqiq", 0, 0, 600_000, 0) + sized(bytes(16))))
    return connection


def call(method: str, target: str, body: bytes | None = None) -> tuple[bytes, str]:
    with contextlib.closing(http.client.HTTPConnection(*options.http)) as client:
        client.sock = connect("http", is_narrow=False)
        client.request(method, target, body)
        response = client.getresponse()
        text = response.read()
        assert response.status < 300, (target, text)
        return text, response.getheader("X-Consul-Index", "")


def metrics() -> dict[str, float]:
    lines = call("GET", "/metrics")[0].decode().splitlines()
    return {line.split()[0][6:]: float(line.split()[-1]) for line in lines if line[0] != "#"}


# ---- the kinds of connection ----

def change_node() -> None:
    with connect("zookeeper", is_narrow=False) as connection:
        connection.sendall(ZK_SET)
        for _ in range(2):
            receive(connection, int.from_bytes(receive(connection, 4), "big"))


def register(number: int = 0, service: str = "web") -> None:
    metadata = {f"k{i}": os.urandom(120).hex() for i in range(24)}
    record = {"address": "127.0.0.1", "port": 1 + number, "metadata": metadata}
    call("PUT", f"/v1/tree/services/{service}/i{number}?parents", json.dumps(record).encode())


@dataclasses.dataclass
class Kind:
    port: str
    request: bytes  # "@index" and "@number" are replaced
    change: Callable[[], None] | None = None
    is_raw: bool = False
    reads: int = 0  # the client reads, and must get so many bytes


ZK_GET = sized(struct.pack(">ii", 1, 4) + sized(b"/large") + b"\0")
ZK_SET = sized(struct.pack(">ii", 1, 5) + sized(b"/large") + sized(VALUE) + struct.pack(">i", -1))
DNS_QUERY = sized(struct.pack(">6H", 1, 0, 1, 0, 0, 0) + b"\3web\7service\5synod\0\0\20\0\1")[2:]
NATIVE_WATCH = frame(REQUEST, 1, WATCH, 0, 0, [1, "/large", 1, 2, 0])
SLOW_FILTER = "/v1/health/service/many?filter=Service.ID+matches+x"
BLOCKING_QUERY = format_request("GET", HEALTH + "?index=@index")

KINDS = {
    "idle": Kind("native", b""),
    "native-unread": Kind("native", native_get("/large") * 4),
    "native-partial": Kind("native", header(REQUEST, MIB) + VALUE),
    "native-watch": Kind("native", NATIVE_WATCH, change_node),
    "zookeeper-unread": Kind("zookeeper", ZK_GET * 4),
    "zookeeper-partial": Kind("zookeeper", ZK_SET[:-1]),
    "http-unread": Kind("http", format_request("GET", "/v1/tree/large") * 2),
    "http-catalog": Kind("http", format_request("GET", HEALTH) * 2),
    "http-partial": Kind("http", format_request("PUT", "/v1/tree/large", VALUE)[:-1]),
    "http-events": Kind("http", format_request("GET", "/v1/watch/large?data&from=@index"), change_node),
    "http-resolve": Kind("http", format_request("GET", "/v1/resolve/web")),
    "http-blocking": Kind("http", BLOCKING_QUERY, register),
    "http-waiting": Kind("http", format_request("GET", "/v1/kv/key-@number?index=@index")),
    "dns-unread": Kind("dns", DNS_QUERY * 100, is_raw=True),
    "peer-partial": Kind("peer", header(HELLO, 16 * MIB) + bytes(15 * MIB), is_raw=True),
    "tls-handshake": Kind("http", client_hello(), is_raw=True),
    "tls-partial": Kind("native", b"\x16\3\1\0\5\1\1\xff\xff\3", is_raw=True),
    "native-reading": Kind("native", NATIVE_WATCH, change_node, reads=len(VALUE)),
    "zookeeper-reading": Kind("zookeeper", ZK_GET, reads=len(VALUE)),
    "http-reading": Kind("http", BLOCKING_QUERY, register, reads=170_000),
    "events-reading": Kind("http", format_request("GET", "/v1/watch/large?data&from=@index"), change_node,
                           reads=len(VALUE)),
    "state-reading": Kind("http", format_request("GET", "/v1/watch/large?data&initial"), reads=len(VALUE)),
    "resolve-reading": Kind("http", format_request("GET", "/v1/resolve/web"), reads=170_000),
    "catalog-reading": Kind("http", format_request("GET", HEALTH), reads=170_000),
    "tree-reading": Kind("http", format_request("GET", "/v1/tree/large"), reads=len(VALUE)),
    "subtree-reading": Kind("http", format_request("GET", "/v1/tree/large?recurse&data"), reads=len(VALUE)),
    "kv-reading": Kind("http", format_request("GET", "/v1/kv/large"), reads=len(VALUE)),
    "filter-reading": Kind("http", format_request("GET", SLOW_FILTER), reads=100),
    "http-uploading": Kind("http", format_request("PUT", "/absent", VALUE), reads=100),
}

# ---- the load ----

WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)


@dataclasses.dataclass
class Client:
    kind: Kind
    connection: socket.socket
    unsent: memoryview
    received: int = 0
    used: float = dataclasses.field(default_factory=time.monotonic)

    def keep_alive(self) -> None:
        """The member closes an HTTP connection after 90 idle seconds, and opening all the others can take longer."""
        if self.kind.port != "http" or len(self.unsent) != len(self.kind.request) or time.monotonic() < self.used + 45:
            return
        self.connection.settimeout(120)
        self.connection.sendall(format_request("HEAD", "/livez"))
        receive_until(self.connection, b"\r\n\r\n")
        self.connection.setblocking(False)
        self.used = time.monotonic()

    def send(self) -> bool:
        """Return true when it has finished."""
        try:
            self.unsent = self.unsent[self.connection.send(self.unsent[:16384]):]
        except WOULD_BLOCK:
            pass
        except OSError:
            assert not self.kind.reads, "the member closed a connection that sends"
            return True
        return not self.unsent

    def receive(self) -> bool:
        with contextlib.suppress(*WOULD_BLOCK):
            chunk = self.connection.recv(65536)
            assert chunk, "the member closed a connection that reads"
            assert not chunk.startswith(b"HTTP/1.1 5"), chunk
            self.received += len(chunk)
        return self.received >= self.kind.reads


def pump(clients: list[Client], event: int, step: Callable[[Client], bool]) -> None:
    with selectors.DefaultSelector() as selector:
        for client in clients:
            selector.register(client.connection, event, client)
        while selector.get_map():
            ready = selector.select(120)
            assert ready, f"{len(selector.get_map())} clients are neither served nor closed"
            for key, _ in ready:
                if step(key.data):
                    selector.unregister(key.fileobj)


def open_clients(kinds: list[Kind]) -> list[Client]:
    register()
    index = call("GET", HEALTH)[1].encode()

    def open_one(number: int) -> Client:
        kind = kinds[number * len(kinds) // options.count]
        request = kind.request
        if b"@index" in request[:100]:
            request = request.replace(b"@index", index).replace(b"@number", b"%d" % number)
        client = Client(kind, connect(kind.port, kind.is_raw), memoryview(request))
        client.connection.setblocking(False)
        if kind.is_raw or request is not kind.request:
            client.send()
        return client

    clients: list[Client] = []
    with ThreadPoolExecutor(32) as pool:
        for first in range(0, options.count, 500):
            clients += pool.map(open_one, range(first, min(first + 500, options.count)))
            list(pool.map(Client.keep_alive, clients))
    return clients


@contextlib.contextmanager
def bystander() -> Iterator[list[float]]:
    """Make small requests meanwhile, and collect their durations."""
    done, durations = threading.Event(), [0.0]

    def run() -> None:
        while not done.wait(0.2):
            start = time.monotonic()
            connection.sendall(native_get("/small"))
            assert b"present" in receive_frame(connection)
            durations.append(time.monotonic() - start)

    with connect("native") as connection, ThreadPoolExecutor() as pool:
        future = pool.submit(run)
        try:
            yield durations
        finally:
            done.set()
        future.result()


def wait_for_use(limit: float, readers: Sequence[Client] = ()) -> None:
    def is_below() -> bool:
        for client in readers:  # a response may be longer than the required minimum
            client.receive()
        return metrics()["connection_memory_bytes"] < limit

    wait_until(lambda: is_below() or time.sleep(0.1),
               lambda: {name: value for name, value in metrics().items() if "memory" in name})


def peak_mib() -> int:
    with open(f"/proc/{options.pid}/status") as status:
        return int(status.read().split("VmHWM:")[1].split()[0]) // 1024


def closed_count() -> float:
    return metrics()["memory_closed_connections_total"]


def transfers_close_others(before: dict[str, float]) -> bool:
    """Stalled clients are closed only while another transfer waits."""
    call("PUT", "/v1/tree/other", bytes(MIB))
    assert len(call("GET", "/v1/tree/other")[0]) == MIB
    time.sleep(0.5)
    return closed_count() > before["memory_closed_connections_total"]


def load(names: str) -> None:
    kinds = [KINDS[name] for name in names.split("+")]
    before = metrics()
    clients = open_clients(kinds)
    opened = len(os.listdir(f"/proc/{options.pid}/fd")) - before["process_open_descriptors"]
    with bystander() as durations:
        pump([client for client in clients if client.unsent], selectors.EVENT_WRITE, Client.send)
        pump([client for client in clients if client.kind.request == NATIVE_WATCH], selectors.EVENT_READ,
             lambda client: client.receive() or client.received > 0)
        for change in [change for change in (register, change_node) if any(kind.change is change for kind in kinds)]:
            time.sleep(options.count / 5000)  # most HTTP requests should be waiting by now
            change()
        pump([client for client in clients if client.kind.reads], selectors.EVENT_READ, Client.receive)
        if options.resident:
            time.sleep(8)  # the member closes stalled connections, and serves the next ones
        elif any(kind.reads for kind in kinds):
            wait_for_use(MIB / 4, clients)  # open connections keep nothing of what they have sent
        else:
            wait_until(lambda: transfers_close_others(before), "stalled connections are closed")
    for client in clients:
        client.connection.close()
    wait_for_use(1)
    after = metrics()
    print(f"{names}: peak {peak_mib()} MiB, {before['process_resident_bytes'] / MIB:.0f} MiB before, "
          f"open {opened:.0f}, "
          f"closed {after['memory_closed_connections_total'] - before['memory_closed_connections_total']:.0f}, "
          f"slowest small read {max(durations) * 1000:.0f} ms", flush=True)


def hold_answers() -> None:
    """Responses that wait behind unread events count too, until the client is told to resend its requests."""
    def are_charged() -> bool:
        connection.sendall(native_get("/ordinary") * 10)
        return metrics()["memory_output_bytes"] > events + 5 * len(ORDINARY)

    with connect("native") as connection:
        connection.sendall(NATIVE_WATCH)
        receive_frame(connection)
        for _ in range(6):
            change_node()
        events = metrics()["memory_output_bytes"]
        wait_until(are_charged, "the responses are charged")
        wait_for_use(events + 5 * len(ORDINARY))
        frames = []
        while sum(len(body) > len(VALUE) for body in frames) < 6:
            frames.append(receive_frame(connection))
        assert any(body[2] == BUSY for body in frames) and not any(ORDINARY in body for body in frames)
    wait_for_use(1)


def send_large_hello() -> None:
    with tls_context("a").wrap_socket(connect("peer", is_raw=True), server_hostname=options.peer[0]) as connection:
        connection.sendall(header(HELLO, MIB) + bytes(4))
        assert b"size limit" in receive_frame(connection)


def hang_probes() -> None:
    """Checks whose targets accept and then hang wait for memory, and do not fail."""
    def add(number: int, port: int) -> None:
        check = {"kind": "http", "target": f"https://127.0.0.1:{port}/", "timeout_ms": 300_000}
        checks = [{**check, "id": f"c{i}"} for i in range(20)]
        record = {"address": "127.0.0.1", "port": 1 + number, "checks": checks}
        call("PUT", f"/v1/services/hanging/i{number}", json.dumps(record).encode())

    with contextlib.ExitStack() as stack:
        for number in range(options.count // 20):
            add(number, stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1])
        wait_until(lambda: time.sleep(1) or b"raise connection_memory_bytes" in call("GET", "/v1/status")[0])
        now = metrics()
        assert now["check_probe_failures_total"] == 0 and now["check_delay_seconds"] >= 5
        assert 0 < now["memory_probes_bytes"] < now["connection_memory_limit_bytes"]
    wait_until(lambda: time.sleep(0.5) or metrics()["check_probe_failures_total"] >= options.count // 20 * 20)
    wait_for_use(1)
    print(f"probes: peak {peak_mib()} MiB", flush=True)


def filter_catalog() -> None:
    """Queries whose unfiltered rows together exceed the budget do not wait for each other."""
    record = json.dumps({"address": "127.0.0.1", "port": 1})
    call("PUT", "/v1/tree/services/many", b"")
    for batch in range(21):
        puts = [{"op": "put", "path": f"/services/many/i{batch}-{i}", "data": record} for i in range(100)]
        call("POST", "/v1/txn", json.dumps({"then": puts}).encode())
    load("filter-reading")


def send(port: str, request: bytes) -> socket.socket:
    connection = connect(port, is_narrow=False)
    connection.sendall(request)
    return connection


def receive_until(connection: socket.socket, text: bytes) -> None:
    data = b""
    while text not in data:
        chunk = connection.recv(65536)
        assert chunk, data[:500]
        data += chunk


def make_ordinary_requests() -> None:
    """Read and watch 6 to 20 KB in each way that has its own check for memory."""
    index = call("GET", "/v1/kv/ordinary")[1]
    for target, text in [("/v1/tree/ordinary", ORDINARY), ("/v1/tree/ordinary?recurse&data", ORDINARY),
                         ("/v1/watch/ordinary?data&initial", ORDINARY),
                         (f"/v1/watch/ordinary?data&from={index}", ORDINARY),
                         ("/v1/health/service/few", b"k23"), ("/v1/resolve/few", b"k23"),
                         ("/v1/health/service/few?filter=Service.ID+matches+i", b"k23")]:
        with send("http", format_request("GET", target)) as connection:
            receive_until(connection, text)
    for port, request in [("native", native_get("/ordinary")),
                          ("native", frame(REQUEST, 1, WATCH, 0, 0, [1, "/ordinary", 1, 3, 0])),
                          ("native", frame(REQUEST, 1, WATCH, 0, 0, [1, "/ordinary", 1, 2, int(index)])),
                          ("zookeeper", sized(struct.pack(">ii", 1, 4) + sized(b"/ordinary") + b"\0"))]:
        with send(port, request) as connection:
            receive_until(connection, ORDINARY)


def serve_beside_idle_requests() -> None:
    """Blocking queries hold the memory.  They are not closed, and requests of any size are served."""
    index = call("GET", "/v1/kv/ordinary")[1]
    query = format_request("GET", f"/v1/kv/ordinary?index={index}", bytes(500_000))
    closed = closed_count()
    with contextlib.ExitStack() as stack:
        for _ in range(4):
            stack.enter_context(send("http", query))
        # A header never waits, so these take the total to any level.
        query = format_request("GET", f"/v1/kv/ordinary?index={index}&padding={'p' * 3500}")
        while (now := metrics())["connection_memory_bytes"] < 1.5 * now["connection_memory_limit_bytes"]:
            for _ in range(8):
                stack.enter_context(send("http", query))
        make_ordinary_requests()
        assert call("GET", "/v1/tree/large")[0].startswith(VALUE)
        assert closed_count() == closed
    wait_for_use(1)


def stall_alone() -> None:
    """Clients that have stopped keep their connections while no other transfer waits."""
    closed, request = closed_count(), KINDS["http-partial"].request
    with contextlib.ExitStack() as stack:
        stalled = []
        while (now := metrics())["connection_memory_bytes"] < now["connection_memory_limit_bytes"]:
            stalled.append(stack.enter_context(send("http", request)))
            wait_until(lambda: metrics()["memory_input_bytes"] > len(stalled) * len(VALUE))
        time.sleep(4)  # longer than a client may stall
        for connection in stalled:
            connection.sendall(b"v")
            receive_until(connection, b"200 OK")
    assert closed_count() == closed
    wait_for_use(1)


def queue_stalled_uploads() -> None:
    """The first bytes of waiting uploads do not keep the memory that the uploads need in order to start."""
    closed, request = closed_count(), KINDS["zookeeper-partial"].request[:50_000]
    with contextlib.ExitStack() as stack:
        for _ in range(options.count):
            stack.enter_context(send("zookeeper", request))
        wait_until(lambda: time.sleep(0.2) or closed_count() > closed + options.count / 2, "the queue is cut")
        call("PUT", "/v1/tree/other", VALUE)
    wait_for_use(1)


def transfer_slowly() -> None:
    """Clients that transfer slowly but steadily take turns, and all finish.  The others are served meanwhile."""
    durations = []

    def run(kind: Kind) -> None:
        with connect(kind.port) as connection:
            for start in range(0, len(kind.request), 16384):
                connection.sendall(kind.request[start:start + 16384])
                time.sleep(0.1)
            for _ in range(kind.reads // 16384):
                receive(connection, 16384)
                time.sleep(0.1)
            assert receive(connection, 12) != b"HTTP/1.1 503"

    def is_served_until_the_end() -> bool:
        start = time.monotonic()
        call("PUT", "/v1/kv/ordinary", ORDINARY + os.urandom(4).hex().encode())
        make_ordinary_requests()
        durations.append(time.monotonic() - start)
        time.sleep(0.7)
        return all(future.done() for future in futures)

    kinds = [KINDS["zookeeper-reading"], KINDS["tree-reading"], KINDS["http-uploading"]]
    closed = closed_count()
    with ThreadPoolExecutor(options.count) as pool:
        futures = [pool.submit(run, kinds[number % len(kinds)]) for number in range(options.count)]
        wait_until(is_served_until_the_end, "the slow clients finish")
    for future in futures:
        future.result()
    assert closed_count() == closed
    wait_for_use(1)
    print(f"slow-transfers: peak {peak_mib()} MiB, slowest round of 13 requests {max(durations):.2f} s", flush=True)


def share_user() -> None:
    """A user's event streams and blocking queries do not use the connection of its requests."""
    def write_passes_events() -> bool:
        mark = os.urandom(8).hex().encode()
        call("PUT", "/v1/tree/large", VALUE + mark)
        served = len(select.select(streams, [], [], 0)[0])
        with ThreadPoolExecutor(len(streams)) as pool:
            list(pool.map(lambda stream: receive_until(stream, mark), streams))
        return served < len(streams) * 0.8

    with contextlib.ExitStack() as stack:
        request = format_request("GET", "/v1/watch/large?data")
        streams = [stack.enter_context(send("http", request)) for _ in range(options.count)]
        for stream in streams:
            receive_until(stream, b"\r\n\r\n")
        wait_until(write_passes_events, "a write is answered before its events are delivered", 60)
        clients = wait_until(lambda: metrics().get("member_clients"))
        index = call("GET", "/v1/kv/large")[1]
        queries = [stack.enter_context(send("http", format_request("GET", f"/v1/kv/q{i}?raw&index={index}")))
                   for i in range(8)]
        wait_until(lambda: metrics().get("member_clients", 0) > clients, "blocking queries get a connection")
        for number, query in enumerate(queries):
            time.sleep(0.2)  # some wake before their watches have moved, and some after
            call("PUT", f"/v1/kv/q{number}", b"changed")
            receive_until(query, b"changed")


CASES = {"filters": filter_catalog, "slow-transfers": transfer_slowly, "shared-user": share_user,
         "idle-requests": serve_beside_idle_requests,
         "stalled-alone": stall_alone, "stalled-queue": queue_stalled_uploads,
         "probes": hang_probes, "held-answers": hold_answers, "large-hello": send_large_hello}


def main() -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    call("PUT", "/v1/tree/small", b"present")
    call("PUT", "/v1/tree/large", VALUE)
    call("PUT", "/v1/kv/large", VALUE)
    call("PUT", "/v1/kv/ordinary", ORDINARY)
    for number in range(2):
        register(number, "few")
    for number in range(30):
        register(number)
    for names in options.kinds:
        if names in CASES:
            CASES[names]()
        else:
            load(names)
    now = metrics()
    print("at the end:", ", ".join(f"{part} {now[f'memory_{part}_bytes'] / MIB:.0f} MiB" for part in CACHES))
    assert now["memory_node_cache_bytes"] > 0
    if context:
        wait_until(lambda: 0 < metrics()["memory_tls_state_bytes"] < MIB / 2, "only open TLS connections count")
    assert not options.resident or peak_mib() < options.resident


main()
