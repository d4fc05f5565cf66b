"""Pipelines on connections that must stay open while the leader changes.

    elections.py SEED USER NAME=ADDRESS...
"""
import concurrent.futures
import contextlib
import sys
import threading
from typing import Iterator

import wire
from concurrent_clients import PATIENCE_S, command, report
from waiting import retry
from web import tls_context

TLS = tls_context(sys.argv[2])
MEMBERS = dict(address.split("=") for address in sys.argv[3:])
WRITES = 4  # of one pipeline
READ_WAIT_S = 5  # after which the executor fails a waiting read of other clients


def connect(member: str, timeout_ms: int = 600000) -> wire.Client:
    return retry(lambda: wire.Client(MEMBERS[member], timeout_ms, tls=TLS), wire.Closed, PATIENCE_S, pause_s=0.1)


class Writer:
    """Counts in a node of its own, whose version shows a write that is lost, repeated or out of order."""

    def __init__(self, member: str) -> None:
        self.client = connect(member)
        self.path = self.client.ok(wire.create("/app/counter", "0", wire.EPHEMERAL_SEQUENTIAL))
        self.client.ok(wire.exists(self.path, watch=True))
        self.version = 0

    def send(self) -> None:
        requests = []
        for number in range(self.version + 1, self.version + WRITES + 1):
            write = wire.set_data(self.path, str(number))
            requests += [wire.multi(write) if number % 2 else write, wire.get_data(self.path, watch=True)]
        self.client.send(*requests, wire.sync(), wire.ping())

    def check(self) -> None:
        for _ in range(WRITES):
            self.version += 1
            written, read = self.client.receive(), self.client.receive()
            assert (written.error, written.events) == (wire.OK, [(wire.DATA_CHANGED, self.path)]), written
            data, stat = read.body
            assert (int(data), stat.version, stat.mzxid) == (self.version, self.version, written.zxid), read
            assert not read.events, read
        assert [self.client.receive().error for _ in range(2)] == [wire.OK] * 2

    def run(self, stop: threading.Event) -> None:
        while not stop.wait(0.01):
            self.send()
            self.check()


@contextlib.contextmanager
def writing(members: list[str]) -> Iterator[None]:
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(members)) as pool:
        runs = [pool.submit(Writer(member).run, stop) for member in members]
        try:
            yield
        finally:
            stop.set()
        for run in runs:
            run.result()


def others(member: str) -> list[str]:
    return [name for name in MEMBERS if name != member]


def large_responses_are_given() -> None:
    with connect(command("find follower")) as client:
        value = bytes(1000000)
        client.ok(wire.create("/app/large", value))
        read, write = wire.get_data("/app/large"), wire.set_data("/app", "")
        for requests in ([write] + [read] * 40 + [write], [write, read] * 40):
            client.pipeline([wire.exists("/app")] * 100)  # small responses widen the window
            assert {response.error for response in client.pipeline(requests)} == {wire.OK}
        _, given, last = client.pipeline([write, wire.multi_read(*[read] * 20), write])
        assert [body[0] == value for _, _, body in given.body] == [True] * 20 and last.error == wire.OK


def large_reads_wait_for_a_listing_of_many_pages() -> None:
    with connect("a") as client:
        client.ok(wire.create("/app/wide"))
        child = wire.create("/app/wide/" + "x" * 4000, "", wire.EPHEMERAL_SEQUENTIAL)
        client.pipeline([child] * 1200)
        listing, *reads = client.pipeline([wire.get_children("/app/wide")] + [wire.get_data("/app/large")] * 60)
        assert len(listing.body) == 1200
        assert {read.error for read in reads} == {wire.OK}


def a_large_response_fills_its_tls_records_and_shares_none() -> None:
    with connect("a") as client:
        client.ok(wire.sync())
        client.send(wire.multi_read(*[wire.get_data("/app/large")] * 5), wire.ping())
        records = (client.socket.recv(1 << 16) for _ in range(1000))
        assert any(record.startswith(wire.pack_int(16, wire.PING_XID)) for record in records)


def a_paused_leader_keeps_its_own_clients_too() -> None:
    writers = {member: Writer(member) for member in MEMBERS}
    leader = command("pause " + command("find leader"))
    for writer in writers.values():
        writer.send()
    for member in others(leader):
        writers[member].check()
    command(f"resume {leader}")
    writers[leader].check()


def planned_changes_close_no_connection() -> None:
    follower = command("find follower")
    with writing(list(MEMBERS)):
        command(f"transfer {follower}")
        command(f"demote {follower}")
        command(f"promote {follower}")


def a_killed_leader_closes_only_its_own_connections() -> None:
    leader = command("find leader")
    writers = [Writer(member) for member in others(leader)]
    command(f"pause {leader}")
    for writer in writers:
        writer.send()
        writer.client.send(wire.close_session())
    command(f"kill {leader}")
    for writer in writers:
        writer.check()
        assert writer.client.receive().error == wire.OK
    command(f"start {leader}")


def without_a_quorum_only_sessions_that_could_expire_lose_their_connections() -> None:
    member = command("find follower")
    patient, short = Writer(member), connect(member, 2 * (READ_WAIT_S + 2) * 1000)
    for other in others(member):
        command(f"pause {other}")
    patient.send()
    short.send(wire.set_data("/app", ""))
    short.wait_closed()
    for other in others(member):
        command(f"resume {other}")
    patient.check()


if __name__ == "__main__":
    connect("a").ok(wire.create("/app"))
    for test in (large_responses_are_given, a_large_response_fills_its_tls_records_and_shares_none,
                 large_reads_wait_for_a_listing_of_many_pages, a_paused_leader_keeps_its_own_clients_too,
                 planned_changes_close_no_connection, a_killed_leader_closes_only_its_own_connections,
                 without_a_quorum_only_sessions_that_could_expire_lose_their_connections):
        report(test.__name__)
        test()
