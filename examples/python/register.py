"""Registration: a web server that is registered while its health check passes.

    python3 register.py 8080

It stops at Ctrl-C.
"""

import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import synod


class Hello(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"hello\n")


def main(port: int) -> None:
    with ThreadingHTTPServer(("127.0.0.1", port), Hello) as server, synod.Client() as client:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        check = synod.LocalCheck("tcp", f"127.0.0.1:{server.server_port}", interval=2)
        registration = client.register("hello", "127.0.0.1", server.server_port, checks=[check])
        try:
            print("registered", registration.id, flush=True)
            threading.Event().wait()
        except KeyboardInterrupt:
            registration.close(drain=1)  # keep serving until callers have noticed
            server.shutdown()


if __name__ == "__main__":
    main(int(sys.argv[1]))
