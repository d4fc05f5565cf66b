"""Claiming and acknowledging the items of a queue, in both APIs."""
# test: suite=nightly

import asyncio
import concurrent.futures
import contextlib
import threading

import pytest

import synod
import synod.aio
from harness import WAIT, async_until, until
from synod import recipes
from synod.testing import Ensemble


def test_a_claim_hides_its_item_until_it_ends(ensemble: Ensemble, client: synod.Client, path: str, name: str) -> None:
    items = [b"\0" * 2**20, None, b""]
    paths = [client.queue(path).put(item) for item in items]
    queue = ensemble.client(credentials=ensemble.add_user(name, {path: "read,watch,create,delete"})).queue(path)
    first, second = queue.claim(), queue.claim(0)
    assert [node.path for node in client.list(path, after="item-")] == ["item-0000000002"]
    second.release()
    assert [queue.take(0)[:2] for _ in range(2)] == list(zip(paths, items))[1:]
    for consume in queue.take, queue.claim:
        with pytest.raises(synod.Timeout, match="empty"):
            consume(0)
    with pytest.raises(ZeroDivisionError), first:
        1 / 0
    with synod.Cancel() as cancel, queue.claim(WAIT) as again:
        assert (again.path, again.data) == (paths[0], items[0]) and again.token > first.token
        for end in first.ack, first.release:
            with pytest.raises(synod.Fenced):
                end()
        cancel.cancel()
    until(lambda: client.names(path) == [])


