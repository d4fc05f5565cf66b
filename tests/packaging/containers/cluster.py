"""What a cluster has besides its control plane: nodes, a volume provisioner, DNS records and `kubectl exec`."""
import collections
import os
import shutil
import threading
import time
import traceback

from control_plane import ControlPlane
from kubelet import Pod
from support import run

DNS_CACHE_SECONDS = 30

# There is no kubelet for the API server to forward `exec` to.  Each pod leaves a script that enters its container.
KUBECTL = """#!/bin/sh
[ "$3" = exec ] || exec {kubectl} --warnings-as-errors "$@"
shift 3
if [ "$1" = -i ]; then shift; else exec </dev/null; fi
target=$1
shift 2
exec sh "{directory}/exec/$target" "$@"
"""


class Cluster:
    """`speed` divides the DNS cache time and the initial delay of readiness probes."""

    def __init__(self, directory, image, network, speed):
        self.speed, self.poll_seconds = speed, max(0.25, 1 / speed)
        self.directory, self.image, self.network = directory, image, network
        self.api = ControlPlane(directory)
        self.environment = {**os.environ, "KUBECONFIG": self.api.kubeconfig,
                            "PATH": f"{directory}:{os.environ['PATH']}"}
        self.errors = []
        self.stopped_early: list[str] = []  # pods that were deleted while DNS lacked the address of another
        self._pods, self._threads = {}, []
        self._zones = collections.deque([(0.0, set())])
        self._closed = threading.Event()
        (directory / "exec/job").mkdir(parents=True)
        (directory / "kubectl").write_text(KUBECTL.format(kubectl=shutil.which("kubectl"), directory=directory))
        (directory / "kubectl").chmod(0o755)
        # The scheduler would put everything on the large node, if the manifests let it.
        for name, cpus in (("large", 64), ("small-1", 1), ("small-2", 1)):
            self.api.request("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
                "status": {"capacity": {"cpu": cpus, "memory": f"{cpus}Gi", "pods": 100}}})
        self._spawn(self._run)

    def close(self):
        self._closed.set()
        for thread in self._threads:
            thread.join()
        self.api.close()

    def pods(self):
        """Return the pods that have started and are not being deleted, by name."""
        return {pod.name: pod for pod in list(self._pods.values()) if pod.container and not pod.deleted.is_set()}

    @staticmethod
    def resolver_options(namespace):
        return f"search {namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"

    def _spawn(self, function):
        def record_errors():
            try:
                function()
            except Exception:
                self.errors.append(traceback.format_exc())
        self._threads.append(threading.Thread(target=record_errors, daemon=True))
        self._threads[-1].start()

    def _run(self):
        try:
            while not self._closed.wait(self.poll_seconds):
                self._provision()
                self._sync_pods()
                self._update_dns()
        finally:
            for pod in self._pods.values():
                pod.deleted.set()

    def _update_dns(self) -> None:
        """Serve a new record only after a whole cache period.  For its first half, a replaced pod's name has the old
        address, and for the second it does not exist."""
        now, period = time.monotonic(), DNS_CACHE_SECONDS / self.speed
        self._zones.append((now, set(self._dns_records())))
        while self._zones[1][0] <= now - period:
            self._zones.popleft()
        self.network.records = set.intersection(*(zone for at, zone in self._zones if at <= now - period / 2))

    def _provision(self):
        for claim in self.api.items("/api/v1/persistentvolumeclaims"):
            path = self.directory / f"volume-{claim['metadata']['uid']}"
            if path.exists():
                continue
            path.mkdir()
            run("mount", "-t", "tmpfs", "-o", "size=400M", "tmpfs", path)
            (path / "lost+found").mkdir(0o700)
            self.api.request("POST", "/api/v1/persistentvolumes", {"metadata": {"name": path.name}, "spec": {
                "capacity": claim["spec"]["resources"]["requests"], "accessModes": claim["spec"]["accessModes"],
                "claimRef": {key: claim["metadata"][key] for key in ("namespace", "name", "uid")},
                "hostPath": {"path": str(path)}}})

    def _sync_pods(self):
        resources = {pod["metadata"]["uid"]: pod for pod in self.api.items("/api/v1/pods") if "nodeName" in pod["spec"]}
        for uid in resources.keys() - self._pods.keys():
            self._pods[uid] = Pod(self, resources[uid])
            self._spawn(self._pods[uid].run)
        for uid, pod in self._pods.items():
            if uid not in resources or "deletionTimestamp" in resources[uid]["metadata"]:
                if not pod.deleted.is_set() and not self._has_published_all_but(pod):
                    self.stopped_early.append(pod.name)
                pod.deleted.set()

    def _has_published_all_but(self, pod: Pod) -> bool:
        published = {data for _, _, data in self.network.records}
        others = [other for other in self.pods().values() if other is not pod and "backup" not in other.name]
        return all(other.address in published for other in others)

    def _dns_records(self):
        """Without kube-proxy, the name of every Service resolves to its endpoints."""
        for group in self.api.items("/apis/discovery.k8s.io/v1/endpointslices"):
            metadata = group["metadata"]
            service = f"{metadata['labels']['kubernetes.io/service-name']}.{metadata['namespace']}.svc.cluster.local"
            kind = "AAAA" if group["addressType"] == "IPv6" else "A"
            for endpoint in group["endpoints"] or ():
                if not endpoint["conditions"]["ready"]:
                    continue
                yield service, kind, endpoint["addresses"][0]
                if host := endpoint.get("hostname"):
                    yield f"{host}.{service}", kind, endpoint["addresses"][0]
                    for port in group["ports"]:
                        yield f"_{port['name']}._tcp.{service}", "SRV", f"0 1 {port['port']} {host}.{service}."
