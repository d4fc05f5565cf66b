"""Registering an instance of a service for as long as the process lives."""

import contextlib
import ctypes
from collections.abc import Iterable
from ctypes import POINTER, c_char_p, c_size_t, c_uint, c_uint64, c_void_p
from typing import Callable, NamedTuple, Optional

from . import _arguments, _handle
from ._arguments import Text, duration_ms, optional_text, text
from ._blocking import BlockingBase
from ._core import ClientCore, has_failed, keep_drain, log, new_thread
from ._decoding import Record, word
from ._handle import Handle, Operation
from ._library import constructor, function, query
from ._local_checks import (Checks, CheckStructure, FunctionCheck, LocalCheck, check_structure, create_wait,
                            local_checks)
from ._resource import Resource, is_failure, is_interruption
from ._structures import reserved
from .errors import Closed, Error, Forked, Timeout, Unknown, error_for
from .instances import HEALTH, InstanceStructure, Metadata, brake_percent, instance_structure, port_or_weight

__all__ = ["LocalCheck", "Registration"]

WAIT_ATTEMPT, WAIT_DRAINED = 0, 1  # see client/binding/registration.h

_STATUS, _CHECK = 1, 2
_STATUSES = ("pending", "registered", "drained", "taken_over", "removed", "refused", "standby")
_HANDOVER_MAX_MS = 60_000
_WARNINGS = {
    "pending": "is not registered, and the library keeps trying",
    "drained": "was drained by another client, and gets no new calls",
    "taken_over": "is no longer registered by this process: another one registered the same id",
    "removed": "is no longer registered: another client removed it",
    "refused": "is no longer registered: the ensemble refused it",
}


class _ServiceOptions(ctypes.Structure):
    c_name = "synod_service_options"
    _fields_ = [("instance", InstanceStructure), ("checks", POINTER(CheckStructure)), ("check_count", c_size_t),
                ("brake_percent", c_uint), ("on_status", c_void_p), ("on_check", c_void_p), ("context", c_void_p),
                ("message", c_void_p), ("message_size", c_size_t), ("shared", c_uint64), ("handover_ms", c_uint64),
                reserved(4)]


_register = constructor("register", c_char_p, POINTER(_ServiceOptions), blocks=True)
_state = query("registration_state")
_set_health = function("registration_set_health", c_uint64, c_uint)
_set_weight = function("registration_set_weight", c_uint64, c_uint)
_set_tags = function("registration_set_tags", c_uint64, POINTER(c_char_p), c_size_t)
_set_metadata = function("registration_set_metadata", c_uint64, c_char_p, c_char_p)
_deregister = function("deregister", c_uint64, c_uint)


class Settings(NamedTuple):
    """The arguments of register() besides the instance."""
    checks: Checks
    on_status: Optional[Callable[..., object]]
    on_check: Optional[Callable[..., object]]
    brake: Optional[int]
    shared: bool
    handover: Optional[float]


