"""Lists the differences between two responses.  Only rules.py decides whether a difference is tolerated.

The two servers count differently, so indexes are compared by their order: if one index is below, equal to or above
another in Consul, the same must hold in Synod.
"""

import re
from typing import Any, NamedTuple

from server import Response, Server, objects
from steps import Step

ABSENT = "(absent)"
INDEX_FIELDS = ("CreateIndex", "ModifyIndex")
STALE_INDEX = re.compile(r"(.*current modify index) (\d+) != (\d+)")


class Difference(NamedTuple):
    step: Step
    field: str  # "status", "blocking", "header/NAME", "index/change", "index/body", or "body" and a path in it
    consul: Any
    synod: Any
    consul_response: Response
    synod_response: Response
    previous: Any  # Consul's and Synod's last responses for the same target, or None
    reference: Server  # Consul, for rules that depend on its current state

    def pair(self, field):
        """Return both values if this is a difference in FIELD."""
        return (self.consul, self.synod) if self.field == field else None

    @property
    def signature(self):
        """What two reports of the same cause have in common."""
        detail = ""
        if self.field in ("status", "blocking") or self.field.startswith("index/"):
            detail = f"{self.consul} {self.synod}"
        if self.field == "status" and self.consul >= 400 or self.field == "body":
            detail += " ".join(re.findall(r"[A-Za-z]+", str(self.consul_response.body))[:3])
        return self.step.method, self.step.route, re.sub(r"\[[^]]*\]", "[]", self.field), detail

    def __str__(self):
        text = f"{self.field}: Consul {self.consul!r:.300}, Synod {self.synod!r:.300}"
        if self.field == "status" or self.step.method == "DNS":
            text += f"\n  Consul: {self.consul_response.body!r:.300}\n  Synod:  {self.synod_response.body!r:.300}"
        return text


def identity(item):
    """Name an element of a list, so that a missing one is one difference."""
    if not isinstance(item, dict) or len(item) == 1:  # the results of a transaction have its order
        return None
    if "CheckID" in item:
        return f"{item.get('Node')} {item['CheckID']}"
    if isinstance(item.get("Service"), dict):
        return f"{item.get('Node', {}).get('Node')} {item['Service'].get('ID')}"
    if "ServiceID" in item:
        return f"{item.get('Node')} {item['ServiceID']}"
    if "Behavior" in item or "Service" in item:
        return item.get("ID")
    return item.get("Key", item.get("Node"))


def has_random_order(step, path):
    """Consul sorts sessions by their random IDs, and takes these other lists from hash maps."""
    return step.route in ("session/list", "session/node") and path == "body" or step.route == "agent/health/service"


def content(value):
    """Return VALUE without its indexes."""
    if isinstance(value, dict):
        return {name: content(part) for name, part in value.items() if name not in INDEX_FIELDS}
    return list(map(content, value)) if isinstance(value, list) else value


def relation(left, right):
    return "below" if left < right else "above" if left > right else "equal to"


