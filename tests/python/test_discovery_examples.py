"""The examples of registration and discovery."""

import contextlib
import os
import pathlib
import signal
import subprocess
import sys

import pytest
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
    with (started(ensemble, *command, preexec_fn=default_sigint) as first,
          started(ensemble, *command, preexec_fn=default_sigint) as second):
        ids = [server.stdout.readline().split()[1] for server in (first, second)]
        with client.resolver("hello") as resolver:
            resolver.wait(2, WAIT)
        with started(ensemble, "-W", "error", EXAMPLES / f"discover{suffix}.py") as caller:
            assert sorted(caller.communicate(timeout=WAIT)[0].splitlines()) == sorted(2 * [f"{id} hello" for id in ids])
        client.drain("hello", ids[0])
        second.send_signal(signal.SIGINT)
        assert second.wait(WAIT) == 0
        client.undrain("hello", ids[0])  # the drain has not stopped the first
        until(lambda: b'"state":"passing"' in client.get(f"/services/hello/{ids[0]}").data)
        first.send_signal(signal.SIGINT)
        assert first.wait(WAIT) == 0
    until(lambda: client.list("/services/hello") == [])
