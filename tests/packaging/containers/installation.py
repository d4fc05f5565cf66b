"""An ensemble that is installed and operated with the commands of docs/operating/kubernetes.md."""
import contextlib
import json
import shutil
import subprocess
from collections.abc import Iterator

from support import SOURCE, code_blocks, run, until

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

    def read_over_http(self, address: str) -> str:
        host = f"[{address}]" if ":" in address else address
        return self.shell("cd ensemble/admin; curl -fsS --cacert members.crt --cert admin.crt --key admin.key "
                          f"--connect-to '::{host}:' https://synod-client.synod.svc:7480/v1/tree/kept")

    @contextlib.contextmanager
    def losing_no_lock(self) -> Iterator[None]:
        """Check that the body replaces every pod, and that a dozen clients keep their sessions and locks."""
        voters, before = self.voters(), self.cluster.pods()
        with contextlib.ExitStack() as stack:
            commands = [self.command("lock", f"/lock{n}", "--", "sh", "-c", "echo held; exec cat") for n in range(12)]
            holders = [stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
                       for command in commands]
            assert [holder.stdout.readline() for holder in holders] == [b"held\n"] * 12
            yield
            assert self.voters() == voters
            assert [holder.poll() for holder in holders] == [None] * 12
        assert [holder.returncode for holder in holders] == [0] * 12
        assert [before[name].container.status() for name in FOUNDERS] == [0, 0, 0]
