"""The calls of libsynod's C++ and Python libraries, by one client.  C++ adds only copies, so it stands for C too.

programs/calls.cpp has the same jobs by name.  The area "recipes" has the jobs of several clients.
"""
import asyncio
import functools
import inspect
import itertools
import os
import subprocess

import driver
import synod
import synod.aio
from harness import BUILD, CONSTANT, LINEAR, SOURCE, Program, client, fill, job, main, remove

ALL, PYTHON = ["C++", "Python", "asyncio"], ["Python", "asyncio"]
MANY, FEW = (10, 1000, 10000), (10, 100, 1000)
VALUE = b"x" * 100
loop = asyncio.new_event_loop()


async def of(result):
    """Return the result of a call in either of Python's interfaces."""
    return await result if inspect.isawaitable(result) else result


def wait(result):
    return loop.run_until_complete(of(result))


@functools.cache
def cpp():
    program = driver.DIRECTORY / "calls"
    subprocess.run([os.environ.get("CXX", "c++"), "-std=c++23", "-O1", f"-I{SOURCE}", f"-L{BUILD}", "-o", program,
                    "tests/bench/features/programs/calls.cpp", "-lsynod", f"-Wl,-rpath,{BUILD}"], check=True)
    return Program(program)


@functools.cache
def aio_client():
    async def connect():
        return await synod.aio.Client().__aenter__()
    return wait(connect())


def call(name, given, growth, operation, opened=None, through=ALL):
    """Add the job `operation(client, run)`.  `opened(client, run)` returns an object that it finds in `run.opened`."""
    @job(name, given.unit, given.sizes, growth, through)
    def measure(run):
        given(run)
        if run.through == "C++":
            run.in_program(cpp(), name.replace(" ", "-"))
            return
        user = client() if run.through == "Python" else aio_client()

        async def open_object():
            run.opened = await of(opened(user, run))

        async def close_object():
            await of(run.opened.close())

        async def batch(count):
            for _ in range(count):
                await of(operation(user, run))

        if opened:
            wait(open_object())
            run.callback(lambda: wait(close_object()))
        run.batches(lambda count: wait(batch(count)))


def state(unit, sizes):
    """Mark a function that creates `run.size` of `unit` for a job."""
    def mark(function):
        function.unit, function.sizes = unit, sizes
        return function
    return mark


async def closed(opening):
    await of((await of(opening)).close())


# Nodes and transactions

@state("bytes", (100, 50_000, 500_000))
def value(run):
    run.value = b"x" * run.size
    client().put(run.path, run.value)


@state("children", MANY)
def children(run):
    run.paths = [f"{run.path}/{i}" for i in range(run.size)]
    fill(run.paths, VALUE)


@state("operations", FEW)
def operations(run):
    children(run)


@state("changes", MANY)
def changes(run):
    run.start = client().put(run.path) + 1
    children(run)


@state("ancestors", (2, 20, 200))
def ancestors(run):
    run.deepest = run.path + "/d" * run.size


async def create_and_delete(user, run):
    await of(user.delete(await of(user.create(run.path + "/new-", VALUE, sequential=True))))


async def create_and_delete_parents(user, run):
    await of(user.create(run.deepest, VALUE, parents=True))
    await of(user.delete(run.path + "/d", recursive=True))


async def set_and_get_acl(user, run):
    await of(user.set_acl(run.path, [("world", "anyone", "cdrwa")]))
    await of(user.get_acl(run.path))


async def copy_database(user, run):
    await of(user.copy_database(driver.DIRECTORY / "copy"))
    os.remove(driver.DIRECTORY / "copy")


