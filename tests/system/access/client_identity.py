"""The checks of client_identity.sh.  Clients connect from other loopback addresses than the members'."""
import contextlib
import http.server
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import threading
import time
from unittest import mock

import wire
from web import Client, tls_context
from waiting import wait_until

HTTP_A, HTTP_B, ZOOKEEPER = sys.argv[1:]
ADMIN, ANN, BOB, OPS = (Client(HTTP_A, user) for user in ("admin", "ann", "bob", "ops"))
ANN_AT_B = Client(HTTP_B, "ann")


def coming_from(host):
    connect = socket.create_connection
    return mock.patch("socket.create_connection", lambda address, *_, **__: connect(address, 120, (host, 0)))


def environment(user, **more):
    return {**os.environ, "SYNOD_CREDENTIALS": os.path.join(os.environ["ENSEMBLE_PKI"], user, "credentials"), **more}


def synod(*arguments, user="admin"):
    return subprocess.run(["synod", *arguments], env=environment(user), check=True, stdout=subprocess.PIPE,
                          text=True).stdout


def on_terminal(command):
    return subprocess.run(["script", "-qec", f"stty cols 300; synod {command}", os.devnull], env=environment("admin"),
                          check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True).stdout


@contextlib.contextmanager
def running(*arguments, user="ann", **variables):
    with subprocess.Popen(["synod", "-q", *arguments], env=environment(user, **variables)) as process:
        try:
            yield process
        finally:
            process.terminate()


def client_of(fields):
    return fields["user"], fields["address"], fields["client_name"]


def owner(id):
    return next(row for row in ADMIN.ok("GET", "/v1/sessions") if row["id"] == id)


def contenders(path, count, client=ADMIN):
    def found():
        status, _, body = client.request("GET", "/v1/locks" + path)
        return status == 200 and len(rows := json.loads(body)["contenders"]) == count and rows
    return wait_until(found, f"{path} has {count} contenders")


def holders_and_waiters_show_their_clients():
    before_ms = time.time() * 1000
    with running("lock", "/app/lock", "--", "sleep", "600"):
        contenders("/app/lock", 1)
        with running("elect", "/app/lock", "--value", "v", "--", "true", SYNOD_CLIENT_NAME="cron <b> é"):
            holder, waiter = contenders("/app/lock", 2)
            assert re.fullmatch(r"synod\[\d+\]@" + re.escape(socket.gethostname()), holder["client_name"]), holder
            assert client_of(waiter) == ("ann", "127.0.0.1", "cron <b> é") and not waiter["holds"], waiter
            assert before_ms - 1 <= holder["opened_ms"] <= waiter["opened_ms"] and holder["age_ms"] >= 0
            assert client_of(owner(waiter["session"])) == client_of(waiter)
            assert client_of(json.loads(synod("locks", "--json"))[0]["contenders"][1]) == client_of(waiter)
            for listing in synod("locks", "-l"), on_terminal("locks"), synod("session", "ls"):
                assert re.search(r" ann +127\.0\.0\.1 +\d\S* +cron <b> é( +\"v\")?$", listing, re.M), listing
            assert "client_name: cron <b> é\n" in synod("session", "show", str(waiter["session"]))


def gateways_record_their_own_clients():
    with coming_from("127.0.0.5"):
        lease = ANN_AT_B.ok("POST", "/v1/leases?ttl=3600&name=kept")["id"]
    ANN.ok("PUT", f"/v1/locks/app/kept?lease={lease}", "x")
    ANN.ok("PUT", f"/v1/tree/app/leased?lease={lease}", "x")
    assert client_of(owner(lease)) == ("ann", "127.0.0.5", "kept")
    with coming_from("127.0.0.6"):
        lease = ANN_AT_B.ok("POST", "/v1/leases?ttl=3600", None, {"User-Agent": "a\tb" + "c" * 200})["id"]
    assert client_of(owner(lease)) == ("ann", "127.0.0.6", "a?b" + "c" * 125)
    assert ANN.status("POST", "/v1/leases?ttl=60&name=" + "x" * 129) == 400
    with coming_from("127.0.0.7"):
        ADMIN.ok("PUT", "/v1/session/create", {"Name": "private", "TTL": "600s"}, {"User-Agent": "patroni"})
    with coming_from("127.0.0.8"):
        ADMIN.ok("PUT", "/v1/agent/service/register", {"Name": "ttl", "Port": 1,
                                                       "Check": {"TTL": "600s", "Status": "passing"}})
    clients = [client_of(row) for row in ADMIN.ok("GET", "/v1/sessions")]
    assert ("admin", "127.0.0.7", "patroni") in clients and ("admin", "127.0.0.8", "TTL check") in clients, clients


