"""The client side of tests/system/zookeeper/zookeeper_access.sh: access.py PKI CHECK ADDRESS [ARGUMENT...]"""

import shutil
import ssl
import subprocess
import sys

import wire

PKI, CHECK, ADDRESS, *ARGUMENTS = sys.argv[1:]
HOUR_MS = 3600000


def tls(user=None):
    context = ssl.create_default_context(cafile=f"{PKI}/admin/members.crt")
    if user:
        context.load_cert_chain(f"{PKI}/{user}/{user}.crt", f"{PKI}/{user}/{user}.key")
    return context


def connect(user=None, **options):
    return wire.Client(ADDRESS, HOUR_MS, tls=tls(user), **options)


def ask(word, user=None):
    return wire.four_letter(ADDRESS, word, tls(user))


def is_refused(action):
    try:
        action()
    except (ConnectionError, ssl.SSLError):
        return True
    return False


def users():
    """The certificate names the user, and rules apply.  ARGUMENTS are a command to run meanwhile."""
    ann, bob = connect("ann"), connect("bob")
    ann.ok(wire.create("/app/ann", b"value-of-ann", wire.EPHEMERAL))
    ann.ok(wire.multi(wire.create("/app/m"), wire.set_data("/app/m", b"1")))
    ann.ok(wire.set_acl("/app/m", [(wire.READ, "world", "anyone")]))
    assert ann.call(wire.create("/elsewhere")).error == wire.NO_AUTH
    assert bob.call(wire.get_data("/app/ann")).error == wire.NO_AUTH
    assert ann.call(wire.delete("/app/missing")).error == wire.NO_NODE
    commands(ann, bob)
    assert bob.call(wire.auth("password-of-bob", "unknown")).error == wire.AUTH_FAILED
    bob.wait_closed()
    subprocess.run(ARGUMENTS, check=True)
    ann.ok(wire.close_session())


def commands(ann, bob):
    def sessions(user):
        text = ask("cons", user)
        return [client for client in (ann, bob) if f"sid={client.session:#x}," in text]

    assert sessions("ann") == [ann] and sessions("admin") == [ann, bob]
    assert f":{bob.socket.getsockname()[1]}[" not in ask("stat", "ann")
    assert "Mode: standalone" in ask("srvr", "bob")
    for word in ("dump", "crst", "srst"):
        assert "not in the whitelist" in ask(word, "ann"), word
    assert "\t/app/ann\n" in ask("dump", "admin")


def anonymous():
    assert is_refused(connect)
    assert (ask("ruok"), ask("isro")) == ("imok", "rw")
    for word in ("srvr", "stat", "mntr", "conf", "cons", "envi", "dump", "wchs", "dirs", "crst", "srst"):
        assert "not in the whitelist" in ask(word), word
    with wire.open_socket(ADDRESS) as plain:
        plain.sendall(wire.connect_request(HOUR_MS))
        assert plain.recv(100) == b""


def connection_limit():
    clients = [connect("few"), connect("few")]
    assert is_refused(lambda: connect("few"))
    for client in clients:
        client.ok(wire.close_session())


def session_limit():
    first = connect("single")
    assert is_refused(lambda: connect("single"))
    connect("single", resume=first).ok(wire.close_session())


def watch_limit():
    client = connect("watcher")
    client.pipeline([wire.exists("/app/1", True), wire.exists("/app/2", True)])
    assert client.call(wire.exists("/app/3", True)).error == wire.SYSTEM_ERROR


def request_limit():
    """The client is slowed down, and keeps its connection and its order."""
    client = connect("slow")
    client.call(wire.create("/app/slow"))
    requests = [request for i in range(150) for request in (wire.set_data("/app/slow", b"%d" % i),
                                                            wire.get_data("/app/slow"))]
    assert [response.body[0] for response in client.pipeline(requests)[1::2]] == [b"%d" % i for i in range(150)]


def revocation():
    """The connection of a revoked certificate ends, and a new certificate cannot resume its session."""
    synod, = ARGUMENTS
    ann = connect("ann")
    subprocess.run([synod, "-q", "cert", "revoke", "ann", "--dir", PKI], check=True)
    ann.wait_closed()
    assert is_refused(lambda: connect("ann"))
    shutil.rmtree(f"{PKI}/ann")
    subprocess.run([synod, "-q", "cert", "issue", "ann", "--dir", PKI], check=True)
    connect("ann")
    try:
        connect("ann", resume=ann)
    except wire.Expired:
        return
    raise AssertionError("the session of a revoked certificate was resumed")


def serial():
    with wire.open_socket(ADDRESS, tls("admin")) as connection:
        print(connection.getpeercert()["serialNumber"])


def learner():
    """A client without a certificate is the zookeeper_user."""
    client = connect()
    assert client.call(wire.create("/app/learner", b"x")).error in (wire.OK, wire.NODE_EXISTS)
    assert client.ok(wire.get_data("/app/learner"))[0] == b"x"
    assert client.call(wire.create("/elsewhere")).error == wire.NO_AUTH
    assert client.call(wire.set_data("/app/m", b"2")).error == wire.NO_AUTH
    client.ok(wire.auth("super:test"))
    client.ok(wire.set_data("/app/m", b"2"))
    assert "Mode: observer\n" in ask("srvr") and "peerType=1\n" in ask("conf")
    assert not any("D/InIHSb7" in ask(word) for word in ("conf", "envi", "mntr"))
    assert connect("bob").call(wire.get_data("/app/learner")).error == wire.NO_AUTH


globals()[CHECK]()
