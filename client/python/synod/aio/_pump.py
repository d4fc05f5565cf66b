"""Moves a client's events into an event loop, which watches the client's descriptor."""

import asyncio
import contextvars
import sys
import weakref
from collections.abc import Awaitable
from ctypes import c_uint, c_uint64, c_void_p
from typing import Callable, Optional

from .. import _handle
from .._core import READY_MAX, ClientCore, ReadyIds, log_exception, release_client, release_when_closed
from .._library import function

_descriptor = function("descriptor", c_uint64)
_poll_ready = function("ready", c_uint64, c_uint, c_void_p, c_uint)


def _resolve(future: "asyncio.Future[None]") -> None:
    if not future.done():
        future.set_result(None)


class Pump:
    """The loop keeps the pump, and through it the waiting tasks, but not the client.

    The descriptor is closed with the client's id, so only the pump releases that id while the loop is in use."""

    _fd = -1  # after stop()

    def __init__(self, client: ClientCore, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.awaitables: "list[tuple[object, Awaitable[object]]]" = []  # from the callbacks of the current event
        self._client = weakref.ref(client)
        self._id = client._client_id
        self._ids = ReadyIds()
        self._waiters: "dict[int, set[asyncio.Future[None]]]" = {}
        self._tasks: "dict[int, asyncio.Task[None]]" = {}  # by the object whose events wait for them
        self._fd = _descriptor(self._id)
        _handle.check(max(0, -self._fd), "client")
        # Callbacks must not inherit the trace context or the Cancel token of the first caller.
        contextvars.Context().run(loop.add_reader, self._fd, self._on_readable)
        _handle.subscribe(self._id)

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if self._fd >= 0 and not is_finalizing():  # the loop was closed first
            release_when_closed(self._id)

    async def changed(self, id: int, timeout: Optional[float] = None, only_final: bool = False) -> None:
        """Wait until the object may have an event, has ended or was woken, or for TIMEOUT."""
        subscribe = _handle.subscribe_outcome if only_final else _handle.subscribe
        future = self.loop.create_future()
        timer = self.loop.call_later(timeout, _resolve, future) if timeout is not None else None
        waiters = self._waiters.setdefault(id, set())
        waiters.add(future)
        try:
            if self._fd >= 0 and subscribe(id) == 0:
                await future
        finally:
            waiters.discard(future)
            if not waiters and self._waiters.get(id) is waiters:
                del self._waiters[id]
            if timer is not None:
                timer.cancel()

    def _on_readable(self) -> None:
        count = _poll_ready(self._id, 0, self._ids, READY_MAX)
        client = self._client()
        ready = self._ids[:max(0, count)]
        done = 0
        try:
            for id in ready:
                for future in self._waiters.get(id, ()):
                    _resolve(future)
                if client is not None and id not in self._tasks:
                    self._deliver(client, id)
                done += 1
        finally:  # a callback may raise CancelledError or SystemExit, and the loop may run on after that
            for id in ready[done:]:
                _handle.subscribe(id)
        if (client is None or client._is_closing) and count >= 0:
            if _handle.fetch(_handle.poll_outcome, self._id, 0) != 0:
                self.stop()

    def _deliver(self, client: ClientCore, id: int) -> None:
        try:
            client._deliver(id)
        finally:
            if self.awaitables:
                awaitables, self.awaitables = self.awaitables, []
                task = self._tasks[id] = self.loop.create_task(self._finish_callbacks(awaitables))
                task.add_done_callback(lambda _: self._resume(id, awaitables))

    @staticmethod
    async def _finish_callbacks(awaitables: "list[tuple[object, Awaitable[object]]]") -> None:
        while awaitables:
            callback, awaitable = awaitables.pop(0)
            try:
                await awaitable
            except Exception:
                log_exception(callback)

    def _resume(self, id: int, unstarted: "list[tuple[object, Awaitable[object]]]") -> None:
        for _, awaitable in unstarted:  # the task was cancelled
            if asyncio.iscoroutine(awaitable):
                awaitable.close()
        del self._tasks[id]
        _handle.subscribe(id)

    def stop(self) -> None:
        """Release a client that is closed.  Call it in the loop's thread, or when the loop does not run."""
        fd, self._fd = self._fd, -1
        if fd >= 0 and not self.loop.is_closed():
            self.loop.remove_reader(fd)
            for waiters in self._waiters.values():
                for future in waiters:
                    _resolve(future)
        release_client(self._id)
