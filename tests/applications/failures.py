"""Kills and restarts the servers under a running program: Synod's members, or Consul's servers as the control."""

import json
import os
import signal
import subprocess
import sys

from harness import Server, fetch, start, until

NAMES = "a", "b", "c"
HOSTS = {"a": "127.0.0.2", "b": "127.0.0.3", "c": "127.0.0.4", "client": "127.0.0.1"}
REQUESTS_FD = 3  # see serve_failures in run.sh
agents: dict[str, subprocess.Popen] = {}


def start_agent(name: str) -> None:
    role = ["-server", "-bootstrap-expect", str(len(NAMES))] if name in NAMES else []
    agents[name] = start(f"consul-{name}", "consul", "agent", *role, "-node", name, "-data-dir", f"consul-{name}",
                         "-bind", HOSTS[name], "-client", HOSTS[name] if role else "127.0.0.1", "-serf-wan-port", "-1",
                         *(f"-retry-join={HOSTS[other]}" for other in NAMES), "-retry-interval", "1s",
                         "-hcl", "disable_update_check = true", "-hcl", 'check_update_interval = "0s"',
                         "-hcl", "performance { raft_multiplier = 2 }")


def start_consul_cluster() -> None:
    """Start three servers, and the local agent that corresponds to Synod's proxy."""
    for name in HOSTS:
        start_agent(name)
    until("Consul's servers are in sync", consul_leader)


def consul_leader() -> str:
    """Return the leader's name if all servers are healthy voters, and otherwise nothing."""
    status, body = fetch("http://127.0.0.1:8500/v1/operator/autopilot/health")
    servers = json.loads(body)["Servers"] or [] if status == 200 else []
    if sum(server["Healthy"] and server["Voter"] for server in servers) < len(NAMES):
        return ""
    return next((server["Name"] for server in servers if server["Leader"]), "")


def restart_agent(name: str) -> None:
    agents[name].wait()
    start_agent(name)
    # The leader's report can be from before the restart.
    until(f"Consul's server {name} has a leader",
          lambda: fetch(f"http://{HOSTS[name]}:8500/v1/catalog/nodes?consistent")[0] == 200)
    until("Consul's servers are in sync", consul_leader)


def ask_ensemble(request: str) -> None:
    os.write(REQUESTS_FD, f"{request}\n".encode())
    assert sys.stdin.readline(), f"{request} failed"
    print(f"ok {request}", flush=True)


def kill_leader(server: Server) -> None:
    """Return when the killed server is back."""
    if server.is_consul:
        name = until("Consul has a leader", consul_leader)
        agents[name].kill()
        restart_agent(name)
    else:
        ask_ensemble("kill-leader")


def restart_in_turn(server: Server) -> None:
    for name in NAMES:
        if server.is_consul:
            agents[name].terminate()
            restart_agent(name)
        else:
            ask_ensemble(f"restart-{name}")


def kill(server: Server, name: str) -> None:
    agents[name].kill() if server.is_consul else ask_ensemble(f"kill-{name}")


def start_again(server: Server, name: str) -> None:
    restart_agent(name) if server.is_consul else ask_ensemble(f"start-{name}")


def freeze(server: Server, name: str) -> None:
    agents[name].send_signal(signal.SIGSTOP) if server.is_consul else ask_ensemble(f"freeze-{name}")


def thaw(server: Server, name: str) -> None:
    if server.is_consul:
        agents[name].send_signal(signal.SIGCONT)
        until("Consul's servers are in sync", consul_leader)
    else:
        ask_ensemble(f"thaw-{name}")
