"""What the candidates and observers of both APIs share."""

import time
import weakref
from concurrent.futures import Future
from ctypes import c_char_p, c_int64, c_size_t, c_uint, c_uint64
from typing import Callable, Generic, NamedTuple, Optional, TypeVar

from . import _arguments
from ._arguments import Data, Text
from ._core import ClientCore, log
from ._decoding import FINAL, Record
from ._handle import Handle, Operation, Request, failure
from ._library import constructor, function, query
from ._locking import DELAY_MAX_MS, Grant
from ._resource import Resource
from ._results import result_node
from ._shutdown import Holder
from .errors import BadArgument, Closed, Error, Forked, error_for

T = TypeVar("T", bound="TermBase")

_GRANTED, _DEPOSED = 1, 2  # as in client/binding/locks.h

_leader = constructor("leader", c_char_p, c_uint)
_observe = constructor("observe", c_char_p)
_candidate = constructor("candidate", c_char_p, c_char_p, c_size_t, c_uint)
_problem = query("candidate_problem")
_proclaim = constructor("candidate_proclaim", c_uint64, c_char_p, c_size_t, c_uint)
_stop = constructor("candidate_stop", c_uint64, c_uint)
_term = constructor("term", c_uint64)
_term_remaining = function("term_remaining", c_uint64, returns=c_int64)
_term_yield = function("term_yield", c_uint64)


class Leader(NamedTuple):
    """The state of an election.  It is false if there is no leader, or if the leader is unknown."""
    token: int  # the leader's fencing token; 0: none
    value: Optional[bytes]
    session: int
    revision: int
    error: Optional[Error] = None  # for on_leader: why the election can no longer be observed, such as Denied

    def __bool__(self) -> bool:
        return self.token != 0


def leader_request(path: Text, timeout: Optional[float]) -> Request[Optional[bytes]]:
    return Request(_leader, (_arguments.text(path, "path"), _arguments.timeout_ms(timeout)), path,
                   lambda record: result_node(record).data)


def _error(code: int, path: Text, message: str = "") -> Optional[Error]:
    about = path.decode("utf-8", "replace") if isinstance(path, bytes) else path
    return error_for(code, about, message) if code else None


def _read_leader(record: Record, path: Text) -> Leader:
    if record.kind == FINAL:
        return Leader(0, None, 0, 0, _error(record.error, path))
    token, session, revision, code = record.u64(), record.u64(), record.u64(), record.u32()
    return Leader(token, record.data(), session, revision, _error(code, path, record.text()))


class ObserverBase(Resource):
    """The base of the observers of both APIs."""

    def __init__(self, client: ClientCore, path: Text, on_leader: Optional[Callable[[Leader], object]]) -> None:
        client._check_callback(on_leader, "on_leader")
        self.path = path
        self._on_leader = on_leader
        self._handle = Handle(client, path)
        try:
            self._handle.open(_observe, _arguments.text(path, "path"))
            if on_leader is not None:
                self._handle.listen(self._on_event)
        except BaseException:
            self._handle.release()
            raise

    def _on_event(self, record: Record) -> None:
        if record.error != Closed.code:
            self._handle.client._invoke(self._on_leader, _read_leader(record, self.path))

    def _begin_next(self, timeout: Optional[float]) -> float:
        if self._on_leader is not None:
            raise failure(BadArgument.code, self.path, "an observer with on_leader cannot be iterated")
        return _arguments.seconds(timeout, "timeout")

    def _finish_next(self, record: Optional[Record]) -> Optional[Leader]:
        leader = None if record is None else _read_leader(record, self.path)
        if leader is not None and leader.error is not None:
            raise leader.error
        return leader


class TermBase(Grant):
    """The base of the terms of both APIs."""

    _ask_remaining = staticmethod(_term_remaining)
    _has_resigned = False

    @property
    def token(self) -> int:
        """The term's fencing token, also after it has ended.  In a forked child it is 0."""
        return self.guard[1]

    def resign(self) -> None:
        """Declare that the term's work has stopped: step down, and join the end of the queue.  Returns at once."""
        self._has_resigned = True
        _term_yield(self._handle.id)


