"""Synod client for Python: nodes, watches, locks, elections and service discovery.

    import synod

    with synod.Client() as client:                       # $SYNOD_ENDPOINTS, or localhost
        client.put("/config/colour", "blue", parents=True)
        print(client.get("/config/colour").data)         # b'blue'
        with client.lock("/locks/report") as lock:       # blocks until the lock is held
            client.put("/report", "done", parents=True, guard=lock)
        for event in client.watch("/config", "subtree", initial=True):
            print(event)

This module wraps libsynod; `man libsynod` describes the guarantees of each call.

Errors are exceptions named after the library's codes: SYNOD_NOT_FOUND is synod.NotFound.  After Unknown, the
write may or may not have been applied.

Times are in seconds.  Data is bytes; a str is written as UTF-8.

Threads.  A client is thread-safe and releases the GIL while it waits; close it after all threads have finished
with it.  Callbacks run in other threads and must not block; blocking calls fail there.

Signals.  Ctrl-C, or any signal whose handler raises, interrupts the main thread's call.  A write that was
already sent waits one more second for its response, and may have been applied.

The library logs reconnections and similar events to the logger "synod".

After a fork, the child must open its own clients; calls on inherited ones raise Forked.
"""

import atexit
import ctypes
import itertools
import logging
import os
import queue
import threading
import weakref
from ctypes import CFUNCTYPE, POINTER, byref, c_bool, c_char_p, c_int, c_size_t, c_uint, c_uint64, c_void_p
from typing import NamedTuple, Optional

_LIBRARY = "libsynod.so.1"
_FOREVER = 0xFFFFFFFF
_SLICE_MS = 200  # after so long a signal is seen to


# ---- the library's structures; tests/system/python.sh compares them with the compiler's ----


def _reserved(count):
    return ("reserved", c_uint64 * count)


class _StateInfo(ctypes.Structure):
    c_name = "synod_state_info"
    _fields_ = [("state", c_uint), ("remaining_ms", c_uint), ("member", c_char_p), ("error", c_int),
                ("why", c_char_p), ("session", c_uint64), _reserved(8)]


_ON_STATE = CFUNCTYPE(None, c_void_p, POINTER(_StateInfo))
_ON_LOG = CFUNCTYPE(None, c_void_p, c_uint, c_char_p)
_ON_ACQUIRED = CFUNCTYPE(None, c_void_p, c_void_p, c_int)
_ON_LOST = CFUNCTYPE(None, c_void_p, c_void_p)


class _Login(ctypes.Structure):
    c_name = "synod_login"
    _fields_ = [("user", c_char_p), ("password", c_char_p), ("token", c_char_p), ("access_key", c_char_p),
                ("origin", c_char_p), _reserved(3)]


class _SessionKey(ctypes.Structure):
    c_name = "synod_session_key"
    _fields_ = [("id", c_uint64), ("secret", ctypes.c_uint8 * 64), ("secret_size", c_size_t)]


class _Options(ctypes.Structure):
    c_name = "synod_options"
    _fields_ = [("endpoints", c_char_p), ("session_timeout_ms", c_uint), ("call_timeout_ms", c_uint),
                ("on_state", c_void_p), ("on_loss", c_void_p), ("context", c_void_p), ("own_loop", c_bool),
                ("on_state_info", _ON_STATE), ("on_log", _ON_LOG), ("log_level", c_uint64),
                ("credentials", c_char_p), ("tls", c_void_p), ("login", POINTER(_Login)),
                ("resume", POINTER(_SessionKey)), _reserved(1)]


class _Call(ctypes.Structure):
    c_name = "synod_call"
    _fields_ = [("done", c_void_p), ("context", c_void_p), ("timeout_ms", c_uint)]


class _AclEntry(ctypes.Structure):
    c_name = "synod_acl_entry"
    _fields_ = [("permissions", c_uint), ("scheme", c_char_p), ("id", c_char_p)]


class _Acl(ctypes.Structure):
    c_name = "synod_acl"
    _fields_ = [("entries", POINTER(_AclEntry)), ("count", c_size_t)]


class _Stat(ctypes.Structure):
    c_name = "synod_stat"
    _fields_ = [(name, c_uint64) for name in
                ("created", "modified", "children_modified", "version", "children_version", "access_version",
                 "created_ms", "modified_ms", "owner", "data_size", "children", "sequence")] + [
        ("has_data", c_bool), ("kind", c_uint), ("ttl_ms", c_uint64), ("token", c_uint64), ("mode", c_uint64),
        ("acl_summary", c_uint64), _reserved(3)]


class _Node(ctypes.Structure):
    c_name = "synod_node"
    _fields_ = [("path", c_char_p), ("data", c_void_p), ("size", c_size_t), ("stat", _Stat),
                ("has_stat", c_bool), _reserved(2)]


class _Change(ctypes.Structure):
    c_name = "synod_change"
    _fields_ = [("revision", c_uint64), ("ordinal", c_uint64), ("path", c_char_p), ("kind", c_uint),
                ("version", c_uint64), ("owner", c_uint64), ("cause", c_uint), ("previous_owner", c_uint64),
                ("data", c_void_p), ("size", c_size_t), ("acl_summary", c_uint64), _reserved(3)]


class _Result(ctypes.Structure):
    c_name = "synod_result"


_Result._fields_ = [
    ("error", c_int), ("message", c_char_p), ("revision", c_uint64), ("stale_ms", c_uint64), ("node", _Node),
    ("has_previous", c_bool), ("previous", _Node), ("children", POINTER(_Node)), ("child_count", c_size_t),
    ("changes", POINTER(_Change)), ("change_count", c_size_t), ("oldest_revision", c_uint64), ("more", c_bool),
    ("deleted", c_uint64), ("id", c_uint64), ("ttl_ms", c_uint64), ("token", c_uint64), ("ahead", c_uint64),
    ("then_taken", c_bool), ("failed_index", c_int), ("results", POINTER(_Result)), ("result_count", c_size_t),
    ("quotas", c_void_p), ("quota_count", c_size_t), ("permissions", c_uint64), ("acl", POINTER(_Acl)),
    ("descendants", c_uint64), _reserved(3)]


class _Condition(ctypes.Structure):
    c_name = "synod_condition"
    _fields_ = [("kind", c_uint), ("relation", c_uint), ("path", c_char_p), ("number", c_uint64),
                ("data", c_char_p), ("size", c_size_t), _reserved(2)]


class _Guard(ctypes.Structure):
    c_name = "synod_guard"
    _fields_ = [("lock", c_char_p), ("token", c_uint64)]


class _WriteOptions(ctypes.Structure):
    c_name = "synod_write_options"
    _fields_ = [("call", _Call), ("conditions", POINTER(_Condition)), ("condition_count", c_size_t),
                ("sequential", c_bool), ("make_parents", c_bool), ("recursive", c_bool),
                ("want_previous", c_bool), ("want_stat", c_bool), ("kind", c_uint), ("lease", c_uint64),
                ("ttl_ms", c_uint64), ("brake_percent", c_uint), ("guard", _Guard), ("sequence_min", c_uint64),
                ("idempotency_key", c_char_p), ("acl", POINTER(_Acl)), _reserved(5)]


