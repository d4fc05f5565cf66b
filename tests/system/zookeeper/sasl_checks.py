"""The clients of the zookeeper_sasl scripts.

    sasl_checks.py CHECK ADDRESS [ARGUMENT...]
"""

import os
import random
import ssl
import subprocess
import sys
import time
import types

from kazoo.client import KazooClient
from kazoo.security import CREATOR_ALL_ACL

import wire
from sasl_login import DIRECTORY, connect, digest, kazoo_options, kerberos, kinit, log_in, sasl_ids

CHECKS = {}


def check(function):
    CHECKS[function.__name__] = function
    return function


def outcome(address, mechanism):
    """Return the error of a login, or "closed" if it gets no response."""
    with wire.Client(address) as client:
        try:
            error = log_in(client, mechanism)
        except wire.Closed:
            return "closed"
        if error != wire.OK:
            client.wait_closed()
        return error


def is_closed_by(client, request):
    try:
        client.call(request)
    except wire.Closed:
        return True
    return False


def mechanism_of(kind, name):
    return kerberos(name) if kind == "kerberos" else digest(*name.split(":"))


@check
def login(address, kind, name, expected):
    """EXPECTED is an error, `closed`, or the id."""
    if expected in ("closed", str(wire.AUTH_FAILED), str(wire.SASL_REQUIRED)):
        assert str(outcome(address, mechanism_of(kind, name))) == expected
    else:
        assert sasl_ids(connect(address, mechanism_of(kind, name))) == [expected]


@check
def kazoo_protects_a_node(address, kind, name, path):
    client = KazooClient("localhost:" + address.rpartition(":")[2], timeout=40,
                         sasl_options=kazoo_options(name, kind == "kerberos"))
    client.start(60)
    client.create(path, b"private", acl=CREATOR_ALL_ACL)
    assert client.get(path)[0] == b"private"
    assert [tuple(entry.id) for entry in client.get_acls(path)[0]] == [("sasl", name)]
    client.stop()


@check
def mapped_users_have_only_their_permissions(address):
    kafka, hbase, admin = (connect(address, login) for login in (digest("kafka"), kerberos("hbase"), digest("super")))
    assert kafka.ok(wire.who_am_i()) == [("ip", "127.0.0.1"), ("sasl", "kafka")]
    for request in wire.get_data("/private"), wire.set_data("/private", b""), wire.create("/private/x"):
        assert kafka.call(request).error == hbase.call(request).error == wire.NO_AUTH
    assert kafka.call(wire.get_data("/apps/hbase")).error == wire.NO_AUTH
    assert hbase.call(wire.set_data("/apps/kafka", b"")).error == wire.NO_AUTH
    # super matches every sasl entry, but its user may only read.
    assert admin.ok(wire.get_data("/apps/kafka"))[0] == b"private"
    assert admin.call(wire.set_data("/apps/kafka", b"")).error == wire.NO_AUTH
    connect(address, kerberos("admin")).ok(wire.set_data("/private", b"by the administrator"))
    assert outcome(address, kerberos("foreign")) == outcome(address, digest("bob")) == wire.AUTH_FAILED


@check
def a_session_has_no_permissions_without_a_login(address):
    first = connect(address, digest("kafka"))
    first.ok(wire.create("/apps/mine", mode=wire.EPHEMERAL))
    assert is_closed_by(wire.Client(address, resume=first), wire.delete("/apps/mine"))
    half = wire.Client(address, resume=first)
    half.ok(wire.sasl(b""))
    assert is_closed_by(half, wire.delete("/apps/mine"))
    assert is_closed_by(wire.Client(address), wire.ping())
    again = connect(address, digest("kafka"), resume=first)
    assert again.ok(wire.exists("/apps/mine")).owner == first.session
    again.ok(wire.delete("/apps/mine"))


@check
def unmapped_names_keep_the_port_user(address):
    """zookeeper_user may use /apps and /open; kafka only /apps."""
    foreign, kafka = connect(address, kerberos("foreign")), connect(address, digest("kafka"))
    assert sasl_ids(foreign) == ["admin/x@OTHER.TEST"]
    assert foreign.call(wire.get_data("/private")).error == wire.NO_AUTH
    foreign.ok(wire.set_data("/open", b""))
    assert kafka.call(wire.set_data("/open", b"")).error == kafka.call(wire.get_data("/open")).error == wire.NO_AUTH
    with wire.Client(address) as watcher:
        watcher.ok(wire.get_data("/open", watch=True))
        assert log_in(watcher, digest("kafka")) == wire.AUTH_FAILED


