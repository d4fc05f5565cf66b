"""The local servers that health checks are aimed at."""

import http.server
import socket
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    """Responds with the status that was set for the path.  /strict also requires a method and a header."""

    def respond(self):
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        status = self.server.statuses.get(self.path, 200)
        if self.path == "/strict" and (self.command, self.headers["X-Probe"]) != ("POST", "yes"):
            status = 400
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_GET = do_POST = respond

    def log_message(self, *_):
        pass


class HttpServer(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, *_):
        pass  # a TCP check resets its connection


class Targets:
    def __init__(self):
        self._http = HttpServer(("127.0.0.1", 0), Handler)
        self.statuses = self._http.statuses = {}
        threading.Thread(target=self._http.serve_forever, daemon=True).start()
        self._closed = socket.socket()  # bound but not listening: it refuses connections, and the port stays ours
        self._closed.bind(("127.0.0.1", 0))
        self.ports = {"open": self._http.server_port, "closed": self._closed.getsockname()[1]}
