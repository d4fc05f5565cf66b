"""What the blocking and the asyncio client share: opening, events, callbacks, and questions that need no member."""

import _thread
import atexit
import contextlib
import ctypes
import functools
import logging
import os
import struct
import sys
import threading
import time
import warnings
import weakref
from collections.abc import Iterable
from ctypes import POINTER, c_bool, c_char_p, c_int64, c_uint64
from types import FrameType
from typing import Callable, Optional, Union

from . import _arguments, _handle, _structures
from ._arguments import FileName, Text, optional_text
from ._decoding import FINAL, Record, final_record, word
from ._handle import Handle, ask, check, fetch
from ._library import function, query
from ._resource import is_failure
from ._results import read_change
from ._shutdown import Holder, entered_holders
from .connection import SessionKey, State, Statistics, Tls
from .errors import Closed, Error, error_for
from .values import Change


log = logging.getLogger("synod")
log.addHandler(logging.NullHandler())

SLICE_MS = 200  # the longest wait in C: a signal that arrives just before it is noticed after that time
ABORT_WAIT_S = 1.0  # how long a `with` block that was interrupted waits for the ensemble to confirm its clean-up
CLOSE_POLL_S = 0.005
WORK_POLL_S = 0.01
READY_MAX = 256
ReadyIds = c_uint64 * READY_MAX

_BATCH = 64  # events of one object before the others get their turn
_LOG, _STATE, _LOSS = 1, 2, 3
_MOVES = ("", "off", "named", "any")
_LEVELS = {1: logging.WARNING, 2: logging.INFO, 3: logging.DEBUG}
_STATES = ("connected", "suspended", "expired")
_STATE_NUMBERS = struct.Struct("=IIIQQ")
_SESSION = struct.Struct("=QI")
_STATISTICS = struct.Struct("=21Q")

_open = function("open", c_uint64, POINTER(_structures.Options), c_bool, blocks=True)
_add_digest = function("add_digest", c_uint64, c_char_p, c_char_p)
_margin = function("margin", c_uint64, returns=c_int64)
_leave_to_expire = function("leave_to_expire", c_uint64)
_keep_drain = function("registration_keep_drain", c_uint64)
_session = query("session")
_session_key = query("session_key")
_problem = query("problem")
_statistics = query("statistics")

# This process's clients by id, until the id is released, which can be after the client was collected.
_unreleased: "dict[int, weakref.ref[ClientCore]]" = {}
_abandoned: "set[int]" = set()  # those that are closing, and that nothing else will release


def release_client(id: int) -> None:
    _handle.release(id)
    _unreleased.pop(id, None)


def release_when_closed(id: int) -> None:
    """Release a client that was ended, at a later call of this function.  The exit handler can still wait for it."""
    _abandoned.add(id)
    for abandoned in _abandoned.copy():
        if fetch(_handle.poll_outcome, abandoned, 0) != 0:
            release_client(abandoned)
            _abandoned.discard(abandoned)


def await_closed(id: int, is_green: bool = False) -> None:
    """Wait until a client that was ended has closed its session.  The library bounds that time."""
    with contextlib.suppress(AssertionError, RuntimeError):  # the hub of gevent or eventlet refuses to sleep
        while is_green and fetch(_handle.poll_outcome, id, 0) == 0:
            time.sleep(CLOSE_POLL_S)
    while fetch(_handle.wait_outcome, id, SLICE_MS) == 0:
        pass


def keep_drain(handle: Handle) -> None:
    """Report a failing program, and let an operator's drain outlast it.  This ignores all but registrations."""
    if _keep_drain(handle.id) == 0:
        log.warning("%s stays drained, also if it is registered again within an hour; "
                    "end the drain with `synod service undrain`", handle.about)


def _has_uncaught_exception() -> bool:
    """An interactive session also records the exceptions that it has survived."""
    return not hasattr(sys, "ps1") and is_failure(type(getattr(sys, "last_exc", getattr(sys, "last_value", None))))


def _handling_frame(error: Optional[BaseException]) -> Optional[FrameType]:
    """Return the frame that ERROR has reached, if it is a failure."""
    if error is None or error.__traceback__ is None or not is_failure(type(error)):
        return None
    return error.__traceback__.tb_frame


