"""Elections, candidates and observers in both APIs."""

import asyncio
import contextlib
import gc
import queue
import signal
import subprocess
import sys
import threading

import pytest

import synod
from harness import WAIT, async_until, until

ENSEMBLE = {"size": 1}


@pytest.fixture
def other(ensemble):
    return ensemble.client()


def contenders(client, path):
    return client.stat(path).stat.children if client.exists(path) else 0


def depose(client, path):
    """Delete the first contender."""
    client.delete(f"{path}/{client.list(path)[0].path}")


def test_a_leader_proclaims_and_is_observed(client, other, path):
    reports = queue.Queue()
    with other.observe(path) as observer, other.observe(path, reports.put) as listening:
        assert not observer.next(WAIT) and observer.next(0) is None and not reports.get(timeout=WAIT)
        with pytest.raises(synod.BadArgument):
            listening.next(0)
        with pytest.raises(synod.NotFound):
            other.leader(path)
        with client.lead(path, "one") as leadership:
            leadership.proclaim("two")
            assert other.leader(path) == b"two"
        expected = [(leadership.token, b"one"), (leadership.token, b"two"), (0, None)]
        assert [next(observer)[:2] for _ in expected] == expected
        assert [reports.get(timeout=WAIT)[:2] for _ in expected] == expected
    assert list(observer) == []


def test_a_deposed_leader_cannot_proclaim(client, other, path):
    leadership = client.lead(path, "one")
    depose(other, path)
    assert leadership.wait_lost(WAIT)
    with pytest.raises(synod.NotHeld):
        leadership.proclaim("two")


def test_a_dropped_observer_is_released(client, path):
    client.observe(path).next(WAIT)
    gc.collect()
    until(lambda: client.statistics().watches == 0)


def test_a_candidate_queues_again_only_when_its_work_has_stopped(ensemble, client, other, path):
    with client.candidate(path, "one") as candidate:
        first = next(candidate)
        assert candidate.term is first and candidate.problem() is None
        ensemble.expire_session(client)
        assert first.wait_lost(WAIT) and candidate.term is None
        candidate.proclaim("two")
        assert not wait_for_leader(other, path, 0.5)
        second = next(candidate)
        assert second.token > first.token and second.held and not first.held
        assert other.leader(path) == b"two"
        client.put(path + "-data", guard=second)
        with pytest.raises(synod.Fenced):
            client.put(path + "-data", guard=first)
    assert not second.held and contenders(other, path) == 0 and list(candidate) == []


def wait_for_leader(client, path, timeout):
    with client.observe(path) as observer:
        return observer.next(WAIT) or observer.next(timeout)


def test_candidates_take_turns(client, other, path):
    with client.candidate(path, "a") as a:
        first = a.next(WAIT)
        with other.candidate(path, "b") as b:
            until(lambda: contenders(client, path) == 2)
            assert b.next(0.01) is None
            b.proclaim("b2")
            assert a.next(0) is None and not first.held
            second = b.next(WAIT)
            assert client.leader(path) == b"b2"
            second.resign()
            assert a.next(WAIT).token > second.token


def test_a_term_that_nobody_took_does_not_stop_the_campaign(client, other, path):
    with client.candidate(path) as candidate:
        lost = wait_for_leader(other, path, WAIT)
        depose(other, path)
        assert wait_for_leader(other, path, WAIT).token > lost.token
        assert candidate.next(WAIT).token > lost.token


def test_callbacks_alternate_and_on_deposed_precedes_the_withdrawal(client, other, path):
    events = queue.Queue()
    candidate = client.candidate(
        path, on_elected=events.put,
        on_deposed=lambda term, reason: events.put((term, type(reason), contenders(other, path))))
    first = events.get(timeout=WAIT)
    depose(other, path)
    assert first.wait_lost(WAIT) and events.get(timeout=WAIT) == (first, synod.NotHeld, 0)
    second = events.get(timeout=WAIT)
    second.resign()
    assert events.get(timeout=WAIT)[:2] == (second, type(None))
    third = events.get(timeout=WAIT)
    with pytest.raises(synod.BadArgument):
        candidate.next(0)
    candidate.close()
    assert events.get_nowait() == (third, synod.Closed, 1) and events.empty() and contenders(other, path) == 0


def test_a_thread_is_deposed_while_on_elected_runs(client, other, path):
    def on_elected(term):
        terms.put(term)
        assert deposed.get(timeout=WAIT) is term
        stopped.append(bool(wait_for_leader(other, path, 0.1)))

    terms, deposed, stopped = queue.Queue(), queue.Queue(), []
    with client.candidate(path, on_elected=on_elected, on_deposed=lambda term, _: deposed.put(term)):
        terms.get(timeout=WAIT)
        depose(other, path)
        terms.get(timeout=WAIT)
    assert stopped == [False, True]  # it neither campaigns nor withdraws before the work has stopped


def test_on_deposed_does_not_overtake_a_short_on_elected(client, path, monkeypatch):
    def on_elected(term):
        term.resign()
        threading.Event().wait(0.2)
        events.append("start")

    monkeypatch.setattr(synod.Candidate, "_head_start_s", WAIT)
    events = []
    with client.candidate(path, on_elected=on_elected, on_deposed=lambda *_: events.append("stop")):
        until(lambda: len(events) >= 2)
    assert events[:2] == ["start", "stop"]


