"""Five nodes with IPv4 and a short DNS cache.  The tests share one installation, and each leaves it healthy."""
import base64
import json
import shutil
import signal
import ssl
import subprocess
import time

import yaml

import cluster
from cluster import NAMESPACE, Pod
from installation import BLOCKS, FOUNDERS
from support import attempt, run, until

STOP_LIMIT_S = 50  # of the preStop hook


def test_installation_is_secured_and_spread_over_the_nodes(site):
    site.voters()
    assert [Pod(name).restarts for name in FOUNDERS] == [0, 0, 0]
    site.follow("Connecting clients")
    site.synod("service", "add", "web", "--address=10.9.9.9", "--port=80", user="web")
    assert "DENIED" in attempt(*site.command("--json", "get", "/kept", user="web")).stderr
    assert site.synod("-e", "synod-client.synod.svc", "get", "/kept") == "value"
    curl = "cd ensemble/admin; curl -sS --cacert members.crt"
    for host in ("synod-client.synod.svc", "synod-1.synod.synod.svc", "localhost"):
        url = f"--connect-to localhost::{Pod('synod-0').address}: https://{host}:7480/v1/tree/kept"
        assert site.shell(f"{curl} --cert admin.crt --key admin.key {url}") == "value"
        assert "requires a client certificate" in site.shell(f"{curl} {url}")


def test_manifests_own_neither_the_namespace_nor_a_volume(site):
    kinds = {name.split("/")[0] for name in site.shell("kubectl get -k . -o name").split()}
    assert "statefulset.apps" in kinds and kinds.isdisjoint({"namespace", "persistentvolumeclaim"})
    claims = cluster.items("persistentvolumeclaims")
    assert len(claims) == 4 and not any(claim["metadata"].get("ownerReferences") for claim in claims)
    # `kubectl apply --prune` deletes only objects that have this annotation.
    assert "last-applied-configuration" not in json.dumps(claims)


def test_pods_that_are_deleted_together_take_turns(site):
    with site.losing_nothing(FOUNDERS[1:]):
        site.shell("kubectl -n synod delete pod synod-1 synod-2 --wait=false")


def test_pod_serves_while_the_quorum_needs_it(site):
    absent, needed = Pod("synod-1"), Pod("synod-2")
    with site.losing_nothing(FOUNDERS[1:]):
        site.replace_pods(["synod-1"], f"kubectl cordon {absent.node}; kubectl -n synod delete pod synod-1")
        site.shell("kubectl -n synod delete pod synod-2 --wait=false")
        time.sleep(STOP_LIMIT_S / 3)
        assert site.read_over_http(needed.address) == "value"
        site.shell(f"kubectl uncordon {absent.node}")
    assert not has_reached_stop_limit(absent)


def has_reached_stop_limit(pod):
    return any(event["reason"] == "FailedPreStopHook" and event["involvedObject"].get("uid") == pod.uid
               for event in cluster.items("events"))


def test_correcting_an_update_that_is_stuck_at_its_second_pod(site):
    """The node of synod-1 lacks both new images, and gets the second one later than a stopping pod would wait."""
    node = Pod("synod-1").node
    for tag in "stuck", "corrected":
        cluster.load_image(f"{site.repository}:{tag}", set(cluster.NODES) - {node})
    with site.losing_nothing():
        site.shell("sed -i 's/newTag: .*/newTag: stuck/' kustomization.yaml; kubectl apply -k .")
        until(lambda: Pod("synod-1").waits_for in ("ErrImagePull", "ImagePullBackOff"))
        healthy = Pod("synod-2")
        site.edit("kustomization.yaml", "newTag: stuck", "newTag: corrected")
        correction = BLOCKS["If a pod does not start", 0].replace("POD", "synod-1")
        with subprocess.Popen(["bash", "-ec", correction], cwd=site.directory) as shell:
            time.sleep(STOP_LIMIT_S + 10)
            now = Pod("synod-2")
            cluster.load_image(f"{site.repository}:corrected", [node])
        assert shell.returncode == 0
        assert now.uid == healthy.uid and now.is_ready
        site.shell("kubectl -n synod rollout status statefulset synod")
    assert {pod["spec"]["containers"][0]["image"] for pod in cluster.items("pods")} == {f"{site.repository}:corrected"}


