"""The cases of queues_held.sh."""

import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

import synod
from driver import PHASE, case, run

WAIT = 120


def await_watch(client: synod.Client) -> None:
    deadline = time.monotonic() + WAIT
    while not client.statistics().watches:
        assert time.monotonic() < deadline, "no consumer waits"
        time.sleep(0.01)


@case(PHASE)
def waiting_consumers_get_all_items() -> None:
    with synod.Client() as client, synod.Client() as producer, ThreadPoolExecutor(6) as pool:
        queue = client.queue(f"/{PHASE}/waiting")
        waiting = [pool.submit(consume, WAIT) for consume in 3 * [queue.claim, queue.take]]
        await_watch(client)
        producer.put(queue.path, parents=True)
        producer.transact([("create", f"{queue.path}/item-", "x", {"sequential": True})] * len(waiting))
        assert len({item.result().path for item in waiting}) == len(waiting)


@case(PHASE)
def claims_are_released_and_acknowledged() -> None:
    with synod.Client() as client:
        queue = client.queue(f"/{PHASE}/claims")
        for options in {}, {"ttl": 3600}:
            client.create(f"{queue.path}/item-", "x", sequential=True, parents=True, **options)
            first = queue.claim(0)
            first.release()
            with queue.claim(0) as second:
                assert (second.path, second.deliveries) == (first.path, 2)
                for end in first.ack, first.release:
                    with contextlib.suppress(synod.Fenced):
                        end()
                        raise AssertionError("a claim has ended twice")
            with contextlib.suppress(synod.Timeout):
                raise AssertionError(queue.claim(0))
            assert client.names(queue.path) == []


@case(PHASE)
def a_transaction_acknowledges_only_from_level_9() -> None:
    with synod.Client() as client:
        queue = client.queue(f"/{PHASE}/results")
        queue.put("x")
        with queue.claim(0) as claim, contextlib.suppress(synod.Unsupported):
            client.transact([("ack", claim)])
        assert client.names(queue.path) == ([] if PHASE == "finalized" else ["item+data-0000000000"])


run()
