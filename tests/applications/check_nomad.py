"""Nomad registers itself, places a job with a checked service, and renders a template from keys and services."""

import json
import os
import shutil

from harness import fetch, main, read, run, start, until, write

NOMAD = "http://127.0.0.1:4646"
PERMISSIONS = {"/services": "all", "/app": "read,watch"}

JOB = """
job "web" {
  group "web" {
    count = 2
    network {
      port "http" {}
    }
    service {
      name = "web"
      port = "http"
      tags = ["public"]
      meta { team = "shop" }
      check {
        type     = "http"
        path     = "/"
        interval = "2s"
        timeout  = "2s"
      }
      check {
        type     = "tcp"
        interval = "2s"
        timeout  = "2s"
      }
    }
    task "server" {
      driver = "raw_exec"
      config {
        command = "/usr/bin/python3"
        args    = ["-m", "http.server", "${NOMAD_PORT_http}", "--bind", "127.0.0.1", "--directory", "local"]
      }
      template {
        destination = "local/index.html"
        change_mode = "noop"
        data        = "{{ key \\"app/colour\\" }}{{ range service \\"db\\" }} {{ .Address }}:{{ .Port }}{{ end }}"
      }
    }
  }
}
"""


def start_agent(server, consul=None):
    consul = consul or {"address": server.addresses[0], "ssl": bool(server.ca), "ca_file": server.ca}
    # The agent must not probe cloud metadata services or Docker, nor look for updates.
    options = {"fingerprint.allowlist": "arch,consul,cpu,host,memory,network,nomad,signal,storage",
               "fingerprint.denylist": "env_aws,env_gce,env_azure,env_digitalocean", "driver.allowlist": "raw_exec"}
    write("agent.json", json.dumps({"disable_update_check": True, "log_level": "TRACE", "consul": consul,
                                    "client": {"cpu_total_compute": 2000, "options": options}}))
    home = os.path.abspath("agent")
    os.mkdir(home)
    shutil.chown(home, "nobody")
    # Templates do not use a token from the configuration file, but they use this one.
    start("nomad", "nomad", "agent", "-dev", "-bind", "127.0.0.1", "-config", "agent.json",
          env={"HOME": home, "TMPDIR": home, "CONSUL_HTTP_TOKEN": server.token}, user="nobody")


def nomad(path):
    status, text = fetch(f"{NOMAD}/v1/{path}")
    return json.loads(text) if status == 200 else []


def pages(server):
    return [fetch(f"http://127.0.0.1:{port}/")[1] for port in server.passing_ports("web", "public")]


def test(server):
    if server.is_consul and server.request("GET", "agent/self")["Config"]["Version"].startswith("1.7."):
        print("skipped: Nomad places no service on a Consul older than 1.8")
        raise SystemExit(77)
    os.environ.update(NOMAD_ADDR=NOMAD, NOMAD_CLI_NO_COLOR="1", NOMAD_CLI_SHOW_HINTS="0")
    server.request("PUT", "kv/app/colour", "blue")
    server.request("PUT", "catalog/register", {"Node": "storage", "Address": "127.0.0.1",
                                               "Service": {"Service": "db", "Port": 5432}})
    start_agent(server)
    until("the agent is ready", lambda: [node["Status"] for node in nomad("nodes")] == ["ready"])
    until("its own checks pass", lambda: server.passing_ports("nomad-client") == [4646] and
          server.passing_ports("nomad") == [4646, 4647, 4648])

    write("web.hcl", JOB)
    run("nomad", "job", "run", "-detach", "web.hcl")
    until("both instances pass and serve the template", lambda: pages(server) == [b"blue 127.0.0.1:5432"] * 2)
    assert len(server.request("GET", "health/checks/web")) == 4
    syncs = read("nomad.log").count("sync complete")
    until("the deployment sees them healthy", lambda:
          [deployment["Status"] for deployment in nomad("job/web/deployments")] == ["successful"])
    server.request("PUT", "kv/app/colour", "green")
    until("the template follows the key", lambda: pages(server) == [b"green 127.0.0.1:5432"] * 2)

    # Nomad compares its services with the agent's every 30 s, and logs a sync only if it changed something.
    comparisons = read("nomad.log").count("execute sync: reason=periodic")
    until("Nomad compares its services twice", lambda:
          read("nomad.log").count("execute sync: reason=periodic") >= comparisons + 2)
    assert read("nomad.log").count("sync complete") == syncs, "Nomad registers unchanged services again"

    run("nomad", "job", "stop", "-detach", "web")
    until("the service is gone with the job", lambda: server.request("GET", "catalog/service/web") == [])
    complaints = [line for line in read("nomad.log").splitlines()
                  if ("[WARN]" in line or "[ERROR]" in line) and "consul" in line]
    assert not complaints, complaints


if __name__ == "__main__":
    main(test, ["nomad", "version"], PERMISSIONS)
