"""One synodd process of a test ensemble."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
from typing import TYPE_CHECKING, Any

from ._programs import EnsembleError
from ._sandbox import Sandbox

if TYPE_CHECKING:
    from .. import Client
    from .ensemble import Ensemble


class Member:
    """A member of an Ensemble.  Its addresses and its data stay the same across restarts.

    name       "a", "b", ...
    endpoint   HOST:PORT for clients
    gateways   HOST:PORT of each gateway that the ensemble enables, by "http", "dns" and "zookeeper"
    is_learner True if it was added without a vote
    settings   the settings of its next start, as in synod.conf(5)
    """

    def __init__(self, ensemble: Ensemble, sandbox: Sandbox, name: str, gateways: tuple[str, ...],
                 is_learner: bool) -> None:
        self.name = name
        self.endpoint = sandbox.reserve_address()
        self.gateways = {gateway: sandbox.reserve_address() for gateway in gateways}
        self.is_learner = is_learner
        self.settings: dict[str, str | int | bool] = {
            "name": name, "data": os.path.join(sandbox.directory, name), "clients": self.endpoint, "http": "off",
            **self.gateways}
        self._peer_address = sandbox.reserve_address()
        self._ensemble = ensemble
        self._sandbox = sandbox
        self._log_file = os.path.join(sandbox.directory, name + ".log")
        self._final_log: str | None = None
        self._process: subprocess.Popen[bytes] | None = None  # None if it was stopped on purpose
        self._is_paused = False

    def __repr__(self) -> str:
        state = "paused" if self.is_paused else "running" if self.is_running else "stopped"
        return f"<Member {self.name} at {self.endpoint}, {state}>"

    @property
    def pid(self) -> int | None:
        """The process id, or None if the member is not running."""
        return self._process.pid if self._process is not None and self._process.poll() is None else None

    @property
    def is_running(self) -> bool:
        """True if the process exists, even if it is paused."""
        return self.pid is not None

    @property
    def is_paused(self) -> bool:
        """True between pause() and resume()."""
        return self._is_paused and self.is_running

    def client(self, **options: Any) -> Client:
        """Open a client that connects to this member, and may move to another later.  See Ensemble.client()."""
        return self._ensemble.client(endpoints=self.endpoint, **options)

    def log(self) -> str:
        """Return the log of all runs of this member.  It is also available after the ensemble is closed."""
        if self._final_log is not None:
            return self._final_log
        try:
            with open(self._log_file, encoding="utf-8", errors="replace") as file:
                return file.read()
        except FileNotFoundError:
            return ""

    def kill(self) -> None:
        """End the process at once, as a crash does, and wait for its exit.  Does nothing if it is not running."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None

    def stop(self) -> None:
        """Shut the member down cleanly and wait for its exit.  Does nothing if it is not running."""
        process = self._process
        if process is None or not self.is_running:
            self._process = None
            return
        process.terminate()
        self.resume()
        try:
            status = process.wait(self._ensemble.timeout)
        except subprocess.TimeoutExpired:
            raise self._ensemble._error(f"member {self.name} did not stop within {self._ensemble.timeout} s") from None
        finally:
            self.kill()
        if status != 0:
            raise self._ensemble._error(f"member {self.name} stopped with exit status {status}")

    def pause(self) -> None:
        """Freeze the process until resume().  Its connections stay open but get no response."""
        pid = self.pid
        if pid is None:
            raise EnsembleError(f"cannot pause member {self.name}: it is not running")
        os.kill(pid, signal.SIGSTOP)
        self._is_paused = True
        os.waitid(os.P_PID, pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def resume(self) -> None:
        """Let a paused process continue.  Does nothing if it is not paused."""
        if self._process is not None:
            self._process.send_signal(signal.SIGCONT)
        self._is_paused = False

    def start(self) -> None:
        """Start a stopped member, and wait until it listens.  Does nothing if it is running.

        If a majority of the voters is then running, also wait as Ensemble.wait_ready() does."""
        if self.is_running:
            return
        self._spawn()
        self._ensemble._wait(f"member {self.name} to listen", self._listens)
        if self._ensemble._has_majority():
            self._ensemble.wait_ready()

    def restart(self) -> None:
        """Kill the member if it is running, then start() it."""
        self.kill()
        self.start()

    def _spawn(self) -> None:
        self._ensemble._require_open()
        command = [self._ensemble.synodd]
        for name, value in self.settings.items():
            text = ("on" if value else "off") if isinstance(value, bool) else str(value)
            command += ["--" + name.replace("_", "-"), text]
        self._is_paused = False
        self._process = self._sandbox.spawn(command, self._log_file)

    def _is_active(self) -> bool:
        return self.is_running and not self._is_paused

    def _unexpected_exit(self) -> int | None:
        """Return the exit status if the process has ended without kill() or stop()."""
        return None if self._process is None else self._process.poll()

    def _listens(self) -> bool:
        for address in (self.endpoint, *self.gateways.values()):
            host, _, port = address.rpartition(":")
            with socket.socket() as probe:
                probe.settimeout(1)
                if probe.connect_ex((host, int(port))) != 0:
                    return False
        return True

    def _keep_log(self) -> None:
        self._final_log = self.log()
