"""Work that runs under a lock or a term, which a closing client stops before it releases anything."""

import threading
import weakref
from contextvars import ContextVar
from typing import Optional

from ._arguments import Text

# A context variable, so that it also covers the tasks that the work starts and awaits.
_entered: "ContextVar[tuple[weakref.ref[Holder], ...]]" = ContextVar("synod.work", default=())


class Holder:
    """A lock that is awaited or has a `with` block, or a candidate.

    Work first becomes visible to _is_working(), and then checks whether its client is stopping.  A client does the
    reverse, so one of them notices the other without a mutex, which a signal handler could not take."""

    path: Text
    _delay_s = 0.0  # the lock delay
    _worker: Optional[threading.Thread] = None  # where the work began
    _native_id = 0  # of the real thread, which green ones share

    def _is_working(self) -> bool:
        """Whether work is running under it."""
        raise NotImplementedError

    def _has_scope(self) -> bool:
        """Whether work is running, or can start in a block or a loop that has been entered."""
        return self._is_working()

    def _stop(self) -> None:
        """Tell the work to stop, or withdraw if there is none.  Called repeatedly, in any thread."""
        raise NotImplementedError

    def _mark_caller(self) -> None:
        """Note that the current thread or task belongs to the work, so that it never waits for itself."""
        self._worker, self._native_id = threading.current_thread(), threading.get_native_id()
        others = [holder for holder in entered_holders() if holder is not self and holder._has_scope()]
        _entered.set(tuple(weakref.ref(holder) for holder in (*others, self)))


def entered_holders() -> "list[Holder]":
    """Return the holders whose work the current thread or task has joined."""
    return [holder for holder in (reference() for reference in _entered.get()) if holder is not None]
