"""Stored versions with asyncio."""

from .._arguments import Text
from ..versions import OldNode, OldTree, Versions, _options, _read_request, _time_request, _versions_request
from ._base import AsyncBase


class VersionsMixin(AsyncBase):
    """The methods of Client for stored versions.  See synod.Client for details."""

    async def versions(self, path: Text, consistency: str = "linearizable", timeout: float | None = None, *,
                       recursive: bool = False, data: bool = True, start: int = 0, newest_first: bool = False,
                       limit: int | None = None, after: Text | None = None) -> Versions:
        """Return the stored changes of a node or its subtree from the revision START on, also of deleted nodes."""
        options = _options(consistency, timeout, recursive, data)
        return await self._run_request(_versions_request(path, options, start, newest_first, limit, after))

    async def get_at(self, path: Text, revision: int, consistency: str = "linearizable",
                     timeout: float | None = None) -> OldNode:
        """Return the node as it was at REVISION.  Raises NotFound, or Compacted if that state is gone."""
        return (await self._run_request(_read_request(path, revision, _options(consistency, timeout))))[0]

    async def tree_at(self, path: Text, revision: int, consistency: str = "linearizable",
                      timeout: float | None = None, *, data: bool = True) -> OldTree:
        """Return the persistent nodes of a subtree as they were at REVISION.  Check `is_gone` of each."""
        return await self._run_request(_read_request(path, revision, _options(consistency, timeout, True, data)))

    async def revision_at(self, path: Text, time: float, consistency: str = "linearizable",
                          timeout: float | None = None) -> int:
        """Return the revision at which to read PATH as it was at the Unix time TIME."""
        return await self._run_request(_time_request(path, time, _options(consistency, timeout)))
