"""An instance is registered while its process wants that, and until an operator or a successor ends it."""

import contextlib
import json
import socket
from typing import Any

import synod
from cluster import PERMISSIONS, Cluster
from harness import STEADY
from hosts import ENSEMBLE_HOST
from program import SHORT_SESSION, Program, until
from protocol import Failure, fails
from steps import instance_owner, owner_of, register, session_of, throughout

ENSEMBLE = {"settings": STEADY}


def record(ensemble: Cluster, program: Program) -> dict[str, Any]:
    return {"state": "passing", **json.loads(ensemble.admin.get(f"/services/{program.name}/one").data)}


def await_owner(ensemble: Cluster, program: Program, session: int) -> None:
    until(lambda: instance_owner(ensemble, program) == session, f"session {session} owns the instance")


def test_an_instance_is_found_while_it_is_registered_and_healthy(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    resolver = client.resolve(service=program.name)
    resolver.has(active=True, instances=[])
    with fails(synod.NotFound):
        resolver.pick()
    registration = register(client, program, weight=7, tag="blue")
    registration.until(active=True, ended=False, problem=0)
    expected = {"address": program.host.address, "port": 80, "weight": 7, "tags": ["blue"], "state": "passing"}
    assert {name: record(ensemble, program)[name] for name in expected} == expected
    for health, instances in ("passing", ["one"]), ("critical", []), ("warning", ["one"]):
        registration.update(health=health)
        resolver.until(instances=instances)
    assert resolver.pick()["instance"] == "one"
    registration.close()
    await_owner(ensemble, program, 0)
    resolver.until(instances=[])


def test_a_registration_changes_its_tags_in_place(program: Program, ensemble: Cluster) -> None:
    client, path = program.connect(), f"/services/{program.name}/one"
    registration = register(client, program, tag="replica")
    created = ensemble.admin.stat(path).stat.created
    replicas, primaries = (client.resolve(service=program.name, tag=tag) for tag in ("replica", "primary"))
    registration.update(tag="primary")
    primaries.until(instances=["one"])
    replicas.until(instances=[])
    assert ensemble.admin.stat(path).stat.created == created


def test_a_check_decides_the_health(program: Program, ensemble: Cluster) -> None:
    with socket.socket() as server:
        server.bind((ENSEMBLE_HOST, 0))
        register(program.connect(), program, check=f"{ENSEMBLE_HOST}:{server.getsockname()[1]}")
        until(lambda: record(ensemble, program)["state"] != "passing", "the instance gets no traffic")
        server.listen(1000)
        until(lambda: record(ensemble, program)["state"] == "passing", "the check passes")
    until(lambda: record(ensemble, program)["state"] == "critical", "the check fails")


def test_an_instance_is_critical_while_its_host_lacks_the_derived_address(program: Program, ensemble: Cluster) -> None:
    def ip(command: str) -> None:
        program.host.check_output("ip", *command.split())

    address, client = "10.78.0.2", program.connect()
    resolver = client.resolve(service=program.name)
    ip(f"address add {address} dev eth0")
    ip(f"route add 10.77.0.0/25 dev eth0 src {address}")  # the open connection keeps its source
    register(client, program, address="0.0.0.0")
    register(client, program, address=address, instance="given")
    ip("route delete 10.77.0.0/25")
    assert record(ensemble, program)["address"] == address
    ip(f"address delete {address}/32 dev eth0")
    until(lambda: record(ensemble, program)["state"] == "critical", "the loss is published")
    assert [check["id"] for check in record(ensemble, program)["failed_checks"]] == ["address"]
    resolver.until(instances=["given"])  # a given address may be that of another host
    ip(f"address add {address} dev eth0")
    until(lambda: record(ensemble, program)["state"] == "passing", "the instance recovers")
    assert record(ensemble, program)["address"] == address


def test_a_refused_registration_fails(program: Program) -> None:
    with fails(synod.Denied):
        register(program.connect(credentials=program.add_user()), program, service="forbidden")


def test_permissions_on_the_instance_are_enough_in_an_existing_service(program: Program, ensemble: Cluster) -> None:
    credentials = program.add_user()
    program.revoke()
    ensemble.run("access", "grant", program.name, PERMISSIONS, f"/services/{program.name}/one")
    register(program.connect(credentials=credentials), program).until(active=True, problem=0)


def test_an_instance_returns_after_its_session_has_expired(program: Program, ensemble: Cluster) -> None:
    registration = register(program.connect(SHORT_SESSION), program)
    with program.cut_off():
        await_owner(ensemble, program, 0)
        registration.until(active=False, ended=False)
    until(lambda: instance_owner(ensemble, program), "the instance returns")
    registration.until(active=True, problem=0)


def test_a_registration_outlasts_a_missing_permission(program: Program, ensemble: Cluster) -> None:
    registration = register(program.connect(credentials=program.add_user()), program)
    program.revoke()
    ensemble.admin.end_session(instance_owner(ensemble, program))
    registration.until(active=False, ended=False, problem=synod.Denied.code)
    program.grant()
    registration.until(active=True, problem=0)
    assert instance_owner(ensemble, program)


def test_a_drain_lasts_until_the_operator_ends_it(program: Program, ensemble: Cluster) -> None:
    registration = register(program.connect(), program)
    ensemble.run("service", "drain", program.name, "one")
    registration.until(drained=True, ended=False)
    first = instance_owner(ensemble, program)
    ensemble.admin.end_session(first)
    until(lambda: instance_owner(ensemble, program) not in (0, first), "the instance returns")
    assert record(ensemble, program)["state"] == "draining"
    ensemble.run("service", "undrain", program.name, "one")
    registration.until(drained=False, active=True)
    assert record(ensemble, program)["state"] == "passing"


def test_a_drain_outlasts_a_crash_but_not_a_deregistration(program: Program, ensemble: Cluster) -> None:
    client, process = program.connect(), program.spawn()
    register(program.connect(SHORT_SESSION, process), program)
    ensemble.run("service", "drain", program.name, "one", "--reason", "faulty")
    process.kill()
    await_owner(ensemble, program, 0)
    restarted = register(client, program)
    assert [record(ensemble, program)[name] for name in ("state", "maintenance")] == ["draining", "faulty"]
    restarted.until(drained=True, ended=False)
    restarted.close()
    register(client, program).until(drained=False, active=True)
    assert record(ensemble, program)["state"] == "passing"


def test_a_process_that_drains_itself_leaves_the_instance_to_a_standby(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    standby, owner = register(client, program), register(program.connect(), program)
    until(lambda: record(ensemble, program).get("sharing", {}).get("standby"), "the standby has announced itself")
    owner.update(health="draining")
    await_owner(ensemble, program, session_of(client, program))
    assert record(ensemble, program)["state"] == "passing"
    standby.update(health="draining")
    until(lambda: record(ensemble, program)["state"] == "draining", "the last process drains the instance")


def test_a_removal_ends_the_registration(program: Program, ensemble: Cluster) -> None:
    registration = register(program.connect(), program)
    ensemble.admin.evict(program.name, "one")
    registration.until(active=False, ended=True)
    for _ in throughout(1):
        assert not instance_owner(ensemble, program)


def test_a_successor_at_another_address_keeps_the_instance(program: Program, ensemble: Cluster) -> None:
    old, client = register(program.connect(), program), program.connect()
    new = register(client, program, port=81)
    old.until(active=False, ended=True)
    old.close()
    assert instance_owner(ensemble, program) == session_of(client, program)
    assert record(ensemble, program)["port"] == 81
    new.has(active=True)


def test_an_instance_outlasts_a_second_copy_that_exits(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    first = register(client, program)
    for way_out in "deregister", "close":
        copy = program.connect(20)  # on a slow machine, closing can give up and leave the session to expire
        second = register(copy, program)
        await_owner(ensemble, program, session_of(copy, program))
        first.until(active=False, ended=False)
        with contextlib.suppress(Failure):
            (second if way_out == "deregister" else copy).close()
        await_owner(ensemble, program, session_of(client, program))
        first.until(active=True, ended=False)


def test_an_instance_outlasts_a_second_copy_that_crashes(program: Program, ensemble: Cluster) -> None:
    client, process = program.connect(), program.spawn()
    first = register(client, program)
    register(program.connect(SHORT_SESSION, process), program)
    first.until(active=False, ended=False)
    process.kill()
    await_owner(ensemble, program, session_of(client, program))
    first.until(active=True, ended=False)


def test_a_standby_leaves_the_instance_to_its_owner(program: Program, ensemble: Cluster) -> None:
    first, client = register(program.connect(), program), program.connect()
    second, session = register(client, program), session_of(client, program)
    await_owner(ensemble, program, session)
    first.until(active=False, ended=False)
    for _ in throughout(1):
        assert instance_owner(ensemble, program) == session
    first.close()
    assert instance_owner(ensemble, program) == session
    second.has(active=True)


def test_a_standby_undoes_neither_a_drain_nor_a_removal(program: Program, ensemble: Cluster) -> None:
    standby, owner = register(program.connect(), program), register(program.connect(), program)
    standby.until(active=False, ended=False)
    until(lambda: record(ensemble, program).get("sharing", {}).get("standby"), "the standby has announced itself")
    ensemble.run("service", "drain", program.name, "one")
    for registration in standby, owner:
        registration.until(drained=True, ended=False)
    assert record(ensemble, program)["state"] == "draining"
    ensemble.admin.evict(program.name, "one")
    for registration in standby, owner:
        registration.until(active=False, ended=True)
    assert not instance_owner(ensemble, program)


def take_and_delete(ensemble: Cluster, program: Program, fields: dict[str, Any], deletion: dict[str, Any]) -> None:
    """Own the record for too short a time for a standby to react."""
    path, text = f"/services/{program.name}/one", json.dumps({"address": program.host.address, "port": 80, **fields})
    ensemble.admin.transact([("put", path, text, {"kind": "ephemeral"}), ("delete", path, deletion)])


def test_a_standby_tells_a_deregistration_from_a_removal(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    registration = register(client, program)
    ensemble.admin.put(f"/{program.name}-session", "", kind="ephemeral")
    take_and_delete(ensemble, program, {}, {"when": {"owner": ensemble.admin.session}})
    await_owner(ensemble, program, session_of(client, program))
    registration.until(active=True, ended=False)
    take_and_delete(ensemble, program, {"sharing": {"leaving": True}}, {})
    registration.until(active=False, ended=True)
    assert not instance_owner(ensemble, program)


def test_any_library_stands_by_for_any_other(program: Program, ensemble: Cluster) -> None:
    """All libraries register one instance.  It must survive each owner's exit, until the last."""
    client, path = program.connect(), "/services/common/one"
    registration = register(client, program, service="common", address=ENSEMBLE_HOST)
    session = session_of(client, program)
    program.together(lambda: None)
    until(lambda: owner_of(ensemble, path) == session, "its turn comes")
    registration.until(active=True, ended=False)
    registration.close()
    program.together(lambda: until(lambda: not ensemble.admin.exists(path), "the last owner deletes the instance"))
