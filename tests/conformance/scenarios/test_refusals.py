"""Writes that a member refuses before they reach the log.  Such a refusal says nothing about an earlier copy."""

import asyncio
import contextlib
import io
import struct

import pytest
import synod
from cluster import Cluster
from frame_relay import FrameRelay, frame, read_frames
from harness import STEADY
from program import Program, until
from protocol import Remote, fails
from round_trips import read_head
from steps import await_contenders

ENSEMBLE = {"settings": STEADY}
REQUEST, RESPONSE = 10, 11
PUT, DELETE, RELEASE = 12, 13, 17  # a filler is a DELETE


class RefusingRelay(FrameRelay):
    """Answers the operations in `refusals` itself, with that error and revision 0.  It drops those with the error 0."""

    def __init__(self, ensemble: Cluster) -> None:
        super().__init__(ensemble)
        self.refusals: dict[int, int] = {}
        self.refused = 0
        self.is_mute = False  # it drops the members' responses
        self._clients: dict[asyncio.StreamReader, asyncio.StreamWriter] = {}

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._clients[reader] = writer
        await super()._serve(reader, writer)

    async def _copy_requests(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            async for kind, body in read_frames(reader):
                fields = io.BytesIO(body)
                _count, xid, operation = (read_head(fields) for _ in range(3)) if kind == REQUEST else (0, 0, 0)
                if (error := self.refusals.get(operation)) is None:
                    writer.write(frame(kind, body))
                    continue
                self.refused += 1
                if error:
                    response = struct.pack(">BBQBBBB", 0x95, 0xCF, xid, error, 0, 0, 0xC0)
                    self._clients[reader].write(frame(RESPONSE, response))

    async def _copy_responses(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            async for kind, body in read_frames(reader):
                if not (self.is_mute and kind == RESPONSE):
                    writer.write(frame(kind, body))


def connect(program: Program, ensemble: Cluster) -> tuple[RefusingRelay, Remote]:
    relay = RefusingRelay(ensemble)
    program.cleanup.enter_context(relay)
    program.cleanup.enter_context(ensemble.dropping(ensemble.members, [program.host]))  # only the relay is reachable
    client = program.connect(endpoints=relay.address)
    client.put(path=program.path, data="old")
    return relay, client


@pytest.mark.parametrize("is_applied", [True, False])
def test_a_resent_write_that_is_refused_has_the_outcome_of_its_first_copy(
        program: Program, ensemble: Cluster, is_applied: bool) -> None:
    relay, client = connect(program, ensemble)
    relay.is_mute, relay.refusals = is_applied, {} if is_applied else {PUT: 0}
    call = client.start("put", path=program.path, data="new")
    until(lambda: relay.refused or ensemble.admin.get(program.path).data == b"new", "the first copy has arrived")
    with relay.down():
        relay.is_mute, relay.refusals = False, {PUT: synod.Unsupported.code}
    if is_applied:
        written = call.result()
        assert (written["revision"], written["version"]) == (ensemble.admin.stat(program.path).stat.modified, 1)
    else:
        with fails(synod.Unsupported):
            call.result()
    relay.refusals = {}
    assert client.put(path=program.path)["version"] == 1 + is_applied


def test_a_full_journal_is_reported_at_once(program: Program, ensemble: Cluster) -> None:
    relay, client = connect(program, ensemble)
    relay.refusals = dict.fromkeys([PUT, DELETE], synod.NoSpace.code)
    with fails(synod.NoSpace):
        client.put(path=program.path, data="new")
    assert client.get(path=program.path)["data"] == "old"
    relay.refusals = {}
    assert client.put(path=program.path)["version"] == 1


def test_a_release_outlasts_a_full_journal(program: Program, ensemble: Cluster) -> None:
    relay, client = connect(program, ensemble)
    lock = client.lock(path=program.path + "/lock")
    relay.refusals = dict.fromkeys([RELEASE, DELETE], synod.NoSpace.code)
    lock.start("close")
    until(lambda: relay.refused > 2, "the client repeats a write")
    relay.refusals = {}
    await_contenders(ensemble, program.path + "/lock", 0)