def test_nearly_full_volumes_stop_neither_the_service_nor_an_update(site):
    volumes = [cluster.DIRECTORY / claim["spec"]["volumeName"] for claim in cluster.items("persistentvolumeclaims")
               if claim["metadata"]["name"].startswith("data-")]
    site.synod("put", "/unwanted", "value")
    for volume in volumes:
        run("fallocate", "-l", shutil.disk_usage(volume).free - (20 << 20), volume / "filler")
    until(lambda: "NO_SPACE" in attempt(*site.command("--json", "put", "/more", "value")).stderr)
    assert all(Pod(name).probe("/readyz?rollout") for name in FOUNDERS)
    site.replace_pods(FOUNDERS, "kubectl -n synod rollout restart statefulset synod")
    until(lambda: all(Pod(name).is_ready for name in FOUNDERS))
    assert site.read_over_http() == "value"
    assert "not ready" in run("curl", "-ksS", f"https://{Pod('synod-0').address}:7480/readyz")
    site.synod("-e", "synod-client.synod.svc", "delete", "/unwanted")
    for volume in volumes:
        (volume / "filler").unlink()
    until(lambda: attempt(*site.command("put", "/more", "value")).returncode == 0)


def test_disruption_budget_protects_the_quorum_and_a_killed_member_returns(site):
    voters, pod = site.voters(), Pod("synod-2")
    until(lambda: site.may_evict("synod-0"))
    pod.send_signal(signal.SIGSTOP)
    assert not pod.probe("/livez")
    until(lambda: not site.may_evict("synod-0"))
    pod.send_signal(signal.SIGKILL)
    until(lambda: Pod("synod-2").restarts == 1)
    assert site.voters() == voters
    until(lambda: site.may_evict("synod-0"))


def test_all_pods_get_new_addresses_at_once(site):
    voters, addresses = site.voters(), {Pod(name).address for name in FOUNDERS}
    site.replace_pods(FOUNDERS, "kubectl -n synod delete pod --all --wait=false --now")
    assert site.voters() == voters
    assert addresses.isdisjoint(Pod(name).address for name in FOUNDERS)
    assert site.synod("get", "/kept") == "value"


def test_restart_of_all_pods_with_one_lost_volume_does_not_deadlock(site):
    site.follow("Installing", 1)
    before = site.voters()
    site.replace_pods(FOUNDERS, "kubectl -n synod delete pvc/data-synod-0 pod/synod-{0,1,2} --wait=false --now")
    assert site.voters() == {**before, "synod-0": max(before.values()) + 1}


def test_leader_that_loses_its_volume_rejoins(site):
    before = site.voters()
    site.synod("member", "transfer", "synod-1")
    site.replace_pods(["synod-1"], BLOCKS["Replacing a lost volume", 0])
    assert site.voters() == {**before, "synod-1": max(before.values()) + 1}
    assert site.synod("-e", "synod-1.synod.synod.svc", "get", "--consistency=local", "/kept") == "value"


def test_scaling_to_five_and_back_restarts_no_founder(site):
    voters, containers = site.voters(), [Pod(name).container for name in FOUNDERS]
    site.shell("kubectl uncordon node4 node5")
    site.follow("Scaling")
    before = site.voters(5)
    site.lose_volumes("synod-3", "synod-4")
    after = site.voters(5)
    assert min(after["synod-3"], after["synod-4"]) > max(before.values())
    site.follow("Scaling", 1)
    assert site.voters() == voters
    assert [Pod(name).container for name in FOUNDERS] == containers
    until(lambda: len(cluster.items("pods")) == 3)


