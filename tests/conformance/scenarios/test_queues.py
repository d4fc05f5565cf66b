"""A queue delivers each item until it is acknowledged, and a result that is written with that is stored once."""

import collections
import concurrent.futures
import contextlib

import pytest

import synod
from cluster import Cluster
from frame_relay import HELLO, FrameRelay, frame
from program import SHORT_SESSION, Program, until
from protocol import WAIT, Call, Failure, Remote, fails
from steps import contenders, owner_of, session_of

JOBS = 20  # of each library
NO_ITEM = synod.NotFound, synod.Timeout


def claims(ensemble: Cluster, queue: str) -> list[str]:
    return [path for path in contenders(ensemble, queue) if "/item+claim-" in path]


def await_empty(ensemble: Cluster, queue: str) -> None:
    until(lambda: not contenders(ensemble, queue), "the queue is empty")


def start_waiting(client: Remote, op: str, queue: str, count: int = 1) -> list[Call]:
    """Start calls on an empty queue.  A slow adapter may not be waiting yet, which only makes a scenario weaker."""
    calls = [client.start(op, path=queue) for _ in range(count)]
    with fails(synod.Timeout):
        client.claim(path=queue, timeout=0.2)
    return calls


def test_a_counter_has_64_bits(program: Program, ensemble: Cluster) -> None:
    client = program.connect()

    def add(delta: int) -> int:
        return int(client.add(path=program.path, delta=str(delta))["value"])
    assert add(0) == 0 and not ensemble.admin.exists(program.path)
    assert (add(2**63 - 2), add(1), add(0)) == (2**63 - 2, 2**63 - 1, 2**63 - 1)
    with fails(synod.BadArgument):
        add(1)
    assert (add(-2**63), add(1 - 2**63), add(0)) == (-1, -2**63, -2**63)
    for data, value in (None, 0), (b"\t-0007 \r\n", -7), (b"0" * 30, 0):
        ensemble.admin.put(program.path, data)
        assert (add(0), add(1)) == (value, value + 1)
    for data in b"", b" ", b"+1", b"0x1", b"1_0", b"1.0", b"\v1", "٣".encode(), b"%d" % 2**63:
        ensemble.admin.put(program.path, data)
        with fails(synod.BadArgument):
            add(0)


def test_items_come_in_order_until_they_are_acknowledged(program: Program, ensemble: Cluster) -> None:
    client, other, queue = program.connect(), program.connect(), program.path + "/queue"
    for op in "claim", "take":
        with fails(*NO_ITEM):
            client.start(op, path=queue, try_=True).result()
        with fails(synod.Denied):
            client.start(op, path="/forbidden").result()
    for data in "abc":
        client.enqueue(path=queue, data=data)
    first, second = client.claim(path=queue), other.claim(path=queue, try_=True)
    assert [(each["data"], each["deliveries"]) for each in (first, second)] == [("a", 1), ("b", 1)]
    guarded = {"path": program.path + "/data", "guard_path": first["path"], "guard_token": first["token"]}
    other.put(**guarded)
    first.close()
    again = other.claim(path=queue)
    assert (again["path"], again["data"], again["deliveries"]) == (first["path"], "a", 2)
    with fails(synod.Fenced):
        client.put(**guarded)
    again.ack()
    with fails(synod.Fenced):
        again.ack()
    second.ack()
    assert client.take(path=queue, try_=True)["data"] == "c"
    await_empty(ensemble, queue)


def test_a_failed_acknowledgement_returns_its_item(program: Program, ensemble: Cluster) -> None:
    client, queue, result = program.connect(), program.path + "/queue", program.path + "/result"
    client.enqueue(path=queue, data="job")
    for path, error in (queue, synod.Exists), ("relative", synod.BadPath):
        claim = client.claim(path=queue)
        with fails(error):
            claim.ack(path=path)
    client.claim(path=queue).ack(path=result, data="done")
    assert ensemble.admin.get(result).data == b"done"
    await_empty(ensemble, queue)


