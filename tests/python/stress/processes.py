"""Waiting for a forked process that may hang."""

import os
import select
import shutil
import signal
import subprocess
import time

DUMP_SIGNAL = signal.SIGUSR2  # faulthandler prints the Python stacks

_POLL_S = 0.1
_SAMPLES = 5


def _sanitizer_ranges(pid):
    with open(f"/proc/{pid}/maps") as maps:
        return [range(*(int(end, 16) for end in line.split()[0].split("-"))) for line in maps if "/libasan." in line]


def _threads_in_sanitizer(pid):
    """Return the threads that are in a system call of the ASan runtime itself, as when they wait for its locks.

    A thread that waits for a lock of the library, also through an interceptor, is in a system call of libc."""
    threads = set()
    ranges = _sanitizer_ranges(pid)
    if not ranges:
        return threads
    os.kill(pid, signal.SIGSTOP)  # the kernel shows no program counter for a thread that spins
    try:
        os.waitid(os.P_PID, pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        for thread in os.listdir(f"/proc/{pid}/task"):
            with open(f"/proc/{pid}/task/{thread}/syscall") as file:
                fields = file.read().split()
            if len(fields) > 3 and any(int(fields[-1], 16) in addresses for addresses in ranges):
                threads.add(thread)
    except OSError:  # it has exited
        pass
    finally:
        os.kill(pid, signal.SIGCONT)
    return threads


def _dump_stacks(pid):
    os.kill(pid, DUMP_SIGNAL)
    if shutil.which("gdb"):
        environment = {name: value for name, value in os.environ.items() if name != "LD_PRELOAD"}
        subprocess.run(["timeout", "40", "gdb", "-batch", "-nx", "-p", str(pid), "-ex", "thread apply all bt 12"],
                       env=environment, check=False)
    else:
        time.sleep(1)


def wait(pid, timeout_s, may_inherit_locks=False):
    """Return the exit code of a child.  Otherwise kill it, and return "hang" or "sanitizer".

    The ASan runtime of gcc 12 does not take its internal locks around fork(), so the child of a process with threads
    can inherit a lock that is never released.  With MAY_INHERIT_LOCKS, a thread that stays in one is "sanitizer"."""
    descriptor = os.pidfd_open(pid)
    samples = []
    verdict = None
    for _ in range(round(timeout_s / _POLL_S)):  # the time in which this process does not run is not counted
        if select.select([descriptor], [], [], _POLL_S)[0]:
            break
        if may_inherit_locks:
            samples = [*samples[1 - _SAMPLES:], _threads_in_sanitizer(pid)]
            if len(samples) == _SAMPLES and set.intersection(*samples):
                verdict = "sanitizer"
                break
    else:
        verdict = "hang"
        _dump_stacks(pid)
    if verdict is not None:
        os.kill(pid, signal.SIGKILL)
    os.close(descriptor)
    code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    return verdict or code
