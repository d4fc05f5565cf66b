"""Follows docs/operating/kubernetes.md.  The tests share one installation, and each leaves three ready members."""
import base64
import json
import shutil
import signal
import ssl
import subprocess

import pytest
import yaml

from cluster import Cluster
from network import GATEWAY
from support import SOURCE, attempt, code_blocks, run, until

BLOCKS = code_blocks("operating/kubernetes.md")
NAMESPACE = "/api/v1/namespaces/synod"
FOUNDERS = ["synod-0", "synod-1", "synod-2"]


class Installation:
    def __init__(self, cluster):
        self.cluster = cluster
        self.directory = shutil.copytree(SOURCE / "etc/kubernetes", cluster.directory / "copy",
                                         ignore=shutil.ignore_patterns("ensemble"))

    def shell(self, script):
        return run("bash", "-eu", "-o", "pipefail", "-c", script, cwd=self.directory, env=self.cluster.environment)

    def follow(self, heading, index=0):
        return self.shell(BLOCKS[heading, index])

    def command(self, *words, user="admin"):
        return ["synod", f"--credentials={self.directory}/ensemble/{user}/credentials", "--timeout=90", *words]

    def synod(self, *words, user="admin"):
        return run(*self.command(*words, user=user))

    def pod(self, name):
        return until(lambda: self.cluster.pods().get(name))

    def voters(self, count=3):
        """Wait until this many members are ready and in sync, and return their ids by name."""
        names = [f"synod-{number}" for number in range(count)]
        until(lambda: all(self.pod(name).is_ready for name in names))
        self.synod("status", "--wait=90")

        def settled():
            members = json.loads(self.synod("--json", "member", "list"))
            states = sorted((member["name"], member["state"]) for member in members)
            return states == [(name, "voter") for name in names] and members
        return {member["name"]: member["id"] for member in until(settled)}

    def replace_pods(self, names, script):
        old = [self.pod(name) for name in names]
        self.shell(script)
        until(lambda: all(self.pod(pod.name) is not pod for pod in old))

    def lose_volumes(self, *names):
        objects = [f"pvc/data-{name}" for name in names] + [f"pod/{name}" for name in names]
        self.replace_pods(names, f"kubectl -n synod delete {' '.join(objects)} --wait=false")

    def may_evict(self, name):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        return bool(self.cluster.api.request("POST", f"{NAMESPACE}/pods/{name}/eviction?dryRun=All", eviction, [429]))


@pytest.fixture(scope="module")
def installed(tmp_path_factory, image, network):
    directory = tmp_path_factory.mktemp("cluster")
    # Clients in this mount namespace resolve names as those in a pod do.
    (directory / "resolv.conf").write_text(f"nameserver {GATEWAY}\n{Cluster.resolver_options('default')}")
    run("mount", "--bind", directory / "resolv.conf", "/etc/resolv.conf")
    cluster = Cluster(directory, image, network)
    yield Installation(cluster)
    cluster.close()


@pytest.fixture
def site(installed):
    if not (installed.directory / "ensemble").exists():
        installed.follow("Installing")
        installed.synod("put", "/kept", "value")
    yield installed
    assert not installed.cluster.errors, installed.cluster.errors[0]


def test_installation_is_secured_and_spread_over_the_nodes(site):
    assert len({pod["spec"]["nodeName"] for pod in site.cluster.api.items(f"{NAMESPACE}/pods")}) == 3
    assert [site.pod(name).restarts for name in FOUNDERS] == [0, 0, 0]
    site.follow("Connecting clients")
    site.synod("service", "add", "web", "--address=10.9.9.9", "--port=80", user="web")
    assert "DENIED" in attempt(*site.command("--json", "get", "/kept", user="web")).stderr
    assert site.synod("-e", "synod-client.synod.svc", "get", "/kept") == "value"
    curl = "cd ensemble/admin; curl -sS --cacert members.crt"
    for host in ("synod-client.synod.svc", "synod-1.synod.synod.svc", "localhost"):
        url = f"--connect-to localhost::{site.pod('synod-0').address}: https://{host}:7480/v1/tree/kept"
        assert site.shell(f"{curl} --cert admin.crt --key admin.key {url}") == "value"
        assert "requires a client certificate" in site.shell(f"{curl} {url}")


