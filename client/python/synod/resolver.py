"""Resolvers: a local copy of a service's instances, with load balancing and circuit breakers."""

import sys
import time
from collections.abc import Iterator
from ctypes import POINTER, c_char_p, c_size_t, c_uint, c_uint64
from typing import Callable, Optional, TypeVar

from . import _arguments
from ._arguments import Data, Text, optional_text
from ._blocking import BlockingBase
from ._core import ClientCore
from ._decoding import FINAL, Reader, Record, word
from ._handle import Handle, Operation, check_cancel, failure, fetch
from ._library import constructor, function, query
from ._resource import Resource
from .balancing import (Breaker, Filter, FilterStructure, NoInstance, NotLoaded, ResolverOptions, ResolverStatus,
                        claim_retry, expect_retry, filter_structure, read_status, resolver_options)
from .errors import Busy, Cancelled, Closed, Denied, Error, NotFound, Timeout, Untrusted, WrongLogin, error_for
from .instances import Instance, read_instance

__all__ = ["Pick", "Resolver"]

R = TypeVar("R", bound="ResolverCore")

_SUCCEEDED, _FAILED, _ABANDONED = range(3)
_BREAKER_STATES = ("closed", "open", "half_open")
_REFUSALS = (Denied.code, WrongLogin.code, Untrusted.code)
_SIZE_MAX = c_size_t(-1).value

_open = constructor("resolver_open", c_char_p, POINTER(ResolverOptions))
_follow = constructor("resolver_changes")
_begin_wait = constructor("resolver_wait", c_size_t)
_status = query("resolver_status")
_problem = query("resolver_problem")
_list = query("resolver_list", POINTER(FilterStructure))
_breaker = function("resolver_breaker", c_uint64, c_char_p)
_pick = function("resolver_pick", c_uint64, c_uint64, c_char_p, c_size_t, c_char_p)
_pick_instance = query("pick_instance")
_pick_done = function("pick_done", c_uint64, c_uint, returns=None)


class _CallTimes:
    """Tells a timeout from other cancellations of a task, which asyncio does not, by how long the call has lasted."""

    _MINIMUM = 0.05

    def __init__(self) -> None:
        self._longest = 0.0  # of the recent successful calls
        self._last_timeout = 0.0

    def add_success(self, begun: float) -> None:
        self._longest = max(time.monotonic() - begun, self._longest * 0.9)

    def is_timeout(self, begun: float) -> bool:
        """Of calls that overlap, only one counts, so that cancelling many tasks together opens no breaker."""
        now = time.monotonic()
        if not self._longest or begun < self._last_timeout or now - begun < max(2 * self._longest, self._MINIMUM):
            return False
        self._last_timeout = now
        return True


def _is_task_cancellation(kind: "type[BaseException]") -> bool:
    asyncio = sys.modules.get("asyncio")  # blocking programs need not import it
    return asyncio is not None and issubclass(kind, asyncio.CancelledError)


class Pick(Resource):
    """An instance picked for one call.  Only the first outcome counts, and a dropped pick is abandoned.

    A `with` block gives the instance and reports the outcome.  An Exception is the instance's failure.  So is the
    cancellation of a task after twice the time of the slowest recent success, as by asyncio.wait_for().  An earlier
    cancellation, synod.Cancelled, KeyboardInterrupt and SystemExit abandon the pick.  A cancellation counts only after
    50 ms, and once for tasks that are cancelled together.  An asyncio.timeout() inside the block always counts."""

    instance: Instance

    def __init__(self, resolver: "ResolverCore", handle: Handle) -> None:
        self._resolver = resolver  # the pick would end with it
        self._handle = handle
        self._begun = time.monotonic()
        self.instance = read_instance(handle.ask(_pick_instance))

    def done(self, succeeded: bool = True) -> None:
        """Report the outcome of the call to the instance's circuit breaker."""
        if isinstance(succeeded, (str, bytes)):  # "failed" would be true
            raise _arguments.wrong_type("succeeded", "bool", succeeded)
        if succeeded:
            self._resolver._call_times.add_success(self._begun)
        else:
            expect_retry()
        _pick_done(self._handle.id, _SUCCEEDED if succeeded else _FAILED)

    def abandon(self) -> None:
        """End the pick without an effect on the circuit breaker."""
        _pick_done(self._handle.id, _ABANDONED)

    def __enter__(self) -> Instance:
        return self.instance

    def __exit__(self, kind: "Optional[type[BaseException]]", *_: object) -> None:
        if kind is None or (issubclass(kind, Exception) and not issubclass(kind, Cancelled)):
            self.done(kind is None)
        elif _is_task_cancellation(kind) and self._resolver._call_times.is_timeout(self._begun):
            self.done(False)
        else:
            self.abandon()

    async def __aenter__(self) -> Instance:
        return self.instance

    async def __aexit__(self, kind: "Optional[type[BaseException]]", *_: object) -> None:
        self.__exit__(kind)


