"""Traefik routes by the catalog's healthy instances, and by configuration in the KV store."""

import http.server
import json
import threading

from harness import fetch, main, start, until, write

PERMISSIONS = {"/services": "read,watch", "/traefik": "read,watch"}


class Backend(http.server.ThreadingHTTPServer):
    """Responds with its name.  Its health page fails on request, while the others keep working."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(503 if self.path == "/health" and not self.server.is_healthy else 200)
            self.end_headers()
            self.wfile.write(self.server.name.encode())

        def log_message(self, *arguments):
            pass

    def __init__(self, name):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.name, self.is_healthy, self.url = name, True, f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, daemon=True).start()


def start_traefik(server):
    access = {"token": server.token} if server.token else {}
    if server.ca:
        access["tls"] = {"ca": server.ca}
    write("traefik.yml", json.dumps({
        "global": {"checkNewVersion": False, "sendAnonymousUsage": False},
        "entryPoints": {"web": {"address": "127.0.0.1:8000"}},
        "providers": {
            "providersThrottleDuration": "100ms",
            "consul": {"endpoints": [server.addresses[1]], **access},
            "consulCatalog": {"endpoint": {"address": server.addresses[0], "scheme": server.scheme, **access},
                              "exposedByDefault": False, "watch": True}}}))
    start("traefik", "traefik", "--configFile=traefik.yml")


def expect_backends(what, host, names):
    def reached():
        responses = [fetch("http://127.0.0.1:8000/", headers={"Host": host}) for _ in range(6)]
        return {body.decode() for status, body in responses if status == 200}

    until(what, lambda: reached() == names)


def test(server):
    blue, green = Backend("blue"), Backend("green")
    for key, value in {"routers/static/rule": "Host(`static.test`)", "routers/static/service": "static",
                       "services/static/loadbalancer/servers/0/url": blue.url}.items():
        server.request("PUT", f"kv/traefik/http/{key}", value)
    start_traefik(server)
    expect_backends("a route from the KV store", "static.test", {"blue"})
    server.request("PUT", "kv/traefik/http/services/static/loadbalancer/servers/0/url", green.url)
    expect_backends("the route follows its key", "static.test", {"green"})

    for backend in blue, green:
        server.request("PUT", "agent/service/register", {
            "Name": "shop", "ID": backend.name, "Address": "127.0.0.1", "Port": backend.server_port,
            "Tags": ["traefik.enable=true", "traefik.http.routers.shop.rule=Host(`shop.test`)"],
            "Check": {"HTTP": f"{backend.url}/health", "Interval": "1s"}})
    expect_backends("both instances get requests", "shop.test", {"blue", "green"})
    blue.is_healthy = False
    expect_backends("an instance whose check fails gets none", "shop.test", {"green"})
    blue.is_healthy = True
    expect_backends("it returns when its check passes", "shop.test", {"blue", "green"})
    server.request("PUT", "agent/service/maintenance/green?enable=true")
    expect_backends("an instance in maintenance gets none", "shop.test", {"blue"})
    server.request("PUT", "agent/service/deregister/blue")
    expect_backends("nor does a deregistered one", "shop.test", set())


if __name__ == "__main__":
    main(test, ["traefik", "version"], PERMISSIONS)