def _is_called_for_failure() -> bool:
    """Whether the caller is a `finally` or `except` clause for a failure, or a task that one has cancelled.

    Only the direct caller counts, because a signal handler also sees the exception of the code that it interrupts."""
    error = sys.exception()
    if error is None:
        return False
    cause = _handling_frame(error.__context__)
    if cause and cause.f_globals.get("__name__") == "asyncio.runners":  # it ends the tasks of a failed main()
        return True
    caller = sys._getframe()
    while caller.f_back and caller.f_globals.get("__name__", "").partition(".")[0] in ("synod", "contextlib"):
        caller = caller.f_back
    return caller is _handling_frame(error)


def has_failed() -> bool:
    """Whether an exception causes this call, or has ended the main thread.  Other exit handlers run before ours."""
    return _is_called_for_failure() or (_has_uncaught_exception() and not threading.main_thread().is_alive())


@atexit.register
def _close_all() -> None:
    """Close all sessions at once.  Let the callback threads end too: Python aborts if it finds one writing a log."""
    _handle.exiting.set()  # first, so that a client that is being opened is either found here or sees this
    references = _unreleased.copy()
    clients = [client for client in (reference() for reference in references.values()) if client is not None]
    if _has_uncaught_exception():
        for client in clients:
            client._keep_drains()
    working = [client for client in clients if client._stop_work()]
    try:
        for client in working:
            client._await_work()
        timeouts = [client._end_after_losses() for client in clients]
    finally:  # a signal handler or another greenlet can end those waits
        for client in clients:
            client._begin_close()
        for id in references:  # an interrupted finalizer has not ended its client
            _handle.end(id)
        for id in references:
            await_closed(id)
    for client, timeout in zip(clients, timeouts):
        client._await_callbacks(timeout)


@functools.cache
def _close_all_before_joining_threads() -> None:
    threading._register_atexit(_close_all)  # type: ignore[attr-defined]


def new_thread(name: str, target: Callable[..., object], *arguments: object) -> threading.Thread:
    """Return a thread that ends with its client, and does not keep the interpreter from exiting."""
    try:
        return threading.Thread(target=target, name=name, args=arguments, daemon=True)
    except RuntimeError:  # an isolated subinterpreter has no daemon threads
        _close_all_before_joining_threads()
        return threading.Thread(target=target, name=name, args=arguments)


def _after_fork() -> None:
    _unreleased.clear()
    _abandoned.clear()


os.register_at_fork(after_in_child=_after_fork)


def _endpoints(endpoints: Union[Text, Iterable[Text], None]) -> Optional[bytes]:
    if endpoints is None or isinstance(endpoints, (str, bytes)):
        return optional_text(endpoints, "endpoints")
    listed = [_arguments.text(endpoint, "an endpoint") for endpoint in _arguments.items(endpoints, "endpoints")]
    if not listed:
        raise ValueError("endpoints is empty")
    return b",".join(listed)


def _key_structure(key: "tuple[int, bytes]") -> _structures.SessionKey:
    id, secret = key
    if not isinstance(secret, (bytes, bytearray, memoryview, list, tuple)):
        raise _arguments.wrong_type("the secret of a session", "bytes", secret)
    secret = bytes(secret)
    if len(secret) > 64:
        raise ValueError("the secret of a session has at most 64 bytes")
    return _structures.SessionKey(_arguments.integer(id, "the id of a session"), (ctypes.c_uint8 * 64)(*secret),
                                  len(secret))


def _tls_structure(tls: Tls) -> _structures.Tls:
    if not isinstance(tls, Tls):
        raise _arguments.wrong_type("tls", "synod.Tls", tls)
    return _structures.Tls(*(_arguments.file_name(name, "tls." + field) for field, name in zip(tls._fields, tls)))


def _read_state(record: Record) -> State:
    """The time that the event has spent in the queue no longer remains."""
    number, remaining_ms, code, session, queued_us = record.numbers(_STATE_NUMBERS)
    remaining = max(0.0, remaining_ms / 1000 - (time.clock_gettime(time.CLOCK_BOOTTIME) - queued_us / 1e6))
    state = State(word(_STATES, number), remaining, record.optional_text(), record.text())
    state.session, state.code = session, code
    return state


