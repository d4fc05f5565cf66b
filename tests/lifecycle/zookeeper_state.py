"""The part of the state that a ZooKeeper client has built, and its checks.

    /zk/secret      readable with a digest only; it has an open child and the session's ephemeral node
    /zk/later       written while it was open, and protected afterwards
    /zk/local       readable from the loopback network, which the callers of a gateway are not credited with
    /zk/gone        was protected and is deleted: only the history has its data
    /zk/container   a container with a child whose name has 3,000 bytes
    /zk/watched     changed by a native client in every check
    /zk/certified   from feature level 3: readable with ann's certificate, but not through a gateway
    /imported       from feature level 3: has the versions, times and zxids of another ensemble

One session lives through all events.  Like a real client it resumes when its connection is closed, and then sends its
identity and its watches again.
"""

import base64
import hashlib
import posixpath

import wire
from interfaces import ANN, Mismatch, expect

CREDENTIALS = "keeper:correct horse"
DIGEST = "keeper:" + base64.b64encode(hashlib.sha1(CREDENTIALS.encode()).digest()).decode()
PRIVATE = [(wire.ALL, "digest", DIGEST)]
LOCAL = PRIVATE + [(wire.READ, "ip", "127.0.0.0/8")]
OPEN = list(wire.OPEN_ACL)
SECRET = b"top secret"
PROTECTED = ("/zk/secret", "/zk/later")
EPHEMERAL = "/zk/secret/hidden-session"
LONG_NAME = "/zk/container/" + "n" * 3000
WATCHED = ("/zk/watched", "/zk/secret")
IMPORTED = ("/imported", "/imported/leaf")
MODES = {"persistent": wire.PERSISTENT, "ephemeral": wire.EPHEMERAL, "container": wire.CONTAINER}
SESSION_TIMEOUT_MS = 3600000


class Disconnected(Mismatch):
    """A member closes its ZooKeeper connections when it stops, or stays without a leader."""


def succeeded(response, request):
    expect(f"error of {request.text:.100}", response.error, wire.OK)
    return response.body


def expect_no_secret(what, output):
    expect(f"{what} has a part of /zk", b"zk/watched" in output, True)
    expect(f"{what} shows the data of /zk/secret, /zk/later or /zk/gone",
           SECRET in output or base64.b64encode(SECRET) in output, False)
    expect(f"{what} shows the children of /zk/secret", b"hidden" in output, False)


