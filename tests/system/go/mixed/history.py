"""Checks what the workers have printed against the ensemble's own history.

    held ROLE TOKEN NS     after this CLOCK_MONOTONIC time, the library said that the worker had the lock or led
    wrote N APPLIED        the put of N to /shared/data/WORKER; after an unknown outcome, a read decided APPLIED
    saw REVISION NUMBER    its watch of /shared/data reported a change with this data
    usable COUNT           its resolver has this many instances

A holder puts its token to /shared/data/ROLE with its guard.  The Go worker repeats that after it has lost its role.
"""
from pathlib import Path
from typing import NamedTuple

ROLES = ("lock", "election")


class Change(NamedTuple):
    revision: int
    name: str
    number: int


class Report:
    """The growing output of one worker."""

    def __init__(self, path: Path) -> None:
        self._file = path.open()
        self._partial = ""
        self._rows: dict[str, list[tuple[int, ...]]] = {}

    def __getitem__(self, words: str) -> list[tuple[int, ...]]:
        """Return the numbers of each line that has these words."""
        *lines, self._partial = (self._partial + self._file.read()).split("\n")
        for line in lines:
            key = line.rstrip("0123456789 ")
            self._rows.setdefault(key, []).append(tuple(map(int, line[len(key):].split())))
        return self._rows.get(words, [])


def check_holders(reports: dict[str, Report], changes: list[Change]) -> None:
    for role in ROLES:
        beats = sorted((ns, token, name) for name, report in reports.items() for token, ns in report["held " + role])
        for earlier, later in zip(beats, beats[1:]):
            assert earlier[1:] == later[1:] or earlier[1] < later[1], f"overlapping holders: {role} {earlier} {later}"
        tokens = [change.number for change in changes if change.name == role]
        assert tokens and tokens == sorted(tokens), f"a write of a former holder was not fenced: {role}"
        print(f"{role}: {len({beat[1] for beat in beats})} grants without overlap")


def check_writes(name: str, report: Report, changes: list[Change]) -> None:
    last = report["wrote"][-1][0]  # the worker was killed during the next
    applied = [change.number for change in changes if change.name == name and change.number <= last]
    confirmed = [number for number, is_applied in report["wrote"] if is_applied]
    assert len(applied) == len(set(applied)), f"{name}: a write was repeated"
    assert set(confirmed) <= set(applied), f"{name}: a write was lost"
    assert confirmed == applied, f"{name}: a write was applied after it had failed"
    print(f"{name}: {len(applied)} writes applied once, {last - len(applied)} failed and never applied")


def check_watch(name: str, report: Report, changes: list[Change]) -> None:
    seen = report["saw"]
    assert seen == [(change.revision, change.number) for change in changes[:len(seen)]], \
        f"{name}: the watch has a gap or a repetition"
    print(f"{name}: {len(seen)} changes without a gap")