@check
def the_authorization_id_is_ignored(address):
    for mechanism in kerberos("hbase", authorization_id="admin"), digest("kafka", authorization_id="admin"):
        client = connect(address, mechanism)
        assert sasl_ids(client) in (["hbase"], ["kafka"])
        assert client.call(wire.get_data("/private")).error == wire.NO_AUTH


@check
def sasl_is_required(address):
    for request in wire.get_data("/"), wire.ping(), wire.who_am_i():
        with wire.Client(address) as client:
            client.ok(wire.auth("ann:secret"))
            assert client.call(request).error == wire.SASL_REQUIRED
            client.wait_closed()
    assert outcome(address, digest("kafka", "wrong")) == wire.SASL_REQUIRED
    connect(address, digest("kafka")).ok(wire.get_children("/apps"))


@check
def large_packets_need_the_required_login(address):
    large = wire.set_data("/apps", bytes(1 << 21))
    with wire.Client(address) as client:
        assert is_closed_by(client, large)  # without the response SASL_REQUIRED
    client = connect(address, digest("kafka"))
    assert client.call(large).error == wire.BAD_ARGUMENTS
    with wire.Client(address) as client:
        assert client.call(wire.sasl(bytes(1000000))).error == wire.SASL_REQUIRED


def is_refused(client, token):
    """Send TOKEN, and then empty ones while the server asks for more."""
    try:
        for _ in range(4):
            if client.call(wire.sasl(token)).error != wire.OK:
                return True
            token = b""
    except wire.Closed:
        return True
    return False


def damaged(token, generator):
    at = generator.randrange(len(token))
    return generator.choice([token[:at], token[:at] + generator.randbytes(len(token) - at + 8), token[at + 1:]])


@check
def malformed_tokens_are_refused(address):
    generator = random.Random(1)
    kinit("hbase")
    for token in b"\0", b"\x60", b"\x60\x84\xff\xff\xff\xff", b'username="kafka"', b"\x60" * 70000:
        assert is_refused(wire.Client(address), token), token[:20]
    for _ in range(60):
        with wire.Client(address) as client:
            assert is_refused(client, damaged(kerberos().process(), generator))
    for _ in range(20):
        with wire.Client(address) as client:
            mechanism = kerberos()
            token = mechanism.process()
            while not mechanism.complete:
                token = mechanism.process(client.ok(wire.sasl(token or b"")))
            assert is_refused(client, damaged(token, generator))
    for name in " kafka", "kafka\n", "k" * 600, "":
        assert outcome(address, digest(name, "kafka-secret")) != wire.OK, name
    for _ in range(60):
        with wire.Client(address) as client:
            token = digest("kafka", "wrong").process(client.ok(wire.sasl(b"")))
            assert is_refused(client, damaged(token, generator))
    with wire.Client(address) as client:
        assert is_closed_by(client, wire.Request(wire.SASL, wire.pack_int(100)))
    for _ in range(20):  # clients that leave during a step
        with wire.Client(address) as client:
            client.send(wire.sasl(kerberos().process()))


@check
def logins_cannot_be_repeated(address):
    token = kerberos("hbase").process()
    assert wire.Client(address).call(wire.sasl(token)).error == wire.OK
    assert wire.Client(address).call(wire.sasl(token)).error == wire.AUTH_FAILED
    first, second = wire.Client(address), wire.Client(address)
    token = digest("kafka").process(first.ok(wire.sasl(b"")))
    second.ok(wire.sasl(b""))
    assert [client.call(wire.sasl(token)).error for client in (first, second)] == [wire.OK, wire.AUTH_FAILED]
    assert first.call(wire.sasl(b"")).error == wire.AUTH_FAILED
    assert wire.Client(address).call(wire.auth("", "sasl")).error == wire.AUTH_FAILED
    assert outcome(address, kerberos("alice", service="hbase")) == wire.AUTH_FAILED


