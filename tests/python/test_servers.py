"""The recipes of docs/using/python.md for gunicorn, FastAPI and Celery, taken from the page."""
# test: suite=nightly needs=python-servers run=early

import collections
import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import re
import shutil
import signal
import subprocess
import threading

import pytest

import synod
from harness import STEADY, WAIT, until

ENSEMBLE = {"settings": STEADY}
pytestmark = pytest.mark.time_limit(300)

# The section of each recipe, a request that takes a lock, and that lock.
GUNICORN = "gunicorn", ("GET", "/count"), "/example/shop/lock"
FASTAPI = "FastAPI and uvicorn", ("POST", "/report"), "/locks/report"

STOPPED = 0, 128 + signal.SIGTERM  # uvicorn raises the signal again after its graceful shutdown

BLOCKING_FASTAPI = """
from fastapi import Depends, FastAPI
import synod

app, client = FastAPI(), synod.Client()
app.get("/")(lambda: "ok")

def report_lock():
    with client.lock("/locks/report", wait=60) as lock:
        yield lock

@app.post("/report")
def report(lock=Depends(report_lock)):
    return client.put("/report", "done", guard=lock)
"""

ENDLESS_STREAM = """
from fastapi.responses import StreamingResponse

@app.get("/stream")
def stream(lock=Depends(report_lock)):
    return StreamingResponse("line\\n" for _ in iter(int, 1))
"""


def block(heading, language):
    page = pathlib.Path("docs/using/python.md").read_text()
    return re.search(rf"^### {heading}\n.*?^```{language}\n(.*?)^```", page, re.MULTILINE | re.DOTALL)[1]


@pytest.fixture
def start(ensemble, tmp_path):
    """Start a shell command in a directory with the recipes' programs."""
    def run(command):
        processes.append(subprocess.Popen(["sh", "-c", "exec " + command], cwd=tmp_path, env=environment,
                                          stdin=subprocess.DEVNULL, start_new_session=True))
        return processes[-1]

    processes, environment = [], {**ensemble.environment(), "HOME": str(tmp_path)}
    shutil.copytree("examples/python/gunicorn", tmp_path, dirs_exist_ok=True)
    (tmp_path / "main.py").write_text(block(FASTAPI[0], "python"))
    (tmp_path / "tasks.py").write_text(block("Celery", "python"))
    yield run
    for process in processes:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def serve(start, client, heading, port, old="", new=""):
    """Start a recipe's server, and wait until lookups return it."""
    server = start(block(heading, "sh").replace("8000", str(port)).replace(old, new))
    with client.resolver("shop") as resolver:
        until(lambda: port in ports(resolver))
    return server


def ports(resolver):
    return {instance.port for instance in resolver.usable()}


def fetch(port, method, page):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT)) as connection:
        connection.request(method, page)
        response = connection.getresponse()
        text = response.read().decode().strip()
    assert response.status == 200, text
    return text


def children(client, path):
    try:
        return client.list(path, data=True)
    except synod.NotFound:
        return []


@contextlib.contextmanager
def load(resolver, request):
    """Send requests without retries, and count them by port.  The end of the block raises the first failure."""
    def call():
        while not stop.wait(0.02):
            with resolver.pick() as instance:
                fetch(instance.port, *request)
                served[instance.port] += 1

    served, stop = collections.Counter(), threading.Event()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        callers = [pool.submit(call) for _ in range(4)]
        try:
            yield served
        finally:
            stop.set()
            for caller in callers:
                caller.result()


@pytest.mark.parametrize("recipe, first", [(GUNICORN, 8010), (FASTAPI, 8020)], ids=["gunicorn", "uvicorn"])
def test_a_rolling_restart_fails_no_request(start, client, recipe, first):
    heading, request, _ = recipe
    servers = {port: serve(start, client, heading, port) for port in (first, first + 1)}
    with client.resolver("shop") as resolver:
        until(lambda: ports(resolver) == set(servers))
        with load(resolver, request) as served:
            for port, server in servers.items():
                server.terminate()
                assert server.wait(WAIT) in STOPPED
                before = served[port]
                serve(start, client, heading, port)
                until(lambda: served[port] > before + 10)


