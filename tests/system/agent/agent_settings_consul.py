"""The driver of agent_settings_consul.sh.  $FOLLOWER names a member that does not lead."""
import contextlib
import json
import os
import signal
import subprocess
import time
from typing import Callable

from agent import Agent
from driver import DIRECTORY as WORK, HTTP, PID, case, run
from hosts import Host, run_ip
from waiting import wait_until

FOLLOWER, MEMBERS = PID[os.environ["FOLLOWER"]], list(HTTP.values())
OBSERVER = 20


class ConsulAgent(Agent):
    """The observer is also Consul's server."""

    def command(self) -> list[str]:
        role = ["-server", "-bootstrap"] if self.name == f"host{OBSERVER}" else ["-retry-join", f"10.77.0.{OBSERVER}"]
        return ["consul", "agent", *role, "-data-dir", f"{self.data}-consul", "-enable-local-script-checks", "-hcl",
                'disable_update_check = true, retry_interval = "1s"', *self.options]


def start(stack: contextlib.ExitStack, kind: type[Agent], number: int) -> Agent:
    """Each host advertises 10.77.0.(100 + NUMBER), which it does not use towards the members."""
    files = WORK / f"files{number}"
    files.mkdir(exist_ok=True)
    settings = {"advertise_addr": f"10.77.0.{100 + number}", "dns_config": {"only_passing": True},
                "ports": {"dns": 53}, "leave_on_terminate": True}
    if number != OBSERVER:
        primary = {"args": ["true" if number == 11 else "false"], "interval": "1s"}
        settings["services"] = [{"name": "web", "port": 80}, {"name": "db", "port": 5432, "check": primary}]
    (files / "consul.json").write_text(json.dumps(settings))
    host = stack.enter_context(Host(number))
    run_ip(f"link set host{number} arp on")
    with host.entered():
        run_ip(f"address add 10.77.0.{100 + number}/24 dev eth0")
    agent = kind(host, f"host{number}", MEMBERS, "--config-dir", str(files))
    agent.start(until="/v1/agent/self")
    return agent


def lookup(observer: Agent, service: str) -> list[str]:
    with observer.host.entered():
        return sorted(subprocess.run(["dig", "@127.0.0.1", "+short", service + ".service.consul"], text=True,
                                     capture_output=True).stdout.split())


def scenario(stack: contextlib.ExitStack, kind: type[Agent]) -> tuple[Agent, list[Agent]]:
    observer, *hosts = (start(stack, kind, number) for number in (OBSERVER, 11, 12, 13))
    wait_until(lambda: lookup(observer, "web") == ["10.77.0.111", "10.77.0.112", "10.77.0.113"], observer.log.read_text)
    wait_until(lambda: len(observer.ok("GET", "/v1/health/state/warning")) == 2)
    wait_until(lambda: lookup(observer, "db") == ["10.77.0.111"])
    began = time.monotonic()
    for agent in hosts:
        agent.process.terminate()
    wait_until(lambda: lookup(observer, "web") == [])
    print(f"{kind.__name__}: the hosts were gone after {time.monotonic() - began:.2f} s", flush=True)
    for agent in hosts:
        agent.process.wait(60)
    return observer, hosts


def heartbeats(observer: Agent) -> list[str]:
    return [check["Output"] for entry in observer.ok("GET", "/v1/health/service/web") for check in entry["Checks"]]


@case
def with_consuls_agents(stack: contextlib.ExitStack) -> None:
    scenario(stack, ConsulAgent)


@case
def with_synods_agents(stack: contextlib.ExitStack) -> None:
    watcher, agents = scenario(stack, Agent)
    # The end of their TTL does not turn the failures into silence, which would be kept.
    wait_until(lambda: sum("not live" in output for output in heartbeats(watcher)) == 3, lambda: heartbeats(watcher))
    assert lookup(watcher, "web") == [] and watcher.ok("GET", "/v1/health/service/web?passing") == []
    # One member is frozen.  The members take turns, so one of these notices goes to it.
    for one in agents:
        one.start()
    wait_until(lambda: len(lookup(watcher, "web")) == 3)
    os.kill(FOLLOWER, signal.SIGSTOP)
    for one in agents:
        one.stop()
    os.kill(FOLLOWER, signal.SIGCONT)
    wait_until(lambda: sum("shut down" in output for output in heartbeats(watcher)) == 3, lambda: heartbeats(watcher))
    watcher.stop()


def with_own_hosts(function: Callable[[contextlib.ExitStack], None]) -> None:
    with contextlib.ExitStack() as stack:
        function(stack)


run(with_own_hosts)
