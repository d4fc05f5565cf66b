"""synod-agent on a client host of hosts.py.  It needs SYNOD_BIN and ENSEMBLE_DIR, and uses TLS with ENSEMBLE_PKI.

    with Host(11) as host, Agent(host, "web1", members, "--config-dir", path, token=token) as agent:
        agent.request("GET", "/v1/kv/key")   # TOKEN is the client's; the agent's own is in --token-file
        agent.stop()                         # fails unless it exits with 0, as after a sanitizer's report
        agent.start(boot=str(uuid.uuid4()))  # as after a reboot
"""
import contextlib
import http.client
import json
import os
import pathlib
import socket
import subprocess
from typing import Any, Optional, Sequence

from hosts import Host
from waiting import wait_until

ON_MACHINE = 'hostname "$1"; [ -z "$2" ] || mount --bind "$2" /proc/sys/kernel/random/boot_id; shift 2; exec "$@"'


def response_of(connection: http.client.HTTPConnection) -> tuple[int, bytes]:
    """The status is 0 if the connection was closed."""
    with contextlib.closing(connection), contextlib.suppress(ConnectionError):
        response = connection.getresponse()
        return response.status, response.read()
    return 0, b""


class Agent:
    """NAME is the host name, and MEMBERS are HTTP addresses.  Remove `data` to replace the machine."""

    def __init__(self, host: Host, name: str, members: Sequence[str], *options: str, token: str = "",
                 tls: bool = True) -> None:
        self.host, self.name, self.members, self.options, self.token = host, name, members, list(options), token
        self.data = pathlib.Path(os.environ["ENSEMBLE_DIR"], f"agent-{name}-{host.address}")
        self.log = pathlib.Path(f"{self.data}.log")
        self.prefix: list[str] = []  # a command that runs it
        if tls and os.environ.get("ENSEMBLE_PKI"):
            self.options += ["--ca", os.environ["ENSEMBLE_PKI"] + "/admin/members.crt"]

    def command(self) -> list[str]:
        return [os.environ["SYNOD_BIN"] + "/synod-agent", "--join", ",".join(self.members), "--data", str(self.data),
                *self.options]

    def start(self, boot: str = "", until: str = "/readyz") -> None:
        """Start it, and wait until the path UNTIL responds with 200.  BOOT also applies to later starts."""
        boot_file = pathlib.Path(f"{self.data}.boot")
        if boot:
            boot_file.write_text(boot + "\n")
        with self.log.open("a") as log:
            self.process = self.host.start("unshare", "--uts", "--mount", "sh", "-ec", ON_MACHINE, "sh", self.name,
                                           str(boot_file) if boot_file.exists() else "", *self.prefix, *self.command(),
                                           stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(lambda: self.process.poll() is not None or self.request("GET", until)[0] == 200, self.log.read_text)
        assert self.process.poll() is None, self.log.read_text()

    def stop(self) -> None:
        self.process.terminate()
        assert self.process.wait(60) == 0, self.log.read_text()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def connect(self, port: int = 8500, kind: int = socket.SOCK_STREAM) -> socket.socket:
        with self.host.entered():
            connection = socket.socket(type=kind)
        connection.settimeout(120)
        connection.connect(("127.0.0.1", port))
        return connection

    def send(self, method: str, target: str, body: Any = None,
             headers: Optional[dict[str, str]] = None) -> http.client.HTTPConnection:
        """A BODY that is a dictionary is sent as JSON.  HEADERS replace the token."""
        connection = http.client.HTTPConnection("127.0.0.1", 8500, timeout=120)
        with self.host.entered(), contextlib.ExitStack() as on_failure:
            on_failure.callback(connection.close)
            connection.request(method, target, json.dumps(body) if isinstance(body, dict) else body,
                               {"X-Consul-Token": self.token} if headers is None else headers)
            on_failure.pop_all()
        return connection

    def request(self, *arguments: Any, **options: Any) -> tuple[int, bytes]:
        with contextlib.suppress(ConnectionError):
            return response_of(self.send(*arguments, **options))
        return 0, b""

    def ok(self, method: str, target: str, body: Any = None) -> Any:
        """Return the JSON response of a request that must succeed.  Retry while it is unavailable."""
        def attempt() -> Optional[bytes]:
            status, data = self.request(method, target, body)
            assert status in (200, 500, 503), (target, status, data)
            return data or b"null" if status == 200 else None
        return json.loads(wait_until(attempt, f"{method} {target} succeeds"))

    def __enter__(self) -> "Agent":
        self.start()
        return self

    def __exit__(self, error: object, *_rest: object) -> None:
        if error is None and self.process.returncode is None:
            self.stop()
