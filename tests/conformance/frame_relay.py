"""A relay between a client and the members that damages frames."""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import ssl
import struct
from typing import AsyncIterator, Callable

from cluster import Cluster
from hosts import ENSEMBLE_HOST
from relays import Relay

HELLO = 1
_HEADER_SIZE = 16

_xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
_xxh3.argtypes, _xxh3.restype = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64], ctypes.c_uint64


def frame(kind: int, body: bytes, length: int | None = None, magic: int = 0x5359) -> bytes:
    """Return a frame with a correct checksum."""
    header = struct.pack(">IHBBI", len(body) if length is None else length, magic, 1, kind, 0)
    return header + struct.pack(">I", _xxh3(body, len(body), _xxh3(header, len(header), 0)) & 0xFFFFFFFF) + body


async def read_frames(reader: asyncio.StreamReader) -> AsyncIterator[tuple[int, bytes]]:
    """Yield the type and the body of each frame, until the connection ends."""
    with contextlib.suppress(OSError, asyncio.IncompleteReadError):
        while True:
            header = await reader.readexactly(_HEADER_SIZE)
            yield header[7], await reader.readexactly(int.from_bytes(header[:4], "big"))


class FrameRelay(Relay):
    """Ends TLS with a member's certificate, and connects as USER."""

    def __init__(self, ensemble: Cluster, user: str = "app") -> None:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(ensemble.pki("a", "a.crt"), ensemble.pki("a", "a.key"))
        target_tls = ssl.create_default_context(cafile=ensemble.authority)
        target_tls.load_cert_chain(ensemble.pki(user, f"{user}.crt"), ensemble.pki(user, f"{user}.key"))
        super().__init__(*ensemble.endpoints.split(","), host=ENSEMBLE_HOST, tls=tls, target_tls=target_tls)
        self.pending: tuple[bytes, Callable[[int, bytes], bytes]] | None = None

    def replace_once(self, marker: bytes, replacement: Callable[[int, bytes], bytes]) -> None:
        """Send replacement(type, body) instead of the members' next frame that contains MARKER."""
        self.pending = marker, replacement

    def go_down_at(self, marker: bytes) -> None:
        """Begin an outage instead of sending the members' next frame that contains MARKER."""
        self.replace_once(marker, lambda *_: self._go_down() or b"")

    async def _copy_responses(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            async for kind, body in read_frames(reader):
                encode = frame
                if self.pending is not None and self.pending[0] in body:
                    encode, self.pending = self.pending[1], None
                data = encode(kind, body)
                if writer in self._writers:
                    writer.write(data)
