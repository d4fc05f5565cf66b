"""Queues, barriers and counters.  They share their nodes with the C functions of any release."""

import contextlib
import ctypes
import math
from ctypes import POINTER, c_bool, c_char_p, c_int64, c_size_t, c_uint, c_uint64
from typing import Optional

from . import _arguments
from ._arguments import FOREVER_MS, Data, Text
from ._blocking import BlockingBase
from ._core import ClientCore
from ._decoding import Record
from ._handle import Operation, Request, check, check_cancel, failure, new_id
from ._library import constructor, function
from ._results import read_result, result_node
from .errors import Error, NoQuorum, NotFound, Timeout
from .values import Node

__all__ = ["Barrier", "Claim", "Counter", "Queue"]

_put = constructor("queue_put", c_char_p, c_char_p, c_size_t, c_uint)
_take = constructor("queue_take", c_char_p, c_uint)
_claim = constructor("queue_claim", c_char_p, c_uint)
_end_claim = constructor("queue_end_claim", c_char_p, c_uint64, c_uint, c_uint)
_enter = constructor("barrier_enter", c_char_p, c_uint, c_bool, c_uint)
_leave = constructor("barrier_leave", c_char_p, c_bool, c_uint)
_add = constructor("counter_add", c_char_p, c_int64, c_uint)
_accept = function("accept", c_uint64, POINTER(c_bool))
_undo = function("undo", c_uint64, c_uint64, c_bool, c_char_p, c_char_p, c_size_t)

RELEASED, ACKED, UNSEEN = range(3)  # enum claim_outcome


def _wait_ms(wait: Optional[float]) -> int:
    """Return 0 for a single try, whose requests have the client's timeout."""
    if wait is None:
        return FOREVER_MS
    return _arguments.timeout_ms(wait, "wait") if _arguments.seconds(wait, "wait") else 0


def _explain_wait(error: Error, record: Record) -> Error:
    """A wait that the ensemble could not serve in time is a timeout too."""
    return failure(Timeout.code, error.about, "the ensemble has no quorum") if isinstance(error, NoQuorum) else error


def _explain_try(error: Error, record: Record) -> Error:
    return failure(Timeout.code, error.about, "the queue is empty") if isinstance(error, NotFound) else error


def _claimed_node(record: Record) -> Node:
    """Read the whole result, because the number of deliveries follows it."""
    return read_result(record).node


class Attempt:
    """A take, or the entry into a barrier.  The library undoes it unless accept() succeeds."""

    def __init__(self, client: ClientCore, request: Request[Node], barrier: Optional[bytes] = None) -> None:
        self.operation = Operation(client, request.about)
        self._request = request
        self._barrier = barrier
        self._node = Node("", None, None, 0)
        self._is_accepted = c_bool(False)  # set by C, so that no exception can come between

    def start(self) -> None:
        self._request.start(self.operation)

    def accept(self, record: Record) -> Node:
        self._node = self._request.finish(record)
        code = _accept(self.operation.id, ctypes.byref(self._is_accepted))
        if code:
            check_cancel(self._request.about)
            check(code, self._request.about)
        return self._node

    def abandon(self) -> None:
        """Undo the attempt in the background, even if it was accepted."""
        if self._is_accepted.value:
            path, data = self._barrier or _arguments.text(self._node.path, "path"), self._node.data
            client_id = self.operation.client._client_id
            check(_undo(new_id(), client_id, self._barrier is not None, path, data, len(data or b"")),
                  path, "it could not be undone after an interruption")
        self.operation.release()


class ClaimBase:
    """The item and the requests of both APIs' Claim."""

    path: str
    """The path that put() returned.  It is the same for every delivery of the item."""
    data: Optional[bytes]
    """The item's data."""
    token: int
    """A fencing token, which is larger for each delivery."""
    deliveries: int
    """How often the item has been claimed, including this time."""

    def __init__(self, client: ClientCore, item: Node, deliveries: int = 1) -> None:
        self.path, self.data, self.token, self.deliveries = item.path, item.data, item.revision, deliveries
        self._client = client
        self._is_ended = False
        self._is_in_doubt = False  # a transaction that was to acknowledge it has not succeeded

    @property
    def guard(self) -> tuple[str, int]:
        """The path and the fencing token, with which another process can guard a write or acknowledge the item."""
        return self.path, self.token

    def __repr__(self) -> str:
        return "<Claim %r token=%d deliveries=%d>" % (self.path, self.token, self.deliveries)

    def _end_request(self, outcome: int, timeout: Optional[float]) -> Request[None]:
        def create(*arguments: object) -> int:
            code: int = _end_claim(*arguments)
            self._is_ended = True  # only now, so that the block still ends a claim whose ack() was interrupted
            return code

        arguments = _arguments.text(self.path, "path"), self.token, outcome, _arguments.timeout_ms(timeout)
        return Request(create, arguments, self.path, lambda _: None, cancellable=False)


