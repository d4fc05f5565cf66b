"""The examples of registration and discovery, and the application for gunicorn."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys

import pytest
import synod
from harness import WAIT, until

ENSEMBLE = {"size": 1}
EXAMPLES = pathlib.Path(__file__).parents[2] / "examples" / "python"


@contextlib.contextmanager
def started(ensemble, *arguments, **options):
    with subprocess.Popen([sys.executable, *map(str, arguments)], env=ensemble.environment(), text=True,
                          stdout=subprocess.PIPE, start_new_session=True, **options) as process:
        try:
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)


def default_sigint():
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # a shell ignores it in background jobs


@pytest.mark.parametrize("suffix", ["", "_asyncio"])
def test_discover_calls_what_register_offers(ensemble, client, suffix):
    command = ("-W", "error", EXAMPLES / f"register{suffix}.py", 0)
    with started(ensemble, *command) as first, started(ensemble, *command, preexec_fn=default_sigint) as second:
        ids = [server.stdout.readline().split()[1] for server in (first, second)]
        with client.resolver("hello") as resolver:
            resolver.wait(2, WAIT)
        with started(ensemble, "-W", "error", EXAMPLES / f"discover{suffix}.py") as caller:
            assert sorted(caller.communicate(timeout=WAIT)[0].splitlines()) == sorted(2 * [f"{id} hello" for id in ids])
        client.drain("hello", ids[0])
        second.send_signal(signal.SIGINT)
        assert first.communicate(timeout=WAIT)[0] == "drained\n"
        assert (first.wait(), second.wait(WAIT)) == (0, 0)
    until(lambda: client.list("/services/hello") == [])


def fetch(port, page):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT)) as connection:
        connection.request("GET", page)
        response = connection.getresponse()
        text = response.read().decode().strip()
    return text if response.status == 200 else None


def workers(client):
    """Return the process ids of the workers that have started, which are the election's contenders."""
    return {int(node.data) for node in contenders(client)}


def contenders(client):
    try:
        return client.list("/example/shop/leader", data=True)
    except synod.NotFound:
        return []


def await_workers(client, without=frozenset()):
    return until(lambda: len(current := workers(client)) == 3 and not current & without and current)


def assert_always_usable(watch):
    while (event := watch.next(0)) is not None:
        for change in event.changes:
            assert change.kind == "modified" and json.loads(change.data)["state"] == "passing", change


@pytest.mark.parametrize("options", [[], ["--preload"]], ids=["plain", "preload"])
def test_gunicorn_stays_registered_until_it_stops(ensemble, client, options):
    with contextlib.suppress(synod.NotFound):
        client.delete("/example", recursive=True)
    with socket.create_server(("127.0.0.1", 0)) as listener, client.resolver("shop") as resolver, \
            started(ensemble, "-m", "gunicorn", "--bind", f"fd://{listener.fileno()}", "--max-requests", 4, *options,
                    "app:application", cwd=EXAMPLES / "gunicorn", pass_fds=[listener.fileno()]) as server:
        port = listener.getsockname()[1]
        path = f"/services/shop/127.0.0.1-{port}"
        before = await_workers(client)
        resolver.wait(1, WAIT)
        until(lambda: json.loads(client.get(path).data)["sharing"].get("standby"))
        history = client.watch(path, initial=True)
        history.next(WAIT)
        assert fetch(port, "/instances") == f"127.0.0.1:{port}"

        # The owner of the record is killed, and stays in the election until its session ends.
        owner = client.stat(path).stat.owner
        sessions = {node.stat.owner: int(node.data) for node in contenders(client)}
        killed = owner if owner in sessions else min(sessions)
        os.kill(sessions[killed], signal.SIGKILL)
        until(lambda: workers(client) - before and client.stat(path).stat.owner != killed)
        with contextlib.suppress(synod.NoLease):  # it may have expired meanwhile
            client.end_session(killed)

        before = await_workers(client, {sessions[killed]})
        server.send_signal(signal.SIGHUP)
        after = await_workers(client, before)
        until(lambda: client.exists("/example/shop/last-leader"))
        until(lambda: int(client.get("/example/shop/last-leader").data) in after)
        assert int(fetch(port, "/leader")) in after

        # Requests recycle the workers.
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            assert sorted(pool.map(lambda _: int(fetch(port, "/count")), range(12))) == list(range(1, 13))
        until(lambda: after - await_workers(client))

        client.get(path)  # the events precede the result
        assert_always_usable(history)
        resolver.pick().done()
        server.terminate()
        assert server.wait(WAIT) == 0
        until(lambda: not resolver.instances())
