"""Synod, ZooKeeper and etcd with default settings: three members and three client hosts on a network of their own."""

from __future__ import annotations

import contextlib
import json
import os
import socket
import subprocess
import sys
from pathlib import Path
from typing import IO, NamedTuple

import hosts
from waiting import wait_until

DIRECTORY = Path(os.environ["ENSEMBLE_DIR"])
JARS = os.environ["ZOOKEEPER_JARS"]
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
CURATOR = [*JAVA, "CuratorHolder"]


class Library(NamedTuple):
    title: str
    port: int
    command: list[str]  # the endpoints and a path follow
    connections: int = 1


def _ask(host: hosts.Host, port: int, request: bytes) -> str:
    """Return the response, or nothing if the member does not serve."""
    with contextlib.suppress(OSError), socket.create_connection((host.address, port), 2) as connection:
        connection.sendall(request)
        return connection.makefile(errors="replace").read()
    return ""


class System:
    """The thread that creates it enters its network, and must make all further calls."""

    libraries: list[Library]

    def __init__(self) -> None:
        hosts.enter_new_network()
        self.members = [hosts.Host(number) for number in (11, 12, 13)]
        self.client_hosts = [hosts.Host(number) for number in (21, 22, 23)]
        self.processes: dict[hosts.Host, subprocess.Popen] = {}

    def command(self, member: hosts.Host, directory: Path) -> list[str]:
        raise NotImplementedError

    def find_leader(self) -> hosts.Host | None:
        """Return it only if all members serve."""
        raise NotImplementedError

    def endpoints(self, port: int) -> str:
        return ",".join(f"{member.address}:{port}" for member in self.members)

    def open_log(self, host: hosts.Host) -> IO[str]:
        return open(DIRECTORY / f"{type(self).__name__}-{host.address}.log", "a")

    def start_members(self) -> None:
        """Start those that do not run, and wait until all serve."""
        for member in self.members:
            if member not in self.processes or self.processes[member].poll() is not None:
                directory = DIRECTORY / f"{type(self).__name__}-{member.address}"
                directory.mkdir(0o700, exist_ok=True)
                with self.open_log(member) as log:
                    self.processes[member] = member.start(*self.command(member, directory), stdout=log, stderr=log)
        self.leader()

    def leader(self) -> hosts.Host:
        return wait_until(self.find_leader, f"all members of {type(self).__name__} serve", pause_s=0.2)


def _libsynod_holder(programs: Path, checkout: Path) -> list[str]:
    return ["env", f"SYNOD_LIBRARY={programs}/libsynod.so.1", f"PYTHONPATH={checkout}/client/python",
            sys.executable, "-B", str(Path(__file__).with_name("holder.py"))]


class Synod(System):
    programs = Path(os.environ["SYNOD_BIN"])
    libraries = [Library("libsynod", 7400, _libsynod_holder(programs, Path.cwd())),
                 Library("Synod, Go", 7400, ["recovery", "synod"]),
                 Library("Synod, Java", 7400, [*JAVA, "SynodHolder"]),
                 Library("Synod, TypeScript", 7400, ["node", str(DIRECTORY / "holder.mjs")]),
                 Library("Synod, Curator", 2181, CURATOR)]

    def command(self, member: hosts.Host, directory: Path) -> list[str]:
        peers = ",".join(f"m{number}={each.address}:7401" for number, each in enumerate(self.members))
        return [str(self.programs / "synodd"), "--name", f"m{self.members.index(member)}", "--data", str(directory),
                "--peers", peers, "--clients", f"{member.address}:7400", "--zookeeper", f"{member.address}:2181",
                "--tls", "off"]

    def find_leader(self) -> hosts.Host | None:
        status = subprocess.run([self.programs / "synod", "-e", self.endpoints(7400), "status", "--wait", "10",
                                 "--json"], capture_output=True)
        return self.members[int(json.loads(status.stdout)["leader"][1:])] if status.returncode == 0 else None


class Baseline(Synod):
    programs = Path(os.environ.get("BASELINE", "")).absolute()
    libraries = [Library("baseline, libsynod", 7400, _libsynod_holder(programs, programs / "../..")),
                 Library("baseline, Go", 7400, ["recovery-baseline", "synod"])]


class ZooKeeper(System):
    libraries = [Library("ZooKeeper", 2181, CURATOR)]

    def command(self, member: hosts.Host, directory: Path) -> list[str]:
        (directory / "myid").write_text(f"{self.members.index(member) + 1}\n")
        (directory / "zoo.cfg").write_text("\n".join([
            "tickTime=2000", "initLimit=10", "syncLimit=5",  # as in zoo_sample.cfg
            f"dataDir={directory}", "clientPort=2181", "admin.enableServer=false",
            *(f"server.{number}={each.address}:2888:3888" for number, each in enumerate(self.members, 1))]))
        return ["java", "-XX:-UsePerfData", "-cp", JARS, "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                str(directory / "zoo.cfg")]

    def find_leader(self) -> hosts.Host | None:
        modes = [_ask(member, 2181, b"srvr").partition("Mode: ")[2].partition("\n")[0] for member in self.members]
        return self.members[modes.index("leader")] if sorted(modes) == ["follower", "follower", "leader"] else None


class Etcd(System):
    libraries = [Library("etcd", 2379, ["recovery", "etcd"], connections=3)]

    def command(self, member: hosts.Host, directory: Path) -> list[str]:
        peers = ",".join(f"{each.address}=http://{each.address}:2380" for each in self.members)
        for_peers, for_clients = (f"http://{member.address}:{port}" for port in (2380, 2379))
        return ["etcd", "--name", member.address, "--data-dir", str(directory), "--initial-cluster", peers,
                "--listen-peer-urls", for_peers, "--initial-advertise-peer-urls", for_peers,
                "--listen-client-urls", for_clients, "--advertise-client-urls", for_clients]

    def find_leader(self) -> hosts.Host | None:
        def get(member: hosts.Host, path: str) -> str:
            return _ask(member, 2379, f"GET {path} HTTP/1.0\r\n\r\n".encode())
        if not all('"health":"true"' in get(member, "/health") for member in self.members):
            return None
        leaders = [member for member in self.members if "\netcd_server_is_leader 1" in get(member, "/metrics")]
        return leaders[0] if len(leaders) == 1 else None
