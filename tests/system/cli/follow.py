"""The cases of follow.sh."""
import itertools
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import threading
import time

from driver import DIRECTORY, PKI, case, run, synod
from relays import Relay
from synod import Client
from waiting import wait_until

PROGRAM = os.environ["SYNOD_BIN"] + "/synod"
READER = f"--credentials={PKI}/reader/credentials"

# Records its input, waits while the file `hold` exists, and fails while `fail` does.
HANDLER = """
trap 'touch stopped; exit 143' TERM
[ ! -e fail ] || status=9
cat >>inputs
while [ -e hold ]; do sleep 0.05; done
exit ${status:-0}
"""


class Follower:
    def __init__(self, *words, files=()):
        self.directory = pathlib.Path(tempfile.mkdtemp(dir=DIRECTORY))
        for name in "inputs", *files:
            (self.directory / name).touch()
        with open(self.directory / "log", "w") as log:
            self.process = subprocess.Popen(
                ["env", "--default-signal=HUP", PROGRAM, "follow", *words, "--", "sh", "-c", HANDLER],
                cwd=self.directory, stderr=log)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        self.process.terminate()
        status = self.process.wait(120)
        assert failure or status == 0, (status, self.log())

    def __truediv__(self, name):
        return self.directory / name

    def log(self):
        return (self / "log").read_text()

    def inputs(self):
        return [json.loads(line) for line in (self / "inputs").read_text().split("\n")[:-1]]

    def values(self, path):
        return [each["nodes"].get(path, {}).get("data") for each in self.inputs()]

    def until(self, condition):
        wait_until(condition, lambda: f"{self.inputs()[-3:]}\n{self.log()}")

    def gets(self, path, value):
        self.until(lambda: self.values(path)[-1:] == [value])

    def says(self, text):
        self.until(lambda: text in self.log())


class SlowRelay(Relay):
    CHUNK_BYTES = 16_000

    async def _copy_responses(self, reader, writer):
        await self._copy(reader, writer, lambda data: time.sleep(0.002) or data)


def once(*words, **options):
    return synod("follow", "--once", *words, "--", "cat", **options)


def add_instance(service, name):
    synod("service", "add", service, "--id", name, "--address", "10.0.0.5", "--port", "80")


@case("setup")
def nodes_and_instances_that_several_cases_read():
    synod("put", "-p", "/doc/b/text", "one")
    synod("put", "/doc/.synod-sync", "hidden")
    synod("put", "/doc/binary", "-", stdin="\0")
    synod("put", "/doc-2", "")
    with Client() as client:  # their permissions take several reads, which must work without a quorum
        client.transact([("put", "/many", "")] + [("put", f"/many/{number}", "") for number in range(3000)])
    synod("access", "grant", "reader", "read,watch", "/many")
    add_instance("doc", "up")
    add_instance("doc", "drained")
    synod("service", "drain", "doc", "drained")


@case("idle")
def a_command_that_changes_nothing_does_not_block_the_search_for_gaps():
    synod("put", "/idle", "1")
    with Follower("--settle", "6s", "/idle") as follower:  # long enough for a mark to arrive
        follower.gets("/idle", "1")
        synod("put", "-p", "/idle/dir/file", "1")
        synod("delete", "/idle/missing", code=3)  # the mark now exceeds the revision of every read
        follower.gets("/idle/dir/file", "1")


@case("healthy")
def the_document_has_each_node_and_available_instance_once():
    text = once("/doc-2", "/doc/b", "--service", "none", "/missing", "/doc", "/doc", "--service=doc", "--service=doc")
    assert text == json.dumps({
        "nodes": {"/doc": {"data": None}, "/doc/b": {"data": None}, "/doc/b/text": {"data": "one"},
                  "/doc/binary": {"data_base64": "AA=="}, "/doc-2": {"data": ""}},
        "services": {"doc": [{"id": "up", "address": "10.0.0.5", "port": 80, "state": "passing", "suspect": False,
                              "weight": 100, "zone": "", "version": "", "tags": [], "metadata": {}}], "none": []},
    }, separators=(",", ":")) + "\n", text


@case("healthy")
def once_exits_like_its_command_and_refuses_bad_arguments():
    synod("follow", "--once", "/doc", "--", "/bin/sh", "-c", "exit 42", code=42)
    synod("follow", "--once", "/doc", "--", "/no/such/program", code=127)
    assert "COMMAND is missing" in synod("follow", "/doc", "/bin/cat", code=2)
    assert "COMMAND is missing" in synod("follow", "/doc", "--", code=2)
    assert "nothing to follow" in synod("follow", "--", "cat", code=2)
    assert "BAD_PATH" in synod("follow", "/doc", "relative", "--", "cat", code=2)
    synod("follow", "--service", "a/b", "--", "cat", code=2)
    synod("follow", "--consistency", "some", "/doc", "--", "cat", code=2)


