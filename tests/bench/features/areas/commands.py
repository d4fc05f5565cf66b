"""The `synod` command.  Each figure includes the start of its process.

Left out are `bench`, which generates load, and what needs further members: `member transfer`, `promote`, `demote` and
`replace`.
"""
import contextlib
import hashlib
import itertools
import json
import pathlib
import shutil
import signal
import subprocess

import driver
import synod
from harness import BUILD, CONSTANT, LINEAR, client, command, fill, job, main, remove, request

SIZES = 10, 300, 3000
FILES = driver.DIRECTORY / "files"
BACKUP = FILES / "backup.db"
serial = itertools.count()


def rows(unit, sizes, growth, prepare, *lines):
    """Add a row for each of `lines`.  A line has commands separated by ";", which leave the state as they found it.

    In them, N is a new number each time, FILES an empty directory, and other words in capitals come from `prepare`.
    """
    for line in lines:
        def measure(run, line=line):
            shutil.rmtree(FILES, ignore_errors=True)
            FILES.mkdir()
            names = {"FILES": FILES, **(prepare(run) or {})}

            def action():
                names["N"] = next(serial)
                for words in line.format(**names).split(";"):
                    command(*words.split(), code=None if "doctor" in words else 0)
            run.repeat(action, line.count(";") + 1, reset=lambda: None)
        title = line.replace("{", "").replace("}", "")
        job(f"`{title}` ({prepare.__name__.replace('_', ' ')})", unit, sizes, growth, ["command"])(measure)


def put_all(items):
    for start in range(0, len(items), 1000):
        client().transact([("put", path, data, {"parents": True}) for path, data in items[start:start + 1000]])


@contextlib.contextmanager
def running(*words):
    with subprocess.Popen([BUILD / "synod", *words], stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGTERM)
            process.communicate()


# ---- nodes ----

def flat(run):
    fill((f"/job/{i}" for i in range(run.size)), b"x" * 100)


def bushy(run):
    fill((f"/job/{i // 2}/{i % 2}" for i in range(run.size)), b"x" * 100)


def deep(run):
    fill(("/job" + "/d" * (i % 100) + f"/{i}" for i in range(run.size)), b"x" * 100)


def large_values(run):
    fill((f"/job/{i}" for i in range(run.size)), b"x" * 500_000)


def one_value(run):
    fill(["/job/0"], b"x" * run.size)
    (FILES / "value").write_bytes(b"y" * run.size)


def exported(run):
    bushy(run)
    command("export", "/job", FILES / "tree")
    command("backup", BACKUP)
    return {"BACKUP": BACKUP}


def script(run):
    (FILES / "script").write_text("".join(f"put /job/{i} value\n" for i in range(run.size)))


def history(run):
    for start in range(0, run.size, 100):
        fill((f"/job/{i}" for i in range(start, min(start + 100, run.size))), b"x")
    return {"FROM": client().stat("/job").stat.created}


rows("nodes", SIZES, CONSTANT, flat, "get /job/0; stat /job; who /job/0; acl get /job; tree -d 0 /job",
     "put /job/0 {N}; set /job/0 {N}; create /job/new; delete /job/new; acl set /job world:anyone:cdrwa",
     "lock /job/lock -- true", "status; top -n 1; member list; upgrade status; settings ls",
     "upgrade hold; upgrade release; settings set container_linger_ms 900; settings reset container_linger_ms",
     "member add m{N} 127.0.0.1:1 --learner; member move m{N} 127.0.0.1:2; member remove m{N}",
     "version; help put; completion bash; init {FILES}/{N} --member a=localhost:7400")
WALKS = "tree /job", "dump /job", "locks /job", "acl get -r /job", "acl set -r /job world:anyone:cdrwa"
rows("nodes", SIZES, LINEAR, flat, "ls -l /job", *WALKS)
rows("nodes", SIZES, LINEAR, bushy, *WALKS, "export /job {FILES}/{N}", "follow --once /job -- true",
     "quota set /job --nodes 100000; quota ls; quota remove /job")
rows("nodes", SIZES, LINEAR, deep, *WALKS)
rows("nodes", SIZES, LINEAR, exported, "import {FILES}/tree /job/{N}", "import --compare {FILES}/tree /job",
     "import --sync {FILES}/tree /job/synced", "restore --dry-run {BACKUP} /job", "backup {FILES}/{N}",
     "backup --verify {BACKUP}")
