"""One of everything that client/python/synod covers, for tests/system/python/python.sh."""

import _thread
import logging
import os
import signal
import threading

import synod

lines = []
handler = logging.Handler()
handler.emit = lambda record: lines.append(record.getMessage())
synod_log = logging.getLogger("synod")
synod_log.addHandler(handler)
synod_log.setLevel(logging.INFO)


def raises(error, function, *arguments, **options):
    try:
        function(*arguments, **options)
    except error as raised:
        return raised
    raise AssertionError("%s was not raised" % error.__name__)


def nodes(client):
    revision = client.put("/tree/ä", "ö", parents=True)
    node = client.get("/tree/ä")
    assert (node.path, node.data, node.revision, node.stat.version) == ("/tree/ä", "ö".encode(), revision, 0)
    assert client.stat("/tree").data is None
    client.put("/tree/empty", b"")
    client.put("/tree/none")
    assert [(node.path, node.data) for node in client.list("/tree")] == [
        ("empty", b""), ("none", None), ("ä", "ö".encode())]
    error = raises(synod.NotFound, client.get, "/nothing")
    assert isinstance(error, synod.Error) and error.name == "NOT_FOUND" and "/nothing" in str(error) and error.hint
    raises(synod.Conflict, client.set, "/tree/ä", "x", when={"version": 7})
    client.set("/tree/ä", "x", when={"version": 0, "data": "ö"})
    assert client.create("/tree/job-", sequential=True) == "/tree/job-0000000003"

    outcome = client.transact([("put", "/tree/a", "1"), ("get", "/tree/a")], when=[("/tree/a", "exists", False)])
    assert outcome.held and outcome.nodes[1].data == b"1"
    outcome = client.transact([("put", "/tree/a", "1")], when=[("/tree/a", "exists", False)],
                              otherwise=[("delete", "/tree/a")])
    assert not outcome.held and not client.exists("/tree/a")
    assert client.delete("/tree", recursive=True) == 5
    client.put("/zero", b"a\0b")
    assert client.get("/zero").data == b"a\0b"
    raises(ValueError, client.get, "/zero\0byte")
    raises(ValueError, client.put, "/zero", kind="eternal")
    assert "not int" in str(raises(TypeError, client.put, "/zero", 5))


def refusals(client):
    """Each says what is wrong."""
    for error, words, function, *arguments in (
            (synod.BadArgument, "1 to 65535", synod.Client, "localhost:74000"),
            (synod.BadPath, "not absolute", client.lock, "no-slash"),
            (synod.BadPath, "not absolute", client.lead, "no-slash"),
            (synod.BadPath, "not absolute", client.watch, "no-slash"),
            (synod.BadArgument, "port", client.register, "web", "10.0.0.1", 99999),
            (synod.BadArgument, "address", client.register, "web", None, 80)):
        assert words in str(raises(error, function, *arguments)), (function, arguments)
    with client.lock("/refusals"), synod.Client() as other:
        other.get("/")  # it is in touch with the ensemble before it waits
        assert "held by another session" in str(raises(synod.Timeout, other.lock, "/refusals", wait=1))
    assert "fewer than 2" in str(raises(synod.Timeout, client.resolver("nobody").wait, 2, 0.1))


def watches(client):
    with client.watch("/watched", initial=True) as watch:
        assert watch.next().kind == "state"
        assert watch.next(0.01) is None
        client.put("/watched", "1")
        event = watch.next()
        assert [(change.kind, change.data) for change in event.changes] == [("created", b"1")]
    raises(synod.Closed, watch.next)


def interrupted(function, *arguments):
    """As Ctrl-C does while the main thread waits."""
    threading.Timer(0.2, _thread.interrupt_main).start()
    function(*arguments)


