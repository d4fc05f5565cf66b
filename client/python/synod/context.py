"""What the calls of a thread or task carry: a trace context and a cancellation token."""

import ctypes
from contextvars import ContextVar
from typing import Generic, Optional, TypeVar

from . import _arguments
from ._library import function

__all__ = ["Cancel", "trace"]

T = TypeVar("T")

_wake = function("wake", ctypes.c_uint64, returns=None)


class _Scope(Generic[T]):
    """A stack in a context variable, so that one object can be entered by several threads and tasks at once."""

    def __init__(self, value: T, outer: "Optional[_Scope[T]]") -> None:
        self.value, self.outer = value, outer


trace_scope: "ContextVar[Optional[_Scope[bytes]]]" = ContextVar("synod.trace", default=None)
cancel_scope: "ContextVar[Optional[_Scope[Cancel]]]" = ContextVar("synod.cancel", default=None)


def _leave(variable: "ContextVar[Optional[_Scope[T]]]") -> None:
    scope = variable.get()
    variable.set(scope.outer if scope is not None else None)


def current_trace() -> Optional[bytes]:
    scope = trace_scope.get()
    return scope.value if scope is not None else None


def current_cancel() -> "Optional[Cancel]":
    scope = cancel_scope.get()
    return scope.value if scope is not None else None


class trace:
    """Attach TRACEPARENT (W3C Trace Context) to the calls of this thread or task in the block.  Members write it to
    the audit log and the slow-request log.  A malformed value is ignored, as the standard requires.

        with synod.trace("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"):
            client.put("/config/limit", b"10")
    """

    def __init__(self, traceparent: str) -> None:
        if not isinstance(traceparent, str):
            raise _arguments.wrong_type("traceparent", "str", traceparent)
        self._traceparent = b"" if "\0" in traceparent else traceparent.encode("ascii", "replace")

    def __enter__(self) -> None:
        trace_scope.set(_Scope(self._traceparent, trace_scope.get()))

    def __exit__(self, *_: object) -> None:
        _leave(trace_scope)


class Cancel:
    """A token with which one thread interrupts the calls of others.

        with cancel:                 # in a worker
            while True:
                handle(queue.take())
        cancel.cancel()              # in any thread, or in a signal handler

    Calls and waits in the block then raise Cancelled, which means that nothing was changed.  A write that was already
    sent waits one more second for its response, and otherwise raises Unknown.  Releasing and closing still work.  In
    nested blocks the innermost token applies."""

    def __init__(self) -> None:
        self._is_cancelled = False
        self._waits: "dict[object, int]" = {}  # the id of the object that each wait is for

    @property
    def cancelled(self) -> bool:
        """Whether cancel() was called."""
        return self._is_cancelled

    def cancel(self) -> None:
        """Cancel the current and all later calls that carry the token, and return at once."""
        self._is_cancelled = True
        for awaited in self._waits.copy().values():
            _wake(awaited)

    def __enter__(self) -> "Cancel":
        cancel_scope.set(_Scope(self, cancel_scope.get()))
        return self

    def __exit__(self, *_: object) -> None:
        _leave(cancel_scope)
