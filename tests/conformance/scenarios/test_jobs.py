"""Workers of all libraries and of the shell finish 10,000 jobs through faults, and each result is stored once.

A result's name is unique to its claim, so nothing but fencing prevents a second result for a job."""

import collections
import concurrent.futures
import contextlib
import os
import signal
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

import synod
from cluster import Cluster
from program import SHORT_SESSION, Program, until
from protocol import WAIT, Failure, Remote, fails

QUEUE, RESULTS = "/app/jobs", "/app/results"
FAULTS = "kill", "freeze", "failover", "kill", "freeze"
JOBS = 2000  # for each fault
LOST = synod.Fenced, synod.SessionEnded, synod.Unknown
STORE = f'echo "create {RESULTS}/$(cat).shell.${{SYNOD_CLAIM##*:}} ; ack $SYNOD_CLAIM" | "$0" txn >/dev/null'


def result_of(claim: Remote, library: str) -> str:
    return f"{RESULTS}/{claim['data']}.{library}.{claim['token']}"


def work(client: Remote, library: str, stop: threading.Event, tolerated: tuple[type[synod.Error], ...]) -> None:
    while not stop.is_set():
        try:
            claim = client.claim(path=QUEUE, timeout=1)
            claim.ack(path=result_of(claim, library))
        except Failure as failure:
            if not failure.is_one_of(synod.Timeout, synod.NoQuorum, *tolerated):
                raise


@contextlib.contextmanager
def shell_worker(ensemble: Cluster, script: str, *options: str) -> Iterator[subprocess.Popen[bytes]]:
    """Run `synod queue work` in a process group of its own."""
    words = [ensemble.synod, "queue", "work", "--credentials", ensemble.user_credentials, *options, QUEUE]
    with subprocess.Popen([*words, "--", "sh", "-c", script, ensemble.synod], env=ensemble.environment(),
                          process_group=0) as process:
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


@contextlib.contextmanager
def steady_shell(ensemble: Cluster) -> Iterator[None]:
    with shell_worker(ensemble, STORE, "--session-timeout", "300") as process:
        yield
        process.terminate()
        assert process.wait(WAIT) == 128 + signal.SIGTERM


@contextlib.contextmanager
def shell_victim(ensemble: Cluster, fault: str) -> Iterator[None]:
    """Kill or freeze a worker whose command has stopped just before its transaction."""
    report = Path(ensemble.directory, "victim")
    report.write_text("")
    with shell_worker(ensemble, f"echo $$ >{report}; kill -STOP $$; {STORE}; echo $? >>{report}", "--once") as process:
        command = int(until(report.read_text, "the shell's command runs"))
        until(lambda: "State:\tT" in Path(f"/proc/{command}/status").read_text(), "the command has stopped")
        os.killpg(process.pid, signal.SIGSTOP if fault == "freeze" else signal.SIGKILL)
        yield
        if fault == "freeze":
            os.kill(command, signal.SIGCONT)  # alone, or the worker would kill it first
            assert until(lambda: report.read_text().split()[1:], "the command has ended") == ["6"]
            os.killpg(process.pid, signal.SIGCONT)
            assert process.wait(WAIT) != 0


def await_results(ensemble: Cluster, count: int) -> None:
    """Wait for as long as there is progress."""
    def stored() -> int:
        return ensemble.admin.stat(RESULTS).stat.children
    while (before := stored()) < count:
        until(lambda: stored() >= min(before + 100, count),
              lambda: f"results follow the {stored()} so far:\n" + ensemble.run("tree", "-l", QUEUE)[:2000])


def check_fenced(client: Remote, claim: Remote, library: str) -> None:
    """A library may refuse the acknowledgement itself, but only a member refuses the guarded write."""
    with fails(*LOST):
        claim.ack(path=result_of(claim, library))

    def is_fenced() -> bool:
        try:
            client.put(path=result_of(claim, library), guard_path=claim["path"], guard_token=claim["token"])
        except Failure as failure:
            return failure.is_one_of(synod.Fenced)
        raise AssertionError("a write under a lost claim has succeeded")
    until(is_fenced, "a member refuses the write")


def run_round(program: Program, ensemble: Cluster, steady: Remote, first: int, fault: str) -> None:
    """A victim holds one claim, and works on further items, when the fault begins."""
    process, stop = program.spawn(), threading.Event()
    victim = program.connect(SHORT_SESSION, process)
    program.together(lambda: ensemble.admin.transact(
        [("create", QUEUE + "/item-", str(job), {"sequential": True}) for job in range(first, first + JOBS)]))
    held = victim.claim(path=QUEUE)
    with (concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as cleanup,
          program.during(lambda: shell_victim(ensemble, fault)), program.during(lambda: steady_shell(ensemble))):
        cleanup.callback(stop.set)
        worker = pool.submit(work, steady, program.library, stop, ())
        endangered = pool.submit(work, victim, program.library, stop, LOST)
        program.together(lambda: await_results(ensemble, first + JOBS // 10))
        if fault == "kill":
            process.kill()
        elif fault == "freeze":
            with process.paused():  # until another worker has finished its item, and so beyond its session
                until(lambda: not ensemble.admin.exists(held["path"].replace("/item-", "/item+data-")), "it is done")
            check_fenced(victim, held, program.library)
        else:
            cleanup.enter_context(program.during(lambda: ensemble.down([ensemble.leader()])))
            with contextlib.suppress(Failure):  # the short session may not outlast the election
                held.ack(path=result_of(held, program.library))
        program.together(lambda: await_results(ensemble, first + JOBS))
    worker.result()
    if fault != "kill":
        endangered.result()
    process.kill()


def test_each_result_is_stored_once(program: Program, ensemble: Cluster) -> None:
    program.together(lambda: [ensemble.admin.put(path) for path in (QUEUE, RESULTS)])
    steady = program.connect()
    for number, fault in enumerate(FAULTS):
        run_round(program, ensemble, steady, number * JOBS, fault)
    names = program.together(lambda: [name.split(".") for name in ensemble.admin.names(RESULTS)])
    workers = collections.Counter(worker for _, worker, _ in names)
    program.together(lambda: print(f"results: {dict(workers)}"))
    assert sorted(int(job) for job, _, _ in names) == list(range(len(FAULTS) * JOBS))
    assert ensemble.admin.names(QUEUE) == []
    assert workers[program.library] > 0 and workers["shell"] > 0
