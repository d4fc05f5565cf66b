"""Locks and exits of programs that use gevent."""
# test: suite=nightly

import textwrap

import pytest

from harness import WAIT, run_python

ENSEMBLE = {"size": 1}
pytestmark = pytest.mark.parametrize("patches_threads", [True, False])

PRELUDE = """
import sys, warnings
warnings.simplefilter("ignore")
from gevent import monkey
monkey.patch_all(thread=sys.argv[2] == "True")
import atexit, gevent, gevent.event, threading, time
atexit.register(time.sleep, 0.1)  # a later exit handler lets the greenlets run again
import synod
path, client, entered = sys.argv[1], synod.Client(session_timeout=20), gevent.event.Event()
"""


def run(ensemble, path, patches_threads, source):
    result = run_python(ensemble, PRELUDE + textwrap.dedent(source), path, patches_threads)
    assert result.stderr == ""


@pytest.mark.parametrize("start", ["gevent.spawn(work)", "threading.Thread(target=work, daemon=True).start()"])
@pytest.mark.parametrize("body", ["while not term.wait_lost(1): pass", "gevent.sleep(3600)"])
def test_exiting_leaves_no_lock_and_no_instance(ensemble, client, path, name, patches_threads, start, body):
    if "Thread" in start and not patches_threads:
        start = "gevent.spawn_raw(work)"  # test_shutdown.py has real threads
    run(ensemble, path, patches_threads, f"""
        client.register("{name}", "127.0.0.1", 8080)
        client.lock(path + "/plain")
        def work():
            with client.candidate(path + "/election", delay=600) as candidate:
                for term in candidate:
                    entered.set()
                    {body}
        {start}
        entered.wait()
    """)
    for lock in "plain", "election":  # a session that expired would start the delay
        client.lock(f"{path}/{lock}", wait=WAIT).release()
    assert not client.list(f"/services/{name}")


def test_each_greenlet_is_one_holder(ensemble, path, patches_threads):
    run(ensemble, path, patches_threads, """
        inside = []
        def work():
            with client.lock(path):
                inside.append(1)
                entered.set()
                time.sleep(0.05)
                assert inside.pop() and not inside
                try:
                    client.lock(path)
                except synod.Exists:
                    return
            raise AssertionError("a nested lock was granted")
        first = gevent.spawn(work)
        entered.wait()
        gevent.joinall([first, *(gevent.spawn(work) for _ in range(4))], raise_error=True)
    """)


def test_a_timeout_or_kill_leaves_the_lock_free(ensemble, path, patches_threads):
    run(ensemble, path, patches_threads, """
        def work(seconds):
            with gevent.Timeout(seconds, False), client.lock(path):
                time.sleep(0.005)
        for step in range(40):
            workers = [gevent.spawn(work, step / 2000), gevent.spawn(work, None)]
            time.sleep(step / 2000)
            workers[1].kill()
            gevent.joinall(workers, raise_error=True)
            client.lock(path).release()
    """)


def test_closing_a_candidate_waits_for_its_loop_in_another_greenlet(ensemble, path, patches_threads):
    run(ensemble, path, patches_threads, """
        candidate = client.candidate(path, delay=600)
        def work():
            for term in candidate:
                entered.set()
                term.wait_lost()
                time.sleep(0.1)
                client.put(path + "-last", guard=term)
        worker = gevent.spawn(work)
        entered.wait()
        candidate.close()
        worker.get()
    """)
