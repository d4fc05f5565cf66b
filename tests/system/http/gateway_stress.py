"""Send every HTTP route, Consul request and DNS name form to an ensemble, from clients that misbehave.

Appends a line to DIRECTORY/rounds each time that every request has been sent again. Ends when DIRECTORY/stop exists,
and then checks that all members serve. The caller restarts members meanwhile, and checks that none has crashed.

$SEED decides what each client thread sends and where it stops. Timing decides the rest.
"""
import base64
import hashlib
import http.client
import json
import os
import random
import re
import socket
import struct
import subprocess
import threading
import time
import uuid

import web
from driver import DIRECTORY, DNS, HTTP, case, run
from waiting import wait_until

THREADS = 4
STALLED_MAX = 40  # connections per thread that neither read nor write
LARGE = 520  # more nodes than the server handles on its main thread
AGENT_ID = uuid.UUID(bytes=hashlib.blake2b(b"key", digest_size=16).digest())
AGENT = {"X-Synod-Agent": f"{AGENT_ID} web-1 10.0.0.8", "X-Synod-Agent-Key": "key", "X-Synod-Machine": "web-1 boot"}
AGENT_ROUTES = "consul_agent_leave", "consul_agent_reload", "consul_agent_sync"


def kv(verb):
    return {"KV": {"Verb": verb, "Key": "stress/kv/a", "Value": "eA==", "Session": "{session}", "Index": 1}}


def service(name, ttl="5s"):
    return {"Name": "web", "ID": name, "Port": 80, "Address": "10.0.0.7", "Tags": ["blue"], "Check": {"TTL": ttl}}


# More operations than fit into one transaction, each with conditions.
TOO_MANY = [{"KV": {"Verb": "set", "Key": f"stress/kv/m{i}", "Flags": 1, "Value": "eA=="}} for i in range(128)]
WAIT = "index={index}&wait=1s"

