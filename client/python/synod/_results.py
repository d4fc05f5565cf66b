"""Decoding nodes, changes and results."""

import math
import struct
from typing import NamedTuple, Optional

from ._decoding import Reader, word
from .values import AclEntry, Change, Node, Owner, Stat

ACL_PERMISSIONS = {"c": 4, "d": 8, "r": 1, "w": 2, "a": 16}

_CHANGE_KINDS = ("", "created", "modified", "deleted", "granted")
_CAUSES = ("request", "closed", "expired", "revoked", "superseded")
_PERMISSIONS = ("read", "write", "create", "delete", "lock", "watch", "admin", "history")

_UNKNOWN_STALENESS_MS = 10 * 365 * 86_400_000

_NODE = struct.Struct("=iiB")
_OWNER = struct.Struct("=3Q??Q")
_STAT = struct.Struct("=12Q?5Q")
_CHANGE = struct.Struct("=8Q")
_QUOTA = struct.Struct("=5Q?")
_RESULT = struct.Struct("=10Qi???")


class Result(NamedTuple):
    """struct synod_result."""
    error: int
    message: str
    revision: int
    stale_ms: int
    oldest_revision: int
    deleted: int
    id: int
    ttl_ms: int
    token: int
    ahead: int
    permissions: int
    descendants: int
    failed_index: int
    more: bool
    then_taken: bool
    node: Node
    previous: Optional[Node]
    children: "list[Node]"
    changes: "list[Change]"
    quotas: "list[tuple[str, tuple[int, ...]]]"  # nodes, nodes_max, bytes, bytes_max, soft_percent, is_counting
    acl: "list[AclEntry]"
    results: "list[Result]"


def staleness(stale_ms: int) -> float:
    return stale_ms / 1000 if stale_ms <= _UNKNOWN_STALENESS_MS else math.inf


def permission_names(bits: int) -> "frozenset[str]":
    return frozenset(name for index, name in enumerate(_PERMISSIONS) if bits >> index & 1)


def _read_stat(reader: Reader) -> Stat:
    numbers = reader.numbers(_STAT)
    stat = Stat._make(numbers[:-1])
    if numbers[-1]:
        stat.acl_summary = numbers[-1]
    return stat


def read_owner(reader: Reader) -> Owner:
    id, ttl_ms, remaining_ms, is_lease, has_remaining, opened_ms = reader.numbers(_OWNER)
    owner = Owner(id, bool(is_lease), ttl_ms / 1000, remaining_ms / 1000 if has_remaining else None)
    owner.user, owner.address, owner.client_name = (reader.optional_text() for _ in range(3))
    owner.opened = opened_ms / 1000 if opened_ms else None
    return owner


def read_node(reader: Reader, revision: int) -> Node:
    path_size, data_size, parts = reader.numbers(_NODE)
    stat = _read_stat(reader) if parts else None
    path = reader.take(path_size) or b""
    node = Node(path.decode("utf-8", "surrogateescape"), reader.take(data_size), stat, revision)
    if parts == 2:
        node.owner = read_owner(reader)
    return node


def read_change(reader: Reader) -> Change:
    revision, ordinal, kind, version, owner, cause, previous_owner, acl_summary = reader.numbers(_CHANGE)
    change = Change(revision, reader.text(), word(_CHANGE_KINDS, kind), reader.data(), version, owner)
    change.cause, change.previous_owner, change.ordinal = word(_CAUSES, cause), previous_owner, ordinal
    change.acl_summary = acl_summary
    return change


def _read_acl_entry(reader: Reader) -> AclEntry:
    permissions = reader.u32()
    return AclEntry(reader.text(), reader.text(),
                    "".join(letter for letter, bit in ACL_PERMISSIONS.items() if permissions & bit))


def read_result(reader: Reader, error: int = 0, message: str = "") -> Result:
    """Read a whole result."""
    *numbers, more, then_taken, has_previous = reader.numbers(_RESULT)
    revision = numbers[0]
    return Result._make((
        error, message, *numbers, more, then_taken,
        read_node(reader, revision),
        read_node(reader, revision) if has_previous else None,
        [read_node(reader, revision) for _ in range(reader.u32())],
        [read_change(reader) for _ in range(reader.u32())],
        [(reader.text(), reader.numbers(_QUOTA)) for _ in range(reader.u32())],
        [_read_acl_entry(reader) for _ in range(reader.u32())],
        [read_result(reader, reader.u32(), reader.text()) for _ in range(reader.u32())]))


def result_revision(reader: Reader) -> int:
    """Read only the revision of a result."""
    return reader.u64()


def result_node(reader: Reader) -> Node:
    """Read only the node of a result."""
    numbers = reader.numbers(_RESULT)
    node = read_node(reader, numbers[0])
    if numbers[1]:
        node.staleness = staleness(numbers[1])
    return node
