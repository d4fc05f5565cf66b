"""The locks of a session share one watch, and each still learns of its own grant and loss."""

import contextlib
from typing import ContextManager, Iterator

import pytest

import synod
from cluster import Cluster
from frame_relay import FrameRelay, frame
from harness import STEADY
from program import Program, until
from protocol import Call, Failure, Remote, fails
from steps import await_contenders, contenders, owner_of

HISTORY = 1000
ENSEMBLE = {"is_hidden": True, "settings": {**STEADY, "history_changes": HISTORY}}


class Locker:
    """A client behind a relay, whose user may only lock, below the folders "a" and "b" of the program's path."""

    def __init__(self, program: Program, ensemble: Cluster) -> None:
        self._program, self._ensemble = program, ensemble
        ensemble.cert("issue", program.name)
        for folder in "ab":
            ensemble.admin.put(self.path(folder), parents=True)
            ensemble.run("access", "grant", program.name, "lock", self.path(folder))
        self.relay = program.cleanup.enter_context(FrameRelay(ensemble, program.name))
        self.client = program.connect(endpoints=self.relay.address)
        self.hold("a/first").close()  # the session's watch is running now

    def path(self, name: str) -> str:
        return f"{self._program.path}/{name}"

    def hold(self, name: str) -> Remote:
        return self.client.lock(path=self.path(name))

    def queue(self, name: str) -> tuple[synod.Lock, Call]:
        """Return the runner's lock, and the client's call that waits for it."""
        holder = self._ensemble.admin.lock(self.path(name))
        self._program.cleanup.callback(holder.close)
        waiter = self.client.start("lock", path=self.path(name))
        await_contenders(self._ensemble, self.path(name), 2)
        return holder, waiter

    def delete(self, name: str) -> None:
        self._ensemble.admin.delete(contenders(self._ensemble, self.path(name))[0])

    def being(self, condition: str) -> ContextManager[None]:
        return {"connected": contextlib.nullcontext, "disconnected": self.relay.down,
                "behind the history": self._behind_history}[condition]()

    @contextlib.contextmanager
    def _behind_history(self) -> Iterator[None]:
        with self.relay.down():
            yield
            self._program.together(lambda: compact(self._ensemble))


def compact(ensemble: Cluster) -> None:
    """Write until no member has the earlier changes."""
    revision = ensemble.admin.put("/app/filler")

    def is_compacted(client: synod.Client) -> bool:
        client.transact([("put", f"/app/filler/{number}", "") for number in range(HISTORY)])
        with client.watch("/app/filler", start=revision) as watch:
            return watch.next().compacted
    for member in ensemble.members:
        with member.client() as client:
            until(lambda: is_compacted(client), "the history is compacted")


def await_loss(lock: Remote) -> None:
    lock.wait()
    lock.has(active=False, ended=True)


@pytest.mark.parametrize("condition", ["connected", "disconnected", "behind the history"])
def test_each_lock_gets_its_own_grant_and_loss(program: Program, ensemble: Cluster, condition: str) -> None:
    locker = Locker(program, ensemble)
    (released, granted), (held, waiting) = locker.queue("a/granted"), locker.queue("a/waiting")
    deleted, kept = locker.hold("a/job"), locker.hold("a/job2")
    with locker.being(condition):
        locker.delete("a/job")
        released.release()
    await_loss(deleted)
    contender = ensemble.admin.stat(contenders(ensemble, locker.path("a/granted"))[0])
    assert granted.result()["token"] == contender.stat.token
    kept.has(active=True)
    assert not waiting.is_done()
    held.release()
    waiting.result().has(active=True)
    locker.delete("a/job2")
    await_loss(kept)


@pytest.mark.parametrize("condition", ["connected", "disconnected"])
def test_a_revoked_permission_ends_only_its_locks(program: Program, ensemble: Cluster, condition: str) -> None:
    locker = Locker(program, ensemble)
    (_, refused), (holder, waiter) = locker.queue("a/awaited"), locker.queue("b/awaited")
    lost, kept = locker.hold("a/held"), locker.hold("b/held")
    with locker.being(condition):
        ensemble.run("access", "revoke", program.name, locker.path("a"))
    await_loss(lost)
    with fails(synod.Denied):
        refused.result()
    holder.release()
    for name, lock in ("b/awaited", waiter.result()), ("b/held", kept), ("b/later", locker.hold("b/later")):
        lock.has(active=True)
        locker.delete(name)
        await_loss(lock)


def test_a_grant_that_overtakes_the_response_is_noticed(program: Program, ensemble: Cluster) -> None:
    locker, delayed = Locker(program, ensemble), bytearray()
    locker.relay.replace_once(b"/job/", lambda *response: delayed.extend(frame(*response)) or b"")
    holder, waiter = locker.queue("a/job")
    until(lambda: delayed, "the response is delayed")
    locker.relay.replace_once(b"/job/", lambda *event: frame(*event) + delayed)
    holder.release()
    assert waiter.result()["token"] > holder.token


def test_a_grant_before_a_repeated_response_is_noticed(program: Program, ensemble: Cluster) -> None:
    locker = Locker(program, ensemble)
    locker.relay.go_down_at(b"/job/")
    holder, waiter = locker.queue("a/job")
    until(lambda: locker.relay.is_down, "the response is lost")
    with locker.relay.down():
        holder.release()
    assert waiter.result()["token"] > holder.token


def test_a_deletion_before_a_repeated_response_is_noticed(program: Program, ensemble: Cluster) -> None:
    """The stored response says that the lock is held.  The call may fail, queue again, or return a lock that ends."""
    locker = Locker(program, ensemble)
    locker.relay.go_down_at(b"/job/")
    call = locker.client.start("lock", path=locker.path("a/job"))
    until(lambda: locker.relay.is_down, "the response is lost")
    with locker.relay.down():
        locker.delete("a/job")
        deleted_before = ensemble.admin.put(program.path)
    try:
        lock = call.result()
    except Failure as failure:
        assert failure.is_one_of(synod.NotHeld, synod.Denied), failure
    else:
        lock.until(active=lock["token"] > deleted_before)


def test_locks_are_followed_in_the_next_session(program: Program, ensemble: Cluster) -> None:
    locker = Locker(program, ensemble)
    old = locker.hold("a/old")
    ensemble.admin.end_session(owner_of(ensemble, contenders(ensemble, locker.path("a/old"))[0]))
    await_loss(old)
    holder, waiter = locker.queue("a/new")
    holder.release()
    new = waiter.result()
    locker.delete("a/new")
    await_loss(new)
