"""Administration, in both APIs."""

import asyncio
import contextlib
import os
import pickle
import sqlite3
import time

import pytest

import synod
from harness import WAIT, until


def attempt(call, *arguments, **options):
    """Return the result of a call, or None if an election or a lagging member has made it fail."""
    with contextlib.suppress(synod.Timeout, synod.NoQuorum, synod.Retry, synod.Changing, synod.NotReady):
        result = call(*arguments, **options)
        return True if result is None else result


def test_status_has_every_member_and_the_error_of_a_dead_one(ensemble, client):
    member = ensemble.members[0]
    revision = client.put("/status")
    before = time.time()
    status, = until(lambda: (found := client.status(member.endpoint, WAIT))[0].revision >= revision and found)
    assert (status.error, status.name, status.endpoint) == (None, member.name, member.endpoint)
    assert (status.voters, status.access_control, status.software[:5]) == (3, True, "synod")
    assert before - 1 < status.clock < time.time() + 1 < status.certificate_expires
    assert (status.site, status.leader_site) == ("", "") and status.write_window_bytes > 0
    assert 0 < status.uptime < 3600 and status.database_bytes > 0 and status.zookeeper_port == 0
    assert pickle.loads(pickle.dumps(status)) == status
    until(lambda: any(len(status.round_trips) == 2 for status in client.status(timeout=WAIT)))
    member.kill()
    failed, = until(lambda: len(found := [each for each in client.status(timeout=WAIT) if each.error]) == 1 and found)
    assert failed.endpoint == member.endpoint and isinstance(failed.error, synod.Error)


def test_owners_are_sessions_and_leases(client):
    def owners_with_the_lease():
        found = {owner.id: owner for owner in attempt(client.owners, WAIT) or ()}
        return lease.id in found and found  # a new leader may not have applied the grant yet

    lease = client.lease(600)
    owners = until(owners_with_the_lease)
    assert owners[lease.id][1:3] == (True, 600) and not owners[client.session].is_lease


def test_access_names_the_rules_and_needs_permission_for_other_users(ensemble, client, path, name):
    user = ensemble.client(credentials=ensemble.add_user(name, {path: "read,watch"}))
    access = until(lambda: attempt(client.access, path + "/a", name, WAIT))
    assert (access.enabled, access.user, access.permissions) == (True, name, {"read", "watch"})
    assert synod.AccessRule(path, name, {"read", "watch"}) in access.rules
    for call in (lambda: until(lambda: attempt(user.access, path, "another", WAIT)), lambda: user.raise_revision(1),
                 lambda: user.add_member("z", "127.0.0.1:9")):
        with pytest.raises(synod.Denied):
            call()


def test_leadership_is_transferred(ensemble, client):
    name = ensemble.followers()[0].name
    until(lambda: ensemble.leader().name == name or attempt(client.transfer_leadership, name, WAIT) and False)


def states(client):
    members = until(lambda: attempt(client.members, WAIT))
    return {member.name: (member.state, member.target_state) for member in members}


def test_a_member_is_invited_and_removed(ensemble, client):
    invitation = until(lambda: attempt(client.add_member, "z", "127.0.0.1:9", learner=True))
    assert len(invitation.token) == 32 and invitation.token not in repr(invitation)
    until(lambda: states(client).get("z") == ("invited", "learner"))
    assert states(client)[ensemble.members[0].name] == ("voter", "voter")
    until(lambda: attempt(client.change_member, "z", state="removed"))
    until(lambda: states(client).get("z", ("removed",))[0] == "removed")
    with pytest.raises(synod.NoMember):
        client.change_member("nobody", state="learner")
    for options in {}, {"state": "invited"}:
        with pytest.raises(ValueError):
            client.change_member("a", **options)


def test_the_revision_is_raised(client, path):
    client.raise_revision(10**6)
    assert client.put(path) > 10**6


def test_a_copy_is_a_private_database_and_replaces_nothing(ensemble, client, path, name, tmp_path):
    revision = client.put(path, "in the copy")
    file = tmp_path / "copy"
    copy = client.copy_database(file)
    assert copy.revision >= revision and copy.size == file.stat().st_size and file.stat().st_mode & 0o777 == 0o600
    assert b"in the copy" in file.read_bytes()
    with contextlib.closing(sqlite3.connect(f"file:{file}?immutable=1", uri=True)) as database:
        assert database.execute("SELECT count(*) FROM sqlite_master").fetchone()[0] > 0
    with pytest.raises(synod.Io, match="exists"):
        client.copy_database(file)
    with pytest.raises(synod.Io, match="No such file"):
        client.copy_database(tmp_path / "missing" / "copy")
    with pytest.raises(synod.Denied):
        ensemble.client(credentials=ensemble.add_user(name, {path: "read"})).copy_database(tmp_path / "denied")
    assert os.listdir(tmp_path) == ["copy"]


async def test_administration_with_asyncio(ensemble, aio_client, tmp_path):
    await aio_client.put("/asyncio")
    members, statuses, copy = await asyncio.gather(
        aio_client.members(WAIT), aio_client.status(timeout=WAIT), aio_client.copy_database(tmp_path / "copy"))
    assert {member.name for member in members} >= {member.name for member in ensemble.members}
    assert len(statuses) >= 3 and copy.size > 0


async def test_a_cancelled_copy_leaves_no_file(aio_client, tmp_path):
    copying = asyncio.create_task(aio_client.copy_database(tmp_path / "copy", at_least=2**62, timeout=3600))
    await asyncio.sleep(0)
    until(lambda: os.listdir(tmp_path))
    copying.cancel()
    await asyncio.wait([copying])
    until(lambda: not os.listdir(tmp_path))
