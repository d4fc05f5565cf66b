"""The driver of the agent_liveness scripts.  The faults last for fixed times, because the rules are about times."""
import contextlib
import http.client
import itertools
import os
import pathlib
import shutil
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import web
from agent import response_of
from driver import PHASE, case, run
from machines import (HostAgent, followers, frozen, get, heartbeat_checks, leader, members,
                      no_silence, partition, passing, serve, set_firewall, stack, start_members, wait_for_members)
from waiting import retry, wait_until


def names(*agents):
    return {agent.name for agent in agents}


def wait_for(service, *agents):
    wait_until(lambda: passing(service) == names(*agents), lambda: f"{service} is on {passing(service)}", pause_s=0.2)


def serf_health(path, node):
    return [check["Status"] for check in get("/v1/health/" + path)
            if (check["Node"], check["CheckID"]) == (node, "serfHealth")]


def crash_after_a_stop(service, stopped, crashed):
    """With one timeout for both, STOPPED would leave first."""
    stopped.stop()
    time.sleep(7)
    crashed.crash()
    started = time.monotonic()
    wait_until(lambda: not names(stopped, crashed) <= passing(service), "a host leaves", pause_s=0.2)
    print(f"the first host left {time.monotonic() - started:.1f} s after the crash")
    assert passing(service) & names(stopped, crashed) == names(stopped)


@contextlib.contextmanager
def repeating(work, count):
    """Call WORK with each number below COUNT, again and again during the block."""
    is_over = threading.Event()

    def repeat(number):
        while not is_over.is_set():
            work(number)

    with ThreadPoolExecutor(count) as pool:
        futures = [pool.submit(repeat, number) for number in range(count)]
        try:
            yield is_over
        finally:
            is_over.set()
    for future in futures:
        future.result()


# ---- crashes ----

@case("crashes")
def a_crashed_host_leaves_lookups_but_keeps_its_sessions_and_its_name():
    stopped, crashed = HostAgent(), HostAgent()
    probe = {"CheckID": "port", "TCP": "127.0.0.1:8500", "Interval": "1s"}
    crashed.register("guard", Check=probe)
    wait_for("guard", crashed)
    session = crashed.ok("PUT", "/v1/session/create", {"Checks": ["serfHealth", "port"]})["ID"]
    serve("web", [AGENTS[0], stopped, crashed])
    crash_after_a_stop("web", stopped, crashed)
    assert heartbeat_checks("@nodes")["/services/@nodes/" + crashed.name]["status"] == "passing"
    for path in "state/any", "node/" + crashed.name:
        assert serf_health(path, crashed.name) == ["critical"], path
    assert serf_health("state/passing", crashed.name) == []
    assert serf_health("state/any", AGENTS[0].name) == serf_health("state/any", "a") == ["passing"]
    crashed.host.restore()
    crashed.start()
    wait_until(lambda: crashed.name in passing("web"), "the host returns")
    assert get("/v1/session/info/" + session)


@case("crashes")
def programs_that_stop_reporting_are_not_kept():
    for agent in AGENTS:
        agent.register("job", Check={"TTL": "2s"})
    for agent in AGENTS:
        agent.ok("PUT", "/v1/agent/check/pass/service:job")
    wait_until(lambda: all(check["Status"] == "critical" for check in get("/v1/health/checks/job")),
               lambda: str(get("/v1/health/checks/job")))
    wait_for("job")


# ---- exporter ----

@case("exporter")
def consul_exporter_scrapes_while_a_host_crashes():
    def scrape():
        with AGENTS[0].host.entered(), contextlib.closing(http.client.HTTPConnection("127.0.0.1", 9107)) as connection:
            status, _, text = web.exchange(connection, "GET", "/metrics")
        assert status == 200, text
        return text.decode()

    def shows(agent, status):
        return f'consul_health_node_status{{check="serfHealth",node="{agent.name}",status="{status}"}} 1' in scrape()

    def is_node_silent():
        return heartbeat_checks("@nodes")["/services/@nodes/" + crashed.name]["status"] == "critical"

    crashed = HostAgent()
    serve("web", [AGENTS[0], crashed])
    AGENTS[0].host.start(os.environ["CONSUL_EXPORTER"], "--web.listen-address=127.0.0.1:9107", "--consul.timeout=60s",
                         "--consul.server=127.0.0.1:8500", env={"CONSUL_HTTP_TOKEN": AGENTS[0].token})
    wait_until(lambda: retry(lambda: shows(crashed, "passing"), ConnectionError))
    crashed.crash()
    wait_until(lambda: shows(crashed, "critical"), pause_s=0.5)
    wait_until(lambda: scrape() and is_node_silent(), pause_s=1)
    assert shows(crashed, "critical") and shows(AGENTS[0], "passing")


