"""Resolvers, retries and the administration of services, in both APIs."""

import asyncio
import collections
import concurrent.futures
import gc
import json
import pickle
import threading
import time

import pytest

import synod
import synod.aio
from harness import WAIT, async_until, run_python, until

ENSEMBLE = {"size": 1}
FRAGILE = synod.Breaker(failures=1, open_time=3600)


def record(**fields):
    return json.dumps({"address": "10.0.0.7", "port": 80, **fields})


def add(client, service, id, **fields):
    return client.put(f"/services/{service}/{id}", record(**fields), parents=True)


def loaded(client, service, count, **options):
    resolver = client.resolver(service, **options)
    resolver.wait(count, WAIT)
    return resolver


def picked(resolver, count, **options):
    return collections.Counter(resolver.pick(**options).instance.id for _ in range(count))


def ids(instances):
    return "".join(instance.id for instance in instances)


@pytest.fixture
def service(client, name):
    """A service with the instances a, b and c."""
    add(client, name, "a", zone="x", tags=["blue"], metadata={"team": "1"}, version="1", weight=1)
    add(client, name, "b", zone="y", tags=["blue", "big"], metadata={"team": "2"}, version="2", weight=1)
    add(client, name, "c", zone="y", weight=65535)
    return name


def test_an_empty_service_differs_from_one_that_is_not_loaded(client, name):
    with synod.Client("127.0.0.1:9") as away, away.resolver("web") as resolver:
        assert resolver.instances() == [] and not resolver.status().is_loaded and resolver.status().is_stale
        with pytest.raises(synod.NotLoaded, match="no usable instance of web: .* not loaded") as raised:
            resolver.pick()
        with pytest.raises(TimeoutError, match="not been loaded"):
            resolver.wait(0, 0)
    copy = pickle.loads(pickle.dumps(raised.value))
    assert type(copy) is synod.NotLoaded and str(copy) == str(raised.value)
    resolver = synod.Resolver(client, name)
    resolver.wait(0, None)
    assert pickle.loads(pickle.dumps(resolver.status())).is_loaded and resolver.problem() is None
    with pytest.raises(synod.NotFound, match=f"^no usable instance of {name}$") as raised:
        resolver.pick()
    assert type(raised.value) is synod.NoInstance
    with pytest.raises(synod.Timeout, match="fewer than 2 instances$"):
        resolver.wait(2, 0.01)


def test_filters(client, service):
    add(client, service, "d", state="critical")
    add(client, service, "e", port=0)
    resolver = loaded(client, service, 2, filter=synod.Filter(tags=["blue"]), balance="round_robin")
    until(lambda: resolver.status()[5:9] == (5, 2, 0, 1))
    assert picked(resolver, 4) == {"a": 2, "b": 2}
    assert ids(resolver.instances()) == "abcd"
    for expected, fields in [("abc", {}), ("d", {"health": "critical"}), ("abcd", {"health": "any"}),
                             ("b", {"tags": ("blue", "big")}), ("ab", {"metadata": {"team": None}}),
                             ("b", {"metadata": {"team": "2"}}), ("bc", {"zone": "y"}), ("a", {"version": "1"})]:
        assert ids(resolver.instances(synod.Filter(**fields))) == expected


def test_rules_and_zones(client, service):
    assert picked(loaded(client, service, 3, balance="weighted"), 50)["c"] >= 45
    assert len(picked(loaded(client, service, 3, balance="random"), 200)) == 3
    assert len(picked(loaded(client, service, 3, balance="two_choices"), 200)) == 3
    assert "a" not in picked(loaded(client, service, 3, balance="random", zone="y"), 50)
    assert "c" not in picked(loaded(client, service, 3), 50, avoid="c")
    resolver = loaded(client, service, 3, balance="least_in_use")
    picks = [resolver.pick() for _ in range(3)]
    assert sorted(pick.instance.id for pick in picks) == ["a", "b", "c"]


def test_slow_start(client, name):
    add(client, name, "old")
    slow = loaded(client, name, 1, balance="round_robin", slow_start=86400)
    add(client, name, "new")
    slow.wait(2, WAIT)
    turns = [slow.pick().instance.id for _ in range(100)]
    assert any(one == two for one, two in zip(turns, turns[1:]))  # young instances are passed over at random


