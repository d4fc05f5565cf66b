"""Registrations, their local checks, and instances that the ensemble checks, in both APIs."""
# test: suite=gate-asan

import asyncio
import gc
import json
import logging
import pickle
import queue
import socket
import subprocess
import sys
import threading

import pytest
import synod
from harness import STEADY, WAIT, async_until, python_command, run_python, until

ENSEMBLE = {"settings": STEADY}
ADDRESS, PORT, ID = "10.0.0.7", 8080, "10.0.0.7-8080"
FAST = {"interval": 0.1, "timeout": WAIT, "fall": 1}


def record(client, name, id=ID):
    try:
        return json.loads(client.get(f"/services/{name}/{id}").data)
    except synod.NotFound:
        return {}


def await_state(client, name, state, id=ID):
    until(lambda: record(client, name, id).get("state") == state)


def warnings(caplog):
    return " ".join(line.getMessage() for line in caplog.records if line.levelno >= logging.WARNING)


def test_registration_lasts_until_its_block_ends(client, name):
    with client.register(name, ADDRESS, PORT, None, "warning", 5, "east", "1.2", ["blue"], {"a": "1"}) as web:
        assert (web.id, web.service, web.status, web.health) == (ID, name, "registered", "warning")
        assert record(client, name) == {
            "address": ADDRESS, "port": PORT, "state": "warning", "weight": 5, "zone": "east", "version": "1.2",
            "tags": ["blue"], "metadata": {"a": "1"}, "sharing": {"expected": True}}
        with pytest.raises(synod.Exists):
            client.register(name, ADDRESS, PORT)
        web.set_weight(7)
        web.set_metadata("a", None)
        web.set_metadata("b", "2")
        web.set_health("critical")
        await_state(client, name, "critical")
        assert (record(client, name)["weight"], record(client, name)["metadata"]) == (7, {"b": "2"})
        with pytest.raises(synod.Timeout):
            web.wait_drained(0)
    assert record(client, name) == {}
    web.close()
    for use in (lambda: web.status, lambda: web.set_weight(1), web.wait_drained):
        with pytest.raises(synod.Closed):
            use()


@pytest.mark.parametrize("arguments, error", [
    ({"tags": "blue"}, TypeError), ({"tags": [1]}, TypeError), ({"metadata": [("a", "b")]}, TypeError),
    ({"metadata": {"a": 1}}, TypeError), ({"port": 2**32 + 80}, ValueError), ({"port": 70000}, synod.BadArgument),
    ({"port": "80"}, TypeError), ({"weight": -1}, ValueError), ({"health": "fine"}, ValueError),
    ({"brake": 101}, ValueError), ({"address": "a\0b"}, ValueError), ({"address": "a:80"}, synod.BadArgument),
    ({"id": "a/b"}, synod.BadPath), ({"checks": "tcp"}, TypeError)])
def test_wrong_instances_are_refused(client, name, arguments, error):
    arguments = {"address": ADDRESS, "port": PORT, "id": ID, **arguments}
    for method in (client.register, client.add_instance):
        with pytest.raises(error):
            method(name, **arguments)
    assert record(client, name) == {}


def test_wrong_checks_and_callbacks_are_refused(client, name):
    async def coroutine():
        pass

    for check in (synod.Check("ttl", ttl=5), coroutine, synod.LocalCheck("tcp", print),
                  synod.LocalCheck("function", "")):
        with pytest.raises(TypeError):
            client.register(name, ADDRESS, PORT, checks=[check])
    with pytest.raises(TypeError):
        client.register(name, ADDRESS, PORT, on_status=coroutine)
    with pytest.raises(synod.BadArgument, match="HOST:PORT"):
        client.register(name, ADDRESS, PORT, checks=[synod.LocalCheck("tcp", "host")])
    with pytest.raises(synod.BadArgument, match="at most 8"):
        client.register(name, ADDRESS, PORT, checks=[print] * 9)
    assert "secret" not in repr([synod.LocalCheck("http", "http://a:secret@b"), synod.Check("http", body="secret")])