# Requests by the name of the C function that serves them: what follows the route's path, or that and a body.
# {n} is a small number. The first request of each route must succeed on a healthy ensemble.
REQUESTS = {
    "tree_get": ["/stress/a", "/stress/a?stat", "/stress/", "/stress/large", "/stress/many/?stat&data",
                 "/stress/many?recurse", "/stress/kv?recurse&data", "/stress/a?consistency=local", "/missing"],
    "tree_put": [("/stress/a", "x"), ("/stress/kv/{n}?parents", "x"), ("/stress/leased{n}?lease={lease}", "x"),
                 ("/stress/many/0", "x"), ("/stress/body", "x" * 100000)],
    "tree_post": [("/stress/queue/n?parents&ttl=5", "x")],
    "tree_delete": ["/stress/queue?recurse", "/stress/kv/{n}"],
    "acl_get": ["/stress/a", "/missing"],
    "acl_put": [("/stress/a", {"acl": [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]}),
                ("/services/other{n}", {"acl": [{"scheme": "world", "id": "anyone", "permissions": "cdwa"}]}),
                ("/services/other{n}", {"acl": [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]}),
                ("/stress/a", {"acl": []}), ("/stress/a", "{")],
    "changes_get": ["/stress/a", "/stress?recurse"],
    "versions_get": ["/", "/stress/a"],
    "versions_put": [("/stress?force", {"bytes_max": 4194304}), ("/unused", {"bytes_max": 0}), ("/stress", "{")],
    "versions_delete": ["/stress/large", "/unused?recurse"],
    "rollback_post": ["/stress/a?to={index}", "/stress?recurse&data&dry_run&to={index}", "/stress/a?to=1", "/stress/a"],
    "watch_get": ["/stress/a?initial", "/stress?recurse&data", "/stress/many?children&initial",
                  "/stress?recurse&initial&data", "/stress?recurse&from=1", "/missing", "/stress/a?from=99999999"],
    "txn_post": [("", {"then": [{"op": "put", "path": "/stress/a", "data": "x"}, {"op": "list", "path": "/stress"}]}),
                 ("", "{")],
    "services_get": [""],
    "service_get": ["/web", "/wide?all", "/missing", "/web?tag=blue"],
    "instance_put": [("/rest/fixed", {"port": 80, "checks": [{"kind": "ttl", "ttl_ms": 600000}]}),
                     ("/rest/r{n}?lease={spare_lease}", {"port": 80, "checks": [{"kind": "ttl", "ttl_ms": 1000}]}),
                     ("/web/r{n}", {"port": 80}), ("/rest/r{n}", "{")],
    "instance_delete": ["/rest/fixed", "/rest/r{n}", "/web/r{n}"],
    "report_put": ["/rest/fixed", ("/rest/r{n}", {"status": "warning"})],
    "drain_put": ["/rest/fixed", ("/web/r{n}", {"reason": "x"})],
    "drain_delete": ["/wide/i0", "/rest/fixed", "/web/r{n}"],
    "hosts_get": ["", "?search=10.0&offset=1", "?limit=0&consistency=local"],
    "host_get": ["/10.0.0.7", "/a?search=w{n}&limit=1", "/missing"],
    "host_drain_put": ["/10.0.0.9", ("/10.0.0.9", {"reason": "x"}), ("/far", "{"), "/missing"],
    "host_drain_delete": ["/10.0.0.9", "/missing"],
    "resolve_get": ["/web", "/wide", "/rest?tag=blue", "/missing"],
    "sd_get": ["/web", "/wide"],
    "inventory_get": ["", "?search=blue+10.0&state=passing,critical", "?limit=0&consistency=local", "?state=x"],
    "inventory_service_get": ["/web", "/wide?limit=0", "/wide?search=i{n}&offset=1", "/web?tag=blue", "/missing"],
    "leases_post": ["?ttl=2"],
    "leases_put": ["/{lease}?ttl=600", "/99999999?ttl=1"],
    "leases_delete": ["/{spare_lease}", "/99999999"],
    "sessions_delete": ["/{spare_lease}"],
    "sessions_get": ["", "/{lease}"],
    "locks_get": ["", "?below=/stress/held", "?below=/missing", "?below=x"],
    "lock_get": ["/stress/held", "/stress/lock{n}"],
    "lock_put": ["/stress/free?lease={lease}", "/stress/held?lease={lease}&wait=1", "/stress/lock{n}?lease={lease}",
                 "/stress/lock{n}?lease={spare_lease}&wait=20"],
    "lock_delete": ["/stress/free?lease={lease}", "/stress/held?lease={lease}", "/stress/lock{n}?lease={lease}"],
    "access_get": ["/stress", "?login", "/stress?user=other"],
    "permissions_get": ["", "?consistency=local"], "users_get": [""], "rules_get": [""],
    "rule_put": [("/unused?subject=other", {"rights": ["read"]}), ("/unused/{n}?subject=other", {"rights": []}),
                 ("/unused?subject=other", "{")],
    "rule_delete": ["/unused?subject=other", "/unused/{n}?subject=other"],
    "quotas_get": ["/", "/unused"],
    "quota_put": [("/unused", {"nodes_max": 9}), ("/unused/{n}", {"bytes_max": 9}), ("/unused", {})],
    "quota_delete": ["/unused", "/unused/{n}"],
    "status_get": [""], "members_get": [""], "openapi_get": [""], "metrics_get": [""], "livez_get": ["", "?verbose"],
    "metrics_services_get": [""],
    "readyz_get": ["", "?verbose"], "page_get": [""], "script_get": [""], "style_get": [""],
    "module_get": ["/core/api.js", "/missing.js"],
    "consul_status_leader": [""],
    "consul_status_peers": [""],
    "consul_raft_configuration": [""],
    "consul_agent_self": ["", "?pretty"],
    "consul_agent_version": [""], "consul_autopilot_health": [""], "consul_coordinate_nodes": [""],
    "consul_token_self": [""],
    "consul_agent_members": [""],
    "consul_agent_services": [""], "consul_agent_checks": [""], "consul_catalog_datacenters": [""],
    "consul_service_register": [("", service("w{n}")), ("", service("w{n}", "9s")), ("", {"Name": "other{n}"})],
    "consul_service_deregister": ["/w{n}", "/other{n}"],
    "consul_service_maintenance": ["/fixed0?enable=false", "/w{n}?enable=true"],
    "consul_agent_service": ["/fixed0", "/w{n}"],
    "consul_agent_health_by_id": ["/fixed1", "/w{n}"],
    "consul_agent_health_by_name": ["/wide", "/other{n}?format=text"],
    "consul_node_maintenance": ["?enable=false"],
    "consul_agent_leave": [""],
    "consul_agent_force_leave": ["/web-1", "/missing"],
    "consul_agent_reload": [""],
    "consul_agent_sync": [("", {"Join": True}), ("", "{")],
    "consul_check_register": [("", {"Name": "service:fixed0", "ServiceID": "fixed0", "TTL": "600s"}),
                              ("", {"Name": "c{n}", "ServiceID": "other{n}", "TTL": "5s"})],
    "consul_check_deregister": ["/c{n}", "/service:w{n}"],
    "consul_check_pass": ["/service:fixed0", "/service:w{n}", "/c{n}"],
    "consul_check_warn": ["/service:fixed0?note=slow", "/service:w{n}"],
    "consul_check_fail": ["/service:fixed0", "/service:w{n}"],
    "consul_check_update": [("/service:fixed0", {"Status": "passing"}), ("/service:w{n}", {"Status": "critical"})],
    "consul_catalog_register": [("", {"Node": "far", "Address": "10.0.0.9", "Service": {"Service": "far{n}"}})],
    "consul_catalog_deregister": [("", {"Node": "far", "ServiceID": "far{n}"})],
    "consul_catalog_nodes": ["", "?" + WAIT],
    "consul_catalog_node": ["/a", "/far?" + WAIT],
    "consul_catalog_node_services": ["/a", "/far?" + WAIT],
    "consul_catalog_services": ["", "?" + WAIT],
    "consul_catalog_service": ["/web", "/web?" + WAIT, "/wide?stale"],
    "consul_health_service": ["/web?passing", "/web?" + WAIT, "/web?index={index}", "/wide?" + WAIT],
    "consul_health_checks": ["/web", "/web?" + WAIT],
    "consul_health_node": ["/a", "/a?" + WAIT], "consul_health_state": ["/any", "/critical?" + WAIT],
    "consul_kv_get": ["/stress/a", "/stress/large?raw", "/stress/a?" + WAIT, "/stress/kv/a?index={index}",
                      "/stress/kv?recurse&" + WAIT, "/stress/kv/?keys&index={index}", "/stress/many?recurse&" + WAIT,
                      "/stress/a?index=5", "/stress/kv?recurse&index=5", "/stress/a?index=99999999"],
    "consul_kv_put": [("/stress/kv/a", "x"), ("/stress/kv/a?flags={n}", "x"), ("/stress/kv/{n}?cas=0", "x"),
                      ("/stress/kv/a?acquire={session}", "x"), ("/stress/kv/a?release={session}", "x")],
    "consul_kv_delete": ["/stress/kv/a", "/stress/kv/?recurse", "/stress/kv/{n}?cas={index}"],
    "consul_txn": [("", [kv("set")]), ("", [kv("lock"), kv("get"), kv("check-session")]),
                   ("", [kv("delete-cas"), kv("unlock")]), ("", TOO_MANY)],
    "consul_session_create": [("", {"TTL": "10s"}), ("", {"TTL": "10s", "LockDelay": 1e300})],
    "consul_session_destroy": ["/{spare_session}"],
    "consul_session_renew": ["/{session}", "/{spare_session}"],
    "consul_session_info": ["/{session}", "/{session}?" + WAIT],
    "consul_session_list": ["", "?" + WAIT], "consul_session_node": ["/a", "/a?" + WAIT],
}

