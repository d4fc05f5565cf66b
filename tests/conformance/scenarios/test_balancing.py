"""Resolvers return the usable instances, and spread requests over those that work."""

import collections
import contextlib
import json
import random
import socket
import ssl
from pathlib import Path

import pytest

import synod
from backends import Backend, issue_certificate
from cluster import Cluster
from harness import STEADY
from hosts import ENSEMBLE_HOST
from program import Program, until
from protocol import Failure, Remote, fails
from record_cases import UNUSABLE, USABLE

ENSEMBLE = {"settings": STEADY}
CASES = json.loads(Path("tests/system/discovery/lookup_cases.json").read_text())
REQUESTS, FAILURES_MAX = 90, 12  # without avoidance, a third of the requests fails


def add_instance(ensemble: Cluster, service: str, name: str, port: int, **fields: object) -> None:
    record = json.dumps({"address": ENSEMBLE_HOST, "port": port, **fields})
    ensemble.admin.put(f"/services/{service}/{name}", record, parents=True)


def serve(program: Program, ensemble: Cluster, service: str, backend: Backend) -> Backend:
    add_instance(ensemble, service, backend.name, backend.server_port)
    return program.cleanup.enter_context(backend)


def try_fetch(resolver: Remote, url: str, **options: object) -> str:
    """Return the name of the backend that has responded, or ""."""
    with contextlib.suppress(Failure):
        return resolver.fetch(url=url, **options)["body"].split()[0]
    return ""


def store_cases(ensemble: Cluster) -> list[dict]:
    """A lease that is never renewed turns its instances into suspects."""
    cases, records = [case for case in CASES["cases"] if not case.get("transient")], {}
    for case in cases:
        ensemble.admin.set_brake(case["name"], case.get("brake"))
        for number, instance in enumerate(case["instances"], 1):
            fields = CASES["records"][instance.removeprefix("suspect ")]
            path = f"/services/{case['name']}/{case.get('id_prefix', '')}{number}"
            records[path] = instance, json.dumps({"address": "127.0.0.1", **fields})
    suspects = [path for path, (instance, _) in records.items() if instance.startswith("suspect ")]
    ensemble.admin.transact([("put", path, data) for path, (_, data) in records.items() if path not in suspects])
    lease = ensemble.admin.lease(3)
    ensemble.admin.transact([("put", path, records[path][1], {"lease": lease}) for path in suspects])
    lease.let_go()
    until(lambda: not any(ensemble.admin.stat(path).stat.owner for path in suspects), "the lease expires")
    return cases


def test_lookup_cases(program: Program, ensemble: Cluster) -> None:
    client = program.connect()
    for case in program.together(lambda: store_cases(ensemble)):
        for lookup in case["lookups"]:
            resolver = client.resolve(service=case["name"], tag=lookup.get("tag", ""), zone=lookup.get("zone", ""))
            ids = [case.get("id_prefix", "") + number for number in lookup["returns"]]
            assert resolver.state()["instances"] == ids, (case["name"], lookup)
            if ids:
                assert resolver.pick()["instance"] in ids, (case["name"], lookup)
            if "capitals" in lookup:
                client.resolve(service=case["name"].upper()).has(instances=[])
            resolver.close()


def test_libraries_agree_on_malformed_records(program: Program, ensemble: Cluster) -> None:
    for name, text in {**USABLE, **UNUSABLE}.items():
        ensemble.admin.put(f"/services/{program.name}/{name}", text, parents=True)
    instances = program.connect().resolve(service=program.name).state()["instances"]
    assert not set(instances) ^ set(USABLE), set(instances) ^ set(USABLE)


def test_picks_follow_the_weights(program: Program, ensemble: Cluster) -> None:
    for name, weight in ("light", 10), ("heavy", 90):
        add_instance(ensemble, program.name, name, 80, weight=weight)
    resolver = program.connect().resolve(service=program.name)
    picks = collections.Counter(resolver.pick()["instance"] for _ in range(400))
    assert 5 <= picks["light"] <= 100, picks  # the mean is 40, and the standard deviation at most 6


def test_a_resolver_outlasts_a_missing_permission(program: Program, ensemble: Cluster) -> None:
    resolver = program.connect(credentials=program.add_user()).resolve(service=program.name)
    program.revoke()
    add_instance(ensemble, program.name, "one", 80)
    resolver.until(active=False, ended=False, problem=synod.Denied.code, instances=[])
    program.grant()
    resolver.until(active=True, problem=0, instances=["one"])


@pytest.mark.parametrize("fault", ["hangs", "closes"])
def test_a_failing_instance_is_avoided_until_it_recovers(program: Program, ensemble: Cluster, fault: str) -> None:
    backends = [serve(program, ensemble, program.name, Backend(name)) for name in ("a", "b", "faulty")]
    resolver, url = program.connect().resolve(service=program.name), f"http://{program.name}/path"
    response = resolver.fetch(url=url)
    assert response["status"] == 200 and response["body"].split()[1:] == [program.name, "/path"]
    faulty, served = backends[-1], collections.Counter()
    faulty.fault, faulty.requests = fault, 0
    while served["a"] + served["b"] < REQUESTS:
        served[try_fetch(resolver, url, timeout=0.5)] += 1
        assert faulty.requests <= FAILURES_MAX and served[""] <= REQUESTS, served
    assert served["a"] and served["b"]
    faulty.fault = ""
    until(lambda: any(try_fetch(resolver, url) == "faulty" for _ in range(2)), "the instance gets requests again")


