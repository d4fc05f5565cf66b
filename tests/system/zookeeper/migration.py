"""Tests of `synod import --from-zookeeper`; tests/system/zookeeper/zookeeper_import.sh starts the ensemble.

All tests share one ZooKeeper and one ensemble.  The first imports the whole tree, and each other one has a subtree.
"""

import base64
import contextlib
import hashlib
import itertools
import json
import os
import pathlib
import queue
import re
import select
import signal
import ssl
import struct
import subprocess
import tempfile
import threading
import unittest

from kazoo.client import KazooClient, KazooState

import wire
from relays import Relay
from zookeeper_server import ZooKeeper, free_port
from waiting import retry, wait_until

SYNOD = os.environ["SYNOD_BIN"] + "/synod"
PKI = pathlib.Path(os.environ["ENSEMBLE_PKI"])
TARGET = os.environ["SYNOD_ZOOKEEPER"]
SUPER = "super:secret"
WAIT_S = 100
HELD = 4  # the exit status while a client of ZooKeeper may hold a lock
FIELDS = ["version", "cversion", "aversion", "ctime", "mtime", "czxid", "mzxid", "pzxid"]
READ_ONLY = ((wire.READ, "world", "anyone"),)
SERVER = ZooKeeper(properties={
    "zookeeper.DigestAuthenticationProvider.superDigest": os.environ["SUPER_DIGEST"],
    "zookeeper.authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "zookeeper.authProvider.2": "org.apache.zookeeper.server.auth.X509AuthenticationProvider"})


def granting(timeout_ms: int):
    """Return an edit of the handshake's response, so that the import takes TIMEOUT_MS for the longest timeout."""
    real, forged = (struct.pack(">iii", 37, 0, each) for each in (40000, timeout_ms))
    return lambda data: data.replace(real, forged)


def digest_acl(secret, permissions=wire.ALL):
    hashed = base64.b64encode(hashlib.sha1(secret.encode()).digest()).decode()
    return ((permissions, "digest", f"{secret.partition(':')[0]}:{hashed}"),)


def run_at(address, *requests, secret=SUPER):
    """Return the responses, from a new session."""
    with wire.Client(address) as client:
        if secret:
            client.ok(wire.auth(secret))
        responses = []
        for start in range(0, len(requests), 200):
            responses += client.pipeline(requests[start:start + 200])
        client.call(wire.close_session())
        return responses


def read_at(address, *requests, **options):
    """The same for reads, which are repeated if an election closes the connection."""
    return retry(lambda: run_at(address, *requests, **options), wire.Closed, WAIT_S, pause_s=0.1)


def synod(*arguments):
    return subprocess.check_output([SYNOD, *arguments], text=True, timeout=WAIT_S).strip()


def write(*requests):
    responses = run_at(SERVER.address, *requests)
    assert all(response.error == wire.OK for response in responses), responses
    return [response.body for response in responses]


def stat_at(address: str, path: str) -> wire.Stat:
    return read_at(address, wire.sync(), wire.exists(path))[1].body


def preserved(stat: wire.Stat) -> dict[str, int]:
    return {field: getattr(stat, field) for field in FIELDS}


def tree(address, root, stats=False):
    """Return {path: (data, ACL)}, without ephemeral nodes.  STATS adds the fields that an import preserves."""
    nodes, level = {}, [root]
    while level:
        reads = (wire.get_data, wire.get_acl, wire.get_children)
        responses = read_at(address, *(read(path) for path in level for read in reads))
        paths, level = level, []
        for path, data, acl, children in zip(paths, responses[0::3], responses[1::3], responses[2::3]):
            if wire.NO_NODE in (data.error, acl.error, children.error) or data.body[1].owner:
                continue
            nodes[path] = (data.body[0], tuple(map(tuple, acl.body[0])))
            nodes[path] += (preserved(data.body[1]),) if stats else ()
            level += [f"{path}/{name}" for name in children.body]
    return nodes


def start_import(*arguments, source=None, secret=SUPER, user="admin"):
    environment = {**os.environ, "SYNOD_SOURCE_AUTH": secret, "SYNOD_CREDENTIALS": f"{PKI}/{user}/credentials"}
    command = [SYNOD, "import", "--json", "--from-zookeeper", source or SOURCE.address, *arguments]
    return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)


def finish(process, status=0):
    """Return the last report, with standard error in "errors" and the failed paths in "paths"."""
    output, errors = process.communicate(timeout=WAIT_S)
    accepted = status if isinstance(status, tuple) else (status,)
    assert process.returncode in accepted, (process.returncode, output, errors)
    report = json.loads(output.splitlines()[-1]) if output else {}
    return {**report, "errors": errors.decode(), "paths": sorted(node["path"] for node in report.get("failed", [])),
            "status": process.returncode}


def run_import(*arguments, status=0, **options):
    return finish(start_import(*arguments, **options), status)


@contextlib.contextmanager
def following(*arguments, **options):
    process = start_import("--follow", *arguments, **options)
    try:
        await_caught_up(process)
        yield process
    finally:
        process.kill()
        process.wait()


def await_caught_up(process):
    assert select.select([process.stdout], [], [], WAIT_S)[0], "the import did not catch up"
    line = process.stdout.readline()
    assert line and json.loads(line)["caught_up"], process.stderr.read()
    return json.loads(line)


@contextlib.contextmanager
def writer(root):
    """Keep creating, changing and deleting nodes below ROOT."""
    stop = threading.Event()

    def run():
        with wire.Client(SERVER.address) as client:
            for i in itertools.count():
                path = f"{root}/w{i % 7}"
                client.pipeline([wire.create(path), wire.create(f"{path}/child"), wire.set_data(path, b"%d" % i),
                                 wire.delete(f"{root}/w{i % 5}/child"), wire.delete(f"{root}/w{i % 5}")])
                if stop.wait(0.01):
                    return

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


class StallingRelay(Relay):
    def __init__(self, target):
        super().__init__(target, edit_response=self._limit)
        self.stalled = threading.Event()
        self._budget = None

    def stall_after(self, size):
        """Drop the server's bytes after SIZE more, and set self.stalled; until cut()."""
        self._budget = size

    def _cut(self):
        super()._cut()
        self._budget = None

    def _limit(self, data):
        if self._budget is not None:
            data = data[:self._budget]
            self._budget -= len(data)
            if self._budget == 0:
                self.stalled.set()
        return data


class Migration(unittest.TestCase):
    def assert_copied(self, root):
        self.assertEqual(tree(TARGET, root, stats=True), tree(SERVER.address, root, stats=True))

    def await_copied(self, root):
        wait_until(lambda: tree(TARGET, root, stats=True) == tree(SERVER.address, root, stats=True), seconds=WAIT_S)

    def assert_same_next_name(self, prefix):
        self.assertEqual([synod("create", "--sequential", prefix, "x")],
                         write(wire.create(prefix, b"x", mode=wire.SEQUENTIAL)))

    def test_a_whole_tree_is_copied_and_a_client_moves_over(self):
        write(wire.create("/all", None), wire.create("/all/empty", b""), wire.create("/all/ü x", bytes(range(256))),
              wire.create("/all/large", b"x" * 1000000), wire.create("/all/queue"),
              *(wire.create("/all/queue/n-", mode=wire.SEQUENTIAL) for _ in range(5)),
              wire.delete("/all/queue/n-0000000004"), wire.create("/all/container", mode=wire.CONTAINER),
              wire.create("/all/ttl", mode=wire.TTL, ttl_ms=3600000),
              wire.create("/all/private", b"secret", acl=digest_acl("ann:pw") + ((wire.READ, "ip", "10.0.0.0/8"),)),
              wire.create("/all/private/child", b"c", acl=READ_ONLY + ((wire.ALL, "x509", "CN=app,O=Example"),)))
        write(*[wire.create("/once"), wire.delete("/once")] * 600, wire.set_data("/", b""))
        relay = Relay(SERVER.address).start()
        states = queue.Queue()
        client = KazooClient(relay.address, timeout=40)
        client.add_listener(states.put)
        client.start(WAIT_S)
        self.addCleanup(client.stop)
        client.create("/all/queue/n-", ephemeral=True, sequence=True)

        report = run_import(source=f"127.0.0.1:{free_port()},{SOURCE.address}", status=HELD)
        self.assertEqual((report["nodes"], report["ephemeral"], report["verified"]), (13, 1, True))
        self.assertGreater(report["revision"], 1000 << 32)
        self.assertEqual((report["not_preserved"], report["higher_counters"]), ([], 0))
        expected = tree(SERVER.address, "/all", stats=True)
        expected["/all/queue"][2]["cversion"] += 1  # the ephemeral child counts as deleted
        self.assertEqual(tree(TARGET, "/all", stats=True), expected)
        self.assertEqual(*(read_at(address, wire.get_data("/"))[0].body for address in (TARGET, SERVER.address)))
        self.assertEqual(read_at(TARGET, wire.get_data("/all/private"), secret=None)[0].error, wire.NO_AUTH)
        again = run_import("--compare")
        self.assertEqual((again["nodes"], again["verified"]), (13, True))
        self.assert_same_next_name("/all/queue/n-")
        self.assert_same_next_name("/n-")

        client.get("/all/empty")
        relay.redirect(TARGET)
        while states.get(timeout=WAIT_S) != KazooState.LOST:
            pass
        self.assertEqual(client.retry(client.get, "/all/ü x")[0], bytes(range(256)))
        self.assertGreater(client.last_zxid, 1000 << 32)

    def test_an_interrupted_import_resumes_while_writers_run(self):
        write(wire.create("/big"), *(wire.create(f"/big/n{i:04}", b"x" * 100) for i in range(1000)))
        relay = StallingRelay(SOURCE.address).start()
        relay.stall_after(150000)
        with writer("/big"):
            process = start_import("/big", source=relay.address)
            self.assertTrue(relay.stalled.wait(WAIT_S))
            process.kill()
            process.communicate()
            relay.cut()
            self.assertIn("/big/n0001", tree(TARGET, "/big"))
            write(wire.set_data("/big/n0000", b"changed"), wire.delete("/big/n0001"))
            report = run_import("/big", source=relay.address, status=(0, 1, HELD))
        self.assertEqual(report["status"] == 1, not report["verified"])
        self.assertGreater(report["created"], 0)
        self.assertGreater(report["deleted"], 0)
        self.assertTrue(run_import("/big", source=relay.address)["verified"])
        # A child that was created during a pass can raise its parent's counter twice, and cversion follows the counter.
        copied, source = (tree(address, "/big", stats=True) for address in (TARGET, SERVER.address))
        for path in filter(re.compile(r"/big(/w\d)?").fullmatch, source):
            self.assertGreaterEqual(copied[path][2].pop("cversion"), source[path][2].pop("cversion"))
        self.assertEqual(copied, source)

    def test_nodes_of_other_clients_are_kept(self):
        write(wire.create("/mix"), *(wire.create(f"/mix/{name}", b"old") for name in ("taken", "edited", "gone")))
        synod("put", "--parents", "/mix/taken", "mine")
        synod("put", "/mix/other", "mine")
        self.assertEqual(run_import("/mix", status=1)["paths"], ["/mix/taken"])
        synod("put", "/mix/edited", "mine")
        synod("put", "/mix/gone/mine", "mine")
        write(wire.set_data("/mix/edited", b"new"), wire.delete("/mix/gone"))
        before = tree(TARGET, "/mix")
        self.assertEqual(run_import("/mix", "--compare", status=1)["paths"],
                         ["/mix", "/mix/edited", "/mix/gone", "/mix/taken"])
        self.assertEqual(run_import("/mix", status=1)["paths"], ["/mix/edited", "/mix/taken"])
        self.assertEqual(tree(TARGET, "/mix"), before)
        self.assertEqual(run_import("/mix", "--overwrite")["updated"], 2)
        self.assertEqual(tree(TARGET, "/mix"), {**before, **tree(SERVER.address, "/mix")})

    def test_nodes_that_cannot_be_copied_are_reported_and_stay_closed(self):
        long = "/bad/" + "l" * 5000
        write(wire.create("/bad"), wire.create("/bad/open"), wire.create("/bad/private", acl=digest_acl("ann:pw")),
              wire.create("/bad/private/child"), wire.create("/bad/masked", acl=digest_acl("ann:pw") + READ_ONLY),
              wire.create("/bad/sasl", acl=((wire.ALL, "sasl", "kafka"),) + READ_ONLY), wire.create(long))
        failed = [long, "/bad/masked", "/bad/private"]
        report = run_import("/bad", secret="", status=1)
        self.assertEqual(report["paths"], failed)
        self.assertTrue(all(f"{path}: not imported" in report["errors"] for path in failed[1:]), report)
        self.assertEqual(set(tree(TARGET, "/bad")), {"/bad", "/bad/open", "/bad/sasl"})

        with tempfile.NamedTemporaryFile("w") as secrets:
            secrets.write("bob:other\r\nann:pw\n")
            secrets.flush()
            report = run_import("/bad", "--source-auth", secrets.name, status=1)
        self.assertEqual(report["paths"], [long])

        # Without credentials the protected copies stay, but one that is now more open than its source goes.
        write(wire.set_acl("/bad/open", digest_acl("ann:pw")))
        self.assertEqual(run_import("/bad", secret="", status=1)["deleted"], 1)
        copied = tree(TARGET, "/bad")
        self.assertEqual(["/bad/open" in copied, "/bad/private/child" in copied], [False, True])

        write(wire.create("/synod"), wire.create("/synod/x"))
        self.assertIn("/synod: not imported", run_import("--compare", status=1)["errors"])

    def test_an_unreadable_ephemeral_node_is_skipped_or_explained(self) -> None:
        """Like ZooKeeper 3.9, the relay denies `exists` wherever getData is denied."""
        exists, get_data = (wire.pack_int(opcode) + wire.pack_buffer("/held/lock")
                            for opcode in (wire.EXISTS, wire.GET_DATA))
        strict = Relay(SOURCE.address, edit=lambda data: data.replace(exists, get_data)).start().address
        write(wire.create("/held"))
        with wire.Client(SERVER.address, 40000) as holder:
            holder.ok(wire.create("/held/lock", mode=wire.EPHEMERAL, acl=digest_acl("ann:pw")))
            self.assertIn("if it is ephemeral", run_import("/held", source=strict, secret="", status=1)["errors"])
            self.assertEqual(run_import("/held", source=strict, secret="ann:pw", status=HELD)["ephemeral"], 1)
            holder.ok(wire.close_session())
        self.assertTrue(run_import("/held", source=strict, secret="")["verified"])

    def test_other_users_copy_but_cannot_raise_the_revision(self):
        write(wire.create("/own", acl=digest_acl("ann:pw")), wire.create("/own/x", b"x", acl=digest_acl("ann:pw")))
        report = run_import("/own", secret="ann:pw", user="apps", status=1)
        self.assertIn("raising the revision", report["errors"])
        self.assertIn("cannot preserve versions, times and zxids: this needs the admin permission", report["errors"])
        self.assertEqual((report["not_preserved"], report["inexact"], report["verified"]), (FIELDS[3:], 2, False))
        self.assertEqual(tree(TARGET, "/own"), tree(SERVER.address, "/own"))
        run_import("/own")
        self.assert_copied("/own")

    def test_writes_continue_from_the_imported_stat(self) -> None:
        write(wire.create("/go"), wire.create("/go/id", b""), *[wire.set_data("/go/id", b"")] * 5,
              *[wire.set_acl("/go/id", wire.OPEN_ACL)] * 2, wire.create("/go/x"), wire.delete("/go/x"))
        run_import("/go")
        self.assert_copied("/go")
        old, parent = stat_at(TARGET, "/go/id"), stat_at(TARGET, "/go")
        responses = run_at(TARGET, wire.set_data("/go/id", b"", 0), wire.set_data("/go/id", b"", 5),
                           wire.set_acl("/go/id", wire.OPEN_ACL, 2), wire.create("/go/n-", mode=wire.SEQUENTIAL))
        self.assertEqual([response.error for response in responses], [wire.BAD_VERSION] + [wire.OK] * 3)
        new, child = stat_at(TARGET, "/go/id"), stat_at(TARGET, "/go/n-0000000002")
        self.assertEqual(new, old._replace(version=6, aversion=3, mzxid=new.mzxid, mtime=new.mtime))
        self.assertTrue(parent.pzxid < new.mzxid < child.czxid)
        self.assertEqual(preserved(stat_at(TARGET, "/go")), {**preserved(parent), "cversion": 4, "pzxid": child.czxid})

        # The data is still equal, but an application has used version 6.
        self.assertIn("/go/id: Synod has another version", run_import("/go", status=1)["errors"])
        self.assertEqual(stat_at(TARGET, "/go/id"), new)
        self.assertEqual(run_import("/go", "--overwrite")["higher_counters"], 1)
        self.assertEqual(stat_at(TARGET, "/go/id"), old)

    def test_repeated_imports_find_changes_of_the_stat_alone(self) -> None:
        write(wire.create("/re"), *(wire.create(f"/re/{name}", b"x") for name in ("acl", "data", "new", "same")),
              wire.set_data("/re/new", b"x"))
        run_import("/re")
        write(wire.set_acl("/re/acl", wire.OPEN_ACL), wire.set_data("/re/data", b"x"), wire.delete("/re/new"),
              wire.create("/re/new", b"x"))
        report = run_import("/re", "--compare", status=1)
        self.assertEqual(report["paths"], ["/re", "/re/acl", "/re/data", "/re/new"])
        self.assertEqual(report["not_preserved"], FIELDS)
        report = run_import("/re")
        self.assertEqual(report["stats_corrected"], 4)
        self.assert_copied("/re")
        self.assertEqual(run_import("/re")["revision"], report["revision"])

    def test_values_out_of_range_are_named(self) -> None:
        write(wire.create("/odd"))
        stat = stat_at(SERVER.address, "/odd")
        layout = struct.Struct(">qqqqi")
        odd = stat._replace(ctime=-1, mzxid=2 ** 63 - 1, version=-5)
        real, forged = (layout.pack(s.czxid, s.mzxid, s.ctime, s.mtime, s.version) for s in (stat, odd))
        relay = Relay(SOURCE.address, edit_response=lambda data: data.replace(real, forged)).start()
        report = run_import("/odd", source=relay.address, status=1)
        self.assertEqual((report["paths"], report["not_preserved"]), (["/odd"], ["ctime", "mzxid"]))
        self.assertEqual(run_at(TARGET, wire.set_data("/odd", b"", -5))[0].body.version, -4)

    def test_follow_keeps_the_copy_current_across_a_lost_connection(self):
        write(wire.create("/live"), wire.create("/live/a", b"1"), wire.create("/live/b"), wire.create("/live/b/c"),
              wire.create("/live/locks"))
        relay = StallingRelay(SOURCE.address).start()
        with following("/live", source=relay.address) as process:
            self.assert_copied("/live")
            self.assertIn("another import", run_import("/live", source=relay.address, status=1)["errors"])
            with writer("/live"):
                write(wire.set_data("/live/a", None), wire.delete("/live/b/c"), wire.delete("/live/b"))
                wait_until(lambda: "/live/b" not in tree(TARGET, "/live"), seconds=WAIT_S)
            with wire.Client(SERVER.address) as client:
                for _ in range(200):
                    client.ok(wire.create("/live/locks/n-", mode=wire.SEQUENTIAL))
            self.await_copied("/live")
            write(wire.set_acl("/live/a", digest_acl("ann:pw")))  # which has no event
            self.await_copied("/live")

            relay.stall_after(0)
            write(wire.create("/live/unseen"), wire.delete("/live/a"))
            relay.cut()
            await_caught_up(process)
            self.await_copied("/live")
            write(wire.create("/live/locks/n-", mode=wire.EPHEMERAL_SEQUENTIAL))
            write(wire.set_acl("/live/unseen", READ_ONLY))
            process.send_signal(signal.SIGTERM)
            report = finish(process, (0, HELD))
        self.assertEqual((report["verified"], report["higher_counters"]), (True, 0))
        self.assert_copied("/live")
        self.assert_same_next_name("/live/locks/n-")

    def test_follow_shows_when_the_last_lock_holder_has_gone(self):
        write(wire.create("/jobs"))
        with following("/jobs") as process:
            with wire.Client(SERVER.address, 40000) as holder:
                holder.ok(wire.create("/jobs/lock", mode=wire.EPHEMERAL))
                self.assertEqual(await_caught_up(process)["ephemeral"], 1)
                holder.ok(wire.close_session())
            while (line := await_caught_up(process))["ephemeral"] or line["wait_seconds"]:
                pass
            process.send_signal(signal.SIGTERM)
            self.assertNotIn("do not switch", finish(process)["errors"])

    def test_an_early_switch_has_its_own_status(self):
        patient = Relay(SERVER.address, edit_response=granting(3600000)).start().address
        write(wire.create("/early"), wire.create("/early/old"))
        with following("/early", source=patient) as process:  # a watched deletion of a copy ends no session
            write(wire.delete("/early/old"))
            wait_until(lambda: "/early/old" not in tree(TARGET, "/early"), seconds=WAIT_S)
            process.send_signal(signal.SIGTERM)
            self.assertEqual(finish(process)["wait_seconds"], 0)

        with wire.Client(SERVER.address, 40000) as holder:
            holder.ok(wire.create("/early/lock", mode=wire.EPHEMERAL))
            report = run_import("/early", "--quiet", status=HELD)
            self.assertTrue(report["verified"])
            self.assertIn("locks or registrations in 1 ephemeral node, such as /early/lock", report["errors"])
            with following("/early", source=patient) as process:
                holder.ok(wire.close_session())
                self.assertGreater(await_caught_up(process)["wait_seconds"], 3000)
                process.send_signal(signal.SIGTERM)
                self.assertIn("a blocked client may rely on its locks", finish(process, HELD)["errors"])

        # This import has not seen the ephemeral node, only that some node was deleted.
        process = start_import("/early", source=patient)
        self.assertIn(b"until blocked clients have given up", process.stderr.readline())
        process.send_signal(signal.SIGTERM)
        self.assertTrue(finish(process, HELD)["verified"])
        self.assertEqual(run_import("/early")["wait_seconds"], 0)

    def test_an_import_that_does_not_settle_fails(self) -> None:
        def change_at_each_read(data: bytes) -> bytes:
            if wire.pack_int(wire.GET_DATA) + wire.pack_buffer("/busy") in data:
                write(wire.set_data("/busy", os.urandom(8)))
            return data

        write(wire.create("/busy"))
        busy = Relay(SOURCE.address, edit=change_at_each_read).start().address
        self.assertIn("still being written to", run_import("/busy", source=busy, status=1)["errors"])
        self.assertTrue(run_import("/busy", "--overwrite")["verified"])

    def test_deleted_nodes_do_not_return(self) -> None:
        write(wire.create("/todo"), *(wire.create(f"/todo/{name}", b"x") for name in ("done", "edited", "stale")))
        run_import("/todo")
        synod("delete", "/todo/done")
        synod("delete", "/todo/edited")
        write(wire.set_data("/todo/edited", b"y"), wire.delete("/todo/stale"))
        with tempfile.NamedTemporaryFile() as empty:
            for _ in range(2):
                self.assertEqual(run_import("/todo", "--state", empty.name, status=1)["paths"],
                                 ["/todo/done", "/todo/edited", "/todo/stale"])
        write(wire.create("/todo/new"))
        self.assertEqual(run_import("/todo", status=1)["paths"], ["/todo/done", "/todo/edited"])
        self.assertEqual(set(tree(TARGET, "/todo")), {"/todo", "/todo/new"})

        write(wire.create("/todo/stale"))  # whose copy the import has deleted itself
        self.assertEqual(run_import("/todo", status=1)["created"], 1)
        self.assertEqual(run_import("/todo", "--overwrite")["created"], 2)

    def test_all_that_is_left_out_below_zookeeper_is_named(self):
        def create_quota(path):
            return [wire.create(f"{quotas}{path}", None),
                    wire.create(f"{quotas}{path}/zookeeper_limits", b"count=7,bytes=-1"),
                    wire.create(f"{quotas}{path}/zookeeper_stats", b"count=0,bytes=0")]

        def compare():
            report = run_import("--compare", status=1)  # /teams is missing
            return [sorted(node["path"] for node in report[key] if node["path"].startswith("/zookeeper"))
                    for key in ("failed", "skipped")]

        quotas = "/zookeeper/quota"
        own = [wire.create("/zookeeper/orders"), wire.create("/zookeeper/orders/1", b"paid"),
               wire.create(f"{quotas}/note", b"mine")]
        write(wire.create("/team"), wire.create("/team/in"), wire.create("/teams"), *create_quota("/team"),
              *create_quota("/teams"), *own)
        limits = [f"{quotas}/{name}/zookeeper_limits" for name in ("team", "teams")]
        self.assertEqual(compare(), [["/zookeeper/orders", f"{quotas}/note"], limits])

        report = run_import("/team/in")
        self.assertEqual(([node["path"] for node in report["skipped"]], report["only_in_synod"]), (limits[:1], 0))
        self.assertIn("skipped the quota of /team (count=7,bytes=-1)", report["errors"])

        write(wire.delete("/zookeeper/orders/1"), wire.delete("/zookeeper/orders"), wire.delete(f"{quotas}/note"))
        self.assertEqual(compare(), [[], limits])
        write(wire.set_acl("/zookeeper", digest_acl("ann:pw")))
        self.addCleanup(write, wire.set_acl("/zookeeper", wire.OPEN_ACL))
        self.assertIn("/zookeeper", run_import("--compare", secret="", status=1)["paths"])

    def test_follow_works_without_recursive_watches(self):
        write(wire.create("/old"))
        known, unknown = (wire.pack_int(opcode) + wire.pack_buffer("/old") for opcode in (wire.ADD_WATCH, 99))
        relay = Relay(SOURCE.address, edit=lambda data: data.replace(known, unknown)).start()
        with following("/old", source=relay.address) as process:
            write(wire.create("/old/new"))
            self.await_copied("/old")
            process.send_signal(signal.SIGTERM)
            self.assertIn("repeated passes", finish(process)["errors"])

    def test_tls_and_a_chroot(self):
        write(wire.create("/root", b"r", acl=READ_ONLY), wire.create("/root/in"), wire.create("/root/out"))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.load_cert_chain(PKI / "a/a.crt", PKI / "a/a.key")
        context.load_verify_locations(PKI / "a/clients.crt")
        context.verify_mode = ssl.CERT_REQUIRED
        source = Relay(SOURCE.address, tls=context).start().address + "/root"
        own = ("/in", "--source-cert", PKI / "apps/apps.crt", "--source-key", PKI / "apps/apps.key")
        report = run_import(*own, "--source-ca", PKI / "a/clients.crt", "--timeout", "0.3", source=source, status=1)
        self.assertIn("ZooKeeper", report["errors"])
        self.assertEqual(tree(TARGET, "/root"), {})
        run_import(*own, "--source-ca", PKI / "a/members.crt", source=source)
        self.assertEqual(tree(TARGET, "/root"), {"/root": (b"r", READ_ONLY), "/root/in": (b"", wire.OPEN_ACL)})

    def test_bad_input_is_refused(self):
        for arguments in (["relative"], ["/a", "/b"], ["/zookeeper"], ["--compare", "--follow"], ["--skip-large"]):
            run_import(*arguments, status=2)
        run_import(source="127.0.0.1:99999", status=2)
        self.assertIn("no such node", run_import("/missing", status=3)["errors"])
        self.assertNotIn("hunter2", run_import(secret="hunter2", status=2)["errors"])
        self.assertIn("more than 16", run_import(secret="\n".join(f"u{i}:pw" for i in range(17)), status=2)["errors"])
        with tempfile.NamedTemporaryFile("w+") as other:
            other.write("not a state file")
            other.flush()
            run_import("--state", other.name, status=2)
            self.assertEqual(pathlib.Path(other.name).read_text(), "not a state file")


if __name__ == "__main__":
    with SERVER, Relay(SERVER.address, edit_response=granting(100)) as SOURCE:
        unittest.main(verbosity=2, warnings="ignore")
