"""What the tests of real Consul client programs share: the server under test, processes and waiting."""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

from hosts import Host
from waiting import wait_until

TIMEOUT_S = 180
PROXY_CONFIGURATION = pathlib.Path(__file__).resolve().parents[2] / "etc/haproxy/consul.cfg"
processes = []


def until(what, condition, timeout_s=TIMEOUT_S):
    """Return the first true result of CONDITION.  A server that is not up yet counts as false."""
    begun = time.monotonic()
    result = None

    def attempt():
        nonlocal result
        try:
            return (result := condition())
        except (OSError, subprocess.CalledProcessError) as error:
            result = error
    wait_until(attempt, lambda: f"{what}; last result: {result!r}", timeout_s, pause_s=0.3)
    print(f"ok {what} ({time.monotonic() - begun:.1f} s)", flush=True)
    return result


def run(*command, env=None):
    """Run COMMAND to its end and return its output."""
    done = subprocess.run(command, env={**os.environ, **(env or {})}, stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=TIMEOUT_S)
    with open("commands.log", "a") as log:
        log.write(f"$ {' '.join(command)[:200]}\n{done.stderr}")
    done.check_returncode()
    return done.stdout.strip()


def start(name, *command, env=None, user=None):
    """Start COMMAND in the background, with its output in NAME.log."""
    with open(f"{name}.log", "a") as log:
        process = subprocess.Popen(command, env={**os.environ, **(env or {})}, stdin=subprocess.DEVNULL, stdout=log,
                                   stderr=log, user=user)
    processes.append(process)
    return process


def write(name, text):
    pathlib.Path(name).write_text(text)


def read(name):
    return pathlib.Path(name).read_text(errors="replace")


def fetch(url, method="GET", body=None, headers=None, context=None, timeout_s=20):
    """Return the status and the body of a response."""
    request = urllib.request.Request(url, body, headers or {}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=timeout_s, context=context) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def start_development_consul() -> None:
    start("consul", "consul", "agent", "-dev", "-bind", "127.0.0.1", "-log-level", "info",
          "-hcl", "disable_update_check = true")


class Server:
    """Consul's API, served by the members of an ensemble or by Consul."""

    def __init__(self, addresses, ca, permissions, start_consul):
        self.is_consul = not addresses
        self.addresses = addresses or ["127.0.0.1:8500"] * 3
        self.scheme = "https" if ca else "http"
        self.ca = shutil.copy(ca, os.getcwd()) if ca else ""
        self.context = ssl.create_default_context(cafile=ca) if ca else None
        self.token = self.own_token = ""
        self.member_pid = 0
        if ca:
            os.chmod(self.ca, 0o644)
            self.token = self.create_user("program", permissions)
            self.own_token = self.create_user("test", {"/": "all"})
        if self.is_consul:
            start_consul()
        until("the server has a leader", lambda: self.request("GET", "status/leader"))

    def start_proxy(self, member_pid: int) -> None:
        text = read(PROXY_CONFIGURATION).replace("/etc/haproxy/synod-members.crt", self.ca)
        for number, address in enumerate(self.addresses, 1):
            text = text.replace(f"10.0.0.{number}:7480", address)
        write("haproxy.cfg", text)
        # Programs need it while they stop.  It ends with the process namespace.
        processes.remove(start("haproxy", "haproxy", "-db", "-n", "400", "-f", "haproxy.cfg"))
        self.addresses, self.scheme, self.ca, self.member_pid = ["127.0.0.1:8500"] * 3, "http", "", member_pid
        until("the proxy forwards", lambda: self.request("GET", "status/leader"))

    def lose_member(self, lock: str) -> None:
        """Behind the proxy, kill a member.  The key LOCK must keep its holder for longer than a session lasts."""
        if self.member_pid:
            holder = self.request("GET", "kv/" + lock)[0]["Session"]
            timer = self.request("PUT", "session/create", {"TTL": "18s"})["ID"]
            os.kill(self.member_pid, signal.SIGKILL)
            until("a session without renewals has ended", lambda: self.request("GET", "session/info/" + timer) == [])
            assert self.request("GET", "kv/" + lock)[0].get("Session") == holder

    @staticmethod
    def create_user(name, permissions):
        subprocess.run(["synod", "-q", "user", "add", name], input=os.urandom(12).hex(), text=True, check=True)
        for path, granted in permissions.items():
            run("synod", "access", "grant", name, granted, path)
        return run("synod", "user", "token", name)

    def request(self, method, path, body=None):
        """Send a request as the test's own user to the last member, and return the decoded response."""
        if isinstance(body, dict):
            body = json.dumps(body)
        status, text = fetch(f"{self.scheme}://{self.addresses[-1]}/v1/{path}", method, body and body.encode(),
                             {"X-Consul-Token": self.own_token} if self.own_token else {}, self.context)
        if status != 200:
            raise OSError(f"{method} {path}: {status} {text!r}")
        return json.loads(text) if text else None

    def passing_ports(self, service, tag=None):
        entries = self.request("GET", f"health/service/{service}?passing" + (f"&tag={tag}" if tag else ""))
        return sorted(entry["Service"]["Port"] for entry in entries)


def stop_processes():
    for process in processes:
        process.terminate()
    for process in processes:
        try:
            process.wait(15)
        except subprocess.TimeoutExpired:
            process.kill()


@contextlib.contextmanager
def scratch_directory():
    """Work in a temporary directory.  Afterwards stop all processes, and show their logs after a failure."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        os.chmod(directory, 0o755)  # some programs run as another user
        os.chdir(directory)
        os.environ.update(HOME=directory, CHECKPOINT_DISABLE="1")
        try:
            yield
        except BaseException:
            for log in sorted(pathlib.Path().glob("*.log")):
                lines = [line[:400] for line in read(log).splitlines() if not line.startswith("\tat ")][-25:]
                print(f"--- the end of {log}", *lines, sep="\n", flush=True)
            raise
        finally:
            stop_processes()


def main(test, version_command, permissions, has_own_host=False, start_consul=start_development_consul):
    """Call TEST with a Server, in a temporary directory.  PERMISSIONS are those of the program's token.

    With HAS_OWN_HOST, the program and its proxy run on another host than the members.
    START_CONSUL starts the control, which must serve 127.0.0.1:8500.
    """
    parser = argparse.ArgumentParser()
    parser.add_argument("--members", nargs="+")
    parser.add_argument("--ca")
    parser.add_argument("--proxied", type=int, metavar="PID_OF_A_MEMBER")
    arguments = parser.parse_args()
    with scratch_directory(), contextlib.ExitStack() as stack:
        if arguments.proxied and has_own_host:
            stack.enter_context(stack.enter_context(Host(11)).entered())
            stack.callback(stop_processes)
        print("version:", run(*version_command).splitlines()[0], flush=True)
        server = Server(arguments.members, arguments.ca, permissions, start_consul)
        if arguments.proxied:
            server.start_proxy(arguments.proxied)
        test(server)
