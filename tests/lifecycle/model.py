"""The expected state.  It is computed from the writes that the fixture makes, not read back from the ensemble."""

import posixpath

from interfaces import expect

NODE_FIELDS = ("kind", "version", "created", "modified", "owner", "ttl_ms", "children", "children_version", "sequence")
CONTENDER_FIELDS = ("holds", "mode", "token", "session", "value")
INSTANCE_FIELDS = ("port", "state", "weight", "zone", "tags", "metadata")


class Model:
    def __init__(self):
        self.nodes = {}  # path: data and NODE_FIELDS
        self.locks = {}  # path: contenders in queue order
        self.leases = {}  # id: time to live in seconds
        self.services = {}  # name: {address: INSTANCE_FIELDS}
        self.checks = {}  # address: {check id: status}, for the instances of health.py
        self.quotas = {}  # path: maximum number of nodes
        self.rules = {}  # (subject, path): permissions
        self.acls = {}  # path: the ACL and its version, for the nodes of zookeeper_state.py
        self.imported = {}  # path: the data and the Stat that it had in the source of an import
        self.keys = {}  # Consul key: Value, Flags, Session, LockIndex
        self.consul_sessions = {}  # id: name
        self.idempotent = {}  # Idempotency-Key: first response
        self.history = []  # (revision, data) of the writes to /app/probe that the change history must hold
        self.versions = {}  # revision: the values of the subtree of versions.py
        self.job = None  # these four are those of claims.py
        self.results = {}
        self.failures = 0
        self.paused_until = 0.0
        self._pinned = {}

    def pin(self, what, value):
        """Check a value that the ensemble chose, such as a time stamp: it must stay as it was first seen."""
        expect(what, value, self._pinned.setdefault(what, value))

    def write(self, path, data, revision, kind="persistent", owner=0, ttl_ms=0):
        if path in self.nodes:
            node = self.nodes[path]
            node.update(data=data, modified=revision, version=node["version"] + 1)
            return
        self.nodes[path] = dict(data=data, kind=kind, version=0, created=revision, modified=revision, owner=owner,
                                ttl_ms=ttl_ms, children=0, children_version=0, sequence=0)
        self._count_child(path, 1)

    def delete(self, path):
        for below in self.subtree(path):
            del self.nodes[below]
        self._count_child(path, -1)

    def _count_child(self, path, change):
        parent = self.nodes.get(posixpath.dirname(path))
        if parent:
            parent["children"] += change
            parent["children_version"] += 1
            parent["sequence"] += max(change, 0)

    def subtree(self, top):
        return {path: node for path, node in self.nodes.items() if path == top or path.startswith(top + "/")}

    def usable(self, service):
        return {address: instance for address, instance in self.services[service].items()
                if instance["state"] in ("passing", "warning")}

    def end_sessions(self):
        """Apply what a restore does: sessions end, leases stay, and the change history starts again."""
        for path in [path for path, node in self.nodes.items() if node["kind"] == "ephemeral"]:
            self.delete(path)
        for path, contenders in self.locks.items():
            self.locks[path] = [contender for contender in contenders if contender["session"] in self.leases]
        self.history = []


def contender(session, value, token=0, mode="exclusive"):
    return dict(holds=token != 0, mode=mode, token=token, session=session, value=value)


def instance(port, state="passing", weight=100, zone="", tags=(), metadata=None):
    return dict(port=port, state=state, weight=weight, zone=zone, tags=list(tags), metadata=metadata or {})
