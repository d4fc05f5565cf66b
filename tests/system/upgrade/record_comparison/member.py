"""Clients of each interface of the member.  They write requests and responses to the transcript."""
import base64
import http.client
import json
import os
import re
import socket
import struct
import subprocess
import time
import urllib.parse
from typing import Any, Iterable, Optional, TextIO

import web
import wire
from records import MEMBER

Arguments = Iterable[tuple[str, Any]]

# What differs between two runs of one build.
REVISION = re.compile(r'("(?:revision|created|modified|CreateIndex|ModifyIndex|ContentHash|Generation|Ensemble)": ?)'
                      r'("[\w-]*"|\d+)')
OWNER = re.compile(r'("owner": ?)[1-9]\d*')
OWNER_AND_REVISION = re.compile(r"(?<=[a-z])  +(-|\d+)  +\d+  ")  # columns of `synod service show`
LEASE = re.compile(r'("lease"\s*:\s*")(\d{1,8})"')
UNIX_MS = re.compile(r"(?<![\d.])\d{13}(?!\d)")
TIME = re.compile(r"(?!2023)\d{4}-\d\d-\d\dT[\d:.]{12}Z")  # the generated records are from 2023


def quote(name: str) -> str:
    return urllib.parse.quote(name, safe="/:@")


def decoded(data: bytes) -> str:
    return data.decode(errors="surrogateescape")


def data_of(node: dict[str, Any]) -> bytes:
    return base64.b64decode(node["data_base64"]) if "data_base64" in node else (node.get("data") or "").encode()


class Connection:
    """HTTP/1.1 for responses with a length.  http.client would take a fifth of the test's time."""

    def __init__(self, source: str) -> None:
        self._socket = socket.create_connection((MEMBER, 7480), 120, (source, 0))
        self._stream = self._socket.makefile("rb")

    def exchange(self, method: str, target: str, body: bytes, headers: dict[str, str]) -> tuple[int, bytes]:
        self._socket.sendall(web.format_request(method, target, body, [f"{k}: {v}" for k, v in headers.items()]))
        head = b"".join(iter(lambda: self._stream.readline() or b"\r\n", b"\r\n"))
        assert head, f"the member closed the connection at {method} {target}"
        length = re.search(rb"Content-Length: (\d+)", head)
        return int(head.split()[1]), self._stream.read(int(length[1])) if length else b""

    def close(self) -> None:
        self._stream.close()
        self._socket.close()


