"""Tree caches: local copies of a subtree."""

import struct
from ctypes import c_bool, c_char_p, c_uint, c_uint64
from typing import Callable, Dict, List, NamedTuple, NoReturn, Optional

from . import _arguments
from ._arguments import Text
from ._blocking import BlockingBase
from ._core import ClientCore, log
from ._decoding import Reader, Record, word
from ._handle import Handle, Request, failure
from ._library import constructor, query
from ._resource import Resource
from ._results import result_revision
from .errors import Closed, Error, NotFound, Retry, error_for

__all__ = ["Cache", "CacheChange", "CacheStatus", "CacheUpdate", "CachedNode", "Snapshot"]

# As in client/binding/cache.h.
_UPDATE, _STATUS = 1, 2
_ONE, _CHILDREN, _SUBTREE = 0, 1, 2
_KINDS = ("", "created", "modified", "deleted")
_NODE_NUMBERS = struct.Struct("=4Qii")
_STATUS_NUMBERS = struct.Struct("=??4QI")
_UPDATE_NUMBERS = struct.Struct("=Q?I")
_READ_NUMBERS = struct.Struct("=QQ")

_cache = constructor("cache", c_char_p, c_uint64, c_bool, c_uint)
_cache_wait = constructor("cache_wait", c_uint64, c_uint64, c_uint)
_cache_snapshot = constructor("cache_snapshot", c_uint64)
_cache_status = query("cache_status")
_cache_read = query("cache_read", c_uint, c_char_p)
_cache_read_many = query("cache_read", c_uint, c_char_p, blocks=True)


class CachedNode(NamedTuple):
    """A node of a cache.  Its data is None if it is absent or an ACL hides it.  The numbers are those of Stat."""
    path: str
    data: Optional[bytes]
    created: int
    modified: int
    version: int
    owner: int

    @property
    def name(self) -> str:
        """The last component of the path."""
        return self.path.rpartition("/")[2]


class CacheChange(NamedTuple):
    """A node before and after an update."""
    kind: str  # "created", "modified" or "deleted"
    path: str
    before: Optional[CachedNode]
    after: Optional[CachedNode]


class CacheUpdate(NamedTuple):
    """The difference between two successive states of a cache."""
    revision: int
    changes: List[CacheChange]  # one per path, parents first
    is_initial: bool  # the cache held no data before, and every node is reported as created


class CacheStatus(NamedTuple):
    """Whether a cache has data, and whether that is current."""
    is_loaded: bool
    is_stale: bool  # not loaded, or not known to follow the ensemble at present
    stale_for: float
    revision: int
    nodes: int
    bytes: int  # counted against bytes_max
    error: Optional[Error]  # Denied, WrongLogin, Untrusted and TooLarge drop the data; the cache keeps trying


def _read_node(reader: Reader) -> CachedNode:
    created, modified, version, owner, path_size, data_size = reader.numbers(_NODE_NUMBERS)
    path = (reader.take(path_size) or b"").decode("utf-8", "surrogateescape")
    return CachedNode(path, reader.take(data_size), created, modified, version, owner)


def _read_change(reader: Reader) -> CacheChange:
    kind = word(_KINDS, reader.u32())
    first = _read_node(reader)
    if kind == "created":
        return CacheChange(kind, first.path, None, first)
    return CacheChange(kind, first.path, first, None if kind == "deleted" else _read_node(reader))


def _read_update(reader: Reader) -> CacheUpdate:
    revision, is_initial, count = reader.numbers(_UPDATE_NUMBERS)
    return CacheUpdate(revision, [_read_change(reader) for _ in range(count)], bool(is_initial))


def _read_status(reader: Reader, path: str) -> CacheStatus:
    is_loaded, is_stale, stale_ms, revision, nodes, size, code = reader.numbers(_STATUS_NUMBERS)
    return CacheStatus(bool(is_loaded), bool(is_stale), stale_ms / 1000, revision, nodes, size,
                       error_for(code, path, reader.text()) if code else None)


class _Tree(Resource):
    """The reads of caches and snapshots.  They send no request, and each sees one revision."""

    path: str

    def _refuse(self, error: Error) -> NoReturn:
        raise error

    def _query(self, which: int, path: Optional[Text]) -> "tuple[str, Reader]":
        encoded = _arguments.text(self.path if path is None else path, "path")
        wanted = encoded.decode("utf-8", "surrogateescape")
        if wanted != self.path and not wanted.startswith(self.path.rstrip("/") + "/"):
            raise ValueError("%r is outside the cached subtree %r" % (wanted, self.path))
        try:
            return wanted, self._handle.ask(_cache_read if which == _ONE else _cache_read_many, which, encoded)
        except Error as error:
            self._refuse(error)

    def _find(self, which: int, path: Optional[Text]) -> "tuple[str, List[CachedNode]]":
        wanted, reader = self._query(which, path)
        reader.numbers(_READ_NUMBERS)
        nodes = []
        while reader.offset < len(reader.encoded):
            nodes.append(_read_node(reader))
        return wanted, nodes

    @property
    def revision(self) -> int:
        """The revision up to which the copy includes every change."""
        return self._query(_ONE, None)[1].u64()

    def get(self, path: Text) -> CachedNode:
        """Return the node at the absolute PATH.  Raises NotFound."""
        wanted, nodes = self._find(_ONE, path)
        if not nodes:
            raise NotFound(wanted)
        return nodes[0]

    def exists(self, path: Text) -> bool:
        """Return whether there is a node at PATH."""
        return bool(self._find(_ONE, path)[1])

    def list(self, path: Optional[Text] = None) -> List[CachedNode]:
        """Return the children of PATH, by default the top node, sorted by name.  Raises NotFound."""
        wanted, nodes = self._find(_CHILDREN, path)
        if not nodes or nodes[0].path != wanted:
            raise NotFound(wanted)
        return nodes[1:]

    def nodes(self, path: Optional[Text] = None) -> Dict[str, CachedNode]:
        """Return a copy of the subtree at PATH, by default of everything: the nodes by path, parents first."""
        return {node.path: node for node in self._find(_SUBTREE, path)[1]}


