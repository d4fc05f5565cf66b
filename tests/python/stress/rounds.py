"""One round: its threads, event loops and forks, and its exit."""

import asyncio
import gc
import inspect
import itertools
import logging
import os
import queue
import random
import signal
import sys
import threading
import time
import warnings

import operations
import processes
import synod
import synod.aio
import workers
from report import KILLED_CHILD, TIMEOUT_S, Planned, count, fail
from workers import AsyncWorker, BlockingWorker, Group

EXIT_CODES = {"return": 0, "sys.exit": 3, "exception": 1, "KeyboardInterrupt": -signal.SIGINT}
LOOP_ENDS = ("client closed", "client left open", "tasks cancelled", "closed early")


def root_of(seed):
    return f"/stress/{seed}"


def service_of(seed):
    return f"stress-{seed}"


def exit_of(seed):
    return random.Random(f"{seed} exit").choice(list(EXIT_CODES))


def required_actions():
    """Return what a full run must have done."""
    return [*(f"{api}: {name}" for api in ("blocking", "asyncio") for name in operations.KINDS),
            *(f"exit: {way}" for way in EXIT_CODES), *(f"loop: {end}" for end in LOOP_ENDS),
            "exit: with daemon threads at work", "fork: main thread", "fork: other thread", *workers.ACTIONS]


class _FailOnErrors(logging.Handler):
    def emit(self, record):
        error = record.exc_info[1] if record.exc_info else None
        if record.levelno >= logging.ERROR and not isinstance(error, Planned):
            fail(f"logged: {record.getMessage()}", error)
        elif "abandoned take" in record.getMessage():
            operations.doubtful_takes.append(record.getMessage())


def _is_never_awaited_warning(details):
    """CPython imports `warnings` with the current frame's builtins, and a named tuple's constructor has none."""
    return (inspect.iscoroutine(details.object) and inspect.getcoroutinestate(details.object) == inspect.CORO_CREATED
            and isinstance(details.exc_value, KeyError) and details.exc_value.args == ("__import__",))


def _on_unraisable(details):
    """Python discards an exception that a signal handler raises in a finalizer."""
    if not isinstance(details.exc_value, KeyboardInterrupt) and not _is_never_awaited_warning(details):
        fail(f"exception ignored in {details.object}", details.exc_value)


def _on_uncaught(kind, error, _):
    if not isinstance(error, (Planned, KeyboardInterrupt)):
        fail("uncaught exception", error)


def _on_loop_error(_, context):
    """Tasks are destroyed with a loop that is closed early, and a daemon thread ends by SystemExit."""
    if "destroyed but it is pending" not in context["message"] and not isinstance(context.get("exception"), SystemExit):
        fail(context["message"], context.get("exception"))


