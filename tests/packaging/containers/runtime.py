"""Runs the image as a container engine would: as PID 1, without privileges, on a read-only root."""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import tempfile

from network import GATEWAY
from support import SOURCE, until


class Image:
    """The output of `make image-root`, with the settings of the Dockerfile's last stage."""

    def __init__(self, directory):
        stage = (SOURCE / "etc/container/Dockerfile").read_text().rpartition("\nFROM ")[2]
        settings = dict(re.findall(r"^([A-Z]+) (.*)", stage, re.M))
        self.user = settings["USER"]
        self.command = json.loads(settings["CMD"])
        self.environment = dict(word.split("=") for word in settings["ENV"].split())
        self.volume = settings["VOLUME"]
        self._volume_owner = re.search(rf"--chown=(\d+):(\d+) \S+ {self.volume}/", stage).groups()
        self.directory = directory
        self.root = shutil.copytree(pathlib.Path(os.environ["SYNOD_BIN"], "image-root"), directory / "root", True)
        self.containers = []

    def create_volume(self):
        path = pathlib.Path(tempfile.mkdtemp(dir=self.directory))
        os.chown(path, *map(int, self._volume_owner))
        return path


class Container:
    """`mounts` has triples of a source, a target, and whether the mount is read-only."""

    def __init__(self, image, name, address, command, mounts):
        self.name, self.address = name, address
        directory = pathlib.Path(tempfile.mkdtemp(dir=image.directory))
        self._log = directory / "log"
        self._root = shutil.copytree(image.root, directory / "root", True, copy_function=os.link)
        (self._root / "etc/resolv.conf").write_text(f"nameserver {GATEWAY}\n")
        (self._root / "etc/hosts").write_text(f"127.0.0.1 localhost\n::1 localhost\n{address} {name}\n")
        variables = [f"{key}={value}" for key, value in image.environment.items()]
        self._enter = ["setpriv", "--no-new-privs", "env", "-i", *variables, shutil.which("chroot"),
                       f"--userspec={image.user}", "--groups=", str(self._root)]
        steps = [*self._mount_steps(mounts), ["hostname", name], ["exec", *self._enter, *command]]
        with self._log.open("w") as log:
            self._process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{address}", "unshare", "--mount", "--uts", "--pid", "--fork",
                 "sh", "-ec", "\n".join(shlex.join(map(str, step)) for step in steps)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        image.containers.append(self)
        self._pid = None
        until(lambda: self.status() is not None or self._has_started())

    def _mount_steps(self, mounts):
        root = self._root
        yield ["mkdir", "-p", root / "dev", root / "proc", *(f"{root}{target}" for _, target, _ in mounts)]
        yield ["cp", "-a", "/dev/null", "/dev/random", "/dev/urandom", root / "dev"]
        yield ["mount", "--bind", "-o", "ro", root, root]
        yield ["mount", "-t", "proc", "proc", root / "proc"]
        for source, target, is_read_only in mounts:
            yield ["mount", "--bind", "-o", "ro" if is_read_only else "rw", source, f"{root}{target}"]

    def _has_started(self):
        with contextlib.suppress(OSError, subprocess.CalledProcessError):
            self._pid = int(subprocess.check_output(["pgrep", "-P", str(self._process.pid)]))
            return os.path.samefile(f"/proc/{self._pid}/root", self._root)

    def exec_prefix(self):
        """Return the words that run the command after them in this container."""
        return ["nsenter", f"--target={self._pid}", "--mount", "--uts", "--pid", "--net", *self._enter]

    def status(self):
        return self._process.poll()

    def send_signal(self, number):
        if self.status() is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._pid, number)

    def stop(self):
        self.send_signal(signal.SIGTERM)
        try:
            return self._process.wait(60)
        except subprocess.TimeoutExpired:
            self.send_signal(signal.SIGKILL)
            return self._process.wait()

    def log(self):
        return self._log.read_text(errors="replace")
