"""The package's names and signatures: the two APIs agree, and programs written for the latest release keep working."""

import concurrent.futures
import contextlib
import importlib
import inspect
import os
import pickle
import subprocess
import sys
import threading
import time
import types
from decimal import Decimal
from fractions import Fraction

import pytest

import synod
import synod.aio
from harness import WAIT, async_until, run_python, until

ENSEMBLE = {"size": 1, "secure": False}  # a released program clears $SYNOD_CREDENTIALS
RELEASED_PROGRAMS = ("examples/python/quickstart.py", "tests/system/python/everything.py")


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    """A directory with the Python package and programs of the latest release."""
    with open("tests/support/released.sh") as releases:
        *_, version, _, commit = [line for line in releases if line.startswith("declare_release ")][-1].split()
    if subprocess.run(["git", "cat-file", "-e", commit], capture_output=True).returncode != 0:
        pytest.skip(f"the history does not contain {version}")
    directory = tmp_path_factory.mktemp("released")
    archive = subprocess.check_output(["git", "archive", commit, "client/python/synod", *RELEASED_PROGRAMS])
    subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
    return directory


def public(owner):
    """The public attributes of a class, or the classes and functions that a module defines."""
    found = {name: inspect.getattr_static(owner, name) for name in dir(owner) if not name.startswith("_")}
    if not inspect.ismodule(owner):
        return found
    return {name: value for name, value in found.items()
            if callable(value) and getattr(value, "__module__", "").split(".")[0] == owner.__name__.split(".")[0]}


def parameters(function):
    return [(parameter.name, parameter.kind, parameter.default)
            for parameter in inspect.signature(function).parameters.values()]


def has_own_api(kind):
    """Values and exceptions are shared.  Classes with methods that wait exist once for each API."""
    return inspect.isclass(kind) and hasattr(kind, "__enter__") and kind not in (synod.trace, synod.Cancel)


def test_both_apis_have_the_same_names_and_signatures():
    blocking, asynchronous = public(synod), public(synod.aio)
    assert set(asynchronous) <= set(blocking)
    assert {name for name, kind in blocking.items() if has_own_api(kind)} <= set(asynchronous)
    for name, kind in asynchronous.items():
        ours, theirs = public(kind), public(blocking[name])
        assert set(ours) - {"aclose"} == set(theirs) - {"aclose"}, name
        for member, value in theirs.items():
            assert isinstance(ours[member], property) == isinstance(value, property), (name, member)
            if inspect.isfunction(value):
                assert parameters(ours[member]) == parameters(value), (name, member)


def test_every_public_name_has_a_docstring():
    missing = []
    for module in (synod, synod.aio):
        for name, kind in public(module).items():
            members = {f"{name}.{member}": value for member, value in public(kind).items()
                       if inspect.isfunction(value) or isinstance(value, property)}
            missing += [f"{module.__name__}.{label}" for label, value in {name: kind, **members}.items()
                        if not inspect.getdoc(value) or inspect.getdoc(value).startswith(name + "(")]
    assert not missing


def check_signature(label, old, new):
    """Every call of OLD must be a call of NEW with the same meaning."""
    accepted = inspect.signature(new).parameters
    for index, parameter in enumerate(inspect.signature(old).parameters.values()):
        if parameter.kind == parameter.VAR_KEYWORD:
            continue  # the released programs pass these
        assert accepted[parameter.name].kind == parameter.kind, (label, parameter.name)
        assert parameter.kind == parameter.KEYWORD_ONLY or list(accepted)[index] == parameter.name, label
        assert parameter.default in (parameter.empty, accepted[parameter.name].default), (label, parameter.name)
    added = [parameter for name, parameter in accepted.items() if name not in inspect.signature(old).parameters]
    assert all(each.default is not each.empty or each.kind == each.VAR_KEYWORD for each in added), label


def test_the_released_names_and_signatures_remain(released, tmp_path, monkeypatch):
    (tmp_path / "synod_released").symlink_to(released / "client/python/synod")
    monkeypatch.syspath_prepend(tmp_path)
    released = importlib.import_module("synod_released")
    assert len(public(released)) > 40
    check_signature("Client", released.Client, synod.Client)
    check_signature("Error", released.Error, synod.Error)
    for name, old in public(released).items():
        new = getattr(synod, name)
        if inspect.isfunction(old):
            check_signature(name, old, new)
            continue
        assert getattr(new, "_fields", None) == getattr(old, "_fields", None), name
        assert getattr(new, "code", None) == getattr(old, "code", None) or not issubclass(old, Exception), name
        for base in old.__mro__:
            assert base not in public(released).values() or issubclass(new, getattr(synod, base.__name__)), name
        for member, value in public(old).items():
            assert hasattr(new, member) or member in getattr(new, "__annotations__", ()), (name, member)
            if inspect.isfunction(value):
                check_signature((name, member), value, getattr(new, member))