def test_a_key_leads_to_the_same_instance(client, name):
    for number in range(5):
        add(client, name, number)
    default, hashing = loaded(client, name, 5), loaded(client, name, 5, balance="hash", load_percent=100)
    keys = ["", b"\0", bytearray(b"x"), *map(str, range(50))]
    homes = [hashing.pick(key).instance.id for key in keys]
    held = [default.pick(key) for key in keys * 3]
    assert [pick.instance.id for pick in held] == homes * 3 and len(set(homes)) == 5
    held = [hashing.pick("hot") for _ in range(10)]
    assert len({pick.instance.id for pick in held}) == 5  # only "hash" bounds the load
    with pytest.raises(ValueError, match="round_robin"):
        client.resolver(name, balance="round_robin").pick("key")


def test_outcomes_and_the_breaker(client, name):
    add(client, name, "a")
    resolver = loaded(client, name, 1, breaker=FRAGILE, concurrent_max=1)
    pick = resolver.pick()
    with pytest.raises(synod.Busy, match="concurrent_max"):
        resolver.pick()
    with pytest.raises(TypeError):
        pick.done("failed")
    pick.abandon()
    pick.done(False)
    resolver.pick()  # dropped
    with resolver.pick() as instance:
        assert instance.id == "a"
    for interruption in (KeyboardInterrupt, synod.Cancelled):
        with pytest.raises(interruption), resolver.pick():
            raise interruption
    assert resolver.breaker_state("a") == "closed"
    with pytest.raises(OSError), resolver.pick():
        raise OSError
    assert resolver.breaker_state("a") == "open" and resolver.status().open == 1
    pytest.raises(synod.Busy, resolver.pick)
    pytest.raises(synod.NotFound, resolver.breaker_state, "b")


def test_a_breaker_closes_after_its_trials(client, name):
    add(client, name, "a")
    breaker = synod.Breaker(failures=None, calls_min=2, window=3600, open_time=0.001, trials=2)
    resolver = loaded(client, name, 1, breaker=breaker)
    resolver.pick().done()
    resolver.pick().done(False)
    for _ in range(2):
        until(lambda: resolver.breaker_state("a") == "half_open")
        resolver.pick().done()
    assert resolver.breaker_state("a") == "closed"


@pytest.mark.parametrize("error, options", [
    (ValueError, {"balance": "fastest"}), (TypeError, {"balance": 1}), (TypeError, {"filter": {"zone": "a"}}),
    (TypeError, {"filter": synod.Filter(tags="blue")}), (ValueError, {"filter": synod.Filter(health=())}),
    (ValueError, {"concurrent_max": 2**32 + 1}), (ValueError, {"load_percent": 150}), (ValueError, {"slow_start": -1}),
    (ValueError, {"balance": "hash", "slow_start": 1}), (ValueError, {"breaker": synod.Breaker(failures=0)}),
    (ValueError, {"breaker": synod.Breaker(open_time=5, open_time_max=1)}), (TypeError, {"on_change": 1})])
def test_wrong_options(error, options):
    with synod.Client("127.0.0.1:9") as away:
        pytest.raises(error, away.resolver, "web", **options)


def test_changes_and_callbacks(client, name):
    counts = []
    client.resolver(name, on_change=lambda resolver: counts.append(resolver.status().usable))
    gc.collect()
    resolver = client.resolver(name)
    changes, other = resolver.changes(WAIT), resolver.changes(0)
    assert next(status for status in changes if status.is_loaded).usable == 0
    add(client, name, "a")
    assert any(status.usable == 1 for status in changes)
    until(lambda: 1 in counts)
    assert next(other).usable == 1
    with pytest.raises(synod.Timeout):
        list(other)
    resolver.close()
    assert list(changes) == []


def test_closing_ends_waits_and_picks(client, service):
    resolver = loaded(client, service, 3)
    pick, cancel = resolver.pick(), synod.Cancel()

    def cancellable():
        with cancel:
            resolver.wait(9, None)

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        fourth, never, cancelled = (pool.submit(resolver.wait, 4, None), pool.submit(resolver.wait, 9, None),
                                    pool.submit(cancellable))
        add(client, service, "d")
        fourth.result(WAIT)
        cancel.cancel()
        assert isinstance(cancelled.exception(WAIT), synod.Cancelled)
        resolver.close()
        assert isinstance(never.exception(WAIT), synod.Closed)
    pick.done()
    resolver.close()
    for call in (resolver.pick, resolver.instances, resolver.status, resolver.wait, resolver.changes):
        pytest.raises(synod.Closed, call)


