"""Counts the sequential round trips of a program, without a clock."""
import contextlib
import glob
import re
import select
import socket
import subprocess
import tempfile
from typing import NamedTuple

_HELLO, _REQUEST, _RESPONSE = 1, 10, 11
_HEADER_SIZE = 16


class Outcome(NamedTuple):
    code: int
    output: str
    errors: str
    round_trips: int
    response_bytes: int


class _Link:
    """One direction of a connection without TLS."""

    def __init__(self, source, target):
        self.source, self.target = source, target
        self.data, self.parsed, self.is_open = b"", 0, True
        self.count = 0  # greetings, requests and responses
        source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def receive(self):
        more = b""
        with contextlib.suppress(OSError):
            more = self.source.recv(1 << 22)
        self.data, self.is_open = self.data + more, bool(more)
        while len(header := self.data[self.parsed:self.parsed + _HEADER_SIZE]) == _HEADER_SIZE:
            end = self.parsed + _HEADER_SIZE + int.from_bytes(header[:4], "big")
            if end > len(self.data):
                break
            self.parsed, self.count = end, self.count + (header[7] in (_HELLO, _REQUEST, _RESPONSE))

    def forward(self):
        """Pass on the complete frames, and return their size."""
        frames, self.data, self.parsed = self.data[:self.parsed], self.data[self.parsed:], 0
        with contextlib.suppress(OSError):
            self.target.sendall(frames)
            if not self.is_open:
                self.target.shutdown(socket.SHUT_WR)
        return len(frames)


def _receive(links, seconds):
    """Return whether anything has arrived."""
    ready = select.select([link.source for link in links if link.is_open], [], [], seconds)[0]
    for link in links:
        if link.source in ready:
            link.receive()
    return bool(ready)


def _activity(pid):
    """Return the state and the context switches of each thread."""
    found = []
    for path in glob.glob(f"/proc/{pid}/task/*/status"):
        with contextlib.suppress(OSError), open(path) as status:
            found += re.findall(r"^(?:State|\w*ctxt_switches):\s*(\w+)", status.read(), re.M)
    return found


def _is_idle(pid):
    before = _activity(pid)
    return not {"R", "D"} & set(before) and before == _activity(pid)


def run_in_lockstep(words_for, member_address, cuts=lambda: False):
    """Run the program `words_for(address)` behind a relay.

    The relay passes requests on when the program is idle, and responses when all have arrived.  If `cuts()` is true
    then, it passes nothing more.
    """
    host, _, port = member_address.rpartition(":")
    with contextlib.ExitStack() as stack:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        files = [stack.enter_context(tempfile.TemporaryFile("w+")) for _ in range(2)]
        words = words_for(f"127.0.0.1:{listener.getsockname()[1]}")
        process = subprocess.Popen(words, stdout=files[0], stderr=files[1])
        stack.callback(process.kill)
        requests, responses, counted, round_trips, response_bytes = [], [], 0, 0, 0
        while process.poll() is None:
            if select.select([listener], [], [], 0.002)[0]:
                near = stack.enter_context(listener.accept()[0])
                far = stack.enter_context(socket.create_connection((host, int(port))))
                requests.append(_Link(near, far))
                responses.append(_Link(far, near))
            is_idle = _is_idle(process.pid)
            if _receive(requests, 0) or not is_idle:
                continue
            sent = sum(link.count for link in requests)
            counted, round_trips = sent, round_trips + (sent > counted)
            for link in requests:
                link.forward()
            while _receive(responses, 0) or (process.poll() is None and any(
                    back.is_open and back.count < forth.count for forth, back in zip(requests, responses))):
                _receive(responses, 0.002)
            if cuts():
                break
            response_bytes += sum(link.forward() for link in responses)
        process.wait()
        output, errors = ((file.seek(0), file.read())[1] for file in files)
        return Outcome(process.returncode, output, errors, round_trips, response_bytes)