def test_dropped_registration_lasts_until_its_client_closes(ensemble, client, name):
    owner = ensemble.client()
    owner.register(name, ADDRESS, PORT, checks=[synod.LocalCheck("function", lambda: True, **FAST)])
    gc.collect()
    await_state(client, name, "passing")
    owner.close()
    until(lambda: not record(client, name))
    until(lambda: "synod check" not in [thread.name for thread in threading.enumerate()])


def test_function_check_does_not_keep_a_dropped_client(ensemble, client, name):
    owner = synod.Client(ensemble.endpoints, credentials=ensemble.credentials)
    owner.register(name, ADDRESS, PORT, checks=[lambda: True])
    await_state(client, name, "passing")
    with pytest.warns(ResourceWarning, match="collected without close") as recorded:
        del owner
        until(lambda: (gc.collect(), len(recorded))[1])
        until(lambda: not record(client, name))


def test_lost_session_is_reported_and_repaired(ensemble, client, name, caplog):
    events = queue.Queue()
    owner = ensemble.client()
    web = owner.register(name, ADDRESS, PORT, on_status=lambda *event: events.put(event))
    assert events.get(timeout=WAIT) == (web, "registered", None)
    ensemble.expire_session(owner)
    _, status, error = events.get(timeout=WAIT)
    assert status == "pending" and isinstance(error, synod.Error)
    until(lambda: events.get(timeout=WAIT)[1] == "registered")
    assert f"{name}/{ID} is not registered" in warnings(caplog)


@pytest.mark.parametrize("status, act", [
    ("drained", lambda client, name: client.drain(name, ID, "upgrade")),
    ("removed", lambda client, name: client.remove_instance(name, ID)),
    ("taken_over", lambda client, name: client.register(name, ADDRESS, PORT + 1, ID))])
def test_end_of_service_reaches_every_process(ensemble, client, name, caplog, status, act):
    workers = [ensemble.client().register(name, ADDRESS, PORT, handover=0) for _ in range(2)]
    until(lambda: [worker.status for worker in workers] == ["standby", "registered"])
    act(client, name)
    assert [worker.wait_drained(WAIT) for worker in workers] == [status, status]
    until(lambda: warnings(caplog).count(f"{name}/{ID}") >= 2)


ENDING_PROGRAM = """
    import asyncio, atexit, contextlib, signal, sys, synod, synod.aio
    style, name, ending = sys.argv[1:]
    instance = name, "10.0.0.7", 8080

    def serve(web):
        with synod.Client() as operator:
            if ending != "undrained":
                operator.drain(name, web.id)
                while web.status != "drained":
                    operator.get("/")
        raise {"exit": SystemExit(1), "interrupt": KeyboardInterrupt()}.get(ending, RuntimeError())

    async def main():
        async with synod.aio.Client() as client:
            if style == "async client":
                serve(await client.register(*instance))
            async with client.register(*instance) as web:
                serve(web)

    async def main_with_finally():
        client = synod.aio.Client()
        try:
            serve(await client.register(*instance))
        finally:
            await client.close()

    async def main_with_task():
        async def stay_registered():
            async with synod.aio.Client() as client, client.register(*instance) as web:
                registered.set_result(web)
                await asyncio.Event().wait()

        registered = asyncio.get_running_loop().create_future()
        task = asyncio.create_task(stay_registered())
        serve(await registered)

    if style == "blocks":
        with synod.Client() as client, client.register(*instance) as web:
            serve(web)
    elif style == "client":
        with synod.Client() as client:
            serve(client.register(*instance))
    elif style == "plain":
        serve(synod.Client().register(*instance))
    elif style.startswith("handler"):
        client = synod.Client()
        web = client.register(*instance)
        atexit.register(client.close if style == "handler of client" else web.close)
        serve(web)
    elif style.startswith("finally"):
        client = synod.Client()
        web = client.register(*instance)
        try:
            serve(web)
        finally:
            (client if style == "finally of client" else web).close()
    elif style == "closing":
        with contextlib.closing(synod.Client()) as client:
            serve(client.register(*instance))
    elif style == "signal":
        client = synod.Client()
        signal.signal(signal.SIGTERM, lambda *_: (client.close(), sys.exit(1)))
        try:
            serve(client.register(*instance))
        except RuntimeError:  # it would retry
            signal.raise_signal(signal.SIGTERM)
    else:
        asyncio.run({"async finally": main_with_finally, "task": main_with_task}.get(style, main)())
"""


