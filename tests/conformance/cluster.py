"""A secured ensemble whose members each have a host, and its faults."""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
import threading
from typing import Any, Iterable, Iterator

import synod
from hosts import ENSEMBLE_HOST, Host, run_ip
from protocol import WAIT
from synod.testing import Ensemble, Member

NAME = "members.test"  # resolves to all members; their certificates have it, and the runner's own address
PORT = 7400
PERMISSIONS = "read,write,create,delete,lock,watch"
RELEASED_SYNODD = os.environ.get("RELEASED_SYNODD")  # from run.sh
RELEASED_MEMBERS = os.environ.get("RELEASED_MEMBERS", "").split()


class _HostSandbox:
    """Starts a member's processes on its host, with the program SYNODD."""

    def __init__(self, sandbox: Any, host: Host, synodd: str) -> None:
        self._sandbox, self._host, self.synodd = sandbox, host, synodd

    def spawn(self, command: list[str], log_file: str) -> subprocess.Popen[bytes]:
        with self._host.entered():
            return self._sandbox.spawn([self.synodd, *command[1:]], log_file)


class Cluster(Ensemble):
    """`admin` is the runner's own client, and `user_credentials` may use /app and /services.
    The catalog also has the hosts and instances of tests/support/shared_catalog.sh.

    With IS_HIDDEN, the members advertise a closed port, so clients can use only the endpoints that they are given."""

    def __init__(self, hosts: list[Host], is_hidden: bool = False, **options: Any) -> None:
        super().__init__(len(hosts) - options.get("learners", 0), secure=True, timeout=120, **options)
        self.synod = os.environ.get("SYNOD_SETUP_CLI") or self.synod
        self.hosts = dict(zip("abcd", hosts))
        self._is_hidden = is_hidden
        self._certificates_lock = threading.Lock()

    def start(self) -> Cluster:
        with open("/etc/hosts", "w") as file:  # run.sh has mounted a file of its own there
            file.write("127.0.0.1 localhost\n" + "".join(f"{host.address} {NAME}\n" for host in self.hosts.values()))
        super().start()
        self.user_credentials = self.add_user("app", {"/app": PERMISSIONS, "/services": PERMISSIONS})
        self._open_admin()
        self.admin.put("/app")
        subprocess.run(["tests/support/shared_catalog.sh", self.synod], env=self.environment(), check=True)
        return self

    def pki(self, *names: str) -> str:
        return self._pki(*names)

    def cert(self, *arguments: str) -> str:
        """Run `synod cert`, which must not run twice at once on one directory."""
        with self._certificates_lock:
            return self.run("cert", *arguments, "--dir", self.pki())

    def create_ca(self, directory: os.PathLike[str]) -> None:
        """Create CAs that the members do not trust, in a directory for `synod cert`."""
        self._output(self._run(["init", str(directory), "--member", "a=127.0.0.1:1"], self.timeout, connects=False))

    @contextlib.contextmanager
    def down(self, members: Iterable[Member] | None = None) -> Iterator[None]:
        """Kill these members, or all, and start them again afterwards."""
        for member in members or self.members:
            member.kill()
        yield
        self.heal()

    @contextlib.contextmanager
    def frozen(self, *members: Member) -> Iterator[None]:
        for member in members:
            member.pause()
        yield
        self.heal()

    @contextlib.contextmanager
    def without_quorum(self) -> Iterator[None]:
        """Separate all members from each other.  Clients still reach them."""
        with self.dropping(self.members, self.hosts.values()):
            yield
        self.wait_ready()

    @contextlib.contextmanager
    def dropping(self, members: Iterable[Member], destinations: Iterable[Host]) -> Iterator[None]:
        """Drop all that these members send to the destinations.  They still receive from them."""
        senders, addresses = [self.hosts[member.name] for member in members], [host.address for host in destinations]

        def change_routes(verb: str) -> None:
            for host in senders:
                with host.entered():
                    run_ip(*(f"route {verb} blackhole {address}" for address in addresses if address != host.address))
        change_routes("add")
        try:
            yield
        finally:
            change_routes("delete")

    @contextlib.contextmanager
    def partitioned(self, member: Member) -> Iterator[None]:
        """Separate a member from the others.  Clients still reach it."""
        with self.dropping([member], self.hosts.values()):
            yield
        self.wait_ready()

    def restart_with(self, member: Member, synodd: str) -> None:
        member.stop()
        member._sandbox.synodd = synodd
        member.start()

    def backup(self) -> None:
        self.run("backup", os.path.join(self.directory, "backup"))

    def restore(self) -> None:
        """Replace the ensemble with a new one from the backup."""
        self.admin.close()
        with self.down():
            for member in self.members:
                shutil.rmtree(member.settings["data"])
                member.settings["restore"] = os.path.join(self.directory, "backup")
        for member in self.members:
            del member.settings["restore"]
        self._open_admin()

    def _open_admin(self) -> None:
        self.admin: synod.Client = self.client(session_timeout=300, timeout=WAIT)

    def _add_member(self, is_learner: bool) -> Member:
        member = super()._add_member(is_learner)
        host = self.hosts[member.name]
        member.endpoint = member.settings["clients"] = f"{host.address}:{PORT}"
        member._peer_address = f"{host.address}:{PORT + 1}"
        for port, gateway in enumerate(member.gateways, PORT + 2):
            member.gateways[gateway] = member.settings[gateway] = f"{host.address}:{port}"
        synodd = RELEASED_SYNODD if member.name in RELEASED_MEMBERS else self.synodd
        member._sandbox = _HostSandbox(member._sandbox, host, synodd)
        if self._is_hidden:
            member.settings["advertise"] = f"{host.address}:9"
        return member

    def _create_certificates(self) -> None:
        members = ",".join(f"{member.name}={member.endpoint}" for member in self.members)
        arguments = ["init", self.pki(), "--member", members, "--san", f"{NAME},{ENSEMBLE_HOST}"]
        self._output(self._run(arguments, self.timeout, connects=False))
