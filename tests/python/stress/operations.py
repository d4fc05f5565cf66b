"""What a worker does with each kind of object, and what must be true of the results.

open() makes an object and checks what only its maker can know.  use() may run in several workers at once, also after
the object or its client was closed.  wait() blocks until one of them is closed."""

import contextlib
import gc

import synod
from report import count, fail

KINDS = {}
doubtful_takes = []  # the library's warnings that an item may be lost


def value_for(path, size):
    """Return data that names its node and its size, so that a torn or misdirected copy is noticed."""
    return f"{path} {size} ".encode() + bytes([65 + size % 26]) * size


def check_value(path, data):
    assert data == value_for(path, int(data.split()[1])), f"wrong data for {path}: {data[:100]}"


async def write(w, **options):
    """Write one of the nodes that everything watches.  Some values exceed the package's first buffer."""
    path = w.path(f"data/{w.random.randrange(3)}")
    value = value_for(path, w.random.choice([0, 10, 100, 1900, 2100, 9000]))
    return path, value, await w.call(w.client.put(path, value, parents=True, **options))


def check_items(items):
    for item in items:
        if item is not None and "/data/" in item.path:
            check_value(item.path, item.data)


class Kind:
    errors = ()  # besides those of every call
    has_block = True  # it is a context manager
    is_always_disturbed = False
    wait = None
    probe = None  # raises Forked, or is false, in a forked child

    def __init_subclass__(cls):
        cls.name = cls.__name__
        KINDS[cls.name] = cls()

    def close(self, made):
        return made.close()


class Request(Kind):
    async def open(self, w):
        path, _, revision = await write(w)
        node = await w.call(w.client.get(path))
        assert node.stat.modified >= revision
        check_items([node])
        await w.call(w.client.create(w.private_path(), kind="ephemeral", parents=True))


class Transaction(Kind):
    errors = (synod.Compacted,)

    async def open(self, w):
        path, value, revision = await write(w)
        outcome = await w.call(w.client.transact([("put", path, value)], when={path: {"exists": True}}))
        assert outcome.held
        check_items(await w.call(w.client.get_many([path, w.path("data/0")])))
        check_items(await w.call(w.client.history(path, start=revision)))


class Administration(Kind):
    errors = (synod.Retry, synod.Io)  # of a member that is being killed

    async def open(self, w):
        query = w.random.choice(["status", "members", "owners", "services", "access"])
        await w.call(getattr(w.client, query)(*([w.round.root] if query == "access" else [])))
        w.client.statistics(), w.client.problem(), w.client.session_remaining


class Client(Kind):
    async def open(self, w):
        client = w.group.new_client()
        if w.random.random() < 0.7:
            await w.call(client.create(w.private_path(), kind="ephemeral", parents=True))
        return client

    async def use(self, w, client):
        await w.call(client.exists(w.round.root))

    def probe(self, client):
        return client.statistics()


class Watch(Kind):
    async def open(self, w):
        path, value, revision = await write(w)
        watch = w.client.watch(w.path("data"), "subtree", start=revision)
        while (event := await w.call(watch.next())).kind == "mark":
            pass
        change = next(change for change in event.changes if change.path == path)
        assert (change.revision, change.data) == (revision, value), event
        return watch

    async def use(self, w, watch, timeout=0.003):
        if event := await w.call(watch.next(timeout)):
            check_items(event.changes + event.nodes)
            revisions = [change.revision for change in event.changes]
            assert revisions == sorted(revisions), event

    async def wait(self, w, watch):
        while True:
            await self.use(w, watch, None)

    def probe(self, watch):
        return watch._handle.poll()


class OneShotWatch(Kind):
    async def open(self, w):
        def check(notification):
            assert notification.path == path and notification.kind in ("created", "modified", "ended"), notification

        path = w.path(f"data/{w.random.randrange(3)}")
        return await w.call(w.client.watch_once(path, "exists", w.maybe(w.callback(check))))

    async def use(self, w, once):
        await write(w)
        notification = await w.call(once.wait(w.short()))
        assert notification is None or notification.path == once.path, notification

    async def wait(self, w, once):
        await w.call(once.wait())

    def probe(self, once):
        return once._handle.poll()


