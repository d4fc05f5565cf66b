"""Transactions, and several reads at one revision."""

import ctypes
from collections.abc import Iterable, Mapping, Sequence
from ctypes import POINTER, c_char_p, c_size_t, c_uint, c_uint64
from typing import Callable, NamedTuple, Optional, cast

from . import _arguments, _options
from ._arguments import Text
from ._blocking import BlockingBase
from ._core import ClientCore
from ._decoding import Record
from ._handle import Request
from ._library import constructor
from ._options import Guard, When, read_options, write_options
from ._results import Result, permission_names, read_result, staleness
from ._structures import Condition, ReadOptions, WriteOptions, reserved
from .errors import Error, NotFound, error_for
from .recipes import ClaimBase
from .values import AclEntry, Node

__all__ = ["OperationResult", "Outcome"]

Operations = Iterable[Sequence[object]]

_READ_ONLY_VERBS = {verb: number for verb, number in _options.VERBS.items() if verb not in _options.WRITE_VERBS}
_TRANSACTION_VERBS = {verb: number for verb, number in _options.VERBS.items() if verb != "access"} | {"ack": 59}
_PAGE_OPTIONS = ("after", "limit", "data", "stat")


class OperationResult(NamedTuple):
    """The result of one operation of a transaction.  Fields that do not apply to its verb are empty."""
    verb: str
    path: str  # as given; `node` has the path of a sequential node
    error: Optional[Error]  # only in a read transaction
    node: Optional[Node]
    previous: Optional[Node]  # of a write with the option "previous"
    children: "list[Node]"
    more: bool  # the listing has another page
    deleted: int
    acl: "list[AclEntry]"
    permissions: "frozenset[str]"  # of "access": as in synod.Access


class _OutcomeFields(NamedTuple):
    held: bool
    nodes: "list[Node]"
    revision: int


class Outcome(_OutcomeFields):
    """The result of a transaction: whether its conditions held, and a node for each operation of that branch.

    `results` and `staleness` (see Node) are not part of the tuple, whose length is fixed."""
    results: Sequence[OperationResult] = ()
    staleness: float = 0.0


class _Operation(ctypes.Structure):
    c_name = "synod_operation"
    _fields_ = [("op", c_uint), ("path", c_char_p), ("data", c_char_p), ("size", c_size_t),
                ("write", POINTER(WriteOptions)), ("read", POINTER(ReadOptions)), ("token", c_uint64), reserved(1)]


class _Transaction(ctypes.Structure):
    c_name = "synod_transaction"
    _fields_ = [("conditions", POINTER(Condition)), ("condition_count", c_size_t),
                ("then_operations", POINTER(_Operation)), ("then_count", c_size_t),
                ("else_operations", POINTER(_Operation)), ("else_count", c_size_t), reserved(4)]


_txn = constructor("txn", POINTER(_Transaction), POINTER(WriteOptions))
_read_txn = constructor("read_txn", POINTER(_Transaction), POINTER(ReadOptions))

# An operation's options are a dict, so only these functions can check their names and types.
_write_options_of = cast(Callable[..., WriteOptions], write_options)
_page_options_of = cast(Callable[..., ReadOptions], _options.page_options)


class _Branch:
    """The operations of one branch, as C structures."""

    def __init__(self, operations: Operations, what: str, verbs: Mapping[str, int]) -> None:
        rows = _arguments.items(operations, what)
        self.what = what
        self.array = (_Operation * len(rows))()
        self.names: "list[tuple[str, str]]" = []  # verb and path
        self.has_ephemeral = False
        self.claims: list[ClaimBase] = []  # that it acknowledges
        for index, row in enumerate(rows):
            try:
                self._fill(self.array[index], _arguments.items(row, "it"), verbs)
            except (TypeError, ValueError) as error:
                plain = TypeError if isinstance(error, TypeError) else ValueError
                kind = type(error) if isinstance(error, _arguments.ArgumentError) else plain
                raise kind("operation %d of %s: %s" % (index, what, error)) from None

    def _fill(self, operation: _Operation, row: "list[object]", verbs: Mapping[str, int]) -> None:
        last = row[-1] if len(row) > 2 else None
        options = dict(last) if isinstance(last, Mapping) else {}
        fields = row[:-1] if isinstance(last, Mapping) else row
        if len(fields) not in (2, 3):
            raise ValueError("expected (verb, path), optionally followed by data and by a dict of options")
        operation.op = _options.any_choice(verbs, fields[0], "verb")
        if fields[0] == "ack":
            guard = _options.guard_structure(cast(Guard, fields[1]))
            path, operation.token = guard.lock, guard.token
            if isinstance(fields[1], ClaimBase):
                self.claims.append(fields[1])
        else:
            path = _options.any_text(fields[1], "path")
        operation.path = path
        self.names.append((str(fields[0]), path.decode("utf-8", "surrogateescape")))
        if len(fields) == 3:
            operation.data = data = _options.any_data(fields[2])
            operation.size = len(data or b"")
        if fields[0] == "list":
            page = {name: options.pop(name) for name in _PAGE_OPTIONS if name in options}
            operation.read = ctypes.pointer(_page_options_of(ReadOptions(), **page))
        if options:
            written = _write_options_of(**options)
            operation.write = ctypes.pointer(written)
            self.has_ephemeral |= written.kind == _options.EPHEMERAL

    def error(self, code: int, index: int, message: str) -> Error:
        verb, path = self.names[index]
        error = error_for(code, "transaction: operation %d of %s (%s %s)" % (index, self.what, verb, path), message)
        error.failed_index, error.failed_verb, error.failed_path = index, verb, path
        return error

    def result(self, index: int, result: Result, revision: int) -> OperationResult:
        verb, path = self.names[index]
        error = self.error(result.error, index, result.message) if result.error else None
        node = None if error or verb in ("check", "access", "ack") else _at(result.node, revision)
        return OperationResult(
            verb, path, error, node, result.previous and _at(result.previous, revision),
            [_at(child, revision) for child in result.children], result.more, result.deleted, result.acl,
            permission_names(result.permissions))


