"""A real Kubernetes control plane on loopback, and a client for its API."""
import http.client
import json
import secrets
import ssl
import subprocess
import threading

from network import GATEWAY, VERSIONS
from support import attempt, run, until

SERVER = "https://127.0.0.1:6443"
SERVICE_RANGES = ",".join({"4": "10.2.0.0/24", "6": "fd02::/112"}[version] for version in VERSIONS)
CONTROLLERS = ("statefulset,cronjob,job,disruption,endpointslice,serviceaccount,garbagecollector,"
               "persistentvolume-binder,pvc-protection")


class ControlPlane:
    def __init__(self, directory):
        self._directory = directory
        self._processes = []
        self._token = secrets.token_hex()
        self.kubeconfig = directory / "kubeconfig"
        self._write_credentials()
        self._mutex = threading.Lock()
        self._connection = http.client.HTTPSConnection(SERVER.removeprefix("https://"), timeout=60,
                                                       context=ssl.create_default_context(cafile=directory / "crt"))
        self._start("etcd", "--listen-client-urls=http://127.0.0.1:2379",
                    "--advertise-client-urls=http://127.0.0.1:2379")
        self._start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
                    f"--advertise-address={GATEWAY}", "--tls-cert-file=crt", "--tls-private-key-file=key",
                    "--token-auth-file=tokens", "--service-account-key-file=key", f"--service-account-issuer={SERVER}",
                    "--service-account-signing-key-file=key", f"--service-cluster-ip-range={SERVICE_RANGES}",
                    "--disable-admission-plugins=TaintNodesByCondition")
        until(lambda: attempt("kubectl", "--kubeconfig", self.kubeconfig, "get", "--raw=/readyz").returncode == 0)
        common = (f"--kubeconfig={self.kubeconfig}", "--leader-elect=false", "--secure-port=0")
        self._start("kube-controller-manager", *common, f"--controllers={CONTROLLERS}")
        self._start("kube-scheduler", *common)

    def _write_credentials(self):
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-keyout", "key",
            "-out", "crt", "-addext", "subjectAltName=IP:127.0.0.1", cwd=self._directory)
        (self._directory / "tokens").write_text(f"{self._token},admin,admin,system:masters\n")
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": SERVER, "certificate-authority": "crt"}}],
            "users": [{"name": "test", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def _start(self, *command):
        with (self._directory / f"{command[0]}.log").open("w") as log:
            self._processes.append(subprocess.Popen(command, cwd=self._directory, stdout=log, stderr=log))

    def close(self):
        for process in self._processes:
            process.kill()
            process.wait()

    def request(self, method, path, body=None, tolerated=()):
        """Return the response, or None if its status is one of the tolerated errors."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with self._mutex:
            self._connection.request(method, path, body and json.dumps(body).encode(),
                                     {"Authorization": f"Bearer {self._token}", "Content-Type": kind})
            response = self._connection.getresponse()
            text = response.read().decode()
        assert response.status < 300 or response.status in tolerated, f"{method} {path}: {text}"
        return json.loads(text) if response.status < 300 else None

    def items(self, path):
        return self.request("GET", path)["items"]
