"""Sends packets beyond ZooKeeper's default limit to a member.

    large_packets.py CHECK ADDRESS LOG PID
"""

import contextlib
import os
import pathlib
import re
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import wire
from waiting import wait_until
from web import tls_context

MIB = 1 << 20
RESIDENT_MAX_MIB = 35 + 8 + 64 + 16 + 2 * 64 + 45  # the sizing in docs/internals/member.md, for few connections
CHECK, ADDRESS, LOG, PID = sys.argv[1:]
TLS = tls_context("admin") if os.environ.get("ENSEMBLE_PKI") else None


def connect(timeout_ms: int = 600_000, resume: wire.Client | None = None) -> wire.Client:
    return wire.Client(ADDRESS, timeout_ms, resume, TLS)


def expect_logged(text: str) -> None:
    wait_until(lambda: text in pathlib.Path(LOG).read_text(), f"'{text}' in the log")


def memory_mib(field: str) -> int:
    return int(re.findall(field + r":\s*(\d+)", pathlib.Path(f"/proc/{PID}/status").read_text())[0]) // 1024


def write_of(packet_size: int) -> wire.Request:
    return wire.set_data("/", bytes(packet_size - 8 - len(wire.set_data("/", b"").record)))


def expect_closed_by(client: wire.Client, request: wire.Request) -> None:
    with contextlib.suppress(wire.Closed):
        raise AssertionError(f"{request.text} got the code {client.call(request).error}")


def expect_packet_limit(size: int) -> None:
    with connect() as client:
        assert client.call(write_of(size)).error == wire.BAD_ARGUMENTS
        client.ok(wire.ping())
        expect_closed_by(client, write_of(size + 1))
    expect_logged(f"must be 0 to {size} bytes")


def writes_that_cannot_be_stored_fail_in_order(client: wire.Client) -> None:
    small = wire.set_data("/order", b"")
    client.ok(wire.create("/order"))
    large = [wire.create("/order/a", bytes(size)) for size in (MIB + 1, 2 * MIB - 1060, 2 * MIB, 9 * MIB)]
    large += [wire.multi(*[wire.set_data("/order", bytes(MIB))] * 3),
              wire.multi(wire.set_data("/order", bytes(MIB + 1))),
              wire.set_acl("/order", [(wire.ALL, "digest", "a" * 3 * MIB + ":b")]),
              wire.multi_read(*[wire.get_data("/" + "a" * 4000)] * 1000),
              wire.multi_read(*[wire.get_data("/zookeeper")] * 10001)]
    responses = client.pipeline([each for refused in large for each in (small, refused)] + [wire.exists("/order")])
    assert [response.error for response in responses[1::2]] == [wire.BAD_ARGUMENTS] * len(large), responses[1::2]
    assert [response.body.version for response in responses[:-1:2]] == list(range(1, len(large) + 1))
    assert (responses[-1].body.version, responses[-1].body.children) == (len(large), 0)
    expect_logged("create request: the data or message exceeds the size limit")
    expect_logged("create request: it is too large")


def a_multi_may_have_2_mib(client: wire.Client) -> None:
    client.ok(wire.multi(wire.create("/one", bytes(MIB)), wire.create("/two", bytes(MIB - 2000))))
    assert client.ok(wire.get_data("/one"))[0] == bytes(MIB)


def long_paths_are_restored() -> None:
    """2,048 of them exceed a native request."""
    paths = [f"/{number:04000}" for number in range(2600)]
    with connect() as client:
        client.ok(wire.set_watches(client.zxid, exist=paths))
        for path in paths[::433]:
            client.ok(wire.create(path, mode=wire.EPHEMERAL))
            assert client.take_events() == [(wire.CREATED, path)]
        client.ok(wire.close_session())


def all_missed_events_arrive() -> None:
    paths = [f"/{number:099}" for number in range(100_000)]
    with connect() as client:
        events = client.call(wire.set_watches(client.zxid, data=paths)).events
        assert events == [(wire.DELETED, path) for path in paths]


def too_large_a_result_closes_the_connection(client: wire.Client) -> None:
    expect_closed_by(client, wire.multi_read(*[wire.get_data("/one")] * 25))
    expect_logged("closed a ZooKeeper connection: the results are larger than 24 MiB")
    client = connect(resume=client)
    client.ok(wire.create("/many"))
    for first in range(0, 1500, 100):
        client.ok(wire.multi(*[wire.create(f"/many/{number:02000}") for number in range(first, first + 100)]))
    assert len(client.ok(wire.multi_read(*[wire.get_children("/many")] * 7))) == 7
    expect_closed_by(client, wire.multi_read(*[wire.get_children("/many")] * 9))  # its later pages exceed the limit


def requests() -> None:
    expect_packet_limit(10 * MIB)
    with connect() as client:
        writes_that_cannot_be_stored_fail_in_order(client)
        a_multi_may_have_2_mib(client)
        too_large_a_result_closes_the_connection(client)
    long_paths_are_restored()
    all_missed_events_arrive()
    with connect() as client:
        assert client.call(wire.auth(bytes(3 * MIB))).error == wire.AUTH_FAILED
    with connect() as client:
        assert client.call(wire.sasl(bytes(3 * MIB))).error == wire.AUTH_FAILED


def small_budget() -> None:
    expect_packet_limit(3 * MIB)


def stall(packet: bytes, clients: contextlib.ExitStack) -> None:
    """Return when the member has read all but the last byte, or has closed the connection."""
    client = clients.enter_context(connect())
    client.socket.settimeout(600)
    with contextlib.suppress(wire.Closed):
        client.write(packet)


def stand_by(name: str, size: int, stop: threading.Event) -> float:
    """Keep one connection and an ephemeral node, and write SIZE bytes at a time.  Return the longest delay."""
    slowest = 0.0
    with connect(10_000) as client:
        client.ok(wire.create(name, mode=wire.EPHEMERAL))
        while not stop.wait(0.5):
            start = time.monotonic()
            client.ok(wire.multi(*[wire.set_data(name, bytes(size // 2))] * 2))
            slowest = max(slowest, time.monotonic() - start)
        assert client.ok(wire.exists(name)).owner == client.session
    return slowest


def stalled() -> None:
    """A hundred clients stall in packets of 10 MiB, with the default budget of 64 MiB."""
    packet, stop = wire.pack_buffer(bytes(10 * MIB))[:-1], threading.Event()
    before = memory_mib("VmRSS")
    with contextlib.ExitStack() as clients, ThreadPoolExecutor(103) as pool:
        bystanders = [pool.submit(stand_by, f"/bystander-{size}", size, stop) for size in (100, 300_000, 1_900_000)]
        try:
            for future in [pool.submit(stall, packet, clients) for _ in range(100)]:
                future.result()
        finally:
            stop.set()
        print("slowest writes of bystanders, in s:", [round(future.result(), 2) for future in bystanders])
    print(f"peak {memory_mib('VmHWM')} MiB, {before} MiB before")
    assert memory_mib("VmHWM") < RESIDENT_MAX_MIB
    expect_logged("closed stalled connections")


{"requests": requests, "small-budget": small_budget, "stalled": stalled}[CHECK]()