def _at(node: Node, revision: int) -> Node:
    return node if node.revision == revision else node._replace(revision=revision)


class _Plan:
    """A transaction, with what is needed to describe its outcome."""

    def __init__(self, then: Operations, when: When, otherwise: Operations, verbs: Mapping[str, int]) -> None:
        self.then, self.otherwise = _Branch(then, "then", verbs), _Branch(otherwise, "otherwise", verbs)
        conditions = _options.conditions(when, needs_path=True)
        self.structure = _Transaction(conditions, len(conditions), self.then.array, len(self.then.array),
                                      self.otherwise.array, len(self.otherwise.array))

    def set_in_doubt(self, is_in_doubt: bool) -> None:
        for claim in self.then.claims + self.otherwise.claims:
            claim._is_in_doubt = is_in_doubt

    def decode(self, record: Record) -> Outcome:
        whole = read_result(record)
        branch = self.then if whole.then_taken else self.otherwise
        self.set_in_doubt(False)
        for claim in branch.claims:
            claim._is_ended = True
        outcome = Outcome(whole.then_taken, [_at(part.node, whole.revision) for part in whole.results], whole.revision)
        outcome.results = [branch.result(index, part, whole.revision) for index, part in enumerate(whole.results)]
        outcome.staleness = staleness(whole.stale_ms)
        return outcome

    def explain(self, error: Error, record: Record) -> Error:
        if not record.has_payload:
            return error
        whole = read_result(record)
        branch = self.then if whole.then_taken else self.otherwise
        if not 0 <= whole.failed_index < len(branch.names):
            return error
        return branch.error(record.error, whole.failed_index, record.message)


def transact_request(client: ClientCore, then: Operations, when: When, otherwise: Operations,
                     options: WriteOptions) -> Request[Outcome]:
    plan = _Plan(then, when, otherwise, _TRANSACTION_VERBS)
    plan.set_in_doubt(True)
    if plan.then.has_ephemeral or plan.otherwise.has_ephemeral:
        client._owns_nodes = True
    return Request(_txn, (plan.structure, options), "transaction", plan.decode, plan.explain)


def read_transact_request(then: Operations, when: When, otherwise: Operations,
                          options: ReadOptions) -> Request[Outcome]:
    plan = _Plan(then, when, otherwise, _READ_ONLY_VERBS)
    return Request(_read_txn, (plan.structure, options), "transaction", plan.decode, plan.explain)


def get_many_request(paths: Iterable[Text], options: ReadOptions) -> Request["list[Optional[Node]]"]:
    plan = _Plan([("get", path) for path in _arguments.items(paths, "paths")], (), (), _READ_ONLY_VERBS)

    def node_of(index: int, part: Result, whole: Result) -> Optional[Node]:
        if part.error == NotFound.code:
            return None
        if part.error:
            raise error_for(part.error, plan.then.names[index][1], part.message)
        node = _at(part.node, whole.revision)
        if whole.stale_ms:
            node.staleness = staleness(whole.stale_ms)
        return node

    def decode(record: Record) -> "list[Optional[Node]]":
        whole = read_result(record)
        return [node_of(index, part, whole) for index, part in enumerate(whole.results)]

    return Request(_read_txn, (plan.structure, options), "transaction", decode, plan.explain)


class TransactionsMixin(BlockingBase):
    """The methods of Client for transactions."""

    def transact(self, then: Operations, when: When = (), otherwise: Operations = (), timeout: Optional[float] = None,
                 guard: Optional[Guard] = None) -> Outcome:
        """Atomically run THEN if all conditions in WHEN hold, and OTHERWISE if not.

            client.transact([("put", "/a", "1"), ("delete", "/b", {"recursive": True})], when={"/a": {"version": 3}})

        An operation is (verb, path), optionally followed by data and by a dict of options.  The verbs are create, set,
        put, delete, set_acl, get, stat, list (one page), get_acl, and check, which only tests its option "when".  The
        options are those of the method with that name, and for a write also "previous" and "stat".  WHEN is as for
        put(), with a path in each condition.

        ("ack", claim) acknowledges a queue's item, or raises Fenced, so that the other writes happen exactly once.

        If an operation fails, nothing is changed, and the exception names the operation."""
        return self._run_request(transact_request(self, then, when, otherwise, write_options(timeout, (), guard)))

    def read_transact(self, then: Operations, when: When = (), otherwise: Operations = (),
                      timeout: Optional[float] = None, *, consistency: str = "linearizable",
                      at_least: Optional[int] = None) -> Outcome:
        """Like transact(), but read-only, and as cheap as any read.  The verb access returns the user's permissions.

        An operation that fails has an `error` in the outcome's `results`, and the others still run."""
        options = read_options(consistency, timeout, at_least)
        return self._run_request(read_transact_request(then, when, otherwise, options))

    def get_many(self, paths: Iterable[Text], consistency: str = "linearizable", timeout: Optional[float] = None, *,
                 at_least: Optional[int] = None) -> "list[Optional[Node]]":
        """Return the nodes at up to 10,000 PATHS, all of one revision.  A missing node is None."""
        return self._run_request(get_many_request(paths, read_options(consistency, timeout, at_least)))