DNS_NAMES = ["web.service", "blue.web.service", "BLUE.Web.service", "wide.service", "missing.service",
             "web.service.dc1", "_web._tcp.service", "_web._udp.service", "_web._blue.service", "_tcp.service",
             "{instance}.web.instance", "i{n}.wide.instance", "i519.wide.instance", "missing.web.instance",
             "web.instance", "instance", "service", "addr", "0a000007.addr", "0" * 31 + "1.addr", "zz.addr", "ns", "",
             "a.b.c.d.service"]
DNS_NAMES = [(name + ".synod").lstrip(".") for name in DNS_NAMES] + [
    "7.0.0.10.in-addr.arpa", "1.1.0.10.in-addr.arpa", "0.10.in-addr.arpa", "1" + ".0" * 31 + ".ip6.arpa", "example.org"]
DNS_TYPES = [1, 2, 5, 6, 12, 16, 28, 33, 252, 255]  # A, NS, CNAME, SOA, PTR, TXT, AAAA, SRV, AXFR, ANY


def read_routes():
    """Return (method, path, function) for each row of the server's tables, so that no route can be left out."""
    methods = {"GETS": "GET", "READ": "GET", "WRITE": "PUT", "REPORT": "PUT"}
    routes = []
    for name in ("rest/routes.def", "consul/consul.def"):
        with open("server/gateway/" + name) as file:
            text = file.read()
        rows = re.findall(r'^(?:ROUTE|CONSUL)\((\w+), "([^"]+)",\s+\w+,\s+(\w+),', text, re.M)
        assert len(rows) == len(re.findall(r"^(?:ROUTE|CONSUL)\(", text, re.M)), "cannot parse a row of " + name
        routes += [(methods.get(method, method.replace("METHOD_", "")), path, function)
                   for method, path, function in rows]
    different = {route[2] for route in routes} ^ set(REQUESTS)
    assert not different, f"REQUESTS and the route tables differ in {different}"
    return routes


