"""What synodd sends to a service manager, seen from a socket of the test's own.  Usage: notify.py SYNODD DIRECTORY"""
import contextlib
import ctypes
import os
import signal
import socket
import subprocess
import sys
import time

SYNODD, DIRECTORY = sys.argv[1:]
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000
libc = ctypes.CDLL(None, use_errno=True)
libc.ptrace.argtypes = [ctypes.c_long] * 4


class Service:
    def __init__(self, name, address, *arguments, **environment):
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(address.replace("@", "\0", 1) if address[0] == "@" else address)
        self.seen = []
        self.process = subprocess.Popen(
            [SYNODD, "--data", f"{DIRECTORY}/{name}", "--clients", "127.0.0.1:0", "--http", "off", *arguments],
            env={**os.environ, "NOTIFY_SOCKET": address, "WATCHDOG_USEC": "400000", **environment})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.socket.close()

    def receive(self, seconds):
        """Yield the fields of the messages that arrive within SECONDS."""
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            self.socket.settimeout(left)
            with contextlib.suppress(TimeoutError):
                fields = self.socket.recv(4096).decode().split("\n")
                self.seen += fields
                yield fields

    def expect(self, prefix):
        for fields in self.receive(60):
            if any(field.startswith(prefix) for field in fields):
                return fields
        raise AssertionError(f"no {prefix} in {self.seen}")

    def falls_silent(self):
        return any(not list(self.receive(0.6)) for _ in range(10))

    @contextlib.contextmanager
    def frozen(self):
        """Stop every thread except the one that sends the messages."""
        tasks = f"/proc/{self.process.pid}/task"
        stopped = []
        try:
            for thread in map(int, os.listdir(tasks)):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"{tasks}/{thread}/comm") as name:
                    if name.read() != "notify\n" and libc.ptrace(PTRACE_SEIZE, thread, 0, 0) == 0:
                        stopped.append(thread)
                        libc.ptrace(PTRACE_INTERRUPT, thread, 0, 0)
                        os.waitpid(thread, WAIT_FOR_THREADS)
            if not stopped:
                print("skipped: ptrace is not permitted")
                sys.exit(77)
            yield
        finally:
            for thread in stopped:
                libc.ptrace(PTRACE_DETACH, thread, 0, 0)


def unused_port():
    """Return a socket that refuses connections, and its address."""
    holder = socket.socket()
    holder.bind(("127.0.0.1", 0))
    return holder, f"127.0.0.1:{holder.getsockname()[1]}"


def member_reports_its_life_cycle():
    with Service("alone", f"{DIRECTORY}/socket", "--listen", "127.0.0.1:0") as service:
        if "STATUS=Serving as leader" not in service.expect("READY=1"):
            service.expect("STATUS=Serving as leader")
        assert "WATCHDOG=1" not in service.seen[:service.seen.index("READY=1")]
        service.expect("WATCHDOG=1")
        with service.frozen():
            assert service.falls_silent(), "the watchdog is fed although the member hangs"
        service.expect("WATCHDOG=1")
        service.process.send_signal(signal.SIGHUP)
        assert service.expect("RELOADING=1")[1].startswith("MONOTONIC_USEC=")
        service.expect("READY=1")
        service.process.terminate()
        service.expect("STOPPING=1")
        assert service.process.wait() == 0


def member_without_quorum_is_ready_and_alive():
    ports = [unused_port() for _ in "abc"]
    peers = ",".join(f"{name}={address}" for name, (_, address) in zip("abc", ports))
    with Service("first", f"@{DIRECTORY}", "--name", "a", "--peers", peers, "--listen", "127.0.0.1:0") as service:
        assert service.expect("READY=1")[1].startswith("STATUS=Not serving: ")
        for _ in range(5):
            service.expect("WATCHDOG=1")


def start_timeout_is_extended_only_during_progress():
    holder, address = unused_port()
    with holder, Service("joining", f"@{DIRECTORY}", "--name", "d", "--join", address, "--token", "0" * 32) as service:
        for _ in range(3):
            service.expect("EXTEND_TIMEOUT_USEC=")
        with service.frozen():
            assert service.falls_silent(), "the start timeout is extended although the start hangs"
        service.expect("EXTEND_TIMEOUT_USEC=")
        assert "READY=1" not in service.seen


def stop_during_a_long_start_ends_the_extensions():
    os.mkdir(f"{DIRECTORY}/slow")
    os.mkfifo(f"{DIRECTORY}/slow/promise.a")
    with Service("slow", f"@{DIRECTORY}", SYNODD_START_MARKER=f"{DIRECTORY}/marker") as service:
        def is_extended_after_progress():
            assert service.falls_silent()
            with service.frozen():  # interrupts the main thread's open(), which takes CPU time
                pass
            return bool(list(service.receive(0.6)))

        service.expect("STATUS=Opening")
        assert any(is_extended_after_progress() for _ in range(5))
        service.process.terminate()
        assert not is_extended_after_progress()
        assert service.process.poll() is None


def failed_start_leaves_its_reason_as_one_field():
    open(f"{DIRECTORY}/file", "w").close()
    with Service("file/x\nREADY=1\n", f"@{DIRECTORY}", "--listen", "127.0.0.1:0") as service:
        assert len(service.expect(f"STATUS={DIRECTORY}/file/x")) == 1
        assert service.process.wait() == 1
        assert "READY=1" not in service.seen


def watchdog_of_another_process_is_not_fed():
    with Service("alone", f"@{DIRECTORY}", "--listen", "127.0.0.1:0", WATCHDOG_PID="1") as service:
        service.expect("READY=1")
        assert service.falls_silent() and "WATCHDOG=1" not in service.seen


member_reports_its_life_cycle()
member_without_quorum_is_ready_and_alive()
start_timeout_is_extended_only_during_progress()
stop_during_a_long_start_ends_the_extensions()
failed_start_leaves_its_reason_as_one_field()
watchdog_of_another_process_is_not_fed()
