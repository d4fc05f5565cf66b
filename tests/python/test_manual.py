"""The manual's locks, elections, queues and registrations in a partition that outlasts their sessions.

All examples run at once, each below its own path.  Those that would finish at once are paused inside their work."""
# test: needs=firewall

import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import textwrap
import urllib.error
import urllib.request
from collections.abc import Iterator

import pytest

import synod
from harness import WAIT, until
from synod.testing import Ensemble

ENSEMBLE = {"size": 1, "secure": False, "gateways": ["http"]}  # plain HTTP shows the state during the partition
BUILD = os.path.realpath(os.environ["SYNOD_BIN"])

PYTHON = """
import sys, synod, synod.aio
def paused(function):
    def call(*arguments, **options):
        sys.stdout.write("paused\\n")
        sys.stdin.read()
        if function.__name__ == "print":
            client.exists("/", timeout=60)  # reconnect first: in an outage, a claim's block ends without Fenced
        return function(*arguments, **options)
    return call
%s
with synod.Client() as client:
%s
"""
C = """
#include <limits.h>
#include <stdio.h>
#include <unistd.h>
#include <synod/discovery.h>
#define PAUSED(call) (puts("paused"), getchar(), puts(synod_error_name(call)))
%s
int main(void) {
struct synod *synod;
setlinebuf(stdout);
if (synod_open(NULL, &synod) != SYNOD_OK) return 1;
%s
pause();
}
"""

# The page, the heading, and the function before which the example pauses.
EXAMPLES = {
    "python-lock": ("python", "Locks", "synod.Client.put"),
    "asyncio-lock": ("python", "asyncio", "synod.aio.Client.put"),
    "python-election": ("python", "Leader election", ""),
    "python-queue": ("python", "Queues", "print"),
    "python-service": ("python", "Registration", ""),
    "c-lock": ("libraries", "Locks", "synod_put"),
    "c-election": ("libraries", "Leader election", ""),
    "c-queue": ("libraries", "Queues", "synod_queue_ack"),
    "c-service": ("libraries", "Registration", ""),
    "sh-lock": ("locks", "Timeouts and try-lock", ""),
    "sh-election": ("leader-election", "Running a command on the leader only", ""),
}


def command_of(name: str, directory: pathlib.Path) -> "list[str]":
    page, heading, pause = EXAMPLES[name]
    text = pathlib.Path(f"docs/using/{page}.md").read_text()
    language, code = re.findall(rf"^## {heading}\n.*?^```(\w+)\n(.*?)^```", text, re.MULTILINE | re.DOTALL)[0]
    code = re.sub(r'(?<=[" ])/(?=\w)', f"/{name}/", code).replace('"web"', f'"{name}"')
    if language == "sh":
        return ["sh", "-c", f"exec {BUILD}/" + code.split("&")[0]]
    if language == "python":
        source = PYTHON % (pause and f"{pause} = paused({pause})", textwrap.indent(code, "    "))
        return [sys.executable, "-u", "-c", source]
    source = C % (pause and f"#define {pause}(...) PAUSED({pause}(__VA_ARGS__))", code)
    subprocess.run(["env", "-u", "LD_PRELOAD", os.environ.get("CC", "cc"), f"-I{BUILD}/include", "-o", directory / name,
                    *os.environ["EXAMPLE_CFLAGS"].split(), "-xc", "-", "-xnone", f"{BUILD}/libsynod.so.1",
                    f"-Wl,-rpath,{BUILD}"], input=source, text=True, check=True)
    return [str(directory / name)]


class Example:
    def __init__(self, name: str, directory: pathlib.Path, ensemble: Ensemble) -> None:
        self._log = directory / f"{name}.log"
        with self._log.open("w") as log:
            self.process = subprocess.Popen(command_of(name, directory), env=ensemble.environment(),
                                            stdin=subprocess.PIPE, stdout=log, stderr=log)

    def output(self) -> str:
        return self._log.read_text()


def owner_paths(client: synod.Client) -> "dict[int, list[str]]":
    """Return the nodes of each session that has any outside /synod."""
    paths = {}
    for owner in client.owners():
        with contextlib.suppress(synod.NoLease):
            paths[owner.id] = [path for path in client.owned(owner.id) if not path.startswith("/synod")]
    return {id: owned for id, owned in paths.items() if owned}