def test_a_dropped_resolver_is_released(client, service):
    resolver = loaded(client, service, 3)
    pick = resolver.pick()
    del resolver
    assert client.statistics().watches == 1
    del pick
    until(lambda: client.statistics().watches == 0)


def test_permission_is_lost_and_regained(ensemble, service):
    credentials = ensemble.add_user("reader", {"/services": "read,watch"})
    resolver = loaded(ensemble.client(credentials=credentials), service, 3)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(resolver.wait, 9, None)
        ensemble.run("user", "remove", "reader")
        assert isinstance(waiting.exception(WAIT), (synod.Denied, synod.WrongLogin, synod.Untrusted))
    until(lambda: resolver.problem() is not None)
    for call in (resolver.instances, resolver.wait, lambda: until(lambda: not resolver.pick())):
        pytest.raises((synod.Denied, synod.WrongLogin, synod.Untrusted), call)
    ensemble.add_user("reader", {"/services": "read,watch"})
    until(lambda: resolver.problem() is None)
    assert resolver.pick().instance.id in "abc"


def test_picks_continue_while_the_ensemble_is_down(ensemble, client, service):
    resolver = loaded(client, service, 3, allow_stale=True)
    ensemble["a"].kill()
    until(lambda: resolver.status().is_stale)
    assert sum(picked(resolver, 10).values()) == 10
    ensemble["a"].start()
    add(client, service, "d")
    resolver.wait(4, WAIT)


def test_an_inherited_resolver_raises_forked(ensemble, service):
    run_python(ensemble, """if True:
        import os, sys, synod, warnings
        warnings.filterwarnings("ignore", ".*multi-threaded", DeprecationWarning)
        client = synod.Client()
        resolver = client.resolver(sys.argv[1])
        resolver.wait(3, None)
        pick, changes = resolver.pick(), resolver.changes()
        child = os.fork()
        if child == 0:
            raised = 0
            for call in (resolver.pick, resolver.instances, resolver.wait, resolver.status, resolver.problem,
                         lambda: resolver.breaker_state("a"), lambda: next(changes)):
                try:
                    call()
                except synod.Forked:
                    raised += 1
            pick.done(False)
            resolver.close()
            os._exit(7 - raised)
        assert os.waitpid(child, 0)[1] == 0
        resolver.pick().done()
    """, service)


def test_administration(client, service):
    resolver = loaded(client, service, 3)
    add(client, service, "e", port=0)
    client.set_brake(service, 80)
    client.mark_draining(service, "a")
    health = {"passing": 2, "warning": 0, "starting": 0, "critical": 0, "draining": 1}
    assert synod.ServiceSummary(service, 4, health, 0, 1, False, 80) in client.services()
    client.evict(service, "e")
    client.evict(service, "b")
    until(lambda: ids(resolver.instances()) == "ac")
    assert picked(resolver, 5) == {"c": 5}
    pytest.raises(synod.NotFound, client.evict, service, "b")
    pytest.raises(synod.BadPath, client.mark_draining, service, "a/b")
    pytest.raises(ValueError, client.set_brake, service, 0)
    client.set_brake(service, None)
    assert client.stat("/services/" + service).stat.mode == 50


async def test_asyncio(aio_client, service):
    counts = []

    async def on_change(resolver):
        counts.append(resolver.status().usable)

    threads = threading.active_count()
    async with aio_client.resolver(service, on_change=on_change) as resolver:
        await resolver.wait(3, None)
        fourth, never = (asyncio.create_task(resolver.wait(count, None)) for count in (4, 9))
        with pytest.raises(synod.Timeout):
            await resolver.wait(4, 0)
        await aio_client.put(f"/services/{service}/d", record())
        await fourth
        await aio_client.mark_draining(service, "a")
        await aio_client.evict(service, "b")
        await aio_client.set_brake(service, 100)
        changes = resolver.changes()
        async for status in changes:
            if status.usable == 2:
                break
        await async_until(lambda: 2 in counts)
        assert (service, 3) in [summary[:2] for summary in await aio_client.services()]
        assert threading.active_count() <= threads
    with pytest.raises(synod.Closed):
        await never
    assert [status async for status in changes] == []


async def test_a_cancelled_task_is_not_a_failure(client, aio_client, name):
    add(client, name, "a")
    resolver = await aio_client.resolver(name, breaker=FRAGILE, concurrent_max=1)
    await resolver.wait(1, WAIT)

    async def call():
        async with resolver.pick():
            await asyncio.Future()

    task = asyncio.create_task(call())
    await asyncio.sleep(0)
    pytest.raises(synod.Busy, resolver.pick)
    task.cancel()
    await asyncio.wait([task])
    assert resolver.breaker_state("a") == "closed"
    assert (await asyncio.to_thread(resolver.pick)).instance.id == "a"


