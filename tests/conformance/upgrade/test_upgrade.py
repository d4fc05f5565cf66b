"""The steps of docs/operating/upgrades.md, while the libraries, agents and proxies of the latest release work."""

from __future__ import annotations

import json
import os
from typing import Iterator

import pytest

from cluster import RELEASED_SYNODD, Cluster
from consul_fleet import Client, Fleet
from program import Program, until
from steps import register
from workload import DATA, Workload, read_history

ENSEMBLE = {"learners": 1, "gateways": ["http"]}
DEFAULT_SESSION = 10


@pytest.fixture(scope="module")
def fleet(ensemble: Cluster) -> Iterator[Fleet]:
    with Fleet(ensemble, has_agents=False) as started:
        yield started


@pytest.fixture(scope="module")
def agents(ensemble: Cluster) -> Iterator[Fleet]:
    with Fleet(ensemble, has_agents=True) as started:
        yield started


class Holder:
    """A client that must keep a lock, a term, a lease and two instances, of which one is on a drained host."""

    def __init__(self, program: Program, ensemble: Cluster, endpoints: str, name: str, fleet: Fleet) -> None:
        client = program.connect(DEFAULT_SESSION, endpoints=endpoints)
        path, service = f"{program.path}/{name}", f"{program.name}-{name}"
        self._lock, self._candidate = client.lock(path=f"{path}/lock"), client.campaign(path=f"{path}/election")
        self._candidate.until(active=True)
        client.put(path=f"{path}/leased", lease=client.lease(ttl_ms=DEFAULT_SESSION * 1000)["lease"])
        register(client, program, service=service)
        register(client, program, service=service, instance="drained", address=fleet.drained.host.address)
        self._resolver = client.resolve(service=service)
        self._resolver.until(instances=["one"])
        self._admin = ensemble.admin
        self._paths = [f"{path}/leased", f"/services/{service}/one", f"/services/{service}/drained"]
        self._created = self._read_creations()

    def check(self) -> None:
        self._lock.has(active=True)
        self._candidate.has(active=True, terms=1)
        self._resolver.has(instances=["one"])
        assert self._read_creations() == self._created

    def await_undrained(self) -> None:
        self._resolver.until(instances=["drained", "one"])

    def _read_creations(self) -> list[int]:
        return [self._admin.stat(path).stat.created for path in self._paths]


def reports(ensemble: Cluster, field: str) -> dict[str, int]:
    return {row["name"]: row[field] for row in json.loads(ensemble.run("--json", "status"))["members"]}


def age_of(synodd: str) -> str:
    return "released" if synodd == RELEASED_SYNODD else "new"


def roll(ensemble: Cluster, synodd: str, names: str) -> Iterator[str]:
    for name in names:
        ensemble.restart_with(ensemble[name], synodd)
        assert os.path.samefile(f"/proc/{ensemble[name].pid}/exe", synodd)
        yield f"{name} has the {age_of(synodd)} program, for level {reports(ensemble, 'level_supported')[name]}"


def replace_agents(clients: list[Client], synodd: str) -> Iterator[str]:
    for client in clients:
        client.change_to_agent(synodd)
        yield f"{client.name} has the {age_of(synodd)} agent"


def operate(ensemble: Cluster, fleet: Fleet, agents: Fleet) -> Iterator[str]:
    """Yields after each step.  The learner is d."""
    def levels() -> set[int]:
        return set(reports(ensemble, "level").values())

    old_level, = levels()
    ensemble.backup()
    ensemble.run("upgrade", "hold")
    yield "held"
    yield from roll(ensemble, ensemble.synodd, "abcd")
    ensemble.leader().restart()
    yield "the leader has crashed"
    assert levels() == {old_level}
    yield from replace_agents(agents.clients, ensemble.synodd)
    yield from roll(ensemble, RELEASED_SYNODD, "dcba")
    yield from replace_agents(agents.clients, RELEASED_SYNODD)
    yield from roll(ensemble, ensemble.synodd, "dbca")
    assert levels() == {old_level}
    ensemble.run("upgrade", "finalize")
    until(lambda: levels() == set(reports(ensemble, "level_supported").values()), "all members have the newest level")
    yield "finalized"
    yield from replace_agents(fleet.clients + agents.clients, ensemble.synodd)
    ensemble.leader().restart()
    yield "the leader has crashed"
    fleet.retire_host()
    agents.retire_host()
    fleet.await_host_timeout()
    agents.await_host_timeout()
    yield "the earlier heartbeats have expired"
    for client in fleet.clients:
        client.register()
    yield "the instances have moved to the agents' nodes"


def test_an_upgrade_with_a_rollback_loses_nothing(program: Program, ensemble: Cluster, fleet: Fleet,
                                                  agents: Fleet) -> None:
    after, workloads = program.together(lambda: (ensemble.admin.put(DATA, parents=True), {}))
    workload = workloads[program.library] = Workload(program, after)
    holders = [Holder(program, ensemble, ensemble.endpoints, "anywhere", fleet),
               Holder(program, ensemble, ensemble["d"].endpoint, "at-learner", fleet)]

    steps = program.together(lambda: operate(ensemble, fleet, agents))
    while step := program.together(lambda: next(steps, None)):
        program.together(lambda: print(step))
        workload.await_progress(workloads)
        program.together(fleet.check)
        program.together(agents.check)
        for holder in holders:
            holder.check()

    workload.stop_writing()
    history = program.together(lambda: read_history(ensemble, after))
    workload.check_holdings(workloads.values(), history)
    workload.check_writes(history)
    workload.check_watch(history)
    program.together(fleet.finish)
    program.together(agents.finish)
    for holder in holders:
        holder.await_undrained()
    print(f"{program.library}: {sum(workload.written.values())} of {len(workload.written)} writes applied")
