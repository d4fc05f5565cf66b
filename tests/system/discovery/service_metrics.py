"""The cases of service_metrics.sh."""
import contextlib
import json
import re
import shutil
import subprocess
import urllib.parse
from typing import Any

import synod as library
import web
import wire
from driver import HTTP, ZOOKEEPER, Api, case, run, synod
from waiting import wait_until

API = Api("a")
ENDPOINT = {"address": "192.0.2.1", "port": 80}
SAMPLE = re.compile(r'synod_service_(\w+)\{service="((?:[^"\\]|\\.)*)"(?:,lookup="(\w+)")?\} (\d+)')
HEALTHY = {"down": 0, "usable_instances": 1, "returned": 1}
LOST, STOPPED = {"down": 1, "usable_instances": 0}, {"down": 0, "usable_instances": 0}


def scrape(member: str = "a", user: str = "prometheus") -> str:
    def attempt() -> Any:
        result = web.Client(HTTP[member], user).request("GET", "/metrics/services")
        return result[0] != 503 and result

    status, headers, body = wait_until(attempt, "the scrape is served")
    assert status == 200 and headers["Content-Type"].startswith("application/openmetrics-text"), (status, body)
    assert body.endswith(b"\n# EOF\n"), body
    return str(body.decode())


def series(service: str, member: str = "a") -> dict[str, int]:
    """Return the samples of a service, by their `lookup` label or else their family."""
    return {lookup or family: int(value) for family, name, lookup, value in SAMPLE.findall(scrape(member))
            if name == service}


def reaches(service: str, expected: dict[str, int], member: str = "a") -> None:
    wait_until(lambda: series(service, member) == expected, f"{service} has {expected}", pause_s=0.2)


def add(service: str, name: str, *options: str) -> None:
    synod("service", "add", service, "--id", name, "--address", "192.0.2.1", "--port", "80", *options)


def put(path: str, **fields: Any) -> None:
    assert API.ask("PUT", f"tree/services/{path}?parents", ENDPOINT | fields)[0] in (200, 201)


def findings() -> dict[str, bool]:
    """Return the services that `synod doctor` says are down, and whether that is a failure."""
    return {each["subject"]: not each["fine"] for each in json.loads(synod("doctor", "--json", code=None))["findings"]
            if each["check"] == "service"}


@case
def instances_are_counted_as_lookups_see_them() -> None:
    for state in ("passing", "warning", "starting", "critical"):
        put("mixed/" + state, state=state)
    put("mixed/malformed", port="none")
    add("mixed", "drained")
    synod("service", "drain", "mixed", "drained")
    assert series("mixed") == {"down": 0, "usable_instances": len(API.get("services/mixed")["instances"]),
                               "returned": 2, "starting": 1, "critical": 1, "malformed": 1, "draining": 1}


@case
def a_drain_of_all_instances_is_reported_until_they_are_deregistered() -> None:
    add("drained", "1")
    synod("service", "drain", "drained", "1")
    assert series("drained") == LOST | {"draining": 1}
    assert findings() == {}
    put("drained/2", state="starting")
    assert findings() == {"drained": False}
    for name in "12":
        synod("service", "remove", "drained", name)
    assert series("drained") == STOPPED


@case
def only_a_program_that_fails_loses_its_service() -> None:
    command = ("run", "--address", "192.0.2.1", "--port", "80", "--service")
    synod(*command, "crashed", "--", "false", code=1)
    assert series("crashed") == LOST
    synod(*command, "restarted", "--", "false", code=1)
    synod(*command, "restarted", "--", "true")
    assert series("restarted") == STOPPED
    with contextlib.suppress(ZeroDivisionError), library.Client() as client:
        client.register("raised", "192.0.2.1", 80)
        assert series("raised") == HEALTHY
        raise ZeroDivisionError
    reaches("raised", LOST)
    with library.Client() as client:
        client.register("closed", "192.0.2.1", 80)
    assert series("closed") == STOPPED


@case
def expired_instances_lose_their_service() -> None:
    record = json.dumps(ENDPOINT | {"serviceType": "DYNAMIC", "registrationTimeUTC": 1}).encode()
    client = wire.Client(ZOOKEEPER["a"], 4000, tls=web.tls_context("admin"))
    client.pipeline([wire.create("/services/curator", mode=wire.CONTAINER),
                     wire.create("/services/curator/1", record, wire.EPHEMERAL)])
    client.disconnect()

    def register_with_lease() -> bool:
        lease = json.loads(API.ask("POST", "leases?ttl=3")[1])["id"]
        return all(API.ask("PUT", f"services/{path}?lease={lease}", ENDPOINT | {"port": port})[0] == 200
                   for port, path in enumerate(("kept/1", "kept/2", "kept/3", "leased/1"), 1000))

    wait_until(register_with_lease)
    reaches("curator", LOST)
    reaches("leased", LOST)
    reaches("kept", {"down": 1, "usable_instances": 3, "returned_silent": 3})


@case
def automatic_deregistration_loses_a_service() -> None:
    add("refused", "1", "--check", "external", "--deregister-after", "1s")
    add("dormant", "1", "--check", "ttl:1s", "--initial-status", "passing", "--deregister-after", "1s")
    reaches("refused", LOST)
    reaches("dormant", LOST)


@case
def automatic_deregistration_passes_a_full_quota() -> None:
    add("full", "1", "--check", "external", "--initial-status", "passing", "--deregister-after", "1s")
    synod("quota", "set", "/services/full", "--bytes", "1")
    synod("service", "report", "full", "1", "critical")
    reaches("full", LOST)