def test_an_instance_that_refuses_connections_is_avoided(program: Program, ensemble: Cluster) -> None:
    closed = program.cleanup.enter_context(socket.socket())
    closed.bind((ENSEMBLE_HOST, 0))
    add_instance(ensemble, program.name, "closed", closed.getsockname()[1])
    serve(program, ensemble, program.name, Backend("a"))
    resolver = program.connect().resolve(service=program.name)
    served = [try_fetch(resolver, f"http://{program.name}/") for _ in range(REQUESTS)]
    assert served.count("") <= FAILURES_MAX


def test_requests_stay_in_the_zone_while_it_has_a_working_instance(program: Program, ensemble: Cluster) -> None:
    service, url = program.name, f"http://{program.name}/"
    east, west = (program.cleanup.enter_context(Backend(zone)) for zone in ("east", "west"))
    add_instance(ensemble, service, "west", west.server_port, zone="west")
    resolver = program.connect().resolve(service=service, prefer_zone="east")

    def served() -> set[str]:
        return {try_fetch(resolver, url) for _ in range(20)}

    assert served() == {"west"}
    add_instance(ensemble, service, "east", east.server_port, zone="east")
    resolver.until(instances=["east", "west"])
    assert served() == {"east"} and {resolver.pick()["instance"] for _ in range(20)} == {"east"}

    add_instance(ensemble, service, "east", east.server_port, zone="east", state="draining")
    resolver.until(instances=["west"])
    assert served() == {"west"}
    add_instance(ensemble, service, "east", east.server_port, zone="east")
    resolver.until(instances=["east", "west"])
    assert served() == {"east"}

    east.fault, east.requests = "closes", 0  # it stays registered, as after a crash
    assert [try_fetch(resolver, url) for _ in range(REQUESTS)].count("") <= FAILURES_MAX
    east.fault = ""
    until(lambda: served() == {"east"}, "the requests return to the zone")


def resolve_zones(program: Program, ensemble: Cluster, near: list[str]) -> Remote:
    """Serve these instances in the preferred zone, and "far" in another."""
    for name in *near, "far":
        backend = program.cleanup.enter_context(Backend(name))
        add_instance(ensemble, program.name, name, backend.server_port, zone="west" if name == "far" else "east")
    return program.connect().resolve(service=program.name, prefer_zone="east")


def test_rare_errors_empty_no_zone(program: Program, ensemble: Cluster) -> None:
    resolver, url = resolve_zones(program, ensemble, ["a", "b"]), f"http://{program.name}/"
    served = collections.Counter(try_fetch(resolver, url + "?closes=a,b" * (number % 100 < 1)) for number in range(220))
    assert served[""] == 3 and served["far"] == 0 and min(served["a"], served["b"]) > 40, served


def test_an_instance_that_fails_half_of_its_calls_gets_few(program: Program, ensemble: Cluster) -> None:
    resolver, url, dice = resolve_zones(program, ensemble, ["a", "b"]), f"http://{program.name}/", random.Random(1)
    served = collections.Counter(try_fetch(resolver, url + dice.choice(["", "?closes=a"])) for _ in range(200))
    assert served[""] <= 20 and served["far"] == 0, served  # without avoidance, 50 fail


def test_a_dead_zone_fails_no_request_with_more_attempts_than_it_has_instances(program: Program,
                                                                               ensemble: Cluster) -> None:
    near = [f"i{number}" for number in range(10)]
    resolver, url = resolve_zones(program, ensemble, near), f"http://{program.name}/?closes={','.join(near)}"
    for _ in range(25):
        assert any(try_fetch(resolver, url) for _ in range(len(near) + 1))


def test_a_shared_catalog_has_only_services_and_their_usable_instances(program: Program) -> None:
    client = program.connect()
    names = client.services()["names"]
    assert names == sorted(names) and "billing" in names and "@nodes" not in names
    client.resolve(service="billing").until(instances=["billing-1-afca6a26ecac", "curator"])
    client.resolve(service=next(name for name in names if name.startswith("batch-jobs-"))).has(instances=[])


def test_https_verifies_the_name_of_the_service(program: Program, ensemble: Cluster) -> None:
    directory, client = Path(ensemble.directory, program.name), program.connect()
    directory.mkdir()
    authority = issue_certificate(directory / "ca.pem")
    trusted = directory / "trusted.pem"
    trusted.write_text(ssl.PEM_HEADER + authority.read_text().split(ssl.PEM_HEADER)[1])

    def fetch(service: str, names: str) -> Backend:
        backend = Backend("a", issue_certificate(directory / f"{service}.pem", names, authority))
        serve(program, ensemble, service, backend)
        client.resolve(service=service).fetch(url=f"https://{service}/", ca=str(trusted))
        return backend
    try:
        backend = fetch(program.name, f"DNS:{program.name}")
    except Failure as failure:
        if failure.is_one_of(synod.Unsupported):
            pytest.skip("the library has no HTTP client")
        raise
    assert backend.requests == 1 and set(backend.server_names) == {program.name}
    with fails():
        fetch(program.name + "-other", f"DNS:{program.name},IP:{ENSEMBLE_HOST}")
