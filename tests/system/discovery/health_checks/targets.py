"""The servers that tests/system/discovery/health_checks.sh aims its checks at.

    8080, 8083  HTTP; 8443  HTTPS; 8081  accepts and never responds; 53  a name server that never responds
    9090  gRPC; 9443  gRPC over TLS (only with the module grpc)

/status/NAME responds with the status that /set/NAME/STATUS has set, at first 200.  /seen returns, for each path, how
often each address has requested it, and the latest request.  /raw/NAME/ENDING sends RAW[NAME], and then closes,
resets or stalls the connection.
"""
import concurrent.futures
import http.server
import json
import socket
import socketserver
import ssl
import struct
import sys
import threading
import urllib.parse

try:
    import grpc
except ImportError:
    grpc = None

RAW = {
    "trailer": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\nDigest: 1\r\n\r\n",
    "short": b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nx",
    "unsized": b"HTTP/1.1 200 OK\r\n\r\nx",
    "interim": b"HTTP/1.1 103 Early Hints\r\n\r\n",
    "failure": b"HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 503 Busy\r\nContent-Length: 9\r\n\r\n",
    "redirect": b"HTTP/1.1 302 Found\r\nlocation:  ../../status/x \r\nContent-Length: 9\r\n\r\n",
}

statuses = {}
seen = {}
lock = threading.Lock()


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *arguments):
        pass

    def respond(self, status, body=b"", location=None):
        self.send_response(status)
        if location:
            self.send_header("Location", location)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def send_raw(self, name: str, ending: str) -> None:
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.wfile.write(RAW[name])
        if ending == "stall":
            self.rfile.read()
        elif ending == "reset":
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            self.connection.close()

    def record(self, path):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        is_tls = isinstance(self.connection, ssl.SSLSocket)
        with lock:
            entry = seen.setdefault(path, {"from": {}})
            entry["from"][self.client_address[0]] = entry["from"].get(self.client_address[0], 0) + 1
            entry.update(method=self.command, headers=self.headers.items(), body=body,
                         certificate=self.connection.getpeercert() if is_tls else None)

    def do_GET(self):
        url = urllib.parse.urlsplit(self.path)
        parts = url.path.split("/")[1:]
        if parts[0] == "seen":
            with lock:
                text = json.dumps(seen)
            return self.respond(200, text.encode())
        if parts[0] == "set":
            statuses[parts[1]] = int(parts[2])
            return self.respond(200)
        self.record(url.path)
        if parts[0] == "raw":
            return self.send_raw(parts[1], parts[2])
        if parts[0] == "redirect":
            return self.respond(int(parts[1]), location=url.query or url.path)
        if parts[0] == "code":
            return self.respond(int(parts[1]), b"private\x1b\xff\0" + b"x" * 100000)
        return self.respond(statuses.get(parts[1], 200), b"private")

    do_HEAD = do_POST = do_PUT = do_GET


class Server(socketserver.ThreadingTCPServer):
    request_queue_size = 256
    daemon_threads = True

    def handle_error(self, request, client_address):
        pass


def check_grpc_health(request, context):
    service = request[2:].decode()
    if service not in ("", "up", "down"):
        context.abort(grpc.StatusCode.NOT_FOUND, "unknown service")
    return b"\x08\x02" if service == "down" else b"\x08\x01"


def start_grpc(certificate, key):
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2))
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler(
        "grpc.health.v1.Health", {"Check": grpc.unary_unary_rpc_method_handler(check_grpc_health)})])
    with open(key, "rb") as key_file, open(certificate, "rb") as certificate_file:
        credentials = grpc.ssl_server_credentials([(key_file.read(), certificate_file.read())])
    server.add_insecure_port("0.0.0.0:9090")
    server.add_secure_port("0.0.0.0:9443", credentials)
    server.start()
    return server


def main(certificate, key, ca):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    context.load_verify_locations(ca)
    context.verify_mode = ssl.CERT_OPTIONAL
    secure = Server(("", 8443), Handler)
    secure.socket = context.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=secure.serve_forever, daemon=True).start()
    threading.Thread(target=Server(("", 8083), Handler).serve_forever, daemon=True).start()
    grpc_server = start_grpc(certificate, key) if grpc else None
    with socket.create_server(("", 8081), backlog=1024), socket.socket(type=socket.SOCK_DGRAM) as names:
        names.bind(("", 53))
        Server(("", 8080), Handler).serve_forever()
    del grpc_server


main(*sys.argv[1:])
