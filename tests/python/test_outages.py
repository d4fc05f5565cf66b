"""What clients do while their only member is frozen."""

import asyncio
import math

import pytest

import synod
from harness import WAIT, run_python, until
from synod.testing import Ensemble

ENSEMBLE = {"size": 1}


def test_a_read_settles_an_unknown_write(ensemble: Ensemble, path: str) -> None:
    client, member = ensemble.client(session_timeout=WAIT), ensemble.members[0]
    client.put(path)
    for number in range(10):
        member.pause()
        with pytest.raises((synod.Unknown, synod.Timeout), match="timed out"):
            client.create(f"{path}/{number}", timeout=0.02)
        member.resume()
        seen = client.names(path)
        client.put(path)
        assert client.names(path) == seen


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
