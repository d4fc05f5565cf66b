"""Compares the ensemble with the model through every interface.

Linearizable reads must be right at the first attempt.  Only watches, resolvers, service caches, DNS and quota counts
may lag, and are polled.  The checks in READS change nothing.
"""

import base64
import ipaddress
from urllib.parse import quote

import synod
from fixture import READER, REVOKED_CERTIFICATE
from interfaces import ADMIN, Login, Mismatch, expect, pick, raises
from model import CONTENDER_FIELDS, INSTANCE_FIELDS, NODE_FIELDS

ROOTS = ("/app", "/scratch")
KINDS = ("persistent", "ephemeral", "leased", "container", "ttl")
CONSUL_STATUS = {"passing": "passing", "warning": "warning", "critical": "critical", "draining": "critical"}


def json_data(record):
    if "data_base64" in record:
        return base64.b64decode(record["data_base64"])
    return None if record["data"] is None else record["data"].encode()


class Checker:
    def __init__(self, fixture):
        self.fixture = fixture
        self.ensemble = fixture.ensemble
        self.disk_is_full = False  # then growth may be refused before its permission is checked

    @property
    def model(self):
        return self.fixture.model

    def check_reads(self, member):
        """Run every read at MEMBER.  The state hashes agree, so the others get the reads of what each keeps itself."""
        self._run_all(READS, member)
        for other in self.ensemble.members:
            if other != member:
                self._run_all(LOCAL_READS, other)

    def check_writes(self, member):
        self._run_all(WRITES, member)

    def _run_all(self, names, member):
        """Report every check that fails: which interfaces agree is the first hint at the cause."""
        failures = []
        for name in names:
            try:
                self.run(name, member)
            except Mismatch as error:
                failures.append(f"\nwrong: {error}")
                self.ensemble.patience_s = 2
                if isinstance(error.__cause__, ConnectionRefusedError):
                    break
        if failures:
            raise Mismatch("".join(failures))

    def run(self, name, member):
        if name.endswith(("_http", "_consul", "_dns")) and not (member.http and self.model.keys):
            return  # the first release has no gateways
        if name.startswith("health_") and not self.model.checks:
            return  # below feature level 2
        if name.startswith("zookeeper_") and not self.model.acls:
            return  # the same
        if name.startswith("versions_") and not self.model.versions:
            return  # below feature level 9
        if name.startswith("claims_") and not self.model.job:
            return  # the same
        if name.startswith("access_") and not self.ensemble.pki:
            return
        try:
            getattr(self, name)(member)
        except (Mismatch, synod.Error, OSError) as error:
            raise Mismatch(f"{name} at member {member.name}: {error}") from error

    # Nodes.

    def _compare_nodes(self, root, nodes):
        """NODES maps each path to its data and its stat."""
        expect(root, {path: dict(data=data, **{field: stat.get(field, 0) for field in NODE_FIELDS})
                      for path, (data, stat) in nodes.items()}, self.model.subtree(root))
        for path, (_, stat) in nodes.items():
            self.model.pin(f"times of {path} at revision {stat['modified']}", pick(stat, "created_ms", "modified_ms"))

    def _compare_json_nodes(self, root, records):
        self._compare_nodes(root, {record["path"]: (json_data(record), record["stat"]) for record in records})

    def nodes_cli(self, member):
        for root in ROOTS:
            self._compare_json_nodes(root, self.ensemble.cli_lines("dump", root, member=member))

    def nodes_library(self, member):
        def walk(client, path, node):
            yield path, (node.data, dict(node.stat._asdict(), kind=KINDS[node.stat.kind]))
            for child in client.list(path) if node.stat.children else []:
                yield from walk(client, f"{path}/{child.path}", child)

        with synod.Client(member.endpoint) as client:
            for root in ROOTS:
                self._compare_nodes(root, dict(walk(client, root, client.get(root))))
            raises("get of a deleted node", synod.NotFound, client.get, "/scratch/tree/999")

    def nodes_http(self, member):
        for root in ROOTS:
            self._compare_json_nodes(
                root, self.ensemble.http_json(member, "GET", f"/v1/tree{root}?recurse&data")["nodes"])
        for path in ("/app/colour", "/app/Größe и 大小", f"/app/large/{1 << 20}"):
            expect(path, self.ensemble.http(member, "GET", "/v1/tree" + quote(path)), self.model.nodes[path]["data"])
        self.ensemble.http(member, "GET", "/v1/tree/scratch/tree/999", status=404)

    def nodes_watch(self, _):
        def compare():
            try:
                self.fixture.follow_watch()
            except Mismatch as error:
                raise synod.Error(message=str(error)) from error  # waiting cannot correct a wrong event
            expect("watch of /app", self.fixture.mirror,
                   {path: (node["data"], node["version"]) for path, node in self.model.subtree("/app").items()})

        self.ensemble.eventually(compare)

    def history_cli(self, member):
        if self.model.history:
            changes = self.ensemble.cli_lines("log", "/app/probe", "--from", self.model.history[0][0], member=member)
            expect("history of /app/probe", [(change["revision"], json_data(change)) for change in changes],
                   self.model.history)

    def versions_cli(self, member):
        self.fixture.versions.check_reads(member)

    def versions_rollback(self, member):
        self.fixture.versions.check_rollback(member)

    def claims_library(self, member):
        self.fixture.claims.check_reads(member)

    def claims_acknowledge(self, member):
        self.fixture.claims.check_writes(member)

    def idempotency_http(self, member):
        for key, first in self.model.idempotent.items():
            expect(f"Idempotency-Key {key}", self.fixture.post_once(member, key), first)

    def quotas_cli(self, member):
        def compare():
            expected = {}
            for path, limit in self.model.quotas.items():
                nodes = self.model.subtree(path).values()
                expected[path] = dict(nodes=len(nodes), bytes=sum(len(node["data"] or b"") for node in nodes),
                                      nodes_max=limit, counting=False)
            expect("quotas", {quota["path"]: pick(quota, "nodes", "bytes", "nodes_max", "counting")
                              for quota in self.ensemble.cli_json("quota", member=member, login=ADMIN)}, expected)

        if self.model.quotas:
            self.ensemble.eventually(compare)

    # Locks and leases.

    def _compare_locks(self, locks):
        expect("locks", {lock["lock"]: [pick(contender, *CONTENDER_FIELDS) for contender in lock["contenders"]]
                         for lock in locks if lock["contenders"] and lock["lock"].startswith("/locks/")},
               {path: contenders for path, contenders in self.model.locks.items() if contenders})

    def locks_cli(self, member):
        self._compare_locks(self.ensemble.cli_json("locks", "/locks", member=member))

    def locks_http(self, member):
        self._compare_locks(self.ensemble.http_json(member, "GET", "/v1/locks", login=ADMIN))

    def locks_library(self, _):
        expect("a lock was reported lost", self.fixture.lost.is_set(), False)
        expect("leader of /locks/election", self.fixture.ann.leader("/locks/election"), b"bob")
        for lock in self.fixture.held.values():
            expect(f"{lock.path} is held with token {lock.token}",
                   self.fixture.ann.transact([("stat", "/app")], when=[(lock.path, "token", lock.token)]).held, True)

    def _compare_leases(self, owners):
        expect("leases", {owner["id"]: owner["timeout_ms"] // 1000 for owner in owners
                          if owner["kind"] == "lease" and owner["id"] in self.model.leases}, self.model.leases)

    def leases_cli(self, member):
        self._compare_leases(self.ensemble.cli_json("lease", "ls", member=member, login=ADMIN))

    def leases_http(self, member):
        self._compare_leases(self.ensemble.http_json(member, "GET", "/v1/sessions", login=ADMIN))

    # Services.

    def _compare_instances(self, service, records):
        expect(f"service {service}", {record["address"]: pick(record, *INSTANCE_FIELDS) for record in records},
               self.model.services[service])
        expect(f"number of instances of {service}", len(records), len(self.model.services[service]))
        for record in records:
            expect(f"{record['id']} is suspect", record["suspect"], False)
            self.model.pin(f"id of {record['address']}", record["id"])

    def services_cli(self, member):
        for service in self.model.services:
            self._compare_instances(service, self.ensemble.cli_json("resolve", service, "--all", member=member))

    def services_library(self, _):
        def compare(service):
            self._compare_instances(service, [dict(found._asdict(), state=found.health, suspect=found.is_suspect)
                                              for found in self.fixture.resolvers[service].instances()])

        for service in self.model.services:
            self.ensemble.eventually(compare, service)

    def services_http(self, member):
        def compare(service):
            reply = self.ensemble.http_json(member, "GET", f"/v1/services/{service}?all")
            expect(f"{service} is stale", reply["stale"], False)
            self._compare_instances(service, reply["instances"])

        for service in self.model.services:
            self.ensemble.eventually(compare, service)

    def services_consul(self, member):
        def status(entry):
            statuses = {check["Status"] for check in entry["Checks"]}
            return next((worst for worst in ("critical", "warning") if worst in statuses), "passing")

        expect("Consul catalog",
               {name: sorted(tags) for name, tags in
                self.ensemble.http_json(member, "GET", "/v1/catalog/services").items() if name != "consul"},
               {name: sorted({tag for fields in instances.values() for tag in fields["tags"]})
                for name, instances in self.model.services.items()})
        for service, instances in self.model.services.items():
            expect(f"Consul health of {service}",
                   sorted((entry["Service"]["Address"] or entry["Node"]["Address"], entry["Service"]["Port"],
                           entry["Service"]["Tags"], status(entry))
                          for entry in self.ensemble.http_json(member, "GET", f"/v1/health/service/{service}")),
                   sorted((address, fields["port"], fields["tags"], CONSUL_STATUS[fields["state"]])
                          for address, fields in instances.items()))

    def _expect_records(self, member, name, kind, expected):
        code, sections = self.ensemble.dns(member, name, kind)
        expect(f"DNS {kind} {name}", (code, sorted(data for _, _, data in sections["ANSWER"])),
               ("NOERROR", sorted(expected)))

    def _compare_dns(self, member, service):
        usable = self.model.usable(service)
        code, sections = self.ensemble.dns(member, f"_{service}._tcp.service.synod", "SRV", "-t")
        hosts = {owner: data for owner, _, data in sections["ADDITIONAL"]}
        expect(f"DNS SRV of {service}",
               (code, sorted((hosts.get(data.split()[3], ""), int(data.split()[2]))
                             for _, _, data in sections["ANSWER"])),
               ("NOERROR", sorted((address, fields["port"]) for address, fields in usable.items())))
        self._expect_records(member, f"{service}.service.synod", "A", [a for a in usable if ":" not in a])

    def services_dns(self, member):
        for service in self.model.services:
            self.ensemble.eventually(self._compare_dns, member, service)
        self._expect_records(member, "blue.web.service.synod", "A", ["10.1.0.1"])
        self._expect_records(member, "web.service.synod", "AAAA", ["fd00::3"])
        self.ensemble.eventually(self._expect_records, member, ipaddress.ip_address("10.1.0.2").reverse_pointer, "PTR",
                                 ["web-8002.web.instance.synod."])
        for number in (1, 2, 4):
            self._expect_records(member, f"web-800{number}.web.instance.synod", "A", [f"10.1.0.{number}"])

    def health_cli(self, member):
        self.fixture.health.compare_cli(member)

    def health_consul(self, member):
        self.fixture.health.compare_consul(member)

    # Consul keys and sessions.

    def keys_consul(self, member):
        entries = self.ensemble.http_json(member, "GET", "/v1/kv/kv/?recurse")
        for key in self.model.keys:
            if not key.startswith("kv/"):
                entries += self.ensemble.http_json(member, "GET", "/v1/kv/" + key)
        expect("Consul keys", {entry["Key"]: pick(entry, "Value", "Flags", "Session", "LockIndex")
                               for entry in entries}, self.model.keys)
        for entry in entries:
            self.model.pin(f"indexes of {entry['Key']} with session {entry.get('Session')}",
                           pick(entry, "CreateIndex", "ModifyIndex"))
        expect("the node of a Consul key", self.fixture.ann.get("/kv/dir/flagged").data, b"with flags")

    def sessions_consul(self, member):
        expect("Consul sessions", {session["Name"]: session["ID"] for session in
                                   self.ensemble.http_json(member, "GET", "/v1/session/list")},
               self.model.consul_sessions)

    # Access control.

    def access_rules(self, member):
        shown = self.ensemble.cli_json("access", "show", member=member, login=ADMIN)
        expect("access control is enabled", shown["closed"], True)
        expect("rules", {(rule["subject"], rule["path"]): rule["rights"] for rule in shown["rules"]}, self.model.rules)

    def access_cli(self, member):
        ensemble = self.ensemble
        expect("read by reader", ensemble.cli("get", "/app/colour", member=member, login=READER), "blue")
        ensemble.cli_refuses("DENIED", "get", "/app/secret", member=member, login=READER)
        ensemble.cli_refuses("DENIED", "get", "/app/colour", member=member, login=Login())
        ensemble.cli_refuses("DENIED", "access", "grant", "ann", "admin", "/", member=member)
        ensemble.cli_refuses("revoked", "get", "/app/colour", member=member, login=REVOKED_CERTIFICATE)

    def access_library(self, member):
        refusals = (synod.Denied, synod.NoSpace) if self.disk_is_full else synod.Denied
        with synod.Client(member.endpoint, user=READER.user, password=READER.password) as reader:
            raises("read of /app/secret by reader", synod.Denied, reader.get, "/app/secret")
            raises("delete of /app/colour by reader", synod.Denied, reader.delete, "/app/colour")
            raises("write of /app/colour by reader", refusals, reader.put, "/app/colour", "black")
            expect("children of /app for reader", {"/app/" + node.path for node in reader.list("/app")},
                   {path for path in self.model.subtree("/app") if path.count("/") == 2} - {"/app/secret"})
        with synod.Client(member.endpoint, token=self.fixture.tokens["revoked"]) as revoked:
            raises("login with a revoked token", synod.WrongLogin, revoked.get, "/app/colour")

    def access_http(self, member):
        http, tokens = self.ensemble.http, self.fixture.tokens
        expect("read by bob", http(member, "GET", "/v1/tree/app/secret", login=Login(token=tokens["bob"])),
               self.model.nodes["/app/secret"]["data"])
        http(member, "GET", "/v1/tree/app/secret", login=READER, status=403)
        http(member, "DELETE", "/v1/tree/app/colour", login=READER, status=403)
        http(member, "GET", "/v1/tree/app/colour", login=Login(), status=401)
        http(member, "GET", "/v1/tree/app/colour", login=Login(token=tokens["revoked"]), status=401)
        try:
            status, _ = self.ensemble.request(member, "GET", "/v1/tree/app/colour", login=REVOKED_CERTIFICATE)
        except OSError:
            return  # refused in the TLS handshake
        expect("a revoked certificate is refused", status in (401, 403), True)

    def access_consul(self, member):
        self.ensemble.http(member, "GET", "/v1/kv/app/secret", login=READER, status=403)
        self.ensemble.http(member, "DELETE", "/v1/kv/kv/plain", login=READER, status=403)

    # ZooKeeper's clients and node ACLs.

    def zookeeper_nodes(self, member):
        self.fixture.zookeeper.compare_nodes(member, ("/zk", *ROOTS))

    def zookeeper_administrator(self, member):
        if self.ensemble.pki:  # without access control, ACLs bind every user
            self._compare_json_nodes("/zk", self.ensemble.cli_lines("dump", "/zk", member=member, login=ADMIN))

    def zookeeper_acls(self, member):
        self.fixture.zookeeper.check_protection(member)

    def zookeeper_acls_cli(self, member):
        self.fixture.zookeeper.check_protection_cli(member)

    def zookeeper_acls_http(self, member):
        self.fixture.zookeeper.check_protection_http(member)

    # Checks that write.

    def zookeeper_session(self, member):
        self.fixture.zookeeper.check_session(member)

    def counters(self, _):
        """Revisions, versions and sequence numbers continue."""
        newest = max(node["modified"] for node in self.model.nodes.values())
        data = b"after revision %d" % newest
        revision = self.fixture.put("/app/probe", data, guard=self.fixture.held["first"])
        expect(f"revision {revision} is greater than {newest}", revision > newest, True)
        self.model.history.append((revision, data))
        self.fixture.enqueue()

    def quota_enforced(self, member):
        if self.model.quotas:
            raises("write beyond the quota of /app/limited", synod.Quota, self.fixture.ann.put, "/app/limited/more")
            self.ensemble.http(member, "PUT", "/v1/tree/app/limited/more", b"", status=507)

    def fencing_sessions(self, _):
        """The client that has waited through the event gets the lock, with a greater token."""
        fixture, path = self.fixture, "/locks/session"
        stale = (path, fixture.held["first"].token)
        fixture.held.pop("first").release()
        printed, _ = fixture.waiter.communicate(timeout=120)
        expect("exit status of the waiting `synod lock`", fixture.waiter.returncode, 0)
        fixture.new_token(path, int(printed))
        self.model.locks[path] = []
        fixture.acquire("first", fixture.ann, path)
        raises("write with a stale token", synod.Fenced, fixture.ann.put, "/app/probe", "stale", guard=stale)
        fixture.start_waiter()

    def fencing_http(self, member):
        path = "/locks/lease"
        holder, waiter = self.model.locks[path]
        self.fixture.withdraw(path, holder["session"])
        self.fixture.contend(path, waiter["session"], holds=True)
        self.fixture.contend(path, holder["session"], holds=False)
        self.ensemble.http(member, "PUT", f"/v1/tree/app/probe?lock={path}&token={holder['token']}", b"stale",
                           status=412)

    def renewal_http(self, member):
        for lease, ttl in self.model.leases.items():
            self.ensemble.http(member, "PUT", f"/v1/leases/{lease}?ttl={ttl}")

    def renewal_consul(self, member):
        consul, sessions = self.fixture.consul, self.model.consul_sessions
        consul("session/renew/" + sessions["holder"], member=member)
        expect("a second Consul session acquires a locked key",
               consul("kv/kv/locked?acquire=" + sessions["rival"], b"taken", member).strip(), b"false")
        for agent in self.ensemble.gateways:
            if agent.name == self.fixture.agent:
                consul("agent/check/pass/service:db1", member=agent)

    def health_changes(self, member):
        self.fixture.health.check_results_change(member)

    def health_session(self, member):
        self.fixture.health.check_session_ends(member)


READS = ("nodes_cli", "nodes_library", "nodes_http", "nodes_watch", "history_cli", "idempotency_http", "quotas_cli",
         "locks_cli", "locks_library", "locks_http", "leases_cli", "leases_http",
         "services_cli", "services_library", "services_http", "services_consul", "services_dns",
         "health_cli", "health_consul", "keys_consul", "sessions_consul",
         "access_rules", "access_cli", "access_library", "access_http", "access_consul",
         "zookeeper_nodes", "zookeeper_administrator", "zookeeper_acls", "zookeeper_acls_cli", "zookeeper_acls_http",
         "versions_cli", "claims_library")
LOCAL_READS = ("nodes_library", "services_http", "services_dns", "keys_consul", "access_http")
WRITES = ("counters", "quota_enforced", "fencing_sessions", "fencing_http", "renewal_http", "renewal_consul",
          "health_changes", "health_session", "zookeeper_session", "versions_rollback", "claims_acknowledge")
