"""The part `versions` of operations.sh: the longest small write of one client while another runs a large command."""
import os
import statistics
import subprocess
import time
from collections.abc import Callable

import synod

NODES, RUNS = int(os.environ["BENCH_VERSIONED"]), int(os.environ["BENCH_RUNS"])
ATOMIC_NODES = min(NODES, 5000)
TOP = "/config/bench"
SYNOD = os.path.join(os.environ["SYNOD_BIN"], "synod")
client = synod.Client(timeout=300)


def fill(count: int, value: bytes) -> int:
    """Write the first COUNT nodes, and return the last revision."""
    for first in range(0, count, 1000):
        client.transact([("put", f"{TOP}/{number}", value * 100) for number in range(first, min(first + 1000, count))])
    return client.put("/probe")


def longest_write_ms(words: list[str]) -> float:
    longest_s = 0.0
    with subprocess.Popen(words, stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:
            start = time.perf_counter()
            client.put("/probe", b"x")
            longest_s = max(longest_s, time.perf_counter() - start)
    assert process.returncode == 0, words
    return longest_s * 1000


def measure(name: str, words: list[str], prepare: Callable[[], object] = lambda: None) -> None:
    samples = []
    for _ in range(RUNS):
        prepare()
        samples.append(longest_write_ms(words))
    print(f"{name:<42} write {statistics.median(samples):.1f} ({min(samples):.1f}-{max(samples):.1f}) ms", flush=True)


def main() -> None:
    command = [SYNOD, "--quiet", "--timeout", "300"]
    subprocess.run([*command, "versions", "keep", "/config", "--bytes", "16G"], check=True)
    client.put("/config")
    client.put(TOP)
    good = str(fill(NODES, b"a"))
    rollback = [*command, "rollback", TOP, "--to", good]
    fill(NODES, b"b")
    measure("idle", ["sleep", "1"])
    measure(f"ls -l of {NODES:,} nodes", [*command, "ls", "-l", TOP])
    measure("dump", [*command, "dump", TOP])
    measure("dump --at", [*command, "dump", TOP, "--at", good])
    measure("log -r", [*command, "log", "-r", TOP])
    measure("rollback --in-batches of all", [*rollback, "--in-batches"], lambda: fill(NODES, b"b"))
    measure("rollback of one change", rollback, lambda: fill(1, b"b"))
    measure(f"rollback of {ATOMIC_NODES:,} changes, atomic", rollback, lambda: fill(ATOMIC_NODES, b"b"))
    client.close()


main()