class _ReadOptions(ctypes.Structure):
    c_name = "synod_read_options"
    _fields_ = [("call", _Call), ("consistency", c_uint), ("at_least", c_uint64), ("with_stat", c_bool),
                ("with_data", c_bool), ("recursive", c_bool), ("after", c_char_p), ("from", c_uint64),
                ("limit", c_uint64), ("watch", c_void_p), ("watch_context", c_void_p), _reserved(4)]


class _Operation(ctypes.Structure):
    c_name = "synod_operation"
    _fields_ = [("op", c_uint), ("path", c_char_p), ("data", c_char_p), ("size", c_size_t),
                ("write", POINTER(_WriteOptions)), ("read", POINTER(_ReadOptions)), _reserved(2)]


class _Transaction(ctypes.Structure):
    c_name = "synod_transaction"
    _fields_ = [("conditions", POINTER(_Condition)), ("condition_count", c_size_t),
                ("then_operations", POINTER(_Operation)), ("then_count", c_size_t),
                ("else_operations", POINTER(_Operation)), ("else_count", c_size_t), _reserved(4)]


class _Event(ctypes.Structure):
    c_name = "synod_event"
    _fields_ = [("kind", c_uint), ("revision", c_uint64), ("more", c_bool), ("compacted", c_bool),
                ("changes", POINTER(_Change)), ("change_count", c_size_t), ("nodes", POINTER(_Node)),
                ("node_count", c_size_t), ("error", c_int), ("message", c_char_p)]


class _WatchOptions(ctypes.Structure):
    c_name = "synod_watch_options"
    _fields_ = [("scope", c_uint), ("from", c_uint64), ("initial", c_bool), ("with_data", c_bool),
                ("marks", c_bool), ("on_event", c_void_p), ("context", c_void_p), ("message", c_void_p),
                ("message_size", c_size_t), ("allow_stale", c_uint64), _reserved(1)]


class _LockOptions(ctypes.Structure):
    c_name = "synod_lock_options"
    _fields_ = [("value", c_char_p), ("size", c_size_t), ("shared", c_bool), ("limit", c_uint),
                ("delay_ms", c_uint), ("try_only", c_bool), ("wait_ms", c_uint), ("on_acquired", _ON_ACQUIRED),
                ("on_lost", _ON_LOST), ("context", c_void_p), ("message", c_void_p), ("message_size", c_size_t),
                _reserved(4)]


class _ElectionOptions(ctypes.Structure):
    c_name = "synod_election_options"
    _fields_ = [("delay_ms", c_uint), ("on_elected", _ON_ACQUIRED), ("on_deposed", _ON_LOST),
                ("wait_ms", c_uint), ("context", c_void_p), ("message", c_void_p), ("message_size", c_size_t),
                _reserved(4)]


class _Pair(ctypes.Structure):
    c_name = "synod_pair"
    _fields_ = [("name", c_char_p), ("value", c_char_p)]


class _CheckResult(ctypes.Structure):
    c_name = "synod_check_result"
    _fields_ = [("id", c_char_p), ("name", c_char_p), ("notes", c_char_p), ("output", c_char_p), ("kind", c_uint),
                ("status", c_uint), ("source", c_uint), ("is_protected", c_bool), ("since_ms", c_uint64),
                ("ttl_ms", c_uint64), ("deregister_after_ms", c_uint64), ("lease", c_uint64), _reserved(4)]


