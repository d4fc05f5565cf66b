"""Reads, writes and transactions."""

import inspect
import pickle

import pytest

import synod
import synod.aio
from harness import check_closing, until

ENSEMBLE = {"size": 1}
READ_ONLY = [("world", "anyone", "ra")]


def test_writes_and_reads(client, path):
    assert not client.exists(path)
    assert client.create(path + "/a", "1", parents=True) == path + "/a"
    revision = client.set(path + "/a", bytearray(b"2\0"))
    node = client.get(path + "/a")
    assert (node.path, node.data, node.stat.version, node.stat.modified) == (path + "/a", b"2\0", 1, revision)
    assert client.get(path).data is None
    assert client.stat(path + "/a").data is None and client.stat(path + "/a").stat.data_size == 2
    client.put(path + "/a/b", memoryview(b""))
    assert client.get(path + "/a/b").data == b""
    assert client.count(path) == 2
    for error, call in ((synod.Exists, lambda: client.create(path)), (synod.NotEmpty, lambda: client.delete(path)),
                        (synod.NotFound, lambda: client.set(path + "/x")), (synod.BadPath, lambda: client.get("x")),
                        (synod.NoParent, lambda: client.put(path + "/x/y"))):
        with pytest.raises(error):
            call()
    assert client.delete(path, recursive=True) == 3


def test_listing_in_pages(client, path):
    revision = client.transact([("put", path, "top")] + [("put", f"{path}/{i}", str(i)) for i in range(5)]).revision
    page = client.list(path, limit=2)
    assert [(child.path, child.data) for child in page] == [("0", b"0"), ("1", b"1")]
    assert page.more and page.revision >= revision and page.stat.children == 5
    rest = client.list(path, after="1", data=False)
    assert [(child.path, child.data, child.stat.data_size) for child in rest] == [(n, None, 1) for n in "234"]
    assert not rest.more
    assert client.names(path, after="2", limit=1) == ["3"]


def test_consistency(client, path):
    revision = client.put(path, "x")
    assert client.get(path, at_least=revision).data == client.get(path, "ordered").data == b"x"
    assert client.get(path).staleness == 0
    with pytest.raises((synod.Timeout, synod.NoQuorum)):
        client.get(path, timeout=0.1, at_least=revision + 10**6)


def test_a_local_read_reports_its_staleness(synod_ensemble_factory):
    ensemble = synod_ensemble_factory(2)
    client = ensemble["a"].client()
    client.put("/x", "1")
    client.get("/x")  # a follower has applied the write after this
    ensemble["b"].kill()
    until(lambda: client.get("/x", "local").staleness > 0)
    assert client.list("/", "local").staleness > 0 and client.get_many(["/x"], "local")[0].staleness > 0


@pytest.mark.parametrize("when, holds", [
    ({"version": 1}, True), ({"version": 0}, False), ({"version": (">", 0), "data": "b"}, True),
    ({"version": ("<", 1)}, False), ({"data": ("!=", "b")}, False), ({"/missing": {"exists": False}}, True),
    ([(None, "children", 0), ("/missing", "exists", 1)], False), ([(None, "version", "!=", 7)], True)])
def test_conditions(client, path, when, holds):
    client.put(path, "a")
    client.put(path, "b")
    if isinstance(when, dict):
        with_paths = when if "/missing" in when else {path: when}
    else:
        with_paths = [(row[0] or path, *row[1:]) for row in when]
    assert client.transact([], when=with_paths).held == holds
    if holds:
        client.put(path, "c", when=when)
    else:
        with pytest.raises(synod.Conflict):
            client.put(path, "c", when=when)


def test_write_returns_the_whole_result(client, path):
    created = client.write("create", path, "old")
    assert (created.path, created.stat.created, created.previous) == (path, created.revision, None)
    written = client.write("put", path, "new", previous=True)
    assert (written.previous.data, written.stat.version) == (b"old", 1)
    deleted = client.write("delete", path, previous=True)
    assert (deleted.path, deleted.previous.data, deleted.deleted, deleted.stat) == (path, b"new", 1, None)