# ---- faults ----

@case("faults")
def hosts_stay_through_the_faults_of_members():
    with no_silence("base"):
        with frozen(leader()):
            time.sleep(12)
        wait_for_members()
        with partition(leader(), *followers()):
            time.sleep(12)
        wait_for_members()
        with frozen(*members):
            time.sleep(12)


@case("faults")
def a_service_whose_hosts_have_different_timeouts_is_kept():
    agents = serve("kept", [HostAgent() for _ in range(3)])
    agents[0].stop()
    for agent in agents:
        agent.host.cut()
    wait_until(lambda: {check["status"] for check in heartbeat_checks("kept").values()} == {"critical"}, pause_s=1)
    wait_for("kept", *agents)


@case("faults")
def hosts_stay_while_only_one_follower_hears_them():
    deaf = [leader(), followers()[0]]
    with no_silence("base"), partition(AGENTS[0].host, *deaf):
        time.sleep(14)


@case("faults")
def hosts_stay_through_packet_loss():
    with no_silence("base"):
        for host in [agent.host for agent in AGENTS] + members:
            set_firewall(host, "numgen random mod 10 0 drop")
        time.sleep(20)
        for host in [agent.host for agent in AGENTS] + members:
            set_firewall(host)


@case("faults")
def hosts_stay_through_the_absence_of_their_agents():
    killed, stopped, unheard = AGENTS
    with no_silence("base"):
        stopped.stop()
        with partition(unheard.host, leader()):  # which misses the announcement
            unheard.stop()
            killed.kill()
            time.sleep(2)
            killed.start()
            time.sleep(16)
        stopped.start()
        unheard.start()


@case("faults")
def an_outage_of_four_seconds_ends_no_write_and_no_event_stream():
    def write(number):
        status, body = AGENTS[number].request("PUT", f"/v1/kv/app/{number}", "1")
        assert status == 200, body
        time.sleep(0.05)

    with no_silence("base"):
        for _ in range(3):
            streams = [agent.send("GET", "/v1/watch/app/streamed").getresponse() for agent in AGENTS]
            with repeating(write, len(AGENTS)):
                time.sleep(2.7)  # in another phase of the heartbeats and probes each time
                for agent in AGENTS:
                    agent.host.cut()
                time.sleep(4)
                for agent in AGENTS:
                    agent.host.restore()
            members[0].admin.ok("PUT", "/v1/tree/app/streamed", "1")
            members[0].admin.ok("DELETE", "/v1/tree/app/streamed")
            for stream in streams:
                assert any(b"deleted" in line for line in stream)
                stream.close()


@contextlib.contextmanager
def forgotten_connections(agent):
    with agent.host.entered():
        lines = subprocess.check_output(["ss", "-Htn", "state", "established", "dport", "7480"], text=True).splitlines()
    ports = ", ".join({line.split()[2].split(":")[1] for line in lines})
    with no_silence("base"), contextlib.ExitStack() as repair:
        for host in agent.host, *members:
            repair.callback(set_firewall, host)
        for member in members:
            set_firewall(member, "ip saddr %s tcp sport { %s } drop" % (agent.host.address, ports))
        set_firewall(agent.host, "tcp dport { %s } drop" % ports)
        yield


def start_blocking_queries(agent):
    agent.ok("PUT", "/v1/kv/app/watched", "old")
    index = agent.ok("GET", "/v1/kv/app/watched")[0]["ModifyIndex"]
    queries = [agent.send("GET", f"/v1/kv/app/watched?raw&index={index}") for _ in range(6)]
    time.sleep(1)
    return queries


def wake(queries):
    members[0].admin.ok("PUT", "/v1/kv/app/watched", "new")
    for query in queries:
        query.sock.settimeout(40)  # the request's own timeout is 75 s
        assert response_of(query) == (200, b"new")