def test_an_expired_claim_goes_to_a_waiting_consumer(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    client.queue(path).put("x")
    other = ensemble.client()
    stale = client.queue(path).claim()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(other.queue(path).claim, WAIT)
        until(lambda: other.statistics().watches)
        ensemble.expire_session(client)
        current = waiting.result()
    until(lambda: client.session == 0)
    with pytest.raises(synod.Fenced):
        stale.ack()
    current.ack()
    assert current.data == b"x" and client.names(path) == []


def test_items_are_found_behind_many_claims(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    queue = client.queue(path)
    paths = [queue.put("x") for _ in range(70)]
    ensemble.run("quota", "set", path, "--bytes", "70")  # claims add no bytes
    claims = [queue.claim(0) for _ in paths]
    assert [claim.path for claim in claims] == paths
    claims[65].release()
    assert queue.take(0).path == paths[65]


@pytest.mark.parametrize("options", [{"ttl": 3600}, {"kind": "ephemeral"}, {"acl": [("world", "anyone", "ra")]}])
def test_an_item_keeps_its_lifetime_and_acl(client: synod.Client, path: str, options: dict) -> None:
    queue = client.queue(path)
    for _ in range(20):
        client.create(path + "/item-", "x", sequential=True, parents=True, **options)
    before, last = client.list(path), queue.put("plain")
    claims = [queue.claim(0) for _ in before]
    assert queue.take(0).path == last
    claims.pop(0).release()
    claims.append(queue.claim(0))
    assert [node.stat for node in client.list(path, after="item-")] == [node.stat for node in before]
    client.delete(claims[0].path)  # as if it had expired
    for claim in claims:
        claim.ack()
    until(lambda: client.names(path) == [])


@pytest.mark.parametrize("crashes", [False, True])
@pytest.mark.parametrize("size, options", [(1, {}), (5000, {}), (5000, {"ttl": 3600}), (1, {"kind": "ephemeral"}),
                                           (1, {"acl": [("world", "anyone", "ra")]})])
def test_a_failing_item_goes_behind_the_others(ensemble: Ensemble, client: synod.Client, path: str, name: str,
                                               crashes: bool, size: int, options: dict) -> None:
    def deliver() -> "tuple[str, int]":
        with ensemble.client(credentials=credentials) as consumer:
            claim = consumer.queue(path).claim(WAIT)
            if claim.path != bad:
                claim.ack()
            elif not crashes:
                claim.release()
            else:
                ensemble.expire_session(consumer)
        until(lambda: "item+claim-0000000000" not in client.names(path))  # the pause
        return claim.path, claim.deliveries

    credentials = ensemble.add_user(name, {path: "read,watch,create,delete"})
    queue, bad = client.queue(path), path + "/item-0000000000"
    client.create(path + "/item-", "x" * size, sequential=True, parents=True, **options)
    early = [queue.put("1") for _ in range(2)]
    assert [deliver() for _ in range(2)] == [(bad, 1), (bad, 2)]
    late = queue.put("2")
    assert [deliver() for _ in range(5)] == [(early[0], 1), (early[1], 1), (bad, 3), (late, 1), (bad, 4)]
    assert queue.take(0)[:2] == (bad, b"x" * size)
    until(lambda: client.names(path) == [])


async def test_many_failing_items_block_neither_new_items_nor_each_other(aio_client: synod.aio.Client,
                                                                         path: str) -> None:
    queue = aio_client.queue(path)
    bad = await asyncio.gather(*(queue.put("bad") for _ in range(120)))
    for deliveries in 1, 2:
        claims = await asyncio.gather(*(queue.claim(WAIT) for _ in bad))
        assert {claim.deliveries for claim in claims} == {deliveries}
        await asyncio.gather(*(claim.release() for claim in claims))
    missing = {*bad, await queue.put("good")}
    for _ in range(1000):
        claim = await queue.claim(WAIT)
        await claim.release()
        missing.discard(claim.path)
        if not missing:
            break
    assert not missing


def test_the_counter_of_a_vanished_item_is_removed(client: synod.Client, path: str) -> None:
    queue = client.queue(path)
    client.create(path + "/item-", "x", sequential=True, parents=True, ttl=3600)
    claim = queue.claim(0)
    claim.release()
    client.delete(claim.path)
    with pytest.raises(synod.Timeout, match="empty"):
        queue.claim(0)
    assert client.names(path) == []


def test_a_denied_claim_leaves_no_node(client: synod.Client, ensemble: Ensemble, path: str, name: str) -> None:
    client.create(path + "/item-", "y" * 5000, sequential=True, parents=True, acl=[("world", "anyone", "w")])
    consumer = ensemble.client(credentials=ensemble.add_user(name, {path: "read,watch,create,delete"}))
    with pytest.raises(synod.Denied):
        consumer.queue(path).claim(0)
    until(lambda: len(client.names(path)) == 1)


def test_idle_consumers_do_not_copy_an_item(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    def consume(consumer: synod.Client) -> None:
        with contextlib.suppress(synod.Closed):
            while True:
                consumer.queue(path).claim().ack()
                handled.release()

    count, size, handled = 20, 100_000, threading.Semaphore(0)
    consumers = [ensemble.client() for _ in range(12)]
    with concurrent.futures.ThreadPoolExecutor(len(consumers)) as pool, contextlib.ExitStack() as stack:
        for consumer in consumers:
            stack.callback(consumer.close)
            pool.submit(consume, consumer)
        until(lambda: all(consumer.statistics().watches for consumer in consumers))
        for _ in range(count):
            client.queue(path).put(b"x" * size)
            assert handled.acquire(timeout=WAIT)
        totals = [consumer.statistics() for consumer in consumers]
    assert sum(total.sent_bytes for total in totals) < 1.5 * count * size
    assert sum(total.received_bytes for total in totals) < 1.5 * count * size


def requests(clients: "list[synod.Client]") -> int:
    return sum(statistics.succeeded + statistics.refused for statistics in map(synod.Client.statistics, clients))


def test_competing_clients_need_one_request_for_each_step(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    def work(consumer: synod.Client) -> "list[tuple[int, str, int]]":
        results = []
        for _ in range(10):
            with consumer.queue(path).claim(0) as claim:
                results.append((claim.token, claim.path, consumer.counter(path).add()))
        return results

    consumers = [ensemble.client() for _ in range(20)]
    paths = [client.queue(path).put("x") for _ in range(10 * len(consumers))]
    with concurrent.futures.ThreadPoolExecutor(len(consumers)) as pool:
        _, claimed, sums = zip(*sorted(sum(pool.map(work, consumers), [])))
    assert list(claimed) == paths and sorted(sums) == list(range(1, len(paths) + 1))
    assert requests(consumers) == 3 * len(paths)


def test_an_item_costs_idle_consumers_a_few_requests(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    consumers = [ensemble.client() for _ in range(100)]
    with concurrent.futures.ThreadPoolExecutor(len(consumers)) as pool:
        waiting = [pool.submit(consumer.queue(path).claim, 10 * WAIT) for consumer in consumers]
        until(lambda: all(consumer.statistics().watches for consumer in consumers))
        costs = []
        for count in range(1, 21):
            before = requests(consumers)
            client.queue(path).put("x")
            until(lambda: sum(claim.done() for claim in waiting) == count)
            costs.append(requests(consumers) - before)
        client.transact([("create", path + "/item-", "x", {"sequential": True})] * 1000)
        assert len({claim.result().path for claim in waiting}) == len(waiting)
    assert min(costs) <= len(ensemble.members), costs  # on a busy machine, some turns are repeated


def test_a_failing_item_is_paused(client: synod.Client, path: str) -> None:
    queue = client.queue(path)
    queue.put("x")
    queue.claim().release()
    with client.watch(path, "children") as watch:
        queue.claim(0).release()
        assert queue.claim(WAIT).deliveries == 3
        owners: list[int] = []
        while len(owners) < 3:
            owners += [change.owner for change in watch.next(WAIT).changes
                       if change.kind == "created" and "claim" in change.path]
    assert owners == [client.session, 0, client.session]


def test_only_the_current_claim_stores_a_result(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    queue, result = client.queue(path), path + "/result"
    queue.put("x")
    with queue.claim() as stale:
        client.put(result, "begun", guard=stale)
        with pytest.raises(synod.Exists):
            client.transact([("create", result), ("ack", stale)])
    with queue.claim(WAIT) as claim:
        with pytest.raises(synod.Fenced):
            client.put(result, "stale", guard=stale)
        with pytest.raises(synod.Fenced):
            client.transact([("put", result, "stale"), ("ack", stale)])
        ensemble.client().put(result, "elsewhere", guard=claim.guard)
        client.transact([("put", result, "done"), ("ack", claim)])
    assert client.get(result).data == b"done" and client.names(path) == ["result"]


async def test_an_asyncio_transaction_acknowledges(aio_client: synod.aio.Client, path: str) -> None:
    queue, result = aio_client.queue(path), path + "/result"
    await queue.put("x")
    async with queue.claim() as claim:
        with pytest.raises(synod.NotFound):
            await aio_client.transact([("set", result, "done"), ("ack", claim)])
    async with queue.claim(WAIT) as claim:
        await aio_client.put(result, "begun", guard=claim)
        await aio_client.transact([("set", result, "done"), ("ack", claim)])
    assert await aio_client.names(path) == ["result"]


def test_a_full_node_quota_loses_no_item(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    queue = client.queue(path)
    paths = [queue.put("x") for _ in range(2)]
    ensemble.run("quota", "set", path, "--nodes", "3")
    with pytest.raises(synod.Quota):
        queue.claim(0)
    assert [queue.take(0).path, queue.claim(0).path] == paths


@pytest.mark.parametrize("is_accepted", [False, True])
def test_an_interrupted_claim_is_released(client: synod.Client, path: str, is_accepted: bool) -> None:
    def interrupt(*arguments: object) -> None:
        assert not is_accepted or accept(*arguments) == 0
        raise KeyboardInterrupt

    accept = recipes._accept
    client.queue(path).put("x")
    with pytest.MonkeyPatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(recipes, "_accept", interrupt)
        client.queue(path).claim()
    assert client.queue(path).claim(WAIT).data == b"x"


@pytest.mark.parametrize("size", [1, 5000])
def test_a_timeout_at_any_step_strands_no_item(client: synod.Client, path: str, size: int) -> None:
    queue = client.queue(path)
    for step in range(1, 30):
        item = queue.put("x" * size)
        try:
            claim = queue.claim(step / 2000)
        except synod.Timeout:
            claim = queue.claim(WAIT)
        assert claim.path == item
        try:
            claim.ack(timeout=0)
        except synod.Unknown:
            until(lambda: client.names(path) == [])


async def test_competing_consumers_get_each_item_once_across_a_failover(
        ensemble: Ensemble, aio_client: synod.aio.Client, path: str) -> None:
    async def claim(client: synod.aio.Client) -> None:
        while True:
            async with client.queue(path).claim() as item:
                delivered.append(item.path)

    async def take(client: synod.aio.Client) -> None:
        while True:
            delivered.append((await client.queue(path).take()).path)

    async def is_done() -> bool:
        return len(delivered) >= len(paths) and not await aio_client.names(path)

    delivered: "list[str]" = []
    paths = await asyncio.gather(*(aio_client.queue(path).put("x" * 40 * size) for size in range(200)))
    leader = ensemble.leader()
    async with ensemble.aio_client() as other:
        consumers = [asyncio.create_task(consume(client)) for consume in (claim, claim, claim, take)
                     for client in (aio_client, other)]
        await async_until(lambda: len(delivered) > 10)
        leader.kill()
        await async_until(is_done)
        assert all([consumer.cancel() for consumer in consumers])
        await asyncio.wait(consumers)
    assert sorted(delivered) == sorted(paths)
