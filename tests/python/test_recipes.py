"""Queues, barriers and counters, in both APIs."""
# test: suite=nightly

import asyncio
import concurrent.futures
import math
import os
import threading
import time

import pytest

import synod
from harness import WAIT, async_until, run_python, until
from synod import recipes

MANY = 300


def names(client, path):
    try:
        return [node.path for node in client.list(path)]
    except synod.NotFound:
        return []


def requests(client):
    statistics = client.statistics()
    return statistics.succeeded + statistics.refused


@pytest.fixture
def threads(ensemble):
    pool = concurrent.futures.ThreadPoolExecutor(4)
    yield pool
    pool.shutdown(wait=False)  # closing the clients ends what a failed test has left


# Queues.

def test_items_are_taken_in_order(client, path):
    queue = client.queue(path + "/deep")
    items = [b"a", b"", None, b"\0" * 100_000]
    paths = [queue.put(item) for item in items]
    assert paths[0] == path + "/deep/item-0000000000"
    taken = [queue.take(wait) for wait in (None, 0, WAIT, math.inf)]
    assert [(node.path, node.data) for node in taken] == list(zip(paths, items))
    with pytest.raises(synod.Timeout, match="empty"):
        queue.take(0)
    with pytest.raises(TimeoutError):
        queue.take(0.01)


def test_bad_arguments_are_refused(client, path):
    for call in (lambda: client.queue(None), lambda: client.queue(path).put(7), lambda: client.queue(path).take("1"),
                 lambda: client.counter(path).add(1.5), lambda: client.barrier(path, "2")):
        with pytest.raises(TypeError):
            call()
    for call in (lambda: client.queue(path).take(float("nan")), lambda: client.counter(path).add(2**63),
                 lambda: client.barrier(path, 0), lambda: client.barrier(path, 2**32), lambda: client.queue("/a\0")):
        with pytest.raises(ValueError):
            call()
    for call in client.queue("relative").take, client.counter("relative").add, client.barrier("relative", 1).enter:
        with pytest.raises(synod.BadPath):
            call()


def test_a_waiting_take_survives_failover_and_session_expiry(ensemble, client, path, threads):
    client.put(path)
    taking = threads.submit(client.queue(path).take)
    until(lambda: client.statistics().watches)
    ensemble.expire_session(client)
    ensemble.leader().kill()
    ensemble.client().queue(path).put("late")
    assert taking.result(WAIT).data == b"late"


def test_a_token_or_closing_ends_a_take(client, path, threads):
    cancel = synod.Cancel()

    def take():
        with cancel:
            client.queue(path + "/a").take()

    cancelled, closed = threads.submit(take), threads.submit(client.queue(path + "/b").take)
    until(lambda: client.statistics().watches == 2)
    cancel.cancel()
    assert isinstance(cancelled.exception(WAIT), synod.Cancelled)
    client.close()
    assert isinstance(closed.exception(WAIT), synod.Closed)


def interrupt_accept(monkeypatch, is_accepted):
    accept = recipes._accept

    def interrupted(*arguments):
        if is_accepted:
            assert accept(*arguments) == 0
        raise KeyboardInterrupt

    monkeypatch.setattr(recipes, "_accept", interrupted)


@pytest.mark.parametrize("is_accepted", [False, True])
def test_an_interrupted_take_puts_its_item_back_before_closing(ensemble, client, path, monkeypatch, is_accepted):
    paths = [client.queue(path).put(data) for data in ("first", "second")]
    interrupt_accept(monkeypatch, is_accepted)
    with pytest.raises(KeyboardInterrupt), ensemble.client() as other:
        other.queue(path).take()
    monkeypatch.undo()
    assert client.queue(path).take(0)[:2] == (paths[0], b"first")


def test_an_item_that_cannot_be_put_back_is_logged(ensemble, client, path, name, monkeypatch, caplog):
    item = client.queue(path).put("x")
    consumer = ensemble.client(credentials=ensemble.add_user(name, {path: "read,watch,delete"}))
    interrupt_accept(monkeypatch, False)
    with pytest.raises(KeyboardInterrupt):
        consumer.queue(path).take()
    until(lambda: f"{item}: an abandoned take could not put this item back" in caplog.text)


async def test_a_task_that_is_cancelled_after_the_deletion_loses_no_item(aio_client, client, path):
    queue = aio_client.queue(path)
    taking = asyncio.create_task(queue.take())
    await async_until(lambda: aio_client.statistics().watches)
    client.queue(path).put("x")
    until(lambda: not names(client, path))  # the loop is blocked, so the task cannot get the item
    taking.cancel()
    assert (await queue.take(WAIT)).data == b"x"
    assert taking.cancelled()


async def test_takes_that_are_cancelled_at_any_moment_lose_no_item(aio_client, path):
    queue, count, taken = aio_client.queue(path), 60, []
    await asyncio.gather(*(queue.put(str(number)) for number in range(count)))
    for number in range(count):
        taking = asyncio.create_task(queue.take())
        await asyncio.sleep(0)
        time.sleep(number * 0.00005)
        taking.cancel()
        taken += [node for node in await asyncio.gather(taking, return_exceptions=True) if isinstance(node, synod.Node)]
    taken += await asyncio.gather(*(queue.take(WAIT) for _ in range(count - len(taken))))
    assert sorted(int(node.data) for node in taken) == list(range(count))


async def test_many_takes_need_no_threads_and_few_requests(aio_client, client, path):
    queue = aio_client.queue(path)
    await queue.put("first")
    await queue.take()
    thread_count = len(os.listdir("/proc/self/task"))
    takes = asyncio.gather(*(queue.take() for _ in range(MANY)))
    await async_until(lambda: aio_client.statistics().watches)
    assert len(os.listdir("/proc/self/task")) <= thread_count + 2  # name lookups after a reconnection
    await asyncio.gather(*(queue.put(str(number)) for number in range(MANY)))
    assert sorted(int(node.data) for node in await takes) == list(range(MANY))
    assert requests(aio_client) < 4 * MANY