@pytest.mark.parametrize("style, ending", [
    *((style, "error") for style in ("blocks", "client", "plain", "async blocks", "async client")),
    *((style, "error") for style in ("finally of client", "finally of instance", "async finally", "closing")),
    ("finally of client", "exit"), ("signal", "handled error"), ("task", "error"), ("task", "exit"),
    ("handler of client", "error"), ("handler of instance", "error"), ("handler of client", "exit"),
    ("blocks", "exit"), ("plain", "exit"), ("plain", "interrupt"), ("async blocks", "exit"), ("blocks", "undrained")])
def test_drain_outlasts_only_a_failing_program(ensemble, client, name, style, ending):
    result = subprocess.run(python_command(ENDING_PROGRAM, style, name, ending), capture_output=True, text=True,
                            timeout=WAIT, env=ensemble.environment())
    assert result.returncode != 0 and "synod.errors" not in result.stderr, result.stderr
    assert record(client, name).get("undrained_state") == ("critical" if ending == "error" else None)
    assert bool(record(client, name)) == (ending == "error")
    with client.register(name, ADDRESS, PORT) as successor:
        assert successor.status == ("drained" if ending == "error" else "registered")


@pytest.mark.parametrize("shared", [True, False])
def test_program_that_survives_its_exception_stays_drained_and_releases_its_locks(ensemble, client, name, shared):
    program = ensemble.client()
    with pytest.raises(ZeroDivisionError), program.lock("/" + name):
        with program.register(name, ADDRESS, PORT, shared=shared) as web:
            client.drain(name, ID)
            web.wait_drained(WAIT)
            raise ZeroDivisionError
    assert client.list("/" + name) == []
    with program.register(name, ADDRESS, PORT, shared=shared) as web:
        assert (web.status, record(client, name)["state"]) == ("drained", "draining")
        client.undrain(name, ID)
        await_state(client, name, "passing")
    assert record(client, name) == {}


@pytest.mark.skipif(sys.version_info < (3, 14), reason="it needs concurrent.interpreters")
def test_isolated_subinterpreter_runs_callbacks_and_closes_its_clients(ensemble, client, name):
    run_python(ensemble, """
        import sys
        from concurrent import interpreters

        interpreter = interpreters.create()
        interpreter.prepare_main(name=sys.argv[1])
        interpreter.exec('''if True:
            import queue, synod
            results = queue.Queue()
            client = synod.Client()
            client.register(name, "10.0.0.7", 8080, checks=[lambda: True],
                            on_check=lambda web, check, health, why: results.put(health))
            assert results.get() == "passing"
        ''')
        interpreter.close()
    """, name)
    assert record(client, name) == {}


def test_close_drains_and_wakes_a_waiting_thread(client, name):
    web = client.register(name, ADDRESS, PORT)
    closer = threading.Thread(target=web.close, args=(3600,))
    closer.start()
    with pytest.raises(synod.Closed):
        web.wait_drained()
    await_state(client, name, "draining")
    client.close()
    closer.join()


def test_callback_may_close_and_register(client, name):
    again = queue.Queue()

    def on_status(web, status, error):
        if status == "drained":
            web.close()
            again.put(client.register(name, ADDRESS, PORT))

    client.register(name, ADDRESS, PORT, on_status=on_status)
    client.drain(name, ID)
    assert again.get(timeout=WAIT).status == "registered"
    assert record(client, name)["state"] == "passing"


def test_refusal_is_raised_or_reported(ensemble, client, name):
    user = ensemble.client(credentials=ensemble.add_user(name, {"/services": "read,watch"}))
    with pytest.raises(synod.Denied):
        user.register(name, ADDRESS, PORT)
    errors = queue.Queue()
    web = user.register(name, ADDRESS, PORT, background=True, on_status=lambda *event: errors.put(event[2]))
    until(lambda: isinstance(errors.get(timeout=WAIT), synod.Denied))
    assert web.status == "pending"