def test_unusual_arguments_and_subclasses_work(ensemble, path):
    class Application(synod.Client):
        def __init__(self):
            super().__init__(ensemble.endpoints, Decimal(30), Fraction(121, 2), credentials=ensemble.credentials)
            self._id = self._state = self._thread = self._listeners = "the application's"
            self.exists("/")

        _run = _start = _end = _open = _wait = None

    with Application() as client, ensemble.client() as other:
        assert client._state == "the application's"
        client.put(path.encode(), None, parents=1, when=[], lease=None, guard=None, ttl=None)
        client.put(path + "/expired", ttl=-1)
        assert client.transact((["get", path],), ()).nodes[0].stat.version == 0
        client.set(path, "1", when={"version": 0, "exists": 1})
        pytest.raises(TypeError, client.set, path, "2", when={"version": "1"})
        with client.watch(path + "/nothing", "node", None, 1) as watch:
            assert watch.next(-1) is None
        with client.lock(path + "/lock", None, 0, False) as lock:
            pytest.raises(synod.Timeout, other.lock, lock.path, wait=-0.5)
            lock.note = "an attribute of the application"
        registration = client.register(path[1:], "10.0.0.7", 80, tags={"blue"}, metadata={b"a": b"b"})
        registration.close(-1)
        with client.resolver("nobody") as resolver:
            pytest.raises(synod.Timeout, resolver.wait, 1, -1)
        with contextlib.suppress(synod.Timeout, synod.NoQuorum):
            client.get(path, "local", -1)


@pytest.mark.parametrize("empty", [[], (), {}])
def test_any_empty_collection_is_accepted(client, name, path, empty):
    client.register(name, "10.0.0.7", 80, tags=empty, metadata=empty).close()
    client.put(path, when=empty)
    assert client.transact([("delete", path, None, {"when": empty})], empty, empty).held


def test_a_refused_argument_also_raises_bad_argument(client, path):
    for builtin, call in (
            (TypeError, lambda: client.get(None)),
            (TypeError, lambda: client.transact([("put", None)])),
            (TypeError, lambda: client.register("web", "10.0.0.7", 80, tags=[None])),
            (ValueError, lambda: client.register("web", "10.0.0.7", 70000)),
            (ValueError, lambda: client.transact([], [(None, "version", 1)])),
            (ValueError, lambda: client.lock(path, holders=-1)),
            (ValueError, lambda: client.lease(-1)),
            (ValueError, lambda: client.put(path, when={"version": -1})),
            (ValueError, lambda: client.put(path, lease=-1)),
            (ValueError, lambda: client.put(path, guard=(path, -1))),
            (ValueError, lambda: client.resolver("web").wait(-1))):
        error = pytest.raises(synod.BadArgument, call).value
        copy = pickle.loads(pickle.dumps(error))
        assert isinstance(copy, builtin) and (type(copy), str(copy)) == (type(error), str(error))
        assert copy.code == synod.BadArgument.code


def test_a_time_may_exceed_the_range_of_a_float(client, path):
    client.put(path, timeout=10**400)
    with client.watch(path + "/nothing") as watch:
        assert watch.next(-10**400) is None
    pytest.raises(ValueError, client.lease, 10**400)


def test_an_old_python_is_refused():
    assert "needs Python 3.11 or later, and this is Python 3.8" in run_python(None, """
        import sys
        sys.version_info = (3, 8, 18)
        try:
            import synod
        except ImportError as error:
            print(error)
    """).stdout


async def test_any_thread_reads_the_state_of_an_asyncio_client(aio_client):
    await async_until(lambda: aio_client.state.state == "connected")
    with concurrent.futures.ThreadPoolExecutor(1) as worker:
        assert worker.submit(lambda: aio_client.state).result(WAIT) is aio_client.state


async def test_a_cache_with_no_wait_returns_unloaded(ensemble, client, aio_client, path):
    ensemble.members[0].pause()
    try:
        blocking, asynchronous = client.cache(path, wait=0), await aio_client.cache(path, wait=0)
        assert not blocking.status.is_loaded and not asynchronous.status.is_loaded
    finally:
        ensemble.members[0].resume()
    blocking.wait(0, WAIT)
    await asynchronous.wait(0, WAIT)


def test_a_copy_keeps_a_file_that_was_created_meanwhile(ensemble, client, tmp_path):
    file = tmp_path / "copy"
    client.exists("/")
    with concurrent.futures.ThreadPoolExecutor(1) as worker:
        ensemble.members[0].pause()
        try:
            copying = worker.submit(client.copy_database, file, timeout=WAIT)
            until(lambda: os.listdir(tmp_path))
            file.write_text("other")
        finally:
            ensemble.members[0].resume()
        pytest.raises(synod.Io, copying.result, WAIT).match("exists")
    assert os.listdir(tmp_path) == ["copy"] and file.read_text() == "other"


def test_a_star_import_replaces_no_common_name():
    names = {"client": 1, "retry": 1, "Queue": 1, "Counter": 1}
    exec("from synod import *", names)
    assert names["client"] == names["retry"] == names["Queue"] == names["Counter"] == 1
    assert set(public(synod)) - set(names) == {"Barrier"}


