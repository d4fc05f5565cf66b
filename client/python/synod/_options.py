"""Building the options of reads and writes from keyword arguments."""

import ctypes
from collections.abc import Iterable, Mapping, Sequence
from typing import Optional, Protocol, Union, cast

from . import _arguments, _structures
from ._arguments import Text, choice, integer, wrong_type
from ._results import ACL_PERMISSIONS
from ._structures import ReadOptions, WriteOptions


class HeldLock(Protocol):
    @property
    def path(self) -> Text: ...

    @property
    def token(self) -> int: ...


class GrantedLease(Protocol):
    @property
    def id(self) -> int: ...


Guard = Union[HeldLock, "tuple[Text, int]"]
LeaseId = Union[GrantedLease, int]
Acl = Iterable["tuple[Text, Optional[Text], str]"]
When = Union[Mapping[str, object], Iterable[Sequence[object]]]

VERBS = {"get": 1, "stat": 2, "list": 3, "check": 5, "access": 7, "create": 10, "set": 11, "put": 12, "delete": 13,
         "get_acl": 42, "set_acl": 43}
WRITE_VERBS = {verb: VERBS[verb] for verb in ("create", "set", "put", "delete", "set_acl")}
EPHEMERAL = 1

_CONSISTENCY = ("linearizable", "at-least", "local", "ordered")
_KINDS = ("persistent", "ephemeral", "leased", "container", "ttl", "", "", "service")
_CONDITIONS = ("", "exists", "version", "created", "modified", "owner", "data", "children_version", "children",
               "token", "", "access_version")
_RELATIONS = ("==", "", "!=", "<", ">")
_TTL_MAX_MS = 2**40 - 1


def any_text(value: object, what: str) -> bytes:
    """Like _arguments.text(), for an element of a tuple, whose type is not declared."""
    if not isinstance(value, (str, bytes)):
        raise wrong_type(what, "str or bytes", value)
    return _arguments.text(value, what)


def any_data(value: object) -> Optional[bytes]:
    if value is not None and not isinstance(value, (str, bytes, bytearray, memoryview)):
        raise wrong_type("data", "str, bytes, bytearray or memoryview", value)
    return _arguments.data(value)


def any_choice(words: Union[Sequence[str], Mapping[str, int]], word: object, what: str) -> int:
    if not isinstance(word, str):
        raise wrong_type(what, "str", word)
    return choice(words, word, what)


def _flatten(when: Mapping[str, object], path: Optional[str] = None) -> "list[Sequence[object]]":
    rows: "list[Sequence[object]]" = []
    for key, value in when.items():
        if path is None and isinstance(value, Mapping):
            rows += _flatten(value, key)
        else:
            rows.append((path, key, *value) if isinstance(value, tuple) else (path, key, value))
    return rows


def _fill_condition(condition: _structures.Condition, row: Sequence[object], needs_path: bool) -> None:
    fields = _arguments.items(row, "a condition")
    if len(fields) not in (3, 4):
        raise ValueError("a condition is (path, field, value) or (path, field, relation, value)")
    path, field, value = fields[0], fields[1], fields[-1]
    condition.kind = any_choice(_CONDITIONS, field, "a condition's field")
    if path is not None:
        condition.path = any_text(path, "a condition's path")
    elif needs_path:
        raise _arguments.OutOfRange("a transaction's condition needs a path, as in when={'/a': {%r: ...}}" % field)
    if len(fields) == 4:
        condition.relation = any_choice(_RELATIONS, fields[2], "a condition's relation")
    if field == "data":
        condition.data = data = any_data(value)
        condition.size = len(data or b"")
    elif hasattr(value, "__index__"):
        condition.number = integer(value.__index__(), "the condition on %s" % field)
    else:
        raise wrong_type("the condition on %s" % field, "an integer", value)


def conditions(when: When, needs_path: bool = False) -> "ctypes.Array[_structures.Condition]":
    rows = _flatten(when) if isinstance(when, Mapping) else _arguments.items(when, "when")
    array = (_structures.Condition * len(rows))()
    for index, row in enumerate(rows):
        _fill_condition(array[index], row, needs_path)
    return array