def test_standby_reports_a_missing_watch_permission(ensemble, client, name, caplog):
    user = ensemble.client(credentials=ensemble.add_user(name, {"/services": "read,write,create,delete"}))
    alone, standing = [], []
    user.register(name, ADDRESS, PORT, "alone", on_status=lambda _, *event: alone.append(event))
    owner = client.register(name, ADDRESS, PORT)
    standby = user.register(name, ADDRESS, PORT, health="starting", on_status=lambda _, *event: standing.append(event))
    until(lambda: standing and standing[-1][0] == "standby" and isinstance(standing[-1][1], synod.Denied))
    assert f"{name}/{ID} stands by, but cannot watch" in warnings(caplog)
    assert not any(isinstance(error, synod.Denied) for _, error in alone)
    ensemble.add_user(name, {"/services": "read,write,create,delete,watch"})
    until(lambda: standing[-1] == ("standby", None))
    owner.close()
    until(lambda: standby.status == "registered")


def test_local_checks_of_every_kind(client, name, caplog):
    outcome, results = [True], {}

    def function():
        if isinstance(outcome[0], Exception):
            raise outcome[0]
        return outcome[0]

    with socket.create_server(("127.0.0.1", 0), backlog=64) as server, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        checks = [synod.LocalCheck("tcp", "127.0.0.1:%d" % server.getsockname()[1], timeout=WAIT),
                  synod.LocalCheck("command", "exit 1", timeout=WAIT),
                  synod.LocalCheck("http", "http://127.0.0.1:%d/" % closed.getsockname()[1], timeout=WAIT)]
        with client.register(name, ADDRESS, PORT, checks=checks,
                             on_check=lambda _, check, health, why: results.update({check.kind: health})):
            until(lambda: results == {"tcp": "passing", "command": "critical", "http": "critical"})
            await_state(client, name, "critical")
    with client.register(name, ADDRESS, PORT, checks=[synod.LocalCheck("function", function, **FAST)],
                         on_check=lambda _, check, health, why: results.update(why=why)):
        for outcome[0], state in ((None, "passing"), (False, "critical"), ("warning", "warning"), (42, "critical"),
                                  (True, "passing"), (KeyError("pool"), "critical")):
            await_state(client, name, state)
        until(lambda: results["why"] == "the check function raised KeyError")
    until(lambda: "KeyError: 'pool'" in caplog.text)  # it is logged after it is reported
    assert caplog.text.count("KeyError: 'pool'") == 1


def test_function_that_hangs_fails_its_check_and_delays_nothing(client, name):
    gate, reasons = threading.Event(), queue.Queue()
    web = client.register(name, ADDRESS, PORT, checks=[synod.LocalCheck("function", gate.wait, timeout=0.1)],
                          on_check=lambda *event: reasons.put(event[3]))
    assert reasons.get(timeout=WAIT) == "timed out after 100 ms"
    await_state(client, name, "critical")
    web.close()
    client.close()
    gate.set()


def test_checks_run_while_a_callback_blocks(client, name):
    gate = threading.Event()
    client.register(name, ADDRESS, PORT, checks=[synod.LocalCheck("function", lambda: True, **FAST)],
                    on_status=lambda *_: gate.wait())
    await_state(client, name, "passing")
    gate.set()


def test_inherited_registration_raises_and_exit_deregisters(ensemble, client, name):
    run_python(ensemble, """
        import os, sys, warnings, synod
        warnings.filterwarnings("ignore", "This process", DeprecationWarning)
        client = synod.Client()
        web = client.register(sys.argv[1], "10.0.0.7", 8080, checks=[lambda: True])
        if os.fork() == 0:
            for use in (lambda: web.status, lambda: web.health, lambda: web.set_weight(1), web.wait_drained):
                try:
                    use()
                    os._exit(1)
                except synod.Forked:
                    pass
            web.close(3600)
            os._exit(0)
        assert os.wait()[1] == 0
        assert client.get(f"/services/{sys.argv[1]}/{web.id}")
        """, name)
    until(lambda: not record(client, name))


