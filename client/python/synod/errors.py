"""One exception class for each error code of the library."""

from ctypes import c_int
from typing import Optional

from ._library import text_function

__all__ = [
    "Error", "NotFound", "Exists", "NoParent", "NotEmpty", "Conflict", "Compacted", "SessionEnded", "NoChildren",
    "NoLease", "Fenced", "NotHeld", "Held", "NotALock", "Limit", "Quota", "SessionMoved", "BadPath", "Reserved",
    "TooLarge", "BadArgument", "BadMessage", "Unsupported", "BadConfig", "BadAcl", "WrongProtocol", "WrongCluster",
    "WrongMember", "WrongDisk", "WrongSecret", "Untrusted", "Denied", "WrongLogin", "Retry", "NoQuorum", "Busy",
    "NoSpace", "OutOfOrder", "Timeout", "Unknown", "Closed", "Cancelled", "Forked", "Io", "Corrupt", "Locked",
    "NoMemory", "InUse", "NoMember", "IsMember", "LastVoter", "Changing", "NotReady", "WrongToken", "Joined", "Removed",
]

_name = text_function("synod_error_name", c_int)
_text = text_function("synod_error_text", c_int)
_hint = text_function("synod_error_hint", c_int)


class Error(Exception):
    """A failed call, with its error `code` and `name`, and a `hint` on what to do next.

    `about` is the path or object concerned, and `message` the ensemble's explanation.  Each may be empty.  If an
    operation made a transaction fail, `failed_index`, `failed_verb` and `failed_path` name it."""

    code: Optional[int] = None
    failed_index: Optional[int] = None
    failed_verb: Optional[str] = None
    failed_path: Optional[str] = None

    def __init__(self, about: str = "", message: str = "", code: Optional[int] = None) -> None:
        self.code = code if code is not None else self.code
        self.about, self.message = about, message
        self.name = self.hint = text = ""
        if self.code is not None:
            self.name, self.hint, text = _name(self.code).decode(), _hint(self.code).decode(), _text(self.code).decode()
        super().__init__(": ".join(part for part in (about, text, message != text and message) if part))

    def __reduce__(self) -> "tuple[object, ...]":
        return _restore, (type(self), self.args), vars(self)


def _restore(kind: "type[Error]", args: "tuple[object, ...]") -> Error:
    """Unpickle without the constructor, which would add the error's text again."""
    error = kind.__new__(kind)
    error.args = args
    return error


class NotFound(Error):
    """No such node."""
    code = 1


class Exists(Error):
    """The node already exists."""
    code = 2


class NoParent(Error):
    """The parent node does not exist."""
    code = 3


class NotEmpty(Error):
    """The node has children."""
    code = 4


class Conflict(Error):
    """A condition failed."""
    code = 5


class Compacted(Error):
    """The requested revision has been compacted."""
    code = 6


class SessionEnded(Error):
    """The session has ended."""
    code = 7


class NoChildren(Error):
    """A node owned by a session or lease cannot have children."""
    code = 8


class NoLease(Error):
    """No such lease or session."""
    code = 9


class Fenced(Error):
    """The lock or claim is not held with this fencing token."""
    code = 10


class NotHeld(Error):
    """This session is not holding or waiting for the lock."""
    code = 11


class Held(Error):
    """The lock is held by another session."""
    code = 12


class NotALock(Error):
    """The node is not a lock."""
    code = 13


class Limit(Error):
    """A resource limit is reached."""
    code = 14


class Quota(Error):
    """Quota exceeded."""
    code = 15


class SessionMoved(Error):
    """Another connection has taken over the session."""
    code = 16


class BadPath(Error):
    """The path is not valid."""
    code = 20


class Reserved(Error):
    """/synod is reserved for system nodes."""
    code = 21


class TooLarge(Error):
    """The data or message exceeds the size limit."""
    code = 22


class BadArgument(Error):
    """An argument is out of range or conflicts with another."""
    code = 23


class BadMessage(Error):
    """The message is malformed."""
    code = 24


class Unsupported(Error):
    """The server does not support this operation."""
    code = 25


class BadConfig(Error):
    """The configuration is not valid."""
    code = 26


class BadAcl(Error):
    """The ACL is not valid."""
    code = 27


class WrongProtocol(Error):
    """Protocol mismatch."""
    code = 30


class WrongCluster(Error):
    """The peer belongs to another cluster."""
    code = 31


class WrongMember(Error):
    """The peer is not the member expected at this address."""
    code = 32


class WrongDisk(Error):
    """The member has lost its data directory or is using another member's."""
    code = 33


class WrongSecret(Error):
    """The session's secret is wrong."""
    code = 34


class Untrusted(Error):
    """The TLS handshake failed."""
    code = 35


class Denied(Error):
    """Permission denied."""
    code = 36


class WrongLogin(Error):
    """Authentication failed."""
    code = 37


class Retry(Error):
    """The member is temporarily unable to serve the request."""
    code = 40


class NoQuorum(Error):
    """Cannot reach a quorum of members."""
    code = 41


class Busy(Error):
    """Too many requests or connections."""
    code = 42


class NoSpace(Error):
    """The disk is nearly full: only reads and deletes are accepted."""
    code = 43


class OutOfOrder(Error):
    """An earlier write of this session is missing."""
    code = 44


class Timeout(Error, TimeoutError):
    """Timed out.  It is also a TimeoutError, and therefore an OSError, and an asyncio.TimeoutError."""
    code = 45


class Unknown(Error):
    """The response did not arrive: the write may or may not have been applied.

    A linearizable read by the same client settles it: a write that the read does not see is never applied."""
    code = 46


class Closed(Error):
    """The handle is closed."""
    code = 47


class Cancelled(Error):
    """The call was cancelled before a response arrived."""
    code = 48


class Forked(Error):
    """The handle was opened before this process was forked."""
    code = 49


class Io(Error):
    """Disk or network I/O failed."""
    code = 60


class Corrupt(Error):
    """Stored data is corrupt."""
    code = 61


class Locked(Error):
    """Another process is using this data directory."""
    code = 62


class NoMemory(Error):
    """Out of memory."""
    code = 63


class InUse(Error):
    """The address is in use."""
    code = 64


class NoMember(Error):
    """The ensemble has no member with this name."""
    code = 70


class IsMember(Error):
    """Another member already has this name or address."""
    code = 71


class LastVoter(Error):
    """This is the last voter."""
    code = 72


class Changing(Error):
    """Another membership change is in progress."""
    code = 73


class NotReady(Error):
    """Too few of the remaining voters are up and in sync."""
    code = 74


class WrongToken(Error):
    """The join token is wrong."""
    code = 75


class Joined(Error):
    """A member with this name has already joined with another data directory."""
    code = 76


class Removed(Error):
    """This member was removed from the ensemble."""
    code = 77


_CLASSES = {kind.code: kind for kind in Error.__subclasses__()}
for _kind in (Error, *_CLASSES.values()):
    _kind.__module__ = "synod"


def error_for(code: int, about: str = "", message: str = "") -> Error:
    """Return the exception for an error code."""
    return _CLASSES.get(code, Error)(about, message, code)
