"""Curator's lock, leader latch, cache and service discovery, while the leader crashes."""

import json
import re
import subprocess

from environment import debian_version, main
from harness import fetch, processes, run, until
from jvm import compile_class, java_command


class Recipes:
    def __init__(self, server):
        self.process = subprocess.Popen([*java_command(server), "Recipes", server.hosts], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        processes.append(self.process)

    def ask(self, command):
        print(command, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer, f"the Java program has failed at `{command}`"
        return answer.strip()


def use_recipes(server, recipes):
    for crashes in range(4):
        if crashes > 0:
            server.crash()
        done = int(recipes.ask("sections"))
        until("the lock keeps changing hands", lambda: int(recipes.ask("sections")) > done + 20)
        until("the latch has one leader", lambda: recipes.ask("leaders") == "1")
    total = recipes.ask("stop")
    until("the cache has the last value", lambda: recipes.ask("cached") == total)
    until("the leader resigns", lambda: recipes.ask("resign"))
    until("another leader follows", lambda: recipes.ask("leaders") == "1")


def resolved_ports(service):
    done = subprocess.run(["synod", "resolve", service], capture_output=True, text=True)
    return sorted(int(port) for port in re.findall(r"10\.0\.0\.\d:(\d+)", done.stdout))


def dns_ports(server, service):
    host, port = server.dns.split(":")
    records = run("dig", "+short", f"@{host}", "-p", port, f"{service}.service.synod", "SRV")
    return sorted(int(line.split()[2]) for line in records.splitlines())


def catalog(server, service):
    status, body = fetch(f"http://{server.http}/v1/health/service/{service}?passing")
    if status != 200:  # during an election
        raise OSError(f"the catalog responds with {status}")
    return {entry["Service"]["Port"]: entry["Service"] for entry in json.loads(body)}


def expect_ports(server, what, ports):
    until(what, lambda: resolved_ports("web") == dns_ports(server, "web") == ports and
          sorted(catalog(server, "web")) == ports)


def share_services(server, recipes):
    """The native registration comes first, so that /services/web is a service node with a brake."""
    run("synod", "service", "add", "web", "--address", "10.0.0.1", "--port", "70", "--id", "native")
    plain = recipes.ask("register web port 80 true")
    recipes.ask("register web sslPort 443 true")
    recipes.ask("register web port 81 false")
    expect_ports(server, "Curator's enabled instances are found with the native one", [70, 80, 443])
    until("the id and the payload are shown", lambda: catalog(server, "web")[80]["ID"] == plain and
          catalog(server, "web")[443]["Meta"] == {"ssl_port": "443", "payload": "blue"})
    until("the REST API lists them", lambda: plain.encode() in fetch(f"http://{server.http}/v1/services/web")[1])
    until("Curator sees the native instance", lambda: "@10.0.0.1:70" in recipes.ask("query web").split())


def test(server):
    compile_class("Recipes")
    recipes = Recipes(server)
    instance = recipes.ask("register api port 90 true")
    use_recipes(server, recipes)
    assert recipes.ask("query api") == f"{instance}@10.0.0.7:90"
    if not server.is_synod:
        return
    until("an instance below Curator's container is found", lambda: resolved_ports("api") == [90])
    share_services(server, recipes)
    recipes.process.kill()
    expect_ports(server, "the instances go with their session", [70])
    until("none stays as a suspect, and the container goes", lambda: run("synod", "ls", "/services/web") == "native" and
          run("synod", "ls", "/services") == "web")


main(test, lambda: debian_version("libcurator-recipes-java"))
