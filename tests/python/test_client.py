"""What both clients have in common: errors, arguments, callbacks, cancellation, closing, signals, exit and fork."""

import asyncio
import concurrent.futures
import copy
import gc
import logging
import math
import os
import pathlib
import pickle
import queue
import re
import signal
import socket
import sys
import threading

import pytest

import synod
import synod.aio
from harness import STEADY, WAIT, async_until, check_closing, run_python, until
from synod import _arguments

ENSEMBLE = {"size": 1}
TRACE = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"


@pytest.fixture
def nowhere():
    """The arguments of a client that never connects, and whose calls wait for ever."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield {"endpoints": "127.0.0.1:%d" % reserved.getsockname()[1], "credentials": "", "timeout": math.inf}


@pytest.fixture
def pool():
    with concurrent.futures.ThreadPoolExecutor(4) as executor:
        yield executor


def direct(ensemble):
    """The arguments of a client to which the ensemble keeps no reference."""
    return {"endpoints": ensemble.endpoints, "credentials": ensemble.credentials}


def check_sessions_closed(client, path, action):
    """ACTION creates ephemeral children of its argument."""
    def close_a_client(suffix):
        action(path + suffix)
        return lambda: client.list(path + suffix) == []

    check_closing(close_a_client)


def descriptors():
    names = []
    for fd in os.listdir("/proc/self/fd"):
        try:
            names.append(os.readlink("/proc/self/fd/" + fd))
        except FileNotFoundError:
            pass
    return names.count("anon_inode:[eventfd]")


# Errors and arguments.


def test_every_error_code_has_a_class():
    with open("shared/base/errors.def") as table:
        rows = re.findall(r"^ERROR\((\w+), +(\d+),", table.read(), re.M)[1:]
    assert len(rows) > 50
    for name, code in rows:
        error = getattr(synod, name.title().replace("_", ""))("/a", "why")
        assert isinstance(error, synod.Error) and (error.code, error.name) == (int(code), name) and error.hint
        error.extra = 7
        for restored in (pickle.loads(pickle.dumps(error)), copy.copy(error)):
            assert (type(restored), str(restored), vars(restored)) == (type(error), str(error), vars(error))


def test_timeout_is_a_timeout_error():
    error = synod.Timeout("/a", message="why")
    assert isinstance(error, TimeoutError) and isinstance(error, asyncio.TimeoutError)
    assert (str(error), error.errno) == ("/a: timed out: why", None)


@pytest.mark.parametrize("error, options", [
    (TypeError, {"endpoints": 7400}), (TypeError, {"endpoints": [7400]}), (ValueError, {"endpoints": []}),
    (TypeError, {"timeout": "1"}), (ValueError, {"timeout": math.nan}),
    (TypeError, {"on_state": 1}), (TypeError, {"on_loss": asyncio.sleep}), (TypeError, {"tls": "ca.pem"}),
    (TypeError, {"credentials": 3}), (ValueError, {"user": "a", "password": "hunter\0two"}),
    (ValueError, {"resume": (2**64 + 1, b"x" * 16)}), (TypeError, {"resume": (1, "x" * 16)}),
    (synod.BadArgument, {"session_timeout": 2**32 / 1000 + 10}), (synod.Io, {"credentials": "/nowhere"}),
])
def test_wrong_arguments_are_refused(error, options):
    with pytest.raises(error) as raised:
        synod.Client(**options)
    assert "hunter" not in str(raised.value)


def test_times_are_never_truncated():
    assert [_arguments.timeout_ms(value) for value in (None, -1, 0, 1e-9, 1.5, 1e12, math.inf)] == [
        0, 1, 1, 1, 1500, 2**32 - 1, 2**32 - 1]
    assert [_arguments.duration_ms(value, "ttl") for value in (None, 0, 1e-9, 2)] == [0, 0, 1, 2000]
    for wrong in (-1, 2**32):
        with pytest.raises(ValueError, match="ttl must be between"):
            _arguments.duration_ms(wrong, "ttl")


def test_data_of_any_type_and_size(client, path):
    for data in (b"", bytearray(b"a\0b"), memoryview(b"abcd")[::2], os.urandom(1700), os.urandom(500_000)):
        client.put(path, data)
        assert client.get(path).data == bytes(data)


# Opening.


def test_endpoint_list_and_tls_files(ensemble, nowhere):
    directory = pathlib.Path(ensemble.credentials).parent
    files = synod.Tls(ensemble.authority, directory / "admin.crt", directory / "admin.key")
    with synod.Client([nowhere["endpoints"], ensemble.endpoints], tls=files) as client:
        assert client.get("/").path == "/"
        assert client.problem() is None and client.statistics().member == ensemble.endpoints


def test_password_login(ensemble, name):
    ensemble.add_user(name, {"/": "read"}, password="correct horse")
    options = {"endpoints": ensemble.endpoints, "tls": synod.Tls(ensemble.authority), "user": name}
    with synod.Client(password="correct horse", **options) as client:
        client.get("/")
        pytest.raises(synod.Denied, client.put, "/" + name)
    with synod.Client(password="wrong horse", **options) as client:
        pytest.raises(synod.WrongLogin, client.get, "/")


def test_on_loss_warns_at_a_watch_limit_and_resumes(synod_ensemble_factory, caplog):
    ensemble, losses = synod_ensemble_factory(1, settings={"limit_watches": 1}), queue.SimpleQueue()
    owner = ensemble.client(session_timeout=600, on_loss=losses.put)
    with owner.watch("/", initial=True) as watch:
        watch.next(WAIT)
        owner.put("/owned", kind="ephemeral")
        until(lambda: "on_loss is not called" in caplog.text)
    ensemble.members[0].restart()
    ensemble.client().delete("/owned")
    assert losses.get(timeout=WAIT).path == "/owned"


def test_problem_names_the_cause(nowhere):
    with synod.Client(**nowhere) as client:
        until(lambda: "refused" in str(client.problem()))
        assert (client.session, client.session_remaining, client.state.state) == (0, 0, "suspended")
        pytest.raises(synod.SessionEnded, client.session_key)
        pytest.raises(TypeError, pickle.dumps, client)


def test_resume_takes_the_session_over(ensemble, path):
    first = ensemble.client(session_timeout=60)
    first.put(path, kind="ephemeral")
    key = first.session_key()
    assert repr(key.secret) not in repr(key) and 0 < first.session_remaining <= 60
    with first, ensemble.client(resume=pickle.loads(pickle.dumps(key))) as second:
        until(lambda: second.state.session == key.id)
        first.close()
        assert second.get(path).stat.owner == second.session == key.id


# Callbacks.


def test_states_losses_and_the_log(ensemble, path, caplog):
    caplog.set_level(logging.INFO, "synod")
    losses, added, removed = queue.Queue(), [], []
    client = ensemble.client(on_state=lambda state: 1 / 0, on_loss=losses.put)
    client.add_state_listener(added.append)
    client.put(path, kind="ephemeral")
    ensemble.client().delete(path)
    loss = losses.get(timeout=WAIT)
    assert (loss.path, loss.kind, loss.cause) == (path, "deleted", "request")
    client.add_state_listener(removed.append)
    client.remove_state_listener(removed.append)
    ensemble.expire_session(client)
    until(lambda: any(state.state == "expired" and len(state) == 4 for state in added))
    assert "expired" not in [state.state for state in removed]
    assert "connected to " in caplog.text and "ZeroDivisionError" in caplog.text
    client.close()


def test_a_callback_may_call_close_and_exit(ensemble, path):
    results = queue.Queue()

    def on_loss(change):
        if change.path == path:
            raise SystemExit
        results.put(client.get("/").path)
        client.close()
        results.put(client.closed)

    client = ensemble.client(on_loss=on_loss)
    for node in (path, path + "b"):
        client.put(node, kind="ephemeral")
        ensemble.client().delete(node)
    assert (results.get(timeout=WAIT), results.get(timeout=WAIT)) == ("/", True)


async def test_coroutine_callbacks_run_in_order(ensemble, path, caplog):
    steps = []

    async def on_loss(change):
        steps.append(change.path)
        await client.get("/")
        steps.append("done")
        if len(steps) == 2:
            raise ValueError("from a callback")
        await client.close()
        steps.append("closed")

    async with ensemble.aio_client(on_loss=on_loss) as client:
        await client.put(path + "/a", kind="ephemeral", parents=True)
        await client.put(path + "/b", kind="ephemeral")
        ensemble.client().delete(path, recursive=True)
        await async_until(lambda: len(steps) == 5)
    assert sorted(steps[0:3:2]) == [path + "/a", path + "/b"] and steps[1::2] == ["done", "done"]
    assert "from a callback" in caplog.text


# Tracing and cancellation.


async def test_each_task_and_thread_has_its_own_trace(synod_ensemble_factory, tmp_path):
    async def write(number):
        with synod.trace(TRACE.replace("4bf9", "%04d" % number)):
            await asyncio.sleep(0)
            await client.put("/traced-%d" % number)

    def traces():
        lines = sorted(re.findall(r"^(?=.*(/traced-\d))(.*)\n", audit.read_text(), re.M))
        return len(lines) == 4 and [re.findall(r"(\w{4})2f3577b3", line) for _, line in lines]

    audit = tmp_path / "audit.log"
    ensemble = synod_ensemble_factory(1, settings={**STEADY, "audit": str(audit), "audit_writes": "on"})
    async with ensemble.aio_client() as client:
        await asyncio.gather(write(1), write(2))
    with synod.trace(TRACE):
        with synod.trace("malformed"):
            ensemble.client().put("/traced-3")
        ensemble.client().put("/traced-4")
    assert until(traces) == [["0001"], ["0002"], [], ["4bf9"]]


def test_cancel_interrupts_other_threads(nowhere, pool):
    cancel = synod.Cancel()

    def work(call):
        with cancel:
            call("/a")

    with synod.Client(**nowhere) as client:
        futures = [pool.submit(work, call) for call in (client.get, client.put)]
        until(lambda: client.statistics().outstanding == 2)
        futures.append(pool.submit(work, lambda path: client.watch(path).next()))
        cancel.cancel()
        futures.append(pool.submit(work, client.get))
        assert [type(future.exception(WAIT)) for future in futures] == [synod.Cancelled] * 4
        pytest.raises(synod.Timeout, client.get, "/a", timeout=0)


async def test_cancelling_tasks(nowhere):
    cancel = synod.Cancel()
    threads = threading.active_count()
    async with synod.aio.Client(**nowhere) as client:
        by_task, by_close = (asyncio.ensure_future(client.put("/a")) for _ in range(2))
        with cancel:
            by_token = asyncio.ensure_future(client.get("/a"))
        await async_until(lambda: client.statistics().outstanding == 3)
        assert threading.active_count() <= threads
        by_task.cancel()
        cancel.cancel()
        with pytest.raises(synod.Cancelled):
            await by_token
        await async_until(lambda: client.statistics().outstanding == 1)
    with pytest.raises(synod.Closed):
        await by_close
    with pytest.raises(synod.Closed):
        await client.get("/a")


# Closing.


def test_close_from_several_threads_during_calls(nowhere, pool):
    client = synod.Client(**nowhere)
    calls = [pool.submit(client.get, "/a"), pool.submit(client.put, "/a")]
    until(lambda: client.statistics().outstanding == 2)
    closes = [pool.submit(client.close) for _ in range(2)]
    client.close()
    assert [type(future.exception(WAIT)) for future in calls + closes] == [synod.Closed] * 2 + [type(None)] * 2
    for use in (client.statistics, client.problem, lambda: client.session, lambda: client.get("/a")):
        pytest.raises(synod.Closed, use)


def signal_when_waiting(client, pool):
    def send():
        until(lambda: client.statistics().outstanding == 1)
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
    return pool.submit(send)


def test_ctrl_c_cancels_the_call_and_a_handler_may_close(nowhere, pool):
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with synod.Client(**nowhere) as client:
            with pytest.raises(KeyboardInterrupt):
                signal_when_waiting(client, pool)
                client.put("/a")
            until(lambda: client.statistics().outstanding == 0)
            signal.signal(signal.SIGINT, lambda *_: client.close())
            signal_when_waiting(client, pool)
            pytest.raises(synod.Closed, client.get, "/a")
    finally:
        signal.signal(signal.SIGINT, before)


def test_finalizers_run_no_bytecode(client, path):
    """Python would discard a KeyboardInterrupt that a signal handler raises there."""
    called = set()
    before = client.statistics().watches
    sys.setprofile(lambda frame, event, _: called.add(frame.f_code.co_name))
    try:
        client.put(path)
        client.watch(path)
    finally:
        sys.setprofile(None)
    assert "put" in called and "__del__" not in called
    until(lambda: client.statistics().watches == before)


def test_a_collected_client_closes_and_warns_if_it_holds_something(ensemble, client, path):
    def drop(parent):
        with pytest.warns(ResourceWarning, match="collected without close") as warnings:
            synod.Client(**direct(ensemble), session_timeout=3600).put(parent + "/a", kind="ephemeral", parents=True)
            until(lambda: (gc.collect(), len(warnings))[1])

    synod.Client(**direct(ensemble)).put(path)  # a warning would fail the test
    check_sessions_closed(client, path, drop)


def test_asyncio_clients_leave_no_descriptors(ensemble, client):
    async def use(is_closed):
        own = synod.aio.Client(**direct(ensemble))
        await own.get("/")
        if is_closed:
            await own.close()

    def only_the_last_is_left():
        asyncio.run(use(False))
        gc.collect()
        return descriptors() <= before + 1

    client.get("/")
    before = descriptors()
    asyncio.run(use(True))
    assert descriptors() <= before
    for _ in range(3):
        asyncio.run(use(False))
    until(only_the_last_is_left)


def test_an_asyncio_client_belongs_to_one_loop(ensemble):
    client = synod.aio.Client(**direct(ensemble))
    loop = asyncio.new_event_loop()
    loop.run_until_complete(client.get("/"))
    with pytest.raises(RuntimeError, match="another event loop"):
        asyncio.run(client.get("/"))
    loop.close()
    with pytest.raises(RuntimeError, match="is closed"):
        asyncio.run(client.get("/"))
    asyncio.run(client.close())
    with pytest.raises(synod.Closed):
        asyncio.run(client.get("/"))


# Exit and fork.


def test_exit_closes_sessions_and_ends_daemon_threads_silently(ensemble, client, path):
    def run(parent):
        assert run_python(ensemble, source, parent).stderr == ""

    source = """
        import asyncio, sys, threading, synod, synod.aio

        def read(started):
            while True:
                blocking.get("/")
                started.set()

        blocking, other = synod.Client(session_timeout=3600), synod.aio.Client(session_timeout=3600)
        blocking.put(sys.argv[1] + "/a", kind="ephemeral", parents=True)
        asyncio.run(other.put(sys.argv[1] + "/b", kind="ephemeral"))
        threading.Thread(target=blocking.watch("/nothing").next, daemon=True).start()
        started = threading.Event()
        threading.Thread(target=read, args=(started,), daemon=True).start()
        started.wait()
    """
    check_sessions_closed(client, path, run)


def test_a_daemon_thread_opens_no_client_after_the_exit_handler(ensemble):
    result = run_python(ensemble, """
        import atexit, threading

        atexit.register(lambda: (exiting.set(), thread.join()))  # runs after the package's handler
        import synod

        def reopen():
            exiting.wait()
            print(synod.Client())

        exiting, thread = threading.Event(), threading.Thread(target=reopen, daemon=True)
        thread.start()
    """)
    assert (result.stdout, result.stderr) == ("", "")


def test_exit_ends_a_client_whose_finalizer_was_interrupted(ensemble):
    result = run_python(ensemble, """
        import sys, synod, synod.aio

        def interrupt(frame, *_):
            if frame.f_code.co_name == "__del__":
                raise KeyboardInterrupt

        client = synod.aio.Client()
        sys.settrace(interrupt)
        del client
    """)
    assert "KeyboardInterrupt" in result.stderr


def test_a_registration_that_is_left_in_a_closed_loop_is_collected_quietly(ensemble, name):
    async def check():
        loop.stop()
        await loop.create_future()

    loop, client = asyncio.new_event_loop(), ensemble.aio_client()
    opening = client.register(name, "10.0.0.7", 80, checks=[synod.LocalCheck("function", check, timeout=WAIT)])
    loop.call_soon(opening.send, None)
    loop.set_exception_handler(lambda *_: None)  # the check's task is destroyed with the loop
    loop.run_forever()
    loop.close()
    opening.close()
    asyncio.run(client.close())
    del opening, client
    gc.collect()


def test_a_child_leaves_the_parent_alone(ensemble, path):
    result = run_python(ensemble, """
        import asyncio, multiprocessing, os, sys, warnings, synod, synod.aio

        def is_forked(call):
            try:
                call()
            except synod.Forked as error:
                return str(error).count("was forked") == 1

        def child():
            assert is_forked(lambda: parent.get("/")) and is_forked(lambda: parent.session)
            assert is_forked(lambda: asyncio.run(other.get("/")))
            parent.close()
            asyncio.run(other.close())
            with synod.Client() as own:
                own.put(sys.argv[1] + "/child", kind="ephemeral")

        warnings.filterwarnings("ignore", ".*multi-threaded", DeprecationWarning)
        parent, other, loop = synod.Client(session_timeout=3600), synod.aio.Client(), asyncio.new_event_loop()
        parent.put(sys.argv[1] + "/parent", kind="ephemeral", parents=True)
        loop.run_until_complete(other.get("/"))
        process = multiprocessing.get_context("fork").Process(target=child)
        process.start()
        process.join()
        assert process.exitcode == 0
        if os.fork() == 0:
            loop = None
            warnings.simplefilter("ignore", ResourceWarning)
            sys.exit(0)  # runs the exit handlers
        assert os.wait()[1] == 0
        assert loop.run_until_complete(other.get(sys.argv[1] + "/parent")).stat.owner == parent.session
        loop.close()
    """, path)
    assert result.stderr == ""


def test_waits_yield_to_green_threads(ensemble, path):
    """gevent and eventlet replace these two functions, and run other green threads only inside the second."""
    run_python(ensemble, """
        import _thread, sys, threading, time, synod

        def sleep(seconds, real=time.sleep):
            if threading.current_thread() is threading.main_thread() and pending:
                client.put(pending.pop())
            real(seconds)

        _thread.start_new_thread = lambda *arguments, real=_thread.start_new_thread: real(*arguments)
        pending, time.sleep = [], sleep
        with synod.Client() as client, client.watch(sys.argv[1], initial=True) as watch:
            watch.next()
            pending.append(sys.argv[1])
            assert watch.next().changes[0].kind == "created"
    """, path)