class CandidateBase(Resource, Holder, Generic[T]):
    """The base of the candidates of both APIs.

    After a lost term, the library campaigns again when all handles of that term are released.  With callbacks, a
    second handle delivers the term's events, so that wait_lost() does not take them."""

    _term_class: "type[T]"
    _has_block = False  # its `with` block is running
    _loop: "Optional[weakref.ref[object]]" = None  # the iterator of a `for` loop, which dies with that loop
    _loop_owner: object = None  # the thread or task of that loop
    _stop_deadline = 0.0
    _is_stopped = False  # it withdraws when its work has returned

    def __init__(self, client: ClientCore, path: Text, value: Data, delay: Optional[float],
                 on_elected: Optional[Callable[[T], object]],
                 on_deposed: Optional[Callable[[T, Optional[Error]], object]],
                 on_error: Optional[Callable[[Error], object]]) -> None:
        for name, callback in ("on_elected", on_elected), ("on_deposed", on_deposed), ("on_error", on_error):
            client._check_callback(callback, name)
        data = _arguments.data(value, "value")
        delay_ms = _arguments.duration_ms(delay, "delay", DELAY_MAX_MS)
        self.path = path
        self._on_elected, self._on_deposed, self._on_error = on_elected, on_deposed, on_error
        self._has_callbacks = on_elected is not None or on_deposed is not None
        self._term: Optional[T] = None
        self._work: "Optional[Future[None]]" = None  # done when a coroutine on_elected has returned
        self._owes_on_deposed = False
        self._delay_s = delay_ms / 1000
        self._handle = Handle(client, path)
        try:
            self._handle.open(_candidate, _arguments.text(path, "path"), data, len(data or b""), delay_ms)
            client._holders[self._handle.id] = self
            client._check_not_stopping(path)
            self._handle.listen(self._on_problem)
            if self._has_callbacks:
                self._follow_next_term()
        except BaseException:
            self._handle.release()
            raise

    @property
    def term(self) -> Optional[T]:
        """The term from next() or on_elected, as long as it is held; otherwise None."""
        term = self._term
        return term if term is not None and term.held else None

    def problem(self) -> Optional[Error]:
        """Return why campaigning currently fails, or None."""
        reader = self._handle.ask(_problem)
        return _error(reader.u32(), self.path, reader.text())

    def _on_problem(self, record: Record) -> None:
        if record.kind == FINAL:
            return
        error = _error(record.u32(), self.path, record.text())
        if self._on_error is None:
            log.warning("campaigning failed and will be retried: %s", error)
        self._handle.client._invoke(self._on_error, error)

    def _open_term(self, handle: Handle, token: int = 0) -> Handle:
        handle.open(_term, token, parent=self._handle)
        return handle

    def _new_handle(self) -> Handle:
        return Handle(self._handle.client, self.path)

    def _drop_term(self) -> None:
        term = self._term
        if term is not None:
            if self._is_stopped:
                self._handle.release()
            term.resign()
            term._handle.release()
            self._term = None

    def _begin_term(self, handle: Handle, token: int) -> T:
        """Raises Closed if the client is stopping its work."""
        term = self._term = self._term_class(handle, token)
        try:
            self._mark_caller()
            handle.client._check_not_stopping(self.path)
        except BaseException:
            self._term = None
            raise
        return term

    # When the client closes.  A term outside of callbacks, a block and a loop has no known end, and is not work.

    def _has_loop(self) -> bool:
        return self._loop is not None and self._loop() is not None

    def _has_scope(self) -> bool:
        is_open = self._handle.id in self._handle.client._holders
        return is_open and (self._has_callbacks or self._has_block or self._has_loop())

    def _is_working(self) -> bool:
        term = self._term
        return term is not None and self._has_scope() and (self._has_callbacks or not term._has_resigned)

    def _stop(self) -> None:
        if not self._is_working():
            self._handle.release()
        elif not self._is_stopped:
            self._is_stopped = True
            operation = Operation(self._handle.client, self.path)  # not open(), which asyncio allows only in its loop
            _stop(operation.id, operation.client._client_id, None, self._handle.id, 0)

    # With callbacks.  The final event of a term is delivered after on_deposed has finished.

    _head_start_s = 0.25  # of on_elected, so that one that only starts the work is not overtaken by on_deposed

    def _start_work(self, on_elected: Callable[[T], object], term: T) -> object:
        """Call ON_ELECTED so that on_deposed waits for it only during its head start."""
        raise NotImplementedError

    def _report_deposed(self, record: Record) -> None:
        if self._owes_on_deposed:
            self._owes_on_deposed = False
            self._handle.client._invoke(self._on_deposed, self._term, _error(record.u32(), self.path))

    def _has_callbacks_due(self) -> bool:
        return self._handle.id in self._handle.client._event_listeners

    def _follow_next_term(self) -> None:
        events = self._open_term(self._new_handle())
        events.listen(lambda record: self._on_term_event(events, record))

    def _on_term_event(self, events: Handle, record: Record) -> None:
        client = self._handle.client
        try:
            if record.kind == _GRANTED:
                token = record.u64()
                term = self._begin_term(self._open_term(self._new_handle(), token), token)
                self._owes_on_deposed = True
                if self._on_elected is None or self._on_deposed is None:
                    client._invoke(self._on_elected, term)
                elif term.held:
                    client._invoke(self._start_work, self._on_elected, term)
                else:  # on_deposed would race with the start of on_elected
                    self._owes_on_deposed = False
            elif record.kind == _DEPOSED:
                self._report_deposed(record)
            elif self._work is not None:
                work, self._work = self._work, None
                work.add_done_callback(lambda _: self._on_term_event(events, record))
            elif record.error == Closed.code:
                self._handle.release()
                events.release()
            else:
                self._drop_term()
                events.release()
                self._follow_next_term()
        except Closed:
            events.release()

    # With next().

    def _begin_next(self) -> Handle:
        if self._has_callbacks:
            raise failure(BadArgument.code, self.path, "a candidate with on_elected or on_deposed cannot be iterated")
        self._drop_term()
        return self._new_handle()

    def _finish_next(self, handle: Handle, record: Optional[Record]) -> Optional[T]:
        if record is None:
            handle.release()
            return None
        if record.kind == FINAL:
            raise failure(record.error, self.path)
        return self._begin_term(handle, record.u64())

    def _proclaim_request(self, value: Data, timeout: Optional[float]) -> Request[None]:
        data = _arguments.data(value, "value")
        arguments = self._handle.id, data, len(data or b""), _arguments.timeout_ms(timeout)
        return Request(_proclaim, arguments, self.path, lambda _: None)

    def _is_loop_stopping(self) -> bool:
        """Whether to keep waiting for the loop's body.  If not, withdraw."""
        if self._has_callbacks:
            return False
        if self._is_working() and time.monotonic() < self._stop_deadline:
            return True
        self._handle.release()
        return False

    def _begin_close(self, caller: object, timeout: Optional[float] = None) -> Optional[Operation]:
        """Return the operation that has the outcome, or None.  With callbacks, the term's final event withdraws.

        If the loop of another thread or task is in a term, CALLER waits while _is_loop_stopping() is true."""
        timeout_ms = _arguments.timeout_ms(timeout)
        is_delegated = False
        awaits_loop = (self._has_loop() and self._loop_owner is not caller and self._is_working()
                       and not self._handle.client._is_inherited())
        if awaits_loop and not self._stop_deadline:
            self._stop_deadline = time.monotonic() + self._handle.client._safety_margin() + self._delay_s
            self._is_stopped = True
        try:
            operation = Operation(self._handle.client, self.path)
            operation.open(_stop, self._handle.id, timeout_ms)
            is_delegated = self._has_callbacks or awaits_loop
            return operation
        except (Closed, Forked):
            is_delegated = self._has_callbacks or awaits_loop
            return None
        finally:
            if not is_delegated:
                self._handle.release()