class Comparison:
    """Compares the responses of one sequence."""

    def __init__(self, reference: Server):
        self._reference = reference
        self._pairs = {}  # scope: {(Consul's index, Synod's index): where it was first seen}
        self._responses = {}  # target: the last pair of responses with an X-Consul-Index
        self._objects_seen = {}  # (request path, path in the body): the last pair of objects
        self._number = 0

    def differences(self, step, consul, synod):
        self._number += 1
        context = consul, synod, self._responses.get(step.target), self._reference
        differences = [Difference(step, *found, *context) for found in self._compare(step, consul, synod)]
        if consul.index and synod.index:
            self._responses[step.target] = consul, synod
        return differences

    def _compare(self, step, consul, synod):
        if consul.status != synod.status:
            yield "status", consul.status, synod.status
            return
        yield from self._values(step, "header", consul.headers, synod.headers)
        yield from self._values(step, "body", consul.body, synod.body)
        if consul.blocking != synod.blocking:
            yield "blocking", consul.blocking, synod.blocking
        if (consul.index is None) != (synod.index is None) or synod.index == 0:
            yield "header/X-Consul-Index", consul.index, synod.index
        elif consul.index is not None:
            yield from self._header_index(step, consul, synod)

    def _header_index(self, step, consul, synod):
        if previous := self._responses.get(step.target):
            changes = relation(consul.index, previous[0].index), relation(synod.index, previous[1].index)
            if changes[0] != changes[1]:
                yield "index/change", *(change + " the last" for change in changes)
        newest = [max((entry.get("ModifyIndex", 0) for entry in objects(side.body)), default=0)
                  for side in (consul, synod)]
        if all(newest):
            relations = relation(consul.index, newest[0]), relation(synod.index, newest[1])
            if relations[0] != relations[1]:
                yield "index/body", *(found + " the newest ModifyIndex" for found in relations)

    def _values(self, step, path, consul, synod):
        if isinstance(consul, dict) and isinstance(synod, dict):
            yield from self._objects(step, path, consul, synod)
        elif isinstance(consul, list) and isinstance(synod, list):
            yield from self._lists(step, path, consul, synod)
        elif path.endswith("/What") and all(STALE_INDEX.fullmatch(str(text)) for text in (consul, synod)):
            yield from self._stale_index(path, STALE_INDEX.fullmatch(consul), STALE_INDEX.fullmatch(synod))
        elif consul != synod or type(consul) is not type(synod):
            yield path, consul, synod

    def _stale_index(self, path, consul, synod):
        if consul[1] != synod[1]:
            yield path, consul[0], synod[0]
        for group in (2, 3):
            yield from self._index("keys", path, (int(consul[group]), int(synod[group])))

    def _unmarked_change(self, scope, path, consul, synod):
        """If an object has changed and Consul's ModifyIndex says so, Synod's must too."""
        before = self._objects_seen.get(scope)
        self._objects_seen[scope] = consul, synod
        if before and content(synod) != content(before[1]) and consul["ModifyIndex"] > before[0]["ModifyIndex"] and \
                synod["ModifyIndex"] <= before[1]["ModifyIndex"]:
            yield path + "/(change)", "a higher ModifyIndex", "no higher ModifyIndex"

    def _objects(self, step, path, consul, synod):
        if "ModifyIndex" in consul and "ModifyIndex" in synod and step.method == "GET":
            yield from self._unmarked_change((step.path, path), path, consul, synod)
        for name in {**consul, **synod}:
            values = consul.get(name, ABSENT), synod.get(name, ABSENT)
            is_map = step.route in ("agent/services", "agent/checks", "catalog/services") and path == "body" or \
                path.endswith("/Services")
            below = f"{path}[{name}]" if is_map else f"{path}/{name}"
            if name in INDEX_FIELDS and all(isinstance(value, int) and value > 0 for value in values):
                # Consul needs several writes for one registration, so only an object's own indexes are comparable.
                scope = "keys" if "Key" in consul else "sessions" if "Behavior" in consul else (step.path, path)
                yield from self._index(scope, below, values)
            else:
                yield from self._values(step, below, *values)

    def _index(self, scope, path, pair):
        known = self._pairs.setdefault(scope, {})
        if pair in known:
            return
        for other, where in known.items():
            relations = relation(pair[0], other[0]), relation(pair[1], other[1])
            if relations[0] != relations[1]:
                yield path, *(f"{found} {where}" for found in relations)
                return
        known[pair] = f"{path} of response {self._number}"

    def _lists(self, step, path, consul, synod):
        names = [[identity(item) for item in side] for side in (consul, synod)]
        if all(None not in side and len(set(side)) == len(side) for side in names):
            left, right = dict(zip(names[0], consul)), dict(zip(names[1], synod))
            for name in {**left, **right}:
                yield from self._values(step, f"{path}[{name}]", left.get(name, ABSENT), right.get(name, ABSENT))
            orders = [name for name in left if name in right], [name for name in right if name in left]
            if orders[0] != orders[1] and not has_random_order(step, path):
                yield path + "/(order)", *orders
        elif len(consul) == len(synod) and all(isinstance(item, dict) for item in consul + synod):
            for position, pair in enumerate(zip(consul, synod)):
                yield from self._values(step, f"{path}[{position}]", *pair)
        elif consul != synod:
            yield path, consul, synod