@case("healthy")
def several_paths_are_of_one_revision_under_constant_writes():
    paths, is_over = [f"/cut-{number}" for number in range(3)], threading.Event()
    # The changes of hidden nodes keep each path's events apart, and leave the documents small.
    ballast = [("put", f"{path}/.synod-sync", "x" * 20_000) for path in paths]

    def write():
        for number in itertools.takewhile(lambda _: not is_over.is_set(), itertools.count()):
            client.transact([("put", path, str(number)) for path in paths] + ballast)
            is_over.wait(0.02)

    with Client() as client, SlowRelay(os.environ["SYNOD_ENDPOINTS"].split(",")[0]) as relay, \
            Follower("-e", relay.address, "--moves=off", "--settle=0", "/quiet", *paths) as eager, \
            Follower(*paths) as patient:
        writer = threading.Thread(target=write)
        writer.start()
        try:
            eager.until(lambda: len(eager.inputs()) >= 30)
            patient.until(lambda: len(patient.inputs()) >= 2)
        finally:
            is_over.set()
            writer.join()
        for follower in eager, patient:
            follower.gets(paths[0], synod("get", paths[0]).strip())
            for values in zip(*map(follower.values, paths)):
                assert len(set(values)) == 1, values


@case("healthy")
def changes_during_a_run_are_merged_and_an_equal_state_is_skipped():
    synod("put", "/burst", "first")
    with Follower("/burst", "--settle", "0", files=["hold"]) as follower:
        follower.gets("/burst", "first")
        for value in "second", "third":
            synod("put", "/burst", value)
        assert follower.values("/burst") == ["first"]
        (follower / "hold").unlink()
        follower.gets("/burst", "third")
        synod("put", "/burst", "third")
        synod("delete", "/burst")
        follower.gets("/burst", None)
        assert follower.values("/burst").count("third") == 1


@case("healthy")
def a_burst_waits_for_quiet_but_the_start_and_a_hangup_do_not():
    synod("put", "/settle", "first")
    with Follower("/settle", "--settle", "1h", files=["hold"]) as follower:
        follower.gets("/settle", "first")
        synod("put", "/settle", "second")
        follower.process.send_signal(signal.SIGHUP)  # during the run, which it must not end
        (follower / "hold").unlink()
        follower.until(lambda: len(follower.inputs()) == 2)
        follower.process.send_signal(signal.SIGHUP)
        follower.until(lambda: follower.values("/settle") == ["first"] * 3)
        assert "failed" not in follower.log()


@case("healthy")
def a_failed_command_is_retried_and_gets_an_earlier_input_again():
    synod("put", "/retry", "good")
    with Follower("/retry", files=["fail"]) as follower:
        follower.says("failed with exit status 9")
        (follower / "fail").unlink()
        follower.says("succeeded")
        (follower / "fail").touch()
        synod("put", "/retry", "bad")
        follower.gets("/retry", "bad")
        (follower / "fail").unlink()
        synod("put", "/retry", "good")
        follower.gets("/retry", "good")


@case("healthy")
def a_stop_reaches_the_running_command():
    with Follower("/doc", files=["hold"]) as follower:
        follower.until(follower.inputs)
    assert (follower / "stopped").exists()


@case("healthy")
def a_denial_is_reported_and_is_no_empty_result():
    synod("put", "/secret", "1")
    add_instance("secret", "one")
    for path, words in ("/secret", ["/secret"]), ("/services/secret", ["--service", "secret"]):
        for permissions in "none", "read", "watch":
            synod("access", "grant", "reader", permissions, path)
            assert "DENIED" in once(READER, *words, code=1)
        synod("access", "grant", "reader", "read,watch", path)
    for path in "/secret", "/services/secret":
        with Follower(READER, "/secret", "--service", "secret") as follower:
            follower.until(follower.inputs)
            synod("access", "grant", "reader", "none", path)
            follower.says("DENIED")
            synod("put", "/secret", path)
            follower.process.send_signal(signal.SIGHUP)
            follower.until(lambda: len(follower.inputs()) == 2)
            synod("access", "grant", "reader", "read,watch", path)
            follower.gets("/secret", path)
            assert all(each["nodes"] and each["services"]["secret"] for each in follower.inputs())


@case("healthy")
def a_denial_below_a_path_is_no_partial_result():
    synod("put", "-p", "/part/dir/file", "1")
    synod("put", "/part/gone", "1")
    synod("put", "/part/private", "1")
    synod("access", "grant", "reader", "read,watch", "/part")
    synod("access", "grant", "reader", "none", "/part/private")  # hidden from the start, so omitted
    grant, set_acl = ("access", "grant", "reader"), ("acl", "set")
    denials = [((*grant, some, "/part/dir"), (*grant, "read,watch", "/part/dir")) for some in ("none", "read")]
    denials += [((*set_acl, path, "ip:192.0.2.1:r"), (*set_acl, path, "world:anyone:cdrwa"))
                for path in ("/part/dir", "/part/dir/file")]
    with Follower(READER, "/part") as follower:
        follower.gets("/part/dir/file", "1")
        for number, (deny, allow) in enumerate(denials, 1):
            synod(*deny)
            follower.until(lambda: follower.log().count("hides /part/dir") == number)
            synod("put", "/part", str(number))
            synod(*allow)
            follower.gets("/part", str(number))
            follower.until(lambda: follower.log().count("readable again") == number)
        synod("delete", "/part/gone")
        follower.gets("/part/gone", None)
        assert set(follower.values("/part/dir/file")) == {"1"}
        assert set(follower.values("/part/private")) == {None}