call("get a value", value, LINEAR, lambda user, run: user.get(run.path))
call("put a value", value, LINEAR, lambda user, run: user.put(run.path, run.value))
call("stat a value", value, CONSTANT, lambda user, run: user.stat(run.path))
call("get among siblings", children, CONSTANT, lambda user, run: user.get(run.paths[0]))
call("create and delete", children, CONSTANT, create_and_delete)
call("create and delete parents", ancestors, LINEAR, create_and_delete_parents)
call("set and get an ACL", children, CONSTANT, set_and_get_acl)
call("list with data", children, LINEAR, lambda user, run: user.list(run.path))
call("list names", children, LINEAR, lambda user, run: user.names(run.path))
call("list a page", children, CONSTANT, lambda user, run: user.list(run.path, after="5", limit=4))
call("count descendants", children, LINEAR, lambda user, run: user.count(run.path))
call("read quotas", children, CONSTANT, lambda user, run: user.quotas(run.path), through=PYTHON)
call("read permissions", children, CONSTANT, lambda user, run: user.access(run.path), through=PYTHON)
call("read history", changes, LINEAR, lambda user, run: user.history(run.path, start=run.start, recursive=True))
call("put in a transaction", operations, LINEAR,
     lambda user, run: user.transact([("put", path, VALUE) for path in run.paths]))
call("get in a transaction", operations, LINEAR, lambda user, run: user.get_many(run.paths))
call("copy the database", children, LINEAR, copy_database, through=["Python"])


# Watches and caches

async def watch_state(user, run):
    watch = await of(user.watch(run.path, "subtree", initial=True))
    await of(watch.next())
    await of(watch.close())


async def put_and_see(user, run):
    await of(user.put(run.paths[0], VALUE))
    await of(run.opened.next())


async def put_and_notify(user, run):
    watch = await of(user.watch_once(run.paths[0]))
    await of(user.put(run.paths[0], VALUE))
    await of(watch.wait())


async def put_and_cache(user, run):
    await of(run.opened.wait(await of(user.put(run.paths[0], VALUE))))


def cache(user, run):
    return user.cache(run.path)


call("watch the state", children, LINEAR, watch_state)
call("watch a change", children, CONSTANT, put_and_see, lambda user, run: user.watch(run.path, "subtree"))
call("watch once", children, CONSTANT, put_and_notify, through=PYTHON)
call("load a cache", children, LINEAR, lambda user, run: closed(cache(user, run)))
call("change a cache", children, CONSTANT, put_and_cache, cache)
call("get from a cache", children, CONSTANT, lambda user, run: run.opened.get(run.paths[0]), cache)
call("list from a cache", children, LINEAR, lambda user, run: run.opened.list(run.path), cache)


# Leases, locks, elections, counters and queues

@state("leases", (5, 50, 500))  # a client can renew only 1,000
def leases(run):
    run.leases = [run.enter_context(client().lease(600)) for _ in range(run.size)]


@state("candidates", FEW)
def candidates(run):
    leases(run)
    for lease in run.leases:
        client().contend(run.path + "/lock", VALUE, lease=lease)


@state("locks held", FEW)
def locks(run):
    for number in range(run.size):
        run.enter_context(client().lock(f"{run.path}/{number}"))


@state("nodes", FEW)
def leased_nodes(run):
    run.lease = run.enter_context(client().lease(600))
    for number in range(run.size):
        client().put(f"{run.path}/{number}", kind="leased", lease=run.lease)


@state("items", MANY)
def items(run):
    client().transact([("create", run.path + "/item-", VALUE, {"sequential": True})] * run.size)


@state("claimed items", FEW)
def claims(run):
    for _ in range(run.size):
        client().queue(run.path).put(VALUE)
        client().queue(run.path).claim()


async def grant_and_revoke(user, run):
    await of((await of(user.lease(60))).revoke())


async def contend_and_withdraw(user, run):
    await of(user.contend(run.path + "/lock"))
    await of(user.withdraw(run.path + "/lock"))


async def observe(user, run):
    observer = await of(user.observe(run.path + "/lock"))
    await of(observer.next())
    await of(observer.close())


async def lead_and_proclaim(user, run):
    leadership = await of(user.lead(run.path + "/lock", VALUE))
    await of(leadership.proclaim(VALUE))
    await of(leadership.release())


