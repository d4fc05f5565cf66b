"""Locks in both APIs."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import gc
import os
import pickle
import queue
import subprocess
import sys

import pytest

import synod
from harness import WAIT, async_until, run_python, until


@pytest.fixture
def pool():
    with concurrent.futures.ThreadPoolExecutor(4) as executor:
        yield executor


@pytest.fixture
def other(ensemble):
    return ensemble.client(session_timeout=WAIT)


def contenders(client, path):
    try:
        return client.stat(path).stat.children
    except synod.NotFound:
        return 0


def test_a_lock_guards_writes_until_it_is_released(client, path):
    with client.lock(path, "me") as lock:
        token = lock.token
        assert lock.held and lock.remaining > 0 and not lock.wait_lost(0)
        assert client.get(lock.contender).data == b"me" and client.stat(lock.contender).stat.token == token
        client.put(path + "-data", guard=lock)
        client.put(path + "-data", guard=pickle.loads(pickle.dumps(lock.guard)))
        with pytest.raises(TypeError):
            pickle.dumps(lock)
    assert (lock.token, lock.remaining, lock.held, lock.wait_lost()) == (token, 0, False, True)
    assert contenders(client, path) == 0
    with pytest.raises(synod.Fenced):
        client.put(path + "-data", guard=lock)
    lock.release()


def test_wait_zero_tries_once_even_on_a_fresh_client(ensemble, client, path):
    ensemble.client().lock(path, wait=-1).release()
    with ensemble.client().lock(path, wait=0):
        with pytest.raises(synod.Timeout):
            client.lock(path, wait=0)
        with pytest.raises(synod.Held):
            client.lock(path, try_only=True)
        with pytest.raises(TimeoutError):
            client.lock(path, wait=0.02)
        client.put(path + "-data")  # follows the withdrawal
        assert contenders(client, path) == 1


def test_contenders_are_listed_in_order_when_their_numbers_get_longer(ensemble, client, path):
    client.put(path, None, sequence_min=10**10 - 1)
    with client.lock(path, shared=True), ensemble.client().lock(path, shared=True):
        listed = ensemble.run("locks", path)
        assert listed.index(" 9999999999") < listed.index(" 10000000000")


def test_a_lock_has_its_delay(client, path):
    with client.lock(path, delay=1.5) as lock:
        assert client.stat(lock.contender).stat.ttl_ms == 1500


@pytest.mark.parametrize("options", [{"holders": 3}, {"shared": True}])
def test_threads_of_one_client_hold_together(ensemble, client, path, name, pool, options):
    user = ensemble.client(credentials=ensemble.add_user(name, {path: "lock"}))
    with user.lock(path, **options) as first:
        second, third = [pool.submit(user.lock, path, wait=wait, **options).result(WAIT) for wait in (0, None)]
        with pytest.raises(synod.Exists):
            user.lock(path, **options)
        with pytest.raises(synod.Held):
            user.lock(path, try_only=True, holders=options.get("holders", 0))
        client.put(path + "-data", guard=second)
        client.revoke_lease(client.stat(second.contender).stat.owner)
        assert second.wait_lost(WAIT) and first.held
    assert third.held
    ensemble.expire_session(user)
    assert third.wait_lost(WAIT)
    third.close()
    client.lock(path, wait=WAIT, **options).release()
    until(lambda: contenders(client, path) == 0)


async def test_tasks_share_a_semaphore_with_other_clients(ensemble, aio_client, other, path):
    async def work():
        async with aio_client.lock(path, holders=5) as lock:
            inside.add(lock)
            try:
                assert len(inside) <= 4
                await proceed.wait()
                await aio_client.put(path + "-data", guard=lock)
            finally:  # the cancelled task may already hold the lock
                inside.remove(lock)

    def leases():
        return {owner.id for owner in other.owners() if owner.is_lease}

    inside, proceed, earlier = set(), asyncio.Event(), leases()
    with other.lock(path, holders=5):
        tasks = [asyncio.create_task(work()) for _ in range(30)]
        await asyncio.sleep(0)
        tasks.pop(2).cancel()
        await async_until(lambda: len(inside) == 4)
        ensemble.leader().kill()
        proceed.set()
        await asyncio.gather(*tasks)
    until(lambda: contenders(other, path) == 0 and leases() <= earlier)


@pytest.mark.parametrize("options", [{}, {"holders": 2}])
def test_a_block_that_yields_makes_other_requests_of_its_thread_wait(client, path, options):
    """As in FastAPI, each step of a generator runs on any pool thread, in a copy of the request's context."""
    def dependency(wait):
        with client.lock(path, wait=wait, **options):
            yield
            with pytest.raises(synod.Exists):
                client.lock(path, wait=1, **options)
        yield

    def step(worker, generator):
        return worker.submit(contextvars.Context().run, next, generator)

    with concurrent.futures.ThreadPoolExecutor(1) as entering, concurrent.futures.ThreadPoolExecutor(1) as leaving:
        holders = [dependency(WAIT) for _ in range(options.get("holders", 1))]
        for holder in holders:
            step(entering, holder).result(WAIT)
        pytest.raises(synod.Timeout, step(entering, dependency(0.01)).result, WAIT)
        waiting = step(entering, waiter := dependency(WAIT))
        for holder in holders:
            step(leaving, holder).result(WAIT)
        waiting.result(WAIT)
        step(leaving, waiter).result(WAIT)