def test_renewed_certificates_are_loaded_without_a_restart(site):
    file, pod = site.directory / "ensemble/synod-2/synod-2.crt", Pod("synod-2")
    if not (site.directory / "ensemble/web").exists():
        site.follow("Connecting clients")
    old = {}
    for name in "synod-2", "admin", "web":
        site.shell(f"synod cert renew --dir ensemble --days 10 {name}")
        path = site.directory / f"ensemble/{name}/{name}.crt"
        old[path] = path.read_text()
    site.follow("Renewing certificates")
    site.follow("Renewing certificates", 1)
    assert [path for path, text in old.items() if path.read_text() == text] == []
    secret = cluster.request("GET", "/api/v1/namespaces/default/secrets/synod-web")
    assert base64.b64decode(secret["data"]["web.crt"]) == (site.directory / "ensemble/web/web.crt").read_bytes()
    until(lambda: ssl.get_server_certificate((pod.address, 7480)) in file.read_text())
    assert Pod("synod-2").container == pod.container


def scrape_as_pod_monitor(site, directory, path="/metrics"):
    monitor = yaml.safe_load((site.directory / "optional/pod-monitor.yaml").read_text())["spec"]
    (endpoint,) = (each for each in monitor["podMetricsEndpoints"] if each["path"] == path)
    tls, options = endpoint["tlsConfig"], []
    for option, source in (("cacert", tls["ca"]["secret"]), ("cert", tls["cert"]["secret"]), ("key", tls["keySecret"])):
        secret = cluster.request("GET", f"{NAMESPACE}/secrets/{source['name']}")
        (directory / source["key"]).write_bytes(base64.b64decode(secret["data"][source["key"]]))
        options += [f"--{option}", directory / source["key"]]
    selector = ",".join(f"{key}={value}" for key, value in monitor["selector"]["matchLabels"].items())
    for resource in cluster.items(f"pods?labelSelector={selector}"):
        ports = {port["name"]: port["containerPort"] for port in resource["spec"]["containers"][0]["ports"]}
        target = f"{resource['status']['podIP']}:{ports[endpoint['port']]}"
        yield run("curl", "-fsS", *options, "--connect-to", f"::{target}", "-H", f"Host: {target}",
                  f"{endpoint['scheme']}://{tls['serverName']}{endpoint['path']}")


def test_prometheus_scrapes_every_member(site, tmp_path):
    site.follow("Monitoring")
    until(lambda: ["synod_up 1" in text for text in scrape_as_pod_monitor(site, tmp_path)] == [True] * 3)
    services = list(scrape_as_pod_monitor(site, tmp_path, "/metrics/services"))
    assert ["synod_services_max" in text for text in services] == [True] * 3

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


def test_uninstalling_keeps_the_data_and_the_backups(site):
    voters = site.voters()
    site.follow("Backups")
    site.follow("Uninstalling")
    until(lambda: not cluster.items("pods"))
    site.follow("Uninstalling", 1)
    assert site.voters() == voters
    assert site.synod("get", "/kept") == "value"
    site.follow("Backups", 1)


def assert_alive_but_waiting(name):
    until(lambda: " waiting " in Pod(name).log() and Pod(name).address)
    pod = Pod(name)
    assert pod.probe("/livez") and not pod.probe("/readyz?rollout")
    assert "founding a new one" not in pod.log()


def test_backup_restores_after_all_volumes_are_lost(site):
    site.follow("Installing", 1)
    site.follow("Backups")
    site.synod("put", "/kept", "not in the backup")
    site.lose_volumes(*FOUNDERS)
    site.follow("Backups", 1)
    for name in FOUNDERS:
        assert_alive_but_waiting(name)
    site.follow("Maintenance mode")
    site.follow("Restoring a backup")
    site.follow("Maintenance mode", 1)
    site.voters()
    assert site.synod("get", "/kept") == "value"


def test_recovery_after_a_majority_of_the_volumes_is_lost(site):
    site.lose_volumes("synod-1", "synod-2")
    assert_alive_but_waiting("synod-1")
    survivor = Pod("synod-0")
    until(lambda: not survivor.probe("/readyz?rollout"))
    assert survivor.probe("/livez")
    site.follow("Maintenance mode")
    assert not has_reached_stop_limit(survivor)
    site.follow("Recovering from the loss of a majority")
    site.follow("Maintenance mode", 1)
    until(lambda: Pod("synod-0").is_ready)
    site.follow("Recovering from the loss of a majority", 1)
    site.voters()
    assert site.synod("-e", "synod-2.synod.synod.svc", "get", "/kept") == "value"
