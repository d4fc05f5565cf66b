"""Client hosts: network namespaces on the bridge that hosts.sh creates.

    with Host(11) as host:                 # 10.77.0.11, with a loopback interface of its own
        host.start("haproxy", "-f", path)  # killed when the host is closed
        with host.entered():               # sockets, threads and processes created here stay on the host
            connection.connect()
        host.cut()
        host.restore()
"""

import contextlib
import ctypes
import os
import subprocess
from typing import Any, Iterator

ENSEMBLE_HOST = "10.77.0.1"
BRIDGE = "hosts"
CLONE_NEWNET = 0x40000000
_LIBC = ctypes.CDLL(None, use_errno=True)  # os.setns() needs Python 3.12


def _check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def _open_namespace() -> int:
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


@contextlib.contextmanager
def _restoring_namespace() -> Iterator[None]:
    previous = _open_namespace()
    try:
        yield
    finally:
        _check(_LIBC.setns(previous, CLONE_NEWNET))
        os.close(previous)


def run_ip(*commands: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)


def enter_new_network() -> None:
    """Give the calling thread a network like that of hosts.sh, for tests that run several at once."""
    _check(_LIBC.unshare(CLONE_NEWNET))
    run_ip("link set lo up", f"link add {BRIDGE} address 02:00:00:00:00:01 up type bridge",
           f"address add {ENSEMBLE_HOST}/24 dev {BRIDGE}")


class Host:
    """NUMBER, from 2 to 254, ends the address.  Create, cut, restore and close a host outside entered()."""

    def __init__(self, number: int) -> None:
        self.address = f"10.77.0.{number}"
        self.port = f"host{number}"  # of the bridge
        self._processes: list[subprocess.Popen] = []
        with _restoring_namespace():
            _check(_LIBC.unshare(CLONE_NEWNET))
            self._namespace = _open_namespace()
        mac = f"02:00:00:00:00:{number:02x}"
        # Without permanent neighbours, ARP would turn a cut link into "no route to host".
        run_ip(f"link add {self.port} master {BRIDGE} arp off up type veth "
               f"peer name eth0 address {mac} netns /proc/{os.getpid()}/fd/{self._namespace}",
               f"neighbour replace {self.address} lladdr {mac} dev {BRIDGE}")
        with self.entered():
            run_ip("link set lo up", "link set eth0 up", f"address add {self.address}/24 dev eth0",
                   f"neighbour replace {ENSEMBLE_HOST} lladdr 02:00:00:00:00:01 dev eth0")

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Move the calling thread to this host."""
        with _restoring_namespace():
            _check(_LIBC.setns(self._namespace, CLONE_NEWNET))
            yield

    def start(self, *command: str, **options: Any) -> subprocess.Popen:
        """Start a process on this host.  OPTIONS are those of subprocess.Popen."""
        with self.entered():
            process = subprocess.Popen(command, **options)
        self._processes.append(process)
        return process

    def check_output(self, *command: str) -> str:
        with self.entered():
            return subprocess.check_output(command, text=True)

    def connections(self) -> list[tuple[str, str, str]]:
        """Return the local port, the remote address and the remote port of each established TCP connection."""
        rows = (line.split() for line in self.check_output("ss", "-Htn", "state", "established").splitlines())
        ends = ((row[2].rpartition(":"), row[3].rpartition(":")) for row in rows)
        return [(local[2], remote[0].removeprefix("[::ffff:").rstrip("]"), remote[2]) for local, remote in ends]

    def link(self, name: str, other: "Host", other_name: str) -> None:
        """Connect a new interface NAME directly to a new one of OTHER, which may be this host."""
        with self.entered():
            run_ip(f"link add {name} up type veth "
                   f"peer name {other_name} netns /proc/{os.getpid()}/fd/{other._namespace}")
        with other.entered():
            run_ip(f"link set {other_name} up")

    def cut(self) -> None:
        """Drop all packets to and from this host.  Neither the host nor the ensemble gets an error."""
        run_ip(f"link set {self.port} nomaster")

    def restore(self) -> None:
        run_ip(f"link set {self.port} master {BRIDGE}")

    def close(self) -> None:
        for process in self._processes:
            process.kill()
            process.wait()
        run_ip(f"link delete {self.port}")
        os.close(self._namespace)

    def __enter__(self) -> "Host":
        return self

    def __exit__(self, *_exception: object) -> None:
        self.close()
