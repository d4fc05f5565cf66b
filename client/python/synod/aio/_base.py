"""The base of the asyncio client: waiting in the event loop, and closing."""

import asyncio
import inspect
import math
from typing import Optional, TypeVar

from .. import _handle
from .._core import ABORT_WAIT_S, CLOSE_POLL_S, WORK_POLL_S, ClientCore, release_client, release_when_closed
from .._decoding import Record
from .._handle import Handle, Operation, Request, check_cancel
from .._resource import is_failure
from .._shutdown import Holder
from ..context import current_cancel
from ..errors import Closed, Forked
from ._pump import Pump

T = TypeVar("T")
C = TypeVar("C", bound="AsyncBase")


def _running_loop() -> Optional[asyncio.AbstractEventLoop]:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def current_task() -> object:
    """Return the running task, or None outside of a loop."""
    return asyncio.current_task() if _running_loop() is not None else None


class AsyncBase(ClientCore):
    """The base of the mixins of synod.aio.Client."""

    _pump: Optional[Pump] = None

    def _start_delivery(self) -> None:
        if _running_loop() is not None:
            self._attach()

    def _attach(self) -> Pump:
        """Return the pump.  The first loop in which the client is used becomes its loop."""
        loop, pump = _running_loop(), self._pump
        if pump is not None and pump.loop is loop:
            return pump
        if self._is_inherited():
            raise _handle.failure(Forked.code, "client")
        if self._is_closing:
            raise _handle.failure(Closed.code, "client")
        if pump is not None and pump.loop.is_closed():
            raise RuntimeError("the event loop of this synod.aio.Client is closed; open a client in each loop")
        if loop is None:
            raise RuntimeError("a synod.aio.Client must be used in a running event loop; threads use synod.Client")
        if pump is not None:
            raise RuntimeError("this synod.aio.Client belongs to another event loop; open a client in each loop")
        self._pump = Pump(self, loop)
        return self._pump

    def _check_caller(self) -> None:
        self._attach()

    def _expect_events(self) -> None:
        if self._pump is None:
            self._start_delivery()

    def _adopt(self, callback: object, returned: object) -> None:
        """A task or future is already running by itself, as after `lambda event: create_task(...)`."""
        if inspect.isawaitable(returned) and not asyncio.isfuture(returned):
            self._attach().awaitables.append((callback, returned))

    def _is_paused(self) -> bool:
        return self._pump is not None and bool(self._pump.awaitables)

    async def _run_request(self, request: Request[T]) -> T:
        """Perform a request.  Cancelling the task cancels it."""
        operation = Operation(self, request.about)
        try:
            request.start(operation)
            record = await self._outcome(operation, request.cancellable)
        finally:
            operation.release()
        return request.finish(record)

    async def _outcome(self, handle: Handle, cancellable: bool = True) -> Record:
        """Wait for the final event.  A Cancel token cancels the operation, whose outcome is still awaited."""
        pump = self._attach()
        cancel = current_cancel() if cancellable else None
        key = object()
        try:
            if cancel is not None:
                cancel._waits[key] = handle.id
            while True:
                if cancel is not None and cancel.cancelled:
                    _handle.cancel_operation(handle.id)
                await pump.changed(handle.id, only_final=True)
                record = handle.fetch(_handle.poll_outcome, 0)
                if record is not None:
                    return record
        finally:
            if cancel is not None:
                cancel._waits.pop(key, None)

    async def _await_event(self, handle: Handle, timeout: float = math.inf,
                           cancellable: bool = True) -> Optional[Record]:
        """Return the next event, or None after TIMEOUT.  A cancelled task takes no event."""
        pump = self._attach()
        cancel = current_cancel() if cancellable else None
        key = object()
        deadline = pump.loop.time() + timeout
        try:
            if cancel is not None:
                cancel._waits[key] = handle.id
            while True:
                if cancel is not None:
                    check_cancel(handle.about)
                record = handle.poll()
                if record is not None or timeout <= 0:
                    return record
                await pump.changed(handle.id, None if timeout == math.inf else timeout)
                timeout = deadline - pump.loop.time()
        finally:
            if cancel is not None:
                cancel._waits.pop(key, None)

    async def _await_briefly(self, handle: Handle, extra: float = 0.0) -> None:
        """Wait up to ABORT_WAIT_S plus EXTRA for the end of a clean-up, and ignore its outcome."""
        try:
            pump = self._attach()
            deadline = pump.loop.time() + ABORT_WAIT_S + extra
            while handle.fetch(_handle.poll_outcome, 0) is None and (left := deadline - pump.loop.time()) > 0:
                await pump.changed(handle.id, left, only_final=True)
        except (Closed, Forked):
            pass

    async def _await_exit(self, handle: Handle) -> Optional[Record]:
        """Return the outcome of the clean-up after a block, or None in an outage, in which the library completes it."""
        while True:
            await self._await_briefly(handle)
            record = handle.fetch(_handle.poll_outcome, 0)
            if record is not None or self._is_cut_off():
                return record

    async def _run_at_exit(self, request: Request[T]) -> bool:
        """Perform the request that ends a block, and raise its error.  Return False in an outage."""
        operation = Operation(self, request.about)
        try:
            request.start(operation)
            record = await self._await_exit(operation)
        finally:
            operation.release()
        if record is not None:
            request.finish(record)
        return record is not None

    async def _run_briefly(self, request: Request[T]) -> None:
        """Perform a request that cleans up after a block whose own exception matters more than the outcome."""
        operation = Operation(self, request.about)
        try:
            request.start(operation)
            await self._await_briefly(operation)
        except (Closed, Forked):
            pass
        finally:
            operation.release()

    def _abandon(self) -> None:
        """Do not wait, because this may be the loop's thread.  The pump, if there is one, releases the id."""
        self._begin_close()
        if self._pump is None:
            release_when_closed(self._client_id)

    def _is_in_callback(self) -> bool:
        return self._pump is not None and current_task() in self._pump._tasks.values()

    def _can_run(self, holder: Holder) -> bool:
        if self._pump is None or self._pump.loop.is_closed():
            return False
        return self._pump.loop.is_running() or not _handle.exiting.is_set()

    async def close(self) -> None:
        """End the session, which deletes its ephemeral nodes and releases its locks.

        It first stops the work under locks and terms and waits for it, like synod.Client.close().  It cancels no task.

        Calls in other tasks raise Closed, or Unknown for a write that was sent.  It may be called repeatedly, also in a
        callback or in another loop.  If the task is cancelled, closing continues in the background."""
        if self._stop_work():
            self._defer_close()
            if self._is_in_work() or self._is_in_callback():
                return
            while self._has_work_to_await():
                await asyncio.sleep(WORK_POLL_S)
        self._begin_close()
        pump = self._pump
        if pump is None:  # first, because the task may be cancelled
            release_when_closed(self._client_id)
        is_own_loop = pump is not None and pump.loop is _running_loop()
        while _handle.fetch(_handle.poll_outcome, self._client_id, 0) == 0:
            if pump is not None and is_own_loop:
                await pump.changed(self._client_id, only_final=True)
            else:
                await asyncio.sleep(CLOSE_POLL_S)
        if self._is_inherited():  # the loop's epoll set is shared with the parent
            return
        if pump is None:
            release_client(self._client_id)
        elif is_own_loop or pump.loop.is_closed():
            pump.stop()

    async def __aenter__(self: C) -> C:
        self._attach()
        return self

    async def __aexit__(self, *details: object) -> None:
        if is_failure(details[0]):
            self._keep_drains()
        await self.close()