rows("values of 500 KB", (1, 5, 50), LINEAR, large_values, "dump /job", "export /job {FILES}/{N}",
     "tree /job; ls -l /job; locks /job; acl get -r /job")
rows("bytes", (100, 100_000, 1_000_000), LINEAR, one_value, "get /job/0", "get --json /job/0",
     "put /job/0 --file {FILES}/value")
rows("operations", SIZES, LINEAR, script, "txn {FILES}/script")
rows("changes", SIZES, LINEAR, history, "log -r /job --from {FROM}")


@job("`delete -r` (bushy)", "nodes", SIZES, LINEAR, ["command"])
def delete_subtree(run):
    bushy(run)
    run.once(lambda: command("delete", "-r", "/job"))


@job("`restore` (bushy)", "nodes", SIZES, LINEAR, ["command"])
def restore(run):
    bushy(run)
    command("backup", "--force", driver.DIRECTORY / "restored.db")
    remove("/job")
    run.once(lambda: command("restore", driver.DIRECTORY / "restored.db", "/job"))


@job("`import --from-zookeeper` (bushy)", "nodes", SIZES, LINEAR, ["command"])
def import_from_zookeeper(run):
    fill((f"/job/imported/{i // 2}/{i % 2}" for i in range(run.size)), b"x" * 100)
    run.callback(remove, "/imported")
    run.once(lambda: command("import", "--from-zookeeper", driver.ZOOKEEPER["a"] + "/job", "/imported"))


def changes_seen(run, process, change):
    """Measure `change`, which must make `process` print one line, with the CPU time of that process as the client's."""
    run.count_as_client(process.pid)
    run.repeat(lambda: (change(next(serial)), process.stdout.readline()))


@job("one change in `watch -r`", "nodes", SIZES, CONSTANT, ["command"])
def watch(run):
    flat(run)
    process = run.enter_context(running("watch", "-r", "--initial", "/job"))
    for _ in range(run.size + 1):
        process.stdout.readline()
    changes_seen(run, process, lambda number: client().put("/job/0", str(number)))


@job("one change in `follow`, which passes the whole state", "nodes", SIZES, LINEAR, ["command"])
def follow(run):
    flat(run)
    process = run.enter_context(running("follow", "/job", "--", "wc", "-c"))
    process.stdout.readline()
    keeper = pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()[0]
    run.count_as_client(int(keeper))
    run.once(lambda: (client().put("/job/0", "new"), process.stdout.readline()))


# ---- counters and queues ----

def items(run):
    for start in range(0, run.size, 1000):
        client().transact([("create", "/job/item-", b"x" * 100, {"sequential": True})] * min(1000, run.size - start))


rows("nodes", SIZES, CONSTANT, flat, "counter add /job -1; counter get /job")
rows("items", (10, 10_000, 100_000), CONSTANT, items, "queue show /job",
     "queue put /job item; queue work --once /job -- true")


@job("one item in `queue work`", "items", (10, 100, 1000), CONSTANT, ["command"])
def drain(run):
    items(run)
    run.once(lambda: command("queue", "work", "--wait", 0, "/job", "--", "true"), run.size)


# ---- locks, sessions and leases ----

def held_locks(run):
    holder = run.enter_context(synod.Client())
    for i in range(run.size):
        holder.contend(f"/job/{i}")
    return {"SESSION": holder.session}


def held_keys(run):
    session = json.loads(request("PUT", "/v1/session/create", b'{"LockDelay": "0s"}'))["ID"]
    run.callback(request, "DELETE", "/v1/kv/job?recurse")
    run.callback(request, "PUT", f"/v1/session/destroy/{session}")
    for start in range(0, run.size, 50):
        request("PUT", "/v1/txn", json.dumps([{"KV": {"Verb": "lock", "Key": f"job/{i}", "Session": session}}
                                              for i in range(start, min(start + 50, run.size))]))


def contenders(run):
    for _ in range(run.size):
        run.enter_context(synod.Client()).contend("/job/lock", "value", shared=True)


def leases(run):
    granted = [run.enter_context(client().lease(600)) for _ in range(run.size)]
    return {"LEASE": granted[0].id}


FEW = 10, 100, 1000
rows("locks", FEW, LINEAR, held_locks, "locks -l /job", "session show {SESSION}")
rows("locks", FEW, CONSTANT, held_locks, "who /job/0", "elect /job/leader --value a -- true")
rows("keys", FEW, LINEAR, held_keys, "locks -l /job")
rows("sessions", (2, 10, 100), LINEAR, contenders, "locks -l /job/lock", "who /job/lock", "session ls")
rows("sessions", (2, 10, 100), CONSTANT, contenders, "leader /job/lock", "lock --shared /job/lock -- true")
rows("leases", FEW, LINEAR, leases, "lease ls")
rows("leases", FEW, CONSTANT, leases, "lease show {LEASE}")