def recipes(client, other):
    lost = []
    with client.lock("/lock", value="me", on_lost=lost.append) as lock:
        assert lock.token and 0 < lock.remaining <= 10
        client.put("/fenced", "1", guard=lock)
        raises(synod.Held, other.lock, "/lock", try_only=True)
        raises(synod.Timeout, other.lock, "/lock", wait=0.1)
        raises(KeyboardInterrupt, interrupted, other.lock, "/lock")
        guard = (lock.path, lock.token)
    raises(synod.Fenced, client.put, "/fenced", "2", guard=guard)
    assert not lost
    with other.lock("/lock", on_lost=lost.append) as lock:
        client.delete("/lock", recursive=True)
        while not lost:
            threading.Event().wait(0.01)
        raises(synod.NotHeld, lock.__exit__, None, None, None)
    with client.lead("/leader", "me") as leadership:
        assert other.leader("/leader") == b"me"
        leadership.proclaim("still me")
        assert other.leader("/leader") == b"still me"
    raises(synod.NotFound, other.leader, "/leader")
    with client.lease(5) as lease:
        client.put("/leased", lease=lease)
        assert client.stat("/leased").stat.owner == lease.id
    assert not client.exists("/leased")


def discovery(client):
    with client.resolver("web") as resolver:
        raises(synod.NotFound, resolver.pick)
        with client.register("web", "10.0.0.7", 8080, tags=["blue"], metadata={"team": "x"}) as registration:
            resolver.wait()
            with resolver.pick() as instance:
                assert (instance.address, instance.port, instance.id) == ("10.0.0.7", 8080, registration.id)
            assert resolver.instances()[0].metadata == {"team": "x"}


class Alarm(Exception):
    pass


def alarm(*_):
    raise Alarm


def alarmed(function, *arguments):
    signal.setitimer(signal.ITIMER_REAL, 0.05)
    function(*arguments)


def signals(client):
    """Nobody listens where `away` asks, and it would wait for an hour."""
    before = signal.signal(signal.SIGALRM, alarm)
    with synod.Client("127.0.0.1:9", timeout=3600) as away, away.resolver("web") as resolver:
        for function, *arguments in (
                (away.get, "/a"), (away.stat, "/a"), (away.list, "/"), (away.put, "/a", "1"), (away.delete, "/a"),
                (away.transact, [("put", "/a", "1")]), (away.lock, "/a"), (away.lead, "/a"), (away.leader, "/a"),
                (away.lease, 5), (away.register, "web", "10.0.0.7", 8080), (resolver.wait, 1, 3600),
                (away.watch("/a").next,)):
            raises(Alarm, alarmed, function, *arguments)
        raises(synod.Timeout, away.get, "/a", timeout=0.3)

    # Others disturb nothing, and their handlers may call the library.
    beats = []
    signal.signal(signal.SIGALRM, lambda *_: beats.append(client.get("/zero").revision))
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    written = []
    while len(beats) < 5:
        written.append(client.put("/zero", "1"))
    signal.setitimer(signal.ITIMER_REAL, 0)
    signal.signal(signal.SIGALRM, before)
    assert written == sorted(set(written)) and client.get("/zero").revision >= written[-1]


states = []
with synod.Client(on_state=states.append) as client, synod.Client() as other:
    nodes(client)
    refusals(client)
    watches(client)
    recipes(client, other)
    discovery(client)
    signals(client)
    assert client.session and client.session != other.session
    kept = client.watch("/")
raises(synod.Closed, client.get, "/")
raises(synod.Closed, kept.next)
raises(synod.BadArgument, synod.Client, "no port:no port")
credentials = os.environ.get("SYNOD_CREDENTIALS", "")
for error, words, login in ((synod.BadConfig, "a password is set without a user", {"password": "correct horse"}),
                            (synod.Io, "/nowhere: No such file", {})):
    try:
        synod.Client(**login)
        raise AssertionError(words)
    except error as refused:
        assert words in str(refused), refused
    os.environ["SYNOD_CREDENTIALS"] = "/nowhere"
os.environ["SYNOD_CREDENTIALS"] = credentials
assert states[0].state == "connected"
assert any(line.startswith("connected to ") for line in lines), lines

forgotten = synod.Client()  # closed at the end of the program
forgotten.put("/forgotten", kind="ephemeral")