class Cache(Kind):
    async def open(self, w):
        def check(update):
            check_items(node for change in update.changes for node in (change.before, change.after))

        return await w.call(w.client.cache(w.path("data"), on_change=w.maybe(w.callback(check)),
                                           on_status=w.maybe(w.callback())))

    async def use(self, w, cache):
        path, _, revision = await write(w)
        assert await w.call(cache.wait(revision)) >= revision
        snapshot = cache.snapshot()
        assert snapshot.get(path).modified >= revision
        check_items(snapshot.nodes().values())

    async def wait(self, w, cache):
        await w.call(cache.wait(2**60))

    def probe(self, cache):
        return cache.status


class Lock(Kind):
    errors = (synod.Exists, synod.Fenced, synod.NotHeld)

    async def open(self, w):
        return await w.call(w.client.lock(w.path(f"lock-{w.random.randrange(3)}"), shared=w.random.random() < 0.3,
                                          wait=w.random.choice([0, 0.002, 0.03]), on_lost=w.maybe(w.callback())))

    async def use(self, w, lock):
        assert lock.guard[1] > 0
        await write(w, guard=lock)
        await w.call(lock.wait_lost(0))

    async def wait(self, w, lock):
        assert await w.call(lock.wait_lost()) and not lock.held

    def probe(self, lock):
        return lock.held or lock.token


class AbandonedLock(Kind):
    is_always_disturbed = True

    async def open(self, w):
        async def is_free():
            with contextlib.suppress(synod.NotFound):
                return not await w.call(client.names(path))
            return True

        async def check():
            gc.collect()  # an exception that interrupts the clean-up leaves it to the finalizer
            await w.call(client.put(w.path("fence"), parents=True))  # it follows the session's request for the lock
            await w.until(is_free, f"{path} is still held or awaited")
            count("checked: an abandoned lock is free")

        client, path = w.client, w.private_path()
        w.afterwards = check
        await w.call(client.lock(path, wait=w.random.choice([None, None, 0.001])))
        w.afterwards = None


class Leadership(Lock):
    async def open(self, w):
        path = w.path(f"election-{w.random.randrange(3)}")
        return await w.call(w.client.lead(path, value_for(path, 5), wait=0.03, on_lost=w.maybe(w.callback())))

    async def use(self, w, leadership):
        await w.call(leadership.proclaim(value_for(leadership.path, 3000)))


class Candidate(Kind):
    errors = (synod.BadArgument, synod.Fenced, synod.NotHeld)  # BadArgument: next() with callbacks

    async def open(self, w):
        def elected(term):
            assert not terms, "on_elected was called twice"
            terms.append(term)

        def deposed(term, _):
            assert terms.pop() is term

        path, terms = w.path(f"election-{w.random.randrange(3)}"), []
        callbacks = w.maybe({"on_elected": w.callback(elected), "on_deposed": w.callback(deposed)})
        return w.client.candidate(path, value_for(path, 7), **callbacks or {})

    async def use(self, w, candidate):
        await w.call(candidate.proclaim(value_for(candidate.path, 9)))
        if term := candidate.term or await w.call(candidate.next(0.02)):
            await write(w, guard=term)
            if w.random.random() < 0.5:
                term.resign()

    async def wait(self, w, candidate):
        await w.call((await w.call(candidate.next())).wait_lost())

    def probe(self, candidate):
        return candidate.term or candidate.problem()


class Observer(Kind):
    errors = (synod.BadArgument,)  # next() with a callback

    @staticmethod
    def check(path, leader):
        if leader:
            check_value(path, leader.value)

    async def open(self, w):
        path = w.path(f"election-{w.random.randrange(3)}")
        return w.client.observe(path, w.maybe(w.callback(lambda leader: self.check(path, leader))))

    async def use(self, w, observer, timeout=0.005):
        self.check(observer.path, await w.call(observer.next(timeout)))

    async def wait(self, w, observer):
        while True:
            await self.use(w, observer, None)

    def probe(self, observer):
        return observer._handle.poll()


