"""The site's members and client hosts, installed as the manual describes, on the network of run.sh."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
from pathlib import Path

from agent import Agent
from hosts import Host
from waiting import wait_until

DIRECTORY = Path(os.environ["ENSEMBLE_DIR"])
PROGRAMS = Path(os.environ["SYNOD_BIN"])
PKI = DIRECTORY / "ensemble"
ADMIN = PKI / "admin/credentials"
MEMBERS = {name: f"10.78.0.{number}" for number, name in enumerate("abcde"[:int(os.environ["MEMBERS"])], 1)}
CLIENT_HOSTS = {"web1": "10.78.0.11", "web2": "10.78.0.12"}
SPARE_HOST = "web3", "10.78.0.13"  # it runs only until it loses power
FILE_SERVICE_PORT = 8080
CHANGING_NODE = "/app/changing"  # the administrator writes it, so its events arrive also while a bystander is stuck
PATIENCE_S = 120  # only a failing run waits this long


def endpoints(port: int) -> str:
    return ",".join(f"{address}:{port}" for address in MEMBERS.values())


def run(*command: str | Path) -> str:
    """Run a command on the administrator's machine, and return its output."""
    words = list(map(str, command))
    result = subprocess.run(words, env={**os.environ, "SYNOD_CREDENTIALS": str(ADMIN)}, cwd=DIRECTORY, text=True,
                            stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE_S)
    assert result.returncode == 0, f"{' '.join(words)} failed:\n{result.stdout}{result.stderr}"
    return result.stdout


def synod(*arguments: str | Path) -> str:
    return run(PROGRAMS / "synod", *arguments)


def install(path: Path, text: str) -> None:
    """Replace a file by a rename, because a program may be reading it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    new = path.with_suffix(".new")
    new.touch(0o600)
    new.write_text(text)
    new.replace(path)


def install_certificates(name: str, directory: Path) -> None:
    for file in [*(PKI / name).glob("*.key"), *(PKI / name).glob("*.crt")]:
        install(directory / file.name, file.read_text())


class DistantHost(Host):
    """A host that add_host of distant_members.sh has created."""

    all: list[DistantHost] = []

    def __init__(self, name: str, address: str) -> None:
        self.name, self.address, self.port = name, address, f"host-{name}"
        self._processes = []
        self._namespace = os.open(f"/run/netns/{name}", os.O_RDONLY)
        DistantHost.all.append(self)

    def close(self) -> None:
        for process in self._processes:
            process.kill()
            process.wait()


class Member(DistantHost):
    """Its methods do what systemctl does with synodd.service."""

    def __init__(self, name: str, address: str, programs: Path) -> None:
        super().__init__(name, address)
        self.directory, self.programs = DIRECTORY / name, programs
        self.config, self.data = self.directory / "synod.conf", self.directory / "data"
        self.slow_disk_flag = self.directory / "slow-disk"  # its syncs are slow while this file exists
        install_certificates(name, self.directory)
        install(self.config, (PKI / name / "synod.conf").read_text() + f"""