def test_instance_with_checks_of_the_ensemble(client, name):
    client.add_instance(name, "a", ADDRESS, PORT, [synod.Check("ttl", ttl=3600, notes="cron")], tags=["blue"], brake=70)
    assert record(client, name, "a")["state"] == "starting"
    client.report(name, "a", "warning", "disk")
    assert record(client, name, "a")["checks"][0]["output"] == "disk"
    client.drain(name, "a", "kernel")
    assert record(client, name, "a")["maintenance"] == "kernel"
    client.undrain(name, "a")
    assert record(client, name, "a")["state"] == "warning"
    with pytest.raises(synod.BadArgument, match="TTL must be"):
        client.add_instance(name, "b", ADDRESS, PORT, [synod.Check("ttl")])
    client.remove_instance(name, "a")
    with pytest.raises(synod.NotFound, match=f"{name}/a"):
        client.report(name, "a")


def test_leased_instance_is_resolved_with_its_checks(client, name):
    with client.lease(3600) as lease, client.resolver(name) as resolver:
        check = synod.Check("external", name="db", status="warning", output="slow")
        client.add_instance(name, "a", ADDRESS, PORT, [check], lease, zone="east", tags=["blue"], metadata={"k": "v"})
        resolver.wait(1, WAIT)
        instance, = resolver.instances()
        assert instance == ("a", ADDRESS, PORT, "warning", 100, "east", "", ["blue"], {"k": "v"}, False)
        assert instance.owner == lease.id and instance.maintenance is None
        assert instance.checks[0][:6] == ("external", "db", "", "external", "warning", "slow")


def test_instance_pickles_with_its_attributes():
    instance = synod.Instance("a", ADDRESS, PORT, "draining", 100, "", "", [], {}, False)
    instance.maintenance = "kernel"
    copy = pickle.loads(pickle.dumps(instance))
    assert copy == instance and copy.maintenance == "kernel" and len(copy) == 10


# ---- asyncio ----


async def test_async_registration_with_coroutine_check_and_callback(client, aio_client, name):
    health, statuses = ["passing"], asyncio.Queue()
    threads = set(threading.enumerate())

    async def check():
        await asyncio.sleep(0)
        return health[0]

    async def on_status(web, status, error):
        await statuses.put(status)

    async with aio_client.register(name, ADDRESS, PORT, checks=[synod.LocalCheck("function", check, **FAST)],
                                   on_status=on_status) as web:
        assert await statuses.get() == "registered"
        for health[0] in ("passing", "critical"):
            await async_until(lambda: record(client, name)["state"] == health[0])
        assert set(threading.enumerate()) <= threads
        await aio_client.drain(name, ID)
        assert await web.wait_drained() == await statuses.get() == "drained"
    assert record(client, name) == {}


async def test_async_check_is_cancelled_at_its_timeout(aio_client, name):
    cancelled = asyncio.Event()

    async def check():
        try:
            await asyncio.Event().wait()
        finally:
            cancelled.set()

    web = await aio_client.register(name, ADDRESS, PORT, checks=[synod.LocalCheck("function", check, 0.1, 0.1)])
    await cancelled.wait()
    await async_until(lambda: web.health == "critical")
    await aio_client.close()
    await web.close()


async def test_cancelled_register_and_close_leave_nothing(client, aio_client, name):
    task = asyncio.create_task(aio_client.register(name, ADDRESS, PORT))
    await asyncio.sleep(0)
    task.cancel()
    opened, = await asyncio.gather(task, return_exceptions=True)
    if isinstance(opened, synod.aio.Registration):  # the ensemble was faster
        await opened.close()
    web = await aio_client.register(name, ADDRESS, PORT)
    task = asyncio.create_task(web.close(0.1))
    await asyncio.sleep(0)
    task.cancel()
    await async_until(lambda: not record(client, name))


async def test_async_instance(client, aio_client, name):
    await aio_client.add_instance(name, "a", ADDRESS, PORT, [synod.Check("external", status="passing")])
    await aio_client.report(name, "a", "critical")
    await aio_client.drain(name, "a")
    assert record(client, name, "a")["state"] == "draining"
    await aio_client.undrain(name, "a")
    assert record(client, name, "a")["state"] == "critical"
    await aio_client.remove_instance(name, "a")
    assert record(client, name, "a") == {}
