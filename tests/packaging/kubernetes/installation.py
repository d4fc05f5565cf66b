"""An ensemble that is installed and operated with the commands of docs/operating/kubernetes.md."""
import concurrent.futures
import contextlib
import http.client
import json
import shutil
import ssl
import subprocess
import threading

import yaml

import cluster
from cluster import NAMESPACE, Pod
from support import SOURCE, code_blocks, run, until

BLOCKS = code_blocks("operating/kubernetes.md")
FOUNDERS = ["synod-0", "synod-1", "synod-2"]
SERVICE = "synod-client.synod.svc"


class Installation:
    """A copy of the manifests.  Only three nodes are usable."""

    def __init__(self):
        self.directory = shutil.copytree(SOURCE / "etc/kubernetes", cluster.DIRECTORY / "manifests",
                                         ignore=shutil.ignore_patterns("ensemble"))
        (image,) = yaml.safe_load((self.directory / "kustomization.yaml").read_text())["images"]
        self.repository = image["newName"]
        cluster.load_image(f"{self.repository}:{image['newTag']}")
        self.edit("statefulset.yaml", "initialDelaySeconds: 40", f"initialDelaySeconds: {cluster.DNS_CACHE_S + 10}")
        for node in cluster.NODES[3:]:
            run("kubectl", "cordon", node)

    def install(self, script=BLOCKS["Installing", 0]):
        self.shell(script)
        self.shell("kubectl label --warnings-as-errors namespace synod pod-security.kubernetes.io/enforce=restricted")
        self.synod("put", "/kept", "value")

    def edit(self, name, old, new):
        text = (self.directory / name).read_text()
        assert old in text
        (self.directory / name).write_text(text.replace(old, new))

    def shell(self, script):
        return run("bash", "-eu", "-o", "pipefail", "-c", script, cwd=self.directory)

    def follow(self, heading, index=0):
        return self.shell(BLOCKS[heading, index])

    def command(self, *words, user="admin"):
        return ["synod", f"--credentials={self.directory}/ensemble/{user}/credentials", "--timeout=90", *words]

    def synod(self, *words, user="admin"):
        return run(*self.command(*words, user=user))

    def voters(self, count=3):
        """Wait until this many members are ready and in sync, and return their ids by name."""
        names = [f"synod-{number}" for number in range(count)]
        until(lambda: all(Pod(name).is_ready for name in names))
        assert len({Pod(name).node for name in names}) == min(count, len(cluster.NODES))
        self.synod("status", "--wait=90")

        def settled():
            members = json.loads(self.synod("--json", "member", "list"))
            states = sorted((member["name"], member["state"]) for member in members)
            return states == [(name, "voter") for name in names] and members
        return {member["name"]: member["id"] for member in until(settled)}

    def replace_pods(self, names, script):
        old = [Pod(name) for name in names]
        self.shell(script)
        until(lambda: all(pod.is_replaced() for pod in old))

    def lose_volumes(self, *names):
        objects = [f"pvc/data-{name}" for name in names] + [f"pod/{name}" for name in names]
        self.replace_pods(names, f"kubectl -n synod delete {' '.join(objects)} --wait=false --now")

    def may_evict(self, name):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        return bool(cluster.request("POST", f"{NAMESPACE}/pods/{name}/eviction?dryRun=All", eviction, [429]))

    def read_over_http(self, host=SERVICE):
        """Read on a new connection, and return the value or the error."""
        admin = self.directory / "ensemble/admin"
        tls = ssl.create_default_context(cafile=admin / "members.crt")
        tls.check_hostname = host == SERVICE
        tls.load_cert_chain(admin / "admin.crt", admin / "admin.key")
        with contextlib.closing(http.client.HTTPSConnection(host, 7480, timeout=30, context=tls)) as link:
            try:
                link.request("GET", "/v1/tree/kept", headers={"Host": SERVICE})
                return link.getresponse().read().decode()
            except (OSError, http.client.HTTPException) as error:
                return repr(error)

    @contextlib.contextmanager
    def _holding_locks(self):
        """Half of the holders connect through the Service."""
        commands = [self.command(*["-e", SERVICE] * (n % 2), "lock", f"/lock{n}", "--", "sh", "-c", "echo held; cat")
                    for n in range(12)]
        with contextlib.ExitStack() as stack:
            holders = [stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
                       for command in commands]
            assert [holder.stdout.readline() for holder in holders] == [b"held\n"] * 12
            yield
            assert [holder.poll() for holder in holders] == [None] * 12
        assert [holder.returncode for holder in holders] == [0] * 12

    @contextlib.contextmanager
    def _reading_over_http(self):
        has_ended = threading.Event()

        def read():
            results = []
            while not has_ended.wait(0.1):
                results.append(self.read_over_http())
            return results
        until(lambda: self.read_over_http() == "value")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            readers = [pool.submit(read) for _ in range(2)]
            try:
                yield
            finally:
                has_ended.set()
        results = [result for reader in readers for result in reader.result()]
        print(len(results), "HTTP requests")
        assert results and [result for result in results if result != "value"] == []

    @contextlib.contextmanager
    def losing_nothing(self, replaced=FOUNDERS):
        """Check that the body replaces these pods, while clients keep their locks and no HTTP request fails."""
        voters, before = self.voters(), [Pod(name) for name in replaced]
        with self._holding_locks(), self._reading_over_http():
            yield
            until(lambda: all(pod.is_replaced() for pod in before))
            assert self.voters() == voters