def partition_until_expired(ensemble: Ensemble, sessions: "set[int]") -> None:
    def have_expired() -> bool:
        with http.open(f"http://{member.gateways['http']}/v1/sessions", timeout=WAIT) as response:
            return sessions.isdisjoint(session["id"] for session in json.load(response))

    member, http = ensemble.members[0], urllib.request.build_opener(urllib.request.ProxyHandler({}))
    port = member.endpoint.rpartition(":")[2]
    assert not have_expired()
    subprocess.run(["nft", "add table ip cut; add chain ip cut input {type filter hook input priority 0;}; "
                    f"add rule ip cut input tcp dport {port} drop; add rule ip cut input tcp sport {port} drop"],
                   check=True)
    try:
        until(have_expired)
    finally:
        subprocess.run(["nft", "delete table ip cut"], check=True)


@pytest.fixture(scope="module")
def examples(shared_ensemble: Ensemble, tmp_path_factory: pytest.TempPathFactory) -> "Iterator[dict[str, Example]]":
    """The examples after the partition."""
    directory, started = tmp_path_factory.mktemp("manual"), {}
    with contextlib.ExitStack() as stack:
        with shared_ensemble.client() as client:
            for name in EXAMPLES:
                client.put("/" + name)
                started[name] = Example(name, directory, shared_ensemble)
                stack.callback(stack.enter_context(started[name].process).terminate)
            until(lambda: len(owner_paths(client)) == len(EXAMPLES))
            until(lambda: all("paused" in started[name].output() for name in EXAMPLES if EXAMPLES[name][2]))
            until(lambda: "registered" in started["python-service"].output())
            sessions = set(owner_paths(client))
        partition_until_expired(shared_ensemble, sessions)
        for example in started.values():
            example.process.stdin.close()
        yield started


@pytest.mark.parametrize("name", ["python-lock", "asyncio-lock", "c-lock"])
def test_a_former_holder_is_fenced(examples: "dict[str, Example]", client: synod.Client, name: str) -> None:
    until(lambda: "fenced" in examples[name].output().lower())
    assert not client.exists(f"/{name}/report")


@pytest.mark.parametrize("name", ["sh-lock", "sh-election"])
def test_a_command_is_stopped(examples: "dict[str, Example]", name: str) -> None:
    assert examples[name].process.wait(WAIT) == 6


@pytest.mark.parametrize("name", ["python-election", "c-election"])
def test_a_candidate_leads_again(examples: "dict[str, Example]", client: synod.Client, name: str) -> None:
    client.put(f"/{name}/mail/last", "", parents=True)
    until(lambda: client.get(f"/{name}/mail/last").data == b"now")


@pytest.mark.parametrize("name, refusal", [("python-queue", "delivered again"), ("c-queue", "FENCED")])
def test_an_item_is_delivered_again(examples: "dict[str, Example]", client: synod.Client, name: str,
                                    refusal: str) -> None:
    until(lambda: client.count("/" + name) == 1)
    assert re.search(f"17.png.*{refusal}.*17.png", examples[name].output(), re.DOTALL)


@pytest.mark.parametrize("name", ["python-service", "c-service"])
def test_an_instance_returns(examples: "dict[str, Example]", client: synod.Client, name: str) -> None:
    until(lambda: any(node.stat.owner for node in client.list("/services/" + name)))
    assert examples[name].process.poll() is None


def test_an_election_over_http_is_shared_with_the_libraries(ensemble: Ensemble, client: synod.Client) -> None:
    def send(method: str, route: str, body: "bytes | None" = None) -> "tuple[int, dict]":
        request = urllib.request.Request(f"http://{ensemble.members[0].gateways['http']}/v1/{route}", body,
                                         method=method)
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=WAIT)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, json.loads(response.read() or "{}")

    lease = send("POST", "leases?ttl=600")[1]["id"]
    campaign, renewal = f"locks/leaders/mail?lease={lease}", f"leases/{lease}?ttl=600"
    with client.lead("/leaders/mail", "library"):
        assert send("PUT", campaign + "&wait=1", b"host-2")[0] == 202
    status, grant = send("PUT", campaign, b"host-2")
    write = f"tree/last?lock=/leaders/mail&token={grant['token']}"
    assert status == 200 and client.leader("/leaders/mail") == b"host-2"
    assert "host-2" in str(send("GET", "locks/leaders/mail"))
    assert send("PUT", renewal)[0] == 200 and send("PUT", write, b"now")[0] < 300
    client.revoke_lease(lease)
    assert send("PUT", renewal)[0] == 404 and send("PUT", write, b"late")[1]["error"] == "FENCED"
