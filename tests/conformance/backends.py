"""HTTP servers that stand for the instances of a service."""

from __future__ import annotations

import contextlib
import http.server
import ssl
import subprocess
import threading
from pathlib import Path

from hosts import ENSEMBLE_HOST


class _Handler(http.server.BaseHTTPRequestHandler):
    server: Backend

    def handle(self) -> None:
        with contextlib.suppress(OSError):
            super().handle()

    def do_GET(self) -> None:
        self.server.requests += 1
        if self.server.fault == "hangs":
            self.rfile.read()  # until the client gives up
        elif self.server.fault != "closes" and self.server.name not in self.path.partition("?closes=")[2].split(","):
            body = f"{self.server.name} {self.headers['Host']} {self.path}".encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Backend(http.server.ThreadingHTTPServer):
    """Responds with "NAME HOST PATH", unless `fault` is "hangs" or "closes", or the query "closes=A,B" names it.
    A `with` block runs it."""

    def __init__(self, name: str, certificate: Path | None = None) -> None:
        super().__init__((ENSEMBLE_HOST, 0), _Handler)
        self.name, self.fault, self.requests = name, "", 0
        self.server_names: list[str | None] = []  # from the TLS handshakes
        if certificate is not None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
            context.sni_callback = lambda _socket, name, _context: self.server_names.append(name)
            self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)

    def __enter__(self) -> Backend:
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()


def issue_certificate(path: Path, names: str = "", authority: Path | None = None) -> Path:
    """Write a key and a certificate for NAMES, such as "DNS:web", to one file.  Without AUTHORITY it is a CA's."""
    command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
               "-keyout", "-", "-subj", f"/CN={path.stem}"]
    if authority is not None:
        command += ["-CA", str(authority), "-addext", f"subjectAltName={names}", "-addext", "basicConstraints=CA:FALSE"]
    path.write_bytes(subprocess.run(command, capture_output=True, check=True).stdout)
    return path
