"""Concurrent clients of Consul's API while members are killed; their history must be linearizable.

    consul_concurrent.py SEED USER NAME=ADDRESS...
"""
import base64
import collections
import http.client
import json
import math
import random
import sys
import time

from concurrent_clients import (CALLS_PER_GROUP, KEYS, PATIENCE_S, PhasedWorkload, check_corrupted_histories,
                                check_linearizable, command, create_clients, report)
from linearizability import Call, Entry, Step, check_the_checker, is_linearizable


class Unavailable(Exception):
    """The request was sent, and there is no definite response."""


class Client:
    def __init__(self, name, seed, members, tls):
        self.name, self.members, self.tls = name, members, tls
        self.random = random.Random(f"{seed}/{name}")
        self.connections = {}
        self.member = None
        self.serial = 0
        self.session = None
        self.prefix = None
        self.known = {}  # by key: the value last read, and its modify index
        self.index = 1  # the last X-Consul-Index

    def connect(self, names):
        """Choose a member that accepts a connection."""
        deadline = time.monotonic() + PATIENCE_S
        while (name := self.random.choice(names)) not in self.connections:
            connection = http.client.HTTPSConnection(self.members[name], context=self.tls, timeout=PATIENCE_S)
            try:
                connection.connect()
            except OSError:
                assert time.monotonic() < deadline, "no member accepts connections"
                continue
            self.connections[name] = connection
            break
        self.member = name

    def request(self, method, path, body=None):
        connection = self.connections[self.member]
        try:
            connection.request(method, "/v1/" + path, body)
            response = connection.getresponse()
            text = response.read()
        except (OSError, http.client.HTTPException) as error:
            self.connections.pop(self.member).close()
            raise Unavailable from error
        if response.status >= 500:
            raise Unavailable
        assert response.status in (200, 404, 409), (method, path, body, response.status, text)
        self.index = int(response.headers.get("X-Consul-Index", self.index))
        return response.status, json.loads(text or "null")

    def open_session(self):
        self.connect(list(self.members))
        body = json.dumps({"LockDelay": "0s", "Checks": [], "NodeChecks": []})
        self.session = self.request("PUT", "session/create", body)[1]["ID"]

    def observe(self, keys, items):
        """Return an Entry or None for each of KEYS, from the ITEMS of a response."""
        found = {item["Key"].removeprefix(self.prefix): item for item in items or ()}
        for key in keys:
            item = found.get(key)
            self.known[key] = (base64.b64decode(item["Value"]).decode(), item["ModifyIndex"]) if item else (None, 0)
        return tuple(Entry(self.known[key][0], found[key].get("Session") or None) if key in found else None
                     for key in keys)

    def read(self, steps, query):
        keys = [step.key for step in steps]
        path = self.prefix + (keys[0] + "?" if len(keys) == 1 else "?recurse&")
        return True, self.observe(keys, self.request("GET", f"kv/{path}{query}".rstrip("?&"))[1])

    def write(self, steps):
        (step,) = steps
        cas = f"?cas={self.known.get(step.key, (None, 0))[1]}"
        query = {"cas": cas, "delete-cas": cas, "lock": f"?acquire={step.session}",
                 "unlock": f"?release={step.session}"}.get(step.verb, "")
        method, body = ("DELETE", None) if step.verb.startswith("delete") else ("PUT", step.value)
        status, succeeded = self.request(method, f"kv/{self.prefix}{step.key}{query}", body)
        assert status == 200 and isinstance(succeeded, bool), (step, status, succeeded)
        return succeeded, ()

    def encode(self, step):
        if step.verb == "get":  # unlike get, this verb accepts a missing key
            return {"Verb": "get-tree", "Key": self.prefix + step.key}
        operation = {"Verb": step.verb, "Key": self.prefix + step.key}
        if step.verb.endswith("cas"):
            operation["Index"] = self.known.get(step.key, (None, 0))[1]
        if step.session:
            operation["Session"] = step.session
        if not step.verb.startswith("delete"):
            operation["Value"] = base64.b64encode(step.value.encode()).decode()
        return operation

    def transact(self, steps):
        status, response = self.request("PUT", "txn", json.dumps([{"KV": self.encode(step)} for step in steps]))
        assert status != 404, response
        if status == 409:
            return False, ()
        items = [result["KV"] for result in response["Results"] or () if result["KV"].get("Value")]
        return True, self.observe([step.key for step in steps if step.verb == "get"], items)

    def draw_write(self, key):
        verb = self.random.choice(("set", "cas", "cas", "lock", "lock", "unlock", "unlock", "delete", "delete-cas"))
        self.serial += 1
        return Step(verb, key, f"{self.name}-{self.serial}", self.known.get(key, (None, 0))[0],
                    self.session if verb.endswith("lock") else None)

    def draw(self):
        """Return the name, the steps and the sender of a random call."""
        first, second = self.random.sample(KEYS, 2)
        reads = (Step("get", first), Step("get", second))
        some_reads = reads[:self.random.randint(1, 2)]
        blocking = f"index={self.random.choice((1, self.index))}&wait=30ms"
        return self.random.choice((
            ("read", some_reads, lambda steps: self.read(steps, "")),
            ("blocking read", some_reads, lambda steps: self.read(steps, blocking)),
            ("read txn", reads, self.transact),
            ("write", (self.draw_write(first),), self.write),
            ("write", (self.draw_write(first),), self.write),
            ("write txn", (self.draw_write(first), self.draw_write(second)), self.transact),
            ("mixed txn", (self.draw_write(first), reads[1]), self.transact),
        ))

    def call(self, name, steps, send):
        began, note = time.monotonic(), f"{name} at {self.member}"
        try:
            succeeded, seen = send(steps)
        except Unavailable:
            return Call(steps, began, note=note)
        return Call(steps, began, time.monotonic(), succeeded, seen, note)

    def use_prefix(self, prefix):
        if prefix != self.prefix:
            self.prefix, self.known = prefix, {}


