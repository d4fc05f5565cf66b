"""A tree cache holds one revision of a subtree, follows it, and keeps it through an outage."""

import json

import synod
from cluster import Cluster
from harness import STEADY
from program import Program, until
from protocol import Failure, Remote, fails
from steps import owner_of

HISTORY = 1000
ENSEMBLE = {"settings": {**STEADY, "history_changes": HISTORY}}


def content(cache: Remote, revision: int = 0) -> dict[str, str]:
    """Wait until the cache includes REVISION, and return its data by path."""
    nodes = cache.wait(revision=revision)["nodes"]
    by_path = {node["path"]: node.get("data", "") for node in nodes}
    assert len(by_path) == len(nodes), "the snapshot repeats a node"
    return by_path


def delete(ensemble: Cluster, path: str) -> int:
    return ensemble.admin.write("delete", path, recursive=True).revision


def test_a_cache_follows_a_subtree_that_comes_and_goes(program: Program, ensemble: Cluster) -> None:
    admin, top = ensemble.admin, program.path
    cache = program.connect().cache(path=top)
    cache.has(active=True, problem=0)
    assert content(cache) == {}
    admin.put(top + "-sibling", "outside")
    for name in "db/port", "db-old/host", "db/host/zone", "db0", "db/é":  # "-" precedes "/", and "0" follows it
        admin.put(f"{top}/{name}", name, parents=True)
    revision = admin.put(f"{top}/db/port", "5432")
    others = {top: "", f"{top}/db-old": "", f"{top}/db-old/host": "db-old/host", f"{top}/db0": "db0"}
    assert content(cache, revision) == {**others, f"{top}/db": "", f"{top}/db/host": "", f"{top}/db/é": "db/é",
                                        f"{top}/db/host/zone": "db/host/zone", f"{top}/db/port": "5432"}
    for each in cache, program.connect().cache(path=top):  # from changes, and from a state
        assert each.get(path=top)["names"] == ["db", "db-old", "db0"]
        assert each.get(path=f"{top}/db")["names"] == ["host", "port", "é"]
        port = each.get(path=f"{top}/db/port")
        assert (port["data"], port["revision"], port["version"], port["names"]) == ("5432", revision, 1, [])
        with fails(synod.NotFound):
            each.get(path=f"{top}/db/por")
    assert content(cache, delete(ensemble, f"{top}/db")) == others
    assert content(cache, delete(ensemble, top)) == {}
    assert content(cache, admin.put(top, "again")) == {top: "again"}


def test_a_snapshot_has_whole_transactions(program: Program, ensemble: Cluster) -> None:
    ensemble.admin.put(program.path)
    cache, paths = program.connect().cache(path=program.path), [f"{program.path}/{n}" for n in range(8)]
    revision = ensemble.admin.put(program.path)
    for letter in "abcd":
        waiting = cache.start("wait", revision=revision + 1)
        value = letter * 100_000  # the revision takes several frames
        ensemble.admin.transact([("put", path, value) for path in paths])
        revision = ensemble.admin.stat(paths[0]).stat.modified
        values = [node.get("data", "") for node in waiting.result()["nodes"][1:]]
        assert len(values) in (0, len(paths)) and len(set(values)) <= 1
        is_latest = content(cache, revision) == {program.path: "", **dict.fromkeys(paths, value)}
        assert is_latest


def test_a_cache_serves_its_last_snapshot_during_an_outage(program: Program, ensemble: Cluster) -> None:
    ensemble.admin.put(program.path, "before")
    client = program.connect()
    early = client.cache(path=program.path)
    with program.during(ensemble.down):
        early.until(active=False, ended=False)
        assert early.get(path=program.path)["data"] == "before"
        late = client.cache(path=program.path, background=True)
        late.has(active=False, ended=False)
    revision = ensemble.admin.put(program.path, "after")
    for cache in early, late:
        assert content(cache, revision) == {program.path: "after"}
        cache.until(active=True, problem=0)


def test_a_cache_drops_nodes_whose_deletion_is_no_longer_in_the_history(program: Program, ensemble: Cluster) -> None:
    ensemble.admin.put(program.path + "/deleted", parents=True)
    cache = program.connect().cache(path=program.path)
    with program.cut_off():
        with program.during(ensemble.down):  # nothing that is sent now can reach the client later
            pass
        missed = delete(ensemble, program.path + "/deleted")
        program.together(lambda: [ensemble.admin.transact([("put", f"/app/filler{n}", "") for n in range(HISTORY)])
                                  for _ in range(3)])
        for member in ensemble.members:
            with member.client(moves="off") as local:
                until(lambda: local.history(program.path, "local").oldest_revision > missed, "the history is trimmed")
    assert content(cache, missed) == {program.path: ""}


def test_a_cache_outlasts_a_missing_permission(program: Program, ensemble: Cluster) -> None:
    client = program.connect(credentials=program.add_user())
    with fails(synod.Denied):
        client.cache(path="/app/another")
    cache = client.cache(path=program.path)
    program.revoke()
    revision = ensemble.admin.put(program.path, "secret")
    cache.until(active=False, ended=False, problem=synod.Denied.code)
    program.grant()
    cache.until(active=True, problem=0)
    assert content(cache, revision) == {program.path: "secret"}


def test_an_instance_that_becomes_a_suspect_keeps_its_data(program: Program, ensemble: Cluster) -> None:
    service, record = f"/services/{program.name}", json.dumps({"address": "127.0.0.1", "port": 80})
    paths = [f"{service}/{number}" for number in range(3)]  # so many suspects are kept
    ensemble.admin.set_brake(program.name, None)
    cache, lease = program.connect().cache(path=service), ensemble.admin.lease(3)
    ensemble.admin.transact([("put", path, record, {"lease": lease}) for path in paths])
    lease.let_go()
    until(lambda: not any(owner_of(ensemble, path) for path in paths), "the lease expires")
    revision = ensemble.admin.put(service + "/last")
    assert content(cache, revision) == {service: "", service + "/last": "", **dict.fromkeys(paths, record)}
    assert not cache.get(path=paths[0])["owner"].strip("0")


def test_a_subtree_beyond_the_limit_of_a_watch_is_refused_or_complete(program: Program, ensemble: Cluster) -> None:
    top, admin, value = "/app/huge", ensemble.admin, "x" * 2**20
    paths = [f"{top}/files/{number:03}" for number in range(130)]
    program.together(lambda: [admin.put(path, value, parents=True) for path in paths])
    program.together(lambda: admin.put(f"{top}/teams/web", "blue", parents=True))
    client = program.connect(credentials=program.add_user())

    def grant(permissions: str, path: str) -> None:
        ensemble.run("access", "grant", program.name, permissions, path)

    def check(expected: dict[str, str]) -> None:
        try:
            cache = client.cache(path=top)
        except Failure as failure:
            assert failure.is_one_of(synod.TooLarge) and "split it" in str(failure), failure
            return
        assert len(cache.get(path=f"{top}/files")["names"]) == len(paths)
        assert {path: cache.get(path=path)["data"] for path in expected} == expected
        cache.close()

    grant("read,watch", top)
    grant("none", f"{top}/teams")
    check({})
    grant("read,watch", f"{top}/teams/web")  # a listing cannot find it
    check({f"{top}/teams/web": "blue"})
