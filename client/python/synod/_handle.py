"""Objects of the C binding (client/binding/binding.h), and requests, as both APIs use them."""

import ctypes
import functools
import itertools
import operator
import threading
from ctypes import c_int64, c_size_t, c_uint, c_uint64, c_void_p
from typing import TYPE_CHECKING, Callable, Generic, Optional, TypeVar

from ._arguments import Text
from ._decoding import Reader, Record
from ._green import end_greenlet
from ._library import function
from .context import current_cancel, current_trace
from .errors import Cancelled, Closed, Error, Unknown, error_for

if TYPE_CHECKING:
    from ._core import ClientCore

T = TypeVar("T")

_FETCH = (c_uint64, c_uint, c_void_p, c_size_t)
poll_next = function("next", *_FETCH, returns=c_int64)
wait_next = function("next", *_FETCH, returns=c_int64, blocks=True)
poll_outcome = function("outcome", *_FETCH, returns=c_int64)
wait_outcome = function("outcome", *_FETCH, returns=c_int64, blocks=True)
subscribe = function("subscribe", c_uint64)
subscribe_outcome = function("subscribe_outcome", c_uint64)
cancel_operation = function("cancel", c_uint64)
end = function("end", c_uint64, blocks=True)
release = function("release", c_uint64, returns=None, blocks=True)
_release_operation = function("release", c_uint64, returns=None)

new_id = itertools.count(function("reserve", returns=c_uint64)()).__next__

_SMALL_SIZE = 2048
_SmallBuffer = ctypes.c_char * _SMALL_SIZE

exiting = threading.Event()  # the interpreter is exiting, and the package has closed the clients


def end_daemon_at_exit() -> None:
    """Silently end the calling greenlet or daemon thread if the interpreter is exiting."""
    if exiting.is_set():
        end_greenlet()
        if threading.current_thread().daemon:
            raise SystemExit


def failure(code: int, about: Text = "", message: str = "") -> Error:
    """Return the exception for CODE.  At exit, a daemon thread whose client was closed ends silently instead."""
    if code in (Closed.code, Unknown.code):
        end_daemon_at_exit()
    return error_for(code, about.decode("utf-8", "replace") if isinstance(about, bytes) else about, message)


def check(code: int, about: Text = "", message: str = "") -> None:
    if code:
        raise failure(code, about, message)


