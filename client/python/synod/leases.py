"""Leases, and the nodes of leases and sessions."""

from ctypes import POINTER, c_int64, c_uint, c_uint64
from typing import Callable, Optional, TypeVar

from . import _arguments
from ._arguments import Text
from ._blocking import BlockingBase
from ._core import ClientCore, log
from ._decoding import Record
from ._handle import Handle, Request, check, failure
from ._library import constructor, function
from ._options import LeaseId, id_of
from ._resource import Resource, is_interruption
from ._results import read_result
from ._structures import ReadOptions
from .errors import Closed, Exists, Forked, NoLease

__all__ = ["Lease"]

L = TypeVar("L", bound="LeaseBase")

_grant = constructor("lease_grant", c_uint64, c_uint)
_revoke = constructor("lease_revoke", c_uint64, c_uint)
_end_session = constructor("session_end", c_uint64, c_uint)
_owned = constructor("owned", c_uint64, POINTER(ReadOptions))
_keep = constructor("lease_keep", c_uint64, c_uint64)
_remaining = function("lease_remaining", c_uint64, returns=c_int64)


def _read_grant(record: Record) -> "tuple[int, int]":
    result = read_result(record)
    return result.id, result.ttl_ms


def _read_deleted(record: Record) -> int:
    return read_result(record).deleted


def grant_request(ttl: float, timeout: Optional[float]) -> "Request[tuple[int, int]]":
    return Request(_grant, (_arguments.duration_ms(ttl, "ttl"), _arguments.timeout_ms(timeout)), "lease", _read_grant)


def revoke_request(lease: LeaseId, timeout: Optional[float]) -> Request[int]:
    return Request(_revoke, (id_of(lease, "lease"), _arguments.timeout_ms(timeout)), "lease", _read_deleted,
                   cancellable=False)


def end_session_request(session: LeaseId, timeout: Optional[float]) -> Request[int]:
    return Request(_end_session, (id_of(session, "session"), _arguments.timeout_ms(timeout)), "session", _read_deleted)


def owned_request(owner: LeaseId, after: Optional[Text], limit: Optional[int],
                  timeout: Optional[float]) -> "Request[list[str]]":
    options = ReadOptions(after=_arguments.optional_text(after, "after"),
                          limit=0 if limit is None else _arguments.integer(limit, "limit", 1))
    options.call.timeout_ms = _arguments.timeout_ms(timeout)
    return Request(_owned, (id_of(owner, "owner"), options), "owner",
                   lambda record: [node.path for node in read_result(record).children])


def _renewed_by(client: ClientCore) -> "dict[int, LeaseBase]":
    """Return the leases that CLIENT renews, by id.  The library has one callback for each."""
    leases: "dict[int, LeaseBase]" = vars(client).setdefault("_renewed_leases", {})
    return leases


class LeaseBase(Resource):
    """What the Lease of both APIs can do without waiting."""

    id: int
    ttl: float

    _is_granted = True  # by this object
    _is_revoking = False
    _has_ended = False

    def _renew(self: L, client: ClientCore, id: int, ttl_ms: int, on_end: Optional[Callable[[L], object]]) -> None:
        self.id, self.ttl = id, ttl_ms / 1000
        self._handle = Handle(client, "lease")
        self._report_end: Callable[[], None] = lambda: client._invoke(on_end, self)
        try:
            if _renewed_by(client).setdefault(id, self) is not self:
                raise failure(Exists.code, "lease", "this client already renews it")
            self._handle.open(_keep, id, ttl_ms)
            self._handle.keep()
            self._listen(on_end is not None)
        except BaseException:
            self.let_go()
            raise

    def _adopt(self: L, client: ClientCore, lease: LeaseId, ttl: float,
               on_end: Optional[Callable[[L], object]]) -> L:
        client._check_callback(on_end, "on_end")
        self._is_granted = False
        self._renew(client, id_of(lease, "lease"), _arguments.duration_ms(ttl, "ttl"), on_end)
        return self

    def _listen(self, is_required: bool) -> None:
        try:
            self._handle.listen(self._on_final)
        except RuntimeError:  # in an exit handler, the client may have no thread for callbacks
            if is_required:
                raise

    def _on_final(self, record: Record) -> None:
        if record.error:
            return
        self._mark_ended()
        if not self._is_revoking:
            log.warning("lease %016x has expired or was revoked, and its nodes are deleted", self.id)
            self._report_end()

    def _abort_request(self) -> Request[int]:
        """Return the revocation for the end of a block.  If it gets no response, the lease expires."""
        self._is_revoking = True
        return revoke_request(self.id, None)

    def _mark_ended(self) -> None:
        self._has_ended = True
        self.let_go()

    def let_go(self) -> None:
        """Stop renewing the lease, without ending it.  It then expires after its TTL, unless another client renews it.

        Closing the client no longer revokes it, and on_end is not called."""
        self._handle.release()
        leases = _renewed_by(self._handle.client)
        if leases.get(self.id) is self:
            leases.pop(self.id, None)

    @property
    def remaining(self) -> float:
        """How long the lease is still certain to exist.  It is 0 once this client no longer renews it."""
        remaining_ms = _remaining(self._handle.id)
        if remaining_ms != -Closed.code:
            check(max(0, -remaining_ms), "lease")
        return max(0, remaining_ms) / 1000

    @property
    def ended(self) -> bool:
        """Whether this client has learned that the lease has ended.  Use `remaining` to see whether it still exists."""
        try:
            return self._has_ended or self._handle.poll() is not None
        except Closed:
            return self._has_ended

    def __repr__(self) -> str:
        return "<Lease %016x>" % self.id


