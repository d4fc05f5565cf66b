"""ACLs, digests and session takeover in the library, for tests/system/access/acl_clients.sh."""
import os
import sys

import synod
from waiting import wait_until

DIRECTORY = sys.argv[1]
PRIVATE = [("auth", "", "cdrwa")]


def raises(error, function, *arguments, **options):
    try:
        function(*arguments, **options)
    except error:
        return
    raise AssertionError(f"{function.__name__}{arguments} did not raise {error.__name__}")


def connect(**options):
    return synod.Client(session_timeout=120, timeout=120, **options)


def acls(client):
    raises(synod.Denied, client.get, "/app/secret")
    client.add_digest("other", "password")
    client.add_digest("super", "test")
    assert client.get("/app/secret").data == b"s3cret"
    client.transact([("create", "/library", "x", {"acl": PRIVATE}), ("create", "/library/a"),
                     ("set_acl", "/library/a", None, {"acl": [("ip", "127.0.0.0/8", "ra")]})])
    assert sorted(entry.id.split(":")[0] for entry in client.get_acl("/library")) == ["other", "super"]
    assert client.get_acl("/library/a") == [("ip", "127.0.0.0/8", "ra")]
    assert client.count("/library") == 1
    raises(synod.Conflict, client.set_acl, "/library", PRIVATE, when={"access_version": 1})
    assert client.set_acl("/library", PRIVATE, when={"access_version": 0}) == 1
    raises(synod.BadAcl, client.set_acl, "/library", [])
    raises(synod.BadAcl, client.set_acl, "/library", [("user", "ann", "r")])
    raises(synod.BadArgument, client.put, "/library/b", acl=PRIVATE)
    raises(synod.BadArgument, client.add_digest, "a:b", "c")
    for number in range(14):
        client.add_digest("user", str(number))
    client.add_digest("super", "test")
    raises(synod.Limit, client.add_digest, "user", "one too many")


def reconnect(client):
    """The write and the watch are sent on the new connection, which needs the digest first."""
    with client.watch("/library", initial=True) as watch:
        assert watch.next().kind == "state"
        open(DIRECTORY + "/restart", "w").close()
        wait_until(lambda: os.path.exists(DIRECTORY + "/stopped"), "the member is stopped")
        client.set("/library", "again")
        event = watch.next()
        while not any(item.data == b"again" for item in event.changes + event.nodes):
            event = watch.next()


def digest_after_a_mark():
    """The state that a digest reveals is at the last change, which can be below the last mark."""
    with connect() as client, client.cache("/app") as cache:
        assert cache.snapshot().get("/app/secret").data is None
        changed = client.put("/app/public", "again")
        raises(synod.NotFound, client.delete, "/missing")
        wait_until(lambda: cache.status.revision > changed, "a mark arrives")
        client.add_digest("super", "test")
        wait_until(lambda: cache.snapshot().get("/app/secret").data == b"s3cret", "the cache has the secret")
        client.put("/app/public", "later")
        wait_until(lambda: cache.snapshot().get("/app/public").data == b"later", "the cache follows")


def takeover():
    old_states, new_states = [], []
    with connect(on_state=old_states.append) as old:
        raises(synod.SessionEnded, old.session_key)
        old.create("/ephemeral", kind="ephemeral")
        key = old.session_key()
        with connect(resume=(key.id, bytes(32)), on_state=new_states.append) as wrong:
            wait_until(lambda: new_states and new_states[-1].state == "expired", "a wrong key is refused")
            wrong.put("/own", kind="ephemeral")
            assert wrong.session != key.id
        old.set("/ephemeral", "still mine")
        with connect(resume=key) as new:
            new.create("/second", kind="ephemeral")
            assert new.session == key.id == new.stat("/second").stat.owner
            wait_until(lambda: old_states[-1].state == "expired", "the old client notices")
            old.put("/own", kind="ephemeral")
            assert old.session != key.id
            old.close()
            new.set("/ephemeral", "taken over")
    raises(synod.BadArgument, connect, resume=(key.id, b"short"))


with connect() as holder:
    acls(holder)
    reconnect(holder)
digest_after_a_mark()
takeover()