def test_an_item_that_keeps_failing_does_not_block_others(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    client.enqueue(path=program.path, data="failing")
    for deliveries in 1, 2, 3:
        claim = client.claim(path=program.path)
        assert claim["deliveries"] == deliveries
        if deliveries == 2:
            client.enqueue(path=program.path, data="later")
        claim.close()
        if deliveries == 2:
            assert client.take(path=program.path)["data"] == "later"


def test_many_calls_of_one_client_wait_through_a_failover(program: Program, ensemble: Cluster) -> None:
    leader = program.together(ensemble.leader)
    client = program.connect(endpoints=leader.endpoint)
    calls = start_waiting(client, "claim", program.path, 30) + start_waiting(client, "take", program.path, 10)
    with program.during(lambda: ensemble.down([leader])):
        assert not any(call.is_done() for call in calls)
        for number in range(len(calls)):
            client.enqueue(path=program.path, data=str(number))
        assert sorted(int(call.result()["data"]) for call in calls) == list(range(len(calls)))


def test_a_call_that_waits_goes_on_in_the_next_session(program: Program, ensemble: Cluster) -> None:
    client, queue = program.connect(), program.path + "/queue"
    first = session_of(client, program)
    waiter, = start_waiting(client, "claim", queue)
    ensemble.admin.end_session(first)
    ensemble.admin.queue(queue).put("job")
    claim = waiter.result()
    assert owner_of(ensemble, claims(ensemble, queue)[0]) not in (0, first)
    claim.ack()


@pytest.mark.parametrize("op", ["claim", "take"])
def test_an_item_returns_if_its_call_has_timed_out(program: Program, ensemble: Cluster, op: str) -> None:
    client, queue = program.connect(), program.path + "/queue"
    client.enqueue(path=queue, data="job")
    path, = contenders(ensemble, queue)
    with ensemble.dropping(ensemble.members, [program.host]):
        call = client.start(op, path=queue, timeout=3)
        until(lambda: not ensemble.admin.exists(path), "the request is applied")
        concurrent.futures.wait([call.response], WAIT if op == "claim" else 4)  # a take may go on until it has the item
    with contextlib.suppress(Failure):
        assert (op, call.result()["data"]) == ("take", "job")
        return
    with fails(synod.Timeout, synod.NoQuorum) if op == "claim" else fails(synod.Unknown):
        call.result()
    if op == "take":
        client.close()
    assert ensemble.admin.queue(queue).take(WAIT).path == path


def test_an_acknowledgement_goes_on_after_its_timeout(program: Program, ensemble: Cluster) -> None:
    """It has not been sent when it times out, and a later read must not overtake it."""
    relay = program.cleanup.enter_context(FrameRelay(ensemble))
    client, queue = program.connect(endpoints=relay.address), program.path + "/queue"
    client.enqueue(path=queue, data="job")
    claim = client.claim(path=queue)
    with program.cut_off(), relay.down():
        with fails(synod.Unknown):
            claim.ack(timeout=0.3)
        read = client.start("get", path=claim["path"].replace("/item-", "/item+data-"))
    with fails(synod.NotFound):
        read.result()
    await_empty(ensemble, queue)


def test_a_worker_that_was_paused_stores_no_result(program: Program, ensemble: Cluster) -> None:
    client, queue, result = program.connect(SHORT_SESSION), program.path + "/queue", program.path + "/result"
    client.enqueue(path=queue, data="job")
    claim = client.claim(path=queue)
    with program.process.paused():
        successor = ensemble.admin.queue(queue).claim(WAIT)
    with fails(synod.Fenced, synod.SessionEnded, synod.Unknown):
        claim.ack(path=result)
    assert not ensemble.admin.exists(result)
    successor.ack()


def test_a_worker_that_is_cut_off_learns_that_its_claim_is_unsafe(program: Program, ensemble: Cluster) -> None:
    client = program.connect(SHORT_SESSION)
    client.enqueue(path=program.path, data="job")
    claim = client.claim(path=program.path)
    with pytest.raises(Failure) as waiting:
        claim.wait(timeout=0.05)
    if waiting.value.is_one_of(synod.Unsupported):
        pytest.skip("the library does not signal the loss of a claim")
    assert waiting.value.is_one_of(synod.Timeout)
    with program.cut_off():
        claim.wait()


def test_closing_a_client_ends_its_waits_and_claims(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    client.enqueue(path=program.path, data="job")
    client.claim(path=program.path)
    calls = start_waiting(client, "claim", program.path) + start_waiting(client, "take", program.path + "/other")
    client.close()
    for call in calls:
        with fails(synod.Closed):
            call.result()
    assert ensemble.admin.queue(program.path).take(0).data == b"job"


def test_a_member_that_cannot_acknowledge_gets_no_claim(program: Program, ensemble: Cluster) -> None:
    if program.library in ("c", "python"):
        pytest.skip("libsynod also acknowledges at feature level 8")
    relay = program.cleanup.enter_context(FrameRelay(ensemble))

    def lower_level(kind: int, body: bytes) -> bytes:
        relay.replace_once(b"synod", lower_level)  # a slow client connects more than once
        return frame(kind, body[:-2] + b"\x08\xc0" if kind == HELLO else body)
    relay.replace_once(b"synod", lower_level)
    client = program.connect(endpoints=relay.address)
    client.enqueue(path=program.path, data="job")
    with fails(synod.Unsupported):
        client.claim(path=program.path)
    assert ensemble.admin.queue(program.path).claim(0).deliveries == 1


def test_producers_and_consumers_of_all_libraries_work_together(program: Program, ensemble: Cluster) -> None:
    """Each consumer dies with a claim.  Then all work off every library's jobs at once, while the leader fails."""
    queue, results, counter = "/app/jobs", "/app/results", "/app/finished"
    libraries: list[str] = program.together(list)
    libraries.append(program.library)
    client = program.connect()
    for number in range(JOBS):
        client.enqueue(path=queue, data=f"{program.library}-{number}")
    doomed = program.spawn()
    victim = program.connect(process=doomed)
    victim.claim(path=queue)
    session = session_of(victim, program)
    doomed.kill()
    ensemble.admin.end_session(session)
    leader = program.together(ensemble.leader)

    def work(count: int) -> None:
        for _ in range(count):
            claim = client.claim(path=queue)
            claim.ack(path=f"{results}/{claim['data']}", data=program.library)  # a second result would fail
            client.add(path=counter, delta="1")
    work(JOBS // 4)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        rest = pool.submit(work, JOBS - JOBS // 4)
        with program.during(lambda: ensemble.down([leader])):
            rest.result()
    workers = {name: ensemble.admin.get(f"{results}/{name}").data for name in ensemble.admin.names(results)}
    assert set(workers) == {f"{library}-{number}" for library in libraries for number in range(JOBS)}
    assert collections.Counter(workers.values()) == {library.encode(): JOBS for library in libraries}
    assert client.add(path=counter, delta="0")["value"] == str(JOBS * len(libraries))
    await_empty(ensemble, queue)
