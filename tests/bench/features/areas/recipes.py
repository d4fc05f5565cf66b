"""The recipes of libsynod with many clients, through asyncio.  A cost is that of one operation by one client."""
import asyncio

import synod.aio
from harness import CONSTANT, LINEAR, job, main

SIZES = (2, 20, 200)
OPERATIONS = 600
loop = asyncio.new_event_loop()
clients = []


async def connect(count):
    while len(clients) < count:
        clients.append(await synod.aio.Client().__aenter__())
        await clients[-1].put("/session")  # the first write opens it
    return clients[:count]


def crowd(name, growth=CONSTANT):
    """Add a job that is an asynchronous generator.  It sets up, yields the number of operations, does them, yields
    again, and cleans up.  Its arguments are the clients, a path, and the number of turns for each client."""
    def register(function):
        @job(name, "clients", SIZES, growth, ["asyncio"])
        def measure(run):
            steps = function(loop.run_until_complete(connect(run.size)), run.path + "/r", OPERATIONS // run.size)

            def advance():
                return loop.run_until_complete(anext(steps, None))
            run.once(advance, advance())
            advance()
    return register


def in_turns(name, operation):
    """Add a job in which all clients repeat `operation(client, path)` at the same time."""
    @crowd(name)
    async def contend(users, path, turns):
        async def repeat(user):
            for _ in range(turns):
                await operation(user, path)
        yield turns * len(users)
        await asyncio.gather(*map(repeat, users))


async def hold(opening):
    async with opening:
        pass


async def put_and_take(user, path):
    await user.queue(path).put("item")
    await user.queue(path).take()


async def put_and_claim(user, path):
    await user.queue(path).put("item")
    await hold(user.queue(path).claim())


in_turns("contend for a counter", lambda user, path: user.counter(path).add())
in_turns("contend to take items", put_and_take)
in_turns("contend to claim items", put_and_claim)
in_turns("contend for a lock", lambda user, path: hold(user.lock(path)))
in_turns("contend for a semaphore", lambda user, path: hold(user.lock(path, holders=5)))
in_turns("contend for a read-write lock", lambda user, path: hold(user.lock(path, shared=clients.index(user) % 4 > 0)))
in_turns("contend for leadership", lambda user, path: hold(user.lead(path, "value")))


def waiting_consumers(name, consume):
    @crowd(name)
    async def feed(users, path, _):
        async def repeat(user):
            while True:
                await consume(user.queue(path))
                done.release()

        async def pass_items(count):
            for _ in range(count):
                await users[0].queue(path).put("item")
                await done.acquire()

        done = asyncio.Semaphore(0)
        consumers = asyncio.gather(*map(repeat, users), return_exceptions=True)
        await pass_items(20)  # until each consumer has lost a race
        yield 50
        await pass_items(50)
        yield
        consumers.cancel()
        await asyncio.wait([consumers])
        consumers.exception()


waiting_consumers("wait to take from an empty queue", lambda queue: queue.take())
waiting_consumers("wait to claim from an empty queue", lambda queue: hold(queue.claim()))


@crowd("pass a barrier together")
async def barrier_together(users, path, _):
    yield len(users)
    await asyncio.gather(*(hold(user.barrier(path, len(users))) for user in users))


@crowd("pass a barrier one by one")
async def barrier_one_by_one(users, path, _):
    async def in_order(action):
        tasks = []
        for user in users:
            tasks.append(asyncio.ensure_future(action(user.barrier(path, len(users)))))
            for _ in range(3):  # about as many round trips as the action has
                await user.exists(path)
        await asyncio.gather(*tasks)

    yield len(users)
    await in_order(lambda barrier: barrier.enter())
    await in_order(lambda barrier: barrier.leave())


async def serve_terms(users, path, count):
    async def campaign(user):
        async with user.candidate(path, "value") as candidate:
            for _ in range(count):
                await candidate.next()
    await asyncio.gather(*map(campaign, users))


@crowd("pass terms among candidates")
async def terms(users, path, turns):
    yield turns * len(users)
    await serve_terms(users, path, turns)


@crowd("show a term to all observers", LINEAR)
async def observed_terms(users, path, _):
    observers = [user.observe(path, lambda leader: None) for user in users]
    yield len(users)
    await serve_terms(users, path, 1)
    yield
    await asyncio.gather(*(observer.close() for observer in observers))


@crowd("show a change to all watchers", LINEAR)
async def watched_changes(users, path, _):
    watches = [await user.watch(path) for user in users]
    yield 20
    for _ in range(20):
        await users[0].put(path, "value")
        await asyncio.gather(*(watch.next() for watch in watches))
    yield
    await asyncio.gather(*(watch.close() for watch in watches))


@crowd("open and close a session")
async def sessions(users, path, _):
    yield 20
    for _ in range(20):
        async with synod.aio.Client() as user:
            await user.put(path, kind="ephemeral")


main()
