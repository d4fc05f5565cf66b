"""The driver of agent_protocol.sh.  It plays agents against a member.

Each scenario has its own hosts and services.  It yields once, so that all share one wait for silence.
"""
import contextlib
import functools
import hashlib
import http.client
import itertools
import json
import os
import subprocess
import threading
import time
import uuid
from collections.abc import Iterator
from typing import Any

import web
from driver import DNS, HTTP, case, run, selected, synod
from waiting import wait_until

PROBE = {"TCP": "localhost:1", "Interval": "1s"}
tls_context = functools.cache(web.tls_context)
addresses = (f"127.0.1.{n}" for n in itertools.count(1))
sequence = itertools.count(1)
running: set["Host"] = set()


class Host:
    """A source address, whose requests have the headers of HAProxy."""

    def __init__(self, name: str, address: str = "", boot: str = "") -> None:
        self.name, self.address, self.boot = name, address or next(addresses), boot or str(uuid.uuid4())
        self.headers = {"X-Synod-Machine": f"{name} {self.boot.replace('-', '')}", "X-Synod-Heartbeat": "1"}
        self.secret: dict[str, str] = {}

    def send(self, path: str, body: Any = None, user: str | None = "admin", status: int = 200,
             as_agent: bool = False) -> Any:
        """Send a GET, or with a body a PUT, and expect the status."""
        link = http.client.HTTPSConnection(HTTP["a"], timeout=120, context=tls_context(user),
                                           source_address=(self.address, 0))
        with contextlib.closing(link):
            found, fields, data = web.exchange(link, "GET" if body is None else "PUT", path, body,
                                               self.headers | (self.secret if as_agent else {}))
        assert status in (0, found), (self.name, path, found, data)
        return json.loads(data) if fields["Content-Type"] == "application/json" else data.decode()

    def register(self, name: str, user: str = "admin", status: int = 200, **fields: Any) -> Any:
        return self.send("/v1/agent/service/register", {"Name": name, "Port": 80, **fields}, user, status)

    def session(self, **fields: Any) -> str:
        return self.send("/v1/session/create", fields)["ID"]


class Agent(Host):
    def __init__(self, name: str, address: str = "", boot: str = "", key: str = "") -> None:
        super().__init__(name, address, boot)
        self.key = key or os.urandom(32).hex()
        self.id = str(uuid.UUID(bytes=hashlib.blake2b(self.key.encode(), digest_size=16).digest()))
        self.headers = {"X-Synod-Agent": f"{self.id} {name} {self.address}", "X-Synod-Machine": f"{name} {self.boot}"}
        self.secret = {"X-Synod-Agent-Key": self.key}
        running.add(self)

    def sync(self, user: str | None = "agents", status: int = 200, **fields: Any) -> Any:
        return self.send("/v1/agent/sync", {"Sequence": next(sequence), **fields}, user, status, as_agent=True)

    def join(self, **fields: Any) -> "Agent":
        state = self.sync(Join=True, **{"Meta": {}, "Addresses": [], **fields})
        assert (state["Node"], state["Warning"]) == ("registered", ""), state
        return self

    def report(self, check: str, result: str, number: int = 0, **options: Any) -> None:
        self.send("/v1/agent/check/update/" + check, {"Status": result, "Sequence": number or next(sequence)},
                  as_agent=True, **options)

    def wait_for_silence(self) -> None:
        wait_until(lambda: serf_health(self.name) == ["critical"], f"{self.name} is silent")


def send_heartbeats() -> None:
    while True:
        for host in running.copy():
            host.send("/readyz?read", user=None, status=0, as_agent=True)
        time.sleep(3)


operator = Host("operator")
operator.headers = {}
get = operator.send


def add_native(service: str, address: str) -> None:
    get(f"/v1/services/{service}/{address.replace(':', '-')}", {"address": address, "port": 81})


def hosts() -> dict[str, Any]:
    listed = {host["host"]: host for host in json.loads(synod("host", "list", "--json"))}
    assert listed.keys() == {host["host"] for host in get("/v1/hosts?limit=100")["hosts"]}
    return listed


def passing(service: str) -> list[str]:
    return [entry["Node"]["Node"] for entry in get(f"/v1/health/service/{service}?passing")]


def listed(service: str) -> list[str]:
    return [entry["Node"] for entry in get("/v1/catalog/service/" + service)]


def serf_health(node: str) -> list[str]:
    return [check["Status"] for check in get("/v1/health/node/" + node) if check["CheckID"] == "serfHealth"]


def member_statuses(node: str) -> list[int]:
    return [member["Status"] for member in get("/v1/agent/members") if member["Name"] == node]


def is_alive(session: str) -> bool:
    return bool(get("/v1/session/info/" + session))


