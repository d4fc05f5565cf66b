"""At its user's watch limit, a client holds only what it can monitor."""

import synod
from cluster import Cluster
from harness import STEADY
from program import Program, until
from protocol import Failure, Remote, fails
from steps import await_contenders, changes, contenders, throughout

ENSEMBLE = {"settings": STEADY}
WATCHES = 3


def connect_at_watch_limit(program: Program, ensemble: Cluster) -> tuple[Remote, list[Remote]]:
    """Return a client, and the watches that leave it no room for another."""
    client, watches = program.connect(credentials=program.add_user()), []
    ensemble.admin.put(f"/synod/access/limits/{program.name}", f"watches={WATCHES}", parents=True)

    def is_refused() -> bool:
        try:
            watches.append(client.watch(path=program.path, scope="node"))
            return False
        except Failure as failure:
            assert failure.is_one_of(synod.Limit), failure
            return True
    until(is_refused, "the limit applies")
    return client, watches


def test_a_lock_at_the_watch_limit_is_refused_or_monitored(program: Program, ensemble: Cluster) -> None:
    (client, watches), path = connect_at_watch_limit(program, ensemble), program.path + "/lock"
    try:
        lock = client.lock(path=path, try_=True)
    except Failure as failure:
        assert failure.is_one_of(synod.Limit), failure
        await_contenders(ensemble, path, 0)
    else:
        for _ in throughout(2):
            lock.has(active=True)
        ensemble.admin.delete(contenders(ensemble, path)[0])
        lock.wait()
        with fails(synod.NotHeld):
            lock.close()
    revision = ensemble.admin.put(program.path)
    for watch in watches:
        assert changes(watch, 1)[0]["revision"] == revision
        watch.close()
    client.lock(path=path).has(active=True)


def test_a_candidate_at_the_watch_limit_starts_no_false_term(program: Program, ensemble: Cluster) -> None:
    client, watches = connect_at_watch_limit(program, ensemble)
    candidate = client.campaign(path=program.path + "/election")
    candidate.until(lambda state: state["active"] or state["problem"] == synod.Limit.code)
    for _ in throughout(2):
        state = candidate.has(ended=False)
        assert state["terms"] == 0 or (state["terms"] == 1 and candidate.state()["active"])
    for watch in watches:
        watch.close()
    candidate.until(active=True, terms=1, problem=0)


def test_a_resolver_at_the_watch_limit_loads_later(program: Program, ensemble: Cluster) -> None:
    client, watches = connect_at_watch_limit(program, ensemble)
    resolver = client.resolve(service=program.name, background=True)
    resolver.until(active=False, ended=False, problem=synod.Limit.code)
    for watch in watches:
        watch.close()
    resolver.until(active=True, problem=0)