@case("faults")
def connections_that_a_firewall_has_forgotten_end():
    queries = start_blocking_queries(AGENTS[0])
    with forgotten_connections(AGENTS[0]):
        wake(queries)


@case("faults")
def a_report_passes_connections_that_a_firewall_has_forgotten():
    agent = AGENTS[0]
    agent.register("reported", Check={"TTL": "1h"})
    wake(start_blocking_queries(agent))  # they leave idle connections to every member
    with forgotten_connections(agent):
        agent.ok("PUT", "/v1/agent/check/pass/service:reported")
        assert passing("reported") == names(agent)
    agent.ok("PUT", "/v1/agent/service/deregister/reported")


@case("faults")
def renewals_leave_a_follower_that_is_cut_off():
    agent, follower = AGENTS[0], followers()[0]
    session = agent.ok("PUT", "/v1/session/create", {"TTL": "30s"})["ID"]
    with partition(follower, *set(members) - {follower}):
        renewals = [agent.send("PUT", "/v1/session/renew/" + session) for _ in range(6)]
        assert [response_of(renewal)[0] for renewal in renewals] == [200] * 6
    wait_for_members()


@case("faults")
def a_report_that_a_member_has_delayed_does_not_overwrite_a_newer_one():
    agent, count, notes = AGENTS[0], 24, itertools.count()
    for number in range(count):
        agent.register("late", ID=f"late{number}", Check={"TTL": "1h"})

    def report(number, verb="pass"):
        agent.ok("PUT", f"/v1/agent/check/{verb}/service:late{number}?note={next(notes)}")

    for follower in followers() * 3:
        with contextlib.ExitStack() as fault:
            with repeating(report, count):
                time.sleep(1)
                fault.enter_context(partition(follower, *set(members) - {follower}))
            with ThreadPoolExecutor(count) as pool:
                list(pool.map(lambda number: report(number, "fail"), range(count)))
        for _ in range(25):
            assert {check["Status"] for check in get("/v1/health/checks/late")} == {"critical"}
            time.sleep(0.2)
        wait_for_members()


@case("faults")
def agents_do_not_use_a_member_that_is_rejoining():
    member = members[2]
    headers = {"X-Synod-Agent": f"{'0' * 36} probe 10.77.0.1", "X-Synod-Machine": "probe"}
    member.stop()
    shutil.rmtree(member.data)
    member.run()

    def is_ready_for_agents():
        with contextlib.suppress(OSError):
            return member.admin.request("GET", "/readyz?read", headers=headers)[0] == 200
        return False

    wait_until(is_ready_for_agents, "the member serves agents", pause_s=0.01)
    assert b"catching up" not in member.admin.request("GET", "/readyz")[2]


# ---- a CPU quota ----

def set_quota(microseconds):
    """Limit each member to so much CPU time in each 100 ms."""
    for member in members:
        group = pathlib.Path(f"{os.environ['CONTROL_GROUP']}-{member.name}")
        (group / "cgroup.procs").write_text(str(member.process.pid))
        (group / ("cpu.max" if (group / "cpu.max").exists() else "cpu.cfs_quota_us")).write_text(str(microseconds))


@case("quota")
def members_that_are_short_of_cpu_time_expire_no_host():
    agents = serve("fleet", AGENTS + [HostAgent() for _ in range(7)])
    context, waits = web.tls_context(None), []

    def shake_hands(number):
        started = time.monotonic()
        with contextlib.suppress(OSError), socket.create_connection((members[number % 3].address, 7480), 20) as link:
            context.wrap_socket(link, server_hostname=members[number % 3].address).close()
        waits.append(time.monotonic() - started)

    with no_silence("fleet"):
        set_quota(2000)
        with repeating(shake_hands, 200):
            time.sleep(10)
            for agent in agents[:5]:  # their heartbeats must now wait behind those handshakes
                agent.kill()
                agent.start(until="/livez")
            time.sleep(25)
        set_quota(100_000)
    print(f"{len(waits)} handshakes, the slowest in {max(waits):.1f} s")
    agents[-1].crash()
    wait_for("fleet", *agents[:-1])


with stack:
    start_members()
    AGENTS = [HostAgent() for _ in range(3)]
    if PHASE != "crashes":
        serve("base", AGENTS)
    run()
