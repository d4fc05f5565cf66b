"""The values that describe a client's connection and session."""

from typing import NamedTuple, Optional

from ._arguments import FileName

__all__ = ["SessionKey", "State", "Statistics", "Tls"]


class Tls(NamedTuple):
    """PEM files for TLS, instead of a credentials file."""
    authority: Optional[FileName] = None  # the CA of the members; None: the system's CAs
    certificate: Optional[FileName] = None  # the client's certificate; None: none
    key: Optional[FileName] = None  # its private key, with mode 0600; None: in the certificate file


class SessionKey(NamedTuple):
    """What another client needs to take a session over.  Keep it secret."""
    id: int
    secret: bytes

    def __repr__(self) -> str:
        return "SessionKey(id=%d, secret=...)" % self.id


class _StateFields(NamedTuple):
    state: str  # "connected", "suspended" or "expired"
    remaining: float  # how long the session is still certain to exist
    member: Optional[str]
    why: str


class State(_StateFields):
    """A state change of a client.  `session` and `code` are not part of the tuple, whose length is fixed."""
    session: int = 0  # 0: none is open
    code: int = 0  # the reason as an error code; 0 when connected


class Statistics(NamedTuple):
    """Counters since the client was opened, and its current load, as in struct synod_statistics."""
    succeeded: int
    refused: int
    unserved: int
    unknown: int
    abandoned: int
    repeats: int
    round_trips: int
    round_trip_sum: float
    round_trip_max: float
    round_trip: float  # moving average
    connections: int
    failures: int
    sessions: int
    sent_bytes: int
    received_bytes: int
    events: int
    outstanding: int
    outstanding_bytes: int
    awaited: int
    watches: int
    queued_events: int
    member: Optional[str]  # None: none is connected
    moves: int  # planned moves to another member
