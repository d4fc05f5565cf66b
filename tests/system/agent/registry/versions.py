"""The driver of agent_registry_versions.sh and agent_registry_0_6_0.sh.  Each step continues from the one before."""

import json
import os

from driver import case
from rig import Agent, ask_members, checks, expect, run_with_agent, services, shell, synod
from waiting import wait_until

OLD, NEW = os.environ["MEMBERS_BIN"], os.environ["SYNOD_BIN"]


def with_ttl(name: str) -> dict:
    return {"Name": name, "Check": {"CheckID": name, "TTL": "1h", "DeregisterCriticalServiceAfter": "2h"}}


def stored_durations() -> tuple[int, int]:
    """Return the TTL and the period of the check "job", as the members have them."""
    record = json.loads(synod("get", "/services/job/" + synod("ls", "/services/job").strip().split("/")[-1]))
    check = next(check for check in record["checks"] if check["id"] == "job")
    return check["ttl_ms"], check.get("deregister_after_ms", 0)


def creations() -> dict[str, int]:
    return {name: service["CreateIndex"] for name, service in services().items()}


def replace_agent(agent: Agent, directory: str) -> None:
    """No instance may be replaced or change its status, and probes and reports must go on."""
    def state() -> tuple:
        return creations(), {name: check["Status"] for name, check in checks().items()}

    before = state()
    agent.stop()
    agent.program = directory + "/synod-agent"
    agent.start()
    agent.wait_until_ready()
    agent.put("reload")
    wait_until(lambda: state() != before or stored_durations() == (3602000, 0), lambda: str(stored_durations()))
    assert state() == before, f"{state()}\n{before}"
    for code, verb, status in (500, "fail", "critical"), (200, "pass", "passing"):
        agent.targets.statuses.update({"/web": code, "/api": code})
        agent.put(f"check/{verb}/job")
        expect(web=status, api=status, job=status)
    assert creations() == before[0]


def survive_outage_and_removal(agent: Agent, members: str, name: str) -> None:
    shell("member_kill a")
    agent.put("service/register", with_ttl(name))
    agent.put(f"check/warn/{name}")
    agent.put(f"service/maintenance/{name}?enable=true")
    shell(f"start_member a {members}")
    expect(**{name: "warning", f"_service_maintenance:{name}": "critical"})
    ask_members("/v1/catalog/deregister", {"Node": "host1"})
    expect(web="passing", api="passing", job="passing", **{name: "warning"})


@case("", "stored")
def an_old_agent_registers(agent: Agent) -> None:
    agent.program = os.environ.get("FIRST_AGENT_BIN", OLD) + "/synod-agent"
    agent.write("web", service={"name": "web", "check": agent.http_check("web")})
    agent.start()
    agent.wait_until_ready()
    agent.put("service/register", {"Name": "api", "Check": agent.http_check("api")})
    agent.put("service/register", with_ttl("job"))
    agent.put("check/pass/job")
    expect(web="passing", api="passing", job="passing")


@case("stored")
def the_present_release_takes_over(agent: Agent) -> None:
    assert stored_durations() == (3600000, 7200000)
    replace_agent(agent, NEW)


@case
def a_new_agent_uses_its_directory_and_old_members(agent: Agent) -> None:
    replace_agent(agent, NEW)
    survive_outage_and_removal(agent, OLD, "first")


@case
def the_agent_is_rolled_back(agent: Agent) -> None:
    replace_agent(agent, OLD)


@case
def an_old_agent_uses_new_members(agent: Agent) -> None:
    shell("member_stop a")
    shell("start_member a")
    wait_until(lambda: agent.ask("PUT", "/v1/agent/service/register", with_ttl("second"))[0] == 200)
    expect(second="critical")  # the agent may have stored it
    replace_agent(agent, OLD)


@case
def both_are_new(agent: Agent) -> None:
    replace_agent(agent, NEW)
    survive_outage_and_removal(agent, NEW, "third")


@case
def a_rollback_keeps_what_is_pending(agent: Agent) -> None:
    before = creations()
    shell("member_kill a")
    agent.put("service/register", with_ttl("pending"))
    agent.stop()
    shell("start_member a")
    agent.program = OLD + "/synod-agent"
    agent.start()
    agent.wait_until_ready()
    wait_until(lambda: agent.ask("PUT", "/v1/agent/reload")[0] == 200)
    expect(pending="critical")
    assert before.items() <= creations().items()


run_with_agent()