class ResolverCore(Resource):
    """What the resolvers of both APIs share.  These methods never contact the ensemble, and work in any thread."""

    def __init__(self: R, client: ClientCore, service: Text, *, filter: Optional[Filter] = None,
                 balance: Optional[str] = None, zone: Optional[Text] = None, breaker: Optional[Breaker] = None,
                 concurrent_max: Optional[int] = None, load_percent: Optional[int] = None,
                 slow_start: Optional[float] = None, allow_stale: bool = False,
                 on_change: Optional[Callable[[R], object]] = None) -> None:
        name = _arguments.text(service, "service")
        options = resolver_options(filter, balance, zone, breaker, concurrent_max, load_percent, slow_start,
                                   allow_stale)
        client._check_callback(on_change, "on_change")
        self.service = service
        self._name = name.decode("utf-8", "replace")
        self._balance = balance
        self._call_times = _CallTimes()
        self._handle = Handle(client, self._name)
        self._handle.open(_open, name, options)
        if on_change is not None:
            self._handle.listen(lambda record: client._invoke(on_change, self) if record.kind != FINAL else None)

    def pick(self, key: Optional[Data] = None, avoid: Optional[Text] = None) -> Pick:
        """Pick an instance for one call: `with resolver.pick() as instance:`.

        A KEY leads to the same instance while that can take calls; it needs the default rule or "hash".  AVOID is the
        id of an instance to take only if there is no other.  Raises NoInstance or NotLoaded, which are NotFound, or
        Busy if every instance has an open breaker or is at concurrent_max.

        A retry avoids the instances that have just failed, and leaves the zone if that has no other.  A pick is a retry
        if it has AVOID, follows a failed one in its thread or task, or is in a later attempt of a RetryPolicy."""
        key, avoid = _arguments.data(key, "key"), optional_text(avoid, "avoid")
        if key is not None and self._balance not in (None, "hash"):
            raise ValueError('a key needs the default rule or balance="hash", not %r' % self._balance)
        if claim_retry(self) and avoid is None:
            avoid = b""
        for _ in range(2):  # an instance may arrive between the pick and the status
            handle = Operation(self._handle.client, self._name)
            code = _pick(handle.id, self._handle.id, key, len(key or b""), avoid)
            if not code:
                return Pick(self, handle)
            if code != NotFound.code:
                busy = "every usable instance has an open circuit breaker or is at concurrent_max"
                raise self._failure(code, busy if code == Busy.code else "")
            status = self.status()
            if not status.usable:
                break
        raise NoInstance(self._name) if status.is_loaded else NotLoaded(self._name)

    def instances(self, filter: Optional[Filter] = None) -> "list[Instance]":
        """Return the instances that match FILTER, by id; by default all, whatever the resolver's own filter.

        It includes suspects; usable() returns the instances to call.
        The list is also empty until the service is loaded: see wait() and status().is_loaded."""
        return self._instances(None if filter is None else filter_structure(filter))

    def usable(self, filter: Filter = Filter()) -> "list[Instance]":
        """Like instances(FILTER), but with silent instances only while pick() uses them."""
        structure = filter_structure(filter)
        structure.usable_only = 1
        return self._instances(structure)

    def _instances(self, structure: Optional[FilterStructure]) -> "list[Instance]":
        answer = fetch(_list, self._handle.id, structure)
        if isinstance(answer, int):
            raise self._failure(answer)
        reader = Reader(answer)
        return [read_instance(reader) for _ in range(reader.u32())]

    def status(self) -> ResolverStatus:
        """Return the counts of instances, and whether the copy is loaded and current."""
        return read_status(self._handle.ask(_status), self._name)

    def problem(self) -> Optional[Error]:
        """Return the error that interrupts the updates, with the member's explanation, or None."""
        reader = self._handle.ask(_problem)
        code = reader.u32()
        return error_for(code, self._name, reader.text()) if code else None

    def breaker_state(self, id: Text) -> str:
        """Return "closed", "open" or "half_open" for the circuit breaker of an instance.  Raises NotFound."""
        name = _arguments.text(id, "id")
        state = _breaker(self._handle.id, name)
        if state < 0:
            raise failure(-state, "%s/%s" % (self._name, name.decode("utf-8", "replace")))
        return word(_BREAKER_STATES, state)

    def _failure(self, code: int, message: str = "") -> Error:
        problem = self.problem() if code in _REFUSALS else None
        return problem if problem is not None and problem.code == code else failure(code, self._name, message)

    def _child(self) -> Handle:
        return Handle(self._handle.client, self._name)

    def _start_wait(self, wait: Handle, count: int) -> None:
        count = _arguments.integer(count, "count", 0, _SIZE_MAX)
        check_cancel(self._name)
        wait.open(_begin_wait, count, parent=self._handle)

    def _finish_wait(self, record: Optional[Record], count: int) -> None:
        if record is None:
            few = "no instance" if count == 1 else "fewer than %d instances" % count
            if not self.status().is_loaded:
                few = (few + "; " if count else "") + "the service has not been loaded"
            raise Timeout(self._name, few)
        if record.error:
            raise self._failure(record.error)

    def _start_changes(self) -> Handle:
        stream = self._child()
        stream.open(_follow, parent=self._handle)
        return stream

    def __enter__(self: R) -> R:
        return self

    def __exit__(self, *_: object) -> None:
        self._handle.release()


