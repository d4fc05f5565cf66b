"""Moves a running program from ZooKeeper to Synod by the steps of docs/compatibility/zookeeper-migration.md.

The program cannot change its connect string while it runs, so it connects through relays.  The control blocks them
until the sessions have expired, and then returns to the same ZooKeeper.
"""

import contextlib
import os
import subprocess

from environment import Server
from harness import TIMEOUT_S, read, run, start, until
from relays import Relay
from zookeeper_server import ZooKeeper

VERIFIED = (0, 4)  # exit statuses; these programs fence their writes, so they need not wait


class Migration(contextlib.ExitStack):
    """The program connects to `hosts`.  The source stops at the end of the `with` block."""

    def __init__(self, server: Server, *import_options: str, **source_options) -> None:
        super().__init__()
        self._server = server
        source = self.enter_context(ZooKeeper(**source_options)).address if server.is_synod else server.hosts
        self._command = ["synod", "import", "--from-zookeeper", source, *import_options]
        self._relays = [Relay(source).start() for _ in server.addresses]
        self.hosts = ",".join(relay.address for relay in self._relays)

    def follow(self) -> None:
        """Steps 1 and 2."""
        if self._server.is_synod:
            os.environ["XDG_STATE_HOME"] = os.getcwd()
            self._follower = start("import", *self._command, "--follow")
            until("the import catches up", lambda: "caught up at zxid" in read("import.log"))

    def _verify(self) -> None:
        self._follower.terminate()
        status = self._follower.wait(TIMEOUT_S)
        output = read("import.log")
        print(output, flush=True)
        if "still being written to" in output:  # the sessions have expired during the comparison
            until("another import verifies the copy", self._is_verified_again)
        else:
            assert status in VERIFIED and ": verified" in output, "the copy is not verified"

    def _is_verified_again(self) -> bool:
        return subprocess.call(self._command, timeout=TIMEOUT_S) in VERIFIED

    def switch(self, registry: str) -> None:
        """Steps 3 to 6, without the wait.  Each of the program's sessions has an ephemeral node below REGISTRY."""
        for relay in self._relays:
            relay.pause()
        if self._server.is_synod:
            self._verify()
        else:
            client = self._server.kazoo()
            until("the sessions expire", lambda: not client.get_children(registry))
        for relay, address in zip(self._relays, self._server.addresses):
            relay.redirect(address)
        if self._server.is_synod:
            run("synod", "backup", "migrated.backup")