class Fixture:
    """The state that requests refer to."""

    def __init__(self, clients):
        admin = clients[0]
        admin.ok("PUT", "/v1/versions/stress", {"bytes_max": 4194304})
        admin.ok("PUT", "/v1/tree/stress/a?parents", "x")
        admin.ok("PUT", "/v1/tree/stress/large", "x" * 600000)
        for client in clients:
            for number in range(2):
                client.ok("PUT", "/v1/agent/service/register", service(f"fixed{number}", "600s"))
                client.ok("PUT", f"/v1/agent/check/pass/service:fixed{number}")
        admin.ok("PUT", "/v1/agent/service/register", {"Name": "wide", "Port": 80})
        for first in range(0, LARGE, 52):
            admin.ok("POST", "/v1/txn", {"then": [
                {"op": "put", "path": path, "parents": True, "data": '{"address": "10.0.1.1", "port": 80}'}
                for i in range(first, first + 52) for path in (f"/stress/many/{i}", f"/services/wide/i{i}")]})
        holder = admin.ok("POST", "/v1/leases?ttl=600")["id"]
        admin.ok("PUT", f"/v1/locks/stress/held?lease={holder}")
        self.instances = [row["name"] for row in admin.ok("GET", "/v1/tree/services/web/")["children"]]
        self.values = {"lease": admin.ok("POST", "/v1/leases?ttl=600")["id"],
                       "session": admin.ok("PUT", "/v1/session/create", {"TTL": "600s"})["ID"]}
        self.refresh(admin)

    def refresh(self, client):
        """Replace what requests use up, and learn the current revision."""
        self.values["spare_lease"] = client.ok("POST", "/v1/leases?ttl=60")["id"]
        self.values["spare_session"] = client.ok("PUT", "/v1/session/create", {"TTL": "60s"})["ID"]
        self.values["index"] = client.ok("PUT", "/v1/tree/stress/a", "x")["revision"]

    def fill(self, text, generator):
        values = dict(self.values, n=generator.randrange(3), instance=generator.choice(self.instances))
        return re.sub(r"\{([a-z_]+)\}", lambda match: str(values[match[1]]), text)

    def request(self, route, sample, generator):
        rest, body = sample if isinstance(sample, tuple) else (sample, "")
        body = body if isinstance(body, str) else json.dumps(body)
        return route[0], route[1] + self.fill(rest, generator), self.fill(body, generator).encode()


