"""What the locks of both APIs share: arguments, requests, and the state of a grant."""

import ctypes
import weakref
from ctypes import POINTER, c_bool, c_char_p, c_int64, c_size_t, c_uint, c_uint64, c_void_p
from typing import Callable, Iterator, NamedTuple, Optional, TypeVar, Union

from . import _arguments
from ._arguments import Data, Text
from ._core import ClientCore
from ._decoding import FINAL, Record
from ._handle import Handle, Operation, Request, check_cancel, failure
from ._library import constructor, function
from ._options import LeaseId, id_of
from ._resource import Resource
from ._results import read_result
from ._shutdown import Holder
from ._structures import Call, reserved
from .errors import Closed, Error, Exists, Forked, Held, NoQuorum, NotFound, NotHeld, Timeout, Unknown

L = TypeVar("L", bound="LockBase")

DELAY_MAX_MS = 600_000


class LockOptions(ctypes.Structure):
    c_name = "synod_lock_options"
    _fields_ = [("value", c_char_p), ("size", c_size_t), ("shared", c_bool), ("limit", c_uint), ("delay_ms", c_uint),
                ("try_only", c_bool), ("wait_ms", c_uint), ("on_acquired", c_void_p), ("on_lost", c_void_p),
                ("context", c_void_p), ("message", c_void_p), ("message_size", c_size_t), ("concurrent", c_uint64),
                reserved(3)]


class ContendOptions(ctypes.Structure):
    c_name = "synod_contend_options"
    _fields_ = [("call", Call), ("value", c_char_p), ("size", c_size_t), ("shared", c_bool), ("try_only", c_bool),
                ("limit", c_uint), ("delay_ms", c_uint), ("lease", c_uint64), reserved(3)]


_lock = constructor("lock", c_char_p, POINTER(LockOptions))
_lock_remaining = function("lock_remaining", c_uint64, returns=c_int64)
_lock_stop = function("lock_stop", c_uint64)
_unlock = constructor("unlock", c_uint64, c_uint)
_proclaim = constructor("lock_proclaim", c_uint64, c_char_p, c_size_t, c_uint)
_contend = constructor("contend", c_char_p, POINTER(ContendOptions))
_withdraw = constructor("withdraw", c_char_p, c_uint64, c_uint64, c_uint)


class Contender(NamedTuple):
    """A place in a lock's queue, as contend() returns it."""
    path: str  # of the contender's node, which gets a "granted" change when its turn comes
    token: int  # the fencing token; 0 while it waits
    ahead: int  # contenders ahead in the queue
    revision: int


def _lease_id(lease: Optional[LeaseId]) -> int:
    return 0 if lease is None else id_of(lease, "lease")


def _describe(options: Union[LockOptions, ContendOptions], value: Optional[Data], shared: bool, holders: int,
              delay: Optional[float], try_only: bool) -> None:
    data = _arguments.data(value, "value")
    options.value, options.size = data, len(data or b"")
    options.shared, options.try_only = shared, try_only
    options.limit = _arguments.integer(holders, "holders", 0, _arguments.U32_MAX)
    options.delay_ms = _arguments.duration_ms(delay, "delay", DELAY_MAX_MS)


def contend_request(path: Text, value: Optional[Data], shared: bool, holders: int, delay: Optional[float],
                    try_only: bool, lease: Optional[LeaseId], timeout: Optional[float]) -> Request[Contender]:
    def decode(record: Record) -> Contender:
        result = read_result(record)
        return Contender(result.node.path, result.token, result.ahead, result.revision)

    options = ContendOptions(lease=_lease_id(lease))
    options.call.timeout_ms = _arguments.timeout_ms(timeout)
    _describe(options, value, shared, holders, delay, try_only)
    return Request(_contend, (_arguments.text(path, "path"), options), path, decode)


def withdraw_request(path: Text, token: int, lease: Optional[LeaseId], timeout: Optional[float]) -> Request[int]:
    arguments = (_arguments.text(path, "path"), _lease_id(lease), _arguments.integer(token, "token"),
                 _arguments.timeout_ms(timeout))
    return Request(_withdraw, arguments, path, lambda record: read_result(record).token, cancellable=False)


class _LockHandle(Handle):
    """`owner` is the thread or task that is expected to release the lock, or None."""

    __slots__ = ("owner",)

    is_lock = True
    owner: object


# The lock that was last granted for each client, path and id() of an owner.
_latest: "weakref.WeakValueDictionary[tuple[int, bytes, int], _LockHandle]" = weakref.WeakValueDictionary()


class Grant(Resource):
    """What a lock and a term have in common."""

    _ask_remaining: Callable[[int], int]

    def __init__(self, handle: Handle, token: int = 0) -> None:
        self.path = handle.about
        self._handle = handle
        self._token = token

    @property
    def remaining(self) -> float:
        """How long it is still certain to be held.  Once this is 0, it stays 0."""
        return max(0, self._ask_remaining(self._handle.id)) / 1000

    @property
    def held(self) -> bool:
        """Whether it is still certain to be held."""
        return self._ask_remaining(self._handle.id) > 0

    @property
    def guard(self) -> "tuple[Text, int]":
        """The path and the fencing token, which can be passed to another process as its `guard`."""
        return self.path, 0 if self._handle.client._is_inherited() else self._token

    def __repr__(self) -> str:
        return "<%s %r token=%d %s>" % (type(self).__name__, self.path, self._token, "held" if self.held else "ended")

    def __reduce__(self) -> "tuple[object, ...]":
        raise TypeError("a %s cannot be pickled or copied; pass its guard instead" % type(self).__name__)