class ClaimAttempt(Attempt):
    """An attempt that is undone by releasing its claim."""

    def accept_claim(self, record: Record) -> "tuple[Node, int]":
        """Return the item and the number of its deliveries."""
        return self.accept(record), record.u64()

    def abandon(self) -> None:
        if self._is_accepted.value:
            client = self.operation.client
            with contextlib.suppress(Error):
                ClaimBase(client, self._node)._end_request(UNSEEN, math.inf).start(Operation(client, self._node.path))
        self.operation.release()


class _Leave(Request[Node]):
    """It starts even if the Cancel token is cancelled, because the others would wait for a participant that stays."""

    def start(self, operation: Operation) -> None:
        operation.open(self.create, *self.arguments)


class _Recipe:
    def __init__(self, path: Text) -> None:
        self._path = _arguments.text(path, "path")
        self.path = path

    def __repr__(self) -> str:
        return "<%s %r>" % (type(self).__name__, self.path)


class QueueBase(_Recipe):
    """The requests of both APIs' Queue."""

    def _put_request(self, data: Optional[Data], timeout: Optional[float]) -> Request[str]:
        value = _arguments.data(data)
        return Request(_put, (self._path, value, len(value or b""), _arguments.timeout_ms(timeout)), self.path,
                       lambda record: result_node(record).path)

    def _take_request(self, wait: Optional[float], claims: bool = False) -> Request[Node]:
        wait_ms = _wait_ms(wait)
        return Request(_claim if claims else _take, (self._path, wait_ms), self.path,
                       _claimed_node if claims else result_node, _explain_wait if wait_ms else _explain_try)


class BarrierBase(_Recipe):
    """The requests of both APIs' Barrier."""

    def __init__(self, path: Text, count: int, wait: Optional[float]) -> None:
        super().__init__(path)
        self.count = _arguments.integer(count, "count", 1, _arguments.U32_MAX)
        _wait_ms(wait)
        self._wait = wait

    def _entry(self, client: ClientCore, wait: Optional[float]) -> Attempt:
        wait_ms = _wait_ms(wait)
        request = Request(_enter, (self._path, self.count, wait_ms == 0, wait_ms), self.path, result_node,
                          _explain_wait if wait_ms else None)
        return Attempt(client, request, self._path)

    def _leave_request(self, wait: Optional[float]) -> Request[Node]:
        wait_ms = _wait_ms(wait)
        return _Leave(_leave, (self._path, wait_ms == 0, wait_ms), self.path, result_node,
                      _explain_wait if wait_ms else None)


class CounterBase(_Recipe):
    """The requests of both APIs' Counter."""

    def _add_request(self, delta: int, timeout: Optional[float]) -> Request[int]:
        arguments = (self._path, _arguments.integer(delta, "delta", -2**63, 2**63 - 1), _arguments.timeout_ms(timeout))
        return Request(_add, arguments, self.path, lambda record: int(result_node(record).data or b"0"))


class Claim(ClaimBase):
    """A claimed item.  The end of its block acknowledges it, and an exception releases it.

    Without a block it lasts until ack(), release() or the end of the session.  A write with guard=claim raises Fenced
    once it has ended.  The operation ("ack", claim) acknowledges it in a transaction; if that raises, the end of the
    block releases the item even if the exception was caught."""

    _client: BlockingBase

    def ack(self, timeout: Optional[float] = None) -> None:
        """Delete the item.  Raises Fenced if the claim has ended.  After Unknown, the client keeps trying."""
        self._client._run_request(self._end_request(ACKED, timeout))

    def release(self, timeout: Optional[float] = None) -> None:
        """Return the item to the queue; after a pause if it has failed before.  It raises the errors of ack()."""
        self._client._run_request(self._end_request(RELEASED, timeout))

    def __enter__(self) -> "Claim":
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if self._is_ended:
            return
        if kind is None and not self._is_in_doubt:
            self._client._run_at_exit(self._end_request(ACKED, math.inf))
        else:
            self._client._run_briefly(self._end_request(RELEASED, math.inf))


