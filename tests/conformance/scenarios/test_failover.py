"""The rules by which a client leaves its member: "Failover" in docs/internals/protocol.md.

A pause of the machine rightly makes a client report an outage or lose a lock, so such steps are repeated."""

import asyncio
import contextlib
import itertools

import pytest

import synod
from cluster import Cluster
from harness import STEADY
from hosts import ENSEMBLE_HOST
from program import Program, until
from protocol import Failure, Remote
from relays import Relay
from steps import changes

ENSEMBLE = {"is_hidden": True, "settings": STEADY}

DEFAULT_SESSION = 10


class Paths(Relay):
    """A balancer that can hold back the requests of single connections, which it numbers from 0."""

    def __init__(self, program: Program, ensemble: Cluster) -> None:
        super().__init__(*ensemble.endpoints.split(","), host=ENSEMBLE_HOST)
        self.count = 0
        self.held = range(0)
        self.closed: set[int] = set()  # by the client
        program.cleanup.enter_context(self)

    async def _copy_requests(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        number, self.count = self.count, self.count + 1
        data = b""
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while not reader.at_eof():
                with contextlib.suppress(asyncio.TimeoutError):
                    data += await asyncio.wait_for(reader.read(self.CHUNK_BYTES), 0.05 if data else None)
                if number not in self.held:
                    writer.write(data)
                    data = b""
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
