"""The work of one client in the mixed scenario, and the checks of what it has seen."""

from __future__ import annotations

import concurrent.futures
import contextlib
import itertools
import threading
import time
from typing import Callable, Iterable, NamedTuple

import synod
from cluster import Cluster
from program import SHORT_SESSION, Program, until
from protocol import Failure, Remote
from steps import register

SERVICE, ROOT = "shared", "/app/shared"
DATA = ROOT + "/data"
ROLES = ("lock", "election")
PAUSE = 0.1


class Holding(NamedTuple):
    """At some time between ASKED and ANSWERED, a library said that it had this grant."""
    asked: float
    answered: float
    token: int


class Change(NamedTuple):
    revision: int
    path: str
    number: int


def read_history(ensemble: Cluster, after: int) -> list[Change]:
    page = ensemble.admin.history(DATA, start=after + 1, recursive=True)
    changes = [Change(change.revision, change.path, int(change.data)) for change in page]
    return changes + read_history(ensemble, changes[-1].revision) if page.more else changes


class Workload:
    """Takes turns with the others at a lock and an election, writes numbers, watches all writes, and is an instance.

    A holder writes its token to DATA/ROLE with its guard, also after it has lost its role."""

    def __init__(self, program: Program, after: int) -> None:
        self.name = program.library
        self.holdings: dict[str, list[Holding]] = {role: [] for role in ROLES}
        self.written: dict[int, bool] = {}  # whether each number was applied
        self.seen: list[Change] = []
        self.stays = False  # keep each role until it is lost
        self.staying: set[str] = set()
        self._is_stopping, self._is_complete = threading.Event(), threading.Event()
        self._client = program.connect(SHORT_SESSION)
        self._watch = self._client.watch(path=DATA, scope="children", after=after)
        register(self._client, program, service=SERVICE, instance=self.name, background=True)
        self.resolver = self._client.resolve(service=SERVICE)
        pool = concurrent.futures.ThreadPoolExecutor(4)
        self._writers = [pool.submit(self._repeat, step) for step in (self._lock, self._lead, self._write)]
        self._reader = pool.submit(self._read)
        for callback in pool.shutdown, self._is_complete.set, self._is_stopping.set:
            program.cleanup.callback(callback)

    def wait(self, condition: Callable[[], object], what: str) -> None:
        def poll() -> object:
            for task in *self._writers, self._reader:
                if task.done():
                    task.result()
            return condition()
        until(poll, what)

    def await_progress(self, live: Iterable[str]) -> None:
        """Wait until it has had both roles, has written and seen something new, and finds just the LIVE instances."""
        began, written, seen = time.monotonic(), len(self.written), len(self.seen)
        for role, holdings in self.holdings.items():
            self.wait(lambda: holdings and holdings[-1].asked > began, f"it gets the {role}")
        self.wait(lambda: any(list(self.written.values())[written:]), "it writes")
        self.wait(lambda: len(self.seen) > seen, "its watch advances")
        self.resolver.until(instances=sorted(live))

    def stop_writing(self) -> None:
        self._is_stopping.set()
        for task in self._writers:
            task.result()

    def _repeat(self, step: Callable[[], None]) -> None:
        while not self._is_stopping.wait(PAUSE):
            step()

    def _lock(self) -> None:
        try:
            lock = self._client.lock(path=f"{ROOT}/lock")
        except Failure as failure:
            assert failure.is_one_of(synod.Timeout), failure
            return
        self._hold("lock", lock, lock["token"])

    def _lead(self) -> None:
        candidate = self._client.campaign(path=f"{ROOT}/election", value=self.name)
        while not (state := candidate.has(ended=False))["active"] and not self._is_stopping.wait(PAUSE):
            pass
        self._hold("election", candidate, state["token"])

    def _hold(self, role: str, held: Remote, token: int) -> None:
        def write_token() -> None:
            with contextlib.suppress(Failure):
                self._client.put(path=f"{DATA}/{role}", data=str(token), guard_path=f"{ROOT}/{role}", guard_token=token)
        for checks in itertools.count(1):
            asked, state = time.monotonic(), held.state()
            if not state["active"] or (role == "election" and state["token"] != token):
                break
            self.holdings[role].append(Holding(asked, time.monotonic(), token))
            if self.stays:
                self.staying.add(role)
            if self._is_stopping.wait(PAUSE / 2) or (checks >= 2 and not self.stays):
                break
        self.staying.discard(role)
        if token:
            write_token()
        with contextlib.suppress(Failure):
            held.close()

    def _write(self) -> None:
        number, path = len(self.written) + 1, f"{DATA}/{self.name}"
        try:
            self.written[number] = bool(self._client.put(path=path, data=str(number), timeout=1))
        except Failure as failure:
            self.written[number] = failure.is_one_of(synod.Unknown) and self._read_number(path) == number

    def _read_number(self, path: str) -> int:
        try:
            return int(self._client.get(path=path)["data"])
        except Failure as failure:
            assert failure.is_one_of(synod.NotFound), failure
            return 0

    def _read(self) -> None:
        while not self._is_complete.is_set():
            try:
                event = self._watch.next(timeout=1)
            except Failure as failure:
                assert failure.is_one_of(synod.Timeout), failure
                continue
            assert not event["is_state"], "the watch has skipped changes"
            self.seen += [Change(each["revision"], each["path"], int(each["data"])) for each in event["changes"]]

    def check_holdings(self, workloads: Iterable[Workload], history: list[Change]) -> None:
        for role in ROLES:
            others = [holding for other in workloads if other is not self for holding in other.holdings[role]]
            for own in self.holdings[role]:
                overlaps = [other for other in others
                            if other.token == own.token or (other.token > own.token and other.answered < own.asked)]
                assert not overlaps, f"it reported the {role} as {own}, when another had it as {overlaps[0]}"
            tokens = [change.number for change in history if change.path == f"{DATA}/{role}"]
            assert tokens and tokens == sorted(set(tokens)), f"a write of a former holder of the {role} was not fenced"

    def check_writes(self, history: list[Change]) -> None:
        applied = [change.number for change in history if change.path == f"{DATA}/{self.name}"]
        confirmed = [number for number, is_applied in self.written.items() if is_applied]
        assert len(applied) == len(set(applied)), "a write was repeated"
        assert set(confirmed) <= set(applied), "a write was lost"
        assert confirmed == applied, "a write was applied after it had failed"

    def check_watch(self, history: list[Change]) -> None:
        """A backlog may take any time to read.  Only a watch that stops advancing times out."""
        while (revision := self.seen[-1].revision) < history[-1].revision:
            self.wait(lambda: self.seen[-1].revision > revision, f"its watch advances past {revision}")
        assert self.seen == history, "the watch has a gap or a repetition"
