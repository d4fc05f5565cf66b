"""Closing a client while work runs under its locks and terms.  The conformance suite has the common cases."""

import asyncio
import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import synod
from harness import WAIT, async_until, run_python, until

ENSEMBLE = {"size": 1}
NEVER = 600  # as a lock delay or a session timeout


@pytest.fixture
def other(ensemble):
    return ensemble.client()


@pytest.fixture
def client(ensemble):
    return ensemble.client(session_timeout=NEVER)


def is_free(client, path):
    with contextlib.suppress(synod.Held), client.lock(path, try_only=True):
        return True
    return False


def test_a_block_finishes_its_guarded_writes(client, other, path):
    lost = threading.Event()
    plain = client.lock(path + "-plain")
    with ThreadPoolExecutor() as pool:
        with client.lock(path, delay=NEVER, on_lost=lambda _: lost.set()) as lock:
            closers = [pool.submit(client.close) for _ in range(2)]
            assert lock.wait_lost(WAIT) and lost.wait(WAIT) and not lock.held and client.closed
            client.put(path + "-data", "last", guard=lock)
            for start in lambda: client.lock(path + "-late"), lambda: client.candidate(path + "-late"):
                with pytest.raises(synod.Closed):
                    start()
            assert not is_free(other, path) and not is_free(other, plain.path)
            assert not any(closer.done() for closer in closers)
        for closer in closers:
            closer.result(WAIT)
    until(lambda: is_free(other, path) and is_free(other, plain.path))


def test_no_block_begins_after_closing(client, path):
    lock = client.lock(path)
    client.close()
    with pytest.raises(synod.Closed), lock:
        pytest.fail("the block ran without its lock")


def test_a_term_lasts_until_its_callbacks_have_returned(client, other, path):
    elected, seen = threading.Event(), []

    def on_deposed(term, reason):
        client.put(path + "-data", "last", guard=term)
        seen.extend([type(reason), is_free(other, path)])

    client.candidate(path, delay=NEVER, on_elected=lambda _: elected.set(), on_deposed=on_deposed)
    assert elected.wait(WAIT)
    client.close()
    assert seen == [synod.Closed, False]
    until(lambda: is_free(other, path))


def test_closing_a_candidate_waits_for_its_loop_in_another_thread(client, other, path):
    candidate, steps = client.candidate(path, delay=NEVER), []

    def work():
        for term in candidate:
            steps.append("begin")
            term.wait_lost()
            client.put(path + "-data", "last", guard=term)
            steps.append("free" if is_free(other, path) else "end")

    with ThreadPoolExecutor() as pool:
        worker = pool.submit(work)
        until(lambda: steps)
        candidate.close()
        assert steps == ["begin", "end"] and is_free(other, path)
        worker.result(WAIT)


async def test_closing_a_candidate_waits_for_its_loop_in_another_task(aio_client, other, path):
    steps = []

    async def work():
        async for term in candidate:
            steps.append("begin")
            await term.wait_lost()
            await aio_client.put(path + "-data", "last", guard=term)
            steps.append("free" if is_free(other, path) else "end")

    async with aio_client.candidate(path, delay=NEVER) as candidate:
        worker = asyncio.create_task(work())
        await async_until(lambda: steps)
    assert steps == ["begin", "end"] and is_free(other, path)
    await worker


def test_a_term_outside_of_a_block_or_loop_is_released_at_once(client, other, path):
    client.candidate(path + "-next", delay=NEVER).next()
    for _ in client.candidate(path, delay=NEVER):
        break
    client.close()
    with pytest.raises(synod.Closed):
        client.get("/")
    until(lambda: is_free(other, path) and is_free(other, path + "-next"))


def test_a_signal_handler_can_close_inside_a_block(ensemble, other, path):
    run_python(ensemble, """
        import signal, sys, synod
        with synod.Client(session_timeout=600) as client:
            signal.signal(signal.SIGTERM, lambda *_: client.close())
            with client.lock(sys.argv[1], delay=600) as lock:
                signal.raise_signal(signal.SIGTERM)
                lock.wait_lost()
                client.put(sys.argv[1] + "-data", "last", guard=lock)
    """, path)
    until(lambda: is_free(other, path))


@pytest.mark.parametrize("work, is_released", [("lock.wait_lost()", True), ("threading.Event().wait()", False)])
def test_exiting_releases_only_what_a_daemon_thread_has_left(ensemble, other, path, work, is_released):
    run_python(ensemble, f"""
        import sys, synod, threading
        client, entered = synod.Client(session_timeout={NEVER if is_released else 20}), threading.Event()
        def run():
            with client.lock(sys.argv[1], delay=600) as lock:
                entered.set()
                {work}
        threading.Thread(target=run, daemon=True).start()
        entered.wait()
    """, path)
    until(lambda: is_free(other, path) == is_released)


async def hold_lock(client, path, work):
    async with client.lock(path, delay=NEVER) as lock:
        await work(lock)


async def loop_over_terms(client, path, work):
    async for term in client.candidate(path, delay=NEVER):
        await work(term)