def dns_query(name, kind, generator):
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    edns = generator.choice([b"", struct.pack("!BHHIH", 0, 41, 4096, 0x8000, 0)])
    header = struct.pack("!6H", generator.randrange(65536), 0x100, 1, 0, 0, len(edns) > 0)
    return header + labels + struct.pack("!BHH", 0, kind, 1) + edns


class Worker(threading.Thread):
    """One client thread, with its own random numbers."""

    def __init__(self, stress, number):
        super().__init__(daemon=True)
        self.stress, self.number = stress, number
        self.random = random.Random(f"{stress.seed}/{number}")
        self.stalled = []
        self.rounds = 0
        self.has_ended = False

    def pause(self):
        time.sleep(self.random.random() * self.random.choice([0, 0, 0.0003, 0.003, 0.03]))

    def leave(self, link):
        """End a TCP connection at a random moment in a random way, or keep it without reading."""
        self.pause()
        how = self.random.choice(["reset", "reset", "close", "half-close", "stall"])
        if how == "half-close":
            link.shutdown(socket.SHUT_WR)
        if how in ("half-close", "stall"):
            self.stalled.append(link.dup())
            if len(self.stalled) > STALLED_MAX:
                self.stalled.pop(self.random.randrange(STALLED_MAX)).close()
        elif how == "reset":
            link.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    def send_http(self, route, sample):
        stress, generator = self.stress, self.random
        method, target, body = stress.fixture.request(route, sample, generator)
        user, headers = generator.choice(stress.logins)
        if method == "GET" and generator.random() < 0.1:
            method = "HEAD"
        if method == "POST" and generator.random() < 0.5:
            headers = headers + [f"Idempotency-Key: {generator.randrange(5)}"]
        if route[2] in AGENT_ROUTES or generator.random() < 0.1:
            headers = headers + [f"{name}: {value}" for name, value in AGENT.items()]
        data = web.format_request(method, target, body, headers) * generator.choice([1, 1, 1, 3])
        if generator.random() < 0.1:
            data = data[:generator.randrange(len(data))]
        address = generator.choice(stress.http)
        # Identical blocking queries share one watch and one response.
        for _ in range(3 if "index=" in target else 1):
            with web.Connection(address, stress.contexts[user], timeout=2) as connection:
                connection.send(data, close_notify=generator.random() < 0.1)
                if generator.random() < 0.3:
                    connection.socket.settimeout(0.05)
                    try:
                        connection.receive()
                    except socket.timeout:
                        pass
                self.leave(connection.socket)

    def send_dns(self, name):
        address = web.split_address(self.random.choice(self.stress.dns))
        name = self.stress.fixture.fill(name, self.random)
        queries = [dns_query(name, kind, self.random) for kind in self.random.sample(DNS_TYPES, 4)]
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as link:
            for query in queries + [queries[0][:self.random.randrange(len(queries[0]))]]:
                link.sendto(query, address)
        data = b"".join(struct.pack("!H", len(query)) + query for query in queries)
        with socket.create_connection(address, timeout=2) as link:
            link.sendall(data if self.random.random() < 0.8 else data[:self.random.randrange(len(data))])
            self.leave(link)

    def run(self):
        stress = self.stress
        jobs = [(self.send_http, route, sample) for route in stress.routes for sample in REQUESTS[route[2]]]
        jobs += [(self.send_dns, name) for name in DNS_NAMES]
        jobs = jobs[self.number::THREADS]
        unsent = set(range(len(jobs)))
        while unsent or not stress.stop.is_set():
            for index in self.random.sample(range(len(jobs)), len(jobs)):
                function, *arguments = jobs[index]
                try:
                    function(*arguments)
                    unsent.discard(index)
                except OSError:
                    self.pause()  # that member is down
            self.rounds += 1
        for link in self.stalled:
            link.close()
        self.has_ended = True