async def serve_a_term(user, run):
    candidate = await of(user.candidate(run.path + "/lock", VALUE))
    await of(candidate.next())
    await of(candidate.close())


async def put_and_take(user, run):
    await of(user.queue(run.path).put(VALUE))
    await of(user.queue(run.path).take())


async def put_and_claim(user, run, item=VALUE):
    await of(user.queue(run.path).put(item))
    await of((await of(user.queue(run.path).claim())).ack())


call("grant and revoke a lease", leases, CONSTANT, grant_and_revoke)
call("list owners", leases, LINEAR, lambda user, run: user.owners())
call("list owned nodes", leased_nodes, LINEAR, lambda user, run: run.lease.owned(), through=["Python"])
call("read the status", leases, CONSTANT, lambda user, run: user.status(), through=PYTHON)
call("list members", leases, CONSTANT, lambda user, run: user.members(), through=PYTHON)
call("lock and release", locks, CONSTANT, lambda user, run: closed(user.lock(run.path + "/lock")))
call("lead and proclaim", locks, CONSTANT, lead_and_proclaim)
call("serve a term", locks, CONSTANT, serve_a_term)
call("contend and withdraw", candidates, CONSTANT, contend_and_withdraw)
call("find the leader", candidates, CONSTANT, lambda user, run: user.leader(run.path + "/lock"))
call("observe the leader", candidates, CONSTANT, observe)
call("add to a counter", children, CONSTANT, lambda user, run: user.counter(run.path).add())
call("put and take an item", items, CONSTANT, put_and_take)
call("put and claim an item", items, CONSTANT, put_and_claim)
call("claim beside claims", claims, CONSTANT, put_and_claim)
call("claim a large item", value, LINEAR, lambda user, run: put_and_claim(user, run, run.value))


# Discovery

def add_instances(run, paths):
    """Copying one record is faster than registering each."""
    run.callback(remove, "/services")
    client().add_instance("web", "0", "10.0.0.1", 80, [synod.Check("ttl", ttl=600)])
    client().add_instance("web", "model", "10.0.0.1", 80, tags=["http"], metadata={"version": "1"})
    fill(paths, client().get("/services/web/model").data)


@state("instances", MANY)
def instances(run):
    add_instances(run, (f"/services/web/{i}" for i in range(1, run.size)))


@state("services", FEW)
def services(run):
    add_instances(run, (f"/services/s{i}/0" for i in range(1, run.size)))


async def resolver(user, run, balance=None):
    opened = await of(user.resolver("web", balance=balance))
    await of(opened.wait(run.size))
    return opened


async def add_and_remove(user, run):
    await of(user.add_instance("web", "new", "10.0.0.2", 80))
    await of(user.remove_instance("web", "new"))


async def drain_and_undrain(user, run):
    await of(user.drain("web", "0"))
    await of(user.undrain("web", "0"))


statuses = itertools.cycle(["passing", "warning"])
call("register and deregister", instances, CONSTANT, lambda user, run: closed(user.register("web", "10.0.0.2", 80)))
call("add and remove an instance", instances, CONSTANT, add_and_remove)
call("report a check", instances, CONSTANT, lambda user, run: user.report("web", "0", next(statuses)))
call("drain and undrain", instances, CONSTANT, drain_and_undrain)
call("summarize services", services, LINEAR, lambda user, run: user.services())
call("load a resolver", instances, LINEAR, lambda user, run: closed(resolver(user, run)))
call("change a resolver", instances, CONSTANT, add_and_remove, resolver)
call("list instances", instances, LINEAR, lambda user, run: run.opened.instances(), resolver)
call("pick by two_choices", instances, CONSTANT, lambda user, run: run.opened.pick().done(True), resolver)
for rule in "round_robin", "random", "weighted", "least_in_use", "hash":
    call("pick by " + rule, instances, CONSTANT, None, through=["C++"])

main()
