"""Resolvers with asyncio."""

from collections.abc import AsyncIterator, Generator
from typing import Callable, Optional

from .. import _arguments
from .._arguments import Text
from .._handle import Handle
from ..balancing import Breaker, Filter, ResolverStatus
from ..errors import Closed, Timeout
from ..resolver import Pick, ResolverCore
from ._base import AsyncBase

__all__ = ["Pick", "Resolver"]


class Resolver(ResolverCore):
    """Like synod.Resolver.  Only wait(), changes() and close() are asynchronous; pick() and the rest answer at once."""

    @property
    def _client(self) -> AsyncBase:
        assert isinstance(self._handle.client, AsyncBase)
        return self._handle.client

    async def wait(self, count: int = 1, timeout: Optional[float] = 30) -> None:
        """Wait until the service is loaded and COUNT instances are usable.  None waits for ever, and 0 tries once."""
        seconds, wait = _arguments.seconds(timeout, "timeout"), self._child()
        try:
            self._start_wait(wait, count)
            self._finish_wait(await self._client._await_event(wait, seconds), count)
        finally:
            wait.release()

    def changes(self, timeout: Optional[float] = None) -> AsyncIterator[ResolverStatus]:
        """Yield the status once the service is loaded, and after each change, until the resolver is closed.

        Changes that arrive while the loop's body runs are reported as one.  Raises Timeout if none comes in TIMEOUT."""
        return _Changes(self, _arguments.seconds(timeout, "timeout"), self._start_changes())

    async def close(self) -> None:
        """Stop the updates.  Waits in other tasks raise Closed, and unfinished picks are abandoned."""
        self._handle.release()

    def __await__(self) -> Generator[object, None, "Resolver"]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> "Resolver":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class _Changes(AsyncIterator[ResolverStatus]):
    """Unlike a generator, it can be used again after a timeout or a cancellation."""

    def __init__(self, resolver: Resolver, seconds: float, stream: Handle) -> None:
        self._resolver, self._seconds, self._stream = resolver, seconds, stream

    async def __anext__(self) -> ResolverStatus:
        try:
            if await self._resolver._client._await_event(self._stream, self._seconds) is None:
                raise Timeout(self._resolver._name, "no change")
            return self._resolver.status()
        except Closed:
            raise StopAsyncIteration from None


class ResolverMixin(AsyncBase):
    """The method of Client for resolvers."""

    def resolver(self, service: Text, *, filter: Optional[Filter] = None, balance: Optional[str] = None,
                 zone: Optional[Text] = None, breaker: Optional[Breaker] = None, concurrent_max: Optional[int] = None,
                 load_percent: Optional[int] = None, slow_start: Optional[float] = None, allow_stale: bool = False,
                 on_change: Optional[Callable[[Resolver], object]] = None) -> Resolver:
        """Return a resolver that tracks the instances of a service.  `await` and `async with` are optional.

        The arguments are those of synod.Client.resolver().  on_change may be a coroutine function."""
        return Resolver(self, service, filter=filter, balance=balance, zone=zone, breaker=breaker,
                        concurrent_max=concurrent_max, load_percent=load_percent, slow_start=slow_start,
                        allow_stale=allow_stale, on_change=on_change)
