"""Nodes, changes and the other values that several subjects return."""

from typing import NamedTuple, Optional

__all__ = ["AclEntry", "Change", "Node", "Stat"]


class Stat(NamedTuple):
    """A node's metadata, as in struct synod_stat."""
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


class Node(NamedTuple):
    """A node at `revision`.  Absent data (None) differs from empty data."""
    path: str  # in a listing: the child's name
    data: Optional[bytes]
    stat: Optional[Stat]
    revision: int


class AclEntry(NamedTuple):
    """An entry of a node's ACL, such as ("world", "anyone", "r") or ("auth", "", "cdrwa")."""
    scheme: str  # "world", "digest", "ip", or "auth" for the client's own digests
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
    """A change of a node.  `cause`, `previous_owner` and `ordinal` are not part of the tuple, whose length is fixed."""
    cause: str = "request"  # or "closed", "expired", "revoked" or "superseded"
    previous_owner: int = 0  # set if the node was taken over or became suspect
    ordinal: int = 0  # the position within its revision
