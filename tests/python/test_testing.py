"""synod.testing: temporary ensembles and the pytest plugin."""

import gc
import os
import signal
import socket
import subprocess
import sys
import urllib.request

import pytest

import synod
from harness import WAIT, python_command, until
from synod.testing import Ensemble, EnsembleError, _programs, _sandbox

ENSEMBLE = {"learners": 1}


def is_alive(pid):
    try:
        with open(f"/proc/{pid}/stat") as file:
            return file.read().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def test_leader_changes_after_kill_and_member_restarts_with_its_data(ensemble, client, path):
    client.put(path, "kept")
    old = ensemble.leader()
    old.kill()
    assert not old.is_running and old.pid is None
    assert ensemble.leader() is not old
    assert len(ensemble.followers()) == 1
    old.start()
    assert old.client().get(path, consistency="local").data == b"kept"
    assert old.log().count("formatting a new data directory") == 1


def test_paused_leader_is_replaced(ensemble):
    old = ensemble.leader()
    old.pause()
    assert old.is_paused and old.is_running
    assert ensemble.leader() is not old
    old.resume()
    ensemble.wait_ready()
    assert not old.is_paused


def test_stop_is_clean_and_a_lost_majority_is_reported(ensemble):
    ensemble["a"].pause()
    ensemble["a"].stop()
    assert "a: stopped\n" in ensemble["a"].log()
    ensemble["b"].kill()
    ensemble["c"].restart()
    with pytest.raises(EnsembleError, match="there can be no leader"):
        ensemble.leader()
    with pytest.raises(EnsembleError, match="not running"):
        ensemble["a"].pause()


def test_learner_serves_clients_after_a_restart(ensemble, path):
    learner = ensemble["d"]
    assert learner.is_learner and '"state":"learner"' in ensemble.run("--json", "member", "list")
    learner.restart()
    assert learner.client().put(path, "x") > 0


def test_expire_session(ensemble, client, path):
    with pytest.raises(ValueError, match="no session"):
        ensemble.expire_session(0)
    client.put(path, kind="ephemeral")
    ensemble.expire_session(client)
    assert not ensemble.client().exists(path)


def test_a_dropped_client_stays_open_without_a_warning(ensemble, client, path):
    ensemble.client().put(path, kind="ephemeral")
    gc.collect()
    assert client.exists(path)


def test_users_have_only_their_permissions(ensemble, client, name, path):
    client.put(path, "x")
    credentials = ensemble.add_user(name, {path: "read"}, password="first password")
    assert ensemble.add_user(name, password="second password") == credentials
    for user in ensemble.client(credentials=credentials), ensemble.client(user=name, password="second password"):
        assert user.get(path).data == b"x"
        with pytest.raises(synod.Denied):
            user.put(path, "y")


async def test_aio_client(aio_client, client, path):
    await aio_client.put(path, "x")
    assert client.get(path).data == b"x"


def test_environment_of_the_user_is_ignored_and_everything_is_removed(monkeypatch):
    for variable in "SYNOD_CREDENTIALS", "SYNOD_AUTHORITY", "SYNOD_ACCESS_KEY", "SYNOD_ENDPOINTS":
        monkeypatch.setenv(variable, "/missing")
    descriptors = len(os.listdir("/proc/self/fd"))
    with Ensemble() as ensemble:
        client = ensemble.client()
        client.put("/a", "x")
        assert ensemble.run("get", "/a").strip() == "x"
        directory, pid = ensemble.directory, ensemble["a"].pid
    assert not os.path.exists(directory) and not is_alive(pid)
    assert "started" in ensemble.logs()
    until(lambda: len(os.listdir("/proc/self/fd")) <= descriptors)
    with pytest.raises(synod.Closed):
        client.get("/a")
    for use in ensemble.client, ensemble.leader, ensemble["a"].start:
        with pytest.raises(EnsembleError, match="not running"):
            use()


@pytest.mark.synod(gateways=["http", "dns", "zookeeper"], settings={"datacenter": "test", "audit_writes": False})
def test_gateways_and_settings(synod_ensemble):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{synod_ensemble['a'].gateways['http']}/v1/catalog/datacenters", timeout=WAIT) as reply:
        assert b'"test"' in reply.read()


