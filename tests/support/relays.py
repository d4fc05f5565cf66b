"""A TCP relay, with which a test balances, pauses, cuts, redirects or edits connections.

    with Relay("127.0.0.1:7400") as relay:   # on a thread of its own; start() runs it until the process ends
        connect(relay.address)
    await Relay("127.0.0.1:7400").listen()   # on the caller's event loop
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import itertools
import ssl
import threading
from typing import Callable, Iterator

Edit = Callable[[bytes], bytes]


class Relay:
    """Passes each connection to the next of TARGETS, which are HOST:PORT.

    With TLS it ends the clients' TLS, and with TARGET_TLS it begins its own.  EDIT may change each chunk of a client,
    and EDIT_RESPONSE each of a target.  For more, override _serve(), _copy_requests() or _copy_responses()."""

    CHUNK_BYTES = 1 << 16

    def __init__(self, *targets: str, host: str = "127.0.0.1", port: int = 0, tls: ssl.SSLContext | None = None,
                 target_tls: ssl.SSLContext | None = None, edit: Edit = bytes, edit_response: Edit = bytes) -> None:
        self._targets = itertools.cycle(targets)
        self._host, self.port = host, port
        self._tls, self._target_tls = tls, target_tls
        self._edit, self._edit_response = edit, edit_response
        self._writers: set[asyncio.StreamWriter] = set()
        self.is_down = False  # it closes new connections

    @property
    def address(self) -> str:
        return f"{'127.0.0.1' if self._host == '0.0.0.0' else self._host}:{self.port}"

    async def listen(self) -> asyncio.Server:
        self._loop, self._is_forwarding = asyncio.get_running_loop(), asyncio.Event()
        self._is_forwarding.set()
        server = await asyncio.start_server(self._accept, self._host, self.port, ssl=self._tls, limit=self.CHUNK_BYTES)
        self.port = server.sockets[0].getsockname()[1]
        return server

    def start(self) -> Relay:
        listening: concurrent.futures.Future[None] = concurrent.futures.Future()
        self._thread = threading.Thread(target=lambda: asyncio.run(self._run(listening)), daemon=True)
        self._thread.start()
        listening.result()
        return self

    __enter__ = start

    def __exit__(self, *_: object) -> None:
        self._loop.call_soon_threadsafe(self._stop.set)
        self._thread.join()

    def pause(self) -> None:
        """Hold back all traffic and new connections, as a network partition does."""
        self._call(self._is_forwarding.clear)

    def resume(self) -> None:
        self._call(self._is_forwarding.set)

    def cut(self) -> None:
        """Close the current connections."""
        self._call(self._cut)

    def redirect(self, target: str) -> None:
        """Close the current connections, end a pause, and pass new connections to TARGET."""
        self._targets = itertools.cycle([target])
        self.cut()
        self.resume()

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

    def _cut(self) -> None:
        while self._writers:
            with contextlib.suppress(AttributeError):  # Python 3.11 raises it for a closed TLS transport
                self._writers.pop().transport.abort()

    def _go_down(self) -> None:
        self.is_down = True
        self._cut()

    async def _run(self, listening: concurrent.futures.Future[None]) -> None:
        self._stop = asyncio.Event()
        try:
            server = await self.listen()
        except OSError as error:
            return listening.set_exception(error)
        async with server:
            listening.set_result(None)
            await self._stop.wait()
            self._go_down()
            self._is_forwarding.set()

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(OSError, asyncio.CancelledError):
            await self._is_forwarding.wait()
            self._writers.add(writer)
            if not self.is_down:
                await self._serve(reader, writer)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        host, _, port = next(self._targets).rpartition(":")
        target_reader, target_writer = await asyncio.open_connection(host, int(port), ssl=self._target_tls,
                                                                     limit=self.CHUNK_BYTES)
        self._writers.add(target_writer)
        try:
            await asyncio.gather(self._copy_requests(reader, target_writer),
                                 self._copy_responses(target_reader, writer))
        finally:
            if not target_writer.is_closing():  # a second close() would keep _cut() from aborting a TLS transport
                target_writer.close()

    async def _copy_requests(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await self._copy(reader, writer, self._edit)

    async def _copy_responses(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await self._copy(reader, writer, self._edit_response)

    async def _copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, edit: Edit) -> None:
        """Copy one direction.  Without TLS, the other one stays open when it ends."""
        with contextlib.suppress(OSError):
            while data := await reader.read(self.CHUNK_BYTES):
                await self._is_forwarding.wait()
                if writer.is_closing():
                    return
                writer.write(edit(data))
                await writer.drain()
        await self._is_forwarding.wait()
        with contextlib.suppress(OSError):
            if writer.can_write_eof() and reader.at_eof():
                writer.write_eof()
            else:
                writer.close()
