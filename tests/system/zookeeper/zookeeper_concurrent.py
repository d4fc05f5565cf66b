"""Concurrent ZooKeeper clients while members are killed.

    zookeeper_concurrent.py SEED USER NAME=ADDRESS...

Writes and sync-then-read must be linearizable. A pipeline must execute in order, and a lost connection may cut off only
its end. A one-shot watch must fire exactly once, before any response that shows the change, also across reconnections.
A recursive watch must report creations in order and without gaps.
"""
import collections
import random
import sys
import time

import wire
from concurrent_clients import (CALLS_PER_GROUP, CALLS_PER_PHASE, CLIENTS, KEYS, PATIENCE_S, VICTIMS, PhasedWorkload,
                                check_corrupted_histories, check_linearizable, create_clients, report)
from linearizability import Call, Entry, Step, check_the_checker

GROUPS = 2 * len(VICTIMS) * (CALLS_PER_PHASE + CLIENTS) // CALLS_PER_GROUP + 1
SESSION_TIMEOUT_MS = 600000

ROOT = "/concurrent"
ORDER = f"{ROOT}/order"
QUEUE = f"{ORDER}/queue"
INITIAL = "initial"


class Violation(Exception):
    """The server has broken a guarantee."""


def require(condition, text):
    if not condition:
        raise Violation(text)


class Watches:
    """What one session knows from its watches. A version is that of the data, or for QUEUE that of the children."""

    def __init__(self):
        self.armed = {}  # by path: the version at which its one-shot watch was set
        self.fired = {}  # the same, for watches that have fired
        self.last_created = None  # the number in the last recursive event of this connection

    def on_event(self, event):
        if event.type == wire.CREATED and event.path in (ORDER, QUEUE):
            return  # the recursive watch may be older than the test's nodes
        if event.type == wire.CREATED:
            number = sequence_number(event.path)
            require(self.last_created in (None, number - 1), f"{event} follows number {self.last_created}")
            self.last_created = number
            return
        require(event.type == (wire.CHILDREN_CHANGED if event.path == QUEUE else wire.DATA_CHANGED), f"wrong {event}")
        require(event.path in self.armed, f"{event} has no watch")
        self.fired[event.path] = self.armed.pop(event.path)

    def on_version(self, path, version, is_watching=False):
        """A response shows PATH at VERSION."""
        require(self.armed.get(path, version) == version, f"{path} has changed to version {version} without an event")
        require(self.fired.pop(path, -1) < version, f"{path} had an event, but is still at version {version}")
        if is_watching:
            self.armed[path] = version

    def on_created(self, path):
        number = sequence_number(path)
        require(self.last_created is not None and self.last_created >= number, f"{path} was created without an event")
        require(QUEUE not in self.armed, f"{path} was created without an event of its parent")

    def restore_request(self, zxid):
        self.last_created = None
        return wire.set_watches(zxid, data=[path for path in self.armed if path != QUEUE],
                                child=[path for path in self.armed if path == QUEUE], recursive=[ORDER])


class Counter:
    """A node that only one session writes. Its data is the number of writes so far."""

    def __init__(self, path):
        self.path = path
        self.acknowledged = self.sent = 0

    def on_read(self, data, version):
        require(int(data) == version, f"write {data} of {self.path} was executed as number {version}")
        require(self.acknowledged <= version <= self.sent,
                f"{self.path} is at {version} instead of {self.acknowledged} to {self.sent}")
        self.acknowledged = self.sent = version

    def on_pair(self, number, written_version, data, version):
        """Write NUMBER and the read behind it have responded."""
        require((written_version, int(data), version) == (number,) * 3,
                f"write {number} of {self.path} made version {written_version}, and the next read saw {data}")
        self.acknowledged = number


def sequence_number(path):
    return int(path[-10:])


