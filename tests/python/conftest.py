"""Fixtures and hooks for the tests of the Python package, which tests/support/pytest.sh runs."""

import asyncio
import contextlib
import faulthandler
import gc
import inspect
import itertools
import os
import sys

import pytest

from harness import STEADY
from reporting import check_member_logs, pytest_terminal_summary  # noqa: F401 (a hook)
from synod.testing import Ensemble

TIME_LIMIT = 120  # seconds for one test with its fixtures

STDERR = pytest.StashKey()
path_numbers = itertools.count(1)

for variable in list(os.environ):
    if variable.startswith("SYNOD_") and variable not in ("SYNOD_LIBRARY", "SYNOD_BIN"):
        del os.environ[variable]


@pytest.fixture(scope="session", autouse=True)
def fail_on_sanitizer_reports():
    """Check the members' logs whenever an ensemble is closed."""
    close = Ensemble.close

    def close_and_check(ensemble):
        close(ensemble)
        check_member_logs(ensemble)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Ensemble, "close", close_and_check)
        yield


@pytest.fixture(scope="module")
def shared_ensemble(request):
    """The module's ensemble.  A dict ENSEMBLE in the module overrides its arguments."""
    options = {"size": 3, "secure": True, **getattr(request.module, "ENSEMBLE", {})}
    if options["size"] == 1:
        options["settings"] = {**STEADY, **options.get("settings", {})}
    with Ensemble(**options) as ensemble:
        yield ensemble


@pytest.fixture
def ensemble(shared_ensemble):
    """The module's ensemble.  After the test, stopped or paused members run again and its clients are closed."""
    earlier = set(shared_ensemble._clients)
    pids = [member.pid for member in shared_ensemble.members]
    yield shared_ensemble
    try:
        shared_ensemble._check_exits()
    finally:
        if pids != [member.pid for member in shared_ensemble._active()]:
            shared_ensemble.heal()
        for client in set(shared_ensemble._clients) - earlier:
            client.close()


@pytest.fixture
def client(ensemble):
    """A client of the administrator."""
    return ensemble.client()


@pytest.fixture
def aio_client(ensemble):
    """An asyncio client of the administrator, for `async def` tests.  It is opened and closed in the test's loop."""
    return ensemble.aio_client


@pytest.fixture
def name():
    """A name that no other test uses, for a service or a user."""
    return f"test{next(path_numbers)}"


@pytest.fixture
def path(name):
    """A path below the root that no other test uses.  The node does not exist."""
    return "/" + name


async def run_async_test(function, arguments):
    problems = []
    asyncio.get_running_loop().set_exception_handler(lambda loop, context: problems.append(context))
    async with contextlib.AsyncExitStack() as stack:
        if "aio_client" in arguments:
            arguments["aio_client"] = await stack.enter_async_context(arguments["aio_client"]())
        await function(**arguments)
    assert not problems, "the event loop reported errors"


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem):
    """Run each `async def` test in a new event loop."""
    if not inspect.iscoroutinefunction(pyfuncitem.obj):
        return None
    arguments = {name: pyfuncitem.funcargs[name] for name in inspect.signature(pyfuncitem.obj).parameters}
    asyncio.run(run_async_test(pyfuncitem.obj, arguments))
    return True


def pytest_configure(config):
    config.stash[STDERR] = os.dup(sys.__stderr__.fileno())  # the tests' standard error is captured
    faulthandler.enable(config.stash[STDERR])


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_protocol(item):
    marker = item.get_closest_marker("time_limit")
    faulthandler.dump_traceback_later(marker.args[0] if marker else TIME_LIMIT, exit=True,
                                      file=item.config.stash[STDERR])
    yield
    faulthandler.cancel_dump_traceback_later()


def pytest_collection_finish():
    gc.freeze()  # later collections skip the modules


@pytest.hookimpl(hookwrapper=True, trylast=True)
def pytest_runtest_teardown():
    """A test that leaves a warning to the garbage collector always fails, and no finalizer runs in the next test."""
    gc.collect()
    yield
    gc.collect()
