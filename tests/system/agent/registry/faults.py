"""The driver of agent_registry_faults.sh.  Each step continues from the one before."""

import json
import socket
import subprocess
import time
import uuid
from typing import Any

from driver import DIRECTORY, case
from rig import Agent, ask_members, checks, expect, run_with_agent, services, shell, synod
from waiting import wait_until

NAMES = [f"s{number}" for number in range(100)]


def with_file(path: str, text: str) -> list[str]:
    """Return a command prefix under which PATH contains TEXT."""
    file = DIRECTORY / str(uuid.uuid4())
    file.write_text(text)
    return ["unshare", "--mount", "sh", "-c", f'mount --bind {file} {path} && exec "$@"', "sh"]


def set_all(agent: Agent, code: int) -> None:
    agent.targets.statuses.update({f"/{name}": code for name in NAMES})


def expect_all(status: str) -> None:
    expect(**dict.fromkeys(NAMES, status))


@case
def results_are_those_of_consul(agent: Agent) -> None:
    scripts = [["sh", "-c", f"echo out; echo error >&2; exit {code}"] for code in (0, 1, 2, 255)] + [["seq", "1000"]]
    others = [{"args": ["/missing"]}, {"args": ["sh", "-c", "echo x; kill $$"]},
              {"args": ["sleep", "9"], "timeout": "1s"},
              *({"tcp": f"localhost:{port}"} for port in agent.targets.ports.values()),
              *({"http": f"http://localhost:{agent.port}/{code}"} for code in (204, 404, 429))]
    agent.targets.statuses.update({f"/{code}": code for code in (204, 404, 429)})
    definitions = [{"interval": "1s", "success_before_passing": 999, "failures_before_critical": 999, **check}
                   for check in [{"args": script, "output_max_size": 20} for script in scripts] + others]
    agent.write("compared", service={"name": "compared", "checks": definitions})
    agent.start()
    control = agent.host.start("consul", "agent", "-dev", "-http-port=8501", "-dns-port=-1",
                               "-enable-local-script-checks",
                               "-hcl=disable_update_check=true", f"-config-file={agent.files}/compared.json",
                               stdout=subprocess.DEVNULL)

    def results(port: int) -> list[Any]:
        status, text = agent.ask("GET", "/v1/agent/checks", port=port)
        found = [json.loads(text if status == 200 else "{}").get(f"service:compared:{i + 1}")
                 for i in range(len(definitions))]
        return [(check["Name"], check["Type"], check["Status"], check["Output"] if i < len(scripts) else "")
                for i, check in enumerate(found) if check and check["Output"]]

    wait_until(lambda: len(results(8501)) == len(results(8500)) == len(definitions),
               lambda: f"{results(8500)}\n{results(8501)}")
    assert results(8500) == results(8501), f"{results(8500)}\n{results(8501)}"
    control.kill()
    (agent.files / "compared.json").unlink()
    agent.stop()


@case
def resolved_names_obey_check_networks(agent: Agent) -> None:
    agent.start(*with_file("/etc/hosts", "127.0.0.1 localhost\n10.77.0.1 outside.test\n"))
    agent.wait_until_ready()
    with socket.create_server(("10.77.0.1", 0)) as listener:
        agent.put("service/register", {"Name": "doomed", "Check": {
            "TCP": f"outside.test:{listener.getsockname()[1]}", "Interval": "1s",
            "DeregisterCriticalServiceAfter": "1m"}})
        wait_until(lambda: "check_networks" in checks()["service:doomed"]["Output"], checks)


@case
def reports_survive_the_failure_of_each_member(agent: Agent) -> None:
    definitions = [{"name": name, "port": 1000 + i, "check": agent.http_check(name, interval="3s")}
                   for i, name in enumerate(NAMES)]
    agent.write("many", services=definitions[:50])
    agent.put("reload")
    for definition in definitions[50:]:
        agent.put("service/register", definition)
    expect_all("passing")
    for member in "abc":
        shell(f"signal_member STOP {member}")
        set_all(agent, 500)
        expect_all("critical")
        shell(f"member_kill {member}")
        set_all(agent, 200)
        expect_all("passing")
        shell(f"member_start {member}")
        shell("ensemble_agrees 60")


