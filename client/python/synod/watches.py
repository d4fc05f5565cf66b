"""Watches and one-shot watches."""

import ctypes
import struct
from ctypes import POINTER, c_bool, c_char_p, c_size_t, c_uint, c_uint64, c_void_p
from typing import Callable, NamedTuple, Optional

from . import _arguments
from ._arguments import Text
from ._blocking import BlockingBase
from ._core import ClientCore
from ._decoding import FINAL, Record, word
from ._handle import Handle, check, check_cancel, failure
from ._library import constructor, query
from ._node_requests import listing
from ._options import VERBS, page_options, read_options
from ._resource import Resource
from ._results import read_change, read_node, result_node
from ._structures import ReadOptions, reserved
from .errors import Closed, Error
from .values import Change, Listing, Node

__all__ = ["Event", "Notification", "OneShotWatch", "Watch"]

_SCOPES = ("node", "children", "subtree")
_EVENTS = ("", "changes", "state", "mark")
_NOTIFICATIONS = ("ended", "created", "deleted", "modified", "children")
_ONE_SHOT_READS = {"data": VERBS["get"], "exists": VERBS["stat"], "children": VERBS["list"]}
_EVENT = struct.Struct("=QQ??")


class Event(NamedTuple):
    """A watch event: `changes` of whole revisions, or `nodes`, a state that replaces all earlier state."""
    kind: str  # "changes", "state" or "mark"
    revision: int
    changes: "list[Change]"
    nodes: "list[Node]"
    more: bool  # the last revision, or the state, continues in the next event
    compacted: bool  # the state stands for changes that were missed


class Notification(NamedTuple):
    """The end of a one-shot watch.  A read with at_least=revision includes the change."""
    kind: str  # "created", "deleted", "modified", "children" (one was created or deleted), or "ended"
    path: str
    revision: int
    error: Optional[Error]  # why it has "ended" without a change


class _WatchOptions(ctypes.Structure):
    c_name = "synod_watch_options"
    _fields_ = [("scope", c_uint), ("from", c_uint64), ("initial", c_bool), ("with_data", c_bool),
                ("marks", c_bool), ("on_event", c_void_p), ("context", c_void_p), ("message", c_void_p),
                ("message_size", c_size_t), ("allow_stale", c_uint64), reserved(1)]


_watch = constructor("watch", c_char_p, POINTER(_WatchOptions))
_watch_revision = query("watch_revision")
_watch_once = constructor("watch_once", c_uint, c_char_p, POINTER(ReadOptions))


class WatchCore(Resource):
    """What the watches of both APIs share."""

    def __init__(self, client: ClientCore, path: Text, scope: str, initial: bool, data: bool, start: int, marks: bool,
                 allow_stale: bool) -> None:
        message = ctypes.create_string_buffer(512)
        options = _WatchOptions(
            _arguments.choice(_SCOPES, scope, "scope"), _arguments.integer(start, "start"), initial, data, marks,
            message=ctypes.addressof(message), message_size=len(message), allow_stale=bool(allow_stale))
        encoded = _arguments.text(path, "path")
        self.path = encoded.decode("utf-8", "surrogateescape")
        self._revision = 0
        self._handle = Handle(client, path)
        self._handle.open(_watch, encoded, options, message=message)

    @property
    def revision(self) -> int:
        """The revision up to which all changes have been returned, or 0 if that is not known yet.

        To resume in another watch, pass revision + 1 as its start.  It remains readable after close()."""
        if self._revision == 0:
            try:
                return self._handle.ask(_watch_revision).u64()
            except Closed:
                pass
        return self._revision

    def _event(self, record: Record) -> Event:
        if record.kind == FINAL:
            raise failure(record.error, self.path, record.message)
        revision, delivered, more, compacted = record.numbers(_EVENT)
        event = Event(word(_EVENTS, record.kind), revision, [read_change(record) for _ in range(record.u32())],
                      [read_node(record, revision) for _ in range(record.u32())], bool(more), bool(compacted))
        self._revision = delivered
        return event


