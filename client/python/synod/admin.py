"""Administration: the status of members, membership, permissions and copies of the database."""

import os
import secrets
import struct
from ctypes import c_char_p, c_int, c_uint, c_uint64
from typing import NamedTuple, Optional

from . import _arguments
from ._arguments import FileName, Text, optional_text, text, timeout_ms
from ._blocking import BlockingBase
from ._decoding import Reader, word
from ._handle import Request
from ._library import constructor
from ._results import permission_names, read_owner, read_result, result_revision
from .errors import Error, error_for
from .values import Owner

__all__ = ["Access", "AccessRule", "DatabaseCopy", "Invitation", "Member", "MemberStatus", "Owner", "Stall"]

_STATES = ("", "removed", "invited", "learner", "voter")
_TARGET_STATES = {"removed": 1, "learner": 3, "voter": 4}

_STATUS_COUNTS = struct.Struct("=27Q")
_STATUS_REST = struct.Struct("=6Q")
_MEMBER = struct.Struct("=5Q?")

_status = constructor("status", c_char_p, c_uint)
_members = constructor("members", c_uint)
_owners = constructor("owners", c_uint)
_access = constructor("access", c_char_p, c_char_p, c_uint)
_transfer = constructor("transfer", c_char_p, c_uint)
_member_add = constructor("member_add", c_char_p, c_char_p, c_int, c_char_p, c_char_p, c_uint)
_member_change = constructor("member_change", c_char_p, c_char_p, c_int, c_uint)
_revision_raise = constructor("revision_raise", c_uint64, c_uint)
_copy = constructor("copy", c_char_p, c_uint64, c_uint)


class Stall(NamedTuple):
    """A period in which one part of a member made requests wait."""
    cause: str
    duration: float
    ago: float  # since its end


class MemberStatus(NamedTuple):
    """A member's status, as in struct synod_member_status.  If `error` is set, only `endpoint` and `problem` are.

    Use the names of the fields: later releases may add some."""
    error: Optional[Error]  # why the member could not be queried
    endpoint: str
    name: str
    role: str  # "leader", "follower" or "candidate"
    leader: str
    ballot: str
    state_hash: str
    software: str
    problem: str
    cluster_id: str
    external_address: str
    site: str  # the label of the member's location, or ""
    leader_site: str  # the preferred site of the leader, or ""
    level_blockers: str  # the members that are down or do not support level_supported, or ""
    id: int
    epoch: int
    chosen: int
    applied: int
    length: int
    revision: int
    nodes: int
    sessions: int
    clients: int
    pending: int
    database_bytes: int
    journal_bytes: int
    voters: int
    tolerates: int
    level: int  # the feature level that all members support
    leader_changes: int
    watches: int
    cache_lookups: int
    cache_hits: int
    lock_holders: int
    lock_waiters: int
    zookeeper_port: int
    zookeeper_clients: int
    acl_nodes: int
    write_window_bytes: int
    level_supported: int  # the highest feature level
    level_held: int  # 1 if an operator holds the feature level
    sync_p99: float
    uptime: float
    blocked: float  # how long the member has been unable to make progress
    clock: float  # Unix time
    certificate_expires: Optional[float]  # Unix time
    access_control: Optional[bool]  # None: not reported
    stalls: "list[Stall]"
    suspects: "dict[str, int]"  # by the path of the service
    round_trips: "dict[str, float]"  # by the name of the other member


class Member(NamedTuple):
    """A member of the ensemble, as the member that responded sees it."""
    id: int
    name: str
    peer_address: str
    client_address: str
    role: str
    reachable: bool
    state: str  # "invited", "learner", "voter" or "removed"
    target_state: str
    matched: int  # from the leader: durable up to this slot
    lag: int  # from the leader: chosen slots that are not yet durable there


class AccessRule(NamedTuple):
    """A rule that grants permissions at and below `path`."""
    path: str
    subject: str  # a user, a role, "everyone" or "anonymous"
    permissions: "frozenset[str]"


