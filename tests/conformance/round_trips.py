"""A relay that allows a client only a given list of round trips, so that counting them needs no clock."""

from __future__ import annotations

import asyncio
import contextlib
import io
import socket
import struct
from typing import Iterator, NamedTuple

from cluster import Cluster
from frame_relay import HELLO, FrameRelay, frame, read_frames

_FRAMES = {HELLO: "HELLO", 3: "PING", 4: "PONG", 12: "KEEPALIVE"}
_WRITES = {10: "CREATE", 11: "SET", 12: "PUT", 13: "DELETE", 14: "TXN", 16: "ACQUIRE", 17: "RELEASE",
           20: "SESSION_OPEN", 23: "LEASE_GRANT", 26: "REGISTER"}
_OPERATIONS = {**_WRITES, 1: "GET", 31: "MEMBERS", 40: "WATCH", 41: "UNWATCH"}


def read_head(body: io.BytesIO) -> int:
    """Read an integer, or the length of a short array or string."""
    tag = body.read(1)[0]
    if width := {0xCC: 1, 0xCD: 2, 0xCE: 4, 0xCF: 8, 0xD9: 1}.get(tag):
        return int.from_bytes(body.read(width), "big")
    return tag if tag < 0x80 else tag & (0x0F if tag < 0xA0 else 0x1F)


def name_of(kind: int, body: bytes) -> str:
    """Return the name of a client's frame or operation.  That of WATCH is followed by its path."""
    if kind in _FRAMES:
        return _FRAMES[kind]
    fields = io.BytesIO(body)
    _count, _xid, operation, _a, _b, _arguments = (read_head(fields) for _ in range(6))
    name = _OPERATIONS.get(operation, f"operation {operation}")
    if name != "WATCH":
        return name
    read_head(fields)
    return f"WATCH {fields.read(read_head(fields)).decode()}"


def _packets_from(peer: asyncio.StreamWriter) -> int:
    """Return tcpi_data_segs_in of <linux/tcp.h>, which counts the received packets that have data."""
    info = peer.get_extra_info("socket").getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 156)
    return struct.unpack_from("I", info, 152)[0]


class _Held(NamedTuple):
    name: str
    frame: bytes
    member: asyncio.StreamWriter


class RoundTripRelay(FrameRelay):
    """`sent` names all frames of the client.

    A client that gets no response connects again, and the relay then holds nothing back: see `has_reconnected`."""

    def __init__(self, ensemble: Cluster) -> None:
        super().__init__(ensemble)
        self.sent: list[str] = []
        self._held: list[_Held] = []
        self._allowed: list[list[str]] | None = None
        self.connections = 0
        self.handshake_packets = 0  # of the member, before the first request

    @property
    def has_reconnected(self) -> bool:
        return self.connections > 1

    @property
    def packets(self) -> tuple[int, int]:
        """Those of the client and of the member, from HELLO on."""
        return _packets_from(self._client) - self._before[0], _packets_from(self._member) - self._before[1]

    @property
    def writes(self) -> list[str]:
        """The requests that the ensemble has to replicate."""
        return [name for name in self.sent if name in _WRITES.values()]

    @contextlib.contextmanager
    def allowing(self, *round_trips: list[str]) -> Iterator[None]:
        """Pass on the waiting frames only once for each round trip: when those that it names have all arrived."""
        self._call(lambda: self._allow(list(round_trips)))
        yield
        self._call(lambda: self._allow(None))

    def _allow(self, round_trips: list[list[str]] | None) -> None:
        self._allowed = round_trips
        self._forward()

    def _forward(self) -> None:
        if self._allowed and set(self._allowed[0]) <= {held.name for held in self._held}:
            self._allowed.pop(0)
        elif self._allowed is not None and not self.has_reconnected:
            return
        frames, self._held = self._held, []
        for member in {held.member for held in frames if not held.member.is_closing()}:
            member.write(b"".join(held.frame for held in frames if held.member is member))

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections += 1
        self._client = writer
        await super()._serve(reader, writer)

    async def _copy_requests(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            async for kind, body in read_frames(reader):
                if kind == HELLO:
                    self._member = writer
                    self._before = _packets_from(self._client) - 1, _packets_from(writer)
                elif kind not in _FRAMES and not self.handshake_packets:
                    self.handshake_packets = self.packets[1]
                self.sent.append(name_of(kind, body))
                self._held.append(_Held(self.sent[-1], frame(kind, body), writer))
                self._loop.call_soon(self._forward)  # after the other frames that have arrived with it