class LockBase(Grant, Holder):
    """The base of the locks of both APIs.  The arguments are checked here, and _request() asks for the lock."""

    _ask_remaining = staticmethod(_lock_remaining)
    _handle: _LockHandle

    contender = ""  # the path of the holder's node
    _has_block = False  # its `with` block has begun
    _was_stopped = False  # by its closing client, while it was held

    def __init__(self: L, client: ClientCore, path: Text, value: Optional[Data], shared: bool, holders: int,
                 wait: Optional[float], try_only: bool, on_lost: Optional[Callable[[L], object]],
                 delay: Optional[float]) -> None:
        client._check_callback(on_lost, "on_lost")
        self._key = client._client_id, _arguments.text(path, "path")
        is_expired = _arguments.seconds(wait, "wait") == 0
        self._tries_once = is_expired and not try_only
        self._options = LockOptions(wait_ms=0 if is_expired else _arguments.timeout_ms(wait, "wait"), concurrent=1)
        _describe(self._options, value, shared, holders, delay, try_only or self._tries_once)
        self._on_lost: Optional[Callable[..., object]] = on_lost
        self._is_released = False
        self._delay_s = self._options.delay_ms / 1000
        super().__init__(_LockHandle(client, path))

    @property
    def token(self) -> int:
        """The fencing token, or 0 if the lock is lost.  After release() it is the token that the lock had."""
        return self.guard[1] if self._is_released or self.held or self._was_stopped else 0

    def _enclosing(self, owner: object) -> "Iterator[_LockHandle]":
        """Yield the locks at this path that the caller would have to release itself."""
        other = None if owner is None else _latest.get((*self._key, id(owner)))
        if other is not None and other.owner is owner:
            yield other

    def _request(self, owner: object) -> None:
        handle = self._handle
        check_cancel(self.path)
        for other in () if self._options.try_only else self._enclosing(owner):
            if (remaining := _lock_remaining(other.id)) >= 0:
                state = "holds the lock" if remaining else "has lost the lock but not released it"
                raise failure(Exists.code, self.path, f"this thread or task {state}, and would wait for itself")
        handle.owner = owner
        handle.open(_lock, self._key[1], self._options)
        handle.client._holders[handle.id] = self
        handle.client._check_not_stopping(self.path)

    def _accept(self, record: Optional[Record]) -> None:
        """Take the lock's first event."""
        assert record is not None
        if record.kind == FINAL:
            if self._tries_once and record.error in (Held.code, NoQuorum.code):
                raise failure(Timeout.code, self.path, record.message or str(failure(record.error)))
            raise failure(record.error, self.path, record.message)
        self._token, self.contender = record.u64(), record.text()
        self._set_owner(self._handle.owner)
        self._handle.keep()
        self._handle.client._holders.pop(self._handle.id, None)
        if self._on_lost is not None:
            self._handle.listen(self._on_end)

    def _set_owner(self, owner: object) -> None:
        self._handle.owner = owner
        _latest[(*self._key, id(owner))] = self._handle

    def _begin_block(self, owner: object) -> None:
        client = self._handle.client
        self._set_owner(owner)
        if not self._is_released:
            self._has_block = True
            self._mark_caller()
            client._holders[self._handle.id] = self
            client._check_not_stopping(self.path)

    def _is_working(self) -> bool:
        return self._has_block and self._handle.id in self._handle.client._holders

    def _stop(self) -> None:
        if self._has_block:
            self._was_stopped |= self.held
            _lock_stop(self._handle.id)
        else:
            self._handle.release()

    def _check_exit(self, kind: object, record: Optional[Record]) -> None:
        """Raise the error of a block's release.  Without a response, the lock was still held to the block's end."""
        if kind is None and record is not None and record.error not in (0, Unknown.code, Closed.code):
            raise failure(record.error, self.path)

    def _on_end(self, record: Record) -> None:
        if record.error != Closed.code:
            self._handle.client._invoke(self._on_lost, self)

    def _begin_release(self, timeout: Optional[float]) -> Optional[Operation]:
        """Return the operation that has the outcome, or None if there is nothing to release."""
        timeout_ms = _arguments.timeout_ms(timeout)
        try:
            self._is_released = True
            operation = Operation(self._handle.client, self.path)
            operation.open(_unlock, self._handle.id, timeout_ms)
            return operation
        except (Closed, Forked):
            return None
        finally:
            self._handle.release()

    def _abandon(self) -> None:
        """Release the lock or leave its queue in the background."""
        self._handle.release()
        self._is_released = True

    def _proclaim_request(self, value: Data, timeout: Optional[float]) -> Request[None]:
        def explain(error: Error, _: Record) -> Error:
            return NotHeld(error.about) if isinstance(error, NotFound) else error

        data = _arguments.data(value, "value")
        arguments = self._handle.id, data, len(data or b""), _arguments.timeout_ms(timeout)
        return Request(_proclaim, arguments, self.path, lambda _: None, explain)
