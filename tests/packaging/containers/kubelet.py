"""Runs one pod in place of the kubelet: its volumes, environment, probes, restarts and status."""
import base64
import contextlib
import http.client
import os
import pathlib
import re
import shlex
import ssl
import tempfile
import threading
import time

from runtime import Container

# The pod has been deleted, or replaced by another of the same name.
GONE = (404, 409, 422)


def write_projected(directory, files, mode, group):
    """Replace all files at once through the link ..data, as the kubelet does for Secrets and ConfigMaps."""
    version = pathlib.Path(tempfile.mkdtemp(prefix="..", dir=directory))
    version.chmod(0o755)
    for name, data in files.items():
        (version / name).write_bytes(data)
        (version / name).chmod(mode)
        os.chown(version / name, 0, group)
    (directory / "..new").symlink_to(version.name)
    (directory / "..new").replace(directory / "..data")
    for name in files.keys() - set(os.listdir(directory)):
        (directory / name).symlink_to(f"..data/{name}")


class Pod:
    def __init__(self, cluster, resource):
        self._cluster, self._metadata, self._spec = cluster, resource["metadata"], resource["spec"]
        (self._container_spec,) = self._spec["containers"]
        self._prefix = f"/api/v1/namespaces/{self._metadata['namespace']}"
        self._group = self._spec["securityContext"].get("fsGroup", 0)
        self._directory = cluster.directory / self._metadata["uid"]
        self._projected, self._reported = {}, None
        self.name = self._metadata["name"]
        self.address = self.container = None
        self.restarts = 0
        self.is_ready = False
        self.deleted = threading.Event()

    def run(self):
        self.address = self._cluster.network.attach()
        self._start()
        while not self.deleted.wait(2 * self._cluster.poll_seconds):
            self._sync()
        self.is_ready = False
        self.container.stop(self._spec["terminationGracePeriodSeconds"])
        self._report(has_ended=True)
        self._cluster.network.detach(self.address)
        self._cluster.api.request("DELETE", f"{self._prefix}/pods/{self.name}",
                                  {"gracePeriodSeconds": 0, "preconditions": {"uid": self._metadata["uid"]}}, GONE)

    def _sync(self):
        has_exited = self.container.status() is not None
        restarts = self._spec["restartPolicy"] == "Always"
        self._has_started = self._has_started or self.probe("startupProbe")
        is_probed = self._has_started and time.monotonic() >= self._first_readiness_probe
        self.is_ready = not has_exited and is_probed and self.probe("readinessProbe")
        self._report(has_ended=has_exited and not restarts)
        for volume in self._spec["volumes"]:
            if "secret" in volume:
                self._prepare_volume(volume)
        if has_exited and restarts and not self.deleted.wait(1):
            self._start()
            self.restarts += 1

    def _start(self):
        spec, security = self._container_spec, self._spec["securityContext"]
        assert spec["image"].startswith("registry.example.org/synod:")
        paths = {volume["name"]: self._prepare_volume(volume) for volume in self._spec["volumes"]}
        mounts = [(paths[mount["name"]], mount["mountPath"], mount.get("readOnly")) for mount in spec["volumeMounts"]]
        self.container = Container(
            self._cluster.image, self.name, self.address, spec["command"], mounts, self._environment(),
            f"{security['runAsUser']}:{security['runAsGroup']}", self._group,
            self._cluster.resolver_options(self._metadata["namespace"]))
        delay = spec.get("readinessProbe", {}).get("initialDelaySeconds", 0)
        self._has_started, self._first_readiness_probe = False, time.monotonic() + delay / self._cluster.speed
        job = self._metadata["labels"].get("job-name")
        script = self._cluster.directory / "exec" / (f"job/{job}" if job else self.name)
        script.write_text(f'exec {shlex.join(self.container.exec_prefix())} "$@"\n')

    def _environment(self):
        values = {}
        for variable in self._container_spec.get("env", ()):
            if "value" in variable:
                value = re.sub(r"\$\((\w+)\)", lambda match: values[match[1]], variable["value"])
            else:
                value = self._metadata[variable["valueFrom"]["fieldRef"]["fieldPath"].removeprefix("metadata.")]
            values[variable["name"]] = value
        return values

    def _get(self, kind, name, tolerated=()):
        return self._cluster.api.request("GET", f"{self._prefix}/{kind}/{name}", tolerated=tolerated)

    def _prepare_volume(self, volume):
        if source := volume.get("persistentVolumeClaim"):
            claim = self._get("persistentvolumeclaims", source["claimName"])
            path = self._cluster.directory / claim["spec"]["volumeName"]
            os.chown(path, 0, self._group)
            path.chmod(0o2775 if self._group else 0o755)
            return path
        path = self._directory / volume["name"]
        path.mkdir(parents=True, exist_ok=True)
        path.chmod(0o777)
        if "emptyDir" in volume:
            return path
        if source := volume.get("secret"):
            # A running pod keeps its files when the Secret is deleted.
            secret = self._get("secrets", source["secretName"], [404] if path in self._projected else [])
            data, decode = secret["data"] if secret else self._projected[path], base64.b64decode
        else:
            source = volume["configMap"]
            data, decode = self._get("configmaps", source["name"])["data"], str.encode
        if self._projected.get(path) != data:
            self._projected[path] = data
            write_projected(path, {key: decode(data[key]) for key in data}, source["defaultMode"], self._group)
        return path

    def port(self, name):
        return next(port["containerPort"] for port in self._container_spec["ports"] if port["name"] == name)

    def probe(self, kind):
        """Like the kubelet, use the pod's address, present no certificate, and verify none."""
        if not (probe := self._container_spec.get(kind)):
            return True
        assert probe["httpGet"]["scheme"] == "HTTPS"
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection(self.address, self.port(probe["httpGet"]["port"]), context=tls,
                                                 timeout=probe["timeoutSeconds"])
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("GET", probe["httpGet"]["path"])
            return connection.getresponse().status == 200
        return False

    def _report(self, has_ended):
        phase = "Running" if not has_ended else "Succeeded" if self.container.status() == 0 else "Failed"
        status = {"phase": phase, "podIP": self.address,
                  "podIPs": [{"ip": address} for address in self._cluster.network.addresses[self.address]],
                  "conditions": [{"type": "Ready", "status": str(self.is_ready)}]}
        if status != self._reported:
            self._reported = status
            self._cluster.api.request("PATCH", f"{self._prefix}/pods/{self.name}/status",
                                      {"metadata": {"uid": self._metadata["uid"]}, "status": status}, GONE)
