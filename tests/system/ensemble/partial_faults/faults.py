"""The table of partial faults.  Each is a context manager that injects its fault and verifies the effect."""
import contextlib
import itertools
import os
import re
import shutil
import signal
import socket
import threading
import time
from pathlib import Path
from typing import Callable, ContextManager, Iterator, NamedTuple

import web
from testbed import HTTP, IS_BENCHMARK, Member, Testbed

MIB = 1 << 20


@contextlib.contextmanager
def slow_transfers(testbed: Testbed, count: int, start: bytes,
                   finish: Callable[[socket.socket], None]) -> Iterator[None]:
    """Repeat a transfer on COUNT connections, which together need more than the member's memory budget."""
    context, address = web.tls_context("faulty"), testbed.target.address
    one_at_a_time = threading.Lock()  # or the starts would be a flood

    def repeat() -> None:
        while True:
            # The member may close these connections.
            with contextlib.suppress(OSError), context.wrap_socket(socket.socket(), server_hostname=address) as link:
                for option in socket.SO_RCVBUF, socket.SO_SNDBUF:
                    link.setsockopt(socket.SOL_SOCKET, option, 65536)
                with one_at_a_time:
                    link.connect((address, HTTP))
                    time.sleep(2 / count)
                    link.sendall(start)
                finish(link)
            time.sleep(15)

    with testbed.faulty_client.entered():
        for _ in range(count):
            testbed.background("the slow client", repeat)
    testbed.wait(lambda: "applying backpressure" in testbed.target.log.read_text(), "the memory budget is exhausted")
    yield


def slow_reader(testbed: Testbed) -> ContextManager[None]:
    def download(link: socket.socket) -> None:
        with link.makefile("rb") as response:
            while response.read(140_000):
                time.sleep(0.5)

    for number in range(8):
        testbed.admin.ok("PUT", f"/v1/kv/load/{number}", bytes(MIB))
    request = web.format_request("GET", "/v1/kv/load/?recurse", headers=["Connection: close"])
    return slow_transfers(testbed, 10, request, download)


def slow_writer(testbed: Testbed) -> ContextManager[None]:
    request, start, step = web.format_request("POST", "/v1/txn", b"{}".ljust(4_000_000)), 2_200_000, 80_000

    def upload(link: socket.socket) -> None:
        for offset in range(start, len(request), step):
            time.sleep(1)
            link.sendall(request[offset:offset + step])
        link.recv(1)

    return slow_transfers(testbed, 40, request[:start], upload)


@contextlib.contextmanager
def flooding_client(testbed: Testbed) -> Iterator[None]:
    """In the benchmark the flood saturates the CPUs.  Tests share those, so there it saturates slow peer links."""
    for member in [] if IS_BENCHMARK else testbed.members:
        member.run(*"tc qdisc add dev eth0 root handle 1: htb".split())
        for number, peer in enumerate(testbed.members, 1):
            member.run(*f"tc class add dev eth0 parent 1: classid 1:{number} htb rate 30mbit burst 64k".split())
            member.run(*f"tc filter add dev eth0 parent 1: u32 match ip dst {peer.address} flowid 1:{number}".split())
    testbed.faulty_client.set_firewall(f"ip saddr != {testbed.target.address} drop")  # it must not move
    size, count = ("256", "2000") if IS_BENCHMARK else ("16000", "600")
    flood = testbed.faulty_client.spawn(*testbed.command(
        "faulty", testbed.target, "--timeout", "600", "bench", "write", "--prefix", "/load/flood",
        "--nodes", "10", "--size", size, "--outstanding", count, "--seconds", "600"))

    def is_backlogged() -> bool:
        assert flood.poll() is None, "the flood has ended"
        return testbed.target.admin.metric("synod_member_pending") > 100

    testbed.wait(is_backlogged, "the flood has built a backlog")
    yield
    testbed.wait(is_backlogged, "the flood still has a backlog")


def is_stopped(member: Member) -> bool:
    return "State:\tT" in Path(f"/proc/{member.process.pid}/status").read_text()


@contextlib.contextmanager
def frozen(testbed: Testbed) -> Iterator[None]:
    testbed.target.process.send_signal(signal.SIGSTOP)
    testbed.wait(lambda: is_stopped(testbed.target), "the member is frozen")
    yield
    assert is_stopped(testbed.target)