class Snapshot(_Tree):
    """The immutable content of a cache at one revision.  It can be read until its client is closed."""

    def __init__(self, cache: "CacheCore") -> None:
        self.path = cache.path
        self._handle = Handle(cache._handle.client, cache.path)
        self._handle.open(_cache_snapshot, cache._handle.id)

    def __len__(self) -> int:
        return self._query(_ONE, None)[1].numbers(_READ_NUMBERS)[1]


class CacheCore(_Tree):
    """What the caches of both APIs share."""

    def __init__(self, client: ClientCore, path: Text, on_change: Optional[Callable[[CacheUpdate], object]],
                 on_status: Optional[Callable[[CacheStatus], object]], bytes_max: Optional[int],
                 allow_stale: bool) -> None:
        client._check_callback(on_change, "on_change")
        client._check_callback(on_status, "on_status")
        encoded = _arguments.text(path, "path")
        limit = 0 if bytes_max is None else _arguments.integer(bytes_max, "bytes_max", 1)
        events = (on_change is not None) << _UPDATE | (on_status is not None) << _STATUS
        self.path = top = encoded.decode("utf-8", "surrogateescape")
        self._handle = Handle(client, path)
        self._handle.open(_cache, encoded, limit, allow_stale, events)

        def listener(record: Record) -> None:
            if record.kind == _UPDATE:
                client._invoke(on_change, _read_update(record))
            elif record.kind == _STATUS:
                client._invoke(on_status, _read_status(record, top))
            elif record.error != Closed.code:
                log.error("the callbacks of a cache have ended: %s", error_for(record.error, top))

        if events:
            self._handle.listen(listener)

    def _refuse(self, error: Error) -> NoReturn:
        """Add the reason why the cache has no data."""
        if isinstance(error, Retry):
            raise Retry(self.path, "the cache is still loading; call its wait()") from None
        known = self.status.error
        raise (known if known is not None and known.code == error.code else error) from None

    @property
    def status(self) -> CacheStatus:
        """The current status.  Raises Closed or Forked."""
        return _read_status(self._handle.ask(_cache_status), self.path)

    def snapshot(self) -> Snapshot:
        """Return the current content, for several reads at one revision.  It takes constant time."""
        try:
            return Snapshot(self)
        except Error as error:
            self._refuse(error)

    def _wait_request(self, revision: int, timeout: Optional[float]) -> Request[int]:
        timeout_ms = _arguments.timeout_ms(timeout)
        arguments = (self._handle.id, _arguments.integer(revision, "revision"),
                     0 if timeout_ms == _arguments.FOREVER_MS else timeout_ms)
        return Request(_cache_wait, arguments, self.path, result_revision, self._explain)

    def _explain(self, error: Error, _: Record) -> Error:
        """Add the reason why the ensemble is out of reach to a timeout."""
        problem = self._handle.client.problem() if isinstance(error, TimeoutError) else None
        return failure(error.code or 0, self.path, problem.message) if problem is not None else error


class Cache(CacheCore):
    """A local copy of a subtree that always holds the state of exactly one revision.

    While the ensemble is unavailable, reads return the last state, and `status` says that it is stale.  A cache that
    has lost its permission or exceeded its limit has no data, and its reads raise that error.  While it is still
    loading, they raise Retry."""

    def __init__(self, client: BlockingBase, path: Text, on_change: Optional[Callable[[CacheUpdate], object]],
                 on_status: Optional[Callable[[CacheStatus], object]], bytes_max: Optional[int],
                 allow_stale: bool) -> None:
        super().__init__(client, path, on_change, on_status, bytes_max, allow_stale)
        self._client = client

    def wait(self, revision: int = 0, timeout: Optional[float] = None) -> int:
        """Wait until the cache is loaded and includes REVISION, as in cache.wait(client.put(...)).

        Returns the cache's revision.  Raises Timeout, or the error of the cache's status."""
        return self._client._run_request(self._wait_request(revision, timeout))

    def close(self) -> None:
        """Stop updating the cache, and free it.  Any thread or callback may call it."""
        self._handle.release()

    def __enter__(self) -> "Cache":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class CachesMixin(BlockingBase):
    """The methods of Client for tree caches."""

    def cache(self, path: Text, *, on_change: Optional[Callable[[CacheUpdate], object]] = None,
              on_status: Optional[Callable[[CacheStatus], object]] = None, bytes_max: Optional[int] = None,
              allow_stale: bool = False, load: bool = True, wait: Optional[float] = 30) -> Cache:
        """Keep a local copy of the subtree at PATH, which need not exist yet.

        on_change    called with a CacheUpdate: first with all nodes, then for each revision that changes any.  The
                     cache may be further ahead by then.  If 16 MiB of updates are waiting, later ones are merged
        on_status    called with a CacheStatus when is_loaded, is_stale or the error changes
        bytes_max    the limit on paths, data and about 130 bytes per node; default 256 MiB
        allow_stale  load from a member's own state if it has no quorum
        load         return only when the cache is loaded, and raise Timeout after WAIT seconds.  With wait=0 it
                     returns at once, as with load=False

        A cache without callbacks is closed when it is no longer referenced."""
        cache = Cache(self, path, on_change, on_status, bytes_max, allow_stale)
        try:
            if load and _arguments.seconds(wait, "wait") > 0:
                cache.wait(0, wait)
        except BaseException:
            cache.close()
            raise
        return cache
