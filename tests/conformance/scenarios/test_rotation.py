"""A session outlives the token that opened it, but not its user."""

import concurrent.futures
import contextlib
import threading

import synod
from cluster import Cluster
from credentials import Token
from program import Program, until
from protocol import WAIT, Failure, Remote, fails
from steps import await_contenders, changes, instance_owner, register, session_of


def rotate_under_writes(token: Token, client: Remote, **write: object) -> list[tuple[int, str]]:
    """Return the revision and data of each write.  Several are in flight at any time."""
    written: list[tuple[int, str]] = []
    is_done = threading.Event()

    def keep_writing(writer: int) -> None:
        while not is_done.is_set():
            data = f"{writer}-{len(written)}"
            written.append((client.put(data=data, **write)["revision"], data))

    token.replace()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(keep_writing, writer) for writer in range(4)]
        try:
            until(lambda: written, "it writes")
            token.revoke_oldest()
        finally:
            is_done.set()
    for writer in writers:
        writer.result()
    return sorted(written)


def test_a_token_rotation_costs_no_lock_term_registration_or_write(program: Program, ensemble: Cluster) -> None:
    token, data = Token(program, ensemble), program.path + "/data"
    client = program.connect(credentials=str(token.credentials))
    lock, session = client.lock(path=program.path + "/lock"), session_of(client, program)
    candidate = client.campaign(path=program.path + "/election", value="leader")
    term, registration = candidate.until(active=True)["token"], register(client, program)
    record = ensemble.admin.stat(f"/services/{program.name}/one").stat.modified
    watch = client.watch(path=data, scope="node")

    for _ in range(2):  # the second token has not opened the session
        written = rotate_under_writes(token, client, path=data, guard_path=program.path + "/lock",
                                      guard_token=lock["token"])
        written.append((client.put(path=data, data="last")["revision"], "last"))
        assert [(change["revision"], change["data"]) for change in changes(watch, len(written))] == written
        assert session_of(client, program) == session
    lock.has(active=True)
    candidate.has(active=True, token=term, terms=1)
    registration.until(active=True, problem=0)
    assert ensemble.admin.stat(f"/services/{program.name}/one").stat.modified == record
    lock.close()
    await_contenders(ensemble, program.path + "/lock", 0)


def test_a_late_token_continues_the_session_and_frees_what_was_given_up(program: Program, ensemble: Cluster) -> None:
    token = Token(program, ensemble)
    client = program.connect(credentials=str(token.credentials))
    lock, session = client.lock(path=program.path + "/lock"), session_of(client, program)
    candidate = client.campaign(path=program.path + "/election", value="leader")
    term, registration = candidate.until(active=True)["token"], register(client, program)

    token.revoke_oldest()
    lock.wait()
    candidate.until(active=False)
    calls = [each.start("close", timeout=1) for each in (lock, registration)]
    until(lambda: all(call.is_done() for call in calls), "closing ends")
    with fails(synod.WrongLogin):
        client.put(path=program.path + "/refused")

    token.replace()
    ensemble.admin.lock(program.path + "/lock", wait=WAIT).release()
    candidate.until(lambda state: state["token"] > term, active=True)
    until(lambda: not instance_owner(ensemble, program), "the instance is removed")
    assert session_of(client, program) == session
    assert not ensemble.admin.exists(program.path + "/refused")


def test_a_recreated_user_gets_a_new_session(program: Program, ensemble: Cluster) -> None:
    token = Token(program, ensemble)
    client = program.connect(credentials=str(token.credentials))
    first = session_of(client, program)
    ensemble.run("user", "remove", program.name)
    program.grant()
    token.replace()

    def writes() -> bool:
        with contextlib.suppress(Failure):
            return bool(client.put(path=program.path + "/new", ephemeral=True))
        return False

    until(writes, "it uses the new token")
    assert int(client.get(path=program.path + "/new")["owner"], 16) != first
