"""Reading and writing nodes with asyncio."""

from typing import List, NoReturn, Optional

from .. import _node_requests as requests
from .._arguments import Data, Text
from .._options import Acl, Guard, LeaseId, When, page_options, read_options, write_options
from .._results import result_node, result_revision
from ..errors import NotFound
from ..values import AclEntry, History, Listing, Node, QuotaUsage, Written
from ._base import AsyncBase


class NodesMixin(AsyncBase):
    """The methods of Client for nodes.  See synod.Client for details."""

    async def get(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                  at_least: Optional[int] = None, owner: bool = False) -> Node:
        """Return the node at PATH with its data.  Raises NotFound.  See synod.Client for details."""
        options = read_options(consistency, timeout, at_least, owner)
        return await self._run_request(requests.read("get", path, options, result_node))

    async def stat(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                   at_least: Optional[int] = None, owner: bool = False) -> Node:
        """Return the node without its data.  Raises NotFound."""
        options = read_options(consistency, timeout, at_least, owner)
        return await self._run_request(requests.read("stat", path, options, result_node))

    async def exists(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                     at_least: Optional[int] = None) -> bool:
        """Return whether there is a node at PATH."""
        try:
            options = read_options(consistency, timeout, at_least)
            await self._run_request(requests.read("stat", path, options, result_revision))
            return True
        except NotFound:
            return False

    async def list(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                   after: Optional[Text] = None, limit: Optional[int] = None, data: bool = True,
                   at_least: Optional[int] = None, owner: bool = False) -> Listing:
        """Return the children of a node at one revision, sorted by name.  The `path` of each is its name."""
        options = page_options(read_options(consistency, timeout, at_least, owner), after, limit, data)
        return await self._run_request(requests.read("list", path, options, requests.listing))

    async def names(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                    after: Optional[Text] = None, limit: Optional[int] = None,
                    at_least: Optional[int] = None) -> List[str]:
        """Like list(), but return only the names."""
        options = page_options(read_options(consistency, timeout, at_least), after, limit, False, False)
        return await self._run_request(requests.read("list", path, options, requests.names))

    async def count(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                    at_least: Optional[int] = None) -> int:
        """Return the number of a node's descendants."""
        options = read_options(consistency, timeout, at_least)
        return await self._run_request(requests.read("count", path, options, requests.descendants))

    async def history(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                      start: int = 0, recursive: bool = False, limit: Optional[int] = None, data: bool = True,
                      at_least: Optional[int] = None, start_ordinal: int = 0) -> History:
        """Return the changes of a node or its subtree from the revision START, or all that are kept."""
        options = read_options(consistency, timeout, at_least)
        return await self._run_request(requests.history(path, start, start_ordinal, recursive, limit, data, options))

    async def quotas(self, path: Text = "/", consistency: str = "linearizable", timeout: Optional[float] = None, *,
                     at_least: Optional[int] = None) -> List[QuotaUsage]:
        """Return the quotas at, above and below PATH."""
        request = requests.read("quotas", path, read_options(consistency, timeout, at_least), requests.quotas)
        return await self._run_request(request)

    async def get_acl(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                      at_least: Optional[int] = None) -> List[AclEntry]:
        """Return the node's ACL."""
        request = requests.read("get_acl", path, read_options(consistency, timeout, at_least), requests.acl)
        return await self._run_request(request)

    async def put(self, path: Text, data: Optional[Data] = None, *, timeout: Optional[float] = None, when: When = (),
                  guard: Optional[Guard] = None, parents: bool = False, kind: str = "persistent",
                  lease: Optional[LeaseId] = None, ttl: Optional[float] = None, brake_percent: int = 0,
                  sequence_min: int = 0, **others: NoReturn) -> int:
        """Create the node or replace its data, and return the revision.  See synod.Client for details."""
        options = write_options(timeout, when, guard, parents, kind, lease, ttl, brake_percent, sequence_min, **others)
        return await self._run_request(requests.write(self, "put", path, data, options, result_revision))

    async def create(self, path: Text, data: Optional[Data] = None, *, timeout: Optional[float] = None, when: When = (),
                     guard: Optional[Guard] = None, parents: bool = False, kind: str = "persistent",
                     lease: Optional[LeaseId] = None, ttl: Optional[float] = None, brake_percent: int = 0,
                     sequence_min: int = 0, sequential: bool = False, acl: Optional[Acl] = None,
                     idempotency_key: Optional[Text] = None, **others: NoReturn) -> str:
        """Create a node and return its path.  Raises Exists.  See synod.Client for details."""
        options = write_options(timeout, when, guard, parents, kind, lease, ttl, brake_percent, sequence_min,
                                sequential, acl, idempotency_key, **others)
        return await self._run_request(requests.write(self, "create", path, data, options, requests.created_path))

    async def set(self, path: Text, data: Optional[Data] = None, *, timeout: Optional[float] = None, when: When = (),
                  guard: Optional[Guard] = None, **others: NoReturn) -> int:
        """Replace the data of a node, and return the revision.  Raises NotFound."""
        options = write_options(timeout, when, guard, **others)
        return await self._run_request(requests.write(self, "set", path, data, options, result_revision))

    async def delete(self, path: Text, *, timeout: Optional[float] = None, when: When = (),
                     guard: Optional[Guard] = None, recursive: bool = False, **others: NoReturn) -> int:
        """Delete a node, or with recursive=True its subtree, and return the number of nodes deleted."""
        options = write_options(timeout, when, guard, recursive=recursive, **others)
        return await self._run_request(requests.write(self, "delete", path, None, options, requests.deleted))

    async def set_acl(self, path: Text, acl: Acl, *, timeout: Optional[float] = None, when: When = (),
                      guard: Optional[Guard] = None, **others: NoReturn) -> int:
        """Replace the node's ACL with a list of (scheme, id, permissions), and return its new access_version."""
        options = write_options(timeout, when, guard, acl=acl, **others)
        return await self._run_request(requests.write(self, "set_acl", path, None, options, requests.access_version))

    async def write(self, verb: str, path: Text, data: Optional[Data] = None, *, timeout: Optional[float] = None,
                    when: When = (), guard: Optional[Guard] = None, parents: bool = False, kind: str = "persistent",
                    lease: Optional[LeaseId] = None, ttl: Optional[float] = None, brake_percent: int = 0,
                    sequence_min: int = 0, sequential: bool = False, acl: Optional[Acl] = None,
                    idempotency_key: Optional[Text] = None, recursive: bool = False, previous: bool = False) -> Written:
        """Perform "create", "set", "put", "delete" or "set_acl", and return its whole result."""
        options = write_options(timeout, when, guard, parents, kind, lease, ttl, brake_percent, sequence_min,
                                sequential, acl, idempotency_key, recursive, previous)
        return await self._run_request(requests.any_write(self, verb, path, data, options))