async def test_an_instance_that_hangs_until_a_timeout_cancels_the_task_is_avoided(client, aio_client, name):
    add(client, name, "good")
    add(client, name, "hung")
    resolver = await aio_client.resolver(name, breaker=synod.Breaker(failures=2, open_time=3600))
    await resolver.wait(2, WAIT)

    async def call_hung():
        async with resolver.pick(avoid="good"):
            await asyncio.Future()

    async def time_out(count):
        resolver.pick(avoid="hung").done()
        tasks = [asyncio.create_task(call_hung()) for _ in range(count)]
        await asyncio.sleep(0)
        await asyncio.sleep(0.06 + 2 * (time.monotonic() - started))  # twice the longest possible success
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)

    started = time.monotonic()
    await time_out(10)
    assert resolver.breaker_state("hung") == "closed"  # calls that are cancelled together count once
    await time_out(1)
    assert (resolver.breaker_state("hung"), resolver.breaker_state("good")) == ("open", "closed")


# ---- retries ----

QUICK = {"delay": 0.001, "deadline": 3600}


def failing(*errors):
    left = list(errors)

    def function():
        if left:
            raise left.pop(0)
        return "done"
    return function


def test_retries():
    attempts = list(synod.RetryPolicy(3, **QUICK))
    assert [attempt.number for attempt in attempts] == [1, 2, 3] and 3000 < attempts[2].remaining <= 3600
    policy = pickle.loads(pickle.dumps(synod.RetryPolicy(3, budget=synod.RetryBudget(), **QUICK)))
    assert policy.call(failing(ConnectionError, synod.NoInstance)) == "done"
    pytest.raises(BrokenPipeError, policy.call, failing(OSError, OSError, BrokenPipeError))
    pytest.raises(KeyError, policy.call, failing(KeyError))
    assert synod.RetryPolicy(retry_on=KeyError, **QUICK).call(failing(KeyError)) == "done"
    assert list(synod.RetryPolicy(None, deadline=0.01))  # it ends
    pytest.raises(ValueError, synod.RetryPolicy, 0)
    pytest.raises(TypeError, synod.RetryPolicy, retry_on=[OSError])


@pytest.fixture
def zones(client, name):
    """A service with two instances in each of the zones east and west."""
    for id in "east-1", "east-2", "west-1", "west-2":
        add(client, name, id, zone=id[:4])
    return name


def test_a_loop_of_the_program_avoids_the_instances_that_have_failed(client, zones):
    resolver, tried = loaded(client, zones, 4, zone="east"), []
    for _ in range(4):
        with pytest.raises(OSError), resolver.pick() as instance:
            tried.append(instance.id)
            raise OSError
    assert sorted(tried[:2]) == ["east-1", "east-2"] and sorted(tried[2:]) == ["west-1", "west-2"]


async def test_concurrent_retries_in_tasks_of_their_own_leave_a_failed_zone(aio_client, zones):
    resolver = await aio_client.resolver(zones, zone="east", breaker=synod.Breaker(None, None, window=3600))
    await resolver.wait(4, WAIT)

    async def call():
        async with resolver.pick() as instance:
            await asyncio.sleep(0)
            if instance.zone == "east":
                raise OSError

    policy = synod.aio.RetryPolicy(3, **QUICK)
    await asyncio.gather(*(policy.call(lambda: asyncio.create_task(call())) for _ in range(50)))


def test_a_budget_is_shared():
    budget = synod.RetryBudget(percent=50, per_second=0)
    assert [len(list(synod.RetryPolicy(budget=budget, **QUICK))) for _ in range(4)] == [1, 2, 1, 2]


def test_a_token_cancels_a_pause():
    with synod.Cancel() as cancel, pytest.raises(synod.Cancelled):
        for _ in synod.RetryPolicy(None, delay=3600, delay_max=3600, deadline=None):
            cancel.cancel()


async def test_retries_with_asyncio():
    policy = synod.aio.RetryPolicy(3, **QUICK)
    assert [attempt.number async for attempt in policy] == [1, 2, 3]
    function = failing(*[OSError] * 4)

    async def call():
        return function()

    with pytest.raises(OSError):
        await policy.call(call)
    assert await policy.call(call) == "done"