class Member:
    def __init__(self, library: str, transcript: TextIO) -> None:
        self._transcript = transcript
        self._library = subprocess.Popen([library], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._connections: dict[str, Connection] = {}
        self._started_ms = int(time.time() * 1000)
        self._leases: dict[str, int] = {}
        self._revision = 0
        self.zookeeper = wire.Client(f"{MEMBER}:2181")
        self.round = ""

    def close(self) -> None:
        self._library.communicate()
        assert self._library.returncode == 0

    # ---- the transcript ----

    def begin(self, name: str) -> None:
        self.round = name
        self._leases.clear()
        self._revision = self.get("/v1/tree/?stat")["revision"]
        # The member closes idle connections, and some rounds do not use all of them.
        while self._connections:
            self._connections.popitem()[1].close()

    def note(self, request: str, response: str, details: str = "") -> None:
        """Revisions, times and the ids of leases become constants.  A lease stays distinct from other leases."""
        self.zookeeper.ok(wire.ping())  # on a slow machine, a round outlasts the session's timeout
        now_ms = time.time() * 1000
        response = OWNER.sub(r"\g<1>1", REVISION.sub(r"\g<1>0", TIME.sub("NOW", response)))
        response = UNIX_MS.sub(lambda ms: "1" if self._started_ms <= int(ms[0]) <= now_ms else ms[0], response)
        response = LEASE.sub(lambda id: f'{id[1]}{self._leases.setdefault(id[2], len(self._leases) + 1)}"', response)
        print(json.dumps([self.round, request, details[:2000], response]), file=self._transcript)

    def note_writes(self) -> None:
        """Note each change of a record or a check node since the last call."""
        log = self.get(f"/v1/log/?recurse&data&from={self._revision + 1}")
        self._revision = log["revision"]
        self.note("writes", "\n".join(
            f"{change['kind']} {change['path']} owned={change['owner'] != 0} {decoded(data_of(change))}"
            for change in log["changes"] if change["path"].startswith(("/services/", "/synod/checks/"))))

    # ---- requests that are not noted ----

    def exchange(self, method: str, target: str, body: Optional[bytes] = None, source: str = MEMBER,
                 headers: Optional[dict[str, str]] = None) -> tuple[int, bytes]:
        if source not in self._connections:
            self._connections[source] = Connection(source)
        return self._connections[source].exchange(method, target, body or b"", headers or {})

    def ok(self, method: str, target: str, body: Optional[bytes] = None) -> bytes:
        status, data = self.exchange(method, target, body)
        assert status < 300, (method, target, status, data)
        return data

    def get(self, target: str) -> Any:
        return json.loads(self.ok("GET", target))

    def stored(self, path: str = "/services") -> dict[str, bytes]:
        """Return the records below `path`."""
        status, data = self.exchange("GET", f"/v1/tree{path}?recurse&data")
        nodes = json.loads(data)["nodes"] if status == 200 else []
        return {node["path"]: data_of(node) for node in nodes if node["path"].count("/") == 3}

    def run(self, *words: str) -> subprocess.CompletedProcess:
        return subprocess.run([os.environ["SYNOD_BIN"] + "/synod", "--timeout", "120", *words],
                              stdin=subprocess.DEVNULL, capture_output=True)

    # ---- requests that are noted ----

    def http(self, method: str, target: str, body: Optional[bytes] = None, source: str = MEMBER,
             headers: Optional[dict[str, str]] = None) -> None:
        status, data = self.exchange(method, target, body, source, headers)
        self.note(f"{method} {target}", f"{status} {decoded(data)}", f"from {source}: {decoded(body or b'')}")

    def event(self, target: str) -> None:
        """Note the first event of a stream."""
        connection = http.client.HTTPConnection(MEMBER, 7480, 120)
        connection.request("GET", target)
        line = next((line for line in connection.getresponse() if line.startswith(b"data: ")), b"")
        connection.close()
        self.note(f"GET {target}", decoded(line))

    def call(self, function: str, arguments: Arguments = ()) -> str:
        words = [function, *(str(int(word) if isinstance(word, bool) else word) for pair in arguments for word in pair)]
        assert self._library.stdin and self._library.stdout
        self._library.stdin.write("\0".join([*words, "", ""]).encode(errors="surrogateescape"))
        self._library.stdin.flush()
        response = b""
        while not response.endswith(b"\0"):
            part = os.read(self._library.stdout.fileno(), 1 << 16)
            assert part, f"the library's driver has ended during {words}"
            response += part
        self.note(f"library {function}", decoded(response[:-1]), repr(words[1:]))
        return decoded(response[:-1])

    def command(self, *words: str) -> None:
        result = self.run(*words)
        output = decoded(result.stdout)
        if words[:2] == ("service", "show") and "--json" not in words:
            output = OWNER_AND_REVISION.sub(lambda row: "  -  0  " if row[1] == "-" else "  1  0  ", output)
            output = re.sub(r"  +", "  ", output)
        self.note("synod " + " ".join(words), f"{output}{decoded(result.stderr)}exit code {result.returncode}")

    def dns(self, name: str, kind: int) -> None:
        labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b".")) + b"\0"
        query = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack(">2H", kind, 1)
        with socket.create_connection((MEMBER, 8600), 120) as connection, connection.makefile("rb") as stream:
            connection.sendall(struct.pack(">H", len(query)) + query)
            message = stream.read(struct.unpack(">H", stream.read(2))[0])
        self.note(f"dns {name} {kind}", "\n".join([f"rcode {message[3] & 15}", *dns_records(message, len(query))]))


def dns_name(message: bytes, at: int) -> tuple[str, int]:
    """Return the name at `at`, and the offset behind it."""
    size = message[at]
    if size >= 0xc0:
        return dns_name(message, (size & 0x3f) << 8 | message[at + 1])[0], at + 2
    if size == 0:
        return "", at + 1
    rest, end = dns_name(message, at + 1 + size)
    return f"{decoded(message[at + 1:at + 1 + size])}.{rest}", end


def dns_records(message: bytes, at: int) -> list[str]:
    """Return the records of a response, sorted because their order is random."""
    records = []
    while at < len(message):
        name, at = dns_name(message, at)
        kind, _, ttl, size = struct.unpack_from(">HHIH", message, at)
        at += 10
        if kind in (5, 12, 33):  # CNAME, PTR and SRV end with a name
            prefix = 6 if kind == 33 else 0
            records.append(f"{name} {kind} {ttl} {message[at:at + prefix].hex()} {dns_name(message, at + prefix)[0]}")
        elif kind != 6:  # SOA has a serial number
            records.append(f"{name} {kind} {ttl} {message[at:at + size]!r}")
        at += size
    return sorted(records)
