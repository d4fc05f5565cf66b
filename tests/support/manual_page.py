"""Runs the examples of a client library's page as programs outside the checkout.  The first argument is `synod`."""
import contextlib
import http.server
import json
import os
import re
import subprocess
import sys
import threading
from pathlib import Path
from typing import Callable, Iterator

from waiting import wait_until

USES = ["Registration", "Discovery", "Locks", "Leader election"]
BODIES = USES + ["Nodes, transactions and leases", "Watches", "Tree caches", "Zones and retries", "Queues"]


class Page:
    """`blocks` has the first example of each section by its heading, and `others` the blocks of other languages."""

    def __init__(self, path: str, language: str, bodies: list[str], others: list[str]) -> None:
        self.text = Path(path).read_text()
        pattern = rf"^#+ ([^\n]*)\n(?:(?!^#).)*?^```{language}\n(.*?)^```"
        self.blocks = dict(re.findall(pattern, self.text, re.M | re.S))
        self.others = {kind: re.findall(rf"^```{kind}\n(.*?)^```", self.text, re.M | re.S) for kind in others}
        assert set(self.blocks) == {"Connecting", "Testing", *bodies}, "the sections with examples have changed"
        assert self.text.count("```") == 2 * sum(map(len, [self.blocks, *self.others.values()])), "a block is not run"
        assert all(self.blocks[use].count("\n") < 10 for use in USES), "a use takes ten lines or more"


class _Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        target = self.headers["Host"] + self.path
        self.send_response(200, target)
        self.end_headers()
        self.wfile.write(target.encode())

    def log_message(self, *_: object) -> None:
        pass


def start_web_server() -> None:
    threading.Thread(target=http.server.HTTPServer(("127.0.0.1", 8080), _Web).serve_forever, daemon=True).start()


def synod(*arguments: str, check: bool = True) -> str:
    return subprocess.run([sys.argv[1], *arguments], stdout=subprocess.PIPE, text=True, check=check).stdout.strip()


def finish(process: subprocess.Popen, expected: str = "") -> None:
    output = process.communicate(timeout=120)[0]
    assert process.returncode == 0 and re.fullmatch(expected, output, re.S), output


def depose_leader() -> None:
    wait_until(lambda: synod("get", "/mail", check=False) == "sent", "the program leads")
    contender = "/leaders/mail/" + synod("ls", "/leaders/mail")
    synod("session", "end", str(json.loads(synod("--json", "stat", contender))["stat"]["owner"]))


class Program:
    """COMMAND returns the command line for a section's example, which also gets the heading in SECTION."""

    def __init__(self, command: Callable[[str], list[str]]) -> None:
        self._command = command

    @contextlib.contextmanager
    def running(self, section: str) -> Iterator[subprocess.Popen]:
        with subprocess.Popen(self._command(section), env={**os.environ, "SECTION": section},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            try:
                yield process
            finally:
                process.kill()

    def run(self, section: str, expected: str = "") -> None:
        with self.running(section) as process:
            finish(process, expected)

    def check_cache(self, missing: str, present: str) -> None:
        """Its example prints a line that ends like this, before and after /config/db/host is db1."""
        with self.running("Tree caches") as cache:
            assert cache.stdout.readline().endswith(missing + "\n")
            synod("put", "-p", "/config/db/host", "db1")
            assert cache.stdout.readline().endswith(present + "\n")

    def check_uses(self, discovery_output: str) -> None:
        with self.running("Registration") as registration:
            assert "8080" in synod("resolve", "web", "--wait", "60")
            self.run("Discovery", discovery_output)
            synod("service", "drain", "web", "127.0.0.1-8080")
            synod("service", "undrain", "web", "127.0.0.1-8080")
            assert "8080" in synod("resolve", "web", "--wait", "60")
            synod("service", "remove", "web", "127.0.0.1-8080")
            finish(registration, ".*")  # the library may log the removal
            assert synod("ls", "/services/web") == ""
        with self.running("Queues"):
            for word in "apple", "pear":
                item = synod("create", "-s", "-p", "/jobs/item-", word)
                wait_until(lambda: synod("get", "/results" + item, check=False) == word.upper(), "a result is stored")
            assert synod("ls", "/jobs") == ""
        self.run("Locks")
        assert synod("get", "/report") == "done"
        synod("delete", "/report")
        with self.running("Leader election") as candidate:
            depose_leader()
            synod("delete", "/mail")
            wait_until(lambda: synod("get", "/mail", check=False) == "sent", "the program leads again")
            candidate.kill()
        depose_leader()
        synod("delete", "/mail")
