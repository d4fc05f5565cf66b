"""Fixtures for pytest.

    @pytest.mark.synod(size=3, secure=True)              # optional: the arguments of Ensemble
    def test_failover(synod_ensemble, synod_client):
        synod_client.put("/config", "blue")
        synod_ensemble.leader().kill()
        assert synod_client.get("/config").data == b"blue"

pytest finds this plugin if pip has installed the package.  Otherwise pass `-p synod.testing.plugin`, or write
`pytest_plugins = ["synod.testing.plugin"]` in conftest.py.  The report of a failed test shows the members' logs.

PYTEST_DONT_REWRITE: this module has no assertions, so importing it before pytest does is harmless.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Generator, Iterator
from typing import Any

import pytest

from .. import Client
from .ensemble import Ensemble, _open_ensembles


def pytest_configure(config: pytest.Config) -> None:
    """Declare the marker."""
    config.addinivalue_line("markers", "synod(size=1, **options): arguments of the Ensemble in synod_ensemble")


def pytest_runtest_makereport() -> Generator[None, Any, None]:
    """Add the logs of the running ensembles to the report of a failure."""
    report = (yield).get_result()
    if report.failed:
        report.sections.extend(("Synod members", ensemble.logs()) for ensemble in _open_ensembles)


pytest.hookimpl(hookwrapper=True)(pytest_runtest_makereport)  # the decorator has no types in pluggy 1.0


@pytest.fixture
def synod_ensemble_factory() -> Iterator[Callable[..., Ensemble]]:
    """A function that starts an Ensemble with the given arguments.  The ensembles are closed after the test."""
    with contextlib.ExitStack() as stack:
        yield lambda *arguments, **options: stack.enter_context(Ensemble(*arguments, **options))


@pytest.fixture
def synod_ensemble(request: pytest.FixtureRequest, synod_ensemble_factory: Callable[..., Ensemble]) -> Ensemble:
    """A new Ensemble for this test: one member, or as the closest marker `synod` specifies."""
    marker = request.node.get_closest_marker("synod")
    return synod_ensemble_factory(*marker.args, **marker.kwargs) if marker else synod_ensemble_factory()


@pytest.fixture
def synod_client(synod_ensemble: Ensemble) -> Client:
    """A client of synod_ensemble."""
    return synod_ensemble.client()