@check
def an_expired_ticket_is_refused(address):
    kinit("hbase", "-l", "5s")
    token = kerberos().process()
    while subprocess.call(["klist", "-s"]) == 0:
        time.sleep(0.5)
    time.sleep(2)  # the member's clockskew is 1 s
    assert wire.Client(address).call(wire.sasl(token)).error == wire.AUTH_FAILED


def outcomes_until_closed(address, mechanisms):
    outcomes = []
    while "closed" not in outcomes:
        outcomes.append(outcome(address, mechanisms(len(outcomes))))
        assert len(outcomes) < 200
    return outcomes


@check
def guessing_is_throttled(address):
    outcomes = outcomes_until_closed(address, lambda _: digest("kafka", "wrong"))
    assert outcomes[:10] == [wire.AUTH_FAILED] * 10, outcomes
    kinit("alice")
    outcomes_until_closed(address, lambda _: kerberos(service="hbase"))
    assert outcome(address, digest("super")) == outcome(address, kerberos("hbase")) == wire.OK
    outcomes = outcomes_until_closed(address, lambda number: digest(f"name{number}"))
    assert outcomes[:9] == [wire.AUTH_FAILED] * 9, outcomes
    # A throttled client does not learn that a secret is right.  A slow machine may free an attempt in between.
    while outcome(address, digest("super")) != "closed":
        outcomes_until_closed(address, lambda _: digest("super", "wrong"))


@check
def a_login_succeeds_soon(address, kind, name):
    """Until then it only loses its connection."""
    deadline = time.monotonic() + 60
    while (result := outcome(address, mechanism_of(kind, name))) != wire.OK:
        assert result == "closed" and time.monotonic() < deadline, result
        time.sleep(1)  # each attempt counts as a failure


@check
def a_new_key_works_at_once(address):
    subprocess.run(["kadmin.local", "-q", f"ktadd -k {DIRECTORY}/zookeeper.keytab zookeeper/localhost"], check=True)
    assert outcome(address, kerberos("hbase")) == wire.OK


@check
def a_change_ends_only_changed_logins(address):
    kafka, admin, hbase = (connect(address, login) for login in (digest("kafka"), digest("super"), kerberos("hbase")))
    late = wire.Client(address)
    token = digest("kafka").process(late.ok(wire.sasl(b"")))
    (DIRECTORY / "secrets").write_bytes(b'\xef\xbb\xbf# new\r\nkafka: "new secret"\r\nsuper:super-secret\r\n')
    users = DIRECTORY / "users"
    users.write_text(users.read_text().replace("SYNOD.TEST:hbase", "SYNOD.TEST:reader"))
    assert outcome(address, digest("kafka", "new secret")) in ("closed", wire.OK)
    deadline = time.monotonic() + 60
    while not (is_closed_by(kafka, wire.ping()) and is_closed_by(hbase, wire.ping())):
        assert time.monotonic() < deadline and not is_closed_by(admin, wire.ping())
        time.sleep(0.1)
    assert is_closed_by(late, wire.sasl(token))
    admin.ok(wire.get_data("/apps"))
    assert outcome(address, digest("kafka")) == wire.AUTH_FAILED
    connect(address, digest("kafka", "new secret")).ok(wire.set_data("/apps", b""))
    assert connect(address, kerberos("hbase")).call(wire.set_data("/apps", b"")).error == wire.NO_AUTH


def tls_of(user=None):
    pki = os.environ["ENSEMBLE_PKI"]
    context = ssl.create_default_context(cafile=f"{pki}/admin/members.crt")
    if user:
        context.load_cert_chain(f"{pki}/{user}/{user}.crt", f"{pki}/{user}/{user}.key")
    return context


def synod(*arguments, user="admin"):
    """Return true if the command succeeds."""
    credentials = f"{os.environ['ENSEMBLE_PKI']}/{user}/credentials"
    return subprocess.run([f"{os.environ['SYNOD_BIN']}/synod", *arguments], input=b"a-long-password\n",
                          env={**os.environ, "SYNOD_CREDENTIALS": credentials}).returncode == 0


def command(address, word, tls):
    try:
        return wire.four_letter(address, word, tls)
    except (ssl.SSLError, ConnectionError):
        return ""


