"""Administration with asyncio."""

from typing import Optional

from .._arguments import FileName, Text
from ..admin import (Access, DatabaseCopy, Invitation, Member, MemberStatus, Owner, access_request, add_member_request,
                     change_member_request, copy_request, members_request, owners_request, raise_revision_request,
                     status_request, transfer_request)
from ._base import AsyncBase


class AdminMixin(AsyncBase):
    """The methods of Client for administration.  Those that query members one by one wait 2 seconds by default."""

    async def status(self, endpoint: Optional[Text] = None, timeout: Optional[float] = None) -> "list[MemberStatus]":
        """Return the status of every member, or of the one at ENDPOINT.  TIMEOUT defaults to 2 seconds.

        A member that does not respond has an entry with its `error`."""
        return await self._run_request(status_request(endpoint, timeout))

    async def members(self, timeout: Optional[float] = None) -> "list[Member]":
        """Return the members of the ensemble.  TIMEOUT defaults to 2 seconds."""
        return await self._run_request(members_request(timeout))

    async def owners(self, timeout: Optional[float] = None) -> "list[Owner]":
        """Return all sessions and leases, by id.  TIMEOUT defaults to 2 seconds."""
        return await self._run_request(owners_request(timeout))

    async def access(self, path: Text, user: Optional[Text] = None, timeout: Optional[float] = None) -> Access:
        """Return the permissions of this client's user at PATH.  Another USER needs the admin permission there."""
        return await self._run_request(access_request(path, user, timeout))

    async def transfer_leadership(self, name: Optional[Text] = None, timeout: Optional[float] = None) -> None:
        """Start making the member NAME, or any that is caught up, the leader of the ensemble."""
        await self._run_request(transfer_request(name, timeout))

    async def add_member(self, name: Text, address: Text, *, learner: bool = False, replaces: Optional[Text] = None,
                         token: Optional[Text] = None, timeout: Optional[float] = None) -> Invitation:
        """Invite a voter or a learner with the peer ADDRESS.  Start it with `synodd --join ... --token TOKEN`.

        REPLACES names a voter to remove once the new one can vote.  TOKEN is random by default."""
        return await self._run_request(add_member_request(name, address, learner, replaces, token, timeout))

    async def change_member(self, name: Text, *, state: Optional[str] = None, address: Optional[Text] = None,
                            timeout: Optional[float] = None) -> None:
        """Start making a member a "voter", a "learner" or "removed", or changing its peer ADDRESS.  See members()."""
        await self._run_request(change_member_request(name, state, address, timeout))

    async def raise_revision(self, at_least: int, timeout: Optional[float] = None) -> int:
        """Make all later revisions greater than AT_LEAST, and return the current one.  It cannot be undone."""
        return await self._run_request(raise_revision_request(at_least, timeout))

    async def copy_database(self, file: FileName, at_least: int = 0, timeout: Optional[float] = None) -> DatabaseCopy:
        """Copy the ensemble's SQLite database into a new FILE with mode 0600, which appears only when it is complete.

        It is not a restorable backup: use `synod backup` for that.  With AT_LEAST, any member that has this revision
        may serve it.  It fails after TIMEOUT without data, by default 30 seconds.  Raises Io if FILE exists."""
        return await self._run_request(copy_request(file, at_least, timeout))
