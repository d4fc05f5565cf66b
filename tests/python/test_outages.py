"""What clients do while their only member is frozen."""

import asyncio
import math
import os
import subprocess

import pytest

import synod
from harness import WAIT, async_until, run_python, until
from relays import Relay
from synod.testing import Ensemble

ENSEMBLE = {"size": 1}


async def test_blocks_end_during_an_outage(ensemble: Ensemble, path: str, name: str) -> None:
    def blocks(client: synod.Client, port: int) -> list:
        return [client.lock(f"{path}/lock{port}"), client.candidate(f"{path}/election"), client.queue(path).claim(),
                client.register(name, "127.0.0.1", port), client.lease(WAIT)]

    options = {"session_timeout": 600, "timeout": math.inf}
    client = ensemble.client(**options)
    client.queue(path).put("a")
    client.queue(path).put("b")
    async with ensemble.aio_client(**options) as aio_client:
        blocking = blocks(client, 1)
        asynchronous = [await block for block in blocks(aio_client, 2)]
        until(lambda: len(client.names(f"{path}/election")) == 2)
        ensemble.members[0].pause()
        await asyncio.gather(*(asyncio.to_thread(block.__exit__, None, None, None) for block in blocking),
                             *(block.__aexit__(None, None, None) for block in asynchronous))
        ensemble.members[0].resume()
        until(lambda: not client.owned(client.session) and not client.owned(aio_client.session))
    assert not [child for child in client.names(path) if child.startswith("item")]


async def test_a_full_socket_does_not_block_the_event_loop(ensemble: Ensemble, path: str) -> None:
    async with ensemble.aio_client(session_timeout=600) as client:
        await client.put(path, "")
        ensemble.members[0].pause()
        for _ in range(12):  # one at a time, so that this thread sends each
            with pytest.raises((synod.Timeout, synod.Unknown)):
                await client.put(path, bytes(1_000_000), timeout=0.01)
        ensemble.members[0].resume()
        await client.put(path, "last", timeout=WAIT)
        assert (await client.get(path)).data == b"last"


async def test_a_wildcard_is_registered_after_an_outage(ensemble: Ensemble, name: str) -> None:
    member = ensemble.members[0]
    options = {"endpoints": member.endpoint + ",localhost:" + member.endpoint.rpartition(":")[2], "timeout": WAIT}
    member.pause()
    with ensemble.client(**options) as closed:
        closed.register(name, "0.0.0.0", 9, background=True)
    async with ensemble.aio_client(**options) as client:
        await (await client.register(name, "0.0.0.0", 1, background=True)).close()
        registration = await client.register(name, "0.0.0.0", 1, background=True)
        registration.set_weight(7)
        added, cancelled = (asyncio.create_task(client.add_instance(name, id, "0", 2, weight=8)) for id in ("a", "b"))
        with pytest.raises(synod.Timeout):
            await client.add_instance(name, None, "0.0.0.0", 3, timeout=0.1)
        assert registration.status == "pending" and cancelled.cancel()
        await asyncio.wait([cancelled])
        member.resume()
        await added
        await async_until(lambda: registration.id == "127.0.0.1-1")
        with ensemble.client().resolver(name) as resolver:
            until(lambda: len(resolver.instances()) >= 2)
            assert {(each.id, each.address, each.weight) for each in resolver.instances()} == {
                (registration.id, "127.0.0.1", 7), ("a", "127.0.0.1", 8)}
        await client.drain(name, registration.id)
        assert await registration.wait_drained(WAIT) == "drained"


def test_access_check_outwaits_slow_logins(ensemble: Ensemble) -> None:
    class SlowRelay(Relay):
        async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            await asyncio.sleep(2.1)  # longer than the first attempt
            await super()._serve(reader, writer)

    with SlowRelay(ensemble.members[0].endpoint) as relay:
        subprocess.run([os.environ["SYNOD_BIN"] + "/synod", "access", "check", "/"],
                       env=dict(ensemble.environment(), SYNOD_ENDPOINTS=relay.address), check=True)


@pytest.mark.parametrize("patches_threads", [True, False])
def test_greenlets_run_while_a_client_closes(ensemble: Ensemble, path: str, patches_threads: bool) -> None:
    run_python(ensemble, """
        import os, signal, sys, warnings
        warnings.simplefilter("ignore")
        from gevent import monkey
        monkey.patch_all(thread=sys.argv[3] == "True")
        import gevent, synod

        member, client = int(sys.argv[2]), synod.Client()
        client.put(sys.argv[1])
        os.kill(member, signal.SIGSTOP)
        try:
            outcome = gevent.spawn(synod._handle.fetch, synod._handle.poll_outcome, client._client_id, 0)
            client.close()
            assert outcome.value == 0, "the greenlet ran only after the client had closed"
        finally:
            os.kill(member, signal.SIGCONT)
        """, path, ensemble.members[0].pid, patches_threads)


@pytest.mark.parametrize("claims", [False, True])
def test_an_item_that_arrives_too_late_returns_to_its_queue(ensemble: Ensemble, path: str, claims: bool) -> None:
    client = ensemble.client(session_timeout=600)
    item = client.queue(path).put("x")
    consumer = ensemble.client(session_timeout=600, timeout=0.5)
    consumer.put(path + "-session", "", timeout=WAIT)
    ensemble.members[0].pause()
    with pytest.raises((synod.Timeout, synod.Unknown)):
        (consumer.queue(path).claim if claims else consumer.queue(path).take)(0.5)
    ensemble.members[0].resume()
    consumer.put(path + "-session", "", timeout=WAIT)  # the request has been answered, or was never sent
    assert client.queue(path).take(WAIT)[:2] == (item, b"x")
