"""Links that are slow, or that return in only one direction."""

import asyncio
import contextlib
import json

import pytest

from cluster import Cluster
from harness import STEADY
from hosts import ENSEMBLE_HOST
from program import Program, until
from protocol import Remote
from relays import Relay
from steps import session_of, throughout

HISTORY = 1000
ENSEMBLE = {"is_hidden": True, "settings": {**STEADY, "history_changes": HISTORY}}


class Link(Relay):
    """A relay whose faults differ between the directions."""

    CHUNK_BYTES = 8192

    def __init__(self, ensemble: Cluster) -> None:
        super().__init__(ensemble.members[0].endpoint, host=ENSEMBLE_HOST)
        self.bytes_per_second = float("inf")  # towards the client
        self.connections = 0
        self.muted = 0  # the member receives nothing on so many of the first connections

    async def _copy_requests(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        number = self.connections
        await self._copy(reader, writer, lambda data: data if number > self.muted else b"")

    async def _copy_responses(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while (data := await reader.read(self.CHUNK_BYTES)) and not writer.is_closing():
                await self._is_forwarding.wait()
                writer.write(data)
                await writer.drain()
                await asyncio.sleep(len(data) / self.bytes_per_second)


@pytest.mark.parametrize("size", [1, 20_000])
def test_events_do_not_end_the_search_for_another_member(program: Program, ensemble: Cluster, size: int) -> None:
    """After an outage, TCP can resume one direction of a connection many seconds before the other."""
    link = program.cleanup.enter_context(Link(ensemble))
    client = program.connect(endpoints=link.address)
    lock = client.lock(path=program.path + "/lock")
    client.watch(path=program.path, scope="node")
    link.is_down, link.muted = True, link.connections
    read = client.start("get", path=program.path)
    client.until(active=False)

    def send_event() -> bool:
        return bool(ensemble.admin.put(program.path, "x" * size))

    for _ in throughout(1.5):
        send_event()
        client.has(active=False)
    link.is_down = False
    until(lambda: send_event() and read.is_done(), "the client uses a new connection")
    read.result()
    lock.until(active=True)


def test_a_slow_download_finishes_on_its_connection(program: Program, ensemble: Cluster) -> None:
    link, value = program.cleanup.enter_context(Link(ensemble)), "x" * 1_000_000
    ensemble.admin.put(program.path, value)
    client = program.connect(endpoints=link.address)
    link.bytes_per_second = len(value) / 6

    def downloads_once() -> bool:
        """A pause of the machine rightly makes a client start again."""
        connections, watch = link.connections, client.watch(path=program.path, scope="node", initial=True)
        client.put(path=program.path + "/behind")
        is_complete = watch.next()["nodes"][0]["data"] == value
        assert is_complete
        watch.close()
        return link.connections == connections
    until(downloads_once, "the state is sent only once")


def trim_history(ensemble: Cluster) -> None:
    """Write until the first member has forgotten all earlier changes."""
    revision = ensemble.admin.put("/app/filler")
    for _ in range(3):
        ensemble.admin.transact([("put", f"/app/filler{n}", "") for n in range(HISTORY)])
    with ensemble.members[0].client(moves="off") as local:
        until(lambda: ensemble.admin.put("/app/filler")  # each write trims only a few chunks
              and local.history("/app", "local").oldest_revision > revision, "the history is trimmed")


@pytest.mark.parametrize("missed", ["changes", "state"])
@pytest.mark.parametrize("kind", ["cache", "resolver"])
def test_a_copy_is_current_only_once_it_has_what_it_missed(program: Program, ensemble: Cluster, kind: str,
                                                           missed: str) -> None:
    admin, service = ensemble.admin, f"/services/{program.name}"
    link = program.cleanup.enter_context(Link(ensemble))
    client = program.connect(endpoints=link.address)
    admin.set_brake(program.name, None)  # creates the service
    copy = client.cache(path=service) if kind == "cache" else client.resolve(service=program.name)
    names = [f"{number:02}" for number in range(10)]

    def content(of: Remote) -> list[str]:
        return of.get(path=service)["names"] if kind == "cache" else of.state()["instances"]

    copy.until(active=True)
    with link.down():
        copy.until(active=False)
        for name in names:
            record = json.dumps({"address": "127.0.0.1", "port": 80, "padding": "x" * 20_000})
            admin.put(f"{service}/{name}", record)
        if missed == "state":
            program.together(lambda: trim_history(ensemble))
        link.bytes_per_second = 100_000  # catching up takes 2 s
    copy.until(active=True, problem=0)
    assert content(copy) == names


@pytest.mark.parametrize("kind", ["cache", "resolver"])
def test_an_ended_session_hides_no_reconnection_from_a_copy(program: Program, ensemble: Cluster, kind: str) -> None:
    """The connection breaks with changes in flight, and the first attempt to connect succeeds."""
    admin, service = ensemble.admin, f"/services/{program.name}"
    link = program.cleanup.enter_context(Link(ensemble))
    client = program.connect(endpoints=link.address)
    admin.set_brake(program.name, None)  # creates the service
    copy = client.cache(path=service) if kind == "cache" else client.resolve(service=program.name)
    notifications, names = client.notifications(), [f"{number:02}" for number in range(10)]
    admin.end_session(session_of(client, program))
    while notifications.next()["event"] != "session_ended":
        pass
    client.get(path=service)
    copy.until(active=True)

    link.pause()
    for name in names:
        admin.put(f"{service}/{name}", json.dumps({"address": "127.0.0.1", "port": 80, "padding": "x" * 20_000}))
    connections, link.bytes_per_second = link.connections, 100_000  # catching up takes 2 s
    link.cut()
    link.resume()
    until(lambda: link.connections > connections, "the client reconnects")
    while notifications.next()["event"] != "disconnected":
        pass
    client.until(active=True)
    copy.until(active=True, problem=0)
    assert (copy.get(path=service)["names"] if kind == "cache" else copy.state()["instances"]) == names
