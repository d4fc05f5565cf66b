"""Endpoints that stand between a client and the members: a TCP balancer, and a relay that damages frames."""

from __future__ import annotations

import asyncio
import contextlib
import ctypes
import itertools
import ssl
import struct
import threading
from typing import AsyncIterator, Callable, Iterator

from cluster import PORT, Cluster
from hosts import ENSEMBLE_HOST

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


class Balancer:
    """Passes each connection to the next member.  A `with` block runs it at `endpoint`."""

    _server_tls: ssl.SSLContext | None = None
    _client_tls: ssl.SSLContext | None = None

    def __init__(self, ensemble: Cluster) -> None:
        self._addresses = itertools.cycle(host.address for host in ensemble.hosts.values())
        self._writers: list[asyncio.StreamWriter] = []
        self.is_down = False  # it closes new connections
        self._is_listening = threading.Event()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._run()), daemon=True)

    def __enter__(self) -> Balancer:
        self._thread.start()
        self._is_listening.wait()
        return self

    def __exit__(self, *_: object) -> None:
        self._loop.call_soon_threadsafe(self._stop.set)
        self._thread.join()

    @contextlib.contextmanager
    def down(self) -> Iterator[None]:
        """Close all connections, and accept none during the block."""
        self._call(self._go_down)
        yield
        self.is_down = False

    def _call(self, action: Callable[[], None]) -> None:
        """Run ACTION on the relay's thread, and wait for it."""
        async def run() -> None:
            action()
        asyncio.run_coroutine_threadsafe(run(), self._loop).result()

    def _go_down(self) -> None:
        self.is_down = True
        while self._writers:
            with contextlib.suppress(AttributeError):  # Python 3.11 raises it for a closed TLS transport
                self._writers.pop().transport.abort()

    async def _run(self) -> None:
        self._loop, self._stop = asyncio.get_running_loop(), asyncio.Event()
        async with await asyncio.start_server(self._serve, ENSEMBLE_HOST, 0, ssl=self._server_tls) as server:
            self.endpoint = f"{ENSEMBLE_HOST}:{server.sockets[0].getsockname()[1]}"
            self._is_listening.set()
            await self._stop.wait()
            self._go_down()

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._writers.append(writer)
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            if self.is_down:
                return
            member_reader, member_writer = await asyncio.open_connection(next(self._addresses), PORT,
                                                                         ssl=self._client_tls)
            self._writers.append(member_writer)
            await asyncio.gather(self._copy(reader, member_writer), self._respond(member_reader, writer))

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                writer.write(data)

    async def _respond(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await self._copy(reader, writer)


class FrameRelay(Balancer):
    """Ends TLS with a member's certificate, and connects as USER."""

    def __init__(self, ensemble: Cluster, user: str = "app") -> None:
        super().__init__(ensemble)
        self._server_tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._server_tls.load_cert_chain(ensemble.pki("a", "a.crt"), ensemble.pki("a", "a.key"))
        self._client_tls = ssl.create_default_context(cafile=ensemble.authority)
        self._client_tls.load_cert_chain(ensemble.pki(user, f"{user}.crt"), ensemble.pki(user, f"{user}.key"))
        self.has_lock_watch = False  # the latest member knows the watch flag LOCKS
        self.pending: tuple[bytes, Callable[[int, bytes], bytes]] | None = None

    def replace_once(self, marker: bytes, replacement: Callable[[int, bytes], bytes]) -> None:
        """Send replacement(type, body) instead of the members' next frame that contains MARKER."""
        self.pending = marker, replacement

    def go_down_at(self, marker: bytes) -> None:
        """Begin an outage instead of sending the members' next frame that contains MARKER."""
        self.replace_once(marker, lambda *_: self._go_down() or b"")

    async def _respond(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            async for kind, body in read_frames(reader):
                if kind == HELLO:
                    self.has_lock_watch = body[-2] >= 5  # its feature level
                encode = frame
                if self.pending is not None and self.pending[0] in body:
                    encode, self.pending = self.pending[1], None
                data = encode(kind, body)
                if writer in self._writers:
                    writer.write(data)
