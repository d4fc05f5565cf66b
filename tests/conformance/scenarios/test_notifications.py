"""A program hears of outages and of its session's end, and a rejected new login causes neither."""

import contextlib

import pytest

import synod
from cluster import Cluster
from credentials import Certificate, Token
from program import Program, until
from protocol import Failure, Remote
from steps import session_of


def await_event(notifications: Remote, wanted: str) -> None:
    """Skip changes of the connection, which may come and go while members start."""
    while (event := notifications.next()["event"]) != wanted:
        assert event in ("connected", "disconnected"), f"{event} instead of {wanted}"


def test_outages_and_the_end_of_a_session_are_notified(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    notifications, session = client.notifications(), session_of(client, program)

    def notifies_an_outage() -> None:
        with program.during(ensemble.down):
            await_event(notifications, "disconnected")
        await_event(notifications, "connected")

    notifies_an_outage()
    assert session_of(client, program) == session
    ensemble.admin.end_session(session)
    await_event(notifications, "session_ended")
    notifies_an_outage()  # without a session


def test_reconnections_ended_sessions_and_lost_locks_are_counted(program: Program, ensemble: Cluster) -> None:
    client = program.connect()

    def counts() -> tuple[int, int]:
        statistics = client.statistics()
        return statistics["sessions_ended"], statistics["locks_lost"]

    try:
        assert counts() == (0, 0) and client.statistics()["reconnections"] == 0
    except Failure as failure:
        if failure.is_one_of(synod.Unsupported):
            pytest.skip("the library has other counts")
        raise
    client.lock(path=program.path + "/released").close()
    lock, candidate = client.lock(path=program.path + "/lock"), client.campaign(path=program.path + "/election")
    candidate.until(active=True)
    with program.during(ensemble.down):
        client.until(active=False)
    until(lambda: client.statistics()["reconnections"] > 0, "the reconnection is counted")
    assert counts() == (0, 0)
    ensemble.admin.end_session(session_of(client, program))
    candidate.until(active=True, terms=2)
    with contextlib.suppress(Failure):
        lock.close()
    candidate.close()
    assert counts() == (1, 2)


def test_closing_is_not_notified_as_the_end_of_the_session(program: Program) -> None:
    client = program.connect()
    notifications = client.notifications()
    session_of(client, program)
    calls = [notifications.start("next", timeout=1) for _ in range(3)]
    with contextlib.suppress(Failure):
        client.close()
    for call in calls:
        with contextlib.suppress(Failure):
            assert call.result()["event"] != "session_ended"


def test_a_rejected_new_token_costs_no_lock_and_no_call(program: Program, ensemble: Cluster) -> None:
    token = Token(program, ensemble)
    client = program.connect(credentials=str(token.credentials))
    lock, session = client.lock(path=program.path + "/lock"), session_of(client, program)
    guarded = {"path": program.path + "/data", "guard_path": program.path + "/lock", "guard_token": lock["token"]}
    token.mistype()
    for version in range(2):  # a later connection may try the new token again
        with program.during(ensemble.down):
            client.until(active=False)
            write = client.start("put", **guarded)
        assert write.result()["version"] == version
        lock.has(active=True)
    assert session_of(client, program) == session


@pytest.mark.parametrize("in_place", [False, True], ids=["new_files", "same_files"])
def test_a_rejected_new_certificate_costs_no_lock_and_no_call(program: Program, ensemble: Cluster,
                                                              in_place: bool) -> None:
    certificate = Certificate(program, ensemble)
    client = program.connect(credentials=str(certificate.credentials))
    lock, session = client.lock(path=program.path + "/lock"), session_of(client, program)
    guarded = {"path": program.path + "/data", "guard_path": program.path + "/lock", "guard_token": lock["token"]}
    certificate.replace_with_untrusted(in_place)
    for version in range(2):  # a later connection may try the new certificate again
        with program.during(ensemble.down):
            client.until(active=False)
            write = client.start("put", **guarded)
        assert write.result()["version"] == version
        lock.has(active=True)
    assert session_of(client, program) == session
