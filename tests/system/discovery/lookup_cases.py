"""Run lookup_cases.json for lookup_cases.sh.

Instance N of case C has the id N, after its prefix, and the address 127.0.C.N.
"""
import collections
import contextlib
import json
import pathlib
import re
import subprocess
import urllib.parse
from typing import Any, Callable, Dict, Iterator, NamedTuple, Optional

import driver
import web
import wire
from driver import DIRECTORY, DNS, HTTP, ZOOKEEPER
from record_cases import UNUSABLE, USABLE
from waiting import wait_until

ADMIN = web.Client(HTTP["a"], "admin")
DNS_PORT = DNS["a"].split(":")[1]
FILE = json.loads(pathlib.Path(__file__).with_suffix(".json").read_text())
CASES = [case for case in FILE["cases"] if not case.get("transient")]


class Lookup(NamedTuple):
    service: str
    tag: str
    zone: str
    expected: Dict[str, str]  # by interface; "returns" is for all others

    def query(self) -> str:
        parameters = {"tag": self.tag, "zone": self.zone}
        return urllib.parse.urlencode({name: value for name, value in parameters.items() if value})

    def check(self, interface: str, got: Optional[str]) -> None:
        assert got in (None, self.expected.get(interface, self.expected["returns"])), (interface, self, got)


def store(suspects: bool, lease: int = 0) -> bool:
    """Write the suspects, or the other instances.  Return false if the lease has ended."""
    for index, case in enumerate(CASES):
        for number, instance in enumerate(case["instances"], 1):
            name = instance.removeprefix("suspect ")
            record = {"address": f"127.0.{index}.{number}", **FILE["records"][name]}
            path = f"services/{case['name']}/{case.get('id_prefix', '')}{number}"
            if name == instance and not suspects:
                ADMIN.ok("PUT", f"/v1/tree/{path}", record)
            elif name != instance and suspects and ADMIN.status("PUT", f"/v1/{path}?lease={lease}", record) != 200:
                return False
    return True


def set_up() -> None:
    for case in CASES:
        subprocess.run(["synod", "-q", "service", "brake", case["name"], str(case.get("brake", "default"))], check=True)
    store(suspects=False)
    wait_until(lambda: store(suspects=True, lease=ADMIN.ok("POST", "/v1/leases?ttl=3")["id"]))
    for case in CASES:
        expected = [instance.startswith("suspect ") for instance in case["instances"]].count(True)
        path = f"/v1/services/{case['name']}?all"
        wait_until(lambda: sum(row["suspect"] for row in ADMIN.ok("GET", path)["instances"]) == expected, path)


def lookups() -> Iterator[Lookup]:
    for case in CASES:
        for lookup in case["lookups"]:
            tag, zone = lookup.get("tag", ""), lookup.get("zone", "")
            yield Lookup(case["name"], tag, zone, lookup)
            if "capitals" in lookup:
                yield Lookup(case["name"].upper(), tag, zone, {"returns": lookup["capitals"], "resolver": ""})


def ids_in(response: Any) -> str:
    return "".join(sorted(set(re.findall(r"\b127\.0\.\d+\.(\d)", str(response)))))


@contextlib.contextmanager
def stream(target: str) -> Iterator[Iterator[Any]]:
    with contextlib.closing(ADMIN.keep_alive()) as connection:
        connection.request("GET", "/v1/resolve/" + target)
        yield (json.loads(line[6:]) for line in connection.getresponse() if line.startswith(b"data: "))


def ask_stream(lookup: Lookup) -> str:
    with stream(f"{lookup.service}?{lookup.query()}") as events:
        return ids_in(next(events)["instances"])


def ask_consul(lookup: Lookup) -> Optional[str]:
    """Like DNS, this API has no zones."""
    if lookup.zone:
        return None
    entries = ADMIN.ok("GET", f"/v1/health/service/{lookup.service}?passing&{lookup.query()}")
    return ids_in([entry["Service"]["Address"] for entry in entries])


def ask_dns(lookup: Lookup) -> Optional[str]:
    if lookup.zone:
        return None
    name = f"{lookup.tag}.{lookup.service}.service.synod".lstrip(".")
    response = subprocess.check_output(["drill", "-t", "-p", DNS_PORT, name, "@127.0.0.1"], text=True)
    assert re.search("rcode: (NOERROR|NXDOMAIN)", response), response
    return ids_in(response.split(";; ANSWER SECTION:")[1].split(";;")[0])


def ask_command(lookup: Lookup) -> str:
    options = ["--tag", lookup.tag] * bool(lookup.tag) + ["--zone", lookup.zone] * bool(lookup.zone)
    result = subprocess.run(["synod", "resolve", "--timeout", "120", lookup.service, *options],
                            capture_output=True, text=True)
    assert result.returncode in (0, 3), result
    return ids_in(result.stdout)


@driver.case
def check_interfaces() -> None:
    all_lookups = list(lookups())
    interfaces: Dict[str, Callable[[Lookup], Optional[str]]] = {
        "rest": lambda lookup: ids_in(ADMIN.ok("GET", f"/v1/services/{lookup.service}?{lookup.query()}")),
        "prometheus": lambda lookup: ids_in(ADMIN.ok("GET", f"/v1/sd/{lookup.service}?{lookup.query()}")),
        "stream": ask_stream, "consul": ask_consul, "dns": ask_dns, "resolver": ask_command,
    }
    for lookup in all_lookups:
        for interface, ask in interfaces.items():
            lookup.check(interface, ask(lookup))


