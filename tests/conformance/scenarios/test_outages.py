"""Background objects keep trying through outages, restores and changes of credentials, and report their state."""

import contextlib
import time
from typing import Callable

import pytest

import synod
from cluster import Cluster
from credentials import Certificate, Token, replace_file
from program import SHORT_SESSION, Program, until
from protocol import WAIT, Failure, Remote, fails
from steps import changes, instance_owner, next_leader, register, state_of, throughout

REFUSALS = synod.WrongLogin, synod.Untrusted


class Background:
    """One of each kind of background object."""

    def __init__(self, program: Program, ensemble: Cluster, client: Remote) -> None:
        self._program, self._ensemble, self._client = program, ensemble, client
        self.registration = register(client, program, background=True)
        self.resolver = client.resolve(service=program.name, background=True)
        self.candidate = client.campaign(path=program.path + "/election", value="leader")
        self._all = client, self.registration, self.resolver, self.candidate

    def await_working(self) -> None:
        until(lambda: instance_owner(self._ensemble, self._program), "the instance is registered")
        for each in self._all:
            each.until(active=True, ended=False, problem=0)
        self.resolver.until(instances=["one"])

    def await_interrupted(self) -> None:
        for each in self._all:
            each.until(active=False, ended=False)
        self._client.until(lambda state: state["problem"])


def test_a_program_starts_while_the_ensemble_is_down(program: Program, ensemble: Cluster) -> None:
    with program.during(ensemble.down):
        client = program.connect(background=True)
        background = Background(program, ensemble, client)
        lock = client.start("lock", path=program.path + "/lock")
        write = client.start("put", path=program.path + "/patient")
        with fails(synod.Timeout, synod.NoQuorum):  # it was never sent, so its outcome is known
            client.put(path=program.path + "/impatient", timeout=1)
        with fails(synod.Timeout, synod.NoQuorum):
            program.connect(timeout=0.5)
        with fails(synod.NotFound):
            background.resolver.pick()
        background.await_interrupted()
    background.await_working()
    lock.result().has(active=True)
    assert write.result()["version"] == 0 and not ensemble.admin.exists(program.path + "/impatient")


@pytest.mark.parametrize("outage", [Cluster.down, Cluster.without_quorum])
def test_objects_report_an_outage_and_recover(program: Program, ensemble: Cluster, outage: Callable) -> None:
    background = Background(program, ensemble, program.connect(SHORT_SESSION))
    background.await_working()
    with program.during(lambda: outage(ensemble)):
        background.await_interrupted()
        assert background.resolver.pick()["instance"] == "one"
    background.await_working()


def test_objects_that_were_closed_in_an_outage_do_not_return(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    background, lock = Background(program, ensemble, client), client.lock(path=program.path + "/lock")
    background.await_working()
    with program.during(ensemble.down):
        calls = [each.start("close", timeout=1) for each in (background.registration, background.candidate, lock)]
        time.sleep(1.5)  # the requests' timeouts pass
    for path in program.path + "/election", program.path + "/lock":
        ensemble.admin.lock(path, wait=WAIT).release()
    until(lambda: not instance_owner(ensemble, program), "the instance is removed")
    until(lambda: all(call.is_done() for call in calls), "closing ends")


@pytest.mark.parametrize("kind", [Token, Certificate])
def test_credentials_are_read_again_for_each_connection(program: Program, ensemble: Cluster, kind: Callable) -> None:
    login = kind(program, ensemble)
    # The locks of a session that cannot continue last until its timeout.
    client = program.connect(SHORT_SESSION, credentials=str(login.credentials))
    background = Background(program, ensemble, client)
    background.await_working()

    def writes() -> bool:
        with contextlib.suppress(Failure):
            return bool(client.put(path=program.path))
        return False

    login.replace()
    login.revoke_oldest()
    until(writes, "it uses the new credentials")
    background.await_working()

    login.revoke_oldest()
    client.until(lambda state: state["problem"] in [error.code for error in REFUSALS], active=False, ended=False)
    background.resolver.until(active=False, ended=False)
    background.registration.until(active=False, ended=False)
    with fails(*REFUSALS):
        program.connect(credentials=str(login.credentials))
    replace_file(login.credentials, "half a li")
    for _ in throughout(1.5):
        client.has(active=False, ended=False)
    login.replace()
    until(writes, "it uses the new credentials")
    background.await_working()


def test_objects_recover_after_a_restore(program: Program, ensemble: Cluster) -> None:
    client, node, ttl = program.connect(), program.path + "/node", 10
    background, lock = Background(program, ensemble, client), client.lock(path=program.path + "/lock")
    background.await_working()
    kept = client.lease(ttl_ms=ttl * 1000)
    client.put(path=node, data="saved", lease=kept["lease"])
    program.together(ensemble.backup)
    watch, observer = client.watch(path=node, scope="node"), client.observe(path=program.path + "/election")
    lost, old_revision = client.lease(ttl_ms=ttl * 1000), client.put(path=node, data="lost")["revision"]
    changes(watch, 1)
    next_leader(observer, "leader")
    service = program.name + "-restored"
    returning = register(client, program, service=service, instance="returning")
    ensemble.admin.put(f"/services/{service}/lost", '{"address": "10.0.0.1", "port": 80}')  # nothing registers it again
    patient, hasty = client.resolve(service=service), program.connect(SHORT_SESSION).resolve(service=service)
    for resolver in patient, hasty:
        resolver.until(instances=["lost", "returning"])

    program.together(ensemble.restore)
    assert state_of(watch.next()) == {node: "saved"}
    lock.wait()
    lost.until(active=False, ended=True)
    background.await_working()
    token = background.candidate.until(lambda state: state["token"] > old_revision, active=True)["token"]
    until(lambda: next_leader(observer, "leader")["token"] == token, "the observer sees the new term")
    revision = client.put(path=node, data="new")["revision"]
    assert changes(watch, 1)[0]["revision"] == revision == ensemble.admin.stat(node).stat.modified
    kept.until(active=True, ended=False)

    # A resolver keeps its instances for one session timeout, unless they deregister.
    register(client, program, service=service, instance="new", port=81)
    patient.until(instances=["lost", "new", "returning"])
    until(lambda: ensemble.admin.exists(f"/services/{service}/returning"), "the instance has registered again")
    returning.close()
    patient.until(instances=["lost", "new"])
    hasty.until(instances=["new"], active=True)
    for _ in throughout(ttl):
        assert ensemble.admin.exists(node)
