"""The cases of tests/system/access/acl_metadata.sh.  Everything that is protected contains MARK."""
import contextlib
import http.server
import json
import os
import threading
import urllib.request

import wire
from driver import HTTP, ZOOKEEPER, Api, case, run, synod
from waiting import wait_until

MARK = "s3cret"
DIGEST = "holder:correct horse"
API = Api("a")


@contextlib.contextmanager
def as_holder():
    os.environ["SYNOD_DIGEST"] = DIGEST
    try:
        yield
    finally:
        del os.environ["SYNOD_DIGEST"]


def hide(path):
    with as_holder():
        synod("acl", "set", path, "auth::cdrwa")


def walk(client, path):
    data, children = client.call(wire.get_data(path)).body, client.call(wire.get_children(path)).body or []
    return f"{path} {data} " + "".join(walk(client, f"{path}/{name}") for name in children)


def first_event(path):
    with urllib.request.urlopen(f"http://{HTTP['a']}/v1/watch{path}?recurse&data&initial", timeout=120) as stream:
        return next(line for line in stream if line.startswith(b"data:")).decode()


def showing_commands(top):
    commands = f"dump {top}", f"--json log -r {top}"
    return {words for words in commands if MARK in synod(*words.split(), code=None)}


def showing_interfaces(top):
    """Return the ways of reading the subtree at `top` that show MARK to a client without an identity."""
    with wire.Client(ZOOKEEPER["a"]) as client:
        outputs = {"ZooKeeper": walk(client, top), "/v1/watch": first_event(top)}
    outputs |= {route: API.ask("GET", f"{route}{top}?recurse&data")[1] for route in ("tree", "log")}
    return showing_commands(top) | {name for name, output in outputs.items() if MARK in output}


def assert_hidden_by(path, top):
    shown = showing_interfaces(top)
    assert len(shown) == (5 if top == "/synod" else 6), shown  # ZooKeeper's clients never see /synod
    hide(path)
    assert not (shown := showing_interfaces(top)), shown
    with as_holder():
        assert len(shown := showing_commands(top)) == 2, shown


class Service(http.server.BaseHTTPRequestHandler):
    status = 200

    def do_GET(self):
        self.send_response(Service.status if MARK in self.path else 403)
        self.end_headers()

    def log_message(self, *_):
        pass


@case
def the_checks_of_a_hidden_instance_are_hidden_and_keep_running():
    def has_state(path, state):
        with as_holder():
            return f'"state":"{state}"' in synod("get", path)

    with http.server.HTTPServer(("127.0.0.1", 0), Service) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for name, hidden in ("web", "/services/web/a"), ("vault", "/services/vault"), ("all", "/services"):
            Service.status = 200
            synod("service", "add", name, "--id", "a", "--port", str(server.server_port), "--check-interval", "1",
                  "--check", f"http://127.0.0.1:{server.server_port}/?key={MARK}")
            wait_until(lambda: has_state(f"/services/{name}/a", "passing"), "the check passes")
            assert_hidden_by(hidden, "/synod")
            Service.status = 503
            wait_until(lambda: has_state(f"/services/{name}/a", "critical"), "the check fails")
        server.shutdown()
    synod("locks")  # both walk the whole tree
    API.get("locks")


@case
def the_names_of_hidden_keys_are_hidden_and_other_locks_are_listed():
    session = json.loads(API.ask("PUT", "session/create", {"TTL": "1h"})[1])["ID"]
    for key in f"private/{MARK}", "public/leader":
        API.put(f"kv/{key}?flags=7&acquire={session}", "v", text="true")
    assert_hidden_by("/private", "/consul")
    for output in synod("locks"), API.ask("GET", "locks")[1], API.ask("GET", "kv/?recurse&index=1&wait=1s")[1]:
        assert "public/leader" in output and MARK not in output, output
    with as_holder():
        assert MARK in synod("locks")


run()
