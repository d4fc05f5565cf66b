"""What the tests of real ZooKeeper client programs share: the server under test, and retries."""

import argparse
import contextlib
import os
import pathlib
import subprocess
import sys

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

from harness import TIMEOUT_S, run, scratch_directory
from zookeeper_server import ZooKeeper

SOURCES = pathlib.Path(__file__).resolve().parent
ATTEMPTS = 5
CONNECTION_LOST = 75  # the exit status of a program that an election has interrupted


class Server:
    """The ZooKeeper ports of an ensemble, or a standalone ZooKeeper."""

    def __init__(self, arguments, control):
        self._control = control
        self.is_synod = arguments.http is not None
        self.hosts = arguments.hosts or control.address
        self.addresses = self.hosts.split(",")
        self.kazoo_options = {}
        self.first_pids = arguments.pids  # in the order of the addresses; crash() does not update them
        self.http, self.dns, self.credentials = arguments.http, arguments.dns, arguments.credentials

    def inject(self, fault: str) -> None:
        """FAULT is a function of driver.sh.  A control with one server is killed and started again."""
        if self._control is None:
            os.write(3, f"{fault}\n".encode())
            assert sys.stdin.readline(), f"the ensemble did not recover from {fault}"
        else:
            self._control.stop()
            self._control.start()

    def crash(self) -> None:
        """Kill the leader, and return when it is back."""
        self.inject("crash_leader")

    def restart(self) -> None:
        """Restart the members one by one."""
        self.inject("restart_members")

    def use_host_name(self) -> None:
        """Kerberos clients derive the server's principal from it."""
        self.hosts = self.hosts.replace("127.0.0.1", "localhost")

    def grant(self, *paths: str) -> None:
        """Let the program use these subtrees, if access control is enabled."""
        for path in paths if "SYNOD_CREDENTIALS" in os.environ else ():
            run("synod", "access", "grant", "program", "read,write,create,delete,watch", path)

    def dig(self, name: str, kind: str) -> list[str]:
        host, port = self.dns.split(":")
        return sorted(run("dig", "+short", f"@{host}", "-p", port, name, kind).splitlines())

    def dns_ports(self, service: str) -> list[int]:
        return sorted(int(record.split()[2]) for record in self.dig(f"{service}.service.synod", "SRV"))

    def kazoo(self, **options):
        options = {**self.kazoo_options, **options}
        if self.credentials:
            options.update(use_ssl=True, ca=f"{self.credentials}/members.crt",
                           certfile=f"{self.credentials}/program.crt", keyfile=f"{self.credentials}/program.key")
        retry = {"max_tries": -1, "max_delay": 0.5}
        client = KazooClient(self.hosts, **{"timeout": 30, **options}, connection_retry=retry,
                             command_retry=KazooRetry(**retry, deadline=TIMEOUT_S))
        client.start(TIMEOUT_S)
        return client


def debian_version(package):
    return f"{package} " + run("dpkg-query", "-W", "-f", "${Version}", package)


def run_uninterrupted(*command):
    """Run COMMAND with a new root path as its last argument, again if it loses its connection."""
    for attempt in range(ATTEMPTS):
        status = subprocess.run([*command, f"/run{attempt}"], stdin=subprocess.DEVNULL, timeout=TIMEOUT_S).returncode
        if status != CONNECTION_LOST:
            break
    assert status == 0, f"{command[0]} exited with status {status}"


def main(test, version, control_options=None):
    """Call TEST with a Server, in a temporary directory.  VERSION returns that of the program."""
    parser = argparse.ArgumentParser()
    for name in "hosts", "http", "dns", "credentials":
        parser.add_argument(f"--{name}")
    parser.add_argument("--pids", type=int, nargs="+")
    arguments = parser.parse_args()
    control = contextlib.nullcontext() if arguments.hosts else ZooKeeper(**control_options or {
        "properties": {"znode.container.checkIntervalMs": 200}})
    with control as reference, scratch_directory():
        print("version:", version().splitlines()[0], flush=True)
        server = Server(arguments, reference)
        if server.is_synod:
            run("synod", "settings", "set", "container_linger_ms", "200")
        test(server)