class ClientCore:
    """The base of both clients."""

    _client_id = 0
    _is_closing = True  # until it is open
    _reports_while_closing = False  # whether on_state and on_loss still get their queued events
    _stop_began: Optional[float] = None  # when close() was first called
    _waits_out_delays = True
    _is_close_deferred = False

    def __init__(self, endpoints: Union[Text, Iterable[Text], None] = None, session_timeout: Optional[float] = None,
                 timeout: Optional[float] = None, on_state: Optional[Callable[[State], object]] = None,
                 user: Optional[Text] = None, password: Optional[Text] = None, token: Optional[Text] = None,
                 resume: "Optional[tuple[int, bytes]]" = None, *, credentials: Optional[FileName] = None,
                 tls: Optional[Tls] = None, access_key: Optional[FileName] = None,
                 on_loss: Optional[Callable[[Change], object]] = None, site: Optional[Text] = None,
                 moves: Optional[str] = None, client_name: Optional[Text] = None) -> None:
        self._check_callback(on_state, "on_state")
        self._check_callback(on_loss, "on_loss")
        self._state_listeners = [on_state] if on_state is not None else []
        self._on_loss = on_loss
        self._latest_state = State("suspended", 0.0, None, "not connected yet")
        self._kept: "dict[int, Handle]" = {}
        self._holders: "dict[int, Holder]" = {}  # by the ids of their handles
        self._event_listeners: "dict[int, tuple[Handle, Callable[[Record], None]]]" = {}
        self._owns_nodes = resume is not None  # the session may have ephemeral nodes
        self._process = os.getpid()
        options = _structures.Options(
            endpoints=_endpoints(endpoints), log_level=max(_LEVELS), call_timeout_ms=_arguments.timeout_ms(timeout),
            session_timeout_ms=_arguments.timeout_ms(session_timeout, "session_timeout"),
            credentials=_arguments.file_name(credentials, "credentials"))
        login = (optional_text(user, "user"), optional_text(password, "password"), optional_text(token, "token"),
                 _arguments.file_name(access_key, "access_key"))
        if any(part is not None for part in login):
            options.login = ctypes.pointer(_structures.Login(*login))
        if tls is not None:
            options.tls = ctypes.pointer(_tls_structure(tls))
        if resume is not None:
            options.resume = ctypes.pointer(_key_structure(resume))
        options.extra = ctypes.pointer(_structures.ExtraOptions(
            optional_text(site, "site"), 0 if moves is None else _arguments.choice(_MOVES, moves, "moves"),
            optional_text(client_name, "client_name")))
        self._open_client(options)

    def _open_client(self, options: _structures.Options) -> None:
        self._client_id = _handle.new_id()
        try:
            _unreleased[self._client_id] = weakref.ref(self)
            _handle.end_daemon_at_exit()  # nothing would close this client
            code = _open(self._client_id, options, self._on_loss is not None)
            if code:
                raise _handle.failure(code, options.endpoints or "open", self._reason())
            self._is_closing = False
            _handle.end_daemon_at_exit()  # the exit handler may have come before the id existed
            self._start_delivery()
        except BaseException:
            self._is_closing = True
            release_client(self._client_id)
            raise

    def _reason(self) -> str:
        """Return the log line that explains why the client could not be opened."""
        answer = fetch(_handle.poll_next, self._client_id, 0)
        record = Record(answer) if isinstance(answer, bytes) else None
        if record is None or record.kind != _LOG:
            return ""
        record.u32()
        return record.text()

    def __del__(self) -> None:
        if self._is_closing or self._is_inherited():
            return
        holds_something = bool(self._kept or self._event_listeners or self._owns_nodes)
        self._abandon()
        if holds_something and not _handle.exiting.is_set():
            warnings.warn("a synod client was collected without close(), which ended its locks, leases, "
                          "registrations, ephemeral nodes and callbacks", ResourceWarning, source=self)

    def __reduce__(self) -> "tuple[object, ...]":
        raise TypeError("a synod client cannot be pickled or copied; open a new one in each process")

    def _is_inherited(self, getpid: Callable[[], int] = os.getpid) -> bool:
        return self._process != getpid()

    def _is_cut_off(self) -> bool:
        """Whether a response is unlikely to come soon."""
        try:
            session, remaining_ms = ask(_session, self._client_id, "client").numbers(_SESSION)
            return (session != 0 and remaining_ms == 0) or ask(_problem, self._client_id, "client").u32() != 0
        except Error:
            return True

    # Closing.  It polls, so that signal handlers and greenlets may call it.

    def _keep_drains(self) -> None:
        for handle, _ in self._event_listeners.copy().values():
            keep_drain(handle)

    def _check_not_stopping(self, about: Text) -> None:
        if self._stop_began is not None and not self._is_inherited():
            raise _handle.failure(Closed.code, about)

    def _working_holders(self) -> "list[Holder]":
        if self._stop_began is None or self._is_closing or self._is_inherited():
            return []
        return [holder for holder in self._holders.copy().values() if holder._is_working() and self._can_run(holder)]

    def _stop_work(self) -> bool:
        """Let no work begin, and tell that which runs to stop.  Return whether there is any to wait for."""
        if self._stop_began is None:
            if has_failed() and not _handle.exiting.is_set():
                self._keep_drains()
            self._waits_out_delays = not _handle.exiting.is_set()  # a daemon thread must not hold up the exit
            self._stop_began = time.monotonic()
        return self._has_work_to_await()

    def _has_work_to_await(self) -> bool:
        """The work gets as long as it would have between a loss and the start of a successor."""
        working = self._working_holders()
        if not working:
            return False
        for holder in self._holders.copy().values():
            holder._stop()
        delay = max(holder._delay_s for holder in working) if self._waits_out_delays else 0.0
        return self._is_within_grace(delay)

    def _is_within_grace(self, delay: float) -> bool:
        return self._stop_began is not None and time.monotonic() < self._stop_began + self._safety_margin() + delay

    def _safety_margin(self) -> float:
        return max(0, int(_margin(self._client_id))) / 1000

    def _await_work(self) -> None:
        while self._has_work_to_await():
            time.sleep(WORK_POLL_S)

    def _is_in_work(self) -> bool:
        working = self._working_holders()
        return any(holder in working for holder in entered_holders())

    def _defer_close(self) -> None:
        """Finish closing in a new thread.  If none can be started, a later close() or the exit handler does it."""
        def finish() -> None:
            self._await_work()
            self._close_after_work()

        if not self._is_close_deferred:
            self._is_close_deferred = True
            with contextlib.suppress(RuntimeError):
                _thread.start_new_thread(finish, ())  # Thread.start() blocks, which a signal handler must not

    def _begin_close(self) -> None:
        """Begin to close.  No callback of a lock or another object starts after this."""
        working = self._working_holders()
        if working and _leave_to_expire(self._client_id) == 0:
            paths = ", ".join(repr(holder.path) for holder in working)
            log.warning("closing without releasing, because the work under %s has not stopped in time; "
                        "the session is left to expire", paths)
        self._is_closing = True
        _handle.end(self._client_id)
        self._event_listeners.clear()
        self._kept.clear()
        self._holders.clear()

    # What each API defines.

    def _start_delivery(self) -> None:
        """Arrange for events to be delivered."""
        raise NotImplementedError

    def _abandon(self) -> None:
        """Close a client that is being collected."""
        raise NotImplementedError

    def _can_run(self, holder: Holder) -> bool:
        """Whether the holder's work can still make progress, which at exit only that of other threads can."""
        raise NotImplementedError

    def _close_after_work(self) -> None:
        """Close, in any thread, when no work is awaited any more."""
        self._begin_close()

    def _end_after_losses(self) -> float:
        """Like _begin_close(), after any on_lost that is due.  Return the timeout for _await_callbacks()."""
        self._begin_close()
        return 0.0

    def _await_callbacks(self, timeout: float) -> None:
        """Wait until another thread has delivered the last events of the closed client."""

    def _expect_events(self) -> None:
        """Start the delivery of events, if that is still necessary and this thread can."""

    def _check_caller(self) -> None:
        """Raise if this thread or task may not use the client."""

    def _check_callback(self, callback: object, what: str) -> None:
        """Raise TypeError unless CALLBACK is None or something that this API can call."""
        if callback is not None and not callable(callback):
            raise _arguments.wrong_type(what, "callable", callback)

    def _adopt(self, callback: object, returned: object) -> None:
        """Deal with what a callback has returned, which may be awaitable."""
        raise NotImplementedError

    def _is_paused(self) -> bool:
        """Whether the current object's next event has to wait for a callback that is still running."""
        return False

    # Events.

    def _listen(self, handle: Handle, listener: Callable[[Record], None]) -> None:
        self._event_listeners[handle.id] = (handle, listener)
        code = _handle.subscribe(handle.id)
        if code:
            self._event_listeners.pop(handle.id, None)
            check(code, handle.about)

    def _invoke(self, callback: Optional[Callable[..., object]], *arguments: object) -> None:
        """Call the application from a listener, and log its exception."""
        if not self._is_closing:
            self._run_callback(callback, *arguments)

    def _report_own_event(self, callback: Optional[Callable[..., object]], event: object) -> None:
        if not self._is_closing or self._reports_while_closing:
            self._run_callback(callback, event)

    def _run_callback(self, callback: Optional[Callable[..., object]], *arguments: object) -> None:
        if callback is None:
            return
        try:
            returned = callback(*arguments)
            if returned is not None:
                self._adopt(callback, returned)
        except Exception:
            log_exception(callback)

    def _deliver(self, id: int) -> bool:
        """Pass on some events of an object from the ready list.  Return False after the object's last one."""
        for _ in range(_BATCH):
            listener = self._on_event if id == self._client_id else self._event_listeners.get(id, (None, None))[1]
            if listener is None:
                return False
            answer = fetch(_handle.poll_next, id, 0)
            if answer == 0:
                return True
            if id != self._client_id and (self._is_closing or id not in self._event_listeners):
                return False
            record = Record(answer) if isinstance(answer, bytes) else final_record(answer)
            if record.kind == FINAL:
                entry = self._event_listeners.pop(id, None)  # noqa: F841 (the handle must outlive the listener's call)
            try:
                listener(record)
            except Exception:
                log_exception(listener)
            if record.kind == FINAL:
                return False
            if self._is_paused():
                return True
        _handle.subscribe(id)
        return True

    def _on_event(self, record: Record) -> None:
        if record.dropped:
            log.warning("log lines or reports of lost nodes dropped because callbacks are too slow: %d",
                        record.dropped)
        if record.kind == _LOG:
            log.log(_LEVELS.get(record.u32(), logging.INFO), "%s", record.text())
        elif record.kind == _STATE:
            self._latest_state = state = _read_state(record)
            for listener in self._state_listeners.copy():
                self._report_own_event(listener, state)
        elif record.kind == _LOSS:
            self._report_own_event(self._on_loss, read_change(record))

    # Questions that need no member.  They never block.

    @property
    def closed(self) -> bool:
        """Whether close() has been called."""
        return self._is_closing or self._stop_began is not None

    @property
    def state(self) -> State:
        """The latest state change that was passed to the state listeners."""
        ask(_session, self._client_id, "client")
        self._expect_events()
        return self._latest_state

    def add_state_listener(self, listener: Callable[[State], object]) -> None:
        """Call LISTENER at every later state change, like on_state."""
        if listener is None:
            raise _arguments.wrong_type("listener", "callable", listener)
        self._check_callback(listener, "listener")
        ask(_session, self._client_id, "client")
        self._check_caller()
        self._state_listeners.append(listener)

    def remove_state_listener(self, listener: Callable[[State], object]) -> None:
        """Stop calling LISTENER.  Raises ValueError if it is not a state listener."""
        self._state_listeners.remove(listener)

    @property
    def session(self) -> int:
        """The session's id, or 0 if none is open."""
        return ask(_session, self._client_id, "client").numbers(_SESSION)[0]

    @property
    def session_remaining(self) -> float:
        """How long the session is still certain to exist, or 0 if none is open."""
        return ask(_session, self._client_id, "client").numbers(_SESSION)[1] / 1000

    def session_key(self) -> SessionKey:
        """Return the key with which another client can take the session over.  Raises SessionEnded if none is open."""
        reader = ask(_session_key, self._client_id, "client")
        check(reader.u32(), "session")
        return SessionKey(reader.u64(), reader.data() or b"")

    def add_digest(self, user: Text, password: Text) -> None:
        """Prove a digest identity for node ACLs in all later calls."""
        code = _add_digest(self._client_id, _arguments.text(user, "user"), _arguments.text(password, "password"))
        check(code, "digest")

    def problem(self) -> Optional[Error]:
        """Return the error with which calls will fail if the ensemble stays out of reach, or None if there is none."""
        reader = ask(_problem, self._client_id, "client")
        code = reader.u32()
        return error_for(code, "", reader.text()) if code else None

    def statistics(self) -> Statistics:
        """Return the counters since the client was opened, and its current load."""
        reader = ask(_statistics, self._client_id, "client")
        numbers = reader.numbers(_STATISTICS)
        times = [microseconds / 1e6 for microseconds in numbers[7:10]]
        return Statistics._make((*numbers[:7], *times, *numbers[10:], reader.optional_text(), reader.u64()))


def log_exception(callback: object) -> None:
    """Log the current exception.  The callback's repr is not used, because it may show its arguments."""
    log.exception("exception in the callback %s", getattr(callback, "__qualname__", type(callback).__name__))