def test_a_nested_lock_raises_inside_a_context_manager_on_a_pool_thread(client, path, pool):
    @contextlib.contextmanager
    def locked():
        with client.lock(path):
            yield

    def request():
        with locked():
            client.lock(path, wait=1)

    pytest.raises(synod.Exists, pool.submit(request).result, WAIT)


def test_a_nested_lock_raises_while_other_threads_queue(client, path, pool):
    with client.lock(path) as lock:
        with pytest.raises(synod.Exists, match="holds the lock"):
            client.lock(path.encode())
        with pytest.raises(synod.Held):
            client.lock(path, try_only=True)
        waiter = pool.submit(client.lock, path)
    with waiter.result(WAIT) as second:
        assert second.token > lock.token
    client.lock(path).release()


@pytest.mark.parametrize("cause", ["deleted", "expired"])
def test_a_lost_lock_is_reported_in_every_way(ensemble, client, other, path, pool, cause):
    lost = queue.Queue()
    lock = client.lock(path, on_lost=lost.put)
    waiters = [pool.submit(lock.wait_lost) for _ in range(2)]
    if cause == "deleted":
        other.delete(lock.contender)
    else:
        ensemble.expire_session(client)
    assert lost.get(timeout=WAIT) is lock and all(waiter.result(WAIT) for waiter in waiters)
    assert (lock.token, lock.remaining) == (0, 0)
    with pytest.raises(synod.Fenced):
        client.put(path + "-data", guard=lock)
    with pytest.raises(synod.Exists, match="has lost the lock but not released it"):
        client.lock(path)
    with pytest.raises(synod.NotHeld), lock:
        pass
    client.lock(path, wait=0).release()


def test_a_dropped_lock_lasts_until_its_client_closes(client, other, path, pool):
    client.lock(path)
    gc.collect()
    held = other.lock(path + "-b")
    waiter = pool.submit(client.lock, held.path)
    until(lambda: contenders(other, held.path) == 2)
    assert contenders(other, path) == 1
    client.close()
    with pytest.raises(synod.Closed):
        waiter.result(WAIT)
    other.lock(path, wait=WAIT)
    other.close()
    assert held.token == 0 and held.wait_lost()
    held.release()


def test_a_cancel_token_ends_the_wait(client, other, path, pool):
    def acquire():
        with cancel:
            client.lock(path)

    cancel = synod.Cancel()
    with other.lock(path):
        waiter = pool.submit(acquire)
        until(lambda: contenders(other, path) == 2)
        cancel.cancel()
        with pytest.raises(synod.Cancelled):
            waiter.result(WAIT)
        until(lambda: contenders(other, path) == 1)


class Interrupt(BaseException):
    pass


def interrupted(function, step):
    """Call FUNCTION with an exception at the STEP-th line of the package.  Return it, or None if there was none."""
    def trace(frame, event, _):
        nonlocal step
        if not frame.f_code.co_filename.startswith(os.path.dirname(synod.__file__)):
            return None
        if frame.f_code.co_name in ("__del__", "lock"):
            return None
        step -= event == "line"
        if step < 0:
            raise Interrupt
        return trace

    sys.settrace(trace)
    try:
        function()
    except Interrupt as interrupt:
        return interrupt
    finally:
        sys.settrace(None)
    return None


