"""Stored versions: who changed a node, and what it was at a past revision."""

import struct
from ctypes import POINTER, Structure, c_bool, c_char_p, c_uint, c_uint64
from typing import NamedTuple

from . import _arguments
from ._arguments import Text
from ._blocking import BlockingBase
from ._decoding import Record, word
from ._handle import Request
from ._library import constructor
from ._options import read_options
from ._structures import Call, reserved

__all__ = ["OldNode", "OldTree", "Version", "Versions"]

_VERSIONS, _READ_AT, _REVISION_AT = range(3)  # as in client/binding/nodes.h
_GONE = 2
_KINDS = ("", "created", "modified", "deleted")
_HEAD = struct.Struct("=4Q")
_VERSION = struct.Struct("=6Q")
_OLD_NODE = struct.Struct("=5Q")


class Version(NamedTuple):
    """One stored change of a node."""
    path: str
    revision: int
    kind: str  # "created", "modified" or "deleted"
    data: bytes | None  # the value that this change wrote
    is_gone: bool  # that value is no longer kept
    version: int
    previous: int  # the revision that wrote the replaced value; 0 for a creation
    time: float  # Unix time on the leader's clock
    user: str | None  # "anonymous" without a login, None after an expiry
    client_name: str | None  # this and the address need the admin permission on /
    address: str | None


class Versions(list[Version]):
    """Stored changes.  Those up to `oldest_revision` may be missing, and all but the last 100 of a busy node."""
    oldest_revision: int = 0
    next: str | None = None  # the limit ended it: pass this as `after`
    is_partial: bool = False  # rules or ACLs may have hidden some


class OldNode(NamedTuple):
    """A node at a past revision."""
    path: str
    data: bytes | None
    is_gone: bool  # its state is unknown, because it was trimmed or forgotten
    created: int
    modified: int
    version: int
    modified_ms: int


class OldTree(list[OldNode]):
    """The nodes of a subtree at a past revision, parents first."""
    is_partial: bool = False  # rules or ACLs may have hidden some


class _PastOptions(Structure):
    c_name = "synod_past_options"
    _fields_ = [("call", Call), ("consistency", c_uint), ("at_least", c_uint64), ("recursive", c_bool),
                ("with_data", c_bool), ("newest_first", c_bool), ("only_differences", c_bool), ("from", c_uint64),
                ("limit", c_uint64), ("after", c_char_p), reserved(4)]


_past = constructor("past", c_uint, c_char_p, c_uint64, POINTER(_PastOptions))


def _options(consistency: str, timeout: float | None, recursive: bool = False, data: bool = True) -> _PastOptions:
    common = read_options(consistency, timeout)
    return _PastOptions(call=common.call, consistency=common.consistency, recursive=recursive, with_data=data)


def _read_version(record: Record) -> Version:
    revision, kind, version, previous, time_ms, is_gone = record.numbers(_VERSION)
    path, user, client_name, address = record.text(), *(record.optional_text() for _ in range(3))
    return Version(path, revision, word(_KINDS, kind), record.data(), bool(is_gone), version, previous, time_ms / 1000,
                   user, client_name, address)


def _read_versions(record: Record) -> Versions:
    versions = Versions()
    _, versions.oldest_revision, _, is_partial = record.numbers(_HEAD)
    versions.is_partial, versions.next = bool(is_partial), record.optional_text()
    versions.extend(_read_version(record) for _ in range(record.u32()))
    return versions


def _read_tree(record: Record) -> OldTree:
    tree = OldTree()
    tree.is_partial = bool(record.numbers(_HEAD)[3])
    record.optional_text()
    record.u32()  # it has no versions
    for _ in range(record.u32()):
        state, *numbers = record.numbers(_OLD_NODE)
        tree.append(OldNode(record.text(), record.data(), state == _GONE, *numbers))
    return tree


def _versions_request(path: Text, options: _PastOptions, start: int, newest_first: bool, limit: int | None,
                      after: Text | None) -> Request[Versions]:
    setattr(options, "from", _arguments.integer(start, "start"))
    options.newest_first, options.after = newest_first, _arguments.optional_text(after, "after")
    options.limit = 0 if limit is None else _arguments.integer(limit, "limit", 1)
    return Request(_past, (_VERSIONS, _arguments.text(path, "path"), 0, options), path, _read_versions)


def _read_request(path: Text, revision: int, options: _PastOptions) -> Request[OldTree]:
    arguments = (_READ_AT, _arguments.text(path, "path"), _arguments.integer(revision, "revision"), options)
    return Request(_past, arguments, path, _read_tree)


def _time_request(path: Text, time: float, options: _PastOptions) -> Request[int]:
    arguments = (_REVISION_AT, _arguments.text(path, "path"), _arguments.integer(round(time * 1000), "time"), options)
    return Request(_past, arguments, path, lambda record: record.numbers(_HEAD)[2])


class VersionsMixin(BlockingBase):
    """The methods of Client for stored versions.

    They need the permissions read and history, and raise Compacted where the ensemble keeps no versions."""

    def versions(self, path: Text, consistency: str = "linearizable", timeout: float | None = None, *,
                 recursive: bool = False, data: bool = True, start: int = 0, newest_first: bool = False,
                 limit: int | None = None, after: Text | None = None) -> Versions:
        """Return the stored changes of a node or its subtree from the revision START on, also of deleted nodes."""
        options = _options(consistency, timeout, recursive, data)
        return self._run_request(_versions_request(path, options, start, newest_first, limit, after))

    def get_at(self, path: Text, revision: int, consistency: str = "linearizable",
               timeout: float | None = None) -> OldNode:
        """Return the node as it was at REVISION.  Raises NotFound, or Compacted if that state is gone."""
        return self._run_request(_read_request(path, revision, _options(consistency, timeout)))[0]

    def tree_at(self, path: Text, revision: int, consistency: str = "linearizable", timeout: float | None = None, *,
                data: bool = True) -> OldTree:
        """Return the persistent nodes of a subtree as they were at REVISION.  Check `is_gone` of each."""
        return self._run_request(_read_request(path, revision, _options(consistency, timeout, True, data)))

    def revision_at(self, path: Text, time: float, consistency: str = "linearizable",
                    timeout: float | None = None) -> int:
        """Return the revision at which to read PATH as it was at the Unix time TIME."""
        return self._run_request(_time_request(path, time, _options(consistency, timeout)))