def test_start_is_repeated_if_a_port_is_taken(monkeypatch):
    reserve = _sandbox.Sandbox.reserve_address
    with socket.create_server(("127.0.0.1", 0)) as other:
        taken = ["127.0.0.1:%d" % other.getsockname()[1]]
        monkeypatch.setattr(_sandbox.Sandbox, "reserve_address", lambda self: taken.pop() if taken else reserve(self))
        with Ensemble() as ensemble:
            assert not taken and ensemble.client().put("/a") > 0


def test_port_stays_reserved_while_its_member_is_down(synod_ensemble):
    synod_ensemble["a"].kill()
    with socket.socket() as other, pytest.raises(OSError, match="in use"):
        other.bind(("127.0.0.1", int(synod_ensemble.endpoints.rpartition(":")[2])))


def test_failed_start_shows_the_log():
    with pytest.raises(EnsembleError, match="(?s)member a ended unexpectedly.*no-such-setting"):
        Ensemble(settings={"no_such_setting": 1}).start()


@pytest.mark.parametrize("error, options", [
    (ValueError, {"size": 0}), (TypeError, {"size": "3"}), (ValueError, {"learners": 26}), (ValueError, {"timeout": 0}),
    (TypeError, {"gateways": "http"}), (ValueError, {"gateways": ["ftp"]}), (ValueError, {"settings": {"data": "/"}}),
    (ValueError, {"settings": {"http": "127.0.0.1:80"}}), (EnsembleError, {"synodd": "/missing"})])
def test_wrong_arguments(error, options):
    with pytest.raises(error):
        Ensemble(**options)


def test_search_for_synodd(monkeypatch, tmp_path):
    built = os.environ["SYNODD"]
    monkeypatch.setenv("SYNODD", "/missing")
    assert Ensemble(synodd=built).synodd == built
    with pytest.raises(EnsembleError, match=r"\$SYNODD names /missing"):
        Ensemble()
    monkeypatch.delenv("SYNODD")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(_programs, "_SBIN", [])
    assert Ensemble().synodd == built  # beside the library
    monkeypatch.setattr(_programs, "_library_directories", list)
    with pytest.raises(EnsembleError, match="cannot find the program synodd.*set SYNODD"):
        Ensemble()
    (tmp_path / "synodd").symlink_to(built)
    assert Ensemble().synodd == str(tmp_path / "synodd")


@pytest.mark.parametrize("kill", [os.kill, os.killpg])
def test_nothing_outlives_a_killed_test_process(kill):
    source = """
        import os, sys
        from synod.testing import Ensemble
        assert "pytest" not in sys.modules
        ensemble = Ensemble().start()
        if os.fork() == 0:
            ensemble.close()  # must not affect the parent
            os._exit(0)
        os.wait()
        ensemble.wait_ready()
        ensemble["a"].pause()
        if os.fork() != 0:  # a child that lives on must not keep the member alive
            print(ensemble["a"].pid, ensemble.directory, flush=True)
        sys.stdin.read()
        os._exit(0)
    """
    with subprocess.Popen(python_command(source), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          start_new_session=True) as process:
        pid, directory = process.stdout.readline().split()
        assert is_alive(pid) and os.path.isdir(directory)
        kill(process.pid, signal.SIGKILL)
        until(lambda: not is_alive(pid) and not os.path.exists(directory))


def test_plugin_reports_the_logs_of_a_failed_test(tmp_path):
    (tmp_path / "conftest.py").write_text('import synod.testing.plugin\npytest_plugins = ["synod.testing.plugin"]\n')
    (tmp_path / "test_user.py").write_text("def test_fails(synod_client):\n    assert synod_client.exists('/a')\n")
    result = subprocess.run([sys.executable, "-m", "pytest", "-W", "error"], cwd=tmp_path, capture_output=True,
                            text=True, env={**os.environ, "PYTEST_ADDOPTS": "", "PYTHONDONTWRITEBYTECODE": "1"})
    assert "1 failed" in result.stdout and "log of member a" in result.stdout, result.stdout + result.stderr
