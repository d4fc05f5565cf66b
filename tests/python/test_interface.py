"""The package's names and signatures: the two APIs agree, and programs written for 0.2.0 keep working."""

import concurrent.futures
import contextlib
import inspect
import os
import subprocess
import sys
import types
from decimal import Decimal
from fractions import Fraction

import pytest

import synod
import synod.aio
from harness import WAIT, until

ENSEMBLE = {"size": 1, "secure": False}  # a released program clears $SYNOD_CREDENTIALS
RELEASE = "c0e265de45926afe62c13267283c461aa9f48198"
RELEASED_MODULE = os.path.join("client", "python", "synod.py")  # only in the history
REWORDED = {"others held it": "held by another session",  # messages of the C library
            "a password without a user": "a password is set without a user"}


def released_file(name):
    shown = subprocess.run(["git", "show", f"{RELEASE}:{name}"], capture_output=True, text=True)
    if shown.returncode != 0:
        pytest.skip("the history does not contain 0.2.0")
    return shown.stdout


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
        assert list(accepted)[index] == parameter.name and accepted[parameter.name].kind == parameter.kind, label
        assert parameter.default in (parameter.empty, accepted[parameter.name].default), (label, parameter.name)
    added = [parameter for name, parameter in accepted.items() if name not in inspect.signature(old).parameters]
    assert all(each.default is not each.empty or each.kind == each.VAR_KEYWORD for each in added), label


def test_the_released_names_and_signatures_remain():
    released = types.ModuleType("released")
    exec(released_file(RELEASED_MODULE), vars(released))
    assert len(public(released)) > 40
    check_signature("Client", released.Client, synod.Client)
    check_signature("Error", released.Error, synod.Error)
    for name, old in public(released).items():
        new = getattr(synod, name)
        assert getattr(new, "_fields", None) == getattr(old, "_fields", None), name
        assert getattr(new, "code", None) == getattr(old, "code", None) or not issubclass(old, Exception), name
        for base in old.__mro__:
            assert base not in public(released).values() or issubclass(new, getattr(synod, base.__name__)), name
        for member, value in public(old).items():
            assert hasattr(new, member) or member in getattr(new, "__annotations__", ()), (name, member)
            if inspect.isfunction(value):
                check_signature((name, member), value, getattr(new, member))


def test_unusual_released_usage_still_works(ensemble, path):
    class Application(synod.Client):
        def __init__(self):
            self.state, self.closed = "starting", None
            super().__init__(ensemble.endpoints, Decimal(30), Fraction(121, 2), credentials=ensemble.credentials)

    with Application() as client, ensemble.client() as other:
        assert (client.state, client.closed) == ("starting", None)
        client.put(path.encode(), None, parents=1, when=[], lease=None, guard=None, ttl=None)
        client.put(path + "/expired", ttl=-1)
        assert client.transact((["get", path],), ()).nodes[0].stat.version == 0
        client.set(path, "1", when={"version": 0.0, "exists": 1})
        client.set(path, "2", when={"version": "1"})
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


def start(ensemble, program, *arguments, **environment):
    source = released_file(program)
    for old, new in REWORDED.items():
        source = source.replace(old, new)
    return subprocess.Popen([sys.executable, "-c", source, *arguments], stdout=subprocess.DEVNULL,
                            env={**ensemble.environment(), **environment})


def test_the_released_programs_run(ensemble, client):
    with start(ensemble, "tests/programs/python.py") as threads:
        try:
            until(lambda: threads.poll() is not None or
                  (client.exists("/progress/python") and int(client.get("/progress/python").data) > 5))
            client.put("/over")
            assert threads.wait(WAIT) == 0
        finally:
            threads.kill()
    for program in ("examples/quickstart.py", "tests/programs/everything.py"):
        with start(ensemble, program) as process:
            try:
                assert process.wait(WAIT) == 0, program
            finally:
                process.kill()


def test_the_released_module_works_with_this_library(ensemble, client, tmp_path):
    (tmp_path / "synod.py").write_text(released_file(RELEASED_MODULE))
    if client.exists("/quickstart"):
        client.delete("/quickstart", recursive=True)
    with start(ensemble, "examples/quickstart.py", PYTHONPATH=os.fspath(tmp_path)) as process:
        assert process.wait(WAIT) == 0
