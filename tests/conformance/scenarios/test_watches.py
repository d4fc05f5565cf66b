"""Watches report each change once and in order, or else a state."""

import pytest

import synod
from cluster import Cluster
from early_state import RefusingRelay
from program import Program, until
from protocol import fails
from steps import changes, state_of

HISTORY = 2000
ENSEMBLE = {"settings": {"history_changes": HISTORY}}


def create_nodes(ensemble: Cluster, parent: str, count: int) -> list[str]:
    paths = [f"{parent}/{number:06}" for number in range(count)]
    for first in range(0, count, 1000):
        ensemble.admin.transact([("put", path, path[-6:], {"parents": True}) for path in paths[first:first + 1000]])
    return paths


@pytest.mark.parametrize("scope, depth", [("node", 1), ("children", 2), ("subtree", 3)])
def test_a_watch_covers_its_scope(program: Program, ensemble: Cluster, scope: str, depth: int) -> None:
    paths = [program.path, program.path + "/a", program.path + "/a/b"]
    watch = program.connect().watch(path=program.path, scope=scope)
    with fails(synod.Timeout):
        watch.next(timeout=0.05)
    revisions = [ensemble.admin.put(path, "1") for path in paths]
    expected = [{"revision": revision, "kind": "created", "path": path, "data": "1"}
                for revision, path in zip(revisions, paths[:depth])]
    expected.append({"revision": ensemble.admin.put(paths[0], "2"), "kind": "modified", "path": paths[0], "data": "2"})
    assert changes(watch, depth + 1) == expected
    ensemble.admin.delete(paths[2])
    ensemble.admin.delete(paths[1])
    ensemble.admin.delete(paths[0])
    assert [(change["kind"], change["path"]) for change in changes(watch, depth)] == [
        ("deleted", path) for path in reversed(paths[:depth])]
    waiting = watch.start("next")
    watch.close()
    with fails():
        waiting.result()


def test_a_watch_begins_with_a_state_or_after_a_revision(program: Program, ensemble: Cluster) -> None:
    client, node = program.connect(), program.path + "/a"
    assert state_of(client.watch(path=program.path, scope="subtree", initial=True).next()) == {}
    revisions = [ensemble.admin.put(node, str(number), parents=True) for number in range(3)]
    current = client.watch(path=program.path, scope="subtree", initial=True)
    state = current.next()
    assert state_of(state) == {program.path: "", node: "2"} and state["revision"] >= revisions[-1]
    resumed = client.watch(path=node, scope="node", after=revisions[0])
    revisions.append(ensemble.admin.put(node, "3"))
    assert [change["revision"] for change in changes(current, 1)] == revisions[3:]
    assert [change["revision"] for change in changes(resumed, 3)] == revisions[1:]


def test_a_retry_after_early_pieces_repeats_no_node(program: Program, ensemble: Cluster) -> None:
    ensemble.admin.put(program.path, "once")
    relay = program.cleanup.enter_context(RefusingRelay(ensemble))
    watch = program.connect(endpoints=relay.address).watch(path=program.path, scope="node", initial=True)
    assert state_of(watch.next()) == {program.path: "once"}
    assert relay.has_refused


def test_a_watch_has_no_gap_when_members_fail(program: Program, ensemble: Cluster) -> None:
    watch, revisions = program.connect().watch(path=program.path, scope="node"), []
    for member in ensemble.members:
        with program.cut_off():
            revisions.append(ensemble.admin.put(program.path))
            program.together(member.restart)
        revisions.append(ensemble.admin.put(program.path))
        assert [change["revision"] for change in changes(watch, 2)] == revisions[-2:]


def test_a_watch_leaves_a_member_that_is_cut_off_from_the_others(program: Program, ensemble: Cluster) -> None:
    member = program.together(ensemble.followers)[0]
    watch = program.connect(endpoints=member.endpoint).watch(path=program.path, scope="node")
    with program.during(lambda: ensemble.partitioned(member)):
        revision = ensemble.admin.put(program.path)
        assert changes(watch, 1)[0]["revision"] == revision


def test_a_slow_reader_misses_nothing(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    watch = client.watch(path="/app/slow", scope="node")
    values = [letter * 500_000 for letter in "abcdefghijklmnopqrst"]
    program.together(lambda: [ensemble.admin.put("/app/slow", value) for value in values])
    client.put(path=program.path)  # the unread events do not block requests
    assert [change["data"] for change in changes(watch, len(values))] == values


def test_a_state_replaces_changes_that_are_no_longer_kept(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    watch = client.watch(path=program.path, scope="node")
    first = ensemble.admin.put(program.path, "seen")
    changes(watch, 1)

    def is_compacted(member: synod.Client) -> bool:
        return member.history(program.path, "local").oldest_revision > missed

    with program.cut_off():
        with program.during(ensemble.down):  # nothing that is sent now can reach the client later
            pass
        missed = ensemble.admin.put(program.path, "missed")
        program.together(lambda: create_nodes(ensemble, "/app/filler", 3 * HISTORY))
        for member in ensemble.members:
            with member.client(moves="off") as local:
                until(lambda: is_compacted(local), "the history is trimmed")
    for event in watch.next(), client.watch(path=program.path, scope="node", after=first).next():
        assert event["compacted"] and state_of(event) == {program.path: "missed"}
    revision = ensemble.admin.put(program.path)
    assert changes(watch, 1)[0]["revision"] == revision


def test_a_watch_ends_when_its_permission_is_revoked(program: Program, ensemble: Cluster) -> None:
    watch = program.connect(credentials=program.add_user()).watch(path=program.path, scope="node")
    program.revoke()
    ensemble.admin.put(program.path, "secret")
    with fails(synod.Denied):
        watch.next()


def test_a_watch_begins_with_the_state_of_100000_nodes(program: Program, ensemble: Cluster) -> None:
    paths = program.together(lambda: create_nodes(ensemble, "/app/large", 100_000))
    watch = program.connect().watch(path="/app/large", scope="subtree", initial=True)
    is_complete = state_of(watch.next()) == {"/app/large": "", **{path: path[-6:] for path in paths}}
    assert is_complete
    revision = program.together(lambda: ensemble.admin.put(paths[-1]))
    assert changes(watch, 1)[0]["revision"] == revision