def fetch(source: Callable[..., int], *arguments: object) -> "bytes | int":
    """Call a function that fills a buffer.  Return the bytes, or an error code, or 0 if there is nothing."""
    small = _SmallBuffer()
    size = source(*arguments, small, _SMALL_SIZE)
    if 0 < size <= _SMALL_SIZE:
        return small.raw[:size]
    while size > 0:
        large = bytearray(size + size // 4)  # a cache or a service may grow between two attempts
        size = source(*arguments, ctypes.byref(ctypes.c_char.from_buffer(large)), len(large))
        if 0 < size <= len(large):
            return bytes(memoryview(large)[:size])
    return -size


def ask(source: Callable[..., int], id: int, about: Text, *arguments: object) -> Reader:
    """Call a function that was declared with query(), and return its answer."""
    answer = fetch(source, id, *arguments)
    if isinstance(answer, bytes):
        return Reader(answer)
    check(answer, about)
    return Reader(b"")


class Handle:
    """The owner of one object of the binding.  The object is released when the handle is collected.

    The handle exists before the object does, so no exception can leave an object without an owner."""

    __slots__ = ("id", "client", "about", "_finalize", "__weakref__")

    _release = staticmethod(release)

    is_lock = False

    # The finalizer runs no bytecode.  A signal handler could otherwise run inside it, and Python discards the
    # exceptions of finalizers, so Ctrl-C would be lost.
    __del__ = property(operator.attrgetter("_finalize"))

    def __init__(self, client: "ClientCore", about: Text) -> None:
        self.id = new_id()
        self._finalize: Callable[[], int] = functools.partial(self._release, self.id)
        self.client = client
        self.about = about

    def open(self, create: Callable[..., int], *arguments: object, parent: "Optional[Handle]" = None,
             message: "Optional[ctypes.Array[ctypes.c_char]]" = None) -> None:
        """Call a function that was declared with constructor().  MESSAGE is where it explains a refusal."""
        self.client._check_caller()
        code = create(self.id, self.client._client_id if parent is None else parent.id, current_trace(), *arguments)
        if code:
            self.release()
            raise failure(code, self.about, message.value.decode("utf-8", "replace") if message is not None else "")

    def call(self, action: Callable[..., int], *arguments: object) -> None:
        """Call a function that takes the id and returns an error code."""
        check(action(self.id, *arguments), self.about)

    def ask(self, source: Callable[..., int], *arguments: object) -> Reader:
        """Call a function that was declared with query()."""
        return ask(source, self.id, self.about, *arguments)

    def fetch(self, source: Callable[..., int], timeout_ms: int) -> Optional[Record]:
        answer = fetch(source, self.id, timeout_ms)
        if isinstance(answer, bytes):
            return Record(answer)
        check(answer, self.about)
        return None

    def poll(self) -> Optional[Record]:
        """Return the next event, if there is one.  Raises Closed once the object has ended."""
        return self.fetch(poll_next, 0)

    def keep(self) -> None:
        """Keep the object until release() or until its client closes, even if the application drops it.

        If both are collected together, the object must end with its client, which alone revokes a lease."""
        self.client._kept[self.id] = self
        self._finalize = int

    def listen(self, listener: Callable[[Record], None]) -> None:
        """Pass every event to LISTENER, in the client's callback thread or event loop, and keep the object.

        A FINAL record is the last.  It has the error CLOSED if the object ends with its parent; none follows release()
        or the closing of the client.  LISTENER calls the application through client._invoke()."""
        self.client._listen(self, listener)

    def release(self) -> None:
        """End the object, without waiting for the network.  May be repeated, from any thread."""
        self.client._event_listeners.pop(self.id, None)  # first, so that the listener does not see the end
        release(self.id)
        self.client._kept.pop(self.id, None)
        self.client._holders.pop(self.id, None)


class Operation(Handle):
    """The handle of a request.  Releasing it is too quick to give up the GIL for."""

    __slots__ = ()

    _release = staticmethod(_release_operation)

    def release(self) -> None:
        _release_operation(self.id)
        self._finalize = int  # nothing is left to do


class Request(Generic[T]):
    """An operation with one outcome, which `client._run_request()` of either API performs.

    CREATE was declared with constructor(), and DECODE reads the payload of a success.  EXPLAIN may add to the exception
    of a failure, or replace it.  A request that releases something is not CANCELLABLE by a Cancel token."""

    __slots__ = ("create", "arguments", "about", "decode", "explain", "cancellable")

    def __init__(self, create: Callable[..., int], arguments: "tuple[object, ...]", about: Text,
                 decode: Callable[[Record], T], explain: Optional[Callable[[Error, Record], Error]] = None,
                 cancellable: bool = True) -> None:
        self.create = create
        self.arguments = arguments
        self.about = about
        self.decode = decode
        self.explain = explain
        self.cancellable = cancellable

    def start(self, operation: Operation) -> None:
        if self.cancellable:
            check_cancel(self.about)
        operation.open(self.create, *self.arguments)

    def finish(self, record: Record) -> T:
        if not record.error:
            return self.decode(record)
        if self.explain is not None:
            raise self.explain(failure(record.error, self.about, record.message), record)
        raise failure(record.error, self.about, record.message)


def check_cancel(about: Text) -> None:
    """Raise Cancelled if the token of this thread or task is cancelled."""
    cancel = current_cancel()
    if cancel is not None and cancel.cancelled:
        raise failure(Cancelled.code, about)