class Access(NamedTuple):
    """A user's permissions at a path: "read", "write", "create", "delete", "lock", "watch", "history" and "admin"."""
    enabled: bool  # whether the ensemble has access control
    user: Optional[str]  # None: an anonymous client
    permissions: "frozenset[str]"
    rules: "list[AccessRule]"  # nearest first


class Invitation(NamedTuple):
    """A new member's id, and the secret token for `synodd --join`."""
    id: int
    token: str

    def __repr__(self) -> str:
        return "Invitation(id=%d, token=...)" % self.id


class DatabaseCopy(NamedTuple):
    """The revision of a copy of the database, and its size in bytes."""
    revision: int
    size: int


def _read_status(reader: Reader) -> MemberStatus:
    code = reader.u32()
    texts = [reader.text() for _ in range(13)]
    counts = reader.numbers(_STATUS_COUNTS)
    sync_us, uptime_ms, blocked_ms, clock_ms, expires, access = reader.numbers(_STATUS_REST)
    status = MemberStatus._make((
        None, *texts, *counts, sync_us / 1e6, uptime_ms / 1000, blocked_ms / 1000, clock_ms / 1000,
        float(expires) if expires else None, access == 2 if access else None,
        [Stall(reader.text(), reader.u64() / 1e6, reader.u64() / 1000) for _ in range(reader.u32())],
        {reader.text(): reader.u64() for _ in range(reader.u32())},
        {reader.text(): reader.u64() / 1e6 for _ in range(reader.u32())}))
    return status._replace(error=error_for(code, status.endpoint, status.problem)) if code else status


def _read_member(reader: Reader) -> Member:
    name, peer_address, client_address, role = (reader.text() for _ in range(4))
    id, matched, state, target_state, lag, reachable = reader.numbers(_MEMBER)
    return Member(id, name, peer_address, client_address, role, bool(reachable), word(_STATES, state),
                  word(_STATES, target_state), matched, lag)


def _read_permissions(reader: Reader) -> "frozenset[str]":
    return permission_names(reader.u64())


def _read_access(reader: Reader) -> Access:
    enabled, permissions, user = reader.flag(), _read_permissions(reader), reader.optional_text()
    return Access(enabled, user, permissions,
                  [AccessRule(reader.text(), reader.text(), _read_permissions(reader)) for _ in range(reader.u32())])


def status_request(endpoint: Optional[Text], timeout: Optional[float]) -> "Request[list[MemberStatus]]":
    return Request(_status, (optional_text(endpoint, "endpoint"), timeout_ms(timeout)), endpoint or "status",
                   lambda record: [_read_status(record) for _ in range(record.u32())])


def members_request(timeout: Optional[float]) -> "Request[list[Member]]":
    return Request(_members, (timeout_ms(timeout),), "members",
                   lambda record: [_read_member(record) for _ in range(record.u32())])


def owners_request(timeout: Optional[float]) -> "Request[list[Owner]]":
    return Request(_owners, (timeout_ms(timeout),), "owners",
                   lambda record: [read_owner(record) for _ in range(record.u32())])


def access_request(path: Text, user: Optional[Text], timeout: Optional[float]) -> Request[Access]:
    return Request(_access, (text(path, "path"), optional_text(user, "user"), timeout_ms(timeout)), path, _read_access)


def transfer_request(name: Optional[Text], timeout: Optional[float]) -> Request[None]:
    return Request(_transfer, (optional_text(name, "name"), timeout_ms(timeout)), name or "transfer", lambda _: None)


def add_member_request(name: Text, address: Text, learner: bool, replaces: Optional[Text], token: Optional[Text],
                       timeout: Optional[float]) -> Request[Invitation]:
    secret = text(secrets.token_hex(16) if token is None else token, "token")
    arguments = (text(name, "name"), text(address, "address"), _TARGET_STATES["learner" if learner else "voter"],
                 secret, optional_text(replaces, "replaces"), timeout_ms(timeout))
    return Request(_member_add, arguments, name,
                   lambda record: Invitation(read_result(record).id, secret.decode("utf-8", "surrogateescape")))