class Stress:
    def __init__(self):
        self.seed, self.directory = os.environ["SEED"], str(DIRECTORY)
        self.http, self.dns = list(HTTP.values()), list(DNS.values())
        self.routes = read_routes()
        self.contexts = {user: web.tls_context(user) for user in ("admin", "ann", None)}
        unknown = base64.b64encode(b"nobody:").decode()
        self.logins = [("admin", [])] * 8 + [("ann", [])] * 3 + [
            (None, []), ("ann", ["Authorization: Bearer " + os.environ["STRESS_TOKEN"]]),
            ("ann", ["X-Consul-Token: " + os.environ["STRESS_TOKEN"]]), ("ann", ["Authorization: Basic " + unknown])]
        self.clients = [web.Client(address, "admin") for address in self.http]
        self.fixture = Fixture(self.clients)
        self.stop = threading.Event()

    def check_routes(self):
        """Check that the requests reach their handlers, and are not all refused early."""
        generator, client = random.Random(self.seed), self.clients[0]
        for route in sorted(self.routes, key=lambda route: route[0] == "DELETE"):
            method, target, body = self.fixture.request(route, REQUESTS[route[2]][0], generator)
            if route[2] in ("watch_get", "resolve_get"):
                with client.connect() as connection:
                    connection.send(web.format_request(method, target))
                    connection.receive_until(b"event: state")
                continue
            if route[2] == "sessions_delete":
                self.end_a_session(client)
                continue
            if route[2] == "leases_delete":
                self.fixture.refresh(client)
                target = self.fixture.request(route, REQUESTS[route[2]][0], generator)[1]
            if route[2] == "consul_agent_force_leave":
                client.ok("PUT", "/v1/agent/sync", {"Join": True}, AGENT)
            client.ok(method, target, body, AGENT if route[2] in AGENT_ROUTES else None)

    @staticmethod
    def end_a_session(client):
        """HTTP creates only leases.  The command holds its lock until its input ends."""
        command = [os.environ["SYNOD_BIN"] + "/synod", "lock", "/stress/session", "--", "sh", "-c", "echo; exec cat"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            holder.stdout.readline()
            session = client.ok("GET", "/v1/locks/stress/session")["contenders"][0]["session"]
            client.ok("DELETE", f"/v1/sessions/{session}")

    def resolves(self, address):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as link:
            link.settimeout(1)
            link.sendto(dns_query("wide.service.synod", 1, random.Random(0)), web.split_address(address))
            try:
                return socket.inet_aton("10.0.1.1") in link.recv(65536)
            except socket.timeout:
                return False

    def keep_fixture_fresh(self):
        generator = random.Random(self.seed)
        while not self.stop.wait(0.2):
            try:
                self.fixture.refresh(web.Client(generator.choice(self.http), "admin", timeout=5))
            except (OSError, AssertionError, http.client.HTTPException):
                pass  # that member is down, or has lost its leader

    def apply_load(self):
        threading.Thread(target=self.keep_fixture_fresh, daemon=True).start()
        workers = [Worker(self, number) for number in range(THREADS)]
        for worker in workers:
            worker.start()
        rounds = 0
        with open(self.directory + "/rounds", "w", buffering=1) as progress:
            while not os.path.exists(self.directory + "/stop"):
                assert all(worker.is_alive() for worker in workers)
                if min(worker.rounds for worker in workers) > rounds:
                    rounds = min(worker.rounds for worker in workers)
                    print(rounds, file=progress)
                time.sleep(0.1)
        self.stop.set()
        for worker in workers:
            worker.join()
            assert worker.has_ended

    def run(self):
        self.check_routes()
        self.apply_load()
        for client, dns in zip(self.clients, self.dns):
            wait_until(lambda: client.status("PUT", "/v1/tree/stress/a", "end") == 200, "a write succeeds")
            wait_until(lambda: self.resolves(dns), "DNS answers")


@case
def no_client_harms_a_member():
    Stress().run()


run()
