"""Threads and tasks that run operations, and the ways in which they are disturbed.

An operation is a coroutine that serves both APIs.  With a blocking client it never suspends."""

import asyncio
import contextlib
import gc
import inspect
import os
import random
import signal
import sys
import threading
import time
import traceback
import weakref

import operations
import synod
from report import INTERRUPTED_CLOSE, TIMEOUT_S, Planned, count, fail

ACTIONS = (
    "close: an object, by another worker", "close: an object, by a callback", "close: an object, by a signal handler",
    "close: the client, by another worker", "close: the client, by a callback",
    "close: the client, by a signal handler", "close: during an endless wait", "drop: an object", "drop: the client",
    "cancel: a token", "cancel: a task", "interrupt: by a timer signal", "interrupt: at a function's entry",
    "session: ended", "callback: raises", "checked: an inherited object reports the fork",
    "checked: an abandoned lock is free", "checked: an abandoned take loses no item")

# Any call may raise these.  Those of the second list need a session to have been ended.
_USUAL = (synod.Closed, synod.Unknown, synod.Timeout, synod.NoQuorum)
_AFTER_SESSION_END = (synod.SessionEnded, synod.NotHeld, synod.Fenced, synod.NoLease)

_CLOSE = synod.Client.close.__code__
_PACKAGE = os.path.dirname(synod.__file__)


def finish(coroutine):
    """Run a coroutine that never suspends."""
    with contextlib.suppress(StopIteration):
        coroutine.send(None)
        raise AssertionError("an operation of the blocking API was suspended")


def _is_in_package(frame):
    """Only the package is interrupted: neither this test nor the standard library could survive it everywhere."""
    return frame is not None and frame.f_code.co_filename.startswith(_PACKAGE)


class Group:
    """The client and the objects that the threads, or the tasks of one loop, share."""

    def __init__(self, round, client_class):
        self.round = round
        self.is_async = client_class is not synod.Client
        self.is_abandoned = False  # its loop is ending
        self.objects = []  # pairs of a kind and an object
        self.current = None
        self._client_class = client_class
        self._clients = weakref.WeakSet()
        self._random = random.Random(round.seed)

    def client(self):
        """Return the shared client, which is replaced when it is closed or dropped."""
        client = self.current
        if client is None or (client.closed and not self.is_abandoned):
            client = self.current = self.new_client()
        return client

    def new_client(self):
        client = self._client_class(on_state=self.callback(), on_loss=self.callback(), **self.round.options)
        self._clients.add(client)
        return client

    def close_all_clients(self):
        for client in list(self._clients):
            client.close()

    def forget(self):
        self.objects, self.current = [], None

    def pick(self, generator):
        objects = self.objects.copy()
        return generator.choice(objects) if objects else (None, None)

    async def close_something(self, generator, by, client_share):
        kind, victim = self.pick(generator)
        client = self.current
        with self.tolerating(()):
            if generator.random() < client_share and client is not None:
                count(f"close: the client, by {by}")
                await self.call(client.close())
            elif kind is not None and kind.close is not None:
                count(f"close: an object, by {by}")
                with contextlib.suppress(*kind.errors):
                    await self.call(kind.close(victim))

    async def call(self, result):
        return await result if self.is_async and inspect.isawaitable(result) else result

    def callback(self, check=None):
        """Return a callback that passes its arguments to CHECK, and sometimes closes something or raises."""
        def callback(*arguments):
            if check is not None:
                check(*arguments)
            chance = self._random.random()
            if chance < 0.03:
                count("callback: raises")
                raise Planned
            if chance < 0.15:
                closing = self.close_something(self._random, "a callback", 0.15)
                return closing if self.is_async else finish(closing)
            return None

        return callback

    @contextlib.contextmanager
    def tolerating(self, errors):
        try:
            yield
        except (*_USUAL, *errors, *(_AFTER_SESSION_END if self.round.ends_sessions else ())):
            pass
        except Exception as error:
            fail("unexpected exception", error)


