"""The cases of walks.sh, walks_access.sh and walks_limited.sh."""
import functools
import hashlib
import json
import os
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from driver import DIRECTORY, PID, PKI, Api, case, run, synod
from lockstep import run_in_lockstep
from synod import Client
from waiting import wait_until

PROGRAM = os.environ["SYNOD_BIN"] + "/synod"
ITEMS = 400
ROUND_TRIPS_MAX = 20  # with the handshakes
ATTEMPTS = 5  # a pause of the machine can make a client reconnect

SHAPES = {
    "wide": [f"item-{i:03}" for i in range(ITEMS)],
    "bushy": [f"tenant-{i:03}/jobs/item" for i in range(ITEMS)],
    "deep": ["d/" * (i // 4 + 1) + f"item-{i % 4}" for i in range(ITEMS)],
}

client = functools.cache(Client)


def in_order(paths):
    return sorted(paths, key=lambda path: path.split("/"))


def with_parents(top, names):
    return in_order({top} | {f"{top}/{name}"[:len(top) + 1 + end] for name in names
                             for end, letter in enumerate(name + "/") if letter == "/"})


def fill(paths):
    client().transact([("put", path, "x", {"parents": True}) for path in paths])


def first_column(text):
    return [line.split()[0] for line in text.splitlines()]


def relayed(*words, **options):
    return run_in_lockstep(lambda address: [PROGRAM, "-e", address, "--moves", "off", *words],
                           os.environ["SYNOD_ENDPOINTS"], **options)


def quickly(*words, runner=relayed):
    """Return the output of a command, which must succeed within ROUND_TRIPS_MAX."""
    for _ in range(ATTEMPTS):
        outcome = runner(*words)
        print(*words, "needs", outcome.round_trips, "round trips")
        if outcome.code == 0 and outcome.round_trips <= ROUND_TRIPS_MAX:
            return outcome.output
    raise AssertionError((words, outcome.code, outcome.errors, outcome.round_trips))


@case
def acls_are_read_and_set_in_few_round_trips():
    for shape, names in SHAPES.items():
        top = f"/acl-{shape}"
        names = names[:ITEMS // 3] if shape == "bushy" else names  # each has three nodes
        fill(f"{top}/{name}" for name in names)
        paths = with_parents(top, names)
        assert first_column(quickly("acl", "set", "-r", top, "world:anyone:cdra")) == paths
        assert quickly("acl", "get", "-r", top).splitlines() == [f"{path} world:anyone:cdra" for path in paths]
        assert quickly("tree", top).endswith(f"\n{len(paths)} nodes\n")


@case
def locks_are_listed_in_few_round_trips():
    api = Api("a")
    session = json.loads(api.ask("PUT", "session/create", {"LockDelay": "0s"})[1])["ID"]
    for shape, names in SHAPES.items():
        native, keys = ([f"/{kind}-{shape}/{name}" for name in names] for kind in ("native", "keys"))
        fill(keys)
        for start in range(0, ITEMS, 50):
            api.put("txn", [{"KV": {"Verb": "lock", "Key": key[1:], "Session": session}}
                            for key in keys[start:start + 50]])
        with Client(session_timeout=120) as holder, ThreadPoolExecutor(32) as pool:
            list(pool.map(holder.contend, native))
            for paths, contender in (native, " exclusive "), (keys, f"consul:{session}"):
                rows = quickly("locks", "/" + paths[0].split("/")[1]).splitlines()[1:]
                assert first_column("\n".join(rows)) == in_order(paths)
                assert all(" holds " in row and contender in row for row in rows), rows[0]


@case
def services_and_hosts_are_listed_in_few_round_trips():
    names = [f"service-{i:03}" for i in range(ITEMS)]
    client().transact([("put", f"/services/{name}/a", f'{{"address": "10.0.{i // 200}.{i % 200 + 1}", "port": 80}}',
                        {"parents": True}) for i, name in enumerate(names)])
    assert re.findall(r"^(service-\d+) +1 ", quickly("services"), re.M) == names
    assert len(re.findall(r"^10\.0\.\S+ +\S+ +\S+ +1\b", quickly("host", "list"), re.M)) == ITEMS

    def in_python(code):
        return run_in_lockstep(lambda address: [sys.executable, "-Bc", code, address],
                               os.environ["SYNOD_ENDPOINTS"])
    code = "import sys, synod; print(len(synod.Client(sys.argv[1]).services()))"
    assert quickly(code, runner=in_python) == f"{ITEMS}\n"

    # A drain transfers the catalog once, and then only what has changed.
    synod("host", "drain", "10.0.0.1")
    for number in range(1, ATTEMPTS + 1):
        host = f"10.0.0.{number + 1}"
        listing, drain = relayed("host", "list"), relayed("--timeout", "120", "host", "drain", host)
        assert drain.output == f"draining {host}: 1 instance\n  {names[number]}/a\n", drain
        assert f"{names[number]}: the service is now empty" in drain.errors, drain
        if drain.response_bytes < 1.9 * listing.response_bytes:
            return
    raise AssertionError((drain.response_bytes, listing.response_bytes))


@case
def roles_and_rules_are_read_in_few_round_trips():
    items = []
    for name in SHAPES["wide"]:
        rules = "rules/" + hashlib.sha256(f"/{name}".encode()).hexdigest()[:32]
        items += [(f"roles/{name}/ann", None), (rules, f"/{name}"), (f"{rules}/{name}", "read")]
    client().transact([("put", f"/synod/access/{path}", data, {"parents": True}) for path, data in items])
    assert re.findall(r"^(item-\d+) +ann$", quickly("role", "ls"), re.M) == SHAPES["wide"]
    assert len(re.findall(r"/item-\d+", quickly("access", "ls"))) == ITEMS


@case("permissions")
def permissions_have_the_same_effect_with_and_without_watch():
    base = "/guarded/a/b/c/d"
    fill(f"{base}/{name}" for name in ("hidden/shown/leaf", "open/secret/below", "open/z/leaf"))
    synod("acl", "set", f"{base}/open/secret", "world:anyone:a")
    outputs = {}
    with client().lock(f"{base}/hidden/lock"), client().lock(f"{base}/open/z/lock"):
        for words in ("tree", "-l"), ("locks",), ("acl", "get", "-r"):
            with_watch, without = (
                subprocess.run([PROGRAM, f"--credentials={PKI}/{user}/credentials", *words, "/guarded"],
                               capture_output=True, text=True) for user in ("watcher", "reader"))
            assert (with_watch.returncode, with_watch.stdout) == (without.returncode, without.stdout)
            assert "hidden" not in with_watch.stdout and "below" not in with_watch.stdout, with_watch
            assert f"{base}/open/secret: " in with_watch.stderr and f"{base}/open/secret: " in without.stderr
            outputs[words[0]] = with_watch
    assert first_column(outputs["locks"].stdout) == ["LOCK", f"{base}/open/z/lock"]
    assert outputs["acl"].returncode != 0 and f"{base}/open/z/leaf " in outputs["acl"].stdout
    assert "leaf" in synod(f"--credentials={PKI}/watcher/credentials", "tree", f"{base}/hidden/shown")


@case
def an_interrupted_acl_set_names_every_node_that_it_may_have_changed():
    def stops_member():
        is_halfway = client().stat(f"{top}/item-200").stat.access_version > 0
        if is_halfway:
            os.kill(PID["a"], signal.SIGSTOP)  # or the command would connect to it directly
        return is_halfway

    for attempt in range(ATTEMPTS):
        top = f"/interrupted-{attempt}"
        fill(f"{top}/{name}" for name in SHAPES["wide"])
        try:
            outcome = relayed("--timeout", str(2 << attempt), "acl", "set", "-r", top, "world:anyone:cdra",
                              cuts=stops_member)
        finally:
            os.kill(PID["a"], signal.SIGCONT)
        changed = {line.split()[0] for line in synod("acl", "get", "-r", top).splitlines() if line.endswith(":cdra")}
        if outcome.code == 5 and f"{top}/item-200" in changed:
            break
    confirmed = set(first_column(outcome.output))
    unknown = set(re.findall(r"^synod: (\S+): .*UNKNOWN", outcome.errors, re.M))
    assert outcome.code == 5 and confirmed < changed <= confirmed | unknown and len(changed) < ITEMS, outcome.errors


@case
def a_refused_acl_is_reported_once():
    fill(f"/refused/{name}" for name in "abc")
    assert synod("acl", "set", "-r", "/refused", "auth::r", code=2).count("BAD_ACL") == 1


@case("limited")
def a_request_limit_only_slows_a_walk():
    fill(f"/limited/{name}" for name in SHAPES["wide"])
    synod("put", "-p", "/synod/access/limits/slow", "requests=30")
    synod("put", "/synod/access/limits/other", "nonsense")
    wait_until(lambda: "invalid limits of user other" in (DIRECTORY / "a.log").read_text())
    output = synod(f"--credentials={PKI}/slow/credentials", "--timeout", "5", "acl", "get", "-r", "/limited")
    assert first_column(output) == with_parents("/limited", SHAPES["wide"])


run()