class Lease(LeaseBase):
    """A lease with its `id` and `ttl`, renewed until revoke(), let_go() or the closing of its client.

    The end of a `with` block, like closing the client, revokes a lease from lease(), and only stops renewing one from
    keep_lease().  If the lease ends in any other way, the client logs a warning and calls on_end(lease)."""

    def __init__(self, client: BlockingBase, ttl: float, on_end: "Optional[Callable[[Lease], object]]" = None,
                 timeout: Optional[float] = None) -> None:
        client._check_callback(on_end, "on_end")
        self._client = client
        id, ttl_ms = client._run_request(grant_request(ttl, timeout))
        self._renew(client, id, ttl_ms, on_end)

    def revoke(self, timeout: Optional[float] = None) -> int:
        """End the lease, and return the number of nodes that this deleted.  Raises NoLease if it has already ended."""
        request = revoke_request(self.id, timeout)
        try:
            self._is_revoking = True
            deleted = self._client._run_request(request)
        except NoLease:
            self._mark_ended()
            raise
        except BaseException:
            self._is_revoking = False
            raise
        self._mark_ended()
        return deleted

    def wait(self, timeout: Optional[float] = None) -> bool:
        """Wait until the lease has ended, and return False after TIMEOUT.  Raises Closed if it is no longer renewed."""
        try:
            return self._client._await_event(self._handle, _arguments.seconds(timeout, "timeout")) is not None
        except Closed:
            if self._has_ended:
                return True
            raise

    def owned(self, timeout: Optional[float] = None) -> "list[str]":
        """Return the paths of the lease's nodes."""
        return self._client._run_request(owned_request(self.id, None, None, timeout))

    def __enter__(self) -> "Lease":
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            if self._is_granted and is_interruption(kind):
                self._client._run_briefly(self._abort_request())
            elif self._is_granted:
                if self._client._run_at_exit(self._abort_request()):
                    self._mark_ended()
        except NoLease:
            self._mark_ended()
        except (Closed, Forked):
            pass
        finally:
            self.let_go()


class LeasesMixin(BlockingBase):
    """The methods of Client for leases and sessions."""

    def lease(self, ttl: float, on_end: Optional[Callable[[Lease], object]] = None,
              timeout: Optional[float] = None) -> Lease:
        """Grant a lease and keep renewing it.  Nodes written with lease=LEASE are deleted when it ends.

        TTL is 1 second to 7 days.  ON_END is called with the lease if it expires or another call revokes it."""
        return Lease(self, ttl, on_end, timeout)

    def keep_lease(self, lease: LeaseId, ttl: float, on_end: Optional[Callable[[Lease], object]] = None) -> Lease:
        """Renew a lease that another client has granted with TTL.  Raises Exists if this client already renews it.

        It returns at once.  A lease that does not exist, or that the user may not renew, is reported as ended."""
        kept = Lease.__new__(Lease)
        kept._client = self
        return kept._adopt(self, lease, ttl, on_end)

    def revoke_lease(self, lease: LeaseId, timeout: Optional[float] = None) -> int:
        """End any client's lease, and return the number of nodes that this deleted.  Raises NoLease."""
        return self._run_request(revoke_request(lease, timeout))

    def end_session(self, session: LeaseId, timeout: Optional[float] = None) -> int:
        """End any client's session, and return the number of nodes that this deleted.  Raises NoLease."""
        return self._run_request(end_session_request(session, timeout))

    def owned(self, owner: LeaseId, after: Optional[Text] = None, limit: Optional[int] = None,
              timeout: Optional[float] = None) -> "list[str]":
        """Return the paths of the nodes of a session or lease, in order: at most LIMIT, after the path AFTER."""
        return self._run_request(owned_request(owner, after, limit, timeout))
