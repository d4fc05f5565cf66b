"""The calls and recipes of the Go, Java and TypeScript libraries, which do not use libsynod.

programs/calls.go, Calls.java and calls.mjs have the same jobs by name.  The jobs that the areas "libraries" and
"recipes" also have are siblings of those.
"""
import functools
import json
import os
import subprocess

import driver
from harness import BUILD, CONSTANT, LINEAR, SOURCE, Program, client, fill, job, main, remove

PROGRAMS = os.path.abspath("tests/bench/features/programs")
FEW, MANY, LARGE = (10, 100, 1000), (10, 1000, 10000), (1000, 10000, 100000)
VALUE = b"x" * 100


@functools.cache
def go():
    program = driver.DIRECTORY / "calls"
    cache = {"GOPATH": str(BUILD.parent / "go-cache/path"), "GOMODCACHE": ""}
    subprocess.run(["go", "build", "-buildvcs=false", "-o", program, f"{PROGRAMS}/calls.go"],
                   cwd=SOURCE / "client/go", env=os.environ | cache | {"GOPROXY": "off"}, check=True)
    return Program(program)


@functools.cache
def java():
    """With only the first JIT compiler, compilation ends within the warm-up."""
    return Program("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{BUILD.parent}/java/jars/*",
                   f"{PROGRAMS}/Calls.java", warm_up=0.15)


@functools.cache
def typescript():
    built = BUILD.parent / "typescript"
    return Program("node", f"{PROGRAMS}/calls.mjs", built / "package/dist/bundle/index.js", warm_up=0.15,
                   env=os.environ | {"PATH": f"{built}/node/bin:{os.environ['PATH']}"})


LIBRARIES = {"Go": go, "Java": java, "TypeScript": typescript}


def call(name, unit, sizes, growth, before=None, after=None):
    """Add a job.  `before(run)` and `after(run)` create its nodes, before and after the program has prepared it."""
    @job(name, unit, sizes, growth, list(LIBRARIES))
    def measure(run):
        program = LIBRARIES[run.through]()
        if before:
            before(run)
        run.callback(program.tell, "finish")
        program.tell("prepare", name.replace(" ", "-"), run.size, run.path)
        if after:
            after(run)
        run.batches(lambda count: program.tell("run", count), warm_up=program.warm_up)


def value(run):
    client().put(run.path, b"x" * run.size)


def children(run):
    fill((f"{run.path}/{i}" for i in range(run.size)), VALUE)


def directories(run):
    fill((f"{run.path}/{i % 10}/{i}" for i in range(run.size)), VALUE)


def candidates(run):
    for _ in range(run.size):
        client().contend(run.path + "/lock", VALUE, lease=run.enter_context(client().lease(600)))


def items(run):
    client().transact([("create", run.path + "/item-", VALUE, {"sequential": True})] * run.size)


def add_instances(run, paths, address="10.0.0.1:80"):
    run.callback(remove, "/services")
    host, port = address.split(":")
    record = {"address": host, "port": int(port), "state": "passing", "weight": 100, "tags": ["http"]}
    fill(paths, json.dumps(record | {"metadata": {"version": "1"}}).encode())


def instances(run, **options):
    add_instances(run, (f"/services/web/{i}" for i in range(run.size)), **options)


def services(run):
    add_instances(run, (f"/services/s{i}/0" for i in range(run.size)))


def backends(run):
    instances(run, address=driver.HTTP["a"])


def closed_ports(run):
    """Nothing listens on these ports of the benchmark's own network."""
    run.callback(remove, "/services")
    records = (json.dumps({"address": "127.0.0.2", "port": 1 + i, "zone": "near"}) for i in range(run.size))
    client().transact([("put", f"/services/web/{i}", text, {"parents": True}) for i, text in enumerate(records)])


# Nodes and transactions
for name, growth in ("get a value", LINEAR), ("put a value", LINEAR), ("stat a value", CONSTANT):
    call(name, "bytes", (100, 50_000, 500_000), growth, value)
call("connect and close", "children", MANY, CONSTANT, children)
call("get among siblings", "children", MANY, CONSTANT, children)
call("create and delete", "children", MANY, CONSTANT, children)
call("create and delete parents", "ancestors", (2, 20, 200), LINEAR)
call("list with data", "children", MANY, LINEAR, children)
call("list without data", "children", MANY, LINEAR, children)
call("put in a transaction", "operations", FEW, LINEAR, children)
call("get in a transaction", "operations", FEW, LINEAR, children)
call("put concurrently", "calls", FEW, LINEAR, children)
call("get concurrently", "calls", FEW, LINEAR, children)

# Watches and caches
call("watch the state", "children", MANY, LINEAR, children)
call("watch a change", "children", MANY, CONSTANT, children)
call("watch a large change", "bytes", (100, 50_000, 500_000), LINEAR)
call("watch beside watches", "watches", FEW, CONSTANT, children)
call("load a cache", "children", MANY, LINEAR, children)
call("get from a cache", "children", MANY, CONSTANT, children)
call("list from a cache", "children", MANY, LINEAR, children)
call("load a large cache", "nodes", LARGE, LINEAR, directories)
call("change a large cache", "nodes", LARGE, CONSTANT, directories)
call("list ten of a large cache", "nodes", LARGE, CONSTANT, directories)

# Leases, locks and elections
call("grant and revoke a lease", "leases", FEW, CONSTANT)
call("lock and release", "locks held", FEW, CONSTANT)
call("lead and proclaim", "locks held", FEW, CONSTANT)
call("serve a term", "locks held", FEW, CONSTANT)
call("pass a lock through all", "waiters", FEW, LINEAR)
call("find the leader", "candidates", FEW, CONSTANT, candidates)
call("observe the leader", "candidates", FEW, CONSTANT, candidates)
call("proclaim to an observer", "candidates", FEW, CONSTANT, after=candidates)

# Counters and queues
call("add to a counter", "children", MANY, CONSTANT, children)
call("put and take an item", "items", MANY, CONSTANT, items)
call("put and claim an item", "items", MANY, CONSTANT, items)
call("claim a large item", "bytes", (100, 50_000, 500_000), LINEAR)
call("wait to claim from an empty queue", "clients", (2, 20, 200), CONSTANT)

# Discovery
call("register and deregister", "instances", MANY, CONSTANT, instances)
call("update a registration", "registrations", FEW, CONSTANT, lambda run: run.callback(remove, "/services"))
call("list services", "services", FEW, LINEAR, services)
call("load a resolver", "instances", MANY, LINEAR, instances)
call("change an instance and pick", "instances", MANY, CONSTANT, instances)
call("list instances", "instances", MANY, LINEAR, instances)
call("pick by weighted", "instances", MANY, CONSTANT, instances)
call("request through a resolver", "instances", MANY, CONSTANT, backends)
call("connect to a failed zone", "instances", FEW, LINEAR, closed_ports)
call("pick in a failed zone", "instances", FEW, CONSTANT, closed_ports)

main()