def test_kinds_of_nodes(client, path):
    client.create(path, kind="container", sequence_min=41)
    first = client.create(path + "/n", sequential=True, idempotency_key="key")
    assert first == path + "/n0000000041" == client.create(path + "/n", sequential=True, idempotency_key="key")
    assert client.stat(path).stat.kind == 3
    assert client.write("put", path + "/e", kind="ephemeral").stat.owner == client.session
    assert client.write("put", path + "/t", ttl=100 * 86400).stat.ttl_ms == 100 * 86400_000
    assert client.write("put", path + "/s", kind="service", brake_percent=30).stat.mode == 30
    with client.lease(60) as lease:
        assert client.write("put", path + "/l", lease=lease).stat.owner == lease.id
    with pytest.raises(synod.Fenced):
        client.put(path, guard=(path + "/lock", 1))


def test_history_has_causes(ensemble, client, path):
    def close_a_client(suffix):
        node = f"{path}{suffix}/e"
        revision = client.put(path + suffix, "top")
        with ensemble.client(session_timeout=3600) as owner:
            owner.put(node, "x", kind="ephemeral")
        return lambda: not client.exists(node) and (path + suffix, revision)

    path, start = check_closing(close_a_client)
    history = client.history(path, start=start, recursive=True)
    assert [(c.kind, c.data, c.cause) for c in history] == [
        ("created", b"top", "request"), ("created", b"x", "request"), ("deleted", None, "closed")]
    assert history.revision >= history[-1].revision and not history.more
    assert [change.data for change in client.history(path, data=False)] == [None]
    assert client.history(path, recursive=True, limit=1).more


def test_quotas(ensemble, client, path):
    client.put(path)
    ensemble.run("quota", "set", path, "--nodes", "5")
    quota, = until(lambda: [q for q in client.quotas(path) if not q.is_counting])
    assert (quota.path, quota.nodes_max, quota.bytes_max) == (path, 5, None)


def test_acls_and_permissions(ensemble, client, path, name):
    client.create(path, acl=READ_ONLY)
    assert client.get_acl(path) == READ_ONLY and client.stat(path).stat.acl_summary != 0
    user = ensemble.client(credentials=ensemble.add_user(name, {path: "read,write"}))
    with pytest.raises(synod.Denied):
        user.set(path, "x")
    assert client.set_acl(path, [("world", "anyone", "cdrwa")], when={"access_version": 0}) == 1
    user.set(path, "x")
    access, denied = user.read_transact([("access", path), ("get", "/other")]).results
    assert access.permissions == {"read", "write"} and isinstance(denied.error, synod.Denied)
    with pytest.raises(synod.Denied, match="/other"):
        user.get_many([path, "/other"])


def test_a_transaction_with_every_verb(client, path):
    outcome = client.transact([
        ("create", path, "0"), ("create", path + "/n", None, {"sequential": True}), ("put", path + "/p", "1"),
        ("set", path, "2", {"previous": True, "stat": True}), ("check", path, {"when": {"version": 1}}),
        ("get", path), ("stat", path), ("list", path, {"limit": 1}), ("set_acl", path + "/p", {"acl": READ_ONLY}),
        ("get_acl", path + "/p"), ("delete", path, {"recursive": True})])
    held, nodes, revision = outcome
    results = outcome.results
    assert held and len(nodes) == 11 and all(node.revision == revision for node in nodes)
    assert nodes[1].path == path + "/n0000000000" and nodes[5].data == b"2"
    assert (results[3].previous.data, results[3].node.stat.version) == (b"0", 1)
    assert [child.path for child in results[7].children] == ["n0000000000"] and results[7].more
    assert results[9].acl == READ_ONLY and results[10].deleted == 3


@pytest.mark.parametrize("branch", ["then", "otherwise"])
@pytest.mark.parametrize("bad, error", [("/missing", synod.NotFound), ("/bad//path", synod.BadPath)])
def test_a_failed_transaction_names_its_operation(client, path, branch, bad, error):
    branches = {"then": [("get", "/")] * 3, "otherwise": [("get", "/")] * 3, branch: [("put", path), ("delete", bad)]}
    with pytest.raises(error, match=f"operation 1 of {branch} .delete {bad}") as raised:
        client.transact(when={"/": {"exists": branch == "then"}}, **branches)
    copy = pickle.loads(pickle.dumps(raised.value))
    assert (copy.failed_index, copy.failed_verb, copy.failed_path) == (1, "delete", bad)
    assert not client.exists(path)


