"""The requests of the methods for nodes, and the values that they return."""

from ctypes import POINTER, c_char_p, c_size_t, c_uint
from typing import Callable, Optional, TypeVar

from . import _arguments
from ._arguments import Data, Text
from ._core import ClientCore
from ._decoding import Record
from ._handle import Request
from ._library import constructor
from ._options import EPHEMERAL, VERBS, WRITE_VERBS, page_options
from ._results import read_result, result_node, staleness
from ._structures import ReadOptions, WriteOptions
from .values import AclEntry, History, Listing, QuotaUsage, Written

T = TypeVar("T")

_READ_VERBS = {**VERBS, "log": 256, "quotas": 257, "count": 258}  # as in client/binding/nodes.h

_read = constructor("read", c_uint, c_char_p, POINTER(ReadOptions))
_write = constructor("write", c_uint, c_char_p, c_char_p, c_size_t, POINTER(WriteOptions))


def read(verb: str, path: Text, options: ReadOptions, decode: Callable[[Record], T]) -> Request[T]:
    return Request(_read, (_READ_VERBS[verb], _arguments.text(path, "path"), options), path, decode)


def write(client: ClientCore, verb: str, path: Text, data: Optional[Data], options: WriteOptions,
          decode: Callable[[Record], T]) -> Request[T]:
    value = _arguments.data(data)
    if options.kind == EPHEMERAL:
        client._owns_nodes = True
    return Request(_write, (WRITE_VERBS[verb], _arguments.text(path, "path"), value, len(value or b""), options), path,
                   decode)


def any_write(client: ClientCore, verb: str, path: Text, data: Optional[Data],
              options: WriteOptions) -> Request[Written]:
    _arguments.choice(WRITE_VERBS, verb, "verb")
    if data is not None and verb in ("delete", "set_acl"):
        raise ValueError("%s takes no data" % verb)
    options.want_stat = verb != "delete"

    def decode(record: Record) -> Written:
        result = read_result(record)
        written = result.node.path or _arguments.text(path, "path").decode("utf-8", "surrogateescape")
        return Written(written, result.revision, result.node.stat, result.previous, result.deleted)

    return write(client, verb, path, data, options, decode)


def history(path: Text, start: int, start_ordinal: int, recursive: bool, limit: Optional[int], data: bool,
            options: ReadOptions) -> Request[History]:
    page_options(options, None, limit, data, False).recursive = recursive
    setattr(options, "from", _arguments.integer(start, "start"))
    options.from_ordinal = _arguments.integer(start_ordinal, "start_ordinal")
    return read("log", path, options, _history)


def _history(record: Record) -> History:
    result = read_result(record)
    changes = History(result.changes)
    changes.revision, changes.oldest_revision = result.revision, result.oldest_revision
    changes.more, changes.withheld = result.more, record.message or None
    return changes


def listing(record: Record) -> Listing:
    result = read_result(record)
    children = Listing(result.children)
    children.revision, children.more, children.stat = result.revision, result.more, result.node.stat
    children.staleness = staleness(result.stale_ms)
    return children


def names(record: Record) -> "list[str]":
    return [child.path for child in read_result(record).children]


def descendants(record: Record) -> int:
    return read_result(record).descendants


def acl(record: Record) -> "list[AclEntry]":
    return read_result(record).acl


def quotas(record: Record) -> "list[QuotaUsage]":
    def limit(number: int) -> Optional[int]:
        return None if number == _arguments.U64_MAX else number

    return [QuotaUsage(path, nodes, limit(nodes_max), size, limit(size_max), percent, bool(is_counting))
            for path, (nodes, nodes_max, size, size_max, percent, is_counting) in read_result(record).quotas]


def created_path(record: Record) -> str:
    return result_node(record).path


def deleted(record: Record) -> int:
    return read_result(record).deleted


def access_version(record: Record) -> int:
    stat = result_node(record).stat
    return stat.access_version if stat is not None else 0