def _acl_entry(entry: "tuple[Text, Optional[Text], str]") -> _structures.AclEntry:
    if not isinstance(entry, (tuple, list)):
        raise wrong_type("an ACL entry", "a tuple (scheme, id, permissions)", entry)
    scheme, id, letters = entry
    return _structures.AclEntry(sum(choice(ACL_PERMISSIONS, letter, "a permission") for letter in set(letters)),
                                _arguments.text(scheme, "scheme"), _arguments.optional_text(id, "id"))


def _acl(acl: Acl) -> _structures.Acl:
    entries = [_acl_entry(entry) for entry in _arguments.items(acl, "acl")]
    return _structures.Acl((_structures.AclEntry * len(entries))(*entries), len(entries))


def guard_structure(guard: Guard) -> _structures.Guard:
    if not isinstance(guard, tuple) and not hasattr(guard, "path"):
        raise wrong_type("guard", "a lock, a claim or a tuple (path, token)", guard)
    path, token = guard if isinstance(guard, tuple) else (guard.path, guard.token)
    return _structures.Guard(_arguments.text(path, "the guard's path"), integer(token, "the guard's token"))


def id_of(owner: LeaseId, what: str, low: int = 1) -> int:
    """Return the id of a lease or a session."""
    return integer(cast(int, getattr(owner, "id", owner)), what, low)


def _set_kind(options: WriteOptions, kind: str, lease: Optional[LeaseId], ttl: Optional[float]) -> None:
    options.kind = choice(_KINDS, "leased" if lease is not None else "ttl" if ttl is not None else kind, "kind")
    if lease is not None:
        options.lease = id_of(lease, "lease", 0)
    if ttl is not None:
        options.ttl_ms = max(1, _arguments.duration_ms(_arguments.seconds(ttl, "ttl"), "ttl", _TTL_MAX_MS))


def write_options(timeout: Optional[float] = None, when: Optional[When] = (), guard: Optional[Guard] = None,
                  parents: bool = False, kind: str = "persistent", lease: Optional[LeaseId] = None,
                  ttl: Optional[float] = None, brake_percent: int = 0, sequence_min: int = 0, sequential: bool = False,
                  acl: Optional[Acl] = None, idempotency_key: Optional[Text] = None, recursive: bool = False,
                  previous: bool = False, stat: bool = False) -> WriteOptions:
    """Fields that have their default are not touched, because each assignment takes time."""
    options = WriteOptions()
    if timeout is not None:
        options.call.timeout_ms = _arguments.timeout_ms(timeout)
    if parents or sequential or recursive or previous or stat:
        options.make_parents, options.sequential, options.recursive = parents, sequential, recursive
        options.want_previous, options.want_stat = previous, stat
    if when is not None and when != ():
        options.conditions = array = conditions(when)
        options.condition_count = len(array)
    if guard is not None:
        options.guard = guard_structure(guard)
    if kind != "persistent" or lease is not None or ttl is not None:
        _set_kind(options, kind, lease, ttl)
    if brake_percent != 0 or sequence_min != 0:
        options.brake_percent = integer(brake_percent, "brake_percent", 0, 100)
        options.sequence_min = integer(sequence_min, "sequence_min", 0, 10**18)
    if acl is not None:
        options.acl = ctypes.pointer(_acl(acl))
    if idempotency_key is not None:
        options.idempotency_key = _arguments.text(idempotency_key, "idempotency_key")
    return options


def read_options(consistency: str = "linearizable", timeout: Optional[float] = None,
                 at_least: Optional[int] = None, owner: bool = False) -> ReadOptions:
    options = ReadOptions()
    if owner:
        options.with_owner = 1
    if at_least is not None:
        if consistency not in _CONSISTENCY[:2]:
            raise ValueError("at_least cannot be combined with the consistency %r" % consistency)
        consistency, options.at_least = "at-least", integer(at_least, "at_least")
    if consistency != "linearizable":
        options.consistency = choice(_CONSISTENCY, consistency, "consistency")
    if timeout is not None:
        options.call.timeout_ms = _arguments.timeout_ms(timeout)
    return options


def page_options(options: ReadOptions, after: Optional[Text] = None, limit: Optional[int] = None, data: bool = True,
                 stat: bool = True) -> ReadOptions:
    """Add the options of a listing to OPTIONS."""
    options.after = _arguments.optional_text(after, "after")
    options.limit = 0 if limit is None else integer(limit, "limit", 1)
    options.with_data, options.with_stat = data, stat
    return options
