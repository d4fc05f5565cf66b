"""The base of the blocking client: waiting in C, the callback thread, and closing."""

import contextvars
import inspect
import math
import threading
import time
import weakref
from ctypes import c_uint, c_uint64, c_void_p
from typing import Callable, Optional, TypeVar

from . import _handle
from ._core import (ABORT_WAIT_S, READY_MAX, SLICE_MS, ClientCore, ReadyIds, await_closed, log, log_exception,
                    new_thread, release_client)
from ._decoding import FINAL, Record
from ._green import has_green_threads, is_green
from ._handle import Handle, Operation, Request, check_cancel
from ._library import function
from ._resource import is_failure
from ._shutdown import Holder
from .context import current_cancel
from .errors import Closed, Forked

T = TypeVar("T")
C = TypeVar("C", bound="BlockingBase")

_IDLE_MS = 3_600_000
_CALLBACK_WAIT_S = 2.0  # close() may be called with a mutex held that the running callback needs
_STATE_WAIT_S = 0.25  # and so may any other call
_DELIVERY_POLL_S = 0.001
_GREEN_PAUSE_MIN_S = 0.001
GREEN_PAUSE_MAX_S = 0.02

_wait_ready = function("ready", c_uint64, c_uint, c_void_p, c_uint, blocks=True)


def _deliver(reference: "weakref.ref[BlockingBase]", id: int, ready: "list[int]") -> bool:
    """Return False when the client is closed.  The client can be collected between two calls."""
    client = reference()
    if client is None:
        return False
    for ready_id in ready:
        try:
            client._id_in_delivery = ready_id
            if not client._deliver(ready_id) and ready_id == id:
                return False
        except BaseException:  # such as SystemExit, which must not end the delivery of other events
            if not _handle.exiting.is_set():
                log_exception(_deliver)
            _handle.subscribe(ready_id)
        finally:
            client._own_deliveries += ready_id == id
            client._id_in_delivery = 0
    return True


def _run_callbacks(reference: "weakref.ref[BlockingBase]", id: int, polls: bool) -> None:
    ids = ReadyIds()
    while True:
        count = _wait_ready(id, 0 if polls else _IDLE_MS, ids, READY_MAX)
        if count < 0 or not _deliver(reference, id, ids[:count]):
            return
        if polls:
            time.sleep(0 if count else GREEN_PAUSE_MAX_S)