@case
def agent_takes_over_from_the_proxy() -> Iterator[None]:
    proxy = Host("switched")
    proxy.register("moved")
    proxy.register("stayed", Address="127.0.2.3", Check={"TTL": "1h"})
    proxy.send("/v1/agent/service/maintenance/moved?enable=true", "")
    proxy.send("/v1/agent/maintenance?enable=true&reason=switch", "")
    session = proxy.session()
    agent = Agent("switched", proxy.address, proxy.boot).join()
    agent.register("moved")
    agent.send("/v1/agent/check/pass/service:stayed", "")
    assert listed("moved") == ["switched"] and list(agent.send("/v1/agent/services")) == ["moved", "stayed"]
    assert proxy.address not in hosts() and hosts()["switched"]["reason"] == "switch"
    predecessor = Host("namesake")
    predecessor.register("predecessor")
    Agent("namesake", predecessor.address).join()
    yield
    wait_until(lambda: serf_health(predecessor.address) == ["critical"], "another boot's registration falls silent")
    assert is_alive(session) and not passing("stayed")
    agent.send("/v1/agent/maintenance?enable=false", "")
    assert passing("stayed") and serf_health(proxy.address) == ["passing"] and not passing("moved")
    agent.register("returned", Check={**PROBE, "Status": "passing"})
    proxy.register("returned", Address=proxy.address)
    assert listed("returned") == [proxy.address] and get("/v1/health/checks/returned") == []
    agent.send("/v1/agent/leave", "")
    assert not listed("stayed") and not listed("moved")


@case
def silence_ends_only_with_current_results() -> Iterator[None]:
    agents = [Agent(f"silent-{n}").join() for n in range(3)]
    for agent in agents:
        agent.register("kept", Check={**PROBE, "Status": "passing"})
    agents[0].register("dropped")
    add_native("dropped", agents[0].address)
    session = operator.session(Node="silent-0")
    running.difference_update(agents)
    yield
    for agent in agents:
        agent.wait_for_silence()
    wait_until(lambda: len(passing("kept")) == 3 and not is_alive(session),
               "a service without a healthy instance is kept")
    assert passing("dropped") == [agents[0].address] and member_statuses("silent-1") == [4]
    assert hosts()["silent-1"]["state"] == "dead"
    assert "silent-1: agent: the host's agent is silent" in synod("doctor", code=None)
    running.update(agents)
    agents[0].sync(Checks={"service:kept": "passing"})
    agents[1].sync()
    agents[2].register("kept", Check={**PROBE, "Status": "passing"})
    assert passing("kept") == ["silent-0"] and serf_health("silent-1") == ["passing"]


@case
def host_is_a_node_without_services() -> Iterator[None]:
    agent = Agent("Idle.example").join(Meta={"rack": "r1"})
    own, node = agent.send("/v1/agent/self"), get("/v1/catalog/node/idle.example")["Node"]
    assert (own["Config"]["NodeName"], own["Config"]["NodeID"], own["Meta"]["rack"]) == (agent.name, agent.id, "r1")
    assert (node["Address"], node["ID"], own["Member"]["Addr"]) == (agent.address, agent.id, agent.address)
    assert get("/v1/catalog/nodes?node-meta=rack:r1") == [node] and agent.send("/v1/agent/checks") == {}
    query = ["drill", "-p", DNS["a"].split(":")[1], "idle.example.node.synod", "@127.0.0.1"]
    assert f"A\t{agent.address}\n" in subprocess.check_output(query, text=True)
    assert "rack" not in agent.send("/v1/agent/self", user=None)["Meta"]
    yield
    agent.sync()
    agent.join(Meta={"rack": "r1"})
    assert get("/v1/catalog/node/idle.example")["Node"] == node, "heartbeats and syncs write nothing"
    assert serf_health(agent.name) == ["passing"] and member_statuses(agent.name) == [1]
    assert hosts()[agent.name]["agent"]
    assert "rack" not in agent.join().send("/v1/agent/self")["Meta"]
    for bad in {"Addresses": ["x"]}, {"Addresses": [1]}, {"Addresses": ["::2"] * 33}, {"Meta": {"a": 1}}, {"Checks": 1}:
        agent.sync(status=400, **bad)
    running.remove(agent)
    for text in "x", f"{agent.id} a/b ::2", f"{agent.id} a 0.0.0.0", f"{agent.id} {'a' * 129} ::2":
        agent.headers["X-Synod-Agent"] = text
        agent.register("bad", status=400)


