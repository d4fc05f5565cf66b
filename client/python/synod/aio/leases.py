"""Leases with asyncio."""

from typing import Callable, Optional

from .. import _arguments
from .._arguments import Text
from .._options import LeaseId
from .._resource import is_interruption
from ..errors import Closed, Forked, NoLease
from ..leases import LeaseBase, end_session_request, grant_request, owned_request, revoke_request
from ._base import AsyncBase
from ._opening import Opening

__all__ = ["Lease"]


class Lease(LeaseBase):
    """A lease with its `id` and `ttl`, renewed until revoke(), let_go() or the closing of its client.

    Leaving `async with`, like closing the client, revokes a lease from lease(), and only stops renewing one from
    keep_lease().  If the lease ends in any other way, the client logs a warning and calls on_end(lease)."""

    def __init__(self, client: AsyncBase) -> None:
        self._client = client

    async def revoke(self, timeout: Optional[float] = None) -> int:
        """End the lease, and return the number of nodes that this deleted.  Raises NoLease if it has already ended."""
        request = revoke_request(self.id, timeout)
        try:
            self._is_revoking = True
            deleted = await self._client._run_request(request)
        except NoLease:
            self._mark_ended()
            raise
        except BaseException:
            self._is_revoking = False
            raise
        self._mark_ended()
        return deleted

    async def wait(self, timeout: Optional[float] = None) -> bool:
        """Wait until the lease has ended, and return False after TIMEOUT.  Raises Closed if it is no longer renewed."""
        try:
            return await self._client._await_event(self._handle, _arguments.seconds(timeout, "timeout")) is not None
        except Closed:
            if self._has_ended:
                return True
            raise

    async def owned(self, timeout: Optional[float] = None) -> "list[str]":
        """Return the paths of the lease's nodes."""
        return await self._client._run_request(owned_request(self.id, None, None, timeout))

    async def __aenter__(self) -> "Lease":
        return self

    async def __aexit__(self, *details: object) -> None:
        try:
            if self._is_granted and is_interruption(details[0]):
                await self._client._run_briefly(self._abort_request())
            elif self._is_granted:
                if await self._client._run_at_exit(self._abort_request()):
                    self._mark_ended()
        except NoLease:
            self._mark_ended()
        except (Closed, Forked):
            pass
        finally:
            self.let_go()


class LeasesMixin(AsyncBase):
    """The methods of Client for leases and sessions."""

    def lease(self, ttl: float, on_end: Optional[Callable[[Lease], object]] = None,
              timeout: Optional[float] = None) -> Opening[Lease]:
        """Grant a lease and keep renewing it.  Nodes written with lease=LEASE are deleted when it ends.

        TTL is 1 second to 7 days.  ON_END is called with the lease if it expires or another call revokes it."""
        self._check_callback(on_end, "on_end")
        request = grant_request(ttl, timeout)

        async def grant() -> Lease:
            id, ttl_ms = await self._run_request(request)
            lease = Lease(self)
            lease._renew(self, id, ttl_ms, on_end)
            return lease

        return Opening(grant())

    def keep_lease(self, lease: LeaseId, ttl: float, on_end: Optional[Callable[[Lease], object]] = None) -> Lease:
        """Renew a lease that another client has granted with TTL.  Raises Exists if this client already renews it.

        It returns at once.  A lease that does not exist, or that the user may not renew, is reported as ended."""
        return Lease(self)._adopt(self, lease, ttl, on_end)

    async def revoke_lease(self, lease: LeaseId, timeout: Optional[float] = None) -> int:
        """End any client's lease, and return the number of nodes that this deleted.  Raises NoLease."""
        return await self._run_request(revoke_request(lease, timeout))

    async def end_session(self, session: LeaseId, timeout: Optional[float] = None) -> int:
        """End any client's session, and return the number of nodes that this deleted.  Raises NoLease."""
        return await self._run_request(end_session_request(session, timeout))

    async def owned(self, owner: LeaseId, after: Optional[Text] = None, limit: Optional[int] = None,
                    timeout: Optional[float] = None) -> "list[str]":
        """Return the paths of the nodes of a session or lease, in order: at most LIMIT, after the path AFTER."""
        return await self._run_request(owned_request(owner, after, limit, timeout))
