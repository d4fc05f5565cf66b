"""Register wildcard addresses, and look them up.  Run by wildcard.sh."""
import json
import os
import subprocess

import synod
from driver import DNS, HTTP, PHASE as PART, case, run
from hosts import ENSEMBLE_HOST, Host, run_ip
from web import Client, wait_until

CLI = os.environ["SYNOD_BIN"] + "/synod"
SPELLINGS = ["0.0.0.0", "0", "0x0", "00.0.0", "0.0.0.0.", "::", "::0", "0:0:0:0:0:0:0:0", "::%lo", "::ffff:0.0.0.0"]
os.environ.pop("LD_PRELOAD", None)  # only this interpreter needs the sanitizer's runtime


def dns(name: str) -> list[str]:
    host, port = DNS["a"].split(":")
    text = subprocess.check_output(["drill", "-t", "-p", port, name + ".synod", "@" + host], text=True)
    return [line.split()[-1] for line in text.split(";; ANSWER SECTION:")[1].split(";;")[0].strip().splitlines()]


def check_registrations(client: synod.Client, web: Client, own: str) -> None:
    registrations = [client.register(PART, address, port) for port, address in enumerate(SPELLINGS + ["[::]"], 5)]
    client.add_instance(PART, None, "0.0.0.0", 1)
    web.ok("PUT", f"/v1/services/{PART}/{own}-2", {"address": "0.0.0.0", "port": 2})
    subprocess.run([CLI, "service", "add", PART, "--address", "::", "--port", "3"], check=True)
    expected = {(f"{own}-{port}", own) for port in range(1, 5 + len(registrations))}
    with subprocess.Popen([CLI, "register", PART, "--address", "0.0.0.0", "--port", "4"]) as process:
        try:
            wait_until(lambda: len(web.ok("GET", f"/v1/services/{PART}")["instances"]) == len(expected))
            found = {(row["id"], row["address"]) for row in web.ok("GET", f"/v1/services/{PART}")["instances"]}
        finally:
            process.terminate()
    assert found == expected, found
    assert registrations[0].id == own + "-5"
    assert dns(PART + ".service") == [own]


@case("remote")
def another_host_registers(web: Client) -> None:
    with Host(11) as host, host.entered(), synod.Client() as client:
        check_registrations(client, web, host.address)


@case("remote")
def the_command_follows_a_lost_address(web: Client) -> None:
    def states() -> dict[int, str]:
        return {row["port"]: row["state"] for row in web.ok("GET", "/v1/services/moved?all")["instances"]}

    with Host(12) as host:
        programs = [host.start(CLI, "register", "moved", "--port", str(port), "--session-timeout", "600", *options,
                               stderr=subprocess.PIPE, text=True)
                    for port, options in enumerate(([], ["--address", "0.0.0.0"], ["--address", host.address]), 1)]
        wait_until(lambda: web.status("GET", "/v1/services/moved") == 200 and len(states()) == 3)
        for old, new, state in (12, 13, "critical"), (13, 12, "passing"):
            with host.entered():
                run_ip(f"address delete 10.77.0.{old}/24 dev eth0", f"address add 10.77.0.{new}/24 dev eth0")
            wait_until(lambda: states() == {1: state, 2: state, 3: "passing"})
        assert any(f"no longer has the address {host.address}" in line for line in programs[0].stderr)


@case("local")
def the_members_host_registers(web: Client) -> None:
    with synod.Client() as client:
        client.put("/ready", b"", timeout=120)
        check_registrations(client, web, ENSEMBLE_HOST)


@case("remote")
def store_records(web: Client) -> None:
    """Write what earlier libraries, Curator and earlier members write."""
    records = {f"old/{i}": {"address": address, "port": 80} for i, address in enumerate(SPELLINGS)}
    records["old/curator"] = {"address": "0.0.0.0", "sslPort": 443, "serviceType": "DYNAMIC", "registrationTimeUTC": 1}
    records["old/consul"] = {"address": "0.0.0.0", "port": 80, "consul": {"node": "n"}}
    records["old/good"] = {"address": "10.77.0.5", "port": 80, "consul": {"node": "n", "node_address": "0.0.0.0"}}
    records["@nodes/n"] = {"address": "0.0.0.0", "consul": {"node": "n", "format": 2}}
    for name, record in records.items():
        web.ok("PUT", f"/v1/tree/services/{name}?parents", record)


@case("remote", "local")
def check_stored_records(web: Client) -> None:
    rows = web.ok("GET", "/v1/health/service/old?consistent")
    assert len(rows) == 1 and "0.0.0.0" not in json.dumps(rows), rows
    assert [row["id"] for row in web.ok("GET", "/v1/services/old?all")["instances"]] == ["good"]
    assert [row["id"] for row in json.loads(subprocess.check_output([CLI, "resolve", "old", "--json"]))] == ["good"]
    assert "a wildcard" in json.dumps(web.ok("GET", "/v1/inventory/old"))
    assert dns("old.service") == ["10.77.0.5"]
    assert dns("n.node") == dns("consul.old.instance") == []


@case("local")
def check_refusals(web: Client) -> None:
    for path, body in (("agent/service", {"Name": "refused", "Address": "::0"}),
                       ("catalog", {"Node": "refused", "Address": "0.0.0.0"})):
        assert web.request("PUT", f"/v1/{path}/register", body)[0] >= 400, body


run(lambda function: function(Client(HTTP["a"], "admin")), in_order=True)