class ZooKeeperState:
    def __init__(self, fixture):
        self.fixture = fixture
        self.ensemble = fixture.ensemble
        self.client = None
        self.watches = set()  # the data watches that have not fired
        self.events = []

    @property
    def model(self):
        return self.fixture.model

    # Connections.

    def _connect(self, member, **options):
        return wire.Client(member.zookeeper, tls=self.ensemble.tls_context(ANN.certificate), **options)

    def _until_connected(self, action):
        """Repeat ACTION while it loses its connection.  A wrong result is not retried."""
        def attempt():
            try:
                return action(), None
            except Mismatch as error:
                return None, error
            except OSError as error:
                raise Disconnected(f"ZooKeeper connection: {error}") from error

        result, error = self.ensemble.eventually(attempt)
        if error:
            raise error
        return result

    def _visit(self, member, check):
        """Run CHECK with a new session at MEMBER."""
        def visit():
            with self._connect(member) as client:
                client.ok(wire.sync())
                check(client)
                client.call(wire.close_session())

        self._until_connected(visit)

    def _note(self, events):
        self.events += events
        self.watches -= {event.path for event in events}

    def _move(self, member):
        """Resume the session at MEMBER, or open it."""
        previous = self.client
        if previous:
            previous.disconnect()
            self._note(previous.take_events())
        self.client = self._connect(member, timeout_ms=SESSION_TIMEOUT_MS, resume=previous)
        seen = self.client.zxid
        try:
            for request in (wire.auth(CREDENTIALS), wire.set_watches(seen, data=sorted(self.watches))):
                self.client.ok(request)
        except OSError:
            self.client.zxid = seen
            self.client.disconnect()
            raise

    def _call(self, request, error_if_repeated=wire.OK):
        """Return the body of the response.  A write whose first response was lost fails with ERROR_IF_REPEATED."""
        attempts = 0

        def call():
            nonlocal attempts
            attempts += 1
            if attempts > 1:
                self._move(self.ensemble.members[attempts % len(self.ensemble.members)])
            return self.client.call(request)

        response = self._until_connected(call)
        self._note(response.events)
        return None if attempts > 1 and response.error == error_if_repeated != wire.OK else succeeded(response, request)

    # Building.

    def _create(self, path, data, acl=None, kind="persistent"):
        self._call(wire.create(path, data, MODES[kind], acl or OPEN), wire.NODE_EXISTS)
        owner = self.client.session if kind == "ephemeral" else 0
        self.model.write(path, data, self._call(wire.exists(path)).czxid, kind, owner)
        self.model.acls[path] = (acl or OPEN, 0)

    def _set_acl(self, path, acl):
        version = self.model.acls[path][1]
        self._call(wire.set_acl(path, acl, version), wire.BAD_VERSION)
        self.model.acls[path] = (acl, version + 1)

    def _open_session(self):
        self.client, self.watches, self.events = None, set(), []
        self._until_connected(lambda: self._move(self.ensemble.members[0]))

    def _watch(self):
        for path in WATCHED:
            self._call(wire.get_data(path, watch=True))
            self.watches.add(path)

    def build(self):
        self._open_session()
        self._create("/zk", b"")
        self._create("/zk/watched", b"first")
        self._create("/zk/secret", SECRET, PRIVATE)
        self._create("/zk/secret/hidden-child", b"open")
        self._create(EPHEMERAL, SECRET, PRIVATE, "ephemeral")
        self._create("/zk/later", SECRET)
        self._set_acl("/zk/later", PRIVATE)
        self._create("/zk/local", b"for this host", LOCAL)
        self._create("/zk/gone", SECRET, PRIVATE)
        self._call(wire.delete("/zk/gone"), wire.NO_NODE)
        self.model.delete("/zk/gone")
        self._create("/zk/container", b"", kind="container")
        self._create(LONG_NAME, None)
        self._watch()

    def build_level_3(self, source: str) -> None:
        """SOURCE is the ZooKeeper port of a new ensemble."""
        self._create("/zk/certified", b"for ann", [(wire.ALL, "x509", "CN=ann")])
        with self._until_connected(lambda: wire.Client(source)) as client:
            for path in IMPORTED:
                client.ok(wire.create(path, b"first"))
                client.ok(wire.set_data(path, b"second"))
                client.ok(wire.set_acl(path, OPEN, 0))
            self.model.imported = {path: client.ok(wire.get_data(path)) for path in IMPORTED}
        self.fixture.admin("import", "--from-zookeeper", source, IMPORTED[0])

    def restored(self):
        """A restore has ended the session.  The backup of an earlier release has no nodes of it."""
        if not self.model.acls:
            return
        try:
            self._until_connected(lambda: self._move(self.ensemble.members[0]))
        except wire.Expired:
            self._open_session()
            self._create(EPHEMERAL, SECRET, PRIVATE, "ephemeral")
            self._watch()
            return
        raise Mismatch("the ZooKeeper session has survived a restore")

    # Checks.

    def _expected(self, path):
        node = self.model.nodes[path]
        acl, acl_version = self.model.acls.get(path, (OPEN, 0))
        children = sorted(posixpath.basename(other) for other in self.model.nodes if posixpath.dirname(other) == path)
        return dict(data=node["data"], children=children, acl=acl, aversion=acl_version, czxid=node["created"],
                    mzxid=node["modified"], version=node["version"], cversion=node["children_version"],
                    owner=node["owner"])

    def compare_nodes(self, member, roots):
        def compare(client):
            client.ok(wire.auth(CREDENTIALS))
            for path in [path for root in roots for path in self.model.subtree(root)]:
                requests = [wire.get_data(path), wire.get_children(path), wire.get_acl(path)]
                (data, stat), children, (acl, _) = map(succeeded, client.pipeline(requests), requests)
                found = dict(stat._asdict(), data=data, children=children, acl=acl)
                expected = self._expected(path)
                expect(f"{path:.100}", {field: found[field] for field in expected}, expected)
            for path, node in self.model.imported.items():
                request = wire.get_data(path)
                expect(path, succeeded(client.call(request), request), node)

        self._visit(member, compare)

    def check_protection(self, member):
        def check(client):
            client.ok(wire.auth("keeper:wrong"))
            for path in PROTECTED:
                for request in (wire.get_data(path), wire.get_children(path), wire.get_acl(path),
                                wire.delete(path + "/hidden-child")):
                    expect(f"{request.text} without the digest", client.call(request).error, wire.NO_AUTH)
            request = wire.get_acl("/zk/local")
            expect(request.text, succeeded(client.call(request), request)[0],
                   [(wire.ALL, "digest", "keeper:x"), LOCAL[1]])

        self._visit(member, check)

    def check_protection_cli(self, member):
        for path in PROTECTED:
            self.ensemble.cli_refuses("DENIED", "get", path, member=member)
        self.ensemble.cli_refuses("DENIED", "delete", "-r", "/zk", member=member)
        expect("/zk/local", self.ensemble.cli("get", "/zk/local", member=member), "for this host")
        history = self.ensemble.run("--json", "log", "-r", "/zk", member=member)
        expect("the history is read, or gone", history.returncode == 0 or "COMPACTED" in history.stderr, True)
        if "zk/watched" in history.stdout:  # a restore and bulk writes end the history
            expect_no_secret("the history", history.stdout.encode())

    def check_protection_http(self, member):
        certified = ["tree/zk/certified"] if "/zk/certified" in self.model.nodes else []
        for target in ("tree/zk/secret", "kv/zk/later", "tree/zk/local", *certified):
            status, _ = self.ensemble.request(member, "GET", "/v1/" + target)
            expect(f"/v1/{target} is refused", status in (401, 403), True)
        expect_no_secret("Consul's listing", self.ensemble.http(member, "GET", "/v1/kv/zk/?recurse"))

    def check_session(self, member):
        """The watches from before the event fire exactly for what has changed, and the session can still write."""
        self.fixture.put("/zk/watched", b"after revision %d" % self.model.nodes["/zk/watched"]["modified"])
        self._call(wire.sync())
        owned = self._call(wire.get_ephemerals())
        events, self.events = self.events, []
        expect("ZooKeeper events", events, [wire.Event(wire.DATA_CHANGED, "/zk/watched")])
        expect("the session's ephemeral nodes", owned, [EPHEMERAL])
        self._until_connected(lambda: self._move(member))
        self._set_acl("/zk/later", PRIVATE)
        self._watch()
