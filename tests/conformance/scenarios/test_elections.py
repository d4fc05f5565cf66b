"""A candidate campaigns until it is closed."""

import synod
from cluster import Cluster
from harness import STEADY
from program import Program
from protocol import fails
from steps import await_contenders, contenders, next_leader, owner_of, session_of

ENSEMBLE = {"settings": STEADY}


def test_candidates_take_turns_and_are_observed(program: Program, ensemble: Cluster) -> None:
    client, path = program.connect(), program.path + "/election"
    observer = client.observe(path=path)
    assert observer.next()["token"] == 0
    first = client.campaign(path=path, value="first")
    token = first.until(active=True)["token"]
    assert next_leader(observer, "first")["token"] == token
    second = program.connect().campaign(path=path, value="second")
    await_contenders(ensemble, path, 2)
    second.has(active=False, ended=False, terms=0)
    first.update(value="proclaimed")
    assert next_leader(observer, "proclaimed")["token"] == token
    first.close()
    assert second.until(active=True)["token"] == next_leader(observer, "second")["token"] > token
    with fails(synod.Fenced):
        client.put(path=program.path + "/data", guard_path=path, guard_token=token)
    second.close()
    assert next_leader(observer, "")["token"] == 0


def test_a_deposed_leader_campaigns_again(program: Program, ensemble: Cluster) -> None:
    candidate = program.connect().campaign(path=program.path)
    token = candidate.until(active=True)["token"]
    for depose in ensemble.admin.delete, lambda contender: ensemble.admin.end_session(owner_of(ensemble, contender)):
        depose(contenders(ensemble, program.path)[0])
        token = candidate.until(lambda state: state["token"] > token, active=True)["token"]
    candidate.has(terms=3, ended=False)


def test_a_candidate_outlasts_a_missing_permission(program: Program, ensemble: Cluster) -> None:
    client, path = program.connect(credentials=program.add_user()), program.path + "/election"
    candidate, session = client.campaign(path=path), session_of(client, program)
    candidate.until(active=True)
    program.revoke()
    ensemble.admin.end_session(session)
    candidate.until(active=False, ended=False, problem=synod.Denied.code)
    program.grant()
    candidate.until(active=True, problem=0)


def test_a_candidate_outlasts_a_full_quota(program: Program, ensemble: Cluster) -> None:
    ensemble.admin.put(program.path)
    ensemble.run("quota", "set", program.path, "--nodes", "1")
    candidate = program.connect().campaign(path=program.path + "/election")
    candidate.until(active=False, ended=False, problem=synod.Quota.code)
    ensemble.run("quota", "remove", program.path)
    candidate.until(active=True, problem=0)