http = "{address}:7480"
dns = "{address}:8600"
dns_domain = consul
tls_passwords = on
zookeeper = "{address}:2181"
""")

    def start_service(self) -> None:
        notify = self.directory / "notify"
        notify.unlink(missing_ok=True)
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager, open(f"{self.directory}.log", "a") as log:
            manager.bind(str(notify))
            manager.settimeout(PATIENCE_S)
            variables = {"NOTIFY_SOCKET": str(notify), "LD_PRELOAD": str(DIRECTORY / "slow_sync.so"),
                         "SLOW_SYNC_FILE": str(self.slow_disk_flag)}
            self.process = self.start(str(self.programs / "synodd"), "-f", str(self.config), stdin=subprocess.DEVNULL,
                                      stdout=log, stderr=log, env=os.environ | variables, start_new_session=True)
            while b"READY=1" not in manager.recv(4096):
                pass

    def stop_service(self) -> None:
        self.process.terminate()
        status = self.process.wait(15)  # the unit's TimeoutStopSec
        assert status == 0, f"member {self.name} stopped with status {status}"


class InstalledAgent(Agent):
    programs: Path

    def command(self) -> list[str]:
        return [str(self.programs / "synod-agent"), *super().command()[1:]]


class ClientHost(DistantHost):
    """It has an agent with one service file, and the credentials of the user "app"."""

    def __init__(self, name: str, address: str, programs: Path) -> None:
        super().__init__(name, address)
        self.directory = DIRECTORY / name
        self.credentials = {login: self.directory / f"{login}.credentials" for login in ("token", "certificate")}
        install_certificates("app", self.directory)
        install(self.credentials["certificate"], (PKI / "app/credentials").read_text())
        self.agent = InstalledAgent(
            self, name, endpoints(7480).split(","), "--ca", str(self.directory / "members.crt"),
            "--token-file", str(self.directory / "agent.token"), "--config-dir", str(self.directory / "agent.d"))
        self.agent.prefix, self.agent.programs = ["setsid"], programs

    def hold(self, *command: str | Path) -> tuple[subprocess.Popen, Path]:
        """Start a COMMAND that runs its last arguments under a lock.  The file exists once it has the lock."""
        flag = Path(tempfile.mkdtemp(dir=self.directory), "held")
        variables = {"CONSUL_HTTP_TOKEN": self.agent.token, "SYNOD_CREDENTIALS": str(self.credentials["certificate"])}
        with open(f"{self.directory}-locks.log", "a") as log:
            return self.start(*map(str, command), "sh", "-c", f"touch {flag}; exec sleep infinity",
                              env=os.environ | variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                              start_new_session=True), flag

    def consul_lock(self, key: str) -> tuple[subprocess.Popen, Path]:
        return self.hold(os.environ["CONSUL"], "lock", "-shell=false", key)

    def lose_power(self) -> None:
        run("ip", "link", "set", f"host-{self.name}", "nomaster")
        for process in self._processes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)

    def install_tokens(self, app: str, agent: str) -> None:
        self.agent.token = app
        install(self.credentials["token"], f"authority = members.crt\ntoken = {app}\n")
        install(self.directory / "agent.token", agent + "\n")
        install(self.directory / "agent.d/web.json", json.dumps({"service": {
            "name": "web", "id": f"file-{self.name}", "port": FILE_SERVICE_PORT, "token": app,
            "check": {"args": [shutil.which("true")], "interval": "5s"}}}))


class Site:
    def __init__(self, programs: Path) -> None:
        synod("init", PKI, "--rejoin", "--member", ",".join(f"{name}={at}:7400" for name, at in MEMBERS.items()))
        self.members = [Member(name, address, programs) for name, address in MEMBERS.items()]
        for member in self.members:
            member.start_service()
        synod("status", "--wait", "60")
        wait_until(lambda: json.loads(synod("--json", "access", "show"))["closed"], "access control is enabled")
        self._add_users()
        self._add_data()
        self.hosts = [ClientHost(name, address, programs) for name, address in CLIENT_HOSTS.items()]
        self.issue_tokens()
        for host in self.hosts:
            host.agent.start()

    def _add_users(self) -> None:
        synod("cert", "issue", "app", "--dir", PKI)
        synod("role", "preset", "service", "web", "app")
        synod("role", "preset", "dns")
        synod("access", "grant", "app", "read,write,create,delete,lock,watch", "/app")
        synod("access", "grant", "agent", "read,write,create,delete", "/services/@nodes")

    def _add_data(self) -> None:
        synod("put", "-p", CHANGING_NODE, "0")
        for number in range(8):
            synod("put", "-p", f"/app/large/{number}", "--file", self._large_value())
        run(Path("tests/support/shared_catalog.sh").resolve(), PROGRAMS / "synod")
        # This address is the shared catalog's drained host.
        synod("service", "add", "web", "--id", "retired", "--address", "192.0.2.9", "--port", "80")

    def _large_value(self) -> Path:
        (DIRECTORY / "value").write_bytes(os.urandom(1_000_000))
        return DIRECTORY / "value"

    def issue_tokens(self) -> None:
        self.tokens = {user: synod("user", "token", user).strip() for user in ("app", "agent")}
        for host in self.hosts:
            host.install_tokens(**self.tokens)

    def leader(self) -> Member:
        name = next(row.split()[0] for row in synod("status", "--wait", "60").splitlines()
                    if row.split()[1:2] == ["leader"])
        return next(member for member in self.members if member.name == name)