class RegistrationBase(Resource):
    """What the registrations of both APIs share."""

    id: str
    """The id of the instance.  With a wildcard address, the default is final once the instance is registered."""
    service: str
    """The name of the service."""

    def __init__(self, client: ClientCore, service: Text, instance: InstanceStructure, settings: Settings) -> None:
        self._name = text(service, "service")
        self.service = self._name.decode("utf-8", "surrogateescape")
        self.id = ""
        self._settings = settings
        self._checks = local_checks(settings.checks)
        self._handle = Handle(client, self.service)
        self._is_closed = False
        self._has_warned = False
        structures = [check_structure(check) for check in self._checks]
        handover_ms = duration_ms(settings.handover, "handover", _HANDOVER_MAX_MS)
        self._options = _ServiceOptions(
            instance=instance, checks=(CheckStructure * len(structures))(*structures), check_count=len(structures),
            brake_percent=brake_percent(settings.brake), shared=bool(settings.shared),
            handover_ms=0 if settings.handover is None else max(1, handover_ms))
        self._functions = {index: FunctionCheck(self._handle.id, index, check.target, check.timeout)
                           for index, check in enumerate(self._checks) if callable(check.target)}
        client._check_callback(settings.on_status, "on_status")
        client._check_callback(settings.on_check, "on_check")
        for check in self._functions.values():
            client._check_callback(check.target, "a check")

    # Opening and closing.

    def _open(self) -> None:
        _handle.check_cancel(self.service)
        message = ctypes.create_string_buffer(512)
        self._options.message, self._options.message_size = ctypes.addressof(message), len(message)
        self._handle.open(_register, self._name, self._options, message=message)
        self._state()

    def _update_id(self) -> None:
        with contextlib.suppress(Closed):
            self._state()

    def _begin_wait(self, wait: Operation, what: int) -> None:
        wait.open(create_wait, what, parent=self._handle)

    def _end_wait(self, record: Optional[Record]) -> str:
        """Return the status that ended a wait."""
        if record is None:
            raise _handle.failure(Timeout.code, self._handle.about, "the instance was not drained")
        _handle.check(record.error, self._handle.about)
        status, code, message = word(_STATUSES, record.u32()), record.u32(), record.text()
        was_registered = record.flag()
        if not was_registered:
            _handle.check(code, self.service, message)
        self._update_id()
        return status

    def _begin_close(self, drain: Optional[float], is_failing: bool = False) -> bool:
        """Return whether there is an outcome to wait for."""
        drain_ms = duration_ms(_arguments.seconds(drain or 0, "drain"), "drain", _arguments.U32_MAX - 1)
        if is_failing or has_failed():
            keep_drain(self._handle)
        self._is_closed = True
        return _deregister(self._handle.id, drain_ms) != Forked.code and not self._handle.client._is_closing

    def _begin_exit(self, kind: object) -> bool:
        return self._begin_close(0, is_failure(kind))

    def _end_close(self, record: Optional[Record]) -> None:
        if record is None or record.error == Unknown.code:
            log.warning("%s could not be deregistered in time; the library keeps trying while the session lasts",
                        self._handle.about)

    # Events.

    def _on_event(self, record: Record) -> None:
        if record.dropped:
            log.warning("%s: events dropped because callbacks are too slow: %d", self._handle.about, record.dropped)
        if record.kind == _STATUS and not self._is_closed:
            status, code, message = word(_STATUSES, record.u32()), record.u32(), record.text()
            error = error_for(code, "", message) if code else None
            self._update_id()
            self._log_status(status, error)
            self._handle.client._invoke(self._settings.on_status, self, status, error)
        elif record.kind == _CHECK and not self._is_closed:
            index, health, reason = record.u32(), word(HEALTH, record.u32()), record.text()
            if index in self._functions:
                reason = self._functions[index].explain(reason)
            log.info("%s: check %d is %s: %s", self._handle.about, index, health, reason)
            self._handle.client._invoke(self._settings.on_check, self, self._checks[index], health, reason)

    def _log_status(self, status: str, error: Optional[Error]) -> None:
        has_warned, self._has_warned = self._has_warned, status in _WARNINGS
        if status in _WARNINGS:
            log.warning("%s %s%s", self._handle.about, _WARNINGS[status], ": %s" % error if error else "")
        elif error is not None and status == "standby":
            log.warning("%s stands by, but cannot watch the record to take it over: %s", self._handle.about, error)
        elif error is not None:
            log.warning("%s is registered, but cannot watch or update its record: %s", self._handle.about, error)
        elif has_warned:
            log.info("%s is registered", self._handle.about)

    # These never block, and may be used from any thread.  They raise Closed, or Forked in a forked child.

    def _state(self) -> "tuple[str, str]":
        reader = self._handle.ask(_state)
        status, health, id = word(_STATUSES, reader.u32()), word(HEALTH, reader.u32()), reader.text()
        if status != "pending" or not self.id:
            self.id, self._handle.about = id, "%s/%s" % (self.service, id)
        return status, health

    @property
    def status(self) -> str:
        """The current status:

        pending     not registered now, or its session may have expired; the library keeps trying
        registered  this process owns the record
        standby     another process with the same id, address and port owns it
        drained     another client has drained the instance: no new calls until undrain()
        taken_over  another program has registered the id; final if its address or port differs
        removed     another client has removed the instance; final
        refused     the ensemble has refused it; final"""
        return self._state()[0]

    @property
    def health(self) -> str:
        """The health of this process, combined from set_health() and its checks."""
        return self._state()[1]

    def set_health(self, health: str) -> None:
        """Set the health: passing, warning, starting, critical or draining.  It is written in the background."""
        self._handle.call(_set_health, _arguments.choice(HEALTH, health, "health"))

    def set_weight(self, weight: int) -> None:
        """Set the weight, from 1 to 65,535.  It is written in the background."""
        self._handle.call(_set_weight, port_or_weight(weight, "weight", 1))

    def set_tags(self, tags: Iterable[Text]) -> None:
        """Replace the tags.  They are written in the background."""
        names = [text(tag, "a tag") for tag in _arguments.items(tags, "tags")]
        self._handle.call(_set_tags, (c_char_p * len(names))(*names), len(names))

    def set_metadata(self, name: Text, value: Optional[Text]) -> None:
        """Set one entry of the metadata, or remove it if VALUE is None.  It is written in the background."""
        self._handle.call(_set_metadata, text(name, "name"), optional_text(value, "value"))