def test_a_worker_acquires_locks_for_other_threads(client, path):
    def nest():
        with client.lock(path):
            client.lock(path)

    with concurrent.futures.ThreadPoolExecutor(1) as worker:
        with worker.submit(client.lock, path).result(WAIT):
            pass
        lock = worker.submit(client.lock, path).result(WAIT)
        pytest.raises(synod.Timeout, worker.submit(client.lock, path, wait=0.01).result, WAIT)
        lock.release()
        pytest.raises(synod.Exists, worker.submit(nest).result, WAIT)
    lock = client.lock(path)
    pytest.raises(synod.Exists, client.lock, path)


def run_released(ensemble, client, program, **environment):
    if client.exists("/quickstart"):
        client.delete("/quickstart", recursive=True)
    subprocess.run([sys.executable, program], stdout=subprocess.DEVNULL, env={**ensemble.environment(), **environment},
                   timeout=WAIT, check=True)


@pytest.mark.parametrize("program", RELEASED_PROGRAMS)
def test_the_released_programs_run(ensemble, client, released, program):
    run_released(ensemble, client, released / program)


def test_the_released_package_works_with_this_library(ensemble, client, released):
    run_released(ensemble, client, released / RELEASED_PROGRAMS[0], PYTHONPATH=os.fspath(released / "client/python"))


# The callback thread must not make programs miss events.


@contextlib.contextmanager
def late_callbacks(monkeypatch):
    """The callback threads deliver nothing until a caller waits for them."""
    is_awaited = threading.Event()

    def deliver(*arguments, real=synod._blocking._deliver):
        is_awaited.wait(WAIT)
        return real(*arguments)

    def join(thread, timeout=None, real=threading.Thread.join):
        is_awaited.set()
        real(thread, timeout)

    monkeypatch.setattr("synod._blocking._deliver", deliver)
    monkeypatch.setattr("synod._blocking._CALLBACK_WAIT_S", WAIT)
    monkeypatch.setattr("synod._blocking.time", types.SimpleNamespace(
        monotonic=time.monotonic, sleep=lambda seconds: (is_awaited.set(), time.sleep(seconds))))
    monkeypatch.setattr("threading.Thread.join", join)
    try:
        yield
    finally:
        is_awaited.set()


@pytest.mark.parametrize("call", [lambda client: client.exists("/"), lambda client: client.lock("/first"),
                                  lambda client: client.register("first", "10.0.0.7", 80)])
def test_the_first_call_returns_after_on_state(ensemble, monkeypatch, call):
    monkeypatch.setattr("synod._blocking._STATE_WAIT_S", WAIT)
    states = []
    with late_callbacks(monkeypatch), ensemble.client(on_state=states.append) as client:
        call(client)
        assert "connected" in [state.state for state in states]


def test_close_delivers_the_queued_states(ensemble, monkeypatch):
    monkeypatch.setattr("synod._blocking._STATE_WAIT_S", 0)
    states = []
    with late_callbacks(monkeypatch):
        with ensemble.client(on_state=states.append) as client:
            client.exists("/")
            assert not states
        assert "connected" in [state.state for state in states]


def test_the_exit_handler_delivers_the_queued_states(ensemble):
    assert "connected" in run_python(ensemble, """
        import sys, time, synod

        def deliver(*arguments, real=synod._blocking._deliver):
            while not (synod._handle.exiting.is_set() and client.closed):
                time.sleep(0.001)
            return real(*arguments)

        synod._blocking._deliver, synod._blocking._STATE_WAIT_S = deliver, 0
        synod._blocking._CALLBACK_WAIT_S = int(sys.argv[1])
        client = synod.Client(on_state=lambda state: print(state.state))
        client.exists("/")
    """, WAIT).stdout


@pytest.mark.parametrize("end", [lambda client, lock: lock.close(), lambda client, lock: client.close()])
def test_an_on_lost_that_is_due_is_delivered(ensemble, monkeypatch, path, end):
    lost = []
    with late_callbacks(monkeypatch), ensemble.client() as client:
        lock = client.lock(path, on_lost=lost.append)
        client.delete(lock.contender)
        assert lock.wait_lost(WAIT) and not lost
        end(client, lock)
        assert lost == [lock]


def test_a_caller_may_hold_a_mutex_that_callbacks_need(ensemble, monkeypatch, path):
    def callback(_):
        with mutex:
            pass

    monkeypatch.setattr("synod._blocking._STATE_WAIT_S", 0.01)
    monkeypatch.setattr("synod._blocking._CALLBACK_WAIT_S", 0.01)
    with (mutex := threading.Lock()), ensemble.client(on_state=callback) as client:
        lock = client.lock(path, on_lost=callback)
        client.delete(lock.contender)
        assert lock.wait_lost(WAIT)
        lock.close()


def test_a_callback_does_not_wait_for_itself(ensemble, monkeypatch, path):
    def on_lost(lock):
        lock.close()
        client.close()
        is_done.set()

    monkeypatch.setattr("synod._blocking._CALLBACK_WAIT_S", 10 * WAIT)
    client, is_done = ensemble.client(), threading.Event()
    ensemble.client().delete(client.lock(path, on_lost=on_lost).contender)
    assert is_done.wait(WAIT)
