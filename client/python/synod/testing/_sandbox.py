"""Ports, processes and a directory that do not outlive this process, even if it is killed.

A lifeline is a pipe whose write end only this process holds.  A shell reads the other end, and cleans up when the
kernel closes the pipe.  The shells run in sessions of their own, so a signal for the test's process group misses them.
"""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import tempfile
import threading

from ._programs import clean_environment

HOST = "127.0.0.1"

# The subshell kills its own process group, so it cannot hit a process id that has been reused.
_RUN = 'exec 3<&0; (read -r line <&3; kill -KILL 0) & exec "$@" </dev/null 3<&-'
_REMOVE = 'read -r line; command -p rm -rf -- "$1"'

_lock = threading.RLock()
_lifelines: set[_Lifeline] = set()


class _Lifeline:
    """The write end of a lifeline, and the shell that reads it."""

    def __init__(self, script: str, arguments: list[str], output: int, inherited: tuple[int, ...] = ()) -> None:
        with _lock:
            read_end, self.descriptor = os.pipe()
            _lifelines.add(self)
        try:
            self.process = subprocess.Popen(
                ["/bin/sh", "-c", script, "synod.testing", *arguments], stdin=read_end, stdout=output, stderr=output,
                pass_fds=inherited, env=clean_environment(), start_new_session=True)
        except BaseException:
            self.close()
            raise
        finally:
            os.close(read_end)

    def close(self) -> None:
        with _lock:
            if self in _lifelines:
                _lifelines.remove(self)
                os.close(self.descriptor)


def _close_inherited_lifelines() -> None:
    """Keep a forked child from extending the life of its parent's members."""
    for lifeline in list(_lifelines):
        lifeline.close()
    _lock.release()


os.register_at_fork(before=_lock.acquire, after_in_parent=_lock.release, after_in_child=_close_inherited_lifelines)


class Sandbox:
    """The resources of one ensemble."""

    def __init__(self) -> None:
        self._owner = os.getpid()
        self._ports: list[socket.socket] = []
        self._programs: list[_Lifeline] = []
        self.directory = os.path.abspath(tempfile.mkdtemp(prefix="synod-test-"))
        try:
            self._remover = _Lifeline(_REMOVE, [self.directory], subprocess.DEVNULL)
        except BaseException:
            os.rmdir(self.directory)
            raise

    def reserve_address(self) -> str:
        """Return a free HOST:PORT, and keep the kernel from giving it to another socket until close().

        The socket is bound but does not listen.  With SO_REUSEADDR on both, a member can listen on the same port."""
        holder = socket.socket()
        self._ports.append(holder)
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind((HOST, 0))
        return f"{HOST}:{holder.getsockname()[1]}"

    def spawn(self, command: list[str], log_file: str) -> subprocess.Popen[bytes]:
        """Start COMMAND with its output appended to LOG_FILE."""
        self._release_exited()
        with open(log_file, "ab") as log:
            # The program inherits the remover's lifeline, so the directory is removed only after its exit.
            self._programs.append(_Lifeline(_RUN, command, log.fileno(), (self._remover.descriptor,)))
        return self._programs[-1].process

    def kill_all(self) -> None:
        """Kill the programs and wait for their exit."""
        if self._owner != os.getpid():
            return
        for program in self._programs:
            program.process.kill()
        for program in self._programs:
            program.process.wait()
        self._release_exited()

    def close(self) -> None:
        """Kill the programs, free the ports and remove the directory.  A forked child only closes its sockets."""
        self.kill_all()
        while self._ports:
            self._ports.pop().close()
        if self._owner == os.getpid():
            shutil.rmtree(self.directory, ignore_errors=True)
            self._remover.process.kill()
            self._remover.process.wait()
            self._remover.close()

    def _release_exited(self) -> None:
        for program in list(self._programs):
            if program.process.poll() is not None:
                program.close()
                self._programs.remove(program)
