"""Queues that are shared with the Python packages and libraries of earlier releases.

tests/system/upgrade/queue_released.sh builds them and runs this module.
"""

import collections
import concurrent.futures
import contextlib
import os
import subprocess
import sys
from collections.abc import Iterator

import pytest

import synod
from harness import STEADY, WAIT, until
from synod.testing import Ensemble, Member

RELEASES = os.environ["SYNOD_RELEASES"]

PRELUDE = "import sys, time, synod\nclient = synod.Client()\nqueue = client.queue(sys.argv[1])\n"

# Each prints the data of the items that it has consumed, without its padding, until the node PATH-done exists.
CONSUMER = """
while not client.exists(sys.argv[1] + "-done"):
    try:
        %s
    except synod.Timeout:
        time.sleep(0.01)
        continue
    print(item.data.decode().strip())
"""
TAKE = "item = queue.take(0)"
CLAIM = "item = queue.claim(0); item.ack()"


def run_released(version: str, ensemble: Ensemble, path: str, source: str) -> "list[str]":
    """Run SOURCE with that release's package and library, and return the words that it prints."""
    environment = {**ensemble.environment(), "PYTHONPATH": f"{RELEASES}/{version}/client/python",
                   "SYNOD_LIBRARY": f"{RELEASES}/{version}/build/release/libsynod.so.1"}
    return subprocess.run([sys.executable, "-c", PRELUDE + source + "\nclient.close()", path], env=environment,
                          stdout=subprocess.PIPE, text=True, timeout=WAIT, check=True).stdout.split()


class ReleasedEnsemble(Ensemble):
    """One member, with only the settings and requests that every release has."""

    def _add_member(self, is_learner: bool) -> Member:
        member = super()._add_member(is_learner)
        for name in set(member.settings) - {"name", "data", "clients", *STEADY}:
            del member.settings[name]
        return member

    def wait_ready(self) -> None:
        with self.client(timeout=WAIT) as client:
            client.get("/")


@pytest.fixture(scope="module", params=["current", "0.4.0", "0.1.0"])
def shared_ensemble(request: pytest.FixtureRequest) -> Iterator[Ensemble]:
    synodd = f"{RELEASES}/{request.param}/build/release/synodd"
    with (Ensemble(secure=True, settings=STEADY) if request.param == "current" else
          ReleasedEnsemble(settings=STEADY, synodd=synodd)) as ensemble:
        yield ensemble


def test_each_library_continues_what_the_other_left(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    first, second = run_released("0.4.0", ensemble, path, "print(queue.put('a'), queue.put('b')); queue.claim()")
    queue = client.queue(path)
    for expected in (first, 2), (second, 1), (second, 2), (first, 3):
        claim = queue.claim(WAIT)
        assert (claim.path, claim.deliveries) == expected
        claim.release()
    held = queue.claim(WAIT)
    assert held.path == second
    source = "item = queue.claim(0); print(item.path); item.ack()"
    assert run_released("0.4.0", ensemble, path, source) == [first]
    held.ack()
    assert client.names(path) == []


def test_an_earlier_library_passes_and_leaves_counters(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    queue = client.queue(path)
    for _ in range(20):
        client.create(path + "/item-", "x", sequential=True, parents=True, ttl=3600)
    for claim in [queue.claim(0) for _ in range(20)]:
        claim.release()
    run_released("0.4.0", ensemble, path, "for _ in range(20): queue.claim(0).ack()")
    with pytest.raises(synod.Timeout, match="empty"):
        queue.claim(0)
    until(lambda: client.names(path) == [])


def test_mixed_consumers_consume_each_item_once(ensemble: Ensemble, client: synod.Client, path: str) -> None:
    def consume(consumer: synod.Client) -> "list[str]":
        consumed = []
        while not consumer.exists(path + "-done"):
            with contextlib.suppress(synod.Timeout):
                claim = consumer.queue(path).claim(0.2)
                if claim.deliveries < 3:
                    claim.release()
                else:
                    claim.ack()
                    consumed.append(claim.data.decode().strip())
        return consumed

    produce = "for number in range(%d, 150, 3): queue.put(str(number).ljust(number %% 2 * 5000))"
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        consumers = [pool.submit(consume, ensemble.client()) for _ in range(2)]
        for version, action in ("0.3.0", TAKE), ("0.4.0", TAKE), ("0.4.0", CLAIM):
            consumers.append(pool.submit(run_released, version, ensemble, path, CONSUMER % action))
        try:
            run_released("0.3.0", ensemble, path, produce % 0)
            run_released("0.4.0", ensemble, path, produce % 1)
            for number in range(2, 150, 3):
                client.queue(path).put(str(number).ljust(number % 2 * 5000))
            until(lambda: client.names(path) == [])
        finally:
            client.put(path + "-done", "")
        consumed = collections.Counter(item for consumer in consumers for item in consumer.result())
    assert consumed == collections.Counter(map(str, range(150)))
