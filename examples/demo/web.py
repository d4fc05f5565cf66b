"""A web server that responds with its name, and registers as an instance of the service "web".

    python3 web.py NAME PORT [--no-register]
"""

import argparse
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

import synod


class Server(ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


def main(name: str, port: int, no_register: bool) -> None:
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response_only(200)
            self.end_headers()
            self.wfile.write(name.encode())

    # Listen before registering, so that every instance that a caller finds is reachable.
    with Server(("127.0.0.1", port), Handler) as server:
        print("listening on port", port, flush=True)
        if no_register:
            server.serve_forever()
        else:
            # If this process dies, lookups skip it after the session timeout.
            with synod.Client(session_timeout=3) as client, client.register("web", "127.0.0.1", port, id=name):
                server.serve_forever()


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("name")
    parser.add_argument("port", type=int)
    parser.add_argument("--no-register", action="store_true", help="leave the registration to another program")
    main(**vars(parser.parse_args()))
