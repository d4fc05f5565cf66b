"""The driver of agent_registry_outages.sh.  Each step continues from the one before."""

import os
import shutil
import subprocess
from typing import Any

from driver import case
from rig import OPERATOR, Agent, add_user, ask_members, checks, expect, run_with_agent, services, shell, synod
from waiting import wait_until

ANN, BOB = add_user("ann", "/services"), add_user("bob", "/services/other")
BALANCER = add_user("balancer", "/services/api")
API = {"Name": "api", "Port": 81, "Tags": ["a"], "Meta": {"k": "v"}, "Weights": {"Passing": 3, "Warning": 2},
       "Check": {"CheckID": "api", "TTL": "1h", "Notes": "note"}}
READS = "services", "checks", "health/service/id/api", "health/service/name/api", "services?filter=Port==81"


def warning_of(*arguments: str) -> str:
    return subprocess.run([os.environ["ENSEMBLE_SYNOD"], *arguments], check=True, capture_output=True, text=True).stderr


def describe_self(agent: Agent) -> list[str]:
    own = agent.get("self", BOB)
    return [*(own["Config"][name] for name in ("Datacenter", "NodeName", "NodeID", "Version")), own["Member"]["Addr"]]


@case
def a_node_check_uses_the_token_file(agent: Agent) -> None:
    token = agent.files / "agent.token"
    token.write_text(synod("user", "token", "host").strip())
    agent.write("acl")
    agent.write("disk", check={"name": "disk", "args": ["true"], "interval": "1s"})
    agent.write("web", service={"name": "web", "port": 80, "token": OPERATOR, "check": agent.http_check("web")})
    agent.start("sh", "-c", f'exec "$@" --token-file {token}', "sh")
    expect(disk="passing", web="passing")
    (agent.files / "disk.json").unlink()
    agent.write("acl", acl={"tokens": {"agent": OPERATOR}})
    agent.stop()
    agent.start()
    expect(disk=None)


@case
def what_an_operator_removes_returns(agent: Agent) -> None:
    agent.put("service/register", API, ANN)
    agent.put("check/pass/api?note=fine", token=ANN)
    assert "will return" in warning_of("service", "remove", "api", "api")
    assert "synod host drain" in warning_of("host", "remove", "host1")
    expect(api="passing", web="passing")
    wait_until(lambda: checks()["api"]["Output"] == "fine", checks)
    synod("service", "add", "plain", "--address", "10.77.0.99", "--port", "1", "--id", "one")
    assert warning_of("service", "remove", "plain", "one") == ""


@case
def a_removed_host_returns_with_its_drains(agent: Agent) -> None:
    paths = "maintenance?enable=", "service/maintenance/web?enable="
    for path in paths:
        agent.put(path + "true&reason=repair")
    agent.stop()
    synod("host", "remove", "host1")
    agent.start()
    found = wait_until(lambda: "web" in (now := checks()) and now, checks)
    assert found["_node_maintenance"]["Notes"] == found["_service_maintenance:web"]["Notes"] == "repair"
    for path in paths:
        agent.put(path + "false")
    expect(api="passing", web="passing", _node_maintenance=None)


@case
def a_start_after_a_shutdown_restores_the_statuses(agent: Agent) -> None:
    agent.write("leave", leave_on_terminate=True)
    agent.stop()
    agent.start()
    agent.wait_until_ready()
    agent.stop()
    assert not ask_members("/v1/health/service/api?passing")
    (agent.files / "leave.json").unlink()
    agent.start()
    for name in "api", "web":
        wait_until(lambda: ask_members(f"/v1/health/service/{name}?passing"), checks)


@case
def local_reads_equal_those_of_the_members(agent: Agent) -> None:
    def read_all() -> list[Any]:
        return [*(agent.get(path, token) for token in (ANN, BALANCER) for path in READS), describe_self(agent)]

    before = read_all()
    shell("member_kill a")
    assert read_all() == before, f"{read_all()}\n{before}"
    assert set(agent.get("services", ANN)) == {"api", "web"} and set(agent.get("services", BALANCER)) == {"api"}
    assert agent.get("service/api", BALANCER)["Service"] == "api"
    for path in *READS, "service/api":
        assert agent.ask("GET", "/v1/agent/" + path, token=BOB)[0] == 500