def test_other_callbacks_wait_for_on_elected(client, other, path):
    def on_elected(_):
        with client.candidate(path + "-ended", on_elected=events.append, on_deposed=lambda *_: events.append("end")):
            assert wait_for_leader(other, path + "-ended", WAIT)
        client.observe(path, lambda _: events.append(threading.current_thread()))
        threading.Event().wait(0.5)
        events.extend(["elected", threading.current_thread()])

    events = []
    with client.candidate(path, on_elected=on_elected, on_deposed=lambda *_: None):
        until(lambda: len(events) >= 3 and contenders(other, path + "-ended") == 0)
        assert events == ["elected", events[1], events[1]]


def test_a_candidate_can_be_closed_in_its_callback(client, path):
    def on_elected(_):
        opened.wait()
        candidate.close()

    opened, deposed = threading.Event(), threading.Event()
    candidate = client.candidate(path, on_elected=on_elected, on_deposed=lambda *_: deposed.set())
    opened.set()
    assert deposed.wait(WAIT)
    until(lambda: contenders(client, path) == 0)


def test_a_denied_candidate_and_observer_report_it_and_recover(ensemble, client, path, name):
    errors = queue.Queue()
    user = ensemble.client(credentials=ensemble.add_user(name, {path + "-other": "read"}))
    with user.candidate(path, "me", on_error=errors.put) as candidate, user.observe(path) as observer:
        until(lambda: isinstance(errors.get(timeout=WAIT), synod.Denied))
        until(lambda: isinstance(candidate.problem(), synod.Denied))
        with pytest.raises(synod.Denied):
            observer.next(WAIT)
        ensemble.add_user(name, {path: "lock,read,watch"})
        term = candidate.next(WAIT)
        assert candidate.problem() is None
        assert next(filter(None, observer)).token == term.token


async def test_asyncio_leadership_and_observers(aio_client, path):
    async with aio_client.observe(path) as observer:
        assert not await observer.next()
        async with aio_client.lead(path, "one") as leadership:
            await leadership.proclaim("two")
            assert await aio_client.leader(path) == b"two"
        values = []
        async for leader in observer:
            values.append(leader.value)
            if not leader:
                await observer.close()
    assert values == [b"one", b"two", None]


async def test_an_asyncio_candidate_keeps_its_place_when_a_wait_is_cancelled(aio_client, other, path):
    tokens = []
    holder = other.lead(path)
    async with aio_client.candidate(path, "me") as candidate:
        await async_until(lambda: contenders(other, path) == 2)
        place = other.list(path)[1].path
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(candidate.next(), 0.01)
        holder.release()
        assert [node.path for node in other.list(path)] == [place]
        async for term in candidate:
            tokens.append(term.token)
            await candidate.proclaim("again")
            if len(tokens) == 1:
                depose(other, path)
            else:
                await candidate.close()
            assert await term.wait_lost()
    assert len(set(tokens)) == 2 and contenders(other, path) == 0


async def test_on_deposed_does_not_overtake_a_short_coroutine(aio_client, path, monkeypatch):
    async def on_elected(term):
        term.resign()
        await asyncio.sleep(0.2)
        events.append("start")

    monkeypatch.setattr(synod.aio.Candidate, "_head_start_s", WAIT)
    events = []
    async with aio_client.candidate(path, on_elected=on_elected, on_deposed=lambda *_: events.append("stop")):
        await async_until(lambda: len(events) >= 2)
    assert events[:2] == ["start", "stop"]


async def test_a_coroutine_is_deposed_while_on_elected_runs(aio_client, other, path):
    async def on_elected(term):
        events.append("elected")
        if len(events) == 1:
            depose(other, path)
        else:
            await candidate.close()
        await deposed.get()
        await asyncio.sleep(0.1)
        events.append("stopped")

    async def on_deposed(term, reason):
        await asyncio.sleep(0.01)
        events.append(reason.name)
        deposed.put_nowait(term)

    events, deposed = [], asyncio.Queue()
    candidate = aio_client.candidate(path, on_elected=on_elected, on_deposed=on_deposed)
    await async_until(lambda: len(events) == 6 and contenders(other, path) == 0)
    assert events == ["elected", "NOT_HELD", "stopped", "elected", "CLOSED", "stopped"]


@contextlib.contextmanager
def worker(ensemble, example, name):
    with subprocess.Popen([sys.executable, f"examples/python/{example}.py", name], env=ensemble.environment(),
                          stdout=subprocess.PIPE, text=True,
                          preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as process:
        try:
            yield process
        finally:
            process.kill()


def read_until(process, text):
    assert any(text in line for line in process.stdout), text


def test_the_examples_hand_over_and_campaign_again(ensemble, client):
    election = "/example/worker/leader"
    with worker(ensemble, "election", "alice") as alice:
        read_until(alice, "alice leads")
        with worker(ensemble, "election_asyncio", "bob") as bob:
            read_until(bob, "the leader is alice")
            until(lambda: contenders(client, election) == 2)
            depose(client, election)
            read_until(bob, "bob leads")
            until(lambda: client.exists("/example/worker/last") and client.get("/example/worker/last").data == b"bob")
            bob.send_signal(signal.SIGINT)
            assert bob.wait(WAIT) == 0
        read_until(alice, "alice leads")
        alice.send_signal(signal.SIGINT)
        assert alice.wait(WAIT) == 0
    until(lambda: contenders(client, election) == 0)
