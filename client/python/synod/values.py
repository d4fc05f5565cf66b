"""Nodes, changes and the other values that several subjects return."""

import time
from typing import NamedTuple, Optional

__all__ = ["AclEntry", "Change", "History", "Listing", "Node", "QuotaUsage", "Stat", "Written"]


class _StatFields(NamedTuple):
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


class Stat(_StatFields):
    """A node's metadata, as in struct synod_stat.  `acl_summary` is not part of the tuple, whose length is fixed."""
    acl_summary: int = 0  # 0: the node has the default ACL


class _OwnerFields(NamedTuple):
    id: int
    is_lease: bool
    timeout: float  # or the TTL
    remaining: Optional[float]  # only the leader knows it


class Owner(_OwnerFields):
    """A session or a lease, and the client behind it.

    The attributes from `user` on are not part of the tuple.  Each is None if it is unknown or hidden from the caller.
    """
    user: Optional[str] = None  # also None for an anonymous client
    address: Optional[str] = None  # an IP address
    client_name: Optional[str] = None
    opened: Optional[float] = None  # Unix time

    @property
    def age(self) -> Optional[float]:
        """The seconds since it was opened."""
        return None if self.opened is None else max(0.0, time.time() - self.opened)


class _NodeFields(NamedTuple):
    path: str  # in a listing: the child's name
    data: Optional[bytes]
    stat: Optional[Stat]
    revision: int


class Node(_NodeFields):
    """A node at `revision`.  Absent data (None) differs from empty data.

    After a local read, `staleness` bounds the age of the member's state in seconds.  It is not part of the tuple."""
    staleness: float = 0.0
    owner: Optional[Owner] = None  # after a read with owner=True; likewise not part of the tuple


class AclEntry(NamedTuple):
    """An entry of a node's ACL, such as ("world", "anyone", "r") or ("auth", "", "cdrwa")."""
    scheme: str  # "world", "digest", "ip", "x509", "sasl", or "auth" for the client's own digests
    id: str
    permissions: str  # c, d: create and delete children; r: read; w: write; a: set the ACL


class _ChangeFields(NamedTuple):
    revision: int
    path: str
    kind: str  # "created", "modified", "deleted" or "granted"
    data: Optional[bytes]
    version: int
    owner: int


class Change(_ChangeFields):
    """A change of a node.  The attributes from `cause` on are not part of the tuple, whose length is fixed."""
    cause: str = "request"  # or "closed", "expired", "revoked" or "superseded"
    previous_owner: int = 0  # set if the node was taken over or became suspect
    ordinal: int = 0  # the position within its revision
    acl_summary: int = 0  # as in Stat


class Listing(list[Node]):
    """The children of a node at `revision`, sorted by name."""
    revision: int = 0
    more: bool = False  # the limit ended it: continue after the last name
    stat: Optional[Stat] = None  # of the parent
    staleness: float = 0.0  # as in Node


class History(list[Change]):
    """Changes up to `revision`, oldest first."""
    revision: int = 0
    oldest_revision: int = 0  # earlier changes are no longer kept
    more: bool = False  # the limit ended it: continue at the last change's revision and its ordinal plus 1
    withheld: Optional[str] = None  # says so if the user's permissions hide older changes


class Written(NamedTuple):
    """The whole result of a write."""
    path: str
    revision: int
    stat: Optional[Stat]  # after the write; None after a delete
    previous: Optional[Node]  # with previous=True, if the node existed
    deleted: int  # the number of nodes


class QuotaUsage(NamedTuple):
    """The limits and the usage of a subtree.  A limit of None does not apply."""
    path: str
    nodes: int
    nodes_max: Optional[int]
    bytes: int
    bytes_max: Optional[int]
    soft_percent: int  # the usage above which the ensemble warns
    is_counting: bool  # existing nodes are still being counted