class Resolver(ResolverCore):
    """A local copy of a service's instances, which stays usable while the ensemble is unavailable.

    While the client lacks the permission or valid credentials, pick(), instances() and wait() raise Denied, WrongLogin
    or Untrusted.  In a forked child, an inherited resolver raises Forked."""

    @property
    def _client(self) -> BlockingBase:
        assert isinstance(self._handle.client, BlockingBase)
        return self._handle.client

    def wait(self, count: int = 1, timeout: Optional[float] = 30) -> None:
        """Wait until the service is loaded and COUNT instances are usable.  None waits for ever, and 0 tries once."""
        seconds, wait = _arguments.seconds(timeout, "timeout"), self._child()
        try:
            self._start_wait(wait, count)
            self._finish_wait(self._client._await_event(wait, seconds), count)
        finally:
            wait.release()

    def changes(self, timeout: Optional[float] = None) -> Iterator[ResolverStatus]:
        """Yield the status once the service is loaded, and after each change, until the resolver is closed.

        Changes that arrive while the loop's body runs are reported as one.  Raises Timeout if none comes in TIMEOUT."""
        return _Changes(self, _arguments.seconds(timeout, "timeout"), self._start_changes())

    def close(self) -> None:
        """Stop the updates.  Waits in other threads raise Closed, and unfinished picks are abandoned."""
        self._handle.release()


class _Changes(Iterator[ResolverStatus]):
    """Unlike a generator, it can be used again after a timeout or an interruption."""

    def __init__(self, resolver: Resolver, seconds: float, stream: Handle) -> None:
        self._resolver, self._seconds, self._stream = resolver, seconds, stream

    def __next__(self) -> ResolverStatus:
        try:
            if self._resolver._client._await_event(self._stream, self._seconds) is None:
                raise Timeout(self._resolver._name, "no change")
            return self._resolver.status()
        except Closed:
            raise StopIteration from None


class ResolverMixin(BlockingBase):
    """The method of Client for resolvers."""

    def resolver(self, service: Text, *, filter: Optional[Filter] = None, balance: Optional[str] = None,
                 zone: Optional[Text] = None, breaker: Optional[Breaker] = None, concurrent_max: Optional[int] = None,
                 load_percent: Optional[int] = None, slow_start: Optional[float] = None, allow_stale: bool = False,
                 on_change: Optional[Callable[[Resolver], object]] = None) -> Resolver:
        """Return a resolver that tracks the instances of a service.  It loads them in the background.

        filter          the instances to pick from; default: those that are passing or warning
        balance         "two_choices", "round_robin", "random", "weighted", "least_in_use", or "hash" (by key, with
                        bounded load); default: two choices for a pick without a key, and by key for one with a key
        zone            prefer this zone while it can take an even share of the load
        breaker         the settings of the circuit breakers
        concurrent_max  the most unfinished picks of one instance
        load_percent    for "hash": the highest load of an instance, in percent of the mean; default 125
        slow_start      the time in which a new instance grows from a tenth to its full weight
        allow_stale     also accept the state of a member that has no quorum
        on_change       called with the resolver after one or more changes of the instances or the status

        A resolver without on_change is closed when it is dropped."""
        return Resolver(self, service, filter=filter, balance=balance, zone=zone, breaker=breaker,
                        concurrent_max=concurrent_max, load_percent=load_percent, slow_start=slow_start,
                        allow_stale=allow_stale, on_change=on_change)
