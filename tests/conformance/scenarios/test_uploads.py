"""Writes through a slow link take longer than the session's timeout, and are sent only once."""

import pytest

import synod
from cluster import Cluster
from harness import STEADY
from program import Program, until
from protocol import Remote, fails
from slow_uplink import slow_uplink
from steps import session_of

ENSEMBLE = {"learners": 1, "settings": STEADY}

SESSION = 8
SIZE = 1_000_000
KBIT = 700  # SIZE takes 12 s


def writes_once(client: Remote, program: Program, count: int) -> bool:
    """Write SIZE bytes in COUNT values.  A pause of the machine rightly makes a client start again."""
    with slow_uplink(program.host, KBIT) as sent:
        calls = [client.start("put", path=f"{program.path}/{number}", data="x" * (SIZE // count))
                 for number in range(count)]
        for call in calls:
            call.result()
        return sent() < 1.2 * SIZE


@pytest.mark.parametrize("role, count", [("follower", 1), ("learner", 1), ("follower", 50)])
def test_a_slow_upload_finishes_in_its_session(program: Program, ensemble: Cluster, role: str, count: int) -> None:
    member = ensemble["d"] if role == "learner" else program.together(ensemble.followers)[0]
    client = program.connect(SESSION, endpoints=member.endpoint)
    session = session_of(client, program)
    until(lambda: writes_once(client, program, count), "the values are sent only once")
    assert ensemble.admin.get(f"{program.path}/0").data == b"x" * (SIZE // count)
    assert session_of(client, program) == session


def test_progress_does_not_extend_a_lock(program: Program, ensemble: Cluster) -> None:
    client = program.connect(SESSION)
    lock, session = client.lock(path=program.path + "/lock"), session_of(client, program)
    with slow_uplink(program.host, KBIT // 2):
        client.start("put", path=program.path + "/value", data="x" * SIZE)
        lock.wait()
        assert not ensemble.admin.exists(program.path + "/value")
    until(lambda: ensemble.admin.exists(program.path + "/value"), "the write is applied")
    assert session_of(client, program) == session


def test_an_upload_ends_at_its_own_timeout(program: Program) -> None:
    client = program.connect()
    client.put(path=program.path)
    with slow_uplink(program.host, KBIT // 7), fails(synod.Unknown):
        client.put(path=program.path, data="x" * SIZE, timeout=2)
    assert client.put(path=program.path)["version"] in (1, 2)