@check
def only_health_checks_need_no_login(address, transport):
    tls = tls_of() if transport == "tls" else None
    assert [command(address, word, tls) for word in ("ruok", "isro")] == ["imok", "rw"]
    assert "Mode: standalone" in command(address, "srvr", tls)
    for word in "envi", "conf", "cons", "dirs", "mntr", "stat", "wchs", "crst", "srst", "dump":
        assert "not in the whitelist" in command(address, word, tls), word
    assert "zk_version" in command(address, "mntr", tls_of("reader"))


@check
def a_login_replaces_the_certificate(address):
    for mechanism in digest("kafka"), kerberos("hbase"):
        client = connect(address, mechanism, tls=tls_of())
        client.ok(wire.set_data("/apps", b""))
        assert client.call(wire.get_data("/private")).error == wire.NO_AUTH
    for mechanism in digest("kafka", "wrong"), digest("bob"), kerberos("alice"):  # the last two have no user
        assert log_in(wire.Client(address, tls=tls_of()), mechanism) == wire.SASL_REQUIRED
    for request in wire.get_data("/apps"), wire.exists("/"), wire.create("/apps/x"), wire.who_am_i(), wire.ping():
        assert wire.Client(address, tls=tls_of()).call(request).error == wire.SASL_REQUIRED


@check
def a_certificate_is_needed(address):
    assert all(command(address, word, tls_of()) in ("", f"{word} is not executed because it is not in the whitelist.\n")
               for word in ("ruok", "srvr", "mntr", "dump"))
    try:
        wire.Client(address, tls=tls_of())
        raise AssertionError("a client without a certificate has a session")
    except (wire.Closed, ssl.SSLError):
        connect(address, digest("kafka"), tls=tls_of("reader")).ok(wire.get_data("/apps"))


@check
def a_removed_user_is_refused(address):
    with open(DIRECTORY / "users", "a") as users:
        users.write("bob:guest\n")
    assert synod("access", "grant", "everyone", "read", "/apps")
    a_login_succeeds_soon(address, "digest", "bob")  # a user that was never removed needs no rule of its own
    other = connect(address, kerberos("hbase"))
    assert synod("user", "add", "guest")
    for comeback in (("access", "grant", "guest", "read", "/private"), ("role", "add", "guests", "guest"),
                     ("user", "add", "guest"), None):
        client = connect(address, digest("bob"))
        client.ok(wire.get_data("/apps"))
        assert synod("user", "remove", "guest")
        assert is_closed_by(client, wire.get_data("/apps"))
        assert log_in(wire.Client(address, resume=client), digest("bob")) == wire.AUTH_FAILED
        assert outcome(address, digest("bob")) == wire.AUTH_FAILED
        assert comeback is None or synod(*comeback)
    assert synod("access", "revoke", "everyone", "/apps")
    assert other.call(wire.get_data("/private")).error == wire.NO_AUTH


@check
def only_administrators_end_a_session(address):
    """The sessions are opened as zookeeper_user, which is monitor, and with the certificate of reader."""
    for owner, tls in ("monitor", None), ("reader", tls_of("reader")):
        client = connect(address, digest("kafka"), tls=tls)
        client.ok(wire.create("/apps/controller", mode=wire.EPHEMERAL))
        for user in owner, "kafka":
            assert not synod("session", "end", str(client.session), user=user)
        client.ok(wire.exists("/apps/controller"))
        assert synod("session", "end", str(client.session))
        assert not synod("stat", "/apps/controller")


@check
def the_saved_session_continues(_, name, address):
    """The first call opens it."""
    file = DIRECTORY / f"{name}.session"
    if file.exists():
        session, password = file.read_text().split()
        saved = types.SimpleNamespace(session=int(session), password=bytes.fromhex(password), zxid=0)
        client = connect(address, digest("kafka"), resume=saved, timeout_ms=600000)
    else:
        client = connect(address, digest("kafka"), timeout_ms=600000)
        client.ok(wire.create(f"/apps/{name}", mode=wire.EPHEMERAL))
        file.write_text(f"{client.session} {client.password.hex()}")
    assert client.ok(wire.set_data(f"/apps/{name}", b"")).owner == client.session


@check
def the_current_ticket_logs_in(address):
    assert outcome(address, kerberos()) == wire.OK


CHECKS[sys.argv[1]](*sys.argv[2:])
