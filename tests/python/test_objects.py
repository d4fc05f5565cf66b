"""What locks, leases, registrations, watches and the other objects of a client have in common."""
# test: suite=gate-asan

import asyncio
import copy
import ctypes
import gc
import math
import pickle
import threading

import pytest

import synod
import synod.aio
from harness import WAIT, async_until, check_closing, run_python, until

ENSEMBLE = {"size": 1, "secure": False}
BLOCKS = {
    "lock": lambda client, name: client.lock("/" + name),
    "lease": lambda client, name: client.lease(10 * WAIT),
    "registration": lambda client, name: client.register(name, "10.0.0.7", 80),
    "barrier": lambda client, name: client.barrier("/" + name, 1),
}


def set_abort_wait(monkeypatch, seconds):
    monkeypatch.setattr("synod._blocking.ABORT_WAIT_S", seconds)
    monkeypatch.setattr("synod.aio._base.ABORT_WAIT_S", seconds)


def test_objects_name_themselves_and_refuse_copies(client, path, name):
    client.put(path)
    cache = client.cache(path)
    for each in (client.watch(path), client.watch_once(path), cache, cache.snapshot(), client.observe(path + "-e"),
                 client.candidate(path + "-e"), client.lock(path + "-l"), client.resolver(name),
                 client.register(name, "10.0.0.7", 80), lease := client.lease(WAIT)):
        assert repr(each).startswith(f"<{type(each).__name__} ") and (name in repr(each) or each is lease)
        for duplicate in pickle.dumps, copy.copy, copy.deepcopy:
            with pytest.raises(TypeError, match=type(each).__name__):
                duplicate(each)


async def test_objects_work_with_await_and_async_with(aio_client, path, name):
    await aio_client.put(path)
    for create, argument in ((aio_client.watch, path), (aio_client.watch_once, path), (aio_client.cache, path),
                             (aio_client.observe, path + "-e"), (aio_client.candidate, path + "-e"),
                             (aio_client.lock, path + "-l"), (aio_client.resolver, name)):
        async with create(argument) as entered:
            pass
        awaited = await create(argument)
        assert type(awaited) is type(entered)
        await awaited.close()


@pytest.mark.parametrize("kind", BLOCKS)
def test_an_interrupted_block_ends_without_a_quorum(ensemble, monkeypatch, name, kind):
    set_abort_wait(monkeypatch, 0.01)
    client = ensemble.client(timeout=math.inf, session_timeout=10 * WAIT)
    try:
        with pytest.raises(KeyboardInterrupt), BLOCKS[kind](client, name):
            ensemble.members[0].pause()
            raise KeyboardInterrupt
    finally:
        ensemble.members[0].resume()


@pytest.mark.parametrize("kind", BLOCKS)
async def test_a_cancelled_block_ends_without_a_quorum(ensemble, monkeypatch, name, kind):
    set_abort_wait(monkeypatch, 0.01)
    async with ensemble.aio_client(timeout=math.inf, session_timeout=10 * WAIT) as client:
        try:
            with pytest.raises(asyncio.CancelledError):
                async with BLOCKS[kind](client, name):
                    ensemble.members[0].pause()
                    raise asyncio.CancelledError
        finally:
            ensemble.members[0].resume()


@pytest.mark.parametrize("kind", BLOCKS)
def test_an_exit_cleans_up_before_the_block_ends(ensemble, monkeypatch, name, kind):
    """The child of `multiprocessing` may have no later chance."""
    set_abort_wait(monkeypatch, WAIT)
    client = ensemble.client(session_timeout=10 * WAIT)
    resuming = threading.Event()
    timer = threading.Timer(0.05, lambda: (resuming.set(), ensemble.members[0].resume()))
    with pytest.raises(SystemExit), BLOCKS[kind](client, name) as held:
        if kind == "lease":
            client.put("/" + name, lease=held)
        ensemble.members[0].pause()
        timer.start()
        raise SystemExit
    has_waited = resuming.is_set()
    timer.join()
    assert has_waited
    if kind == "lease":
        assert not client.exists("/" + name)
    else:
        assert not client.owned(client.session)


def test_a_block_may_close_its_client(ensemble, name):
    with ensemble.client() as client, client.lock("/" + name), client.lease(WAIT), client.register(name, "a", 80):
        client.close()


def test_a_collected_client_revokes_its_lease(ensemble, client, path):
    def drop_a_client(suffix):
        dropped = synod.Client(ensemble.endpoints, credentials=ensemble.credentials)
        lease = dropped.lease(10 * WAIT)
        dropped.put(path + suffix, lease=lease)
        handle = lease._handle
        del dropped, lease
        gc.collect()  # moves the client behind the handle, whose finalizer thus runs first
        with pytest.warns(ResourceWarning) as warnings:
            del handle
            until(lambda: (gc.collect(), len(warnings))[1])  # the callback thread may be using the client
        return lambda: not client.exists(path + suffix)

    check_closing(drop_a_client)


async def test_a_callback_that_is_cancelled_does_not_stall_other_events(aio_client, client, path):
    def callback(_):
        raise asyncio.CancelledError  # as from the result() of a cancelled future

    reported, seen = [], []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: reported.append(context))
    client.put(path)
    watches = [await aio_client.watch_once(path, callback=each) for each in (callback, seen.append, callback)]
    client.put(path)
    until(lambda: all(watch._handle.poll() for watch in watches))  # the loop gets all three at once
    await async_until(lambda: seen and len(reported) == 2)


def test_a_function_check_yields_to_green_threads(ensemble, name):
    """gevent and eventlet replace these two functions, and run other green threads only inside the second."""
    run_python(ensemble, """
        import _thread, sys, threading, time, synod

        def sleep(seconds, real=time.sleep):
            if threading.current_thread().name == "synod check" and ran.is_set():
                yielded.set()
            real(seconds)

        _thread.start_new_thread = lambda *arguments, real=_thread.start_new_thread: real(*arguments)
        ran, yielded, time.sleep = threading.Event(), threading.Event(), sleep
        with synod.Client() as client, client.register(sys.argv[1], "10.0.0.7", 80, checks=[ran.set]):
            yielded.wait()
    """, name)


def test_a_password_that_cannot_be_encoded_is_not_shown(client):
    with pytest.raises(ValueError) as raised:
        client.add_digest("user", "secret\ud800")
    assert "secret" not in repr(raised.value)


def test_an_answer_that_keeps_growing_is_fetched():
    sizes = iter(range(100_000, 100_010))

    def source(buffer, capacity):
        if (size := next(sizes)) <= capacity:
            ctypes.memset(buffer, ord("x"), size)
        return size

    assert synod._handle.fetch(source) == b"x" * 100_001


def test_a_cancelled_close_releases_a_client_that_was_never_used(ensemble):
    first, second = ensemble.aio_client(), ensemble.aio_client()

    async def close_both():
        closing = asyncio.create_task(first.close())
        await asyncio.sleep(0)
        closing.cancel()
        await async_until(lambda: synod._handle.fetch(synod._handle.poll_outcome, first._client_id, 0))
        await second.close()

    asyncio.run(close_both())
    assert first._client_id not in synod._core._unreleased