@case("healthy")
def a_hidden_instance_is_a_denial_but_a_removed_or_malformed_one_is_not():
    def has(*ids):
        follower.until(lambda: [[each["id"] for each in state["services"]["veiled"]]
                                for state in follower.inputs()[-1:]] == [list(ids)])

    path = "/services/veiled/one"
    add_instance("veiled", "one")
    synod("access", "grant", "reader", "read,watch", "/services/veiled")
    hide, show = ("acl", "set", path, "ip:192.0.2.1:r"), ("acl", "set", path, "world:anyone:cdrwa")
    rule, revoke = ("access", "grant", "reader", "none", path), ("access", "revoke", "reader", path)
    synod(*hide)
    assert "hides " + path in once(READER, "--service", "veiled", code=1)
    assert "there is 1 hidden by an ACL (" in synod(READER, "resolve", "veiled", code=3)
    synod(*show)
    synod("put", "/services/veiled/malformed", "{")
    with Follower(READER, "--service", "veiled") as follower:
        has("one")
        for number, (deny, allow) in enumerate(((hide, show), (rule, revoke)), 1):
            synod(*deny)
            follower.until(lambda: follower.log().count("hides " + path) == number)
            synod(*allow)
            follower.until(lambda: follower.log().count("readable again") == number)
        assert len(follower.inputs()) == 1, follower.inputs()
        synod(*rule)
        follower.until(lambda: follower.log().count("hides " + path) == 3)
        synod("delete", path)
        synod(*revoke)
        has()
        add_instance("veiled", "two")
        has("two")
        synod("delete", "/services/veiled/two")
        has()


@case("healthy")
def a_hidden_node_of_a_sync_stops_follow_and_sync_but_a_deleted_one_is_no_denial():
    files = pathlib.Path(tempfile.mkdtemp(dir=DIRECTORY))
    (files / "dir").mkdir()
    (files / "dir/file").write_text("1")
    sync = "import", "--sync", "--overwrite", str(files), "/listed"
    synod(*sync)
    synod("access", "grant", "reader", "read,write,create,delete,watch", "/listed")
    synod("access", "grant", "reader", "none", "/listed/dir/file")
    assert "hides /listed/dir/file" in once(READER, "/listed", code=1)
    assert "hides the node" in synod(READER, *sync, code=1)
    synod("access", "revoke", "reader", "/listed/dir/file")
    synod("acl", "set", "/listed/dir", "ip:192.0.2.1:r")
    assert "hides /listed/dir" in once(READER, "/listed", code=1)
    assert "hides the node" in synod(READER, *sync, code=1)
    synod("acl", "set", "/listed/dir", "world:anyone:cdrwa")
    synod("delete", "/listed/dir/file")
    assert list(json.loads(once(READER, "/listed"))["nodes"]) == ["/listed", "/listed/dir"]
    assert "1 created" in synod(READER, *sync)


@case("healthy")
def an_outage_is_reported_and_is_no_empty_result():
    synod("put", "/outage", "before")
    with Relay(os.environ["SYNOD_ENDPOINTS"].split(",")[0]) as relay:
        relay.is_down = True
        words = "-e", relay.address, "--moves", "off", "/outage", "--service", "doc"
        once("--timeout", "0.3", *words, code=7)
        with Follower(*words) as follower:
            follower.says("no response from the ensemble yet")
            assert not follower.inputs()
            relay.is_down = False
            follower.gets("/outage", "before")


def warns(command, *words):
    done = subprocess.run([PROGRAM, command, READER, "--consistency=local", *words], capture_output=True, check=True)
    assert b"10.0.0.5" in done.stdout, done
    return b"one member's own data, which may be out of date" in done.stderr


@case("healthy")
def local_reads_with_a_quorum_give_no_warning():
    wait_until(lambda: not warns("resolve", "doc"))  # a busy machine may be too slow to confirm them
    wait_until(lambda: not warns("follow", "--once", "/doc", "--service", "doc", "--", "cat"))


@case("without_quorum")
def only_local_reads_work_without_a_quorum_and_they_say_so():
    wait_until(lambda: warns("resolve", "doc"))
    assert warns("resolve", "doc", "--pick", "random")
    assert warns("follow", "--once", "/doc", "/many", "/outage", "--service", "doc", "--", "cat")
    synod("resolve", "doc", "--timeout", "0.5", code=7)
    once("--timeout", "0.5", "/doc", code=7)


run(workers=3)