class Watch(WatchCore):
    """An iterator over changes: each once and in order, also across reconnections and failovers.

    Several threads may read it; each event goes to one of them.  It is closed when it is no longer referenced."""

    def __init__(self, client: BlockingBase, path: Text, scope: str, initial: bool, data: bool, start: int,
                 marks: bool, allow_stale: bool = False) -> None:
        super().__init__(client, path, scope, initial, data, start, marks, allow_stale)
        self._client = client

    def next(self, timeout: Optional[float] = None) -> Optional[Event]:
        """Return the next event, or None on timeout.  Raises Closed, or the error with which the ensemble ended it."""
        record = self._client._await_event(self._handle, _arguments.seconds(timeout, "timeout"))
        return None if record is None else self._event(record)

    def __iter__(self) -> "Watch":
        return self

    def __next__(self) -> Event:
        try:
            while (event := self.next()) is None:
                pass
            return event
        except Closed:
            raise StopIteration from None

    def close(self) -> None:
        """End the watch, and every iteration over it.  Any thread may call it."""
        self._handle.release()

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _notification(record: Record, path: str) -> Notification:
    if record.error:
        return Notification("ended", path, 0, failure(record.error, path, record.message))
    return Notification(word(_NOTIFICATIONS, record.u32()), path, record.u64(), None)


class OneShotCore(Resource):
    """What the one-shot watches of both APIs share."""

    node: Optional[Node] = None  # for "data" and "exists"; None if it does not exist
    children: Optional[Listing] = None  # for "children"

    def __init__(self, client: ClientCore, path: Text, on: str, callback: Optional[Callable[[Notification], object]],
                 options: ReadOptions) -> None:
        client._check_callback(callback, "callback")
        verb, encoded = _arguments.choice(_ONE_SHOT_READS, on, "on"), _arguments.text(path, "path")
        self.path = encoded.decode("utf-8", "surrogateescape")
        self._lists, self._callback = on == "children", callback
        check_cancel(path)
        self._handle = Handle(client, path)
        self._handle.open(_watch_once, verb, encoded, page_options(options))

    def _take_result(self, record: Optional[Record]) -> None:
        assert record is not None  # the wait has no timeout; the read has
        check(record.error, self.path, record.message)
        if self._lists:
            self.children = listing(record)
        elif (node := result_node(record)).stat is not None:
            self.node = node
        client, callback, path = self._handle.client, self._callback, self.path

        def listener(final: Record) -> None:
            if final.error != Closed.code:
                client._invoke(callback, _notification(final, path))

        if callback is not None:
            self._handle.listen(listener)

    def _finish(self, record: Optional[Record]) -> Optional[Notification]:
        if record is None:
            return None
        check(record.error, self.path, record.message)
        return _notification(record, self.path)


class OneShotWatch(OneShotCore):
    """The result of a read, in `node` or `children`, and a watch for its next change."""

    def __init__(self, client: BlockingBase, path: Text, on: str, callback: Optional[Callable[[Notification], object]],
                 options: ReadOptions) -> None:
        super().__init__(client, path, on, callback, options)
        self._client = client
        try:
            self._take_result(client._await_event(self._handle))
        except BaseException:
            self._handle.release()
            raise

    def wait(self, timeout: Optional[float] = None) -> Optional[Notification]:
        """Return the notification, or None on timeout.  Raises the error that ended the watch without a change."""
        return self._finish(self._client._await_event(self._handle, _arguments.seconds(timeout, "timeout")))

    def close(self) -> None:
        """Remove the watch.  Its callback is not called."""
        self._handle.release()

    def __enter__(self) -> "OneShotWatch":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class WatchesMixin(BlockingBase):
    """The methods of Client for watches."""

    def watch(self, path: Text, scope: str = "node", initial: bool = False, data: bool = True, start: int = 0,
              marks: bool = False, *, allow_stale: bool = False) -> Watch:
        """Watch a node, the node and its "children", or its whole "subtree".  The node need not exist.

        initial      deliver the current state first
        start        the first revision to deliver; 0: from now on
        marks        also deliver progress marks, about every five seconds
        allow_stale  start from a member's own state if it has no quorum

        A consumer that is 4 MiB behind pauses the watch, which then resumes from the ensemble's history.  If that has
        been trimmed, the current state is delivered instead, as `compacted`."""
        return Watch(self, path, scope, initial, data, start, marks, allow_stale)

    def watch_once(self, path: Text, on: str = "data", callback: Optional[Callable[[Notification], object]] = None, *,
                   consistency: str = "linearizable", timeout: Optional[float] = None,
                   at_least: Optional[int] = None) -> OneShotWatch:
        """Read a node, and watch for its next change after that read, as ZooKeeper does.

        "data"      get() it; notify when it is modified or deleted.  Raises NotFound
        "exists"    stat() it; notify when it is created, modified or deleted
        "children"  list() it; notify when a child is created or deleted, or the node is deleted.  Raises NotFound

        CALLBACK is called once with the Notification.  Without one, dropping the result removes the watch."""
        return OneShotWatch(self, path, on, callback, read_options(consistency, timeout, at_least))
