"""An HTTPS client for tests of an ensemble that was started with ENSEMBLE_SECURE=yes."""
import contextlib
import http.client
import json
import os
import socket
import ssl
import struct

from waiting import wait_until


def tls_context(user):
    """Return a TLS context with the certificate of `user`, or with none if that is None."""
    directory = os.path.join(os.environ["ENSEMBLE_PKI"], user or "admin")
    context = ssl.create_default_context(cafile=os.path.join(directory, "members.crt"))
    if user:
        context.load_cert_chain(os.path.join(directory, user + ".crt"), os.path.join(directory, user + ".key"))
    return context


def split_address(address):
    host, port = address.rsplit(":", 1)
    return host, int(port)


def format_request(method, target, body=b"", headers=()):
    lines = [f"{method} {target} HTTP/1.1", "Host: localhost", *headers]
    if body:
        lines.append(f"Content-Length: {len(body)}")
    return "\r\n".join(lines + ["", ""]).encode() + body


def exchange(connection, method, target, body=None, headers=None):
    """Return status, headers and body. A `body` that is a list or dictionary is sent as JSON."""
    connection.request(method, target, json.dumps(body) if isinstance(body, (list, dict)) else body, headers or {})
    response = connection.getresponse()
    return response.status, response.headers, response.read()


class Connection:
    """A TLS connection that can end in every way that a real one can."""

    def __init__(self, address, context, timeout=120):
        self.socket = socket.create_connection(split_address(address), timeout=timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_hostname=split_address(address)[0])
        try:
            self._retry(self.tls.do_handshake)
        except OSError:
            self.socket.close()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def _flush(self):
        if self.outgoing.pending:
            self.socket.sendall(self.outgoing.read())

    def _retry(self, operation):
        while True:
            try:
                return operation()
            except ssl.SSLWantReadError:
                self._flush()
                data = self.socket.recv(65536)
                if not data:
                    raise ConnectionResetError("the connection ended without close_notify") from None
                self.incoming.write(data)

    def send(self, data, close_notify=False):
        """Send `data`, and a close_notify alert in the same TCP segment if asked to."""
        if data:
            self.tls.write(data)
        if close_notify:
            try:
                self.tls.unwrap()
            except ssl.SSLWantReadError:
                pass
        self._flush()

    def half_close(self):
        self._flush()
        self.socket.shutdown(socket.SHUT_WR)

    def reset(self):
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.socket.close()

    def receive(self):
        """Return the next bytes, or none after close_notify. Any other end raises OSError."""
        try:
            return self._retry(lambda: self.tls.read(65536))
        except ssl.SSLZeroReturnError:
            return b""

    def receive_until(self, text):
        data = b""
        while text not in data:
            piece = self.receive()
            assert piece, (text, data)
            data += piece
        return data

    def receive_all(self):
        return b"".join(iter(self.receive, b""))


class Client:
    """Sends requests to one member as one user."""

    def __init__(self, address, user, timeout=120):
        self.address, self.context, self.timeout = address, tls_context(user), timeout

    def connect(self):
        return Connection(self.address, self.context, self.timeout)

    def keep_alive(self):
        """Return a connection for several calls of exchange()."""
        return http.client.HTTPSConnection(*split_address(self.address), timeout=self.timeout, context=self.context)

    def request(self, method, target, body=None, headers=None):
        """Make one exchange() on a new connection."""
        with contextlib.closing(self.keep_alive()) as connection:
            return exchange(connection, method, target, body, headers)

    def status(self, *arguments):
        return self.request(*arguments)[0]

    def ok(self, method, target, body=None, headers=None):
        """Return the body, parsed if it is JSON, of a request that must succeed. Retry while it is unavailable."""
        def attempt():
            result = self.request(method, target, body, headers)
            texts = b"No cluster leader", b"Member overloaded"
            is_unavailable = result[0] == 503 or (result[0] == 500 and result[2].startswith(texts))
            return None if is_unavailable else result
        status, fields, data = wait_until(attempt, f"{method} {target} is served")
        assert 200 <= status < 300, (method, target, status, data)
        return json.loads(data) if fields["Content-Type"] == "application/json" else data

    def metric(self, name):
        """Return a metric.  /metrics omits the member's own while the member is too busy to report its status."""
        def samples():
            return [line for line in self.ok("GET", "/metrics").decode().splitlines() if line.startswith(name + " ")]

        return float(wait_until(samples, f"/metrics has {name}")[0].split()[1])
