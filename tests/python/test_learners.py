"""Caches, candidates, registrations and resolvers that connect through a learner, with TLS and access control."""
# test: suite=nightly

import queue

import pytest
from harness import WAIT, until

ENSEMBLE = {"learners": 1}
ADDRESS, PORT = "10.0.0.7", 8080


@pytest.fixture
def learner(ensemble):
    return next(member for member in ensemble.members if member.is_learner)


@pytest.fixture
def connect(ensemble, learner, name, path):
    """Return a function that opens a client of an ordinary user.  Its session outlasts the learner's restart."""
    permissions = "read,write,create,delete,lock,watch"
    credentials = ensemble.add_user(name, {path: permissions, "/services": permissions})
    return lambda: learner.client(credentials=credentials, session_timeout=3600, timeout=WAIT)


@pytest.fixture
def client(ensemble):
    return ensemble.client(session_timeout=3600, timeout=WAIT)


def values(cache, path):
    return {node.name: node.data for node in cache.list(path)}


def test_cache_catches_up_after_a_restart_and_a_failover(ensemble, learner, client, connect, path):
    for child in "abc":
        client.put(f"{path}/{child}", "old", parents=True)
    statuses = []
    cache = connect().cache(path, wait=WAIT, on_status=statuses.append)
    assert values(cache, path) == {"a": b"old", "b": b"old", "c": b"old"}
    learner.kill()
    until(lambda: any(status.is_stale for status in statuses))  # only briefly, because the client moves to a voter
    revision = client.transact([("put", path + "/a", "new"), ("delete", path + "/b")]).revision
    learner.start()
    cache.wait(revision, WAIT)
    assert values(cache, path) == {"a": b"new", "c": b"old"}
    ensemble.leader().kill()
    cache.wait(client.put(path + "/d", "new"), WAIT)
    assert values(cache, path) == {"a": b"new", "c": b"old", "d": b"new"}
    until(lambda: not cache.status.is_stale)


def test_candidates_take_turns_across_a_restart_and_a_failover(ensemble, learner, client, connect, path):
    client.put(path, "")
    terms = queue.Queue()
    clients = {value: connect() for value in "ab"}
    for value, owner in clients.items():
        owner.candidate(path + "/leader", value, delay=0, on_elected=lambda term, by=value: terms.put((by, term)))
    first, term = terms.get(timeout=WAIT)
    first_token = term.token
    until(lambda: len(client.names(path + "/leader")) == 2)
    learner.restart()
    ensemble.leader().kill()
    term.resign()
    second, term = terms.get(timeout=WAIT)
    assert second != first and term.token > first_token and client.leader(path + "/leader") == second.encode()
    until(lambda: len(client.names(path + "/leader")) == 2)
    ensemble.expire_session(clients[second])
    assert terms.get(timeout=WAIT)[0] == first


def test_shared_instance_stays_until_its_last_process_ends(ensemble, learner, client, connect, name):
    workers = [connect().register(name, ADDRESS, PORT) for _ in range(3)]
    resolver = connect().resolver(name)
    for disturb in (learner.restart, lambda: ensemble.leader().kill()):
        disturb()
        until(lambda: sorted(worker.status for worker in workers) == ["registered"] + ["standby"] * (len(workers) - 1))
        owner = until(lambda: next((worker for worker in workers if worker.status == "registered"), None))
        workers.remove(owner)
        owner.close()
        until(lambda: "registered" in [worker.status for worker in workers])
        until(lambda: [instance.health for instance in resolver.instances()] == ["passing"])
    workers[0].close()
    until(lambda: not resolver.instances())


def test_resolvers_without_a_session_report_the_loss_and_return_of_the_quorum(ensemble, learner, connect, name):
    client, stale = connect(), {}
    services = [name + "-a", name + "-b"]
    client.put(f"/services/{services[0]}", "", parents=True)
    ensemble.expire_session(client)  # such a client reports no further state changes

    def open_resolver(service):
        return client.resolver(service, on_change=lambda resolver: stale.update({service: resolver.status().is_stale}))

    with open_resolver(services[0]), open_resolver(services[1]):
        until(lambda: stale == dict.fromkeys(services, False))
        voters = [member for member in ensemble.members if member is not learner]
        for member in voters:
            member.kill()
        until(lambda: stale == dict.fromkeys(services, True))
        for member in voters:
            member.start()
        until(lambda: stale == dict.fromkeys(services, False))
