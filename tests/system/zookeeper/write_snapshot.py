"""Tests of examples/compatibility/java/WriteSnapshot.java; zookeeper_snapshot.sh starts the ensemble."""

import base64
import hashlib
import os
import shutil
import subprocess

import wire
from driver import DIRECTORY, ZOOKEEPER, case, run, setup_synod
from zookeeper_server import JAR, JAVA, ZooKeeper

SYNOD = ZOOKEEPER["a"]
SECRET = "ann:pw"
PRIVATE = ((wire.ALL, "digest", "ann:" + base64.b64encode(hashlib.sha1(SECRET.encode()).digest()).decode()),)
READ_ONLY = ((wire.READ, "world", "anyone"),)


def start_program(directory, *paths, digests=SECRET):
    return subprocess.Popen([*JAVA, "-cp", f"{DIRECTORY}:{JAR}", "WriteSnapshot", SYNOD, DIRECTORY / directory, *paths],
                            env={**os.environ, "DIGESTS": digests}, stderr=subprocess.PIPE, text=True)


def is_refused(message, *paths, **options):
    program = start_program("refused", *paths, **options)
    errors = program.communicate(timeout=120)[1]
    assert program.returncode == 1 and message in errors, errors
    return not (DIRECTORY / "refused").exists()


def connect(address, **options):
    client = wire.Client(address, **options)
    client.ok(wire.auth(SECRET))
    return client


def tree(client, path="/"):
    nodes = {path: (*client.ok(wire.get_data(path)), client.ok(wire.get_acl(path))[0])}
    for name in set(client.ok(wire.get_children(path))) - {"zookeeper"}:
        nodes |= tree(client, f"{path.rstrip('/')}/{name}")
    return nodes


def next_names(client):
    return [client.ok(wire.create(prefix, mode=wire.SEQUENTIAL)) for prefix in ("/n-", "/app/queue/n-")]


def zookeeper_from(directory):
    server = ZooKeeper()
    shutil.copytree(DIRECTORY / directory, server.directory, dirs_exist_ok=True)
    return server


@case
def zookeeper_serves_the_same_tree_once_the_last_lock_is_released():
    subprocess.check_call(["javac", *(f"-J{option}" for option in JAVA[1:]), "-Xlint:all,-path,-classfile", "-Werror",
                           "-cp", JAR, "-d", DIRECTORY, "examples/compatibility/java/WriteSnapshot.java"])
    with connect(SYNOD) as client:
        for request in (wire.create("/app", None), wire.create("/app/ü x", bytes(range(256))), wire.create("/app-2"),
                        wire.create("/app/queue"), *[wire.create("/app/queue/n-", mode=wire.SEQUENTIAL)] * 5,
                        wire.delete("/app/queue/n-0000000004"), wire.set_data("/app/queue", b"x" * 1000000),
                        wire.create("/app/private"), wire.set_acl("/app/private", PRIVATE), wire.set_data("/", b"root"),
                        wire.create("/app-2/masked", acl=PRIVATE + READ_ONLY),
                        wire.create("/app/lock", mode=wire.EPHEMERAL)):
            client.ok(request)
        assert is_refused("/app/lock: a session holds this node", "/")
        client.ok(wire.delete("/app/lock"))
        program = start_program("whole", "/")
        assert program.wait(120) == 0, program.stderr.read()
        assert (DIRECTORY / "whole/version-2").stat().st_mode & 0o077 == 0
        with zookeeper_from("whole") as server, connect(server.address) as returned:
            assert tree(returned) == tree(client)
            assert next_names(returned) == next_names(client)
            assert returned.ok(wire.exists("/app/queue")).pzxid > client.ok(wire.exists("/app/queue")).pzxid


@case
def a_subtree_ignores_other_clients_and_keeps_a_counter_that_has_jumped():
    with connect(SYNOD) as client:
        client.ok(wire.create("/app/lock", mode=wire.EPHEMERAL))
        client.ok(wire.set_data("/app", b"not asked for"))
        setup_synod("backup", DIRECTORY / "backup")
        setup_synod("delete", "-r", "/app/queue")
        setup_synod("restore", DIRECTORY / "backup", "/app/queue")
        client.ok(wire.create("/app/queue/at-20260512345678"))  # a name that only looks sequential
        assert start_program("part", "/app/queue").wait(120) == 0
        expected = next_names(client)
        assert expected[1] > "/app/queue/n-0001000000"
        client.ok(wire.close_session())
    with zookeeper_from("part") as server, connect(server.address) as returned:
        assert returned.ok(wire.get_children("/app")) == ["queue"]
        assert returned.ok(wire.get_data("/app"))[0] == b""
        assert next_names(returned) == expected


@case
def an_incomplete_snapshot_is_not_written():
    assert is_refused("/app/private: reading is denied", "/app", digests="")
    assert is_refused("/app-2/masked: its digests are masked", "/app-2", digests="")
    assert is_refused("/missing: there is no such node", "/app", "/missing")
    setup_synod("put", "/app/\U0001f600", "")
    assert is_refused("ZooKeeper does not allow this path", "/")
    assert start_program("refused").wait(120) == 2, "nothing is published unless it is named"


run(in_order=True)
