"""Locks, and leadership as a lock with a value."""

import inspect
import sys
import threading
import weakref
from types import FrameType
from typing import Callable, Iterator, Optional, TypeVar

from . import _arguments
from ._arguments import Data, Text
from ._blocking import BlockingBase
from ._green import current_caller
from ._handle import Handle, Operation, check
from ._locking import Contender, LockBase, _LockHandle, contend_request, withdraw_request
from ._options import LeaseId
from ._resource import is_interruption
from ._shutdown import entered_holders
from .errors import Closed, Error, Forked

__all__ = ["Contender", "Leadership", "Lock"]

L = TypeVar("L", bound="Lock")

# The locks whose `with` block is in a generator, by client, path and id() of the generator's frame.
_in_generators: "weakref.WeakValueDictionary[tuple[int, bytes, int], Lock]" = weakref.WeakValueDictionary()


def await_loss(client: BlockingBase, handle: Handle, timeout: Optional[float]) -> bool:
    try:
        return client._await_event(handle, _arguments.seconds(timeout, "timeout")) is not None
    except (Closed, Forked):
        return True


class Lock(LockBase):
    """A lock, held until the end of the `with` block or release(), or else until its client closes.

    A write with guard=lock raises Fenced once the lock is lost.  Leaving the block after the lock was lost raises
    NotHeld.  Release or close a lost lock too: until then, its client does not get the lock again.  `contender` is the
    path of the holder's node.  In a forked child the lock is not held.  Another process can use the lock's `guard`."""

    _client: BlockingBase
    _generator: Optional[FrameType] = None

    def _enclosing(self, owner: object) -> Iterator[_LockHandle]:
        """A pool thread serves other requests, each in a context of its own, while a block is suspended at a `yield`.
        The block may then resume on any thread."""
        yield from super()._enclosing(owner)
        caller = current_caller()
        for holder in entered_holders():
            if isinstance(holder, Lock) and holder._key == self._key and holder._handle.owner is caller:
                yield holder._handle
        frame = sys._getframe().f_back if _in_generators else None
        while frame is not None:
            if (lock := _in_generators.get((*self._key, id(frame)))) is not None and lock._generator is frame:
                yield lock._handle
            frame = frame.f_back

    def _acquire(self: L, client: BlockingBase) -> L:
        """A worker may acquire a lock for another thread, as in run_in_executor(), so it owns one only in `with`."""
        try:
            self._client = client
            caller = current_caller()
            self._request(caller if caller is threading.main_thread() else None)
            self._accept(client._await_event(self._handle))
            client._await_states()
            return self
        except BaseException:
            self._abandon()
            raise

    def wait_lost(self, timeout: Optional[float] = None) -> bool:
        """Wait until the lock is lost or released and return True, or return False after TIMEOUT."""
        return await_loss(self._client, self._handle, timeout)

    def release(self, timeout: Optional[float] = None) -> None:
        """Release the lock.  It may be repeated, and continues in the background if it is interrupted.

        Raises NotHeld if the lock was lost, and Unknown if the ensemble does not respond within TIMEOUT.  Outside a
        callback, it first waits up to 2 seconds for a call of on_lost that is due."""
        try:
            operation = self._release_after_on_lost(timeout)
        except BaseException:
            self._abandon()
            raise
        if operation is not None:
            check(self._client._outcome(operation, cancellable=False).error, self.path)

    def _release_after_on_lost(self, timeout: Optional[float]) -> Optional[Operation]:
        if self._on_lost is not None:
            self._client._await_on_lost(self._handle)
        return self._begin_release(timeout)

    def close(self) -> None:
        """Like release(), but raise no error."""
        try:
            self.release()
        except Error:
            pass
        except BaseException:
            self._abandon()
            raise

    def __enter__(self: L) -> L:
        try:  # a signal handler can raise at any line
            self._begin_block(current_caller())
            if (frame := sys._getframe(1)).f_code.co_flags & inspect.CO_GENERATOR:
                self._generator = frame
                _in_generators[(*self._key, id(frame))] = self
            return self
        except BaseException:
            self._abandon()
            raise

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            self._generator = None
            if not is_interruption(kind):
                if (operation := self._release_after_on_lost(None)) is not None:
                    self._check_exit(kind, self._client._await_exit(operation))
            elif (operation := self._begin_release(None)) is not None:
                self._client._await_briefly(operation)  # a child of `multiprocessing` exits without closing its client
        except BaseException:
            self._abandon()
            raise


class Leadership(Lock):
    """Leadership of an election: a lock whose value names the leader."""

    def proclaim(self, value: Data, timeout: Optional[float] = None) -> None:
        """Replace the leader's value.  Raises NotHeld or Fenced if the leadership is lost."""
        self._client._run_request(self._proclaim_request(value, timeout))


class LocksMixin(BlockingBase):
    """The methods of Client for locks."""

    def lock(self, path: Text, value: Optional[Data] = None, shared: bool = False, holders: int = 0,
             wait: Optional[float] = None, try_only: bool = False,
             on_lost: Optional[Callable[[Lock], object]] = None, *, delay: Optional[float] = None) -> Lock:
        """Acquire the lock at PATH.  Waiters are served in order of arrival.

        value     the contender's data, such as a host name
        shared    a read lock, held together with other shared holders
        holders   for a semaphore, the maximum number of holders
        wait      raise Timeout after this time; 0 tries once, and None waits for ever
        try_only  raise Held instead of waiting
        on_lost   called with the lock if it is lost
        delay     for this long after the holder loses the lock without releasing it, nobody gets it

        Each thread or greenlet counts as one holder.  Locks are not reentrant: one that asks for a lock inside that
        lock's `with` block gets Exists, and so does the main thread if it has acquired the lock without `with`.  While
        a block is suspended at a `yield`, other requests on its pool thread wait, if each has its own contextvars
        context.  After any exception the lock is neither held nor awaited.

        Up to 512 threads or tasks of a client hold one semaphore or shared lock together.  All but one use a lease,
        which costs two more writes.  If the lease is refused, they take turns."""
        return Lock(self, path, value, shared, holders, wait, try_only, on_lost, delay)._acquire(self)

    def lead(self, path: Text, value: Data = "", wait: Optional[float] = None,
             on_lost: Optional[Callable[[Leadership], object]] = None, *, delay: Optional[float] = None) -> Leadership:
        """Campaign once, and wait until this client is the leader.  The arguments are those of lock()."""
        return Leadership(self, path, value, False, 0, wait, False, on_lost, delay)._acquire(self)

    def contend(self, path: Text, value: Optional[Data] = None, *, shared: bool = False, holders: int = 0,
                delay: Optional[float] = None, try_only: bool = False, lease: Optional[LeaseId] = None,
                timeout: Optional[float] = None) -> Contender:
        """Take the lock or join its queue in one request, without waiting for the grant.

        The contender lasts until withdraw() or the end of the session, even if this call is interrupted.  With LEASE
        it belongs to that lease instead, and any client can repeat the call to learn its position or token."""
        self._owns_nodes |= lease is None
        return self._run_request(contend_request(path, value, shared, holders, delay, try_only, lease, timeout))

    def withdraw(self, path: Text, *, token: int = 0, lease: Optional[LeaseId] = None,
                 timeout: Optional[float] = None) -> int:
        """Remove the contender of the session or LEASE, and return its token, or 0 if it was waiting.

        Raises NotHeld if there is none.  TOKEN, unless it is 0, must be the contender's."""
        return self._run_request(withdraw_request(path, token, lease, timeout))
