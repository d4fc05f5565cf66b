"""Closing a client stops the work under its locks and terms before another client can start."""

import contextlib
import time
from pathlib import Path
from typing import Any

import pytest

import synod
from cluster import Cluster
from harness import STEADY
from program import SHORT_SESSION, Program, until
from protocol import WAIT, Failure, Remote
from steps import await_contenders, contenders, throughout

ENSEMBLE = {"settings": STEADY}

NEVER_MS = 600_000  # as a lock delay it outlasts every wait, so a successor starts only after a release

each_form = pytest.mark.parametrize("form", ["campaign", "work"])


class Journal:
    """The lines that the work at one path has written."""

    def __init__(self, program: Program, ensemble: Cluster, form: str) -> None:
        self._path, self._form = program.path, form
        self._file = Path(ensemble.directory, program.name + ".journal")
        self._file.touch()

    def start_work(self, client: Remote, **options: Any) -> None:
        try:
            client.start(self._form, path=self._path, journal=str(self._file), **options).result()
        except Failure as failure:
            if failure.is_one_of(synod.Unsupported):
                pytest.skip("the library has no scoped lock")
            raise

    def read(self) -> list[str]:
        """Return the lines, with the holders numbered from 1 instead of their tokens."""
        lines = [line.split() for line in self._file.read_text().split("\n")[:-1]]
        tokens = sorted({int(token) for _, token in lines})
        return [f"{word} {tokens.index(int(token)) + 1}" for word, token in lines]

    def through(self, line: str) -> list[str]:
        until(lambda: line in self.read(), f"the journal has the line '{line}'")
        return self.read()


def close(client: Remote) -> None:
    """On a slow machine, closing may give up waiting for the ensemble's response."""
    with contextlib.suppress(Failure):
        client.close()


@each_form
def test_closing_waits_for_the_work_and_then_releases(program: Program, ensemble: Cluster, form: str) -> None:
    client, journal = program.connect(), Journal(program, ensemble, form)
    journal.start_work(client, stop_ms=700, delay_ms=NEVER_MS)
    journal.through("begin 1")
    journal.start_work(program.connect())
    await_contenders(ensemble, program.path, 2)
    close(client)
    assert "end 1" in journal.read()
    assert journal.through("begin 2") == ["begin 1", "end 1", "begin 2"]


@each_form
def test_the_work_can_close_its_own_client(program: Program, ensemble: Cluster, form: str) -> None:
    journal = Journal(program, ensemble, form)
    with ensemble.admin.lock(program.path):
        journal.start_work(program.connect(), stop_ms=700, delay_ms=NEVER_MS, close_client=True)
        await_contenders(ensemble, program.path, 2)
        journal.start_work(program.connect())
        await_contenders(ensemble, program.path, 3)
    assert journal.through("begin 2") == ["begin 1", "closed 1", "end 1", "begin 2"]


@each_form
def test_work_that_outlasts_the_wait_leaves_the_session_to_expire(program: Program, ensemble: Cluster,
                                                                  form: str) -> None:
    client, journal, delay = program.connect(SHORT_SESSION), Journal(program, ensemble, form), 1.0
    journal.start_work(client, stop_ms=NEVER_MS, delay_ms=round(delay * 1000))
    journal.through("begin 1")
    contender, last_held = contenders(ensemble, program.path)[0], time.monotonic()
    close(client)
    assert time.monotonic() - last_held >= delay

    def is_gone() -> bool:
        nonlocal last_held
        asked = time.monotonic()
        if exists := ensemble.admin.exists(contender):
            last_held = asked
        return not exists
    until(is_gone, "the session expires")
    with ensemble.admin.lock(program.path, wait=WAIT):
        assert time.monotonic() - last_held >= delay * 0.9  # a member's timers are coarse
    assert ensemble.admin.history(contender)[-1].cause == "expired"
    assert journal.read() == ["begin 1"]


def test_a_closing_client_withdraws_its_waiters_and_keeps_its_session(program: Program, ensemble: Cluster) -> None:
    client, journal = program.connect(SHORT_SESSION), Journal(program, ensemble, "campaign")
    journal.start_work(client, stop_ms=NEVER_MS, delay_ms=NEVER_MS)
    journal.through("begin 1")
    taken = [program.path + "-lock", program.path + "-election"]
    for path in taken:
        program.cleanup.enter_context(ensemble.admin.lock(path))
    waiter = client.start("lock", path=taken[0])
    client.campaign(path=taken[1])
    for path in taken:
        await_contenders(ensemble, path, 2)
    closing = client.start("close")
    for path in taken:
        await_contenders(ensemble, path, 1)
    with pytest.raises(Failure):
        waiter.result()
    for _ in throughout(1.5 * SHORT_SESSION):
        assert contenders(ensemble, program.path) and not closing.is_done()
