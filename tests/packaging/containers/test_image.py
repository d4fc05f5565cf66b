"""The image's default command, and the Compose file."""
import contextlib
import json
import os
import subprocess

from runtime import Container
from support import SOURCE, attempt, code_blocks, run, until


def documented_command():
    words = code_blocks("operating/containers.md")["The image", 0].replace("\\\n", "").splitlines()[1].split()
    return words[words.index("synodd"):]


def test_default_command_refuses_to_serve_without_tls(image, network):
    assert documented_command() == [*image.command, "--tls=off"]
    member = Container(image, "single", network.attach(), documented_command(),
                       [(image.create_volume(), image.volume, False)])
    refused = attempt(*member.exec_prefix(), *image.command, "--data=/data/other")
    assert refused.returncode == 2 and "tls = off" in refused.stderr
    assert member.stop() == 0


def test_documented_command_serves_checks_health_and_keeps_its_data(image, network):
    mounts = [(image.create_volume(), image.volume, False)]
    member = Container(image, "single", network.attach(), documented_command(), mounts)
    synod = [*member.exec_prefix(), "synod"]
    run(*synod, "put", "/colour", "blue")
    status = run(*member.exec_prefix(), "cat", "/proc/1/status")
    assert "Name:\tsynodd" in status and "Uid:\t65532" in status and "CapEff:\t0000000000000000" in status
    # An HTTP check needs libcurl, which is loaded at run time.
    run(*synod, "service", "add", "web", "--address", member.address, "--port", "7480", "--check-interval", "1",
        "--check", "http://single:7480/livez")
    assert run(*synod, "resolve", "web", "--wait", "60", "--pick", "two-choices") == f"{member.address}:7480"
    # So are the plugins of SASL.  An empty file is a valid list of secrets.
    run(*member.exec_prefix(), "sh", "-c", "touch /data/secrets && ls /usr/lib/*/sasl2/libgssapiv2.so")
    run(*member.exec_prefix(), "synodd", "-n", "--data=/data/new", "--zookeeper=127.0.0.1:2181",
        "--zookeeper-sasl-secrets=/data/secrets")
    agent = Container(image, "agent", network.attach(),
                      ["synod-agent", f"--join={member.address}:7480", "--data=/data/agent", "--http=0.0.0.0:8500"],
                      [(image.create_volume(), image.volume, False)])
    assert until(lambda: attempt("curl", "-fs", f"http://{agent.address}:8500/v1/tree/colour").stdout) == "blue"
    assert agent.stop() == 0
    assert member.stop() == 0

    member = Container(image, "single", network.attach(), documented_command(), mounts)
    assert run("synod", "-e", member.address, "get", "/colour") == "blue"
    assert until(lambda: attempt("curl", "-fs", f"http://{member.address}:7480/v1/tree/colour").stdout) == "blue"
    assert member.stop() == 0


@contextlib.contextmanager
def compose_up(image, network, services, volumes):
    containers, proxies = {}, []
    network.records = []
    for name, service in services.items():
        address = network.attach()
        network.records.append((name, "A", address))
        mounts = [(volumes[volume["source"]], volume["target"], False) for volume in service["volumes"]]
        containers[name] = Container(image, name, address, service["entrypoint"] + service["command"], mounts)
        for port in service["ports"]:
            assert port["host_ip"] == "127.0.0.1"
            proxies.append(subprocess.Popen(["socat", f"TCP-LISTEN:{port['published']},bind=127.0.0.1,fork,reuseaddr",
                                             f"TCP:{address}:{port['target']}"]))
    for name, service in services.items():
        until(lambda: is_healthy(containers[name], service))
    yield containers
    for proxy in proxies:
        proxy.kill()
        proxy.wait()
    for container in containers.values():
        assert container.stop() == 0
        network.detach(container.address)


def is_healthy(container, service):
    return attempt(*container.exec_prefix(), *service["healthcheck"]["test"][1:]).returncode == 0


def address_findings(host):
    """Return whether each of doctor's findings is fine, by address.  The containers' names do not resolve here."""
    results = {}
    report = json.loads(attempt("synod", "--json", "doctor", env=host).stdout or "{}")
    for finding in report.get("findings", ()):
        if ":74" in finding["subject"]:
            results.setdefault(finding["subject"], []).append(finding["fine"])
    return results


def test_compose_serves_the_host_and_survives_new_addresses(image, network):
    file = SOURCE / "etc/container/compose.yaml"
    project = json.loads(run("docker-compose", "-f", file, "config", "--format=json"))
    services = project["services"]
    volumes = {name: image.create_volume() for name in project["volumes"]}
    _, export, status = code_blocks("operating/containers.md")["Docker Compose", 0].splitlines()
    host = {**os.environ, "SYNOD_ENDPOINTS": export.partition("=")[2]}

    with compose_up(image, network, services, volumes) as containers:
        assert "unreachable" not in run(*status.split(), "--wait", "60", env=host)
        run("synod", "put", "/colour", "blue", env=host)
        until(lambda: address_findings(host) == {f"{name}:7400": [True] for name in services})
        assert run("curl", "-fsS", "http://localhost:7480/v1/tree/colour") == "blue"
        assert run(*containers["synod-a"].exec_prefix(), "wget", "-qO-", "http://synod-b:7480/v1/tree/colour") == "blue"
    with compose_up(image, network, services, volumes) as containers:
        containers["synod-a"].stop()
        assert run("synod", "get", "/colour", env=host) == "blue"
        until(lambda: address_findings(host).get("127.0.0.1:7400") == [False])
        containers["synod-b"].stop()
        until(lambda: not is_healthy(containers["synod-c"], services["synod-c"]))
