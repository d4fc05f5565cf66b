"""Candidates and observers of elections with asyncio."""

import asyncio
import inspect
import weakref
from collections.abc import AsyncIterator, Coroutine, Generator
from concurrent.futures import Future
from typing import Callable, Optional

from .. import _arguments
from .._arguments import Data, Text
from .._core import WORK_POLL_S, log_exception
from .._electing import CandidateBase, Leader, ObserverBase, TermBase, leader_request
from .._handle import Operation
from .._resource import is_interruption
from ..errors import Closed, Error
from ._base import AsyncBase, current_task
from .locks import await_loss

__all__ = ["Candidate", "Observer", "Term"]

_term_tasks: "weakref.WeakSet[asyncio.Future[object]]" = weakref.WeakSet()  # those that run on_elected


class Term(TermBase):
    """One period of a candidate's leadership.  It behaves like synod.Term."""

    async def wait_lost(self, timeout: Optional[float] = None) -> bool:
        """Wait until the term has ended and return True, or return False after TIMEOUT."""
        assert isinstance(self._handle.client, AsyncBase)
        return await await_loss(self._handle.client, self._handle, timeout)


class Candidate(CandidateBase[Term]):
    """Campaigns until close(), or else until its client closes.  It behaves like synod.Candidate.

        async with client.candidate("/leaders/mail", "host-1") as candidate:
            async for term in candidate:
                while not await term.wait_lost(1):
                    await client.put("/mail/last", "now", guard=term)
    """

    _term_class = Term
    _client: AsyncBase

    def _start_work(self, on_elected: Callable[[Term], object], term: Term) -> object:
        def finish(task: "asyncio.Future[object]") -> None:
            try:
                if not task.cancelled():
                    task.result()
            except Exception:
                log_exception(on_elected)
            finally:
                work.set_result(None)

        returned = on_elected(term)
        if not inspect.isawaitable(returned) or asyncio.isfuture(returned):
            return None
        work: "Future[None]" = Future()
        self._work, self._task = work, asyncio.ensure_future(returned)
        self._task.add_done_callback(finish)
        _term_tasks.add(self._task)
        return asyncio.wait([self._task], timeout=self._head_start_s)

    def _is_in_callback(self) -> bool:
        return current_task() in _term_tasks or self._client._is_in_callback()

    async def next(self, timeout: Optional[float] = None) -> Optional[Term]:
        """End the previous term if it still lasts, and wait for the next.  Return None after TIMEOUT.

        The candidate keeps its place in the queue if this times out or is cancelled."""
        seconds = _arguments.seconds(timeout, "timeout")
        handle = self._begin_next()
        try:
            return self._finish_next(handle, await self._client._await_event(self._open_term(handle), seconds))
        except BaseException:
            handle.release()
            raise

    async def proclaim(self, value: Data, timeout: Optional[float] = None) -> None:
        """Replace the value, whether the candidate leads or not.  Later terms use it even if this write fails."""
        await self._client._run_request(self._proclaim_request(value, timeout))

    def close(self, timeout: Optional[float] = None) -> "Coroutine[object, None, None]":
        """Step down or stop campaigning, like synod.Candidate.close().  This begins before the result is awaited."""
        operation = self._begin_close(current_task(), timeout)
        if operation is not None and self._is_in_callback():
            operation = None  # a callback must not wait for the callbacks that follow it
        return self._await_close(operation)

    async def _await_loop(self) -> None:
        while self._is_loop_stopping():
            await asyncio.sleep(WORK_POLL_S)

    async def _await_close(self, operation: Optional[Operation]) -> None:
        await self._await_loop()
        if operation is not None:
            await self._client._outcome(operation, cancellable=False)

    def __aiter__(self) -> AsyncIterator[Term]:
        loop = _Loop(self)
        self._loop, self._loop_owner = weakref.ref(loop), current_task()
        return loop

    async def __anext__(self) -> Term:
        try:
            term = await self.next()
        except Closed:
            raise StopAsyncIteration from None
        assert term is not None
        return term

    def __await__(self) -> Generator[object, None, "Candidate"]:
        async def itself() -> "Candidate":
            return self
        return itself().__await__()

    async def __aenter__(self) -> "Candidate":
        self._has_block = True
        if not self._has_callbacks:
            self._mark_caller()  # asyncio.wait_for() may receive its terms in another task
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        try:
            operation = self._begin_close(current_task())
        except BaseException:  # a signal handler can raise before closing has begun
            self._begin_close(current_task())
            raise
        await self._await_loop()
        if operation is not None and not is_interruption(kind) and not self._is_in_callback():
            while await self._client._await_exit(operation) is None and self._has_callbacks_due():
                pass


class _Loop(AsyncIterator[Term]):
    def __init__(self, candidate: Candidate) -> None:
        self._candidate = candidate

    async def __anext__(self) -> Term:
        return await self._candidate.__anext__()


class Observer(ObserverBase):
    """Reports the current leader, and then every change of the leader or its value, like synod.Observer."""

    _client: AsyncBase

    async def next(self, timeout: Optional[float] = None) -> Optional[Leader]:
        """Return the next state, or None after TIMEOUT.

        Raises Denied, WrongLogin or Untrusted if the leader becomes unknown.  The observer keeps trying."""
        return self._finish_next(await self._client._await_event(self._handle, self._begin_next(timeout)))

    async def close(self) -> None:
        """Stop observing.  It may be repeated, also in a callback."""
        self._handle.release()

    def __aiter__(self) -> "Observer":
        return self

    async def __anext__(self) -> Leader:
        try:
            leader = await self.next()
        except Closed:
            raise StopAsyncIteration from None
        assert leader is not None
        return leader

    def __await__(self) -> Generator[object, None, "Observer"]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> "Observer":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class ElectionsMixin(AsyncBase):
    """The methods of Client for elections."""

    async def leader(self, path: Text, timeout: Optional[float] = None) -> Optional[bytes]:
        """Return the current leader's value.  Raises NotFound if there is no leader."""
        return await self._run_request(leader_request(path, timeout))

    def candidate(self, path: Text, value: Data = "", *, delay: Optional[float] = None,
                  on_elected: Optional[Callable[[Term], object]] = None,
                  on_deposed: Optional[Callable[[Term, Optional[Error]], object]] = None,
                  on_error: Optional[Callable[[Error], object]] = None) -> Candidate:
        """Start to campaign with VALUE, and return at once.  See synod.Client.candidate().

        A coroutine on_elected may do the term's work: on_deposed is called even while it runs.  The candidate campaigns
        again when both have returned."""
        candidate = Candidate(self, path, value, delay, on_elected, on_deposed, on_error)
        candidate._client = self
        return candidate

    def observe(self, path: Text, on_leader: Optional[Callable[[Leader], object]] = None) -> Observer:
        """Observe the election at PATH, with `async for` or with ON_LEADER."""
        observer = Observer(self, path, on_leader)
        observer._client = self
        return observer