@job("`lease grant; lease keep; lease revoke` (leases)", "leases", FEW, CONSTANT, ["command"])
def lease_life(run):
    def action():
        lease = command("lease", "grant", "60").strip()
        with running("lease", "keep", lease) as process:
            process.stdout.readline()
        command("lease", "revoke", lease)
    leases(run)
    run.repeat(action, 3)


@job("`session end` (held locks)", "locks", FEW, LINEAR, ["command"])
def end_session(run):
    session = held_locks(run)["SESSION"]
    run.once(lambda: command("session", "end", session))


# ---- discovery ----

def record(number, port=80):
    return json.dumps({"address": f"10.1.{number // 250}.{number % 250 + 1}", "port": port})


def instances(run):
    run.callback(remove, "/services")
    put_all([(f"/services/web/{i}", record(i)) for i in range(run.size)])


def services(run):
    run.callback(remove, "/services")
    put_all([(f"/services/{f'web-{i}' if i else 'web'}/0", record(i)) for i in range(run.size)])


for prepare in instances, services:
    rows(prepare.__name__, SIZES, LINEAR, prepare, "services", "host list", "doctor",
         "host drain 10.1.0.1; host undrain 10.1.0.1",
         "service add web --id x --address 10.2.0.1 --port 1; host remove 10.2.0.1")
rows("instances", SIZES, LINEAR, instances, "resolve web", "resolve web --pick random", "service show web",
     "follow --once --service web -- true")
rows("instances", SIZES, CONSTANT, instances, "service drain web 0; service undrain web 0; service brake web 30",
     "service add web --id x --address 10.2.0.1 --port 1 --check ttl:1h; service report web x passing; "
     "service remove web x", "run --service web --id x --address 10.2.0.1 --port 1 -- true")


@job("`register` (instances)", "instances", SIZES, CONSTANT, ["command"])
def register(run):
    def action():
        with running("register", "web", "--address", "10.2.0.1", "--port", "1", "--drain", "0") as process:
            process.stdout.readline()
    instances(run)
    run.repeat(action)


@job("one change in `resolve --watch`", "instances", (10, 1000, 10000), CONSTANT, ["command"])
def resolve_watch(run):
    instances(run)
    process = run.enter_context(running("resolve", "--watch", "web"))
    for _ in range(run.size):
        process.stdout.readline()
    changes_seen(run, process, lambda number: client().put("/services/web/0", record(0, 1000 + number % 60000)))


# ---- access control ----

def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()


def users(run):
    """Each has a token, a role and a rule, as with `synod role preset service`."""
    items = []
    for i in range(run.size):
        path = f"/services/web-{i}"
        rules = f"rules/{digest(path)[:32]}"
        items += [(f"users/user-{i}", None), (f"tokens/{digest(str(i))}", f"user-{i}"),
                  (f"roles/role-{i}/user-{i}", None), (rules, path), (f"{rules}/role-{i}", "read")]
    for name in "users", "tokens", "roles", "rules":
        run.callback(remove, f"/synod/access/{name}")
    put_all([(f"/synod/access/{path}", data) for path, data in items])


def certificates(run):
    command("init", FILES / "ensemble", "--member", "a=localhost:7400")
    for i in range(run.size):
        command("cert", "issue", f"user-{i}", "--dir", FILES / "ensemble")
    return {"DIR": FILES / "ensemble"}


rows("users", SIZES, LINEAR, users, "user ls", "user tokens", "role ls", "access show", "access ls", "doctor",
     "access grant user-0 read /app; access revoke user-0 /app", "role add new user-0; role remove new",
     "user token new-{N}; user remove new-{N}", "role preset service app-{N}",
     "access grant everyone admin /; access enable; access disable")
rows("users", SIZES, CONSTANT, users, "access check user-0 /services/web-0")
rows("certificates", (1, 5, 50), LINEAR, certificates, "cert ls --dir {DIR}")
rows("certificates", (1, 5, 50), CONSTANT, certificates,
     "cert issue new-{N} --dir {DIR}; cert renew new-{N} --dir {DIR}; cert show {DIR}/a/a.crt")

main()
