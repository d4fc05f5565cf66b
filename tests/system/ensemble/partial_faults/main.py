"""Runs each row of the table in a process and a network of its own, and prints the bystanders' longest waits."""
import contextlib
import itertools
import logging
import multiprocessing
import os
import re
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import Any, Sequence

import synod
from bystanders import ALL_KINDS, NATIVE_KINDS, PAUSE_S, TTL_S, Bystander
from faults import TABLE, Row
from interfaces import expect
from testbed import NATIVE, WORK, Testbed, credentials

COLUMNS = ("native", "HTTP", "Consul", "ZooKeeper", "native, at the faulty member", "native, new")


class Trial:
    def __init__(self, row: Row, testbed: Testbed) -> None:
        self.row, self.testbed = row, testbed
        self.bystanders: dict[Bystander, str] = {}  # with their columns
        self.written: dict[int, float] = {}  # when the write of each tick began
        self.observer = synod.Client(",".join(f"{member.address}:{NATIVE}" for member in testbed.others),
                                     credentials=credentials("admin"))

    def add_bystanders(self, kinds: Sequence[type[Bystander]], label: str, column: str = "") -> None:
        for kind, (way, route) in itertools.product(kinds, self.testbed.routes.items()):
            bystander = kind(self.testbed, route, f"{kind.__name__.lower()}-{way}-{label}")
            self.bystanders[bystander] = column or kind.interface
            self.testbed.wait(lambda: bystander.is_ready, f"{bystander.name} has started")

    def place_bystanders(self) -> None:
        """Only native clients must survive a fault of their own member."""
        testbed, is_member_fault = self.testbed, self.row.is_member_fault
        testbed.admit_bystanders_at(*testbed.others)
        self.add_bystanders(ALL_KINDS if is_member_fault else NATIVE_KINDS, "elsewhere")
        testbed.admit_bystanders_at(testbed.target)
        if is_member_fault:
            self.add_bystanders(NATIVE_KINDS, "target", "native, at the faulty member")
        else:
            self.add_bystanders(ALL_KINDS, "target")

    def write_ticks(self) -> None:
        for tick in itertools.count(1):
            self.written[tick] = time.monotonic()
            self.observer.put("/data/tick", str(tick))
            time.sleep(PAUSE_S)

    def wait_for_progress(self) -> None:
        now, tick = time.monotonic(), len(self.written) + 1
        for bystander in self.bystanders:
            self.testbed.wait(lambda: tick in bystander.seen, f"{bystander.name} gets an event")
            self.testbed.wait(lambda: bystander.requests[-1][0] > now, f"{bystander.name} gets a response")

    def children(self, *parents: str) -> dict[str, Any]:
        return {f"{parent}/{node.path}": node.stat.modified
                for parent in parents for node in self.observer.list(parent)}

    def holdings(self) -> dict[str, Any]:
        """The nodes of all locks and instances.  Their revisions also reveal a loss that a client has repaired."""
        admin = self.testbed.admin
        usable = admin.ok("GET", "/v1/health/service/bystanders?passing")
        expect("usable instances", {entry["Service"]["ID"] for entry in usable}, {b.name for b in self.bystanders})
        contenders = self.children(*self.children("/locks"))
        keys = {entry["Key"]: entry for entry in admin.ok("GET", "/v1/kv/locks/?recurse") if entry.get("Session")}
        expect("held locks", len(contenders) + len(keys), len(self.bystanders))
        return keys | contenders | self.children("/services/bystanders")

    def outlast_a_session(self) -> None:
        """Start new clients, and wait until an abandoned session of the kind with the longest timeout has expired."""
        session = self.testbed.admin.ok("PUT", "/v1/session/create", {"TTL": f"{TTL_S}s"})["ID"]
        watch = self.observer.watch_once("/consul/sessions/" + session)
        expiry = self.testbed.background("the abandoned session", lambda: expect("event", watch.wait().kind, "deleted"))
        self.add_bystanders(NATIVE_KINDS, "new", "native, new")
        self.testbed.wait(lambda: not expiry.is_alive(), "the abandoned session has expired")

    def run(self) -> list[str]:
        testbed = self.testbed
        leader = testbed.target if self.row.role == "leader" else testbed.others[0]
        testbed.elect(leader)
        self.place_bystanders()
        before = self.holdings()
        testbed.background("the writer of ticks", self.write_ticks)
        testbed.wait(lambda: all(bystander.seen for bystander in self.bystanders), "all watches work")
        testbed.elect(leader)  # a busy machine may have caused an election
        testbed.admit_bystanders_at(*testbed.members)
        start = time.monotonic()
        with self.row.inject(testbed):
            self.outlast_a_session()
            self.wait_for_progress()
            after = self.holdings()
            expect("locks and instances", {path: after.get(path) for path in before}, before)
        waits = [[bystander.longest_wait(start, self.written) for bystander, own in self.bystanders.items()
                  if own == column] for column in COLUMNS]
        return [f"{max(column):.2f}" if column else "" for column in waits]


def table_line(*cells: object) -> str:
    return "| " + " | ".join(map(str, cells)) + " |"


def run_row(index: int) -> tuple[str, str]:
    """Return the row's line of the table, and the details of a failure."""
    row = TABLE[index]
    # Linux can share the CPUs equally between sessions.  In one session, the rows would starve each other's members.
    os.setsid()
    with contextlib.ExitStack() as stack:
        os.chdir(stack.enter_context(tempfile.TemporaryDirectory(dir=WORK)))
        logging.basicConfig(filename="clients.log", level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
        try:
            testbed = Testbed(stack)
            testbed.prepare()
            return table_line(row, *Trial(row, testbed).run()), ""
        except Exception as error:
            logs = [f"{path.stem}: {line}" for path in sorted(Path().glob("*.log"))
                    for line in path.read_text().splitlines()[-30:]]
            return table_line(row, f"FAILED: {error!s:.400}"), "\n".join([f"== {row}", *logs, traceback.format_exc()])


def main() -> None:
    selected = [index for index, row in enumerate(TABLE) if re.search(os.environ.get("FAULTS", ""), str(row))]
    assert selected, "FAULTS matches no row"
    with multiprocessing.get_context("fork").Pool(int(os.environ.get("FAULTS_JOBS", 5)), maxtasksperchild=1) as pool:
        results = []
        for line, details in pool.imap(run_row, selected):
            print(details or f"passed: {TABLE[selected[len(results)]]}", file=sys.stderr)
            results.append((line, details))
    print(table_line("Longest wait, s", *COLUMNS), "|---|" + "--:|" * len(COLUMNS), *dict(results), sep="\n")
    sys.exit(any(details for _, details in results))


main()