class _Instance(ctypes.Structure):
    c_name = "synod_instance"
    _fields_ = [("id", c_char_p), ("address", c_char_p), ("port", c_uint), ("health", c_uint),
                ("weight", c_uint), ("zone", c_char_p), ("version", c_char_p), ("tags", POINTER(c_char_p)),
                ("tag_count", c_size_t), ("metadata", POINTER(_Pair)), ("metadata_count", c_size_t),
                ("is_suspect", c_bool), ("owner", c_uint64), ("created", c_uint64), ("modified", c_uint64),
                ("checks", POINTER(_CheckResult)), ("maintenance", c_char_p), ("check_count", c_uint64),
                _reserved(3 - 2 * ctypes.sizeof(c_void_p) // 8)]


class _CheckDefinition(ctypes.Structure):
    c_name = "synod_check_definition"
    _fields_ = [("kind", c_uint), ("id", c_char_p), ("name", c_char_p), ("notes", c_char_p), ("target", c_char_p),
                ("interval_ms", c_uint64), ("timeout_ms", c_uint64), ("ttl_ms", c_uint64),
                ("deregister_after_ms", c_uint64), ("successes_before_passing", c_uint),
                ("failures_before_warning", c_uint), ("failures_before_critical", c_uint), ("method", c_char_p),
                ("headers", POINTER(_Pair)), ("header_count", c_size_t), ("body", c_char_p),
                ("disable_redirects", c_bool), ("use_tls", c_bool), ("tls_skip_verify", c_bool),
                ("tls_server_name", c_char_p), ("has_status", c_bool), ("status", c_uint), ("output", c_char_p),
                _reserved(6)]


class _UpdateOptions(ctypes.Structure):
    c_name = "synod_update_options"
    _fields_ = [("call", _Call), ("message", c_void_p), ("message_size", c_size_t), _reserved(4)]


class _Registration(ctypes.Structure):
    c_name = "synod_registration"
    _fields_ = [("instance", _Instance), ("checks", POINTER(_CheckDefinition)), ("check_count", c_size_t),
                ("lease", c_uint64), ("brake_percent", c_uint), ("keep_other_checks", c_bool), _reserved(6)]


class _ServiceOptions(ctypes.Structure):
    c_name = "synod_service_options"
    _fields_ = [("instance", _Instance), ("checks", c_void_p), ("check_count", c_size_t),
                ("brake_percent", c_uint), ("on_status", c_void_p), ("on_check", c_void_p),
                ("context", c_void_p), ("message", c_void_p), ("message_size", c_size_t), _reserved(6)]


class _Instances(ctypes.Structure):
    c_name = "synod_instances"
    _fields_ = [("instances", POINTER(POINTER(_Instance))), ("count", c_size_t)]


class _PickOptions(ctypes.Structure):
    c_name = "synod_pick_options"
    _fields_ = [("key", c_char_p), ("key_size", c_size_t), ("avoid", c_char_p), _reserved(2)]


class _Pick(ctypes.Structure):
    c_name = "synod_pick"
    _fields_ = [("instance", POINTER(_Instance)), ("begun_ms", c_uint64), ("slot", c_void_p),
                ("origin", c_void_p), _reserved(2)]


def _load():
    try:
        library = ctypes.CDLL(os.environ.get("SYNOD_LIBRARY", _LIBRARY))
    except OSError as error:
        raise ImportError("%s; install libsynod, or set SYNOD_LIBRARY to its path" % error) from None
    text = c_char_p
    declarations = {  # what is returned, then the arguments
        "version": (text,), "error_name": (text, c_int), "error_text": (text, c_int), "error_hint": (text, c_int),
        "open": (c_int, POINTER(_Options), POINTER(c_void_p)), "close": (None, c_void_p),
        "session_id": (c_uint64, c_void_p), "result_free": (None, POINTER(_Result)),
        "session_export": (c_int, c_void_p, POINTER(_SessionKey)), "add_digest": (c_int, c_void_p, text, text),
        "set_acl": (c_int, c_void_p, text, POINTER(_Acl), POINTER(_WriteOptions), POINTER(POINTER(_Result))),
        "delete": (c_int, c_void_p, text, POINTER(_WriteOptions), POINTER(POINTER(_Result))),
        "txn": (c_int, c_void_p, POINTER(_Transaction), POINTER(_WriteOptions), POINTER(POINTER(_Result))),
        "read_txn": (c_int, c_void_p, POINTER(_Transaction), POINTER(_ReadOptions), POINTER(POINTER(_Result))),
        "watch_open": (c_int, c_void_p, text, POINTER(_WatchOptions), POINTER(c_void_p)),
        "watch_next": (c_int, c_void_p, c_uint, POINTER(POINTER(_Event))), "watch_close": (None, c_void_p),
        "lease_grant": (c_int, c_void_p, c_uint64, POINTER(_Call), POINTER(POINTER(_Result))),
        "lease_keep": (c_int, c_void_p, c_uint64, c_uint64, c_void_p, c_void_p),
        "lease_revoke": (c_int, c_void_p, c_uint64, POINTER(_Call), POINTER(POINTER(_Result))),
        "lock_acquire": (c_int, c_void_p, text, POINTER(_LockOptions), POINTER(c_void_p)),
        "lock_release": (c_int, c_void_p, c_uint), "lock_token": (c_uint64, c_void_p),
        "lock_remaining_ms": (c_uint, c_void_p),
        "election_campaign": (c_int, c_void_p, text, text, c_size_t, POINTER(_ElectionOptions),
                              POINTER(c_void_p)),
        "election_resign": (c_int, c_void_p, c_uint), "election_token": (c_uint64, c_void_p),
        "election_remaining_ms": (c_uint, c_void_p),
        "election_proclaim": (c_int, c_void_p, text, c_size_t, c_uint),
        "election_leader": (c_int, c_void_p, text, POINTER(_Call), POINTER(POINTER(_Result))),
        "service_register": (c_int, c_void_p, text, POINTER(_ServiceOptions), POINTER(c_void_p)),
        "service_deregister": (c_int, c_void_p, c_uint), "service_id": (text, c_void_p),
        "service_set_health": (c_int, c_void_p, c_uint),
        "instance_register": (c_int, c_void_p, text, POINTER(_Registration), POINTER(_UpdateOptions)),
        "instance_deregister": (c_int, c_void_p, text, text, POINTER(_UpdateOptions)),
        "instance_report": (c_int, c_void_p, text, text, text, c_uint, text, POINTER(_UpdateOptions)),
        "instance_drain": (c_int, c_void_p, text, text, text, POINTER(_UpdateOptions)),
        "instance_undrain": (c_int, c_void_p, text, text, POINTER(_UpdateOptions)),
        "resolver_open": (c_int, c_void_p, text, c_void_p, POINTER(c_void_p)), "resolver_close": (None, c_void_p),
        "resolver_problem": (c_int, c_void_p, c_char_p, c_size_t),
        "resolver_wait": (c_int, c_void_p, c_size_t, c_uint),
        "resolver_list": (c_int, c_void_p, c_void_p, POINTER(POINTER(_Instances))),
        "instances_free": (None, POINTER(_Instances)),
        "resolver_pick": (c_int, c_void_p, POINTER(_PickOptions), POINTER(_Pick)),
        "pick_done": (None, POINTER(_Pick), c_uint),
        "cancel_new": (c_int, POINTER(c_void_p)), "cancel_free": (None, c_void_p), "cancel": (None, c_void_p),
        "cancel_use": (c_void_p, c_void_p), "trace_use": (c_int, c_char_p)}
    for name in ("create", "set", "put"):
        declarations[name] = (c_int, c_void_p, text, text, c_size_t, POINTER(_WriteOptions),
                              POINTER(POINTER(_Result)))
    for name in ("get", "stat", "list", "log", "get_acl", "count"):
        declarations[name] = (c_int, c_void_p, text, POINTER(_ReadOptions), POINTER(POINTER(_Result)))
    for name, (returned, *arguments) in declarations.items():
        function = getattr(library, "synod_" + name)
        function.restype, function.argtypes = returned, arguments
        if name in _WAITING:
            setattr(library, "synod_" + name, _interruptible(function))
    return library


# ---- signals ----
#
# Python sees to them in its main thread, and not while that is inside the library.  So what may wait there is
# called by another thread for it, and cancelled if the handler of a signal raises.

_WAITING = {"get", "stat", "list", "log", "create", "set", "put", "delete", "txn", "lease_grant", "lease_revoke",
            "lock_release", "election_resign", "election_proclaim", "election_leader", "service_register",
            "service_deregister", "resolver_wait", "read_txn", "instance_register", "instance_deregister",
            "instance_report", "instance_drain", "instance_undrain", "get_acl", "set_acl", "count"}


class _Job:
    def __init__(self, function, arguments):
        self.function, self.arguments = function, arguments
        self.trace = getattr(_traces, "own", None)
        self.result = self.error = None
        self.is_done = False
        self.done = threading.Lock()
        self.done.acquire()

    def run(self):
        _c.synod_trace_use(self.trace)
        try:
            self.result = self.function(*self.arguments)
        except BaseException as error:  # the arguments are wrong
            self.error = error
        self.is_done = True
        self.done.release()


class _Helper:
    """A thread that calls the library for the main one."""

    def __init__(self):
        self._cancel = c_void_p()
        _check(_c.synod_cancel_new(byref(self._cancel)))
        self._jobs = queue.SimpleQueue()
        threading.Thread(target=self._run, name="synod", daemon=True).start()

    def _run(self):
        _c.synod_cancel_use(self._cancel)
        for job in iter(self._jobs.get, None):
            if not job.is_done:
                job.run()
            del job  # with what it refers to
        _c.synod_cancel_use(None)
        _c.synod_cancel_free(self._cancel)

    def call(self, job):
        try:
            self._jobs.put(job)
            while not job.done.acquire(timeout=_SLICE_MS / 1000):
                pass
        except BaseException:
            self._end(job)
            raise

    def _end(self, job):
        """What the arguments point to is in use until the call has ended."""
        _c.synod_cancel(self._cancel)
        self._jobs.put(job)  # again, unless the signal came before the first time
        self._jobs.put(None)
        while not job.is_done:
            try:
                job.done.acquire(timeout=_SLICE_MS / 1000)
            except BaseException:  # it is ending already
                pass


_traces = threading.local()  # `own`: what the thread's calls carry


class trace:
    """Attach TRACEPARENT (W3C Trace Context) to this thread's calls in the block.  Members write it to the audit
    log and the slow-request log.

        with synod.trace("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"):
            client.put("/config/limit", b"10")
    """

    def __init__(self, traceparent):
        self._own = traceparent.encode()

    def __enter__(self):
        self._before = getattr(_traces, "own", None)
        self._use(self._own)

    def __exit__(self, *_):
        self._use(self._before)

    @staticmethod
    def _use(traceparent):
        _traces.own = traceparent
        _c.synod_trace_use(traceparent)


_helpers = []  # that are idle; more than one when the handler of a signal calls the library, too
os.register_at_fork(after_in_child=_helpers.clear)


def _helper():
    try:
        return _helpers.pop()
    except IndexError:
        return _Helper()


def _read_soon(function, arguments):
    """The outcome of a read, which can be repeated, unless it takes so long that a signal may have to wait."""
    call = arguments[-2]._obj.call
    patience_ms = call.timeout_ms
    if 0 < patience_ms <= _SLICE_MS:
        return function(*arguments)
    call.timeout_ms = _SLICE_MS
    error = function(*arguments)
    if error not in (NoQuorum.code, Busy.code, Timeout.code):
        return error
    call.timeout_ms = patience_ms and patience_ms - _SLICE_MS
    _c.synod_result_free(arguments[-1]._obj)
    return None


def _interruptible(function):
    is_read = function.__name__ in ("synod_get", "synod_stat", "synod_list", "synod_log")

    def call(*arguments):
        if threading.current_thread() is not threading.main_thread():
            return function(*arguments)
        if is_read:
            error = _read_soon(function, arguments)
            if error is not None:
                return error
        try:
            helper = _helper()
        except RuntimeError:  # no threads begin any more: the program is ending
            return function(*arguments)
        job = _Job(function, arguments)
        helper.call(job)
        _helpers.append(helper)
        if job.error is not None:
            raise job.error
        return job.result

    return call


_c = _load()


# ---- errors ----


class Error(Exception):
    """A failed call, with its error `code` and `name`, and a `hint` on what to do next."""

    code = None

    def __init__(self, about="", message="", code=None):
        self.code = code if code is not None else self.code
        self.name = _c.synod_error_name(self.code).decode()
        self.hint = _c.synod_error_hint(self.code).decode()
        text = _c.synod_error_text(self.code).decode()
        super().__init__(": ".join(part for part in (about, text, message) if part))


_errors = {}


def _error(name, code):
    text = _c.synod_error_text(code).decode()
    _errors[code] = type(name, (Error,), {"__doc__": text, "__module__": __name__, "code": code})
    return _errors[code]


NotFound = _error("NotFound", 1)
Exists = _error("Exists", 2)
NoParent = _error("NoParent", 3)
NotEmpty = _error("NotEmpty", 4)
Conflict = _error("Conflict", 5)
Compacted = _error("Compacted", 6)
SessionEnded = _error("SessionEnded", 7)
NoChildren = _error("NoChildren", 8)
NoLease = _error("NoLease", 9)
Fenced = _error("Fenced", 10)
NotHeld = _error("NotHeld", 11)
Held = _error("Held", 12)
NotALock = _error("NotALock", 13)
Limit = _error("Limit", 14)
Quota = _error("Quota", 15)
SessionMoved = _error("SessionMoved", 16)
BadPath = _error("BadPath", 20)
Reserved = _error("Reserved", 21)
TooLarge = _error("TooLarge", 22)
BadArgument = _error("BadArgument", 23)
BadMessage = _error("BadMessage", 24)
Unsupported = _error("Unsupported", 25)
BadConfig = _error("BadConfig", 26)
BadAcl = _error("BadAcl", 27)
WrongProtocol = _error("WrongProtocol", 30)
WrongCluster = _error("WrongCluster", 31)
Untrusted = _error("Untrusted", 35)
Denied = _error("Denied", 36)
WrongLogin = _error("WrongLogin", 37)
NoQuorum = _error("NoQuorum", 41)
Busy = _error("Busy", 42)
NoSpace = _error("NoSpace", 43)
Timeout = _error("Timeout", 45)
Unknown = _error("Unknown", 46)
Closed = _error("Closed", 47)
Cancelled = _error("Cancelled", 48)
Forked = _error("Forked", 49)
Io = _error("Io", 60)
NoMemory = _error("NoMemory", 63)


def _check(code, about="", message=""):
    if code != 0:
        raise _errors.get(code, Error)(about, message, code)


# ---- what calls return ----


class Stat(NamedTuple):
    """A node's metadata, as in struct synod_stat."""
    created: int
    modified: int
    children_modified: int
    version: int
    children_version: int
    access_version: int
    created_ms: int
    modified_ms: int
    owner: int
    data_size: int
    children: int
    sequence: int
    has_data: bool
    kind: int
    ttl_ms: int
    token: int
    mode: int


class Node(NamedTuple):
    """A node at `revision`.  Absent data (None) differs from empty data."""
    path: str  # in a listing: the child's name
    data: Optional[bytes]
    stat: Optional[Stat]
    revision: int


class AclEntry(NamedTuple):
    """An entry of a node's ACL, such as ("world", "anyone", "r") or ("auth", "", "cdrwa")."""
    scheme: str  # "world", "digest", "ip", or "auth" for the client's own digests
    id: str
    permissions: str  # c, d: create and delete children; r: read; w: write; a: set the ACL


class SessionKey(NamedTuple):
    """What another client needs to take a session over.  Keep it secret."""
    id: int
    secret: bytes


class Change(NamedTuple):
    revision: int
    path: str
    kind: str  # "created", "modified", "deleted" or "granted"
    data: Optional[bytes]
    version: int
    owner: int


class Event(NamedTuple):
    """A watch event: `changes` of whole revisions, or `nodes`, a state that replaces all earlier state."""
    kind: str  # "changes", "state" or "mark"
    revision: int
    changes: list
    nodes: list
    more: bool
    compacted: bool


class State(NamedTuple):
    state: str  # "connected", "suspended" or "expired"
    remaining: float
    member: Optional[str]
    why: str


class Check(NamedTuple):
    """A check that the ensemble runs, as in struct synod_check_definition.

    Check("http", "http://10.0.0.7:8080/health", interval=5), Check("tcp", "10.0.0.7:5432"), Check("ttl", ttl=30)"""
    kind: str  # "http", "tcp", "grpc", "ttl" or "external"
    target: Optional[str] = None
    id: Optional[str] = None
    name: Optional[str] = None
    notes: Optional[str] = None
    interval: Optional[float] = None
    timeout: Optional[float] = None
    ttl: Optional[float] = None
    deregister_after: Optional[float] = None
    successes_before_passing: int = 0
    failures_before_warning: int = 0
    failures_before_critical: int = 0
    method: Optional[str] = None
    headers: Optional[dict] = None  # each value is a string or a list of strings
    body: Optional[str] = None
    disable_redirects: bool = False
    use_tls: bool = False
    tls_skip_verify: bool = False
    tls_server_name: Optional[str] = None
    status: Optional[str] = None  # until the first result; None: critical
    output: Optional[str] = None


class CheckResult(NamedTuple):
    """The latest result of a check that the ensemble runs."""
    id: str
    name: str
    notes: str
    kind: str
    status: str  # "passing", "warning" or "critical"
    output: str
    source: str  # "initial", "report", "probe" or "expiry"
    since: float  # Unix time of the last status change
    is_protected: bool


class _InstanceFields(NamedTuple):
    id: str
    address: str
    port: int
    health: str
    weight: int
    zone: str
    version: str
    tags: list
    metadata: dict
    is_suspect: bool


class Instance(_InstanceFields):
    """An instance of a service.  `checks` and `maintenance` are not part of the tuple, whose length is fixed."""
    checks = ()  # of CheckResult
    maintenance = None  # the reason for a drain


class Outcome(NamedTuple):
    """The result of a transaction: whether its conditions held, and a node for each operation."""
    held: bool
    nodes: list
    revision: int


_STATES = ("connected", "suspended", "expired")
_KINDS = ("persistent", "ephemeral", "leased", "container", "ttl")
_CHANGES = ("", "created", "modified", "deleted", "granted")
_EVENTS = ("", "changes", "state", "mark", "end")
_SCOPES = ("node", "children", "subtree")
_HEALTH = ("passing", "warning", "starting", "critical", "draining")
_CHECK_KINDS = ("", "http", "tcp", "", "", "grpc", "ttl", "external")
_CHECK_SOURCES = ("initial", "report", "probe", "expiry")
_CONSISTENCY = ("linearizable", "at-least", "local", "ordered")
_CONDITIONS = ("", "exists", "version", "created", "modified", "owner", "data", "children_version", "children",
               "token", "", "access_version")
_OPERATIONS = {"get": 1, "stat": 2, "create": 10, "set": 11, "put": 12, "delete": 13, "set_acl": 43}
_ACL_PERMISSIONS = {"c": 4, "d": 8, "r": 1, "w": 2, "a": 16}


def _word(words, number):
    return words[number] if number < len(words) else str(number)


def _number(words, word):
    if not word or word not in words:
        raise ValueError("%r is not one of %s" % (word, ", ".join(filter(None, words))))
    return words[word] if isinstance(words, dict) else words.index(word)


def _text(value):
    return value.decode("utf-8", "surrogateescape") if value is not None else None


def _bytes(value):
    if value is not None and not isinstance(value, (str, bytes)):
        raise TypeError("data must be str or bytes, not %s" % type(value).__name__)
    return value.encode("utf-8", "surrogateescape") if isinstance(value, str) else value


def _name(value):
    """For what C ends at a zero byte."""
    value = _bytes(value)
    if value is not None and b"\0" in value:
        raise ValueError("%r contains a NUL byte" % value)
    return value


def _data(pointer, size):
    return ctypes.string_at(pointer, size) if pointer else None


def _node(node, revision):
    stat = Stat(*(getattr(node.stat, name) for name in Stat._fields)) if node.has_stat else None
    return Node(_text(node.path), _data(node.data, node.size), stat, revision)


def _change(change):
    return Change(change.revision, _text(change.path), _word(_CHANGES, change.kind),
                  _data(change.data, change.size), change.version, change.owner)


def _ms(seconds):
    return 0 if seconds is None else max(1, min(_FOREVER - 1, round(seconds * 1000)))


def _conditions(when):
    """[(path, what, value), ...]; a path of None is the operation's own."""
    array = (_Condition * len(when))()
    for condition, (path, what, value) in zip(array, when):
        condition.kind = _number(_CONDITIONS, what)
        condition.path = _name(path)
        if what == "data":
            condition.data = _bytes(value)
            condition.size = len(condition.data or b"")
        else:
            condition.number = int(value)
    return array


def _acl_structure(acl):
    entries = [_AclEntry(sum(_number(_ACL_PERMISSIONS, letter) for letter in set(letters)), _name(scheme), _name(id))
               for scheme, id, letters in acl]
    return _Acl((_AclEntry * len(entries))(*entries), len(entries))


def _acl(acl):
    return [AclEntry(_text(entry.scheme), _text(entry.id),
                     "".join(letter for letter, bit in _ACL_PERMISSIONS.items() if entry.permissions & bit))
            for entry in acl.entries[:acl.count]]


def _session_key(key):
    id, secret = key
    if len(secret) > 64:
        raise ValueError("the secret of a session has at most 64 bytes")
    return _SessionKey(id, (ctypes.c_uint8 * 64)(*secret), len(secret))


def _write_options(timeout=None, when=(), sequential=False, parents=False, recursive=False, kind="persistent",
                   lease=None, ttl=None, guard=None, acl=None):
    if isinstance(when, dict):
        when = [(None, what, value) for what, value in when.items()]
    options = _WriteOptions(sequential=sequential, make_parents=parents, recursive=recursive)
    options.call.timeout_ms = _ms(timeout)
    options.conditions, options.condition_count = _conditions(when), len(when)
    options.kind = _number(_KINDS, "leased" if lease is not None else "ttl" if ttl is not None else kind)
    options.lease = getattr(lease, "id", lease) or 0
    options.ttl_ms = _ms(ttl)
    if acl is not None:
        options.acl = ctypes.pointer(_acl_structure(acl))
    if guard is not None:
        path, token = guard if isinstance(guard, tuple) else (guard.path, guard.token)
        options.guard = _Guard(_name(path), token)
    return options


def _operations(operations):
    array = (_Operation * len(operations))()
    for operation, (op, path, *rest) in zip(array, operations):
        data = _bytes(rest[0]) if rest else None
        operation.op, operation.path = _number(_OPERATIONS, op), _name(path)
        operation.data, operation.size = data, len(data or b"")
        operation.write = ctypes.pointer(_write_options(**(rest[1] if len(rest) > 1 else {})))
    return array


# ---- callbacks ----
#
# The library is given these functions only, which live as long as the module, and a number in place of an
# object: whatever was collected or closed meanwhile, nothing is called that has gone.

_numbers = itertools.count(1)
_targets = weakref.WeakValueDictionary()


def _callback(prototype):
    def make(function):
        def call(number, *arguments):
            target = _targets.get(number)
            if target is not None:
                function(target, *arguments)
        return prototype(call)
    return make


@_callback(_ON_STATE)
def _on_state(client, info):
    told = info.contents
    client._on_state(State(_word(_STATES, told.state), told.remaining_ms / 1000, _text(told.member),
                           _text(told.why)))


@_callback(_ON_LOG)
def _on_log(client, level, text):
    if client._reason is not None:
        client._reason = _text(text)
    _log.log(_LEVELS.get(level, logging.INFO), "%s", _text(text))


@_callback(_ON_ACQUIRED)
def _on_acquired(lock, _handle, error):
    lock._error = error
    lock._acquired.set()


@_callback(_ON_LOST)
def _on_lost(lock, _handle):
    lock._on_lost(lock)


_log = logging.getLogger("synod")
_log.addHandler(logging.NullHandler())
_LEVELS = {1: logging.WARNING, 2: logging.INFO, 3: logging.DEBUG}


# ---- handles ----


def _use(owner):
    handle = vars(owner).get("_handle")
    if not handle:
        raise Closed(type(owner).__name__.lower())
    return handle


def _take(owner):
    """Of several threads one gets it: pop() is atomic."""
    return vars(owner).pop("_handle", None)


# ---- what stands on a client ----


class _Part:
    """Something of a client that ends with it at the latest; the client keeps it until then."""

    def __init__(self, client):
        self._client = client
        self._handle = c_void_p()
        self._number = next(_numbers)
        _targets[self._number] = self
        client._parts.add(self)

    def _use(self):
        return _use(self)

    def _take(self):
        """The handle, for whoever ends it: once.  After a fork it is the parent's."""
        handle = _take(self)
        self._client._parts.discard(self)
        return handle if self._client._process == os.getpid() else None

    def _on_client_close(self):
        """The library ends it with its client."""
        self._take()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Watch(_Part):
    """An iterator over changes: each once and in order, also across reconnections and failovers."""

    def __init__(self, client, path, scope, initial, data, start, marks):
        super().__init__(client)
        options = _WatchOptions(scope=_number(_SCOPES, scope), initial=initial, with_data=data, marks=marks)
        setattr(options, "from", start)
        message = ctypes.create_string_buffer(512)
        options.message, options.message_size = ctypes.addressof(message), len(message)
        error = _c.synod_watch_open(client._use(), _name(path), byref(options), byref(self._handle))
        _check(error, path, _text(message.value))
        self._path = path

    def next(self, timeout=None):
        """Return the next event, or None on timeout."""
        event = POINTER(_Event)()
        left = _FOREVER if timeout is None else _ms(timeout) if timeout else 0
        while True:
            error = _c.synod_watch_next(self._use(), min(left, _SLICE_MS), byref(event))
            if error != Timeout.code:
                break
            if left != _FOREVER:
                left -= min(left, _SLICE_MS)
            if left == 0:
                return None
        _check(error, self._path)
        told = event.contents
        kind = _word(_EVENTS, told.kind)
        if kind == "end":
            _check(told.error, self._path, _text(told.message) or "")
        return Event(kind, told.revision,
                     [_change(told.changes[i]) for i in range(told.change_count)],
                     [_node(told.nodes[i], told.revision) for i in range(told.node_count)], told.more,
                     told.compacted)

    def __iter__(self):
        return self

    def __next__(self):
        try:
            return self.next()
        except Closed:
            raise StopIteration from None

    def close(self):
        handle = self._take()
        if handle:
            _c.synod_watch_close(handle)


class Lock(_Part):
    """A lock, held until the end of the `with` block or release().

    `token` is the fencing token.  A write with guard=lock raises Fenced once the lock is lost.  Leaving the
    block after the lock was lost raises NotHeld."""

    _name = "lock"

    def __init__(self, client, path, on_lost, start):
        super().__init__(client)
        self.path = path
        self._on_lost = on_lost or (lambda lock: None)
        self._acquired = threading.Event()
        self._error = 0
        self._message = ctypes.create_string_buffer(512)
        common = {"context": self._number, "message": ctypes.addressof(self._message),
                  "message_size": len(self._message)}
        try:
            error = start(common, byref(self._handle))
            _check(error, path, _text(self._message.value))
            while not self._acquired.wait(_SLICE_MS / 1000):
                self._use()
            _check(self._error, path, _text(self._message.value))
        except BaseException:
            self._end(1000)  # what is not answered by then the library goes on with
            raise

    def _call(self, name, *arguments):
        return getattr(_c, "synod_%s_%s" % (self._name, name))(self._use(), *arguments)

    @property
    def token(self):
        return self._call("token")

    @property
    def remaining(self):
        """How long the lock is still certain to be held."""
        return self._call("remaining_ms") / 1000

    def _end(self, patience_ms=0):
        handle = self._take()
        return _c.synod_lock_release(handle, patience_ms) if handle else 0

    def release(self):
        """Release the lock.  Raises NotHeld if it was lost."""
        _check(self._end(), self.path)

    def close(self):
        self._end()

    def __exit__(self, kind, *_):
        if kind is None:
            self.release()
        else:
            self._end()


class Leadership(Lock):
    """Leadership of an election: a lock whose value names the leader."""

    _name = "election"

    def _end(self, patience_ms=0):
        handle = self._take()
        return _c.synod_election_resign(handle, patience_ms) if handle else 0

    def proclaim(self, value):
        value = _bytes(value)
        _check(self._call("proclaim", value, len(value), 0), self.path)


class Lease:
    """A lease, renewed until revoke() or until its client is closed."""

    def __init__(self, client, ttl):
        self._client = client
        result = client._call("lease_grant", "lease", c_uint64(_ms(ttl)), byref(_Call()))
        self.id = result["id"]
        _check(_c.synod_lease_keep(client._use(), self.id, result["ttl_ms"], None, None), "lease")

    def revoke(self):
        self._client._call("lease_revoke", "lease", self.id, byref(_Call()))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            self.revoke()
        except NoLease:  # it has ended before
            pass


class Registration(_Part):
    """An instance of a service, registered until the end of the `with` block or close()."""

    def __init__(self, client, service, options):
        super().__init__(client)
        message = ctypes.create_string_buffer(512)
        options.message, options.message_size = ctypes.addressof(message), len(message)
        error = _c.synod_service_register(client._use(), _name(service), byref(options), byref(self._handle))
        _check(error, service, _text(message.value))
        self.id = _text(_c.synod_service_id(self._handle))

    def set_health(self, health):
        _check(_c.synod_service_set_health(self._use(), _number(_HEALTH, health)), self.id)

    def close(self, drain=0):
        handle = self._take()
        if handle:
            _c.synod_service_deregister(handle, _ms(drain) if drain else 0)


class Pick:
    """An instance picked for one call.  An exception in the `with` block counts as its failure."""

    def __init__(self, resolver, options):
        self._pick = _Pick()
        _check(_c.synod_resolver_pick(resolver._use(), byref(options), byref(self._pick)), resolver.service)
        self.instance = _instance(self._pick.instance.contents)

    def done(self, succeeded=True):
        pick, self._pick = self._pick, None
        if pick is not None:
            _c.synod_pick_done(byref(pick), 0 if succeeded else 1)

    def __enter__(self):
        return self.instance

    def __exit__(self, kind, *_):
        self.done(kind is None)


class Resolver(_Part):
    """A local copy of a service's instances, which stays usable while the ensemble is unavailable."""

    def __init__(self, client, service):
        super().__init__(client)
        self.service = service
        _check(_c.synod_resolver_open(client._use(), _name(service), None, byref(self._handle)), service)

    def wait(self, count=1, timeout=30):
        """Wait until enough instances are usable."""
        error = _c.synod_resolver_wait(self._use(), count, _ms(timeout))
        self._check_access()
        few = "no instance" if count == 1 else "fewer than %d instances" % count
        _check(error, self.service, few if _errors.get(error) is Timeout else "")

    def pick(self, key=None, avoid=None):
        """Pick an instance for one call: `with resolver.pick() as instance:`."""
        self._check_access()
        key = _bytes(key)
        return Pick(self, _PickOptions(key=key, key_size=len(key or b""), avoid=_name(avoid)))

    def _check_access(self):
        """Without its permission or its credentials, the copy would stay out of date for ever."""
        why = ctypes.create_string_buffer(512)
        error = _c.synod_resolver_problem(self._use(), why, len(why))
        if _errors.get(error) in (Denied, WrongLogin, Untrusted):
            _check(error, self.service, _text(why.value))

    def instances(self):
        self._check_access()
        listed = POINTER(_Instances)()
        _check(_c.synod_resolver_list(self._use(), None, byref(listed)), self.service)
        try:
            return [_instance(listed.contents.instances[i].contents) for i in range(listed.contents.count)]
        finally:
            _c.synod_instances_free(listed)

    def close(self):
        handle = self._take()
        if handle:
            _c.synod_resolver_close(handle)

    _on_client_close = close


def _check_result(check):
    return CheckResult(_text(check.id), _text(check.name), _text(check.notes), _word(_CHECK_KINDS, check.kind),
                       _word(_HEALTH, check.status), _text(check.output), _word(_CHECK_SOURCES, check.source),
                       check.since_ms / 1000, check.is_protected)


def _instance(instance):
    copied = Instance(_text(instance.id), _text(instance.address), instance.port, _word(_HEALTH, instance.health),
                      instance.weight, _text(instance.zone), _text(instance.version),
                      [_text(instance.tags[i]) for i in range(instance.tag_count)],
                      {_text(pair.name): _text(pair.value)
                       for pair in (instance.metadata[i] for i in range(instance.metadata_count))},
                      instance.is_suspect)
    copied.checks = tuple(_check_result(instance.checks[i]) for i in range(instance.check_count))
    copied.maintenance = _text(instance.maintenance)
    return copied


def _instance_structure(id, address, port, health, weight, zone, version, tags, metadata):
    pairs = [_Pair(_name(name), _name(value)) for name, value in (metadata or {}).items()]
    return _Instance(
        id=_name(id), address=_name(address), port=port, health=_number(_HEALTH, health), weight=weight,
        zone=_name(zone), version=_name(version), tags=(c_char_p * len(tags))(*map(_name, tags)),
        tag_count=len(tags), metadata=(_Pair * len(pairs))(*pairs), metadata_count=len(pairs))


def _check_definition(check):
    headers = [_Pair(_name(name), _name(value)) for name, values in (check.headers or {}).items()
               for value in ([values] if isinstance(values, (str, bytes)) else values)]
    definition = _CheckDefinition(
        kind=_number(_CHECK_KINDS, check.kind), headers=(_Pair * len(headers))(*headers), header_count=len(headers),
        has_status=check.status is not None, status=_number(_HEALTH, check.status or "critical"))
    for field in ("id", "name", "notes", "target", "method", "body", "tls_server_name", "output"):
        setattr(definition, field, _name(getattr(check, field)))
    for field in ("interval", "timeout", "ttl", "deregister_after"):
        seconds = getattr(check, field)
        setattr(definition, field + "_ms", max(1, round(seconds * 1000)) if seconds else 0)
    for field in ("successes_before_passing", "failures_before_warning", "failures_before_critical",
                  "disable_redirects", "use_tls", "tls_skip_verify"):
        setattr(definition, field, getattr(check, field))
    return definition


# ---- clients ----


class Client:
    """A connection to an ensemble, with its session.  Close it, or use it in a `with` block.

    on_state(State) is called at every state change.  Pass user and password, or token, unless a
    certificate or the environment provides the credentials.  resume takes over the session of another
    client's session_key()."""

    def __init__(self, endpoints=None, session_timeout=None, timeout=None, on_state=None, user=None, password=None,
                 token=None, resume=None):
        self._on_state = on_state
        self._parts = set()
        self._process = os.getpid()
        self._handle = c_void_p()
        self._reason = ""  # why it cannot be opened; None: it is open
        number = next(_numbers)
        _targets[number] = self
        options = _Options(endpoints=_name(endpoints), session_timeout_ms=_ms(session_timeout),
                           call_timeout_ms=_ms(timeout), context=number, on_log=_on_log, log_level=max(_LEVELS))
        if on_state is not None:
            options.on_state_info = _on_state
        login = _Login(user=_name(user), password=_name(password), token=_name(token))
        if user is not None or password is not None or token is not None:
            options.login = ctypes.pointer(login)
        if resume is not None:
            options.resume = ctypes.pointer(_session_key(resume))
        error = _c.synod_open(byref(options), byref(self._handle))
        _check(error, endpoints or "open", self._reason)
        self._reason = None
        _open.add(self)

    def close(self):
        """End the session, which deletes its ephemeral nodes and releases its locks."""
        for part in list(self._parts):
            part._on_client_close()
        handle = _take(self)
        _open.discard(self)
        if handle and self._process == os.getpid():
            _c.synod_close(handle)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def __del__(self):
        if vars(self).get("_handle"):
            self.close()

    def _use(self):
        return _use(self)

    def _call(self, name, about, *arguments, read=None):
        """Call, and read what is wanted of the result before it is freed."""
        result = POINTER(_Result)()
        error = getattr(_c, "synod_" + name)(self._use(), *arguments, byref(result))
        try:
            message = _text(result.contents.message) if result else None
            _check(error, about, message or "")
            if read is not None:
                return read(result.contents)
            return {"id": result.contents.id, "ttl_ms": result.contents.ttl_ms}
        finally:
            _c.synod_result_free(result)

    @property
    def session(self):
        """The session's id, or 0 if none is open."""
        return _c.synod_session_id(self._use())

    def session_key(self):
        """Return the key with which another client can take the session over.  Raises SessionEnded if none is open."""
        key = _SessionKey()
        _check(_c.synod_session_export(self._use(), byref(key)), "session")
        return SessionKey(key.id, bytes(key.secret[:key.secret_size]))

    def add_digest(self, user, password):
        """Prove a digest identity for node ACLs in all later calls."""
        _check(_c.synod_add_digest(self._use(), _name(user), _name(password)), "digest")

    # Reads.

    def get(self, path, consistency="linearizable", timeout=None):
        """Return the node at PATH with its data.  Raises NotFound."""
        return self._read("get", path, consistency, timeout, lambda result: _node(result.node, result.revision))

    def stat(self, path, consistency="linearizable", timeout=None):
        """Return the node without its data."""
        return self._read("stat", path, consistency, timeout, lambda result: _node(result.node, result.revision))

    def exists(self, path):
        try:
            self.stat(path)
            return True
        except NotFound:
            return False

    def list(self, path, consistency="linearizable", timeout=None):
        """Return the children of a node with their data, sorted by name."""
        return self._read("list", path, consistency, timeout,
                          lambda result: [_node(result.children[i], result.revision)
                                          for i in range(result.child_count)])

    def count(self, path, consistency="linearizable", timeout=None):
        """Return the number of a node's descendants."""
        return self._read("count", path, consistency, timeout, lambda result: result.descendants)

    def get_acl(self, path, consistency="linearizable", timeout=None):
        """Return the node's ACL as a list of AclEntry."""
        return self._read("get_acl", path, consistency, timeout, lambda result: _acl(result.acl.contents))

    def get_many(self, paths, consistency="linearizable", timeout=None):
        """Return the nodes at up to 10,000 PATHS, all of one revision.  A missing node is None."""
        paths = list(paths)
        operations = (_Operation * len(paths))(*(_Operation(_OPERATIONS["get"], _name(path)) for path in paths))
        options = _ReadOptions(consistency=_number(_CONSISTENCY, consistency))
        options.call.timeout_ms = _ms(timeout)

        def node_of(path, result):
            if result.error == NotFound.code:
                return None
            _check(result.error, path, _text(result.message) or "")
            return _node(result.node, result.revision)

        return self._call("read_txn", "transaction",
                          byref(_Transaction(then_operations=operations, then_count=len(paths))), byref(options),
                          read=lambda result: [node_of(path, result.results[i]) for i, path in enumerate(paths)])

    def _read(self, name, path, consistency, timeout, read):
        options = _ReadOptions(consistency=_number(_CONSISTENCY, consistency), with_stat=True, with_data=True)
        options.call.timeout_ms = _ms(timeout)
        return self._call(name, path, _name(path), byref(options), read=read)

    # Writes.  OPTIONS: timeout; when, a dict such as {"version": 7}, else Conflict; parents, to make
    # missing ones; kind="ephemeral"; lease; ttl; guard, a lock that must be held; and for create, acl.

    def put(self, path, data=None, **options):
        """Create the node or replace its data, and return the revision."""
        return self._write("put", path, data, options, lambda result: result.revision)

    def set(self, path, data=None, **options):
        """Replace the data of an existing node, and return the revision."""
        return self._write("set", path, data, options, lambda result: result.revision)

    def create(self, path, data=None, **options):
        """Create a node and return its path, to which sequential=True appends a number."""
        return self._write("create", path, data, options, lambda result: _text(result.node.path))

    def delete(self, path, **options):
        """Delete a node, or with recursive=True its subtree, and return the number of nodes deleted."""
        return self._call("delete", path, _name(path), byref(_write_options(**options)),
                          read=lambda result: result.deleted)

    def set_acl(self, path, acl, **options):
        """Replace the node's ACL with a list of (scheme, id, permissions), and return its new access_version."""
        return self._call("set_acl", path, _name(path), byref(_acl_structure(acl)), byref(_write_options(**options)),
                          read=lambda result: result.node.stat.access_version)

    def _write(self, name, path, data, options, read):
        data = _bytes(data)
        return self._call(name, path, _name(path), data, len(data or b""), byref(_write_options(**options)),
                          read=read)

    def transact(self, then, when=(), otherwise=(), timeout=None, guard=None):
        """Atomically run THEN if all conditions in WHEN hold, and OTHERWISE if not.

        client.transact([("put", "/a", "1"), ("delete", "/b")], when=[("/a", "version", 3)])"""
        transaction = _Transaction(conditions=_conditions(when), condition_count=len(when),
                                   then_operations=_operations(then), then_count=len(then),
                                   else_operations=_operations(otherwise), else_count=len(otherwise))

        def read(result):
            nodes = [_node(result.results[i].node, result.revision) for i in range(result.result_count)]
            return Outcome(result.then_taken, nodes, result.revision)

        return self._call("txn", "transaction", byref(transaction),
                          byref(_write_options(timeout=timeout, guard=guard)), read=read)

    # What lasts.

    def watch(self, path, scope="node", initial=False, data=True, start=0, marks=False):
        """Watch a node, the node and its "children", or its whole "subtree"."""
        return Watch(self, path, scope, initial, data, start, marks)

    def lock(self, path, value=None, shared=False, holders=0, wait=None, try_only=False, on_lost=None):
        """Acquire a lock.  Raises Timeout after WAIT seconds, or with try_only raises Held instead of waiting."""
        value = _bytes(value)

        def start(common, handle):
            options = _LockOptions(value=value, size=len(value or b""), shared=shared, limit=holders,
                                   try_only=try_only, wait_ms=_ms(wait), on_acquired=_on_acquired,
                                   on_lost=_on_lost, **common)
            return _c.synod_lock_acquire(self._use(), _name(path), byref(options), handle)

        return Lock(self, path, on_lost, start)

    def lead(self, path, value="", wait=None, on_lost=None):
        """Campaign, and block until this client is the leader."""
        value = _bytes(value)

        def start(common, handle):
            options = _ElectionOptions(wait_ms=_ms(wait), on_elected=_on_acquired, on_deposed=_on_lost,
                                       **common)
            return _c.synod_election_campaign(self._use(), _name(path), value, len(value), byref(options), handle)

        return Leadership(self, path, on_lost, start)

    def leader(self, path):
        """Return the current leader's value.  Raises NotFound if there is no leader."""
        return self._call("election_leader", path, _name(path), byref(_Call()),
                          read=lambda result: _data(result.node.data, result.node.size))

    def lease(self, ttl):
        """Grant a lease and keep renewing it.  Nodes written with lease=LEASE are deleted when it ends."""
        return Lease(self, ttl)

    def register(self, service, address, port, id=None, health="passing", weight=0, zone=None, version=None,
                 tags=(), metadata=None):
        """Register an instance of a service for as long as this client lives."""
        instance = _instance_structure(id, address, port, health, weight, zone, version, tags, metadata)
        return Registration(self, service, _ServiceOptions(instance=instance))

    def resolver(self, service):
        """Return a resolver that tracks the instances of a service."""
        return Resolver(self, service)

    # Instances that outlive the client, with checks that the ensemble runs.

    def add_instance(self, service, id, address, port, checks=(), lease=None, keep_checks=False, health="passing",
                     weight=0, zone=None, version=None, tags=(), metadata=None, timeout=None):
        """Register an instance with a list of Check, until remove_instance() or the end of LEASE.

        Adding it again keeps a drain and the status of each check; keep_checks also keeps the other checks."""
        definitions = [_check_definition(check) for check in checks]
        registration = _Registration(
            instance=_instance_structure(id, address, port, health, weight, zone, version, tags, metadata),
            checks=(_CheckDefinition * len(definitions))(*definitions), check_count=len(definitions),
            lease=getattr(lease, "id", lease) or 0, keep_other_checks=keep_checks)
        self._update("register", service, id, timeout, byref(registration))

    def remove_instance(self, service, id, timeout=None):
        """Remove an instance and its checks.  Raises NotFound."""
        self._update("deregister", service, id, timeout, _name(id))

    def report(self, service, id, status="passing", output=None, check=None, timeout=None):
        """Set the status of a TTL or external check.  CHECK is needed if the instance has several."""
        self._update("report", service, id, timeout, _name(id), _name(check), _number(_HEALTH, status), _name(output))

    def drain(self, service, id, reason=None, timeout=None):
        """Set an instance to draining until undrain()."""
        self._update("drain", service, id, timeout, _name(id), _name(reason))

    def undrain(self, service, id, timeout=None):
        """End a drain."""
        self._update("undrain", service, id, timeout, _name(id))

    def _update(self, name, service, id, timeout, *arguments):
        message = ctypes.create_string_buffer(512)
        options = _UpdateOptions(message=ctypes.addressof(message), message_size=len(message))
        options.call.timeout_ms = _ms(timeout)
        error = getattr(_c, "synod_instance_" + name)(self._use(), _name(service), *arguments, byref(options))
        _check(error, "%s/%s" % (service, id), _text(message.value))


# Callbacks must not come into an interpreter that is on its way out.
_open = weakref.WeakSet()


@atexit.register
def _close_all():
    for client in list(_open):
        client.close()
