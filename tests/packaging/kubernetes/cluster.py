"""The cluster in which cluster.sh runs the tests: its API, its nodes and its pods."""
import contextlib
import http.client
import json
import os
import pathlib
import ssl

from support import SOURCE, attempt, run

DIRECTORY = pathlib.Path(os.environ["CLUSTER"])
DNS_CACHE_S = int(os.environ["DNS_CACHE_S"])
NODES = [f"node{number}" for number in range(1, int(os.environ["NODES"]) + 1)]
NAMESPACE = "/api/v1/namespaces/synod"
KUBECONFIG = json.loads((DIRECTORY / "kubeconfig").read_text())


def request(method, path, body=None, tolerated=()):
    """Return the response, or None if its status is one of the tolerated errors.  Polling with kubectl is costly."""
    server, token = KUBECONFIG["clusters"][0]["cluster"], KUBECONFIG["users"][0]["user"]["token"]
    tls = ssl.create_default_context(cafile=server["certificate-authority"])
    link = http.client.HTTPSConnection(server["server"].removeprefix("https://"), timeout=60, context=tls)
    with contextlib.closing(link):
        link.request(method, path, body and json.dumps(body),
                     {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
        response = link.getresponse()
        text = response.read().decode()
    assert response.status < 300 or response.status in tolerated, f"{method} {path}: {text}"
    return json.loads(text) if response.status < 300 else None


def items(kind):
    return request("GET", f"{NAMESPACE}/{kind}")["items"]


def load_image(name, nodes=NODES):
    run(SOURCE / "tests/packaging/kubernetes/cluster.sh", "image", f"{os.environ['SYNOD_BIN']}/image-root", name,
        *(node.removeprefix("node") for node in nodes))


def url_host(address):
    return f"[{address}]" if ":" in address else address


class Pod:
    """A pod as it is now.  If it does not exist, it has no uid."""

    def __init__(self, name):
        resource = request("GET", f"{NAMESPACE}/pods/{name}", tolerated=[404]) or {}
        metadata, spec, status = (resource.get(key, {}) for key in ("metadata", "spec", "status"))
        conditions = {condition["type"]: condition["status"] for condition in status.get("conditions", ())}
        (container,) = status.get("containerStatuses", [{}])
        self.name, self.uid, self.node = name, metadata.get("uid"), spec.get("nodeName")
        self.addresses = [address["ip"] for address in status.get("podIPs", ())]
        self.address = status.get("podIP")
        self.container, self.restarts = container.get("containerID"), container.get("restartCount")
        self.waits_for = container.get("state", {}).get("waiting", {}).get("reason")
        self.is_ready = conditions.get("Ready") == "True" and "deletionTimestamp" not in metadata
        self.is_unschedulable = conditions.get("PodScheduled") == "False"

    def is_replaced(self):
        return Pod(self.name).uid not in (None, self.uid)

    def probe(self, path):
        return attempt("curl", "-fks", "-m", "5", f"https://{url_host(self.address)}:7480{path}").returncode == 0

    def log(self):
        return attempt("kubectl", "-n", "synod", "logs", self.name).stdout

    def send_signal(self, number):
        (process,) = [process for process in run("pgrep", "-x", "synodd").split()
                      if f"POD_NAME={self.name}\0" in pathlib.Path(f"/proc/{process}/environ").read_text()]
        os.kill(int(process), number)