class Client:
    def __init__(self, name, seed, members, tls):
        self.name, self.members, self.tls = name, members, tls
        self.random = random.Random(f"{seed}/{name}")
        self.connection = self.member = None
        self.is_connected = False
        self.watches = Watches()
        self.counter = Counter(f"{ROOT}/{name}")
        self.known = {}  # by path: the value last read, and its version
        self.serial = 0
        self.counts = collections.Counter()

    def connect(self):
        """Resume the session at any member, and restore the watches."""
        deadline = time.monotonic() + PATIENCE_S
        while not self.is_connected:
            self.member = self.random.choice(list(self.members))
            try:
                self.connection = wire.Client(self.members[self.member], SESSION_TIMEOUT_MS, self.connection, self.tls)
                self.connection.send(self.watches.restore_request(self.connection.zxid))
                armed = len(self.watches.armed)
                self.receive()
                self.counts["watches fired on restore"] += armed - len(self.watches.armed)
                self.counts["connections"] += 1
                self.is_connected = True
            except OSError as error:
                assert time.monotonic() < deadline, f"{self.name} cannot connect: {error!r}"
                self.disconnect()
                time.sleep(0.05)

    def disconnect(self):
        self.is_connected = False
        if self.connection:
            self.connection.disconnect()
            for event in self.connection.take_events():
                self.watches.on_event(event)

    def receive(self, *errors):
        zxid = self.connection.zxid
        response = self.connection.receive()
        require(response.error in (wire.OK, *errors), f"unexpected {response}")
        require(response.zxid >= zxid, f"zxid {response.zxid} follows {zxid}")
        for event in response.events:
            self.watches.on_event(event)
        self.counts["events"] += len(response.events)
        return response

    def until_done(self, action):
        deadline = time.monotonic() + PATIENCE_S
        while True:
            self.connect()
            try:
                return action()
            except wire.Closed:
                assert time.monotonic() < deadline, "every connection is closed"
                self.disconnect()

    def read(self, paths, is_watching=False):
        """Sync, and read one path with getData or several with multiRead. Return their values."""
        requests = [wire.get_data(path, is_watching) for path in paths]
        self.connection.send(wire.sync(), requests[0] if len(paths) == 1 else wire.multi_read(*requests))
        self.receive()
        body = self.receive().body
        for path, (data, stat) in zip(paths, [body] if len(paths) == 1 else [result[2] for result in body]):
            self.watches.on_version(path, stat.version, is_watching)
            self.known[path] = (data.decode(), stat.version)
        return tuple(Entry(self.known[path][0]) for path in paths)

    def write(self, steps):
        """Return whether the write succeeds."""
        requests = [wire.set_data(step.key, step.value, self.known[step.key][1] if step.verb == "cas" else -1)
                    for step in steps]
        self.connection.send(requests[0] if len(steps) == 1 else wire.multi(*requests))
        response = self.receive(wire.BAD_VERSION)
        if response.error or (len(steps) > 1 and response.body[0][0] == -1):
            return False
        for step, stat in zip(steps, [response.body] if len(steps) == 1 else [result[2] for result in response.body]):
            self.watches.on_version(step.key, stat.version)
        return True

    def draw_write(self, path):
        self.serial += 1
        expected, _ = self.known.setdefault(path, (INITIAL, 0))
        return Step(self.random.choice(("set", "cas")), path, f"{self.name}.{self.serial}", expected)

    def call_keys(self, group, calls):
        paths = [f"{ROOT}/{group}{key}" for key in self.random.sample(KEYS, self.random.choice((1, 1, 2)))]
        began = time.monotonic()
        if self.random.random() < 0.5:
            seen = self.read(paths, is_watching=len(paths) == 1)
            calls.append(Call(tuple(Step("get", path) for path in paths), began, time.monotonic(), seen=seen))
            return
        call = Call(tuple(map(self.draw_write, paths)), began)
        try:
            succeeded = self.write(call.steps)
            call = call._replace(ended=time.monotonic(), succeeded=succeeded)
        finally:
            calls.append(call)

    def call_pipeline(self):
        counter = self.counter
        self.connection.send(wire.get_data(counter.path))
        data, stat = self.receive().body
        counter.on_read(data, stat.version)
        numbers = range(counter.sent + 1, counter.sent + self.random.randint(2, 12))
        counter.sent = numbers[-1]
        self.connection.send(*(request for number in numbers
                               for request in (wire.set_data(counter.path, str(number)), wire.get_data(counter.path))))
        for number in numbers:
            written = self.receive().body
            data, stat = self.receive().body
            counter.on_pair(number, written.version, data, stat.version)
            if self.random.random() < 0.02:
                raise wire.Closed("abandoned, so that the next connection must fence the rest")
        self.counts["pipelines"] += 1

    def call_queue(self):
        if self.random.random() < 0.5:
            self.connection.send(wire.create(f"{QUEUE}/", mode=wire.SEQUENTIAL))
            self.watches.on_created(self.receive().body)
        else:
            self.read_queue()

    def read_queue(self):
        self.connection.send(wire.sync(), wire.get_children2(QUEUE, watch=True))
        self.receive()
        names, stat = self.receive().body
        self.watches.on_version(QUEUE, stat.cversion, is_watching=True)
        require(self.watches.last_created in (None, len(names) - 1), "the listing and the recursive watch differ")

    def call(self, group, calls):
        """Return whether the call has completed."""
        self.connect()
        draw = self.random.random()
        try:
            if draw < 0.7:
                self.call_keys(group, calls)
            elif draw < 0.85:
                self.call_pipeline()
            else:
                self.call_queue()
        except wire.Closed:
            self.disconnect()
            return False
        return True

    def check_remaining_watches(self):
        for path in list(self.watches.armed):
            self.until_done(self.read_queue if path == QUEUE else lambda path=path: self.read([path]))