class BlockingBase(ClientCore):
    """The base of the mixins of synod.Client."""

    _callback_thread: Optional[threading.Thread] = None
    _deposing_thread: Optional[threading.Thread] = None  # calls on_deposed while that thread is in on_elected
    _is_green = False
    _has_green_callbacks = False
    _reports_while_closing = True
    _id_in_delivery = 0  # the object whose events the callback thread is taking and passing on
    _own_deliveries = 0  # how often that was the client itself
    _stalled_delivery = -1  # the value of _own_deliveries when a call last gave up waiting

    def _start_delivery(self) -> None:
        _handle.subscribe(self._client_id)
        self._is_green, self._has_green_callbacks = is_green(), has_green_threads()
        try:
            thread = new_thread("synod", _run_callbacks, weakref.ref(self), self._client_id, self._has_green_callbacks)
            contextvars.Context().run(thread.start)  # a thread may inherit the trace context and the Cancel token
            self._callback_thread = thread
        except RuntimeError:  # Python 3.12 starts no thread in an exit handler; calls work without one
            if self._state_listeners or self._on_loss is not None:
                raise
            log.debug("cannot start the callback thread; the library's log is not forwarded")

    def _listen(self, handle: Handle, listener: Callable[[Record], None]) -> None:
        if self._callback_thread is None:
            raise RuntimeError("this client cannot run callbacks, because its thread could not be started")
        super()._listen(handle, listener)

    def _check_callback(self, callback: object, what: str) -> None:
        super()._check_callback(callback, what)
        if inspect.iscoroutinefunction(callback):
            raise TypeError("%s is a coroutine function, which only synod.aio.Client can call" % what)

    def _adopt(self, callback: object, returned: object) -> None:
        if inspect.iscoroutine(returned):
            returned.close()
            raise TypeError("the callback returned a coroutine, which only synod.aio.Client can run")

    def _run_request(self, request: Request[T]) -> T:
        """Perform a request.  An exception from a signal handler cancels it."""
        operation = Operation(self, request.about)
        try:
            request.start(operation)
            record = self._outcome(operation, request.cancellable)
        finally:
            operation.release()
        return request.finish(record)

    def _block(self, handle: Handle, source: Callable[..., int], timeout: float) -> Optional[Record]:
        """Wait for an event, for at most TIMEOUT or one slice."""
        timeout = min(timeout, SLICE_MS / 1000)
        if not self._is_green:
            return handle.fetch(source, math.ceil(timeout * 1000))
        pause, deadline = _GREEN_PAUSE_MIN_S, time.monotonic() + timeout
        while True:
            time.sleep(min(pause, timeout))
            record = handle.fetch(source, 0)
            pause, timeout = min(2 * pause, GREEN_PAUSE_MAX_S), deadline - time.monotonic()
            if record is not None or timeout <= 0:
                return record

    def _outcome(self, handle: Handle, cancellable: bool = True) -> Record:
        """Wait for the final event.  A Cancel token cancels the operation, whose outcome is still awaited."""
        cancel = current_cancel() if cancellable else None
        key = object()
        try:
            if cancel is not None:
                cancel._waits[key] = handle.id
            while True:
                if cancel is not None and cancel.cancelled:
                    _handle.cancel_operation(handle.id)
                record = self._block(handle, _handle.wait_outcome, math.inf)
                if record is not None:
                    self._await_states()
                    return record
        finally:
            if cancel is not None:
                cancel._waits.pop(key, None)

    def _await_event(self, handle: Handle, timeout: float = math.inf, cancellable: bool = True) -> Optional[Record]:
        """Return the next event, or None after TIMEOUT.  Raises Closed, Forked, or Cancelled for a Cancel token."""
        cancel = current_cancel() if cancellable else None
        key = object()
        deadline = time.monotonic() + timeout
        try:
            if cancel is not None:
                cancel._waits[key] = handle.id
                check_cancel(handle.about)
            record = handle.poll()
            while record is None and timeout > 0:
                record = self._block(handle, _handle.wait_next, timeout)
                timeout = deadline - time.monotonic()
                if record is None and cancel is not None:
                    check_cancel(handle.about)
            if record is not None and record.kind == FINAL:  # Ctrl-C during this wait would lose any other event
                self._await_states()
            return record
        finally:
            if cancel is not None:
                cancel._waits.pop(key, None)

    def _await_briefly(self, handle: Handle, extra: float = 0.0) -> None:
        """Wait up to ABORT_WAIT_S plus EXTRA for the end of a clean-up, and ignore its outcome."""
        deadline = time.monotonic() + ABORT_WAIT_S + extra
        try:
            while (left := deadline - time.monotonic()) > 0 and self._block(handle, _handle.wait_outcome, left) is None:
                pass
        except (Closed, Forked):
            pass

    def _await_exit(self, handle: Handle) -> Optional[Record]:
        """Return the outcome of the clean-up after a block, or None in an outage, in which the library completes it."""
        while True:
            self._await_briefly(handle)
            record = handle.fetch(_handle.poll_outcome, 0)
            if record is not None or self._is_cut_off():
                self._await_states()
                return record

    def _run_at_exit(self, request: Request[T]) -> bool:
        """Perform the request that ends a block, and raise its error.  Return False in an outage."""
        operation = Operation(self, request.about)
        try:
            request.start(operation)
            record = self._await_exit(operation)
        finally:
            operation.release()
        if record is not None:
            request.finish(record)
        return record is not None

    def _run_briefly(self, request: Request[T]) -> None:
        """Perform a request that cleans up after a block whose own exception matters more than the outcome."""
        operation = Operation(self, request.about)
        try:
            request.start(operation)
            self._await_briefly(operation)
        except (Closed, Forked):
            pass
        finally:
            operation.release()

    def _abandon(self) -> None:
        """Wait, because the child of `multiprocessing` exits without running exit handlers."""
        self._begin_close()
        await_closed(self._client_id)
        release_client(self._client_id)

    def _is_in_callback(self) -> bool:
        threads = self._callback_thread, self._deposing_thread
        return any(thread is not None and thread.ident == threading.get_ident() and thread.is_alive()
                   for thread in threads)

    def _can_await_callbacks(self) -> bool:
        return self._callback_thread is not None and not self._is_in_callback() and not self._is_inherited()

    def _is_undelivered(self, id: int) -> bool:
        """A fetch without a buffer takes no event.  The queue comes first, because an event moves on from there."""
        is_queued = (id == self._client_id or id in self._event_listeners) and _handle.poll_next(id, 0, None, 0) > 0
        return (is_queued or self._id_in_delivery == id) and not self._is_closing

    def _await_delivery(self, id: int, timeout: float) -> bool:
        """Wait until an object's events are delivered, or return False.  It polls, so signal handlers may call it."""
        deadline = time.monotonic() + timeout
        while self._is_undelivered(id) and self._can_await_callbacks():
            if time.monotonic() >= deadline:
                return False
            time.sleep(_DELIVERY_POLL_S)
        return True

    def _await_states(self) -> None:
        """Let the state listeners see what preceded a call's outcome.  A stuck callback delays only one call."""
        deliveries = self._own_deliveries
        if self._state_listeners and deliveries != self._stalled_delivery:
            if not self._await_delivery(self._client_id, _STATE_WAIT_S):
                self._stalled_delivery = deliveries

    def _await_on_lost(self, lock: Handle) -> None:
        self._await_delivery(lock.id, _CALLBACK_WAIT_S)

    def _end_after_losses(self) -> float:
        deadline = time.monotonic() + _CALLBACK_WAIT_S
        try:
            for handle, _ in self._event_listeners.copy().values():
                if handle.is_lock:
                    self._await_delivery(handle.id, deadline - time.monotonic())
        finally:
            self._begin_close()
        return max(0.0, deadline - time.monotonic())

    def _await_callbacks(self, timeout: float) -> None:
        resumes_work = self._has_green_callbacks and _handle.exiting.is_set()  # whose locks have been released
        if self._callback_thread is not None and self._can_await_callbacks() and not resumes_work:
            self._callback_thread.join(timeout)
        self._reports_while_closing = False

    def _can_run(self, holder: Holder) -> bool:
        worker = holder._worker
        if worker is None or not _handle.exiting.is_set():
            return True
        if worker is threading.main_thread() or not worker.is_alive():
            return False
        if holder._native_id == threading.get_native_id():  # a green thread runs only while the exit handler waits
            return self._is_within_grace(0.0)
        return True

    def close(self) -> None:
        """End the session, which deletes its ephemeral nodes and releases its locks.

        It first tells the work in the `with` blocks of locks and in the terms of candidates to stop, as for a loss, and
        waits for it.  If that takes longer than a tenth of the session timeout plus the lock's delay, it releases
        nothing, and the session expires.  Called from that work, it returns at once and completes in the background.

        Calls in other threads raise Closed, or Unknown for a write that was sent.  It may be called repeatedly, from
        any thread, callback or signal handler.  In a forked child it does not affect the parent.  Outside a callback,
        it waits up to 2 seconds for the calls of on_state, on_loss and on_lost that are due."""
        try:
            if self._stop_work() and (self._is_in_work() or self._is_in_callback()):
                self._defer_close()
                return
            self._await_work()
        except BaseException as error:
            if self._is_green and isinstance(error, (AssertionError, RuntimeError)):  # its hub refuses to sleep
                self._defer_close()
                return
            self._begin_close()
            self._reports_while_closing = False
            release_client(self._client_id)
            raise
        self._close_after_work()

    def _close_after_work(self) -> None:
        try:
            timeout = self._end_after_losses()
            await_closed(self._client_id, self._is_green)
            self._await_callbacks(timeout)
        finally:  # after Ctrl-C, closing continues in the background and does not delay the exit
            self._reports_while_closing = False
            self._is_closing = True
            release_client(self._client_id)

    def __enter__(self: C) -> C:
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if is_failure(kind):
            self._keep_drains()
        self.close()