@case
def removal_of_a_long_failed_instance_is_orderly() -> None:
    check = {"id": "old", "kind": "external", "status": "critical", "since_ms": 1}
    put("abandoned/1", state="critical", checks=[check])
    reaches("abandoned", LOST | {"critical": 1})
    synod("service", "remove", "abandoned", "1")
    reaches("abandoned", STOPPED)


@case
def consuls_deregistration_is_orderly_even_if_a_check_has_just_failed() -> None:
    API.put("agent/service/register", {"Name": "portless", "Check": {"TTL": "1h", "Status": "passing"}})
    assert series("portless") == STOPPED | {"unresolvable": 1}
    API.put("agent/check/fail/service:portless")
    assert series("portless") == LOST | {"critical": 1}
    API.put("agent/service/deregister/portless")
    assert series("portless") == STOPPED


@case
def commands_tell_a_lost_service_from_a_stopped_one() -> None:
    def in_terminal(command: str) -> str:
        return subprocess.check_output(["script", "-qec", f'"$SYNOD_BIN"/{command}', "/dev/null"],
                                       stdin=subprocess.DEVNULL, text=True)

    synod("run", "--address", "192.0.2.1", "--port", "80", "--service", "finished", "--", "true")
    listed = {each["service"]: each["lost"] for each in json.loads(synod("services", "--json"))}
    table = in_terminal("synod services")
    for service, is_lost in (("crashed", True), ("dormant", True), ("finished", False)):
        warning = f"{service}: the service is lost"
        assert listed[service] == json.loads(synod("service", "show", service, "--json"))["lost"] == is_lost
        assert (f"\n{service} " in table) == (warning in table) == is_lost, table
        assert (warning in in_terminal(f"synod service show {service}")) == is_lost
    add("raised", "1")
    assert not json.loads(synod("service", "show", "raised", "--json"))["lost"]
    synod("service", "remove", "raised", "1")
    synod("run", "--address", "192.0.2.1", "--port", "80", "--service", "raised", "--", "false", code=1)


@case
def other_data_below_services_does_not_fail_doctor() -> None:
    synod("put", "-p", "/services/settings/leader", "")
    assert findings()["settings"] is False
    synod("delete", "-r", "/services/settings")


@case
def doctor_fails_until_an_operator_removes_the_service() -> None:
    down = ("crashed", "raised", "curator", "leased", "kept", "refused", "full", "dormant")
    assert findings() == dict.fromkeys(down, True)
    for service in ("curator", "dormant"):
        synod("service", "remove", service)
        assert series(service) == {}
    assert findings().keys() == set(down) - {"curator", "dormant"}


@case
def a_scrape_has_only_what_its_user_may_read() -> None:
    assert web.Client(HTTP["a"], "nobody").request("GET", "/metrics/services")[0] == 403
    for path in ("by-rule/1", "by-acl/1", "partly/by-rule", "partly/by-acl", "partly/visible"):
        put(path)
    before = int(re.findall(r"^synod_services (\d+)", scrape(), re.MULTILINE)[0])
    for parent in ("/services", "/services/partly"):
        synod("access", "grant", "prometheus", "none", parent + "/by-rule")
        synod("acl", "set", parent + "/by-acl", "ip:192.0.2.1:r")
    assert "by-" not in scrape() and f"\nsynod_services {before - 2}\n" in scrape()
    assert series("partly") == HEALTHY
    synod("access", "grant", "prometheus", "none", "/services/raised/hidden")
    assert series("raised") == STOPPED


@case
def a_lost_service_hides_none_whose_name_differs_in_case() -> None:
    add("Refused", "1")
    assert API.get("services/refused")["service"] == "Refused"


@case
def names_are_escaped() -> None:
    put(urllib.parse.quote('a"} 1 \\é') + "/1")
    assert series('a\\"} 1 \\\\é') == LOST | {"malformed": 1}
    if shutil.which("promtool"):
        subprocess.run(["promtool", "check", "metrics"], input=scrape().encode(), check=True)


@case("no-quorum")
def a_member_without_a_quorum_fails_the_scrape() -> None:
    client = web.Client(HTTP["c"], "prometheus")
    wait_until(lambda: b"\nsynod_has_leader 0\n" in client.request("GET", "/metrics")[2], "c has no leader")
    assert client.request("GET", "/metrics/services")[0] == 503


@case("restarted")
def a_loss_outlasts_restarts_and_ends_with_a_healthy_instance() -> None:
    assert series("crashed", "a") == series("crashed", "c") == LOST
    add("crashed", "1")
    assert series("crashed", "c") == HEALTHY


@case("restarted")
def prepare_for_a_full_disk() -> None:
    add("no-space", "1", "--check", "external", "--initial-status", "passing", "--deregister-after", "1s")
    put("no-space/filler", state="critical")


@case("full-disk")
def automatic_deregistration_needs_no_space() -> None:
    def rewrite(size: int) -> bool:
        record = ENDPOINT | {"state": "critical", "filler": "x" * size}
        return bool(API.ask("PUT", "tree/services/no-space/filler", record)[0] == 200)

    wait_until(lambda: API.ask("PUT", "tree/new", {})[0] == 507, "the disk counts as full")
    for size in 3900, 0:  # use up the reserve for repeatable writes
        assert not all(rewrite(size) for _ in range(1000))
    synod("service", "report", "no-space", "1", "critical")
    wait_until(lambda: synod("ls", "/services/no-space").split() == ["filler"], "the instance is deregistered")


run(in_order=True)
