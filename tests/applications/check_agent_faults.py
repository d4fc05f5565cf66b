"""Behind an agent, Vault stays active while a follower hangs, and Nomad keeps a task while all members are down."""

import os

import check_nomad
import failures
from agent_programs import Vault
from check_agents import Machine
from harness import Server, main, run, until, write

PERMISSIONS = {"/services": "all", "/vault": "all"}
HANGS = 10

JOB = """
job "web" {
  group "web" {
    network {
      port "http" {}
    }
    task "server" {
      driver = "raw_exec"
      config {
        command = "/usr/bin/python3"
        args    = ["-m", "http.server", "${NOMAD_PORT_http}", "--bind", "127.0.0.1"]
      }
      service {
        name = "web"
        port = "http"
        check {
          type     = "http"
          path     = "/"
          interval = "2s"
          timeout  = "2s"
          check_restart {
            limit = 3
            grace = "10s"
          }
        }
      }
    }
  }
}
"""


def vault_outlasts_hung_followers(server: Server, machine: Machine) -> None:
    """The index of a check changes with its status, so no expiry goes unnoticed."""
    def state() -> tuple[list[tuple[str, int]], str]:
        checks = server.request("GET", "health/checks/vault?consistent")
        return ([(check["Status"], check["ModifyIndex"]) for check in checks],
                server.request("GET", "kv/" + vault.lock)[0].get("Session"))

    def outlast_a_session() -> None:
        """In these 20 s the agent gives up on a hung member, and Vault reports four times."""
        timer = server.request("PUT", "session/create", {"TTL": "10s", "Checks": []})["ID"]
        until("a session expires", lambda: server.request("GET", "session/info/" + timer) == [])

    vault, members = Vault(server), dict(zip(failures.NAMES, server.addresses))
    vault.start(machine)
    until("Vault is active", lambda: vault.works_on([machine]))
    outlast_a_session()
    before = state()
    for hang in range(HANGS):
        leader = next(row.split()[0] for row in run("synod", "status").splitlines() if row.split()[1:2] == ["leader"])
        follower = [name for name in members if name != leader][hang % 2]
        server.addresses = [members[leader]]
        failures.freeze(server, follower)
        outlast_a_session()
        failures.thaw(server, follower)
        until("the agent uses the follower again", lambda: [
            line for line in machine.log("agent").splitlines() if f"member {members[follower]} is" in line
        ][-1].endswith("is ready"))
        assert state() == before, (hang, before, state())
    assert vault.works_on([machine])


def nomad_outlasts_an_outage(server: Server, machine: Machine) -> None:
    def restarts() -> int:
        return int(check_nomad.nomad("allocation/" + allocation)["TaskStates"]["server"]["Restarts"])

    def probes() -> int:
        return run("nomad", "alloc", "logs", "-stderr", allocation).count("GET /")

    def outlast_check_restart(when: str) -> None:
        """Nomad needs its grace period and three intervals, or eight probes."""
        wanted = until("the task has a log", probes) + 15
        until(f"the task is probed {when}", lambda: restarts() > 1 or probes() >= wanted)
        assert restarts() == 1

    os.environ["NOMAD_ADDR"] = check_nomad.NOMAD
    write("web.hcl", JOB)
    with machine.host.entered():
        check_nomad.start_agent(server, {"address": "127.0.0.1:8500"})
        until("Nomad is ready", lambda: [node["Status"] for node in check_nomad.nomad("nodes")] == ["ready"])
        run("nomad", "job", "run", "-detach", "web.hcl")
        ports = until("the task passes", lambda: server.passing_ports("web"))
        allocation = check_nomad.nomad("job/web/allocations")[0]["ID"]
        failures.ask_ensemble("stop-all")
        run("nomad", "alloc", "restart", allocation)
        until("the task restarts", restarts)
        outlast_check_restart("during the outage")
        failures.ask_ensemble("start-all")
        outlast_check_restart("after the outage")
        until("lookups return it", lambda: server.passing_ports("web") == ports)


def test(server: Server) -> None:
    print("version:", run("nomad", "version").splitlines()[0], flush=True)
    server.agent_token = server.create_user("agent", {"/services/@nodes": "all"})
    machine = Machine(server, 11)
    for name, scenario in ("Vault", vault_outlasts_hung_followers), ("Nomad", nomad_outlasts_an_outage):
        if name in os.environ.get("ONLY_PROGRAMS", name):
            scenario(server, machine)


main(test, ["vault", "version"], PERMISSIONS)
