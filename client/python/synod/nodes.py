"""Reading and writing nodes."""

from typing import List, NoReturn, Optional

from . import _node_requests as requests
from ._arguments import Data, Text
from ._blocking import BlockingBase
from ._options import Acl, Guard, LeaseId, When, page_options, read_options, write_options
from ._results import result_node, result_revision
from .errors import NotFound
from .values import AclEntry, History, Listing, Node, QuotaUsage, Written


class NodesMixin(BlockingBase):
    """The methods of Client for nodes.

    Released versions accepted every write option in every write.  `**others` keeps that, and its annotation makes type
    checkers reject the options that do not apply."""

    def get(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
            at_least: Optional[int] = None, owner: bool = False) -> Node:
        """Return the node at PATH with its data.  Raises NotFound.

        All reads take these options:

        consistency  "linearizable": includes every write that was completed before the read
                     "local": the member's own state, also without a quorum; see Node.staleness
                     "ordered": includes this client's earlier writes, and none of its later ones
        at_least     a revision: read from any member that has reached it
        timeout      None: the client's

        With OWNER, get(), stat() and list() describe the session or lease of each node in Node.owner."""
        options = read_options(consistency, timeout, at_least, owner)
        return self._run_request(requests.read("get", path, options, result_node))

    def stat(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
             at_least: Optional[int] = None, owner: bool = False) -> Node:
        """Return the node without its data.  Raises NotFound."""
        options = read_options(consistency, timeout, at_least, owner)
        return self._run_request(requests.read("stat", path, options, result_node))

    def exists(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
               at_least: Optional[int] = None) -> bool:
        """Return whether there is a node at PATH."""
        try:
            options = read_options(consistency, timeout, at_least)
            self._run_request(requests.read("stat", path, options, result_revision))
            return True
        except NotFound:
            return False

    def list(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
             after: Optional[Text] = None, limit: Optional[int] = None, data: bool = True,
             at_least: Optional[int] = None, owner: bool = False) -> Listing:
        """Return the children of a node at one revision, sorted by name.  The `path` of each is its name.

        AFTER and LIMIT select a page: at most LIMIT children with greater names."""
        options = page_options(read_options(consistency, timeout, at_least, owner), after, limit, data)
        return self._run_request(requests.read("list", path, options, requests.listing))

    def names(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
              after: Optional[Text] = None, limit: Optional[int] = None, at_least: Optional[int] = None) -> List[str]:
        """Like list(), but return only the names."""
        options = page_options(read_options(consistency, timeout, at_least), after, limit, False, False)
        return self._run_request(requests.read("list", path, options, requests.names))

    def count(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
              at_least: Optional[int] = None) -> int:
        """Return the number of a node's descendants."""
        options = read_options(consistency, timeout, at_least)
        return self._run_request(requests.read("count", path, options, requests.descendants))

    def history(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                start: int = 0, recursive: bool = False, limit: Optional[int] = None, data: bool = True,
                at_least: Optional[int] = None, start_ordinal: int = 0) -> History:
        """Return the changes of a node or its subtree from the revision START, or all that are kept.

        Skips the changes of that revision below START_ORDINAL.  Raises Compacted if START is no longer kept."""
        options = read_options(consistency, timeout, at_least)
        return self._run_request(requests.history(path, start, start_ordinal, recursive, limit, data, options))

    def quotas(self, path: Text = "/", consistency: str = "linearizable", timeout: Optional[float] = None, *,
               at_least: Optional[int] = None) -> List[QuotaUsage]:
        """Return the quotas at, above and below PATH."""
        options = read_options(consistency, timeout, at_least)
        return self._run_request(requests.read("quotas", path, options, requests.quotas))

    def get_acl(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None, *,
                at_least: Optional[int] = None) -> List[AclEntry]:
        """Return the node's ACL."""
        options = read_options(consistency, timeout, at_least)
        return self._run_request(requests.read("get_acl", path, options, requests.acl))

    def put(self, path: Text, data: Optional[Data] = None, *, timeout: Optional[float] = None, when: When = (),
            guard: Optional[Guard] = None, parents: bool = False, kind: str = "persistent",
            lease: Optional[LeaseId] = None, ttl: Optional[float] = None, brake_percent: int = 0,
            sequence_min: int = 0, **others: NoReturn) -> int:
        """Create the node or replace its data, and return the revision.

        when          conditions that must all hold, else Conflict: {"version": 7}, {"version": ("<", 7)},
                      {"/other": {"exists": True}}, or a list of (path, field, value) or (path, field, relation, value)
                      in which the path None is PATH.  Fields: exists, version, created, modified, owner, data,
                      children, children_version, access_version, token.  Relations: ==, !=, <, >
        guard         a lock, a claim or (path, token), which must still be held, else Fenced
        parents       create missing parents
        kind          "ephemeral": deleted with the session; "container": deleted after its last child;
                      "service", with brake_percent: a container of service instances
        lease         a lease or its id: the node is deleted when it ends
        ttl           the node is deleted when it has no children and was not written for that long
        sequence_min  raise the counter for sequential children to at least this"""
        options = write_options(timeout, when, guard, parents, kind, lease, ttl, brake_percent, sequence_min, **others)
        return self._run_request(requests.write(self, "put", path, data, options, result_revision))

    def create(self, path: Text, data: Optional[Data] = None, *, timeout: Optional[float] = None, when: When = (),
               guard: Optional[Guard] = None, parents: bool = False, kind: str = "persistent",
               lease: Optional[LeaseId] = None, ttl: Optional[float] = None, brake_percent: int = 0,
               sequence_min: int = 0, sequential: bool = False, acl: Optional[Acl] = None,
               idempotency_key: Optional[Text] = None, **others: NoReturn) -> str:
        """Create a node and return its path.  Raises Exists.  Besides the options of put():

        sequential       append the parent's counter to the name
        acl              as for set_acl()
        idempotency_key  with sequential: if this user has used the key for PATH within a day, return that node"""
        options = write_options(timeout, when, guard, parents, kind, lease, ttl, brake_percent, sequence_min,
                                sequential, acl, idempotency_key, **others)
        return self._run_request(requests.write(self, "create", path, data, options, requests.created_path))

    def set(self, path: Text, data: Optional[Data] = None, *, timeout: Optional[float] = None, when: When = (),
            guard: Optional[Guard] = None, **others: NoReturn) -> int:
        """Replace the data of a node, and return the revision.  Raises NotFound."""
        options = write_options(timeout, when, guard, **others)
        return self._run_request(requests.write(self, "set", path, data, options, result_revision))

    def delete(self, path: Text, *, timeout: Optional[float] = None, when: When = (), guard: Optional[Guard] = None,
               recursive: bool = False, **others: NoReturn) -> int:
        """Delete a node, or with recursive=True its subtree, and return the number of nodes deleted."""
        options = write_options(timeout, when, guard, recursive=recursive, **others)
        return self._run_request(requests.write(self, "delete", path, None, options, requests.deleted))

    def set_acl(self, path: Text, acl: Acl, *, timeout: Optional[float] = None, when: When = (),
                guard: Optional[Guard] = None, **others: NoReturn) -> int:
        """Replace the node's ACL with a list of (scheme, id, permissions), and return its new access_version."""
        options = write_options(timeout, when, guard, acl=acl, **others)
        return self._run_request(requests.write(self, "set_acl", path, None, options, requests.access_version))

    def write(self, verb: str, path: Text, data: Optional[Data] = None, *, timeout: Optional[float] = None,
              when: When = (), guard: Optional[Guard] = None, parents: bool = False, kind: str = "persistent",
              lease: Optional[LeaseId] = None, ttl: Optional[float] = None, brake_percent: int = 0,
              sequence_min: int = 0, sequential: bool = False, acl: Optional[Acl] = None,
              idempotency_key: Optional[Text] = None, recursive: bool = False, previous: bool = False) -> Written:
        """Perform "create", "set", "put", "delete" or "set_acl", and return its whole result.

        The result has the revision and the new stat, and with previous=True the node as it was."""
        options = write_options(timeout, when, guard, parents, kind, lease, ttl, brake_percent, sequence_min,
                                sequential, acl, idempotency_key, recursive, previous)
        return self._run_request(requests.any_write(self, verb, path, data, options))
