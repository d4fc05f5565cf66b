"""The rules by which a client leaves its member: "Failover" in docs/internals/protocol.md.

A pause of the machine rightly makes a client report an outage or lose a lock, so such steps are repeated."""

import asyncio
import contextlib
import itertools
import shutil
import time
from typing import Iterator

import pytest

import synod
from cluster import Cluster
from harness import STEADY
from hosts import ENSEMBLE_HOST, Host
from program import Program, until
from protocol import Failure, Remote
from relays import Relay
from steps import changes, throughout

ENSEMBLE = {"is_hidden": True, "settings": STEADY}

DEFAULT_SESSION = 10
FULL_DELAY = 1.5  # until a client with a long session dials, unless a request is waiting


class Paths(Relay):
    """A balancer that can hold back the requests of single connections, which it numbers from 0."""

    def __init__(self, program: Program, ensemble: Cluster) -> None:
        super().__init__(*ensemble.endpoints.split(","), host=ENSEMBLE_HOST)
        self.count = 0
        self.held = range(0)
        self.closed: set[int] = set()  # by the client
        self.latency = 0.0
        self.held_at: list[float] = []  # when requests were held back
        self.dialed_at: list[float] = []
        program.cleanup.enter_context(self)

    def silence(self) -> None:
        """Hold back the requests of the present connections."""
        self.held_at, self.dialed_at, self.held = [], [], range(self.count)

    def await_dial(self) -> float:
        """Return how long the client has waited for the silent member."""
        until(lambda: self.held_at and self.dialed_at, "the client dials again")
        return self.dialed_at[0] - self.held_at[0]

    async def _copy_requests(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        number, self.count = self.count, self.count + 1
        self.dialed_at.append(time.monotonic())
        data = b""
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while not reader.at_eof():
                with contextlib.suppress(asyncio.TimeoutError):
                    data += await asyncio.wait_for(reader.read(self.CHUNK_BYTES), 0.05 if data else None)
                if number not in self.held:
                    await asyncio.sleep(self.latency)
                    writer.write(data)
                    data = b""
                elif data:
                    self.held_at.append(time.monotonic())
        self.closed.add(number)


def has_reported_an_outage(notifications: Remote) -> bool:
    try:
        while notifications.next(timeout=0.5)["event"] != "disconnected":
            pass
    except Failure as failure:
        assert failure.is_one_of(synod.Timeout), failure
        return False
    return True


def test_a_silent_member_is_replaced(program: Program, ensemble: Cluster) -> None:
    paths = Paths(program, ensemble)
    client = program.connect(endpoints=paths.address)
    lock = client.lock(path=program.path + "/lock")
    paths.held = range(paths.count)
    client.put(path=program.path)
    lock.has(active=True)


def test_a_waiting_request_moves_unnoticed_after_the_time_of_an_election(program: Program,
                                                                         ensemble: Cluster) -> None:
    attempts = itertools.count()

    def moves_unnoticed() -> bool:
        paths, path = Paths(program, ensemble), f"{program.path}/{next(attempts)}"
        client = program.connect(endpoints=paths.address)
        lock, candidate = client.lock(path=path + "/lock"), client.campaign(path=path + "/election")
        followers = [client, client.resolve(service=program.name), client.cache(path=path)]
        candidate.until(active=True)
        notifications = client.notifications()
        for _ in throughout(FULL_DELAY):
            client.get(path=path)
        paths.silence()
        paths.latency = 0.05  # so that the checks below see each step of the move
        client.start("get", path=path, timeout=2)  # a near deadline keeps a busy machine from prolonging the delay
        write, is_active = client.start("put", path=path + "/value"), True
        while not write.is_done():
            is_active &= all(follower.state()["active"] for follower in followers)
            time.sleep(0.02)
        assert write.result()["version"] == 0
        lock.has(active=True)
        candidate.has(active=True, terms=1)
        is_unnoticed = is_active and not has_reported_an_outage(notifications)
        client.close()
        return is_unnoticed and 0.35 < paths.await_dial() < FULL_DELAY - 0.3
    until(moves_unnoticed, "the client moves early, and reports nothing")


@pytest.mark.parametrize("case, least", [("keepalive", 1.15), ("new", 1.1), ("upload", 1.4), ("distant", 0.8)])
def test_other_waits_for_a_silent_member_are_longer(program: Program, ensemble: Cluster, case: str,
                                                    least: float) -> None:
    def waits() -> bool:
        paths = Paths(program, ensemble)
        paths.latency = 0.25 if case == "distant" else 0
        client = program.connect(DEFAULT_SESSION if case == "keepalive" else 300, endpoints=paths.address)
        for _ in throughout(0 if case == "new" else FULL_DELAY):
            client.put(path=program.path)
        paths.silence()
        if case != "keepalive":
            client.put(path=program.path, data="x" * (100_000 if case == "upload" else 1))
        waited = paths.await_dial()
        client.close()
        return waited > least
    until(waits, f"the client waits for {least} s")


@contextlib.contextmanager
def losing_packets(host: Host, percent: int) -> Iterator[None]:
    chains = (f"chain {hook} {{ type filter hook {hook} priority 0; numgen random mod 100 < {percent} drop; }};"
              for hook in ("prerouting", "postrouting"))
    host.check_output("nft", f"table ip loss {{ {' '.join(chains)} }}")
    try:
        yield
    finally:
        host.check_output("nft", "delete table ip loss")


def test_packet_loss_costs_a_writer_no_lock_or_term(program: Program) -> None:
    if shutil.which("nft") is None:
        pytest.skip("nftables is not installed")
    attempts = itertools.count()

    def keeps_both() -> bool:
        client, path = program.connect(DEFAULT_SESSION), f"{program.path}/{next(attempts)}"
        lock, candidate = client.lock(path=path + "/lock"), client.campaign(path=path + "/election")
        token = candidate.until(active=True)["token"]
        with losing_packets(program.host, 10):
            versions = [client.put(path=path + "/value")["version"] for _ in throughout(1.5 * DEFAULT_SESSION)]
        assert versions == list(range(len(versions)))
        return lock.state()["active"] and candidate.state()["token"] == token
    assert keeps_both() or keeps_both()


def test_a_pause_starts_a_quiet_dial_that_input_cancels(program: Program, ensemble: Cluster) -> None:
    def is_quiet() -> bool:
        paths = Paths(program, ensemble)
        client = program.connect(endpoints=paths.address)
        client.put(path=program.path)
        notifications, count = client.notifications(), paths.count
        paths.held = range(1000)
        read = client.start("get", path=program.path)
        until(lambda: paths.count > count, "the client dials again")
        paths.held = range(count, paths.count)
        read.result()
        until(lambda: paths.closed >= set(paths.held), "the client ends its attempt")
        return count - 1 not in paths.closed and not has_reported_an_outage(notifications)
    until(is_quiet, "the client keeps its connection, and reports nothing")


@pytest.mark.parametrize("size", [1, 100_000])
@pytest.mark.parametrize("due", ["request", "keepalive"])
def test_whole_events_excuse_no_late_answer(program: Program, ensemble: Cluster, due: str, size: int) -> None:
    attempts = itertools.count()

    def keeps_its_lock() -> bool:
        paths = Paths(program, ensemble)
        client = program.connect(DEFAULT_SESSION if due == "keepalive" else 300, endpoints=paths.address)
        lock = client.lock(path=f"{program.path}/lock-{next(attempts)}")
        client.cache(path=program.path)
        count = paths.count
        paths.held = range(count)
        read = client.start("get", path=program.path) if due == "request" else None
        until(lambda: ensemble.admin.put(program.path, "x" * size) and count - 1 in paths.closed,
              "the client leaves its member")
        if read is not None:
            read.result()
        client.put(path=program.path)
        return lock.state()["active"]
    until(keeps_its_lock, "the client leaves in time")


def test_a_member_without_a_leader_is_left(program: Program, ensemble: Cluster) -> None:
    watch = program.connect(endpoints=Paths(program, ensemble).address).watch(path=program.path, scope="node")
    with program.during(lambda: ensemble.partitioned(ensemble.members[0])):
        revision = ensemble.admin.put(program.path)
        assert changes(watch, 1)[0]["revision"] == revision


def test_an_idle_watcher_notices_a_silent_member(program: Program, ensemble: Cluster) -> None:
    paths = Paths(program, ensemble)
    program.connect(endpoints=paths.address).watch(path=program.path, scope="node")
    count = paths.count
    paths.held = range(count)
    until(lambda: count - 1 in paths.closed and paths.count > count, "the client leaves its member")
