"""Watches and one-shot watches with asyncio."""

import asyncio
from collections.abc import Generator
from typing import Callable, Optional

from .. import _arguments
from .._arguments import Text
from .._options import read_options
from .._structures import ReadOptions
from ..errors import Closed
from ..watches import Event, Notification, OneShotCore, WatchCore
from ._base import AsyncBase

__all__ = ["OneShotWatch", "Watch"]


class Watch(WatchCore):
    """An asynchronous iterator over changes: each once and in order, also across reconnections and failovers.

    Several tasks may read it; each event goes to one of them, and a cancelled task takes none.  It is closed when it is
    no longer referenced."""

    def __init__(self, client: AsyncBase, path: Text, scope: str, initial: bool, data: bool, start: int, marks: bool,
                 allow_stale: bool = False) -> None:
        super().__init__(client, path, scope, initial, data, start, marks, allow_stale)
        self._client = client

    async def next(self, timeout: Optional[float] = None) -> Optional[Event]:
        """Return the next event, or None on timeout.  Raises Closed, or the error with which the ensemble ended it."""
        seconds = _arguments.seconds(timeout, "timeout")
        await asyncio.sleep(0)  # a backlog of events must not starve other tasks
        record = await self._client._await_event(self._handle, seconds)
        return None if record is None else self._event(record)

    def __aiter__(self) -> "Watch":
        return self

    async def __anext__(self) -> Event:
        try:
            while (event := await self.next()) is None:
                pass
            return event
        except Closed:
            raise StopAsyncIteration from None

    async def close(self) -> None:
        """End the watch, and every iteration over it."""
        self._handle.release()

    def __await__(self) -> Generator[object, None, "Watch"]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> "Watch":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class OneShotWatch(OneShotCore):
    """The result of a read, in `node` or `children`, and a watch for its next change.

    Await it, or enter it with `async with`, to complete the read."""

    def __init__(self, client: AsyncBase, path: Text, on: str, callback: Optional[Callable[[Notification], object]],
                 options: ReadOptions) -> None:
        super().__init__(client, path, on, callback, options)
        self._client = client
        self._is_read = False

    async def wait(self, timeout: Optional[float] = None) -> Optional[Notification]:
        """Return the notification, or None on timeout.  Raises the error that ended the watch without a change."""
        if not self._is_read:
            raise RuntimeError("await the result of watch_once() before waiting for its notification")
        return self._finish(await self._client._await_event(self._handle, _arguments.seconds(timeout, "timeout")))

    async def close(self) -> None:
        """Remove the watch.  Its callback is not called."""
        self._handle.release()

    def __await__(self) -> Generator[object, None, "OneShotWatch"]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> "OneShotWatch":
        try:
            if not self._is_read:
                self._take_result(await self._client._await_event(self._handle))
                self._is_read = True
        except BaseException:
            self._handle.release()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class WatchesMixin(AsyncBase):
    """The methods of Client for watches."""

    def watch(self, path: Text, scope: str = "node", initial: bool = False, data: bool = True, start: int = 0,
              marks: bool = False, *, allow_stale: bool = False) -> Watch:
        """Watch a node, the node and its "children", or its whole "subtree".  See synod.Client for details."""
        return Watch(self, path, scope, initial, data, start, marks, allow_stale)

    def watch_once(self, path: Text, on: str = "data", callback: Optional[Callable[[Notification], object]] = None, *,
                   consistency: str = "linearizable", timeout: Optional[float] = None,
                   at_least: Optional[int] = None) -> OneShotWatch:
        """Read a node, and watch for its next change.  Use `await` or `async with`.  See synod.Client for details."""
        return OneShotWatch(self, path, on, callback, read_options(consistency, timeout, at_least))
