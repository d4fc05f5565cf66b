"""Builds the state that every life-cycle event runs on, and keeps the clients that hold parts of it.

    /app        every kind of node, large values, a full quota, a subtree that one user may not read
    /scratch    large subtrees that are deleted just before an event
    /locks      locks, a semaphore and an election, held and awaited by sessions and by leases
    /kv         Consul keys, one of them locked by a Consul session
    /services   three services, registered through the library and through Consul's API
    /config     stored versions: versions.py
    /queues     claims and a paused item: claims.py
    /zk         the nodes of a ZooKeeper client, some with ACLs: zookeeper_state.py

The user ann (a certificate) owns most of it, and bob (a token) has a second session.  health.py adds the rest.
"""

import base64
import os
import random
import subprocess
import threading

import synod
from claims import Claims
from health import Health
from interfaces import ADMIN, ANN, PATIENCE_S, Login, Mismatch, expect
from model import Model, contender, instance
from versions import StoredVersions
from zookeeper_state import ZooKeeperState

SESSION_TIMEOUT_S = 120
LONG_S = 3600
KEPT_LEASE_S = 20
READER = Login(user="reader", password="correct horse")
REVOKED_CERTIFICATE = Login(certificate="eve")


class Fixture:
    def __init__(self, ensemble):
        self.ensemble = ensemble
        self.model = Model()
        self.highest_token = 0  # not part of the model: a restore must not roll it back
        self.tokens = {}  # login tokens by purpose
        self.held = {}  # the library's locks by name
        self.lost = threading.Event()
        self.waiter = None
        self.health = Health(self)
        self.zookeeper = ZooKeeperState(self)
        self.versions = StoredVersions(self, READER)
        self.claims = Claims(self, READER)
        self.mirror = {}  # /app as the watch has reported it
        self.mirror_revision = 0
        self._state = {}
        self._random = random.Random(1)

    # The first release holds the core state only.

    def build_core(self):
        if self.ensemble.pki:
            self._add_users()
        os.environ.update(self.ensemble.environment(ANN))
        self.ann = self._connect()
        self.bob = self._connect(token=self.tokens.get("bob"))
        # After a restore, a resolver keeps missing instances for its client's session timeout.
        self.caller = self._connect(session_timeout=10, token=self.tokens.get("bob"))
        self._add_nodes()
        self._add_services()
        self.watch = self.ann.watch("/app", "subtree", initial=True)
        self.resolvers = {name: self.caller.resolver(name) for name in ("web", "api")}
        self.open_sessions()

    def build_gateway_state(self):
        self._add_quotas()
        self._add_lease_locks()
        self._add_consul_objects()
        self.resolvers["db"] = self.caller.resolver("db")

    def build_level_2_state(self):
        self._add_idempotent_write()
        self.health.build()
        self.zookeeper.build()
        self.resolvers.update({name: self.caller.resolver(name) for name in ("probed", "reported")})

    def _add_idempotent_write(self):
        key = f"job-{len(self.model.idempotent)}"
        created = self.post_once(self.ensemble.gateways[0], key)
        self.model.write(created["path"], b"once", created["revision"])
        self.model.idempotent[key] = created

    def post_once(self, member, key):
        return self.ensemble.http_json(member, "POST", "/v1/tree/app/queue/job-", b"once", status=201,
                                       headers={"Idempotency-Key": key})

    def close(self):
        if self.waiter:
            self.waiter.terminate()
            self.waiter.wait()

    def _connect(self, session_timeout=SESSION_TIMEOUT_S, **login):
        return synod.Client(self.ensemble.endpoints, session_timeout=session_timeout, timeout=PATIENCE_S, **login)

    def admin(self, *arguments, **options):
        return self.ensemble.cli(*arguments, login=ADMIN, **options).strip()

    def _set_up(self, *arguments, **options):
        return self.admin(*arguments, program=self.ensemble.setup_program, **options)

    def _add_users(self):
        self.model.rules = {("admin", "/"): "admin", ("dns", "/services"): "read,watch"}
        for name in ("ann", "eve"):
            self._set_up("cert", "issue", name, "--dir", self.ensemble.pki)
        self._set_up("user", "add", READER.user, stdin=READER.password)
        for purpose in ("bob", "revoked", "spare"):
            self.tokens[purpose] = self._set_up("user", "token", "bob", purpose)
        for name in ("ann", "bob", "eve"):
            self._set_up("role", "add", "writers", name)
        for path in ("/app", "/scratch", "/locks", "/kv", "/services", "/consul", "/consul/kv/services", "/zk",
                     "/imported"):
            self.grant("writers", "read,write,create,delete,lock,watch", path)
        self.grant("reader", "read,watch", "/app")
        self.grant("reader", "none", "/app/secret")
        self._set_up("user", "revoke", "--", self.tokens["revoked"])
        self._set_up("cert", "revoke", "eve", "--dir", self.ensemble.pki)

    def grant(self, subject, permissions, path):
        self._set_up("access", "grant", subject, permissions, path)
        self.model.rules[subject, path] = permissions

    def put(self, path, data=None, client=None, kind="persistent", lease=0, ttl=0, guard=None):
        client = client or self.ann
        revision = client.put(path, data, kind=kind, lease=lease or None, ttl=ttl or None, guard=guard)
        owner = client.session if kind == "ephemeral" else lease
        self.model.write(path, data, revision, "leased" if lease else "ttl" if ttl else kind, owner, ttl * 1000)
        return revision

    def enqueue(self):
        """Create a sequential node, whose number must continue the parent's counter."""
        expected = f"/app/queue/job-{self.model.nodes['/app/queue']['sequence']:010}"
        outcome = self.ann.transact([("create", "/app/queue/job-", b"job", {"sequential": True})])
        expect("the name of a sequential node", outcome.nodes[0].path, expected)
        self.model.write(expected, b"job", outcome.revision)
        return expected

    def delete(self, path):
        self.ann.delete(path, recursive=True)
        self.model.delete(path)

    def grant_lease(self):
        lease = int(self.ensemble.cli("lease", "grant", LONG_S))
        self.model.leases[lease] = LONG_S
        return lease

    def _add_nodes(self):
        self.ann.put("/locks")
        for path in ("/app", "/app/queue", "/app/sessions", "/app/large", "/app/limited", "/scratch"):
            self.put(path)
        for colour in (b"red", b"green", b"blue"):
            self.put("/app/colour", colour)
        self.put("/app/empty", b"")
        self.put("/app/Größe и 大小", "non-ASCII: é".encode())
        self.put("/app/secret", b"for writers only")
        self.put("/app/limited/only", b"fills the quota")
        self.put("/app/ttl", b"expires", ttl=LONG_S)
        self.put("/app/container", kind="container")
        self.put("/app/container/child", b"keeps its parent")
        for size in (3000, 70000, 1 << 20):
            self.put(f"/app/large/{size}", self._random.randbytes(size))
        for _ in range(3):
            last = self.enqueue()
        self.delete(last)  # the counter is now ahead of the names
        self.put("/app/leased", b"not renewed", lease=self.grant_lease())
        self.kept_lease = int(self.ensemble.cli("lease", "grant", KEPT_LEASE_S))
        self.model.leases[self.kept_lease] = KEPT_LEASE_S
        self.put("/app/kept", b"renewed by the library", lease=self.kept_lease)
        # Only after another write: a 0.1.0 leader can report a lease that it has just granted as ended.
        self.ann.keep_lease(self.kept_lease, KEPT_LEASE_S)

    def _add_services(self):
        self.model.services = {
            "web": {"10.1.0.1": instance(8001, tags=["blue"], zone="east", metadata={"rack": "r1"}),
                    "10.1.0.2": instance(8002, tags=["green"], weight=7),
                    "fd00::3": instance(8003, "warning", tags=["blue"]),
                    "10.1.0.4": instance(8004, "critical", tags=["blue"])},
            "api": {"10.2.0.1": instance(9001), "10.2.0.2": instance(9002), "10.2.0.3": instance(9003, "draining")},
        }
        for name, client in (("web", self.ann), ("api", self.bob)):
            for address, fields in self.model.services[name].items():
                client.register(name, address, fields["port"], id=f"{name}-{fields['port']}", health=fields["state"],
                                weight=fields["weight"], zone=fields["zone"] or None, tags=fields["tags"],
                                metadata=fields["metadata"])

    def _add_quotas(self):
        for path, nodes in (("/app", 10000), ("/app/limited", 2), ("/scratch", 1000000)):
            self._set_up("quota", "set", path, "--nodes", nodes)
            self.model.quotas[path] = nodes

    def consul(self, path, body=None, member=None, method="PUT"):
        return self.ensemble.http(member or self.ensemble.gateways[0], method, "/v1/" + path, body)

    def put_key(self, key, value, flags=0, session=None):
        query = f"?flags={flags}" + (f"&acquire={session}" if session else "")
        expect(f"Consul write of {key}", self.consul(f"kv/{key}{query}", value).strip(), b"true")
        self.model.keys[key] = dict(Value=base64.b64encode(value).decode(), Flags=flags, Session=session,
                                    LockIndex=1 if session else 0)

    def _add_consul_objects(self):
        self.agent = self.ensemble.gateways[0].name
        self.model.services["db"] = {"10.3.0.1": instance(5001, tags=["primary"], metadata={"engine": "sql"}),
                                     "10.3.0.2": instance(5002), "10.3.0.3": instance(5003)}
        self.consul("agent/service/register", dict(
            Name="db", ID="db1", Address="10.3.0.1", Port=5001, Tags=["primary"], Meta={"engine": "sql"},
            Check=dict(TTL="1h", Status="passing")))
        self.consul("agent/service/register", dict(Name="db", ID="db2", Address="10.3.0.2", Port=5002))
        self.consul("catalog/register", dict(
            Node="external", Address="10.3.0.3", Service=dict(Service="db", ID="db3", Port=5003)))
        for name in ("holder", "rival"):
            created = self.ensemble.http_json(self.ensemble.gateways[0], "PUT", "/v1/session/create",
                                              dict(Name=name, TTL="1h"))
            self.model.consul_sessions[name] = created["ID"]
        self.put_key("kv/plain", b"value")
        self.put_key("kv/dir/flagged", b"with flags", flags=42)
        self.put_key("kv/dir/large", self._random.randbytes(50000))
        self.put_key("kv/locked", b"held", session=self.model.consul_sessions["holder"])

    # Locks.

    def new_token(self, lock, token):
        """Record a fencing token, which must be greater than every token seen before."""
        if token <= self.highest_token:
            raise Mismatch(f"{lock}: fencing token {token} is not greater than the earlier {self.highest_token}")
        self.highest_token = token
        return token

    def acquire(self, name, client, path, shared=False):
        lock = self.held[name] = client.lock(path, name, shared=shared, wait=PATIENCE_S,
                                             on_lost=lambda _: self.lost.set())
        self.model.locks.setdefault(path, []).append(
            contender(client.session, name, self.new_token(path, lock.token), "shared" if shared else "exclusive"))

    def contend(self, path, lease, holds, holders=1):
        """Take a lock for a lease, or join its queue."""
        query = f"lease={lease}&wait={30 if holds else 0.01}" + (f"&holders={holders}" if holders > 1 else "")
        reply = self.ensemble.http_json(self.ensemble.gateways[-1], "PUT", f"/v1/locks{path}?{query}", b"lease",
                                        status=200 if holds else 202)
        queue = [other for other in self.model.locks.get(path, []) if other["session"] != lease]
        token = self.new_token(path, reply["token"]) if holds else 0
        self.model.locks[path] = queue + [contender(lease, "lease", token, "semaphore" if holders > 1 else "exclusive")]

    def withdraw(self, path, lease):
        self.ensemble.http(self.ensemble.gateways[0], "DELETE", f"/v1/locks{path}?lease={lease}")
        self.model.locks[path] = [other for other in self.model.locks[path] if other["session"] != lease]

    def _add_lease_locks(self):
        first, second = self.grant_lease(), self.grant_lease()
        self.contend("/locks/lease", first, holds=True)
        self.contend("/locks/lease", second, holds=False)
        for lease in (first, second):
            self.contend("/locks/semaphore", lease, holds=True, holders=2)
        self.contend("/locks/mixed", second, holds=False)

    def start_waiter(self):
        """Queue `synod lock` behind ann.  It prints its token and ends when it gets the lock."""
        self.waiter = subprocess.Popen(
            self.ensemble.command("lock", "/locks/session", "--value", "waiter", "--session-timeout",
                                  SESSION_TIMEOUT_S, "--", "printenv", "SYNOD_LOCK_TOKEN"),
            env=self.ensemble.environment(ANN), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)

        def queued():
            contenders = self.ann.list("/locks/session")
            expect("contenders for /locks/session", [node.data for node in contenders], [b"first", b"waiter"])
            return contenders[1].stat.owner

        self.model.locks["/locks/session"].append(contender(self.ensemble.eventually(queued), "waiter"))

    def open_sessions(self):
        """Create everything that belongs to a session, except registrations, which the library renews itself."""
        self.lost.clear()
        self.put("/app/sessions/ann", b"here", kind="ephemeral")
        self.put("/app/sessions/bob", b"here too", client=self.bob, kind="ephemeral")
        self.acquire("first", self.ann, "/locks/session")
        self.acquire("mixed", self.ann, "/locks/mixed")
        self.acquire("reader 1", self.ann, "/locks/shared", shared=True)
        self.acquire("reader 2", self.bob, "/locks/shared", shared=True)
        leader = self.held["leader"] = self.bob.lead("/locks/election", "bob", wait=PATIENCE_S,
                                                     on_lost=lambda _: self.lost.set())
        self.model.locks["/locks/election"] = [
            contender(self.bob.session, "bob", self.new_token("/locks/election", leader.token))]
        self.start_waiter()

    # Changes around an event.

    def delete_subtree(self, count=4000):
        """Delete a subtree so large that its rows are removed in the background, and reuse one of its names."""
        top = "/scratch/tree"
        if top in self.model.nodes:
            self.delete(top)
        self.put(top)
        for first in range(0, count, 125):
            self.ann.transact([("create", f"{top}/{number}", b"doomed") for number in range(first, first + 125)])
        revision = self.ann.transact([("delete", top, None, {"recursive": True}), ("create", top),
                                      ("create", f"{top}/7", b"new")]).revision
        self.model.delete(top)
        self.model.write(top, None, revision)
        self.model.write(f"{top}/7", b"new", revision)
        return revision

    def write_bulk(self, megabytes):
        """Write enough to push everything older out of a small journal and a small change history."""
        self.put("/scratch/bulk")
        for number in range(megabytes):
            self.put(f"/scratch/bulk/{number}", self._random.randbytes(1000000))
        self.model.history = []

    def follow_watch(self):
        """Apply the events that have arrived to the mirror.  Each change must come once and in order."""
        while event := self.watch.next(0):
            if event.kind == "state":
                self._state.update({node.path: (node.data, node.stat.version) for node in event.nodes})
                if not event.more:
                    self.mirror, self.mirror_revision, self._state = self._state, event.revision, {}
            for change in event.changes:
                known = self.mirror.get(change.path)
                expect(f"watch: {change.path} at revision {change.revision} is new",
                       change.revision > self.mirror_revision, True)
                expect(f"watch: {change.path} is known when {change.kind}", known is None, change.kind == "created")
                if change.kind == "deleted":
                    del self.mirror[change.path]
                    continue
                expect(f"watch: version of {change.path}", change.version, known[1] + 1 if known else 0)
                self.mirror[change.path] = (change.data, change.version)
            if event.changes and not event.more:
                self.mirror_revision = event.changes[-1].revision