class Queue(QueueBase):
    """A first-in, first-out queue at `path`.  claim() delivers each item at least once, and take() at most once."""

    def __init__(self, client: BlockingBase, path: Text) -> None:
        super().__init__(path)
        self._client = client

    def put(self, data: Optional[Data], timeout: Optional[float] = None) -> str:
        """Append an item, and return its path."""
        return self._client._run_request(self._put_request(data, timeout))

    def claim(self, wait: Optional[float] = None) -> Claim:
        """Claim the first item.  Raises Timeout if none comes within WAIT seconds; 0 tries once.

        Other consumers skip the item.  It is delivered again if the session ends before it is acknowledged.  An
        item that returns more than once goes behind the others.  After any exception nothing stays claimed."""
        attempt = ClaimAttempt(self._client, self._take_request(wait, claims=True))
        try:
            attempt.start()
            return Claim(self._client, *attempt.accept_claim(self._client._outcome(attempt.operation)))
        except BaseException:
            attempt.abandon()
            raise

    def take(self, wait: Optional[float] = None) -> Node:
        """Remove the first item and return it.  Raises Timeout if none comes within WAIT seconds; 0 tries once.

        If the take is cancelled or interrupted after the ensemble has removed an item, the client puts the item back
        in its old place, at the latest in close().  That needs the permission to create, and a failure is logged as a
        warning.  After Unknown an item may be lost, as it is if the process dies before it has handled the item."""
        attempt = Attempt(self._client, self._take_request(wait))
        try:
            attempt.start()
            return attempt.accept(self._client._outcome(attempt.operation))
        except BaseException:
            attempt.abandon()
            raise


class Barrier(BarrierBase):
    """A double barrier at `path`: a `with` block begins when `count` clients have entered, and ends when all have left.

    A participant is a session, so each needs its own client.  A block that raises leaves without waiting."""

    def __init__(self, client: BlockingBase, path: Text, count: int, wait: Optional[float] = None) -> None:
        super().__init__(path, count, wait)
        self._client = client

    def enter(self, wait: Optional[float] = None) -> None:
        """Wait until `count` clients have entered.  Raises Timeout after WAIT seconds, or Exists if this one is inside.

        A participant that times out, is cancelled or is interrupted is removed, and is no longer counted.  That happens
        in the background, so an immediate retry can raise Exists."""
        attempt = self._entry(self._client, wait)
        try:
            attempt.start()
            attempt.accept(self._client._outcome(attempt.operation))
        except BaseException:
            attempt.abandon()
            raise

    def leave(self, wait: Optional[float] = None) -> None:
        """Leave, and wait until all have left.  Raises Timeout after WAIT seconds, or NotFound if it is not inside."""
        self._client._run_request(self._leave_request(wait))

    def __enter__(self) -> "Barrier":
        self.enter(self._wait)
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if kind is None:
            self.leave(self._wait)
        else:
            self._client._run_briefly(self._leave_request(0))


class Counter(CounterBase):
    """A signed 64-bit number, stored in decimal in the node at `path`.  It is 0 while the node does not exist."""

    def __init__(self, client: BlockingBase, path: Text) -> None:
        super().__init__(path)
        self._client = client

    def add(self, delta: int = 1, timeout: Optional[float] = None) -> int:
        """Add DELTA atomically, and return the sum.  Raises BadArgument if the data is no number or it overflows."""
        return self._client._run_request(self._add_request(delta, timeout))

    def get(self, timeout: Optional[float] = None) -> int:
        """Return the current value."""
        return self.add(0, timeout)


class RecipesMixin(BlockingBase):
    """The methods of Client for queues, barriers and counters.  They send no request."""

    def queue(self, path: Text) -> Queue:
        """Return the queue at PATH, which its first put() creates."""
        return Queue(self, path)

    def barrier(self, path: Text, count: int, wait: Optional[float] = None) -> Barrier:
        """Return the barrier at PATH for COUNT clients.  WAIT limits each of the two waits of a `with` block."""
        return Barrier(self, path, count, wait)

    def counter(self, path: Text) -> Counter:
        """Return the counter at PATH, which its first add() creates."""
        return Counter(self, path)