@case
def changes_during_an_outage_arrive(agent: Agent) -> None:
    agent.put("check/fail/api?note=broken%00", token=ANN)
    agent.put("check/pass/api", token=BOB, status=500)
    agent.put("service/register", {"Name": "late", "Check": agent.http_check("forbidden")}, BOB)
    agent.put("service/register", {"Name": "late", "Check": {"CheckID": "late", "TTL": "1h"}}, ANN)
    agent.put("check/update/late", {"Status": "warning", "Output": "slow\0\ud83d"}, ANN)
    agent.put("service/maintenance/late?enable=true&reason=a%26b", token=ANN)
    agent.put("maintenance?enable=true")
    own = describe_self(agent)
    agent.kill()
    agent.start()
    wait_until(lambda: agent.ask("GET", "/livez")[0] == 200)
    wait_until(lambda: agent.get("checks")["web"]["Status"] == "passing")
    assert describe_self(agent) == own
    assert agent.ask("GET", "/v1/agent/health/service/id/late?format=text", token=ANN) == (503, "maintenance")
    shell("start_member a")
    expect(api="critical", late="warning", web="passing", forbidden=None, _node_maintenance="critical",
           **{"_service_maintenance:late": "critical"})
    assert (checks()["api"]["Output"], checks()["_service_maintenance:late"]["Notes"]) == ("broken\ufffd", "a&b")
    assert 'dropping the stored registration of "late"' in agent.log() and BOB not in agent.log()
    agent.put("service/register", {"Name": "denied"}, BOB, 403)
    assert agent.ask("GET", "/readyz") == (200, "ok\n")


@case
def a_second_token_is_served_until_it_is_refused(agent: Agent) -> None:
    def health(name: str, token: str) -> int:
        return agent.ask("GET", f"/v1/agent/health/service/name/{name}?format=text", token=token)[0]

    task = {"Name": "task", "Check": agent.http_check("task")}
    agent.put("service/register", task, ANN)
    agent.put("check/fail/api", token=BALANCER)
    shell("member_kill a")
    agent.put("service/deregister/task", token=ANN)
    agent.put("service/register", task, ANN)
    wait_until(lambda: agent.get("checks", ANN)["task"]["Status"] == "passing")
    agent.put("check/warn/api?note=second", token=BALANCER)
    shell("start_member a")
    expect(api="warning", task="passing")
    agent.put("service/deregister/task", token=ANN)
    agent.put("check/fail/api", token=BALANCER)
    synod("user", "remove", "balancer")
    shell("member_kill a")
    agent.put("check/pass/api", token=BALANCER)
    assert health("api", BALANCER) == 503  # the node is drained
    shell("start_member a")
    wait_until(lambda: 'dropping the stored report of "api"' in agent.log(), agent.log)
    assert checks()["api"]["Status"] == "critical"
    shell("member_kill a")
    agent.put("check/pass/api", token=BALANCER, status=500)
    assert health("api", BALANCER) == 500
    shell("start_member a")
    wait_until(lambda: agent.ask("GET", "/v1/catalog/nodes")[0] == 200)
    agent.wait_until_ready()


@case
def the_members_own_drains(agent: Agent) -> None:
    synod("service", "undrain", "late", "late")
    synod("host", "undrain", "host1")
    synod("service", "drain", "web", "web")
    agent.put("reload")
    assert not {"_node_maintenance", "_service_maintenance:late"} & set(checks())
    shell("signal_member STOP a")
    assert agent.get("health/service/id/web", status=503)["AggregatedStatus"] == "maintenance"
    assert agent.get("health/service/id/late", ANN, 429)["AggregatedStatus"] == "warning"
    agent.put("service/deregister/late", token=ANN)
    shell("signal_member CONT a")
    wait_until(lambda: set(services()) == {"web", "api"}, services)


@case
def a_new_address_applies_at_once_but_not_in_a_copy(agent: Agent) -> None:
    def restart(address: str) -> None:
        agent.stop()
        agent.start("sh", "-c", f'exec "$@" --advertise {address}', "sh")

    def refusals() -> int:
        return agent.log().count("is in use")

    restart("10.77.0.12")
    wait_until(lambda: "reporting a shutdown of the former" in agent.log(), agent.log)
    wait_until(lambda: synod("service", "show", "api").count("10.77.0.12") == 1, agent.log)
    expect(serfHealth="passing", web="passing", api="critical", **{"_service_maintenance:web": "critical"})
    before = refusals()
    agent.data = shutil.copytree(agent.data, agent.data.with_name("copy"))
    restart("10.77.0.13")
    wait_until(lambda: refusals() > before, agent.log)
    assert agent.log().count("reporting a shutdown of the former") == 1


@case
def changes_wait_for_the_name(agent: Agent) -> None:
    agent.put("service/register", {"Name": "waiting", "Check": {"CheckID": "waiting", "TTL": "1h"}}, ANN)
    agent.put("check/warn/waiting", token=ANN)
    assert "waiting" not in services()
    expect(waiting="warning")


run_with_agent()