def a_zookeeper_client_is_followed_to_another_address():
    def client():
        return client_of(ADMIN.ok("GET", "/v1/tree/app/ephemeral?stat")["stat"]["client"])

    with coming_from("127.0.0.9"):
        first = wire.Client(ZOOKEEPER, tls=tls_context("ann"))
    first.ok(wire.create("/app/ephemeral", mode=wire.EPHEMERAL))
    assert client() == ("ann", "127.0.0.9", "ZooKeeper client")
    first.disconnect()
    with coming_from("127.0.0.10"), wire.Client(ZOOKEEPER, resume=first, tls=tls_context("ann")):
        assert "owner_address: 127.0.0.10\n" in synod("stat", "/app/ephemeral")


def only_the_user_and_administrators_see_address_and_name():
    for client in ADMIN, OPS, ANN:
        assert client_of(contenders("/app/kept", 1, client)[0]) == ("ann", "127.0.0.5", "kept")
    assert client_of(contenders("/app/kept", 1, BOB)[0]) == ("ann", None, None)
    assert "user: ann\naddress: -\nclient_name: -\n" in synod("who", "/app/leased", user="bob")
    assert all(row["user"] == "bob" for row in BOB.ok("GET", "/v1/sessions"))


def a_bad_name_is_refused():
    result = subprocess.run(["synod", "--client-name", "a\nb", "ls", "/"], capture_output=True, text=True)
    assert result.returncode == 2 and "invalid client name" in result.stderr, result


def only_a_request_without_a_token_is_asked_for_a_password():
    def challenge(headers):
        status, fields, _ = ADMIN.request("GET", "/v1/permissions", None, headers)
        assert status == 401, status
        return fields["WWW-Authenticate"].split()[0]

    assert challenge({"Authorization": "bearer wrong"}) == "Bearer"
    assert challenge({"Authorization": "Basic YTpi"}) == "Basic"
    assert challenge({"Authorization": "Basic YTpi", "X-Requested-With": "console"}) == "Bearer"


def an_instance_says_why_its_own_check_fails():
    def instance_in(state):
        def found():
            records = ADMIN.ok("GET", "/v1/inventory/own")["records"]
            return records and records[0]["state"] == state and records[0]["instance"]
        return wait_until(found, "the instance is " + state)

    class Target(http.server.BaseHTTPRequestHandler):
        status = 200

        def do_GET(self):
            self.send_response_only(Target.status)
            self.end_headers()

    server = http.server.HTTPServer(("127.0.0.1", 0), Target)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory() as directory:
        def exit_with(code):
            with open(directory + "/new", "w") as file:
                file.write(code)
            os.rename(directory + "/new", directory + "/code")

        exit_with("0")
        check = f"cmd:cd {directory}; echo >>runs; code=$(cat code); exit $((code ? 20 + $(wc -l <runs) % 10 : 0))"
        with running("register", "own", "--id", "one", "--port", "80", "--check", check, "--check-interval", "0.1",
                     "--check", f"http://127.0.0.1:{server.server_port}/", "--check-timeout", "600",
                     "--fall", "1", user="admin"):
            assert instance_in("passing")["checks"] == []
            exit_with("2")
            first, = instance_in("critical")["checks"]
            assert (first["kind"], first["source"]) == ("command", "self"), first
            shown = subprocess.run(["synod", "service", "show", "own"], env=environment("admin"), check=True,
                                   capture_output=True, text=True)
            assert re.search(r"one: check-1 \(command\) has been critical since \d{4}-\S+: exit code 2", shown.stderr)
            assert len(shown.stdout.splitlines()) == 3, shown  # the heading, the instance and the summary
            assert "exit code 2" in ADMIN.ok("GET", "/v1/health/checks/own")[0]["Output"]

            started = time.monotonic()
            version = ADMIN.ok("GET", "/v1/tree/services/own/one?stat")["stat"]["version"]
            later, = wait_until(lambda: (checks := instance_in("critical")["checks"]) != [first] and checks,
                                "a new reason is published")
            writes = ADMIN.ok("GET", "/v1/tree/services/own/one?stat")["stat"]["version"] - version
            assert later["since_ms"] == first["since_ms"]
            assert writes <= 1 + (time.monotonic() - started) / 10, writes

            exit_with("0")
            assert instance_in("passing")["checks"] == []
            size = ADMIN.ok("GET", "/v1/tree/services/own/one?stat")["stat"]["data_size"]
            synod("quota", "set", "/services/own", "--bytes", str(size))
            Target.status = 429
            assert instance_in("warning")["checks"] == []  # the state matters more than its reason
            exit_with("2")
            assert instance_in("critical")["checks"] != []


for test in (holders_and_waiters_show_their_clients, gateways_record_their_own_clients,
             a_zookeeper_client_is_followed_to_another_address, only_the_user_and_administrators_see_address_and_name,
             a_bad_name_is_refused, only_a_request_without_a_token_is_asked_for_a_password,
             an_instance_says_why_its_own_check_fails):
    print(test.__name__, flush=True)
    test()