@case
def agent_runs_the_checks() -> Iterator[None]:
    agent = Agent("runner").join()
    checks = [{"CheckID": "tcp", **PROBE},
              {"CheckID": "script", "Args": ["true"], "Interval": "1s", "Status": "passing"}]
    agent.register("run", Checks=checks)
    assert "check_networks" in agent.register("run", status=400, Check={**PROBE, "HTTP": "http://192.0.2.1/"})
    operator.register("run", status=400, Check=checks[1])
    state = agent.sync(user=None)
    assert (state["Services"], state["Checks"]) == (["run"], {"script": "passing", "tcp": "critical"})
    assert state["CheckNetworks"] == "127.0.1.0/24,fd00::/64"
    delayed = next(sequence)
    agent.report("tcp", "passing")
    agent.report("tcp", "critical", delayed)
    agent.report("other", "passing", status=404)
    agent.send("/v1/agent/check/fail/tcp", "", status=500)
    yield
    entry, = get("/v1/health/service/run?passing")
    assert (entry["Node"]["Node"], entry["Service"]["Address"]) == ("runner", ""), "RabbitMQ names its peers so"
    assert {(c["CheckID"], c["Type"]) for c in entry["Checks"]} == {("serfHealth", ""), ("tcp", "tcp"),
                                                                    ("script", "script")}
    assert len(entry["Checks"]) == 3 and get("/v1/services/run")["instances"][0]["address"] == agent.address
    agent.report("script", "critical", user=None, status=403)
    agent.sync(user=None, Checks={"script": "critical"})
    agent.register("run", Checks=checks)
    assert agent.sync(user=None, Checks={"script": "passing"})["Checks"] == {"script": "critical", "tcp": "passing"}
    assert agent.sync(user=None, RemoveChecks=["script"])["Checks"] == {"tcp": "passing"}
    agent.send("/v1/agent/check/register", {"Name": "disk", **PROBE})
    assert not passing("run")
    agent.report("disk", "passing")
    assert passing("run") and agent.sync(user=None, RemoveServices=["run"])["Services"] == []


@case
def only_a_failed_removal_loses_a_service() -> Iterator[None]:
    agent = Agent("giving-up").join()
    for name in "failed", "removed":
        agent.register(name, Check={**PROBE, "Status": "critical"})
    assert agent.sync(RemoveServices=["failed", "removed"], FailedServices=["failed"])["Services"] == []
    metrics = get("/metrics/services")
    assert 'down{service="failed"} 1' in metrics and 'down{service="removed"} 1' not in metrics, metrics
    yield


@case
def identity_grants_nothing() -> Iterator[None]:
    agent = Agent("guarded").join()
    agent.register("guarded", Check={**PROBE, "Status": "passing"})
    for path in "leave", "reload", "force-leave/guarded", "maintenance?enable=true":
        agent.send("/v1/agent/" + path, "", "ann", 403)
    agent.send("/v1/agent/sync", {"RemoveServices": ["guarded"]}, status=403)
    agent.register("ann", "ann", 403, ID="guarded")
    agent.register("ann", "ann", 403, Check={**PROBE, "CheckID": "service:guarded"})
    agent.send("/v1/agent/reload", "", "agents")
    forged = {"address": "::2",
              "checks": [{"id": "x", "kind": "external", "status": "passing", "source": "report", "since_ms": 1}],
              "consul": {"format": 2, "host": agent.headers["X-Synod-Agent"],
                         "agent_checks": {"x": {"sequence": 10**15 - 1}}}}
    get("/v1/tree/services/forged/1?parents", forged, status=201)
    assert 10**14 < agent.sync()["Sequence"] < 2 * 10**14
    narrow = Agent("narrow")
    add_native("bystander", "127.0.2.1")
    assert "needs write" in narrow.sync("narrow", Join=True, Addresses=["127.0.2.1"])["Warning"]
    narrow.send("/v1/agent/maintenance?enable=true", "", "narrow")
    tokenless = Agent("tokenless")
    assert tokenless.sync(None, Join=True)["Node"] == "denied" and get("/v1/catalog/node/tokenless") is None
    tokenless.register("ann", "ann")
    assert "in use" in Agent("tokenless").sync(None, Join=True)["Warning"]
    agent.secret = {"X-Synod-Agent-Key": "wrong"}
    yield
    agent.wait_for_silence()
    assert passing("ann") == ["tokenless"] and passing("bystander")


