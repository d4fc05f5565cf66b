"""The arguments that decide which member a client uses, and what a client keeps when it moves."""
# test: suite=nightly

import concurrent.futures
import contextlib
import threading

import pytest
from harness import WAIT, until

import synod

ENSEMBLE = {"learners": 1}
CHILDREN = 4
CHILD_SIZE = 400_000  # a page has 1 MiB at most


def test_writer_moves_to_the_leader_only_if_it_may(ensemble, path):
    def has_moved():
        follower = ensemble.followers()[0]
        states = []
        with follower.client(moves="any", on_state=states.append) as free, follower.client(moves="off") as fixed:
            for _ in range(2000):
                free.put(path, "free")
                fixed.put(path, "fixed")
                if free.statistics().moves > 0:
                    break
            assert fixed.statistics().moves == 0
            statistics = free.statistics()
        return statistics.moves == 1 and statistics.member == ensemble.leader().endpoint and len(states) == 1

    until(has_moved)


@contextlib.contextmanager
def repeating(action):
    """Call ACTION in another thread until the block ends, and then raise its exception, if any."""
    stop = threading.Event()

    def repeat():
        while not stop.wait(0.02):
            action()

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        result = pool.submit(repeat)
        try:
            yield
        finally:
            stop.set()
            result.result()


@pytest.mark.parametrize("target", ["leader", "learner"])
def test_move_keeps_locks_leases_watches_and_listings(ensemble, name, path, target):
    """A writer moves from the learner to the leader, or a client moves from a voter to the learner in its site."""
    learner = ensemble.members[-1]
    credentials = ensemble.add_user(name, {path: "read,write,create,delete,lock,watch"})
    options = {"credentials": credentials, "moves": "any", "session_timeout": 3600, "timeout": WAIT}
    if target == "learner":
        learner.stop()
        learner.settings["site"] = "east"
        mover = ensemble["a"].client(site="east", **options)
    else:
        mover = learner.client(**options)
    other = ensemble.client(moves="off", session_timeout=3600, timeout=WAIT)
    for child in range(CHILDREN):
        start = other.put(f"{path}/large/{child}", bytes(CHILD_SIZE), parents=True)

    held, blocking = mover.lock(path + "/held"), other.lock(path + "/awaited")
    lease, session = mover.lease(3600), mover.session
    mover.put(path + "/leased", lease=lease)
    watch = mover.watch(path + "/large/0", start=start + 1, data=False)
    once = mover.watch_once(path + "/leased")
    revisions = []

    def change_first_and_last_page():
        writes = [("put", f"{path}/large/{child}", bytes(CHILD_SIZE)) for child in (0, CHILDREN - 1)]
        revisions.append(other.transact(writes).revision)

    def check_listing():
        nodes = mover.list(path + "/large")
        assert len(nodes) == CHILDREN and nodes[0].stat.version == nodes[-1].stat.version

    def has_moved():
        if target == "leader":  # concurrent writes reach a writer's rate even if each is slow
            list(pool.map(lambda _: mover.put(path + "/fenced", guard=held), range(200)))
        return mover.statistics().moves > 0

    with concurrent.futures.ThreadPoolExecutor(32) as pool:
        with blocking:
            waiter = pool.submit(mover.lock, path + "/awaited", wait=2 * WAIT)
            until(lambda: other.count(path + "/awaited") == 2)
            with repeating(change_first_and_last_page), repeating(check_listing):
                learner.start()
                until(has_moved)
            assert target == "leader" or mover.statistics().member == learner.endpoint
            assert not waiter.done() and once.wait(0) is None
        assert waiter.result().token > blocking.token

    change_first_and_last_page()
    check_listing()
    seen = []
    while len(seen) < len(revisions):
        seen += [change.revision for change in watch.next(WAIT).changes]
    assert seen == revisions
    assert held.held and mover.session == session
    mover.put(path + "/fenced", guard=held)
    lease.revoke()
    assert once.wait(WAIT).kind == "deleted"


def test_invalid_site_and_moves_are_refused():
    with pytest.raises(ValueError, match="off, named, any"):
        synod.Client(moves="never")
    with pytest.raises(synod.Error, match="invalid site 'far east'"):
        synod.Client(site="far east")
