"""Checks a history of key-value transactions for linearizability.

The search is that of Wing and Gong, with Lowe's cache of visited configurations. It uses only requests, responses and
their times, never the server's indexes. A call with an unknown outcome may take effect at any time after it began, or
never. All keys of a history are one object, so a transaction that is not atomic is a violation too.
"""
import math
from typing import NamedTuple, Optional


class Entry(NamedTuple):
    value: str
    session: Optional[str] = None


class Step(NamedTuple):
    """One operation of a transaction. Values are unique, so the `expected` value stands for a modify index."""
    verb: str  # get, set, cas, delete, delete-cas, lock or unlock
    key: str
    value: Optional[str] = None
    expected: Optional[str] = None  # None: the key is absent
    session: Optional[str] = None


class Call(NamedTuple):
    steps: tuple
    began: float
    ended: float = math.inf  # the default means that the outcome is unknown
    succeeded: bool = True
    seen: tuple = ()  # an Entry or None for each get
    note: str = ""


def permits(step, entry):
    value, holder = entry or (None, None)
    if step.verb == "cas":
        return value == step.expected
    if step.verb == "delete-cas":
        return value in (None, step.expected)
    if step.verb == "lock":
        return holder in (None, step.session)
    return step.verb != "unlock" or holder == step.session


def execute(state, steps):
    """Return the next state, whether the transaction succeeds, and what it reads."""
    keys, seen = dict(state), []
    for step in steps:
        entry = keys.get(step.key)
        if not permits(step, entry):
            return state, False, ()
        if step.verb == "get":
            seen.append(entry)
        elif step.verb.startswith("delete"):
            keys.pop(step.key, None)
        elif step.verb in ("lock", "unlock"):
            keys[step.key] = Entry(step.value, step.session if step.verb == "lock" else None)
        else:
            keys[step.key] = Entry(step.value, entry and entry.session)
    return frozenset(keys.items()), True, tuple(seen)


def is_linearizable(calls):
    """Return whether some order of CALLS respects their times and explains every known outcome."""
    start = (frozenset(range(len(calls))), frozenset())
    stack, visited = [start], {start}
    while stack:
        remaining, state = stack.pop()
        first_end = min((calls[i].ended for i in remaining), default=math.inf)
        if first_end == math.inf:
            return True
        for i in remaining:
            call = calls[i]
            if call.began > first_end:
                continue
            after, succeeded, seen = execute(state, call.steps)
            fits = after != state if call.ended == math.inf else (succeeded, seen) == (call.succeeded, call.seen)
            configuration = (remaining - {i}, after)
            if fits and configuration not in visited:
                visited.add(configuration)
                stack.append(configuration)
    return False


def check_the_checker():
    """Assert the verdicts on small histories, with one anomaly of each kind."""
    def put(value, began, ended=math.inf):
        return Call((Step("set", "a", value),), began, ended)

    def get(value, began, ended, session=None):
        return Call((Step("get", "a"),), began, ended, seen=(value and Entry(value, session),))

    def lock(session, began, ended):
        return Call((Step("lock", "a", session, session=session),), began, ended)

    both = Call((Step("set", "a", "1"), Step("set", "b", "1")), 0, 9)
    read_both = (Step("get", "a"), Step("get", "b"))
    refused = Call((Step("set", "a", "1"), Step("cas", "b", "1", "0")), 0, 1, succeeded=False)
    claims = [Call((Step("cas", "a", value),), 0, 1) for value in "12"]
    legal = {
        "concurrent read of the old value": [put("1", 0, 5), get(None, 1, 2), get("1", 3, 4)],
        "unknown write that takes effect late": [put("1", 0), put("2", 1, 2), get("2", 3, 4), get("1", 5, 6)],
        "unknown write that is lost": [put("1", 0), get(None, 1, 2)],
        "whole transaction": [both, Call(read_both, 1, 2, seen=(Entry("1"), Entry("1")))],
        "refused transaction": [refused, get(None, 2, 3)],
    }
    illegal = {
        "stale read": [put("1", 0, 1), put("2", 2, 3), get("1", 4, 5)],
        "read that goes back": [put("1", 0), get("1", 1, 2), get(None, 3, 4)],
        "read from the future": [get("1", 0, 1), put("1", 2)],
        "write applied twice": [put("1", 0), get("1", 1, 2), put("2", 3, 4), get("1", 5, 6)],
        "two winners of a cas": claims,
        "two holders": [lock("s", 0, 1), lock("t", 0, 1)],
        "value without its session": [lock("s", 0, 3), get("s", 1, 2)],
        "torn transaction": [both, Call(read_both, 1, 2, seen=(Entry("1"), None))],
        "refused transaction with an effect": [refused, get("1", 2, 3)],
    }
    for name, calls in (legal | illegal).items():
        assert is_linearizable(calls) == (name in legal), f"wrong verdict on: {name}"
