"""Health checks that run in the registering process."""

import ctypes
import inspect
import time
from collections.abc import Iterable
from ctypes import c_char_p, c_uint, c_uint64, c_void_p
from typing import Callable, NamedTuple, Optional, Union

from . import _arguments, _handle
from ._arguments import U32_MAX, duration_ms, integer
from ._blocking import GREEN_PAUSE_MAX_S
from ._core import log_exception
from ._decoding import Record
from ._library import constructor, function
from ._structures import reserved
from .instances import HEALTH, Check

WAIT_RUN = 2  # see client/binding/registration.h
DEFAULT_TIMEOUT = 2.0

_KINDS = ("", "http", "tcp", "command", "function")
_IDLE_MS = 3_600_000

create_wait = constructor("registration_wait", c_uint)
_result = function("registration_result", c_uint64, c_uint, c_uint64, c_uint)


class LocalCheck(NamedTuple):
    """A check that the registering process runs.

    LocalCheck("http", "http://127.0.0.1:8080/health")   status 2xx passes, 429 warns
    LocalCheck("tcp", "127.0.0.1:5432")                  the connection is accepted
    LocalCheck("command", "test -w /data")               exit status 0 passes
    LocalCheck("function", pool.ping)                    True or None passes; False or an exception fails

    A function may also return "passing", "warning" or "critical".  synod.Client calls it in a thread of its own.
    synod.aio.Client calls it in the event loop, awaits its result if necessary, and cancels it at the timeout.
    The check also fails if a busy interpreter or event loop delays it that long."""
    kind: str
    target: Union[str, Callable[[], object]]
    interval: Optional[float] = None  # from the end of one run to the next; default 10
    timeout: Optional[float] = None  # a run that takes longer fails; default 2
    rise: int = 1  # consecutive successes to become passing
    fall: int = 3  # consecutive failures to become critical

    def __repr__(self) -> str:
        """The target may contain credentials."""
        return "LocalCheck(%r, ..., interval=%r, timeout=%r, rise=%r, fall=%r)" % (self.kind, *self[2:])


Checks = Iterable[Union[LocalCheck, Callable[[], object]]]


class CheckStructure(ctypes.Structure):
    c_name = "synod_check"
    _fields_ = [("kind", c_uint), ("target", c_char_p), ("run", c_void_p), ("context", c_void_p),
                ("interval_ms", c_uint), ("timeout_ms", c_uint), ("rise", c_uint), ("fall", c_uint), reserved(4)]


def local_checks(checks: Checks) -> "list[LocalCheck]":
    """Return a list in which each plain function has become a LocalCheck."""
    if isinstance(checks, (LocalCheck, Check)):
        raise _arguments.wrong_type("checks", "a list", checks)
    listed = []
    for check in _arguments.items(checks, "checks"):
        if not isinstance(check, LocalCheck) and not callable(check):
            raise _arguments.wrong_type("a check of register()", "synod.LocalCheck or a function", check)
        listed.append(check if isinstance(check, LocalCheck) else LocalCheck("function", check))
    return listed


def check_structure(check: LocalCheck) -> CheckStructure:
    structure = CheckStructure(
        kind=_arguments.choice(_KINDS, check.kind, "kind"), interval_ms=duration_ms(check.interval, "interval"),
        timeout_ms=duration_ms(check.timeout, "timeout"), rise=integer(check.rise, "rise", 0, U32_MAX),
        fall=integer(check.fall, "fall", 0, U32_MAX))
    if callable(check.target) != (check.kind == "function"):
        expected = "callable" if check.kind == "function" else "str"
        raise _arguments.wrong_type("the target of a %s check" % check.kind, expected, check.target)
    if not callable(check.target):
        structure.target = _arguments.text(check.target, "target")
    return structure


def _health_of(returned: object) -> str:
    if returned is None or isinstance(returned, bool):
        return "critical" if returned is False else "passing"
    if isinstance(returned, str) and returned in ("passing", "warning", "critical"):
        return returned
    if inspect.iscoroutine(returned):
        returned.close()
    raise _arguments.wrong_type("the result of a check", "None, bool, 'passing', 'warning' or 'critical'", returned)


class FunctionCheck:
    """Answers the library's requests to run one function.  It does not keep the client from being collected."""

    def __init__(self, registration_id: int, index: int, target: Callable[[], object],
                 timeout: Optional[float]) -> None:
        self.registration_id = registration_id
        self.index = index
        self.target = target
        self.timeout = timeout or DEFAULT_TIMEOUT
        self.exception = ""  # of the latest run

    def report(self, run: int, returned: object) -> None:
        """Raises TypeError if the function has not returned a health."""
        health = _health_of(returned)
        self.exception = ""
        _result(self.registration_id, self.index, run, HEALTH.index(health))

    def report_exception(self, run: int, error: BaseException) -> None:
        """Call this in an `except` block.  An exception that repeats is logged once."""
        earlier, self.exception = self.exception, type(error).__name__
        _result(self.registration_id, self.index, run, HEALTH.index("critical"))
        if self.exception != earlier:
            log_exception(self.target)

    def explain(self, reason: str) -> str:
        """Add to the library's reason for a result."""
        exception = self.exception
        return "the check function raised " + exception if exception and reason.endswith("critical") else reason

    def _await_run(self, is_green: bool) -> Optional[int]:
        """Return the number of the next run, or None when the registration has ended."""
        id = _handle.new_id()
        try:
            answer: "bytes | int" = create_wait(id, self.registration_id, None, WAIT_RUN + self.index)
            while answer == 0:
                if is_green:  # a wait in C would stop all green threads
                    time.sleep(GREEN_PAUSE_MAX_S)
                answer = _handle.fetch(_handle.wait_outcome, id, 0 if is_green else _IDLE_MS)
        finally:
            _handle.release(id)
        record = Record(answer) if isinstance(answer, bytes) else None
        return None if record is None or record.error else record.u64()

    def serve(self, is_green: bool) -> None:
        """The main function of the check's thread."""
        while (run := self._await_run(is_green)) is not None:
            try:
                self.report(run, self.target())
            except Exception as error:
                self.report_exception(run, error)
