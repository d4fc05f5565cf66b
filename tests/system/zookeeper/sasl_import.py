"""Imports from a ZooKeeper that requires SASL.

    sasl_import.py ADDRESS_OF_THE_MEMBER
"""

import os
import signal
import subprocess
import sys
import textwrap

import wire
from sasl_login import DIRECTORY, connect, digest, kerberos, kinit, zookeeper_options
from zookeeper_server import ZooKeeper

CREATOR = ((wire.ALL, "auth", ""),)


def run_import(source, path, *options, status=0):
    done = subprocess.run([f"{os.environ['SYNOD_BIN']}/synod", "import", "--from-zookeeper", source, path, *options],
                          text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    print(textwrap.indent(done.stdout, "> "), flush=True)
    assert (done.returncode == 0) == (status == 0), done.returncode
    return done.stdout


def secret_file(text):
    (DIRECTORY / "import").write_text(text)
    return "--source-sasl", DIRECTORY / "import"


def populate(source, mechanism, path):
    client = connect(source, mechanism)
    client.ok(wire.create("/apps"))
    for node in path, f"{path}/child":
        client.ok(wire.create(node, b"private", acl=CREATOR))


def expect_copy(path, name, owner, stranger):
    client = connect(sys.argv[1], owner)
    assert client.ok(wire.get_acl(f"{path}/child"))[0] == [(wire.ALL, "sasl", name)]
    client.ok(wire.set_data(f"{path}/child", b"changed"))
    assert connect(sys.argv[1], stranger).call(wire.get_data(f"{path}/child")).error == wire.NO_AUTH


with ZooKeeper(**zookeeper_options(is_kerberos=False, is_required=True)) as server:
    populate(server.address, digest("kafka"), "/apps/kafka")
    arguments = server.address, "/apps/kafka"
    assert "--source-sasl or --source-gssapi" in run_import(*arguments, "--timeout", "2", status=1)
    assert "refused the SASL login" in run_import(*arguments, *secret_file("kafka:wrong\n"), status=1)
    assert "more than one line" in run_import(*arguments, *secret_file("a:b\nc:d\n"), status=1)
    assert "denies reading it" in run_import(*arguments, *secret_file("bob:bob-secret\n"), status=1)
    assert ": verified" in run_import(*arguments, *secret_file("kafka:kafka-secret\r\n"))
    assert ": verified" in run_import(*arguments, *secret_file('# as on a member\n kafka : "kafka-secret" \n'))
    assert "line 2: expected NAME:SECRET" in run_import(*arguments, *secret_file("\nkafka\n"), status=1)
    assert "no credentials" in run_import(*arguments, *secret_file("# kafka:kafka-secret\n"), status=1)
    expect_copy("/apps/kafka", "kafka", digest("kafka"), kerberos("hbase"))

# The GSSAPI plugin of Debian 12 leaks the client's credential at each login.
os.environ["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"
with ZooKeeper(**zookeeper_options(is_kerberos=True, is_required=True)) as server:
    populate(server.address, kerberos("hbase"), "/apps/hbase")
    arguments = server.address.replace("127.0.0.1", "localhost"), "/apps/hbase", "--source-gssapi", "zookeeper"
    assert ": verified" in run_import(*arguments)
    assert ": verified" in run_import(server.address, "/apps/hbase", "--source-gssapi", "zookeeper/localhost")
    expect_copy("/apps/hbase", "hbase", kerberos("hbase"), digest("kafka"))
    subprocess.run(["kdestroy"], check=True)
    assert "No Kerberos credentials" in run_import(*arguments, status=1)
    kinit("hbase")
    os.kill(int((DIRECTORY / "kdc.pid").read_text()), signal.SIGKILL)
    assert "Cannot contact any KDC" in run_import(*arguments, status=1)