def lookup_fields(service: str) -> dict[str, str]:
    """Return the field `lookup` by ID, after checking that all views of it agree."""
    inventory = ADMIN.ok("GET", f"/v1/inventory/{service}")
    fields = {row["id"]: row["lookup"] for row in inventory["records"]}
    shown = json.loads(driver.synod("service", "show", service, "--json"))
    assert {row["id"]: row["lookup"] for row in shown["instances"] + shown["malformed"]} == fields, shown
    table = [line.split() for line in driver.synod("service", "show", service).splitlines()[1:len(fields) + 1]]
    assert {row[0]: row[3] for row in table} == fields, table
    counts = inventory["service"]["lookup_counts"]
    assert +collections.Counter(counts) == collections.Counter(fields.values()), counts
    summary, = (row for row in json.loads(driver.synod("services", "--json")) if row["service"] == service)
    assert summary["lookup_counts"] == counts, summary
    return fields


@driver.case
def check_the_field_lookup() -> None:
    """check_interfaces() compares the same expectations with real lookups."""
    for case in CASES:
        fields = lookup_fields(case["name"])
        assert "lookup" not in case or [fields[key] for key in sorted(fields)] == case["lookup"].split(), fields
        returned = "".join(sorted(key[-1] for key, value in fields.items() if value.startswith("returned")))
        assert returned == ids_in(ADMIN.ok("GET", f"/v1/services/{case['name']}")), (case, fields)


@driver.case
def check_the_field_lookup_during_drains() -> None:
    def expect(value: str) -> None:
        wait_until(lambda: [row["lookup"] for row in ADMIN.ok("GET", "/v1/inventory/own")["records"]] == [value], value)
        assert lookup_fields("own") == {"one": value}
        assert driver.synod("services").split("\nown ")[1].split("\n")[0].split()[-1] == str(int(value == "returned"))
        lookup = Lookup("own", "", "", {"returns": "1" * (value == "returned")})
        lookup.check("rest", ids_in(ADMIN.ok("GET", "/v1/services/own")))
        lookup.check("dns", ask_dns(lookup))
        lookup.check("resolver", ask_command(lookup))

    with subprocess.Popen(["synod", "-q", "register", "own", "--id", "one", "--address", "127.0.254.1", "--port", "80",
                           "--drain", "600"]) as program:
        try:
            expect("returned")
            for value, group, *subject in (("draining", "service", "own", "one"),
                                           ("host_drained", "host", "127.0.254.1")):
                driver.synod(group, "drain", *subject)
                expect(value)
                driver.synod(group, "undrain", *subject)
                expect("returned")
            program.terminate()
            expect("draining")
        finally:
            program.terminate()


@driver.case
def check_that_a_hidden_record_is_not_malformed() -> None:
    reader = f"--credentials={driver.PKI}/reader/credentials"
    ADMIN.ok("PUT", "/v1/services/veiled/one", {"address": "127.0.253.1", "port": 80})
    driver.synod("acl", "set", "/services/veiled/one", "ip:192.0.2.1:r")
    shown = json.loads(driver.synod(reader, "service", "show", "veiled", "--json"))
    assert not shown["malformed"] and [row["lookup"] for row in shown["hidden"]] == ["hidden"], shown
    assert re.search(r"\none +- +unknown +hidden ", driver.synod(reader, "service", "show", "veiled"))
    summary, = (row for row in json.loads(driver.synod(reader, "services", "--json")) if row["service"] == "veiled")
    assert (summary["malformed"], summary["lookup_counts"]["hidden"]) == (0, 1), summary


@driver.case
def check_suspects_at_the_zookeeper_port() -> None:
    with wire.Client(ZOOKEEPER["a"], tls=web.tls_context("admin")) as client:
        for case in CASES:
            returned = ids_in(ADMIN.ok("GET", f"/v1/services/{case['name']}"))
            for number, instance in enumerate(case["instances"], 1):
                if instance.startswith("suspect "):
                    data, _ = client.ok(wire.get_data(f"/services/{case['name']}/{case.get('id_prefix', '')}{number}"))
                    assert json.loads(data).get("enabled", True) == (str(number) in returned), (case, number)


@driver.case
def check_cpp() -> None:
    all_lookups = list(lookups())
    arguments = [word for lookup in all_lookups for word in (lookup.service, lookup.tag, lookup.zone)]
    lines = subprocess.check_output([DIRECTORY / "c++", *arguments], text=True).splitlines()
    assert len(lines) == len(all_lookups), lines
    for lookup, line in zip(all_lookups, lines):
        lookup.check("resolver", line)


@driver.case
def check_malformed_records() -> None:
    for name, text in {**USABLE, **UNUSABLE}.items():
        ADMIN.ok("PUT", f"/v1/tree/services/records/{urllib.parse.quote(name)}?parents", text)
    command = json.loads(subprocess.check_output(["synod", "resolve", "records", "--json"]))
    for ids in ([row["id"] for row in command],
                [row["id"] for row in ADMIN.ok("GET", "/v1/services/records")["instances"]],
                [row["Service"]["ID"] for row in ADMIN.ok("GET", "/v1/health/service/records?passing")]):
        assert not set(ids) ^ set(USABLE), set(ids) ^ set(USABLE)


@driver.case
def check_stream_follows_the_name() -> None:
    """The name means a service in another letter case, until one with that exact name appears."""
    with stream("Later") as events:
        for number, service in enumerate(("later", "Later"), 1):
            ADMIN.ok("PUT", f"/v1/services/{service}/one", {"address": f"127.0.255.{number}", "port": 80})
            event = next(event for event in events if ids_in(event))
            assert ids_in(event) == str(number), event


set_up()
driver.run()