@case
def a_delayed_deregistration_has_no_effect(agent: Agent) -> None:
    def creation() -> int:
        return services().get("restarted", {}).get("CreateIndex", 0)

    agent.put("service/register", {"Name": "restarted"})
    created = wait_until(creation)
    for member in "abc":
        shell(f"signal_member STOP {member}")
        agent.put("service/deregister/restarted")
        wait_until(lambda: agent.ask("PUT", "/v1/agent/service/register", {"Name": "restarted"})[0] == 200)
        created = wait_until(lambda: (now := creation()) > created and now)
        shell(f"signal_member CONT {member}")
        shell("ensemble_agrees 60")
        wait_until(lambda: agent.ask("PUT", "/v1/agent/reload")[0] == 200)
        assert creation() == created


@case
def a_critical_service_is_deregistered(agent: Agent) -> None:
    wait_until(lambda: 'deregistering service "doomed"' in agent.log())
    wait_until(lambda: "doomed" not in services())


def displace_by_quota(service: str) -> None:
    """Make the members delete the silent instance of SERVICE."""
    path = f"/services/{service}"
    wait_until(lambda: "silent_since_ms" in synod("get", f"{path}/{synod('ls', path).strip()}"))
    synod("quota", "set", path, "--nodes", "1")
    synod("put", f"{path}/newcomer", '{"address": "10.77.0.99", "port": 80}')
    assert synod("ls", path).split() == ["newcomer"]
    synod("quota", "remove", path)
    synod("delete", f"{path}/newcomer")


def statuses_of(service: str) -> dict[str, str]:
    return {check["CheckID"]: check["Status"] for check in ask_members(f"/v1/health/service/{service}")[0]["Checks"]}


@case
def a_failure_during_a_partition_is_never_hidden(agent: Agent) -> None:
    agent.host.cut()
    agent.targets.statuses["/s99"] = 500
    wait_until(lambda: checks()["serfHealth"]["Status"] == "critical" or time.sleep(1))
    agent.put("service/deregister/restarted")
    displace_by_quota("s98")
    agent.host.restore()
    # The node's serfHealth passes with the first instance that returns, and that of an instance with itself.
    found = wait_until(lambda: (now := statuses_of("s99"))["serfHealth"] == "passing" and now)
    assert found["s99"] == "critical"
    wait_until(lambda: "restarted" not in services())
    set_all(agent, 200)
    expect_all("passing")


@case
def a_restore_loses_and_revives_nothing(agent: Agent) -> None:
    agent.put("service/register", {"Name": "before"})
    agent.put("service/maintenance/s1?enable=true")
    synod("backup", str(DIRECTORY / "backup.db"))
    agent.put("service/maintenance/s1?enable=false")
    agent.put("maintenance?enable=true")
    agent.put("service/deregister/before")
    agent.put("service/register", {"Name": "after", "Check": agent.http_check("after")})
    agent.targets.statuses["/s0"] = 500
    expect(s0="critical")
    shell("restore a b c")
    expect(s0="critical", after="passing", **dict.fromkeys(NAMES[1:], "passing"))
    wait_until(lambda: set(services()) == {"after", *NAMES})
    expect(_node_maintenance="critical", **{"_service_maintenance:s1": None})
    agent.put("maintenance?enable=false")


@case
def a_reboot_discards_the_results(agent: Agent) -> None:
    flag = DIRECTORY / "hangs"
    agent.write("hangs", service={"name": "hangs", "check": {
        "id": "hangs", "status": "passing", "args": ["sh", "-c", f"! test -e {flag} || sleep 600"], "interval": "1h",
        "timeout": "1h"}})
    agent.put("reload")
    expect(hangs="passing")
    agent.stop()
    flag.touch()
    set_all(agent, 200)
    agent.start(*with_file("/proc/sys/kernel/random/boot_id", str(uuid.uuid4())))
    expect_all("passing")
    assert checks()["hangs"]["Status"] == "critical"


@case
def a_removed_host_returns(agent: Agent) -> None:
    agent.host.cut()
    cut = time.monotonic()
    wait_until(lambda: time.monotonic() > cut + 30 and checks()["serfHealth"]["Status"] == "critical")
    ask_members("/v1/catalog/deregister", {"Node": "host1"})
    agent.host.restore()
    expect_all("passing")
    wait_until(lambda: set(services()) == {"hangs", "after", *NAMES}, services)


run_with_agent()