def test_rolling_update_keeps_a_lock(site):
    voters, before = site.voters(), site.cluster.pods()
    with subprocess.Popen(site.command("lock", "/lock", "--", "sh", "-c", "echo held; cat"),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == b"held\n"
        site.follow("Installing", 1)
        assert site.voters() == voters
        assert holder.poll() is None
    assert holder.returncode == 0
    assert [before[name].container.status() for name in FOUNDERS] == [0, 0, 0]


def test_disruption_budget_protects_the_quorum_and_a_killed_member_returns(site):
    voters, pod = site.voters(), site.pod("synod-2")
    until(lambda: site.may_evict("synod-0"))
    pod.container.send_signal(signal.SIGSTOP)
    assert not pod.probe("livenessProbe")
    until(lambda: not site.may_evict("synod-0"))
    pod.container.send_signal(signal.SIGKILL)
    until(lambda: pod.restarts == 1)
    assert site.voters() == voters
    until(lambda: site.may_evict("synod-0"))


def test_all_pods_get_new_addresses_at_once(site):
    voters, addresses = site.voters(), {site.pod(name).address for name in FOUNDERS}
    site.replace_pods(FOUNDERS, "kubectl -n synod delete pod --all --wait=false")
    assert site.voters() == voters
    assert addresses.isdisjoint(site.pod(name).address for name in FOUNDERS)
    assert site.synod("get", "/kept") == "value"


def test_leader_that_loses_its_volume_rejoins(site):
    before = site.voters()
    site.synod("member", "transfer", "synod-1")
    site.replace_pods(["synod-1"], BLOCKS["Replacing a lost volume", 0])
    assert site.voters() == {**before, "synod-1": max(before.values()) + 1}
    assert site.synod("-e", "synod-1.synod.synod.svc", "get", "--consistency=local", "/kept") == "value"


def test_scaling_to_five_and_back_restarts_no_founder(site):
    voters, containers = site.voters(), [site.pod(name).container for name in FOUNDERS]
    site.follow("Scaling")
    before = site.voters(5)
    site.lose_volumes("synod-3", "synod-4")
    after = site.voters(5)
    assert min(after["synod-3"], after["synod-4"]) > max(before.values())
    site.follow("Scaling", 1)
    assert site.voters() == voters
    assert [container.status() for container in containers] == [None] * 3


def test_renewed_certificates_are_loaded_without_a_restart(site):
    file, container = site.directory / "ensemble/synod-2/synod-2.crt", site.pod("synod-2").container
    old = file.read_text()
    site.follow("Renewing certificates")
    assert file.read_text() != old
    until(lambda: ssl.get_server_certificate((container.address, 7480)) in file.read_text())
    assert container.status() is None


def scrape_as_pod_monitor(site, directory):
    monitor = yaml.safe_load((site.directory / "optional/pod-monitor.yaml").read_text())["spec"]
    (endpoint,) = monitor["podMetricsEndpoints"]
    tls, options = endpoint["tlsConfig"], []
    for option, source in (("cacert", tls["ca"]["secret"]), ("cert", tls["cert"]["secret"]), ("key", tls["keySecret"])):
        secret = site.cluster.api.request("GET", f"{NAMESPACE}/secrets/{source['name']}")
        (directory / source["key"]).write_bytes(base64.b64decode(secret["data"][source["key"]]))
        options += [f"--{option}", directory / source["key"]]
    selector = ",".join(f"{key}={value}" for key, value in monitor["selector"]["matchLabels"].items())
    for resource in site.cluster.api.items(f"{NAMESPACE}/pods?labelSelector={selector}"):
        pod = site.pod(resource["metadata"]["name"])
        target = f"{pod.address}:{pod.port(endpoint['port'])}"
        yield run("curl", "-fsS", *options, "--connect-to", f"::{target}", "-H", f"Host: {target}",
                  f"{endpoint['scheme']}://{tls['serverName']}{endpoint['path']}")


def test_prometheus_scrapes_every_member(site, tmp_path):
    site.follow("Monitoring")
    until(lambda: ["synod_up 1" in text for text in scrape_as_pod_monitor(site, tmp_path)] == [True] * 3)

    def scraped():
        text = attempt("curl", "-fs", "http://127.0.0.1:9090/api/v1/query?query=synod_up").stdout
        return text and sorted(series["metric"]["instance"] for series in json.loads(text)["data"]["result"])
    config = (site.directory / "optional/prometheus.yml").read_text()
    (tmp_path / "config").write_text(config.replace("/etc/prometheus/synod", str(tmp_path)).replace("15s", "2s"))
    with subprocess.Popen(["prometheus", "--config.file=config", "--storage.tsdb.path=data",
                           "--web.listen-address=127.0.0.1:9090"], cwd=tmp_path) as prometheus:
        try:
            until(lambda: scraped() == [f"{name}.synod.synod.svc:7480" for name in FOUNDERS])
        finally:
            prometheus.kill()


def assert_alive_but_waiting(site, name):
    pod = site.pod(name)
    until(lambda: " waiting " in pod.container.log())
    assert pod.probe("startupProbe") and pod.probe("livenessProbe") and not pod.probe("readinessProbe")
    assert "founding a new one" not in pod.container.log()


def test_backup_restores_after_all_volumes_are_lost(site):
    site.follow("Installing", 1)
    site.follow("Backups")
    site.synod("put", "/kept", "not in the backup")
    site.lose_volumes(*FOUNDERS)
    site.follow("Backups", 1)
    for name in FOUNDERS:
        assert_alive_but_waiting(site, name)
    site.follow("Maintenance mode")
    site.follow("Restoring a backup")
    site.follow("Maintenance mode", 1)
    site.voters()
    assert site.synod("get", "/kept") == "value"


def test_recovery_after_a_majority_of_the_volumes_is_lost(site):
    site.lose_volumes("synod-1", "synod-2")
    assert_alive_but_waiting(site, "synod-1")
    assert site.pod("synod-0").probe("livenessProbe") and not site.pod("synod-0").probe("readinessProbe")
    site.follow("Maintenance mode")
    site.follow("Recovering from the loss of a majority")
    site.follow("Maintenance mode", 1)
    until(lambda: site.pod("synod-0").is_ready)
    site.follow("Recovering from the loss of a majority", 1)
    site.voters()
    assert site.synod("-e", "synod-2.synod.synod.svc", "get", "/kept") == "value"
