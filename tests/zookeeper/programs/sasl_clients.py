"""The Java client, the C client and kazoo log in with one mechanism, and keep their sessions through faults.

Each client answers `create PATH` and `get PATH` with ZooKeeper's error code.  The node is ephemeral, and only for its
creator; the read sets a watch.
"""

import os
import shutil

from kazoo.exceptions import ZookeeperError
from kazoo.security import CREATOR_ALL_ACL

import wire
from environment import SOURCES, main
from harness import run, until, write
from jvm import Dialog, client_version, compile_class, java_command, java_options
from sasl_login import (connect, digest, java_properties, kazoo_options, kerberos, kinit, log_in, sasl_ids,
                        zookeeper_options)

VALID_IDS = "a", "a/b/c", "a@B", "a/b@C", "@", ""
INVALID_IDS = "a@B@C", "a/b/c@D", "a@B/c"


class Kazoo:
    def __init__(self, server, name, is_kerberos):
        self._client = server.kazoo(timeout=40, sasl_options=kazoo_options(name, is_kerberos))

    def ask(self, command):
        verb, path = command.split()
        try:
            if verb == "create":
                self._client.create(path, acl=CREATOR_ALL_ACL, ephemeral=True)
            else:
                self._client.get(path, watch=lambda event: None)
        except ZookeeperError as error:
            return str(error.code)
        return "0"


def java_client(server, name, is_kerberos, secret=None):
    options = java_options(java_properties("Client", name, is_kerberos, secret))
    return Dialog("java", *java_command(server), *options, "SaslClient", server.hosts)


def c_client(server, name, is_kerberos, secret=None):
    if is_kerberos:
        kinit(name)
        tickets = shutil.copy(os.environ["KRB5CCNAME"].removeprefix("FILE:"), "c-tickets")
        return Dialog("c", "env", f"KRB5CCNAME=FILE:{tickets}", "./sasl_client", server.hosts)
    secret = secret or f"{name}-secret"
    write(secret, secret)
    return Dialog("c", "./sasl_client", server.hosts, name, secret)


def expect(what, client, command, *errors):
    until(what, lambda: int(client.ask(command)) in errors)


def check_acls(address, owner, stranger):
    """OWNER and STRANGER are connections with different logins."""
    name, = sasl_ids(owner)
    owner.ok(wire.auth("ann:secret"))
    owner.ok(wire.create("/acl", acl=((wire.READ | wire.ADMIN, "auth", ""),)))
    assert sorted(entry[1:] for entry in owner.ok(wire.get_acl("/acl"))[0])[1] == ("sasl", name)
    stranger.ok(wire.sync())
    assert stranger.call(wire.get_data("/acl")).error == wire.NO_AUTH
    for text in VALID_IDS + INVALID_IDS:
        error = owner.call(wire.create("/id-", mode=wire.SEQUENTIAL, acl=((wire.ALL, "sasl", text),))).error
        assert error == (wire.OK if text in VALID_IDS else wire.INVALID_ACL), text
    assert wire.Client(address).call(wire.get_data("/")).error == wire.SASL_REQUIRED
    assert wire.Client(address).call(wire.auth("", "sasl")).error == wire.AUTH_FAILED


def check_kerberos(server):
    address = server.addresses[0]
    owner = connect(address, kerberos("hbase"))
    assert sasl_ids(owner) == ["hbase"]
    check_acls(address, owner, connect(address, kerberos("alice")))
    assert wire.Client(address).call(wire.sasl(b"\x60 no token")).error == wire.SASL_REQUIRED
    # The Java client always sends its principal as the authorization id.
    foreign = connect(address, kerberos("foreign", authorization_id="admin/x@OTHER.TEST"))
    assert sasl_ids(foreign) == ["admin/x@OTHER.TEST"]


def check_digest(server):
    address = server.addresses[0]
    check_acls(address, connect(address, digest("kafka")), connect(address, digest("bob")))
    assert b"nonce=" in wire.Client(address).ok(wire.sasl(b'username="kafka"'))  # no fast reauthentication
    administrator = connect(address, digest("super"))
    administrator.ok(wire.get_data("/acl"))
    assert administrator.call(wire.set_data("/acl", b"")).error == wire.NO_AUTH
    assert log_in(wire.Client(address), digest("kafka", "wrong")) == wire.SASL_REQUIRED
    for make in java_client, c_client:
        client = make(server, "kafka", False, "wrong")
        expect(f"{make.__name__} reports a wrong secret", client, "get /", wire.AUTH_FAILED)
        client.process.kill()


def test(server, is_kerberos):
    server.grant("/")
    server.use_host_name()
    compile_class("SaslClient")
    run("cc", "-o", "sasl_client", str(SOURCES / "sasl_client.c"), f"-L{os.environ['SASL_C_CLIENT']}",
        "-lzookeeper_sasl", "-lsasl2", "-lm", "-pthread")
    (check_kerberos if is_kerberos else check_digest)(server)
    owner, stranger = ("hbase", "alice") if is_kerberos else ("kafka", "bob")
    clients = {"java": java_client(server, owner, is_kerberos), "c": c_client(server, owner, is_kerberos),
               "kazoo": Kazoo(server, stranger, is_kerberos)}
    for stage, fault in ("first", lambda: None), ("after-crash", server.crash), ("after-restart", server.restart):
        fault()
        for name, client in clients.items():
            expect(f"{name} creates {stage}", client, f"create /{name}-{stage}", wire.OK, wire.NODE_EXISTS)
            expect(f"{name} has its first session", client, f"get /{name}-first", wire.OK)
        expect("java reads a node of its login", clients["java"], f"get /c-{stage}", wire.OK)
        expect("kazoo cannot read it", clients["kazoo"], f"get /c-{stage}", wire.NO_AUTH)


def run_test(is_kerberos):
    main(lambda server: test(server, is_kerberos), lambda: client_version("zookeeper", "libzookeeper-java"),
         zookeeper_options(is_kerberos, is_required=True))