class Round:
    def __init__(self, seed, endpoints, credentials):
        self.seed = seed
        self.root, self.service = root_of(seed), service_of(seed)
        self.options = {"endpoints": endpoints, "credentials": credentials, "session_timeout": 3600}
        self.random = random.Random(seed)
        self.ends_sessions = self.random.random() < 0.15
        self.forks_left = self.random.choice([0, 0, 1])
        self.groups = []
        self.numbers = itertools.count(1)
        self.forking = threading.Lock()
        self._delayed = queue.SimpleQueue()

    def later(self, delay, function):
        """Call FUNCTION in another thread."""
        self._delayed.put((time.monotonic() + delay, function))

    def _run_delayed(self):
        while True:
            due, function = self._delayed.get()
            time.sleep(max(0, due - time.monotonic()))
            function()
            del function

    def _new_group(self, client_class):
        group = Group(self, client_class)
        self.groups.append(group)
        return group

    def _new_random(self):
        return random.Random(self.random.random())

    def run(self):
        """Run in the main thread, and leave it in the way that the seed chooses."""
        self._install_hooks()
        threading.Thread(target=self._run_delayed, daemon=True).start()
        group = self._new_group(synod.Client)
        blocking, loop = (self._run_blocking, group), (self._run_loop, None)
        works = self.random.choice([[blocking], [blocking, blocking], [loop], [blocking, loop]])
        daemons = [thread for thread in [self._start_thread(*work) for work in works] if thread.daemon]
        if self.random.random() < 0.2:
            self._run_loop(None, self._new_random(), 2)
        self._run_blocking(group, self._new_random(), self.random.randint(2, 4))
        with self.forking:
            self.forks_left = 0
        if any(thread.is_alive() for thread in daemons):
            count("exit: with daemon threads at work")
        self._exit(exit_of(self.seed))

    @staticmethod
    def _install_hooks():
        logging.getLogger("synod").addHandler(_FailOnErrors())
        sys.unraisablehook, sys.excepthook = _on_unraisable, _on_uncaught
        warnings.simplefilter("error")
        warnings.filterwarnings("ignore", "a synod client was collected", ResourceWarning)
        warnings.filterwarnings("ignore", "unclosed (event loop|<socket)", ResourceWarning)  # of daemon threads
        warnings.filterwarnings("ignore", "coroutine .* was never awaited", RuntimeWarning)  # cancelled at the start
        warnings.filterwarnings("ignore", ".*is multi-threaded", DeprecationWarning)

    @staticmethod
    def _exit(way):
        count("exit: " + way)
        if way == "sys.exit":
            sys.exit(EXIT_CODES[way])
        if way != "return":
            raise Planned() if way == "exception" else KeyboardInterrupt()

    def _start_thread(self, function, group):
        """A daemon thread has more work than the main thread, so the exit usually finds it inside a call."""
        is_daemon = self.random.random() < 0.5
        thread = threading.Thread(target=function, args=(group, self._new_random(), 5 if is_daemon else 2),
                                  daemon=is_daemon)
        thread.start()
        return thread

    @staticmethod
    def _run_blocking(group, generator, steps):
        workers.finish(BlockingWorker(group, generator).work(steps))

    # Event loops.

    def _run_loop(self, _, generator, steps):
        group = self._new_group(synod.aio.Client)
        loop = asyncio.new_event_loop()
        loop.set_exception_handler(_on_loop_error)
        end = generator.choice(LOOP_ENDS)
        tasks = [loop.create_task(AsyncWorker(group, random.Random(generator.random())).work(steps)) for _ in range(2)]
        is_early = end in ("tasks cancelled", "closed early")
        loop.run_until_complete(asyncio.wait(tasks, return_when="FIRST_COMPLETED" if is_early else "ALL_COMPLETED"))
        group.is_abandoned = True
        if end == "client closed":
            loop.run_until_complete(group.client().close())
        while end != "closed early" and (pending := asyncio.all_tasks(loop)):
            for task in pending:
                task.cancel()
            loop.run_until_complete(asyncio.wait(pending))
        loop.close()
        count("loop: " + end)
        if generator.random() < 0.3:
            asyncio.run(group.client().close())
        elif generator.random() < 0.5:
            group.forget()

    # Forks.

    def fork(self, generator):
        """Fork while the other threads work.  The child of the main thread finalizes its interpreter."""
        is_main = threading.current_thread() is threading.main_thread()
        child_generator = random.Random(generator.random())
        with self.forking:  # the round must not exit before its child
            if self.forks_left == 0:
                return
            self.forks_left -= 1
            pid = os.fork()
            if pid == 0:
                self._run_child(child_generator, is_main)
            status = processes.wait(pid, TIMEOUT_S, may_inherit_locks=True)
        if status == 0:
            count("fork: main thread" if is_main else "fork: other thread")
        elif status == "sanitizer":
            count(KILLED_CHILD)
        else:
            fail(f"the forked child {pid} ended with: {status}")

    def _run_child(self, generator, is_main):
        try:
            self.forks_left, self.forking = 0, threading.Lock()
            self.numbers = itertools.count(1000 * os.getpid())
            self._delayed = queue.SimpleQueue()
            threading.Thread(target=self._run_delayed, daemon=True).start()
            inherited, self.groups = self.groups, []
            group = self._new_group(synod.Client)
            group.client()
            for other in inherited:
                operations.check_inherited(other, generator)
                other.forget()
            gc.collect()
            self._run_blocking(group, generator, 2)
            if not is_main:
                group.close_all_clients()
        except BaseException as error:
            fail("in a forked child", error)
        if is_main:
            sys.exit(0)
        os._exit(0)