def test_an_exception_at_any_line_of_acquiring_leaves_the_lock_free(client, path):
    locks, tracebacks = [], []  # the tracebacks keep the interrupted locks from being collected
    while (interrupt := interrupted(lambda: locks.append(client.lock(path, on_lost=print)), len(tracebacks))):
        tracebacks.append(interrupt)
        client.lock(path, wait=0).release()
    assert len(tracebacks) > 30 and locks[0].held


def interrupted_in_a_call(function, step):
    """Like interrupted(), but where a signal handler can run: when a function begins, or one in C has returned."""
    def profile(frame, event, _):
        nonlocal step
        is_unguardable = event == "call" and frame.f_back.f_code.co_filename == __file__
        if event in ("call", "c_return") and frame.f_code.co_filename.startswith(package) and not is_unguardable:
            step -= 1
            if step == -1:
                raise Interrupt

    package = os.path.dirname(synod.__file__)
    sys.setprofile(profile)
    try:
        function()
    except Interrupt as interrupt:
        return interrupt
    finally:
        sys.setprofile(None)
    return None


@pytest.mark.parametrize("form", ["with", "release", "close", "candidate"])
def test_a_signal_at_any_step_of_a_block_leaves_the_lock_free(client, other, path, form):
    def use():
        if form in ("release", "close"):
            getattr(holder, form)()
        else:
            with holder:
                pass

    tracebacks = []
    while True:
        holder = client.candidate(path) if form == "candidate" else client.lock(path, wait=WAIT)
        assert holder.next(WAIT) if form == "candidate" else holder.held
        tracebacks.append(interrupted_in_a_call(use, len(tracebacks)))
        other.lock(path, wait=WAIT).release()
        if tracebacks[-1] is None:
            break
    assert len(tracebacks) > 10


def test_wrong_arguments_are_refused(client, path):
    for arguments in {"value": 1}, {"wait": "1"}, {"holders": 1.5}, {"on_lost": 1}:
        with pytest.raises(TypeError):
            client.lock(path, **arguments)
    for arguments in {"wait": float("nan")}, {"holders": 2**32 + 1}, {"delay": 601}:
        with pytest.raises(ValueError):
            client.lock(path, **arguments)
    with pytest.raises(synod.BadPath, match="/"):
        client.lock("relative")


def test_a_denied_lock_names_the_permission(ensemble, path, name):
    user = ensemble.client(credentials=ensemble.add_user(name, {path: "read"}))
    with pytest.raises(synod.Denied, match=name):
        user.lock(path)


def test_a_lease_contends_from_any_client(client, other, path):
    first = client.contend(path, "a")
    with other.lease(WAIT) as lease:
        waiting = other.contend(path, "b", lease=lease)
        assert first.token > 0 and (waiting.token, waiting.ahead) == (0, 1)
        assert client.withdraw(path) == first.token
        granted = client.contend(path, "b", lease=lease.id)
        assert granted.path == waiting.path and granted.token > first.token
        assert client.withdraw(path, lease=lease, token=granted.token) == granted.token
    with pytest.raises(synod.NotHeld):
        client.withdraw(path)


def test_a_forked_child_does_not_hold_or_release(ensemble, path):
    run_python(ensemble, """
        import os, sys, warnings, synod
        warnings.simplefilter("ignore", DeprecationWarning)
        path = sys.argv[1]
        with synod.Client() as client, client.lock(path) as lock, client.candidate(path + "-c") as candidate:
            term, observer = candidate.next(), client.observe(path)
            if os.fork() == 0:
                for held in lock, term:
                    assert (held.token, held.remaining, held.guard[1], held.wait_lost()) == (0, 0, 0, True)
                for call in candidate.next, candidate.problem, observer.next, lambda: client.lock(path):
                    try:
                        call()
                        os._exit(1)
                    except synod.Forked:
                        pass
                lock.release(), term.resign(), candidate.close(), observer.close()
                with synod.Client() as own:
                    own.lock(path + "-child").release()
                os._exit(0)
            assert os.wait()[1] == 0
            client.put(path + "-data", guard=lock)
            client.put(path + "-data", guard=term)
        """, path)