def test_ctrl_c_ends_a_take_and_a_forked_child_cannot_take(ensemble, path):
    run_python(ensemble, """
        import os, signal, sys, synod, warnings
        warnings.filterwarnings("ignore", ".*fork", DeprecationWarning)
        with synod.Client() as client:
            queue = client.queue(sys.argv[1])
            signal.signal(signal.SIGALRM, lambda *_: client.statistics().watches and signal.setitimer(0, 0) and
                          signal.default_int_handler(0, None))
            try:
                signal.setitimer(signal.ITIMER_REAL, 0.02, 0.02)
                queue.take()
            except KeyboardInterrupt:
                queue.put("x")
            if os.fork() == 0:
                try:
                    queue.take(0)
                except synod.Forked:
                    os._exit(0)
                os._exit(1)
            assert os.wait()[1] == 0 and queue.take(60).data == b"x"
        """, path)


# Barriers.

def test_all_enter_and_leave_together_round_after_round(ensemble, path, threads):
    events = []

    def participate(client):
        for round in range(3):
            events.append((round, "before"))
            with client.barrier(path, 3, WAIT):
                assert events.count((round, "before")) == 3
                events.append((round, "inside"))
            assert events.count((round, "inside")) == 3

    list(threads.map(participate, [ensemble.client() for _ in range(3)]))


def test_a_participant_that_gives_up_is_not_counted(client, path):
    barrier = client.barrier(path, 2)
    for wait in 0, 0.05:
        with pytest.raises(synod.Timeout):
            barrier.enter(wait)
        assert names(client, path) == []
    with pytest.raises(synod.NotFound):
        barrier.leave()
    with client.barrier(path, 1, 0), pytest.raises(synod.Exists):
        barrier.enter()


def test_a_block_that_raises_leaves_without_waiting(ensemble, client, path, threads):
    other = ensemble.client().barrier(path, 2)
    entering = threads.submit(other.enter)
    with pytest.raises(ZeroDivisionError), client.barrier(path, 2):
        1 / 0
    entering.result(WAIT)
    other.leave(WAIT)


def test_a_cancelled_leave_still_leaves(ensemble, client, path, threads):
    other = ensemble.client().barrier(path, 2)
    entering = threads.submit(other.enter)
    with pytest.raises(synod.Cancelled), synod.Cancel() as cancel, client.barrier(path, 2):
        cancel.cancel()
    entering.result(WAIT)
    other.leave(WAIT)


@pytest.mark.parametrize("is_accepted", [False, True])
def test_an_interrupted_entry_is_undone(client, path, monkeypatch, is_accepted):
    interrupt_accept(monkeypatch, is_accepted)
    with pytest.raises(KeyboardInterrupt):
        client.barrier(path, 1).enter()
    until(lambda: names(client, path) == [])


def test_the_end_of_the_session_ends_the_wait(ensemble, client, path, threads):
    entering = threads.submit(client.barrier(path, 2).enter)
    until(lambda: client.statistics().watches)
    ensemble.expire_session(client)
    assert isinstance(entering.exception(WAIT), synod.SessionEnded)


def test_barrier_creates_only_nodes_that_are_collected(ensemble, client, path):
    with ensemble.client().barrier(path + "/start", 1):  # the first write of a client
        assert [client.stat(path + below).stat.mode for below in ("", "/start", "/start/ready")] == [1, 1, 1]


def test_counter_may_end_with_a_newline(client, path):
    client.put(path, "41\n")
    assert (client.counter(path).get(), client.counter(path).add()) == (41, 42)


async def test_a_barrier_with_asyncio(aio_client, client, path):
    entering = asyncio.create_task(aio_client.barrier(path, 2).enter())
    await async_until(lambda: aio_client.statistics().watches)
    entering.cancel()
    await async_until(lambda: names(client, path) == [])

    def participate():
        with client.barrier(path, 2, WAIT):
            pass

    other = threading.Thread(target=participate)
    other.start()
    with pytest.raises(ZeroDivisionError):
        async with aio_client.barrier(path, 2, WAIT):
            1 / 0
    other.join()
    async with aio_client.barrier(path, 1):
        assert "ready" in names(client, path)
    assert names(client, path) == []


# Counters.

def test_a_counter_adds_and_refuses_what_it_cannot(client, path):
    counter = client.counter(path)
    assert (counter.get(), counter.add(), counter.add(-8), client.get(path).data) == (0, 1, -7, b"-7")
    with pytest.raises(synod.BadArgument, match="64 bits"):
        counter.add(-2**63)
    client.put(path, "seven")
    with pytest.raises(synod.BadArgument, match="decimal number"):
        counter.get()


async def test_concurrent_additions_get_distinct_sums_with_few_requests(ensemble, aio_client, path):
    async with ensemble.aio_client() as other:
        counters = aio_client.counter(path), other.counter(path)
        sums = await asyncio.gather(*(counters[number % 2].add() for number in range(MANY)))
        assert requests(aio_client) + requests(other) == MANY
    assert sorted(sums) == list(range(1, MANY + 1))
    assert await counters[0].get() == MANY


async def test_additions_count_once_across_a_failover(ensemble, aio_client, path):
    counter = aio_client.counter(path)

    async def add_many():
        return [await counter.add(timeout=math.inf) for _ in range(10)]

    adding = asyncio.gather(*(add_many() for _ in range(10)))
    await async_until(counter.get)
    ensemble.leader().kill()
    assert sorted(sum(await adding, [])) == list(range(1, 101))
