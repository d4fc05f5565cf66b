"""Curator's lock, leader latch, cache and service discovery, while the leader crashes and members restart."""

import json
import re
import subprocess

from environment import main
from harness import fetch, run, until
from jvm import Dialog, client_version, compile_class, java_command


def use_recipes(server, recipes):
    for fault in None, server.crash, server.crash, server.crash, server.restart:
        if fault:
            fault()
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


def catalog(server, service):
    status, body = fetch(f"http://{server.http}/v1/health/service/{service}?passing")
    if status != 200:  # during an election
        raise OSError(f"the catalog responds with {status}")
    return {entry["Service"]["Port"]: entry["Service"] for entry in json.loads(body)}


def expect_ports(server, what, ports):
    until(what, lambda: resolved_ports("web") == server.dns_ports("web") == ports and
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
    provide_through_drains(recipes, plain)
    provide_through_failures(recipes)


def provide_through_drains(recipes, plain):
    """The instance with only an sslPort has the port null."""
    for kind, *names, left in (("service", "web", plain, "70 null"), ("service", "web", "native", "80 null"),
                               ("host", "10.0.0.7", "70"), ("host", "10.0.0.1", "80 null")):
        until("the provider has all enabled instances", lambda: recipes.ask("provide web") == "70 80 null")
        run("synod", kind, "drain", *names)
        until(f"the provider omits the drained {names}", lambda: recipes.ask("provide web") == left)
        run("synod", kind, "undrain", *names)
    until("the provider has them again", lambda: recipes.ask("provide web") == "70 80 null")
    run("synod", "delete", "-r", "/services/@nodes")


def provide_through_failures(recipes):
    run("synod", "service", "add", "web", "--address", "10.0.0.1", "--port", "71", "--id", "checked",
        "--check", "external")
    until("Curator sees the starting instance", lambda: "@10.0.0.1:71" in recipes.ask("query web").split())
    assert recipes.ask("provide web") == "70 80 null"
    for status, ports in ("passing", "70 71"), ("critical", "70"), ("warning", "70 71"):
        run("synod", "service", "report", "web", "checked", status)
        until(f"the provider follows the status {status}", lambda: recipes.ask("provide web") == ports + " 80 null")
    run("synod", "service", "remove", "web", "checked")


def test(server):
    compile_class("Recipes")
    recipes = Dialog("recipes", *java_command(server), "Recipes", server.hosts)
    instance = recipes.ask("register api port 90 true")
    use_recipes(server, recipes)
    assert recipes.ask("query api") == f"{instance}@10.0.0.7:90"
    if not server.is_synod:
        return
    until("an instance below Curator's container is found", lambda: resolved_ports("api") == [90])
    share_services(server, recipes)
    recipes.process.kill()
    expect_ports(server, "the instances go with their session", [70])
    until("none stays as a suspect", lambda: run("synod", "ls", "/services/web") == "native" and
          run("synod", "ls", "/services/api") == "")
    assert "api" in run("synod", "ls", "/services").split(), "a service whose last instance has expired is lost"
    run("synod", "service", "remove", "api")
    assert run("synod", "ls", "/services") == "web"


main(test, lambda: client_version("curator-recipes", "libcurator-recipes-java"))
