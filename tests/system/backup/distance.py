"""A backup keeps its connection, and commands on subtrees need far fewer round trips than there are nodes."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
import sys
from pathlib import Path

from relays import Relay

SYNOD, MEMBER, OUT = sys.argv[1], sys.argv[2], Path(sys.argv[3])
PARENTS = 400
DELAY_S = 0.03


class CountingRelay(Relay):
    """Delays responses, and measures the longest chain of requests that each follow a response to the one before."""

    def __init__(self, cut_at_bytes: int | None = None) -> None:
        super().__init__(MEMBER)
        self.connections = self.round_trips = self.received = self._answered = 0
        self._cut_at_bytes = cut_at_bytes

    async def _copy_requests(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        def count(data: bytes) -> bytes:
            self.round_trips = self._answered + 1
            return data

        self.connections += 1
        await self._copy(reader, writer, count)

    async def _copy_responses(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        queue: asyncio.Queue[tuple[float, int, bytes]] = asyncio.Queue()

        async def deliver() -> None:
            while (item := await queue.get())[2] and not writer.is_closing():
                await asyncio.sleep(item[0] - self._loop.time())
                self._answered = max(self._answered, item[1])
                self.received += len(item[2])
                writer.write(item[2])
                if self._cut_at_bytes is not None and self.received > self._cut_at_bytes:
                    self._cut_at_bytes = None
                    self._cut()
            writer.close()

        delivery = asyncio.create_task(deliver())
        while data := await reader.read(self.CHUNK_BYTES):
            queue.put_nowait((self._loop.time() + DELAY_S, self.round_trips, data))
        queue.put_nowait((0, 0, b""))
        await delivery


def synod(*words: object, endpoint: str = MEMBER) -> str:
    return subprocess.check_output([SYNOD, "-e", endpoint, "--timeout", "60", *map(str, words)], text=True)


def pipelined(*words: object) -> str:
    with CountingRelay() as relay:
        output = synod(*words, endpoint=relay.address)
    print(words[0], "round trips:", relay.round_trips)
    assert 0 < relay.round_trips < PARENTS / 2, words
    return output


def make_files(top: Path, about: str) -> Path:
    for i in range(PARENTS):
        (top / f"{i:03}").mkdir(parents=True)
        (top / f"{i:03}" / ".synod-node").write_text(about)
    return top


def check_subtrees() -> None:
    files = make_files(OUT / "files", "kind: persistent\nsequence: 9\n")
    for parent in files.iterdir():
        (parent / "leaf").write_text(parent.name)
    pipelined("import", files, "/app")
    tree = json.loads(pipelined("tree", "--json", "/app"))
    assert [(node["name"], node["stat"]["sequence"], node["children"][0]["name"]) for node in tree["children"]] == [
        (f"{i:03}", 9, "leaf") for i in range(PARENTS)]
    pipelined("export", "/app", OUT / "exported")
    synod("backup", OUT / "small.db")
    synod("delete", "-r", "/app")
    pipelined("restore", OUT / "small.db", "/app")

    synod("import", make_files(OUT / "expiring", "kind: ttl\nttl_ms: 3600000\n"), "/ttl")
    pipelined("import", "--persistent", make_files(OUT / "lasting", "kind: persistent\n"), "/ttl")
    assert {node["stat"]["kind"] for node in json.loads(synod("ls", "--json", "/ttl"))} == {"persistent"}


def check_sync() -> None:
    """The round trips for one changed file do not depend on the number of nodes."""
    round_trips = []
    for directories in 1, 100:
        top, path = OUT / f"sync-{directories}", f"/sync-{directories}"
        for i in range(directories):
            (top / f"{i:02}").mkdir(parents=True)
            for j in range(100):
                (top / f"{i:02}" / f"{j:02}").write_text(f"{i} {j}")
        if directories > 1:
            refused = subprocess.run([SYNOD, "-e", MEMBER, "import", "--sync", top, path],
                                     capture_output=True, text=True)
            assert refused.returncode == 2 and "10,000 operations" in refused.stderr, refused
            assert path[1:] not in synod("ls", "/").split()
            synod("import", top, path)
        synod("import", "--sync", top, path)
        (top / "00" / "00").write_text("changed")
        with CountingRelay() as relay:
            report = json.loads(synod("import", "--sync", "--json", top, path, endpoint=relay.address))
        assert [change["path"] for change in report["changes"]] == [f"{path}/00/00"], report
        round_trips.append(relay.round_trips)
    print("sync round trips:", round_trips)
    assert 0 < max(round_trips) < 40


def check_follow() -> None:
    """After check_sync(): a change in 10,000 nodes reaches the command with one read for each other path."""
    words = "follow", "/sync-100", "/sync-1", "--service", "web", "--", "jq", "-c", "[.nodes[].data] | [length, .[-1]]"
    reader = "--credentials", os.environ["ENSEMBLE_PKI"] + "/reader/credentials"  # its permissions are checked per node
    with CountingRelay() as relay, \
            subprocess.Popen([SYNOD, "-e", relay.address, *reader, *words], stdout=subprocess.PIPE) as follow:
        try:
            assert json.loads(follow.stdout.readline()) == [10203, "99 99"]
            start = relay.round_trips
            (OUT / "sync-100" / "99" / "99").write_text("followed")
            synod("import", "--sync", OUT / "sync-100", "/sync-100")
            assert json.loads(follow.stdout.readline()) == [10203, "followed"]
        finally:
            follow.terminate()
    print("follow round trips:", start, "to start,", relay.round_trips - start, "for a change")
    assert 0 < start < 100 and relay.round_trips - start < 40  # with room for pings


def check_backups() -> None:
    (OUT / "large").mkdir()
    for i in range(12):
        (OUT / "large" / str(i)).write_bytes(os.urandom(1000000))
    synod("import", OUT / "large", "/large")
    with CountingRelay() as whole:
        synod("backup", OUT / "whole.db", endpoint=whole.address)
    size = (OUT / "whole.db").stat().st_size
    with CountingRelay(cut_at_bytes=size * 3 // 4) as broken:
        synod("backup", OUT / "resumed.db", endpoint=broken.address)
    print("backup:", size, "bytes;", whole.connections, whole.received, "resumed:", broken.connections, broken.received)
    assert whole.connections < 8 and size / 2 < whole.received < size * 1.1
    assert broken.received < size * 1.5
    synod("backup", "--verify", OUT / "resumed.db")


check_subtrees()
check_backups()
check_sync()
check_follow()