class Lease(Kind):
    errors = (synod.NoLease,)
    has_block = False  # an interrupted block lets the lease expire, which would leave its nodes after the exit

    async def open(self, w):
        return await w.call(w.client.lease(3600, w.maybe(w.callback())))

    async def use(self, w, lease):
        assert lease.remaining <= 3600
        if not w.round.ends_sessions:  # a client that has no session when it closes leaves its leases to expire
            await w.call(lease._client.create(w.private_path(), lease=lease, parents=True))

    def close(self, lease):
        return lease.revoke()

    def probe(self, lease):
        return lease.remaining


class Registration(Kind):
    async def open(self, w):
        port = 1 + next(w.round.numbers) % 60000
        check = synod.LocalCheck("function", w.callback(), interval=0.1)
        return await w.call(w.client.register(
            w.round.service, "127.0.0.1", port, f"i{port}", metadata={"port": str(port)},
            checks=w.maybe([check]) or [], on_status=w.maybe(w.callback()), on_check=w.maybe(w.callback()),
            background=w.random.random() < 0.3))

    async def use(self, w, registration):
        registration.set_weight(w.random.randint(1, 9))
        registration.set_metadata("padding", "x" * w.random.randrange(200))
        assert registration.status in ("pending", "registered") or w.round.ends_sessions, registration.status

    async def wait(self, w, registration):
        await w.call(registration.wait_drained())

    def probe(self, registration):
        return registration.status


def check_instance(instance):
    assert (instance.id, instance.metadata["port"]) == (f"i{instance.port}", str(instance.port)), instance


class Resolver(Kind):
    errors = (synod.NoInstance, synod.NotLoaded, synod.Busy)

    async def open(self, w):
        return w.client.resolver(w.round.service, on_change=w.maybe(w.callback()))

    async def use(self, w, resolver):
        await w.call(resolver.wait(0))
        for instance in resolver.instances():
            check_instance(instance)
        with resolver.pick(w.maybe("key")) as instance:
            check_instance(instance)

    async def wait(self, w, resolver):
        await w.call(resolver.wait(1000, None))

    def probe(self, resolver):
        return resolver.status()


class Pick(Kind):
    errors = Resolver.errors

    async def open(self, w):
        await KINDS["Registration"].open(w)
        resolver = w.client.resolver(w.round.service)
        await w.call(resolver.wait(1, 0.1))
        return resolver.pick()

    async def use(self, w, pick):
        check_instance(pick.instance)

    def close(self, pick):
        return pick.done(False)


class Queue(Kind):
    async def open(self, w):
        async def has_item():
            return any(path in line for line in doubtful_takes) or await w.call(client.names(path))

        async def check():
            gc.collect()
            await w.call(client.put(w.path("fence"), parents=True))
            await w.until(has_item, f"the item of {path} is lost")
            count("checked: an abandoned take loses no item")

        client, path = w.client, w.private_path()
        queue, value = client.queue(path), value_for(path, w.random.choice([1, 3000]))
        await w.call(queue.put(value))
        w.afterwards = check
        try:
            item = await w.call(queue.take())
        except (synod.Unknown, synod.SessionEnded):
            w.afterwards = None
            raise
        w.afterwards = None
        assert item.data == value
        await w.call(queue.take(w.short()))
        raise AssertionError(f"the item of {path} was taken twice")


class Barrier(Kind):
    errors = (synod.Exists, synod.NotFound)

    async def open(self, w):
        barrier = w.client.barrier(w.path("barrier"), w.random.randint(1, 2))
        await w.call(barrier.enter(0.02))
        await w.call(barrier.leave(w.short()))


class Counter(Kind):
    async def open(self, w):
        counter = w.client.counter(w.path("counter"))
        assert await w.call(counter.add()) < await w.call(counter.add())


def check_inherited(group, generator):
    """In a forked child, the objects of GROUP must not report the parent's state, and closing them must be harmless."""
    client = group.current
    for kind, made in group.objects + ([(KINDS["Client"], client)] if client is not None else []):
        try:
            if kind.probe is not None and (state := kind.probe(made)):
                fail(f"an inherited {kind.name} reports {state}")
        except synod.Forked:
            count("checked: an inherited object reports the fork")
        except synod.Closed:
            pass
        if generator.random() < 0.7:
            with contextlib.suppress(synod.Forked, synod.Closed, StopIteration):
                closing = kind.close(made)
                if closing is not None:
                    closing.send(None)