@pytest.mark.parametrize("recipe, port", [(GUNICORN, 8030), (FASTAPI, 8031)], ids=["gunicorn", "uvicorn"])
def test_a_stopping_server_leaves_lookups_and_finishes_a_slow_request(start, client, recipe, port):
    heading, request, path = recipe
    server = serve(start, client, heading, port, "--drain 5", "--drain 0")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        with client.lock(path):
            slow = pool.submit(fetch, port, *request)
            until(lambda: len(children(client, path)) == 2)
            server.terminate()
            until(lambda: not client.exists(f"/services/shop/127.0.0.1-{port}"))
        slow.result()
    assert server.wait(WAIT) in STOPPED


@pytest.mark.parametrize("program, count", [(None, 100), (BLOCKING_FASTAPI, 12)], ids=["recipe", "blocking"])
def test_overlapping_fastapi_requests_take_turns(start, client, tmp_path, program, count):
    heading, request, path = FASTAPI
    if program:
        (tmp_path / "main.py").write_text(program)
    port = 8100 + count
    serve(start, client, heading, port)
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        with client.lock(path):
            requests = [pool.submit(fetch, port, *request) for _ in range(count)]
            until(lambda: len(children(client, path)) > 1 and len(connections(port)) >= count)
            fetch(port, "GET", "/")
        revisions = {request.result() for request in requests}
    assert len(revisions) == count


def test_a_dependency_holds_its_lock_until_the_caller_of_a_stream_disconnects(start, client, tmp_path):
    heading, request, path = FASTAPI
    (tmp_path / "main.py").write_text(block(heading, "python") + ENDLESS_STREAM)
    serve(start, client, heading, 8050)
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 8050, timeout=WAIT)) as connection:
        connection.request("GET", "/stream")
        assert connection.getresponse().readline() == b"line\n"
        assert len(children(client, path)) == 1
    fetch(8050, *request)


def connections(port):
    command = ["ss", "-Htn", "state", "established", f"sport = :{port}"]
    return subprocess.run(command, capture_output=True, check=True).stdout.splitlines()


@pytest.mark.parametrize("options, port", [("", 8040), ("--preload", 8041)], ids=["plain", "preload"])
def test_gunicorn_replaces_its_workers_and_stays_in_lookups(start, client, options, port):
    def workers():
        return {int(node.data) for node in children(client, "/example/shop/leader")}

    for node in children(client, "/example/shop/leader"):
        with contextlib.suppress(synod.NoLease):
            client.end_session(node.stat.owner)  # of an earlier test
    server = serve(start, client, "gunicorn", port, "app:application", options + " app:application")
    before = until(lambda: len(current := workers()) == 3 and current)
    record = client.stat(f"/services/shop/127.0.0.1-{port}")
    assert f"127.0.0.1:{port}" in fetch(port, "GET", "/instances").split()
    server.send_signal(signal.SIGHUP)
    after = until(lambda: len(current := workers()) == 3 and not current & before and current)
    until(lambda: int(client.get("/example/shop/last-leader").data) in after)
    assert int(fetch(port, "GET", "/leader")) in after
    assert client.stat(record.path).stat.created == record.stat.created


@pytest.mark.parametrize("pool", ["prefork", "threads"])
def test_celery_tasks_take_turns(start, client, tmp_path, pool):
    (tmp_path / "data_in").mkdir()  # the queue of the broker
    (tmp_path / "data_out").symlink_to("data_in")
    version = client.put("/report", "") and client.stat("/report").stat.version
    send = "import tasks; [tasks.report.delay(str(number)) for number in range(40)]"
    assert start(f"env CELERY_BROKER_URL=filesystem:// python -c '{send}'").wait(WAIT) == 0
    worker = start(f"celery -A tasks --broker filesystem:// worker --pool {pool} --concurrency 4 "
                   "--prefetch-multiplier 10 --max-tasks-per-child 5")
    until(lambda: client.stat("/report").stat.version == version + 40)
    worker.terminate()
    assert worker.wait(WAIT) == 0