def change_member_request(name: Text, state: Optional[str], address: Optional[Text],
                          timeout: Optional[float]) -> Request[None]:
    if state is None and address is None:
        raise ValueError("give the member's new state or its new address")
    number = 0 if state is None else _arguments.choice(_TARGET_STATES, state, "state")
    arguments = (text(name, "name"), optional_text(address, "address"), number, timeout_ms(timeout))
    return Request(_member_change, arguments, name, lambda _: None)


def raise_revision_request(at_least: int, timeout: Optional[float]) -> Request[int]:
    return Request(_revision_raise, (_arguments.integer(at_least, "at_least"), timeout_ms(timeout)), "revision",
                   result_revision)


def copy_request(file: FileName, at_least: int, timeout: Optional[float]) -> Request[DatabaseCopy]:
    name = _arguments.file_name(file, "file")
    if name is None:
        raise _arguments.wrong_type("file", "a file name", file)
    arguments = (os.path.join(os.getcwdb(), name), _arguments.integer(at_least, "at_least"), timeout_ms(timeout))
    return Request(_copy, arguments, name, lambda record: DatabaseCopy(record.u64(), record.u64()))


class AdminMixin(BlockingBase):
    """The methods of Client for administration.  Those that query members one by one wait 2 seconds by default."""

    def status(self, endpoint: Optional[Text] = None, timeout: Optional[float] = None) -> "list[MemberStatus]":
        """Return the status of every member, or of the one at ENDPOINT.  TIMEOUT defaults to 2 seconds.

        A member that does not respond has an entry with its `error`."""
        return self._run_request(status_request(endpoint, timeout))

    def members(self, timeout: Optional[float] = None) -> "list[Member]":
        """Return the members of the ensemble.  TIMEOUT defaults to 2 seconds."""
        return self._run_request(members_request(timeout))

    def owners(self, timeout: Optional[float] = None) -> "list[Owner]":
        """Return all sessions and leases, by id.  TIMEOUT defaults to 2 seconds."""
        return self._run_request(owners_request(timeout))

    def access(self, path: Text, user: Optional[Text] = None, timeout: Optional[float] = None) -> Access:
        """Return the permissions of this client's user at PATH.  Another USER needs the admin permission there."""
        return self._run_request(access_request(path, user, timeout))

    def transfer_leadership(self, name: Optional[Text] = None, timeout: Optional[float] = None) -> None:
        """Start making the member NAME, or any that is caught up, the leader of the ensemble."""
        self._run_request(transfer_request(name, timeout))

    def add_member(self, name: Text, address: Text, *, learner: bool = False, replaces: Optional[Text] = None,
                   token: Optional[Text] = None, timeout: Optional[float] = None) -> Invitation:
        """Invite a voter or a learner with the peer ADDRESS.  Start it with `synodd --join ... --token TOKEN`.

        REPLACES names a voter to remove once the new one can vote.  TOKEN is random by default."""
        return self._run_request(add_member_request(name, address, learner, replaces, token, timeout))

    def change_member(self, name: Text, *, state: Optional[str] = None, address: Optional[Text] = None,
                      timeout: Optional[float] = None) -> None:
        """Start making a member a "voter", a "learner" or "removed", or changing its peer ADDRESS.  See members()."""
        self._run_request(change_member_request(name, state, address, timeout))

    def raise_revision(self, at_least: int, timeout: Optional[float] = None) -> int:
        """Make all later revisions greater than AT_LEAST, and return the current one.  It cannot be undone."""
        return self._run_request(raise_revision_request(at_least, timeout))

    def copy_database(self, file: FileName, at_least: int = 0, timeout: Optional[float] = None) -> DatabaseCopy:
        """Copy the ensemble's SQLite database into a new FILE with mode 0600, which appears only when it is complete.

        It is not a restorable backup: use `synod backup` for that.  With AT_LEAST, any member that has this revision
        may serve it.  It fails after TIMEOUT without data, by default 30 seconds.  Raises Io if FILE exists."""
        return self._run_request(copy_request(file, at_least, timeout))