async def work_in_on_elected(client, path, work):
    client.candidate(path, delay=NEVER, on_elected=work, on_deposed=lambda *_: None)


@pytest.mark.parametrize("form", [hold_lock, loop_over_terms, work_in_on_elected])
@pytest.mark.parametrize("closer", ["another task", "a cancelled task", "the work"])
async def test_asyncio_waits_for_the_work(ensemble, other, path, form, closer):
    client, steps = ensemble.aio_client(session_timeout=NEVER), []

    async def work(grant):
        steps.append("begin")
        if closer == "the work":
            await asyncio.create_task(client.close())
        await grant.wait_lost()
        await asyncio.sleep(0.05)
        await client.put(path + "-data", "last", guard=grant)
        steps.append("free" if is_free(other, path) else "end")

    worker = asyncio.create_task(form(client, path, work))
    await async_until(lambda: steps)
    if closer == "another task":
        await client.close()
        assert steps == ["begin", "end"]
    elif closer == "a cancelled task":
        closing = asyncio.create_task(client.close())
        await asyncio.sleep(0)
        closing.cancel()
    await worker
    await async_until(lambda: is_free(other, path))
    assert steps == ["begin", "end"]
    await async_until(lambda: client._is_closing)  # without another call
    await client.close()


async def test_asyncio_leaves_the_session_of_stuck_work_to_expire(ensemble, other, path, name, caplog):
    client, entered = ensemble.aio_client(session_timeout=20), asyncio.Event()

    async def work():
        async with client.lock(path):
            entered.set()
            await asyncio.Event().wait()

    worker = asyncio.create_task(work())
    await entered.wait()
    await client.register(name, "127.0.0.1", 80)
    await client.close()
    await async_until(lambda: not other.names("/services/" + name))
    assert re.search(f"{path}.*left to expire", caplog.text)
    worker.cancel()
    await asyncio.wait([worker])
    assert not is_free(other, path)


async def test_wait_for_loses_no_lock_and_no_event(aio_client, other, path):
    other.put(path + "-node")
    watch, revisions, seen = aio_client.watch(path + "-node", initial=True), [], []
    await watch.next()
    for step in range(40):
        timeout = step / 10000
        with contextlib.suppress(asyncio.TimeoutError):
            await (await asyncio.wait_for(aio_client.lock(path), timeout)).release()
        write = asyncio.create_task(aio_client.put(path + "-node"))
        with contextlib.suppress(asyncio.TimeoutError):
            seen += (await asyncio.wait_for(watch.next(), timeout)).changes
        revisions.append(await write)
    while not seen or seen[-1].revision != revisions[-1]:
        seen += (await watch.next(WAIT)).changes
    assert [change.revision for change in seen] == revisions
    await async_until(lambda: is_free(other, path))


def command_of_guide(page, directory, name, port, drain):
    """Return the command that runs the guide's program for SIGTERM."""
    text = pathlib.Path(f"docs/using/{page}.md").read_text()
    language, code = re.search(r"^## Shutting down\n.*?^```(\w+)\n(.*?)^```", text, re.MULTILINE | re.DOTALL).groups()
    code = code.replace("8080", str(port)).replace('"web"', f'"{name}"')
    if language == "python":
        return [sys.executable, "-W", "error", "-c", code.replace("drain=5", f"drain={drain}")]
    build, program = os.path.realpath(os.environ["SYNOD_BIN"]), directory / "program"
    subprocess.run(["env", "-u", "LD_PRELOAD", os.environ.get("CC", "cc"), "-Wall", "-Werror", "-pthread",
                    *os.environ["EXAMPLE_CFLAGS"].split(), f"-I{build}/include", "-o", program,
                    "-include", "tests/python/shutdown_server.h", "-xc", "-", "-xnone",
                    f"{build}/libsynod.so.1", f"-Wl,-rpath,{build}"],
                   input=code.replace("5000", str(round(drain * 1000))), text=True, check=True)
    return [program]


def finish_request(connection):
    with connection:
        connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
        assert b"".join(iter(lambda: connection.recv(4096), b"")).endswith(b"hello\n")


@pytest.mark.parametrize("page", ["libraries", "python"])
@pytest.mark.parametrize("drain", [NEVER, 0.1])
def test_the_guides_program_drains_and_finishes_its_requests(ensemble, client, tmp_path, name, page, drain):
    def connect():
        return socket.create_connection(("127.0.0.1", port), WAIT)

    with socket.create_server(("127.0.0.1", 0)) as unused:
        port = unused.getsockname()[1]
    record = f"/services/{name}/127.0.0.1-{port}"
    with subprocess.Popen(command_of_guide(page, tmp_path, name, port, drain), env=ensemble.environment()) as server:
        try:
            until(lambda: client.exists(record))
            if drain == NEVER:
                server.terminate()
                until(lambda: json.loads(client.get(record).data)["state"] == "draining")
                finish_request(connect())
                return
            slow = connect()
            if page == "python":  # a later response proves that it has accepted the first connection
                finish_request(connect())
            server.terminate()
            until(lambda: not client.exists(record))
            finish_request(slow)
            assert server.wait(WAIT) == 0
        finally:
            server.kill()