def test_reads_at_one_revision(client, path):
    client.put(path + "/a", "1", parents=True)
    first, missing = client.get_many([path + "/a", path + "/b"])
    assert (first.data, missing) == (b"1", None) and first.revision >= first.stat.modified
    outcome = client.read_transact([], {path: {"children": 0}}, [("list", path), ("get", path + "/b")])
    assert not outcome.held and outcome.results[0].children[0].data == b"1"
    assert isinstance(outcome.results[1].error, synod.NotFound) and outcome.results[1].node is None


def test_values_keep_their_length_and_survive_pickle(client, path):
    client.create(path, acl=READ_ONLY)
    node = client.get(path)
    node.staleness = 1.5
    values = [node, node.stat, client.history(path)[0], client.transact([("get", path)]), client.list("/"),
              client.history(path)]
    assert [len(value) for value in values[:4]] == [4, 17, 6, 3]
    for value in values:
        copy = pickle.loads(pickle.dumps(value))
        assert copy == value and type(copy) is type(value) and vars(copy) == vars(value) != {}


@pytest.mark.parametrize("error, call", [
    (TypeError, lambda c: c.put("/x", 1)), (TypeError, lambda c: c.put("/x", colour=1)),
    (TypeError, lambda c: c.get(None)), (TypeError, lambda c: c.get_many("/x")),
    (TypeError, lambda c: c.put("/x", when={"version": [1]})), (TypeError, lambda c: c.put("/x", guard="/lock")),
    (TypeError, lambda c: c.put("/x", lease="1")), (TypeError, lambda c: c.transact(("put", "/x"))),
    (TypeError, lambda c: c.set_acl("/x", ("world", "anyone", "r"))),
    (TypeError, lambda c: c.transact([("list", "/x", {"limt": 1})])),
    (ValueError, lambda c: c.put("/x\0y")), (ValueError, lambda c: c.put("/x", when={"version": -1})),
    (ValueError, lambda c: c.put("/x", when={"version": (">=", 1)})), (ValueError, lambda c: c.put("/x", ttl=2**40)),
    (ValueError, lambda c: c.put("/x", lease=2**64 + 1)), (ValueError, lambda c: c.list("/", limit=0)),
    (ValueError, lambda c: c.get("/", "local", at_least=1)), (ValueError, lambda c: c.write("get", "/x")),
    (ValueError, lambda c: c.transact([], when={"version": 1})), (ValueError, lambda c: c.transact([("put",)])),
    (ValueError, lambda c: c.read_transact([("put", "/x")]))])
def test_bad_arguments(client, error, call):
    with pytest.raises(error):
        call(client)


def test_both_apis_have_the_same_parameters():
    for module, mixin in (("nodes", "NodesMixin"), ("transactions", "TransactionsMixin"), ("watches", "WatchesMixin"),
                          ("caches", "CachesMixin")):
        for name, method in vars(getattr(getattr(synod, module), mixin)).items():
            if inspect.isfunction(method):
                other = getattr(synod.aio.Client, name)
                assert inspect.signature(method).parameters == inspect.signature(other).parameters


async def test_asyncio(aio_client, path):
    client = aio_client
    assert not await client.exists(path)
    assert await client.create(path + "/a", "1", parents=True) == path + "/a"
    revision = await client.set(path + "/a", "2", when={"version": 0})
    assert (await client.get(path + "/a", at_least=revision)).data == b"2"
    assert (await client.write("put", path + "/a", "3", previous=True)).previous.data == b"2"
    assert await client.put(path + "/b") == (await client.stat(path + "/b")).stat.created
    assert [child.data for child in await client.list(path, limit=1)] == [b"3"]
    assert await client.names(path) == ["a", "b"] and await client.count(path) == 2
    assert len(await client.history(path + "/a")) == 3 and await client.quotas(path) == []
    assert await client.set_acl(path + "/b", READ_ONLY) == 1 and await client.get_acl(path + "/b") == READ_ONLY
    assert (await client.get_many([path + "/a"]))[0].data == b"3"
    assert (await client.read_transact([("get", path + "/a")])).nodes[0].data == b"3"
    with pytest.raises(synod.Exists, match="operation 0"):
        await client.transact([("create", path)])
    assert await client.delete(path, recursive=True) == 3
