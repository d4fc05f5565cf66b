"""Locks and leadership with asyncio."""

import asyncio
from collections.abc import Coroutine
from typing import Callable, Optional, TypeVar

from .. import _arguments
from .._arguments import Data, Text
from .._handle import Handle, Operation, check
from .._locking import Contender, LockBase, contend_request, withdraw_request
from .._options import LeaseId
from .._resource import is_interruption
from ..errors import Closed, Error, Forked
from ._base import AsyncBase
from ._opening import Opening

__all__ = ["Leadership", "Lock"]

L = TypeVar("L", bound="Lock")


async def await_loss(client: AsyncBase, handle: Handle, timeout: Optional[float]) -> bool:
    try:
        return await client._await_event(handle, _arguments.seconds(timeout, "timeout")) is not None
    except (Closed, Forked):
        return True


async def await_release(client: AsyncBase, operation: Optional[Operation]) -> None:
    if operation is not None:
        check((await client._outcome(operation, cancellable=False)).error, operation.about)


class Lock(LockBase):
    """A lock, held until the end of the `async with` block or release(), or else until its client closes.

    It behaves like synod.Lock."""

    _client: AsyncBase

    async def _acquire(self: L, client: AsyncBase) -> L:
        try:
            self._client = client
            self._request(asyncio.current_task())
            self._accept(await client._await_event(self._handle))
            return self
        except BaseException:
            self._abandon()
            raise

    async def wait_lost(self, timeout: Optional[float] = None) -> bool:
        """Wait until the lock is lost or released and return True, or return False after TIMEOUT."""
        return await await_loss(self._client, self._handle, timeout)

    def release(self, timeout: Optional[float] = None) -> "Coroutine[object, None, None]":
        """Release the lock.  This begins before the result is awaited, so no cancellation can prevent it.

        Raises NotHeld if the lock was lost, and Unknown if the ensemble does not respond within TIMEOUT."""
        return await_release(self._client, self._begin_release(timeout))

    def close(self) -> "Coroutine[object, None, None]":
        """Like release(), but raise no error."""
        return self._ignore_outcome(self._begin_release(None))

    async def _ignore_outcome(self, operation: Optional[Operation]) -> None:
        try:
            await await_release(self._client, operation)
        except Error:
            pass

    async def __aenter__(self: L) -> L:
        try:  # a signal handler can raise at any line
            self._begin_block(asyncio.current_task())  # asyncio.wait_for() may have acquired it in another task
            return self
        except BaseException:
            self._abandon()
            raise

    async def __aexit__(self, *details: object) -> None:
        try:
            if is_interruption(details[0]):
                self._abandon()
            elif (operation := self._begin_release(None)) is not None:
                self._check_exit(details[0], await self._client._await_exit(operation))
        except BaseException:
            self._abandon()
            raise


class Leadership(Lock):
    """Leadership of an election: a lock whose value names the leader."""

    async def proclaim(self, value: Data, timeout: Optional[float] = None) -> None:
        """Replace the leader's value.  Raises NotHeld or Fenced if the leadership is lost."""
        await self._client._run_request(self._proclaim_request(value, timeout))


class _OpeningLock(Opening[L]):
    __slots__ = ()

    async def __aenter__(self) -> L:
        try:
            self._opened = await self._coroutine
            return await self._opened.__aenter__()
        except BaseException:
            if self._opened is not None:
                self._opened._abandon()
            raise

    async def __aexit__(self, *details: object) -> None:
        try:
            await super().__aexit__(*details)
        except BaseException:
            if self._opened is not None:
                self._opened._abandon()
            raise


class LocksMixin(AsyncBase):
    """The methods of Client for locks."""

    def lock(self, path: Text, value: Optional[Data] = None, shared: bool = False, holders: int = 0,
             wait: Optional[float] = None, try_only: bool = False,
             on_lost: Optional[Callable[[Lock], object]] = None, *, delay: Optional[float] = None) -> Opening[Lock]:
        """Acquire the lock at PATH, with `async with` or `await`.  See synod.Client.lock().

        Each task counts as one holder.  A task that asks for a lock that it holds gets Exists.  After a
        cancellation the lock is neither held nor awaited."""
        return _OpeningLock(Lock(self, path, value, shared, holders, wait, try_only, on_lost, delay)._acquire(self))

    def lead(self, path: Text, value: Data = "", wait: Optional[float] = None,
             on_lost: Optional[Callable[[Leadership], object]] = None, *,
             delay: Optional[float] = None) -> Opening[Leadership]:
        """Campaign once, and wait until this client is the leader.  The arguments are those of lock()."""
        return _OpeningLock(Leadership(self, path, value, False, 0, wait, False, on_lost, delay)._acquire(self))

    async def contend(self, path: Text, value: Optional[Data] = None, *, shared: bool = False, holders: int = 0,
                      delay: Optional[float] = None, try_only: bool = False, lease: Optional[LeaseId] = None,
                      timeout: Optional[float] = None) -> Contender:
        """Take the lock or join its queue in one request.  See synod.Client.contend()."""
        self._owns_nodes |= lease is None
        return await self._run_request(contend_request(path, value, shared, holders, delay, try_only, lease, timeout))

    async def withdraw(self, path: Text, *, token: int = 0, lease: Optional[LeaseId] = None,
                       timeout: Optional[float] = None) -> int:
        """Remove the contender of the session or LEASE, and return its token.  See synod.Client.withdraw()."""
        return await self._run_request(withdraw_request(path, token, lease, timeout))