class Registration(RegistrationBase):
    """An instance of a service, registered until close(), the end of the `with` block, or the client's end.

    That ends an operator's drain, unless an Exception leaves the block or the client's, or ends the program."""

    def __init__(self, client: BlockingBase, service: Text, instance: InstanceStructure, settings: Settings) -> None:
        super().__init__(client, service, instance, settings)
        self._client = client

    def _start(self, background: bool) -> "Registration":
        try:
            self._open()
            for check in self._functions.values():
                new_thread("synod check", check.serve, self._client._is_green).start()
            if not background:
                self._wait(WAIT_ATTEMPT, None)
            self._handle.listen(self._on_event)
            return self
        except BaseException:
            self._handle.release()
            raise

    def _wait(self, what: int, timeout: Optional[float]) -> str:
        seconds = _arguments.seconds(timeout, "timeout")
        wait = Operation(self._client, self._handle.about)
        try:
            self._begin_wait(wait, what)
            return self._end_wait(self._client._await_event(wait, seconds))
        finally:
            wait.release()

    def wait_drained(self, timeout: Optional[float] = None) -> str:
        """Wait until the instance is out of service, and return the status: drained, taken_over, removed or refused.

        Raises Timeout, or Closed when the registration or its client is closed."""
        return self._wait(WAIT_DRAINED, timeout)

    def close(self, drain: Optional[float] = 0) -> None:
        """Deregister.  The instance is draining for DRAIN seconds first, unless a standby takes it over.

        It may be repeated.  If the wait is interrupted, deregistering continues in the background."""
        if self._begin_close(drain):
            try:
                self._end_close(self._client._outcome(self._handle, cancellable=False))
            except Closed:
                pass
            finally:
                self._handle.release()

    def __enter__(self) -> "Registration":
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        if self._begin_exit(kind):
            try:
                if is_interruption(kind):
                    self._client._await_briefly(self._handle, float(self._settings.handover or 0))
                else:
                    self._end_close(self._client._await_exit(self._handle))
            except Closed:
                pass
            finally:
                self._handle.release()


class RegistrationMixin(BlockingBase):
    """The method of Client that registers an instance."""

    def register(self, service: Text, address: Text, port: int, id: Optional[Text] = None, health: str = "passing",
                 weight: int = 0, zone: Optional[Text] = None, version: Optional[Text] = None,
                 tags: Iterable[Text] = (), metadata: Optional[Metadata] = None, *, checks: Checks = (),
                 on_status: Optional[Callable[[Registration, str, Optional[Error]], object]] = None,
                 on_check: Optional[Callable[[Registration, LocalCheck, str, str], object]] = None,
                 brake: Optional[int] = None, shared: bool = True, handover: Optional[float] = None,
                 background: bool = False) -> Registration:
        """Register an instance of a service, in this and every later session of the client.

        id          default: ADDRESS-PORT
        checks      up to 8 of LocalCheck or plain functions; the instance is starting until each has a result
        on_status   called with the registration, its new status, and the error behind it or None
        on_check    called with the registration, a check, its health and the reason, when the result changes
        brake       the mass-expiry threshold, in percent, of a service that does not exist yet; default 50
        shared      other processes may register the same id, address and port; False reports them as taken_over
        handover    how long closing waits for one of those to take the record; default 1 second
        background  return at once and keep trying, instead of waiting for the first attempt and raising its error"""
        instance = instance_structure(id, address, port, health, weight, zone, version, tags, metadata)
        settings = Settings(checks, on_status, on_check, brake, shared, handover)
        return Registration(self, service, instance, settings)._start(background)