def test_the_library_fails_over_while_the_interpreter_is_busy(ensemble, path):
    """The holder keeps the GIL throughout.  Its candidate's next contender shows that it has reconnected."""
    holder = subprocess.Popen([sys.executable, "-c", """if True:
        import asyncio, ctypes, sys, synod.aio
        async def main(path):
            async with synod.aio.Client(session_timeout=60) as client, client.lock(path) as lock:
                client.candidate(path + "-c")
                while not (member := client.statistics().member):
                    await asyncio.sleep(0.01)
                print(member, flush=True)
                ctypes.PyDLL(None).read(0, ctypes.create_string_buffer(1), 1)
                await client.put(path + "-data", guard=lock)
        asyncio.run(main(sys.argv[1]))
        """, path], env=ensemble.environment(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    with holder:
        try:
            endpoint = holder.stdout.readline().strip()
            next(member for member in ensemble.members if member.endpoint == endpoint).kill()
            client = ensemble.client()
            [first] = until(lambda: contenders(client, path + "-c") and client.list(path + "-c"))
            client.delete(f"{path}-c/{first.path}")
            until(lambda: contenders(client, path + "-c"))
            holder.stdin.close()
            assert holder.wait(WAIT) == 0
        finally:
            holder.kill()


async def test_asyncio_locks_work_with_await_and_async_with(aio_client, other, path):
    async with aio_client.lock(path) as lock:
        await aio_client.put(path + "-data", guard=lock)
        with pytest.raises(synod.Exists):
            await aio_client.lock(path)
        waiter = asyncio.create_task(aio_client.lock(path, on_lost=(lost := asyncio.Queue()).put))
        assert not await lock.wait_lost(0.01)
    second = await waiter
    assert second.token > lock.token > 0
    other.delete(second.contender)
    assert await second.wait_lost() and await lost.get() is second
    with pytest.raises(synod.NotHeld):
        await second.release()
    contender = await aio_client.contend(path)
    assert await aio_client.withdraw(path) == contender.token


async def test_tasks_of_one_client_take_turns(aio_client, path):
    async def work(number):
        async with aio_client.lock(path):
            order.append(number)
            await asyncio.sleep(0)
            order.append(number)

    order = []
    await asyncio.gather(*map(work, range(20)))
    assert order == sorted(2 * list(range(20)))


@pytest.mark.parametrize("blocks_loop", [False, True])
async def test_a_task_that_is_cancelled_at_any_step_leaves_the_lock_free(aio_client, other, path, blocks_loop):
    async def work():
        async with aio_client.lock(path):
            await asyncio.sleep(0)

    for steps in range(8):
        task = asyncio.create_task(work())
        for step in range(steps):
            await asyncio.sleep(0)
            if blocks_loop and step == 0:  # the grant is already queued when the cancellation arrives
                until(lambda: contenders(other, path) == 1)
        task.cancel()
        await asyncio.wait([task])
        await (await aio_client.lock(path, wait=0)).release()


async def test_a_timed_out_waiter_and_a_cancelled_release_leave_nothing(aio_client, other, path):
    with other.lock(path):
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(aio_client.lock(path), 0.02)
        await async_until(lambda: contenders(other, path) == 1)
    lock = await aio_client.lock(path)
    releasing = asyncio.create_task(lock.release())
    releasing.cancel()
    await asyncio.wait([releasing])
    other.lock(path, wait=WAIT).release()


def test_the_examples_sell_each_item_once(ensemble, client):
    shops = [subprocess.Popen([sys.executable, f"examples/python/{name}.py"], env=ensemble.environment(),
                              stdout=subprocess.PIPE, text=True) for name in ("lock", "lock_asyncio")]
    output = "".join(shop.communicate(timeout=WAIT)[0] for shop in shops)
    assert [shop.returncode for shop in shops] == [0, 0]
    assert output.count("sold one") == 10 and client.get("/example/shop/stock").data == b"0"


def test_a_contender_shows_its_client(ensemble, client, path):
    named = ensemble.client(client_name="nightly é")
    with named.lock(path) as lock:
        assert client.stat(lock.contender).owner is None
        owner = client.stat(lock.contender, owner=True).owner
        assert (owner.id, owner.address, owner.client_name) == (named.session, "127.0.0.1", "nightly é")
        assert owner.user is not None and owner.age >= 0
        assert client.list(path, owner=True)[0].owner.client_name == "nightly é"
        assert client.get(lock.contender, owner=True).owner.opened == owner.opened
        assert {other.id: other.client_name for other in client.owners()}[owner.id] == "nightly é"
    with client.lock(path) as lock:
        assert f"[{os.getpid()}]@" in client.stat(lock.contender, owner=True).owner.client_name
    with pytest.raises(synod.Error, match="client name"):
        ensemble.client(client_name="x" * 129)