class Worker:
    """What the workers of both APIs share.  `afterwards` is a check that follows the operation, however that ends."""

    def __init__(self, group, generator):
        self.group, self.round, self.random = group, group.round, generator
        self.call, self.callback = group.call, group.callback
        self.client = self.afterwards = None
        self._cancellations = ()  # the errors that the current operation's token may cause

    def path(self, name):
        return f"{self.round.root}/{name}"

    def private_path(self):
        return self.path(f"private-{next(self.round.numbers)}")

    def short(self):
        return self.random.choice([0, 0.001, 0.003, 0.01])

    def maybe(self, value):
        return value if self.random.random() < 0.5 else None

    async def until(self, condition, what):
        for _ in range(TIMEOUT_S * 50):
            if await condition():
                return
            await self.sleep(0.02)
        raise AssertionError(what)

    async def work(self, steps):
        for _ in range(steps):
            self.client = self.group.client()
            await self._step(random.Random(self.random.random()))
            check, self.afterwards = self.afterwards, None
            if check is not None:
                with self.group.tolerating(()):
                    await check()
            self.client = check = None
            await self._disrupt()

    async def _step(self, generator):
        kind, shared = generator.choice(list(operations.KINDS.values())), None
        if generator.random() < 0.2 and (picked := self.group.pick(generator))[0] is not None:
            kind, shared = picked
        chance = self.random.random() * (self._interrupted_share if kind.is_always_disturbed else 1)
        await self._disturb(self._operate(kind, shared, generator), chance)

    async def _operate(self, kind, shared, generator):
        """The operation has its own generator, so that an interruption does not change the later choices."""
        outer, self.random = self.random, generator
        try:
            count(f"{self.api}: {kind.name}")
            with self.group.tolerating(kind.errors + self._cancellations):
                await (kind.use(self, shared) if shared is not None else self._live(kind))
        finally:
            self.random = outer

    async def _live(self, kind):
        """Take an object through its life."""
        made = await kind.open(self)
        if made is None:
            return
        if self.random.random() < 0.6:
            self.group.objects.append((kind, made))
        await kind.use(self, made)
        chance = self.random.random()
        if chance < 0.2 and kind.close is not None:
            await self.call(kind.close(made))
        elif chance < 0.4 and kind.has_block:
            leave = made.__aexit__ if self.group.is_async else made.__exit__
            await self.call(leave(self.random.choice([None, Planned, KeyboardInterrupt]), None, None))
        elif chance < 0.6 and kind.wait is not None:
            await self._wait_until_closed(kind, made)

    async def _wait_until_closed(self, kind, made):
        async def close(victim):
            with self.group.tolerating(kind.errors):
                await self.call(victim.close() if victim is not made else kind.close(made))

        victim = self.client if self.random.random() < 0.2 else made
        self.later(self.short(), lambda: close(victim))
        count("close: during an endless wait")
        await kind.wait(self, made)

    async def _disturb(self, operation, chance):
        self._cancellations = (synod.Cancelled,) if chance < 0.15 else ()
        if chance < 0.15:
            with synod.Cancel() as token:
                self.round.later(self.short(), token.cancel)
                await operation
            count("cancel: a token")
        elif chance < self._interrupted_share:
            await self._interrupt(operation)
        else:
            await operation

    async def _disrupt(self):
        chance = self.random.random()
        if chance < 0.15:
            await self.group.close_something(self.random, "another worker", 0.2)
        elif chance < 0.25:
            self.group.objects = self.group.objects[1:]
            gc.collect()
            count("drop: an object")
        elif chance < 0.28:
            self.group.forget()
            gc.collect()
            count("drop: the client")
        elif chance < 0.45 and self.round.ends_sessions:
            with self.group.tolerating(()):
                if session := self.group.client().session:
                    await self.call(self.group.new_client().end_session(session))
                    count("session: ended")
        elif chance > 0.8 and not self.group.is_async:
            self.round.fork(self.random)


class BlockingWorker(Worker):
    api = "blocking"

    def __init__(self, group, generator):
        super().__init__(group, generator)
        self._is_main = threading.current_thread() is threading.main_thread()
        self._interrupted_share = 0.75 if self._is_main else 0.3

    async def sleep(self, seconds):
        time.sleep(seconds)

    def later(self, delay, function):
        self.round.later(delay, lambda: finish(function()))

    async def _interrupt(self, operation):
        ways = [self._at_function_entry]
        if self._is_main:
            ways += [lambda: self._at_signal(self._raise_interrupt), lambda: self._at_signal(self._close_in_handler)]
        try:
            with self.random.choice(ways)():
                await operation
        except KeyboardInterrupt as interrupt:
            if any(frame.f_code is _CLOSE for frame, _ in traceback.walk_tb(interrupt.__traceback__)):
                count(INTERRUPTED_CLOSE)

    @staticmethod
    def _raise_interrupt():
        count("interrupt: by a timer signal")
        raise KeyboardInterrupt

    def _close_in_handler(self):
        finish(self.group.close_something(self.random, "a signal handler", 0.3))

    @contextlib.contextmanager
    def _at_signal(self, action):
        def handle(_, frame):
            if _is_in_package(frame) and signal.setitimer(signal.ITIMER_REAL, 0)[1]:
                action()

        signal.signal(signal.SIGALRM, handle)
        signal.setitimer(signal.ITIMER_REAL, 10 ** self.random.uniform(-4.5, -2.5), 0.0005)
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)

    @contextlib.contextmanager
    def _at_function_entry(self):
        """Python runs signal handlers there, but a timer mostly hits the waits."""
        left = int(2 ** self.random.uniform(2, 7.5))

        def trace(frame, *_):
            nonlocal left
            left -= _is_in_package(frame)
            if left == 0:
                count("interrupt: at a function's entry")
                raise KeyboardInterrupt  # which also ends the tracing

        sys.settrace(trace)
        try:
            yield
        finally:
            sys.settrace(None)


class AsyncWorker(Worker):
    api = "asyncio"
    _interrupted_share = 0.45

    def __init__(self, group, generator):
        super().__init__(group, generator)
        self._tasks = []

    async def sleep(self, seconds):
        await asyncio.sleep(seconds)

    def later(self, delay, function):
        async def run():
            await asyncio.sleep(delay)
            await function()

        self._tasks.append(asyncio.ensure_future(run()))

    async def _interrupt(self, operation):
        delay, turns = self.short(), self.random.randrange(4)
        task = asyncio.ensure_future(operation)
        await asyncio.wait([task], timeout=delay)
        for _ in range(turns):
            await asyncio.sleep(0)
        if task.cancel():
            count("cancel: a task")
        await asyncio.wait([task])