@case
def drain_covers_all_addresses() -> Iterator[None]:
    agent = Agent("drained").join(Addresses=["fd00:0::7"])
    agent.register("covered", Address="127.0.2.2")
    operator.register("covered", Address=agent.address)
    add_native("covered", "fd00::7")
    assert len(passing("covered")) == 3
    assert "draining drained: 3 instances" in synod("host", "drain", "drained") and not passing("covered")
    add_native("late", agent.address)
    late, = get("/v1/catalog/service/late")
    assert not passing("late") and late["CreateIndex"] == late["ModifyIndex"]
    assert agent.address not in hosts() and get("/v1/hosts/" + agent.address)["host"]["host"] == "drained"
    yield
    agent.join(Addresses=[])
    wait_until(lambda: passing("covered") == ["fd00::7"], "the drain releases an address that the host has lost")
    synod("host", "undrain", agent.address)
    assert len(passing("covered")) == 3
    assert get("/v1/host-drains/" + agent.address, {})["host"] == "drained" and not passing("late")
    assert "removed drained: 2 instances" in synod("host", "remove", "drained")
    assert agent.sync()["Node"] == "removed" and not listed("late")
    wait_until(lambda: passing("covered") == [operator.address, "fd00::7"], "the other hosts' instances return")


@case
def sessions_belong_to_one_boot() -> Iterator[None]:
    before = Agent("a", "127.0.0.1").join()  # on the member's host, with its name
    before.register("rebooted")
    running.remove(before)
    after = Agent("a", "127.0.0.1", key=before.key).join()
    new, old = after.session(), before.session()
    yield
    wait_until(lambda: not is_alive(old), "the session of the earlier boot ends")
    assert is_alive(new) and passing("rebooted") == ["a"] and list(after.send("/v1/agent/services")) == ["rebooted"]
    assert member_statuses("a") == [1] and serf_health("a") == ["passing"]
    after.send("/v1/agent/leave", "", "agents")
    assert not listed("rebooted") and listed("consul") == ["a"]
    wait_until(lambda: not is_alive(new), "the session ends with its node")
    assert "is a member" in get("/v1/agent/force-leave/a", "", status=400)
    assert "a member runs" in synod("host", "remove", "a", code=2)
    get("/v1/agent/leave", "", status=404)


@case
def new_machine_inherits_nothing() -> Iterator[None]:
    old = Agent("replaced").join()
    old.register("former")
    old.send("/v1/agent/maintenance?enable=true", "")
    new = Agent("replaced", old.address)
    assert "node name is in use" in new.sync(status=409, Join=True)
    for path in "/v1/session/create", "/v1/agent/leave":
        new.send(path, "", status=409)
    new.register("former", status=409)
    running.remove(old)
    yield
    old.wait_for_silence()
    new.join().register("successor")
    assert not listed("former") and passing("successor") == ["replaced"]
    old.sync(status=409, Join=True)
    get("/v1/agent/force-leave/replaced", "", "agents")
    assert not listed("successor") and new.sync()["Node"] == "removed" and not member_statuses("replaced")
    get("/v1/agent/force-leave/replaced", "", status=500)


@case
def stored_drain_applies_only_to_a_new_node() -> Iterator[None]:
    agent = Agent("repaired").join(Maintenance="disk")
    agent.send("/v1/agent/service/register?maintenance=repair", {"Name": "repaired"})
    assert agent.sync()["Maintenance"] == {"": "disk", "repaired": "repair"}
    synod("host", "undrain", "repaired")
    assert agent.join(Maintenance="disk").sync()["Maintenance"] == {"repaired": "repair"}
    yield


@case
def renamed_machine_keeps_its_drain() -> Iterator[None]:
    old = Agent("old-name").join()
    old.register("renamed")
    old.send("/v1/agent/maintenance?enable=true&reason=disk", "")
    generation = old.sync()["Generation"]
    new = Agent("new-name", key=old.key)
    assert "agent id is in use" in new.sync(status=409, Join=True)
    new.send("/v1/agent/service/deregister/renamed", "")
    assert listed("renamed") == ["old-name"]
    running.remove(old)
    yield
    old.wait_for_silence()
    new.join().register("renamed")
    assert new.sync()["Generation"] != generation and listed("renamed") == ["new-name"] and not passing("renamed")
    assert get("/v1/catalog/node/old-name") is None and hosts()["new-name"]["reason"] == "disk"


@case
def only_undrained_nodes_expire() -> Iterator[None]:
    heartbeat = {"id": "_heartbeat", "kind": "ttl", "status": "critical", "source": "expiry", "since_ms": 1,
                 "ttl_ms": 1000,
                 "deregister_after_ms": 1000}
    for state in "draining", "critical":
        get(f"/v1/tree/services/@nodes/{state}?parents", {"address": "::3", "state": state, "checks": [heartbeat],
                                                          "consul": {"node": state, "format": 2}}, status=201)
    yield
    wait_until(lambda: get("/v1/catalog/node/critical") is None, "the node is deleted")
    assert get("/v1/catalog/node/draining")


threading.Thread(target=send_heartbeats, daemon=True).start()
scenarios = {function: function() for function in selected()}
for scenario in scenarios.values():
    next(scenario)
run(lambda function: next(scenarios[function], None))