class Workload(PhasedWorkload):
    def __init__(self, clients):
        super().__init__(clients)
        self.histories = collections.defaultdict(list)  # by prefix
        self.started = 0

    def work(self, client, goal):
        deadline = time.monotonic() + PATIENCE_S
        while self.completed < goal:
            with self.changed:
                client.use_prefix(f"concurrent/{self.started // CALLS_PER_GROUP}/")
                self.started += 1
            client.connect(list(client.members))
            call = client.call(*client.draw())
            with self.changed:
                self.histories[client.prefix].append(call)
                self.completed += call.ended != math.inf
                self.changed.notify_all()
            if call.ended == math.inf:
                assert time.monotonic() < deadline, f"the ensemble does not recover: {call}"
                time.sleep(0.05)  # limits the calls with an unknown outcome, which make the search longer
            else:
                deadline = time.monotonic() + PATIENCE_S


def check_histories(histories, members):
    known = check_linearizable(histories)
    outcomes = {(step.verb, call.succeeded) for call in known for step in call.steps
                if call.succeeded or len(call.steps) == 1}
    for verb in ("cas", "delete-cas", "lock", "unlock"):
        assert {(verb, True), (verb, False)} <= outcomes, f"the workload lacks an outcome of {verb}"
    assert len({call.note for call in known}) == 6 * len(members), "a member has not served every kind of call"
    assert any(entry and entry.session for call in known for entry in call.seen), "no read has seen a lock"


def make_stale(calls):
    """Return CALLS with one read changed to a value that was overwritten before it began, or None."""
    reads = sorted((call for call in calls if call.seen and call.steps[0].verb == "get" and call.seen[0]),
                   key=lambda call: call.began)
    for key in KEYS:
        of_key = [call for call in reads if call.steps[0].key == key]
        for middle in of_key:
            old, late = of_key[0], of_key[-1]
            if old.ended < middle.began and middle.ended < late.began and old.seen[0].value != middle.seen[0].value:
                return [late._replace(seen=old.seen[:1] + late.seen[1:]) if call is late else call for call in calls]
    return None


def call_until_known(client, names, steps, send, calls):
    deadline = time.monotonic() + PATIENCE_S
    while True:
        client.connect(names)
        call = client.call("call", steps, send)
        if call.ended != math.inf:
            calls.append(call)
            return
        assert time.monotonic() < deadline, f"no response to {call}"
        time.sleep(0.05)


def check_stale_read_is_rejected(client):
    """Read with ?stale from a member that has missed a write and has no quorum."""
    behind = command("find follower")
    others = [name for name in client.members if name != behind]
    calls = []
    client.use_prefix("concurrent/stale/")
    command(f"kill {behind}")
    call_until_known(client, others, (Step("set", "a", "new"),), client.write, calls)
    call_until_known(client, others, (Step("get", "a"),), lambda steps: client.read(steps, ""), calls)
    assert is_linearizable(calls), calls
    for name in others:
        command(f"kill {name}")
    command(f"start {behind}")
    call_until_known(client, [behind], (Step("get", "a"),), lambda steps: client.read(steps, "stale"), calls)
    assert not is_linearizable(calls), calls
    report("a real ?stale read from a member that is behind is rejected")


def main():
    check_the_checker()
    clients = create_clients(Client, *sys.argv[1:])
    for client in clients:
        client.open_session()
    workload = Workload(clients)
    workload.run_with_kills()
    check_histories(workload.histories, clients[0].members)
    check_corrupted_histories(workload.histories.values(), make_stale)
    check_stale_read_is_rejected(clients[0])


if __name__ == "__main__":
    main()