@contextlib.contextmanager
def emptied(testbed: Testbed) -> Iterator[None]:
    member = testbed.target
    member.process.kill()
    member.process.wait()
    shutil.rmtree(member.name)
    member.launch()
    testbed.wait(lambda: "refuse" in member.readiness(), "the others refuse the empty member")
    yield
    assert "not ready" in member.readiness()


def corrupt_memory(member: Member, value: bytes) -> None:
    """Change every copy of VALUE in the member's private memory."""
    process = Path(f"/proc/{member.process.pid}")
    with (process / "mem").open("r+b", buffering=0) as memory:
        for region in re.findall(r"^(\w+)-(\w+) rw-p", (process / "maps").read_text(), re.M):
            start, end = (int(address, 16) for address in region)
            with contextlib.suppress(OSError):  # it has been unmapped
                for match in re.finditer(value, os.pread(memory.fileno(), end - start, start)):
                    os.pwrite(memory.fileno(), b"?", start + match.start())


@contextlib.contextmanager
def diverged(testbed: Testbed) -> Iterator[None]:
    value = "#a value that one member will get wrong"
    testbed.admin.ok("PUT", "/v1/tree/load/value", value)
    testbed.synchronize()
    corrupt_memory(testbed.target, value.encode())
    testbed.admin.ok("POST", "/v1/txn", {"if": [{"path": "/load/value", "data": value}],
                                         "then": [{"op": "put", "path": "/load/value", "data": "right"}]})
    testbed.wait(lambda: "mismatch with a majority" in testbed.target.log.read_text(), "the member has diverged")
    yield
    assert testbed.target.process.poll() is not None, "the diverged member still runs"
    for member in testbed.others:
        assert member.admin.ok("GET", "/v1/tree/load/value") == b"right"


@contextlib.contextmanager
def short_of_cpu(testbed: Testbed) -> Iterator[None]:
    """The member runs for 20 ms at a time, as under a CPU quota.  Its pauses grow from 0.1 to 2 s, so that the other
    members' adaptive timeouts can follow them."""
    member, pauses = testbed.target, []

    def throttle() -> None:
        for number in itertools.count():
            member.process.send_signal(signal.SIGSTOP)
            time.sleep(min(0.1 * 1.25 ** number, 2))
            pauses.append(is_stopped(member))
            member.process.send_signal(signal.SIGCONT)
            time.sleep(0.02)

    testbed.background("the throttle", throttle)
    testbed.wait(lambda: sum(pauses) > 10, "the member is throttled")
    yield
    assert member.process.poll() is None, "the slow member has exited"


@contextlib.contextmanager
def one_way(testbed: Testbed, senders: list[Member], receivers: list[Member]) -> Iterator[None]:
    """Drop the packets from SENDERS to RECEIVERS.  Clients still reach every member."""
    for receiver in receivers:
        receiver.set_firewall(f"ip saddr {{ {','.join(sender.address for sender in senders)} }} counter drop")
    for receiver in receivers:
        testbed.wait(lambda: "packets 0 " not in receiver.run("nft", "list ruleset"), "packets are dropped")
    yield
    assert "not ready" in testbed.target.readiness(), "the member still has a leader"


class Row(NamedTuple):
    fault: str
    role: str  # of the faulty member, or of the member that the faulty client uses
    inject: Callable[[Testbed], ContextManager[None]]
    is_member_fault: bool

    def __str__(self) -> str:
        return f"{self.fault}, {self.role}"


BOTH = ("leader", "follower")
TABLE = [Row(fault, role, inject, is_member_fault) for fault, roles, inject, is_member_fault in (
    ("slow reader", ["leader"], slow_reader, False),
    ("slow writer", ["follower"], slow_writer, False),
    ("flooding client", BOTH, flooding_client, False),
    ("frozen", BOTH, frozen, True),
    ("emptied", ["leader"], emptied, True),
    ("diverged", BOTH, diverged, True),
    ("short of CPU", BOTH, short_of_cpu, True),
    ("cannot send", BOTH, lambda testbed: one_way(testbed, [testbed.target], testbed.others), True),
    ("cannot receive", BOTH, lambda testbed: one_way(testbed, testbed.others, [testbed.target]), True),
) for role in roles]
