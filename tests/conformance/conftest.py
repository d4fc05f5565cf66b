"""Runs each scenario for all adapters at once, each in a thread, and reports it as one test for each adapter."""

from __future__ import annotations

import concurrent.futures
import contextlib
import inspect
import itertools
import os
from pathlib import Path
from typing import Any, Iterator

import pytest

from cluster import Cluster
from hosts import Host
from program import Program, Rendezvous
from reporting import check_member_logs, pytest_terminal_summary  # noqa: F401 (a hook)

COMMANDS = {path.stem: path.read_text().splitlines()
            for path in sorted(Path(os.environ["CONFORMANCE_DIR"]).glob("*.command"))}
OUTCOME = pytest.StashKey[tuple[BaseException | None, str]]()  # the error and the transcript
scenario_numbers = itertools.count(1)

for variable in [name for name in os.environ if name.startswith(("SYNOD_", "LD_PRELOAD"))]:
    if variable not in ("SYNOD_LIBRARY", "SYNOD_SETUP_CLI"):
        del os.environ[variable]


@pytest.fixture(scope="session")
def hosts() -> Iterator[dict[str, Host]]:
    """The hosts of the members and of the adapters, by name."""
    with contextlib.ExitStack() as stack:
        yield {name: stack.enter_context(Host(number)) for number, name in enumerate([*"123", *COMMANDS, "4"], 11)}


@pytest.fixture(scope="module")
def ensemble(request: pytest.FixtureRequest, hosts: dict[str, Host]) -> Iterator[Cluster]:
    """The module's ensemble.  A dict ENSEMBLE in the module has further arguments for it."""
    options = getattr(request.module, "ENSEMBLE", {})
    with Cluster([hosts[name] for name in "1234"[:3 + options.get("learners", 0)]], **options) as cluster:
        yield cluster
    check_member_logs(cluster)


@pytest.fixture(params=COMMANDS)
def program(hosts: dict[str, Host], ensemble: Cluster) -> None:
    """Makes one test for each adapter.  pytest_pyfunc_call() passes the Program instead."""


def other_parameters(item: pytest.Function) -> dict[str, Any]:
    return {name: value for name, value in item.callspec.params.items() if name != "program"}


def run_part(item: pytest.Function, arguments: dict[str, Any], program: Program, rendezvous: Rendezvous) -> None:
    error: BaseException | None = None
    try:
        with program.cleanup:
            item.obj(**{**arguments, "program": program})
    except BaseException as raised:  # pytest's skip is not an Exception
        error = raised
    rendezvous.leave()
    for problem in filter(None, [adapter.close() for adapter in program.adapters]):
        error = error or AssertionError(problem)
    item.stash[OUTCOME] = error, "\n\n".join(adapter.transcript() for adapter in program.adapters)


def run_scenario(first: pytest.Function) -> None:
    items = [item for item in first.session.items
             if item.obj is first.obj and other_parameters(item) == other_parameters(first)]
    arguments = {name: first.funcargs[name] for name in inspect.signature(first.obj).parameters}
    ensemble, hosts = first.funcargs["ensemble"], first.funcargs["hosts"]
    rendezvous, number = Rendezvous(len(items)), next(scenario_numbers)

    def run(item: pytest.Function) -> None:
        library = item.callspec.params["program"]
        program = Program(library, number, COMMANDS[library], hosts[library], ensemble, rendezvous)
        run_part(item, arguments, program, rendezvous)
    with concurrent.futures.ThreadPoolExecutor(len(items)) as pool:
        list(pool.map(run, items))
    if any(not member.is_running or member.is_paused for member in ensemble.members):
        ensemble._check_exits()
        ensemble.heal()


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool:
    if OUTCOME not in pyfuncitem.stash:
        run_scenario(pyfuncitem)
    error, transcript = pyfuncitem.stash[OUTCOME]
    if error is not None:
        pyfuncitem.add_report_section("call", "adapter", transcript)
        raise error
    return True