class Workload(PhasedWorkload):
    def __init__(self, clients):
        super().__init__(clients)
        self.histories = [[Call(tuple(Step("set", f"{ROOT}/{group}{key}", INITIAL) for key in KEYS), -2, -1)]
                          for group in range(GROUPS)]

    def work(self, client, goal):
        deadline = time.monotonic() + PATIENCE_S
        while (completed := self.completed) < goal:
            group = completed // CALLS_PER_GROUP
            if not client.call(group, self.histories[group]):
                assert time.monotonic() < deadline, "the ensemble does not recover"
                continue
            deadline = time.monotonic() + PATIENCE_S
            with self.changed:
                self.completed += 1
                self.changed.notify_all()


def create_nodes(clients):
    nodes = [(ROOT, ""), (ORDER, ""), (QUEUE, "")] + [(client.counter.path, "0") for client in clients]
    nodes += [(f"{ROOT}/{group}{key}", INITIAL) for group in range(GROUPS) for key in KEYS]
    client = clients[0]

    def create():
        response = client.connection.call(wire.multi(*(wire.create(path, data) for path, data in nodes)))
        assert response.body[0][1] in (wire.OK, wire.NODE_EXISTS), response

    client.until_done(create)


def check_histories(histories):
    known = check_linearizable(dict(enumerate(histories)))
    outcomes = {(call.steps[0].verb, len(call.steps), call.succeeded) for call in known}
    assert {("cas", size, succeeded) for size in (1, 2) for succeeded in (True, False)} <= outcomes, outcomes


def make_stale(calls):
    """Return CALLS with a read that returns the initial value after a completed write, or None."""
    for late in reversed(calls):
        if late.seen and any(call.succeeded and call.ended < late.began and call.steps[0].verb != "get"
                             and call.steps[0].key == late.steps[0].key for call in calls[1:]):
            return [late._replace(seen=(Entry(INITIAL),) + late.seen[1:]) if call is late else call for call in calls]
    return None


def assert_violation(text, action):
    try:
        action()
    except Violation as violation:
        assert text in str(violation), violation
    else:
        raise AssertionError(f"the checker has missed: {text}")


def check_corrupted_observations(histories):
    check_corrupted_histories(histories, make_stale)
    watches = Watches()
    watches.on_event(wire.Event(wire.CREATED, f"{QUEUE}/0000000001"))
    assert_violation("follows", lambda: watches.on_event(wire.Event(wire.CREATED, f"{QUEUE}/0000000003")))
    assert_violation("without an event", lambda: watches.on_created(f"{QUEUE}/0000000002"))
    assert_violation("no watch", lambda: watches.on_event(wire.Event(wire.DATA_CHANGED, "/a")))
    assert_violation("next read", lambda: Counter("/a").on_pair(1, 1, b"2", 2))
    assert_violation("executed as", lambda: Counter("/a").on_read(b"2", 1))
    report("wrong orders are rejected")


def check_lost_watch_is_detected(reader, writer):
    """A change during a disconnection passes the check if the watch is restored, and fails it otherwise."""
    path = f"{ROOT}/0a"

    def miss_a_change():
        reader.until_done(lambda: reader.read([path], is_watching=True))
        reader.disconnect()
        writer.until_done(lambda: writer.write((Step("set", path, "missed"),)))
        reader.until_done(lambda: reader.read([path]))

    miss_a_change()
    reader.watches.restore_request = lambda zxid: wire.set_watches(zxid)
    assert_violation("without an event", miss_a_change)
    report("a watch that is not restored is detected as lost")


def main():
    check_the_checker()
    clients = create_clients(Client, *sys.argv[1:])
    create_nodes(clients)
    for client in clients:
        client.until_done(client.read_queue)
    workload = Workload(clients)
    workload.run_with_kills()
    for client in clients:
        client.check_remaining_watches()
    check_histories(workload.histories)
    counts = sum((client.counts for client in clients), collections.Counter())
    report(", ".join(f"{count} {name}" for name, count in sorted(counts.items())))
    check_corrupted_observations(workload.histories)
    check_lost_watch_is_detected(*clients[:2])


if __name__ == "__main__":
    main()
