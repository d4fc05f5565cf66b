"""The state that needs feature level 2: checks that the ensemble runs, sessions with checks, and escaped keys.

    probed      instances with HTTP and TCP checks of local servers, whose status changes after every event
    reported    instances with TTL checks: one in maintenance, one that expires, and one that a session depends on
    kv/guarded  a key that this session holds, and the keys of its predecessors, which are in their lock delay
"""

import base64
import time

from check_targets import Targets
from interfaces import expect, pick
from model import instance

# More targets than members, so that each member is likely to run a check.  Only one becomes critical, which stays below
# the threshold of mass-expiry protection.
FAILURES = {"10.4.0.1": (500, "critical"), **{f"10.4.0.{number}": (429, "warning") for number in range(2, 7)}}
ESCAPED_KEYS = ("kv/a//b", "kv/../up", "kv/!lock", "kv/plain/below", "kv/" + "long" * 100, "services/web/port",
                "consul/keys")
LOCK_DELAY_S = 60


class Health:
    def __init__(self, fixture):
        self.fixture = fixture
        self.ensemble = fixture.ensemble
        self.targets = Targets()
        self.sessions_created = 0
        self.delayed = None  # the key whose lock delay began last, and a time before that

    @property
    def model(self):
        return self.fixture.model

    def _register(self, service, address, checks, state="passing"):
        self.fixture.consul("agent/service/register", dict(
            Name=service, ID=address, Address=address, Port=80,
            Checks=[dict(check, CheckID=f"{name}@{address}", Status="passing") for name, check in checks.items()]))
        self.model.services.setdefault(service, {})[address] = instance(80, state)
        self.model.checks[address] = {f"{name}@{address}": "passing" for name in checks}

    def build(self):
        server = f"127.0.0.1:{self.targets.ports['open']}"
        timing = dict(Interval="1s", Timeout="60s")
        for address in FAILURES:
            self._register("probed", address, dict(http=dict(timing, HTTP=f"http://{server}/{address}")))
        self._register("probed", "10.4.0.7", dict(
            tcp=dict(timing, TCP=server),
            http=dict(timing, HTTP=f"http://{server}/strict", Method="POST", Header={"X-Probe": ["yes"]})))
        self._register("reported", "10.5.0.1", dict(ttl=dict(TTL="1h"), second=dict(TTL="1h")))
        self._register("reported", "10.5.0.2", dict(ttl=dict(TTL="1h")), "draining")
        self.fixture.consul("agent/service/maintenance/10.5.0.2?enable=true&reason=repair")
        self._register("reported", "10.5.0.3", dict(ttl=dict(TTL="1s")), "critical")
        self.model.checks["10.5.0.3"]["ttl@10.5.0.3"] = "critical"
        self._add_escaped_keys()
        self._hold_key(self.ensemble.gateways[0])
        self.await_results()

    def _add_escaped_keys(self):
        value = base64.b64encode(b"escaped").decode()
        self.fixture.consul("txn", [{"KV": dict(Verb="set", Key=key, Value=value, Flags=2 ** 64 - 1)}
                                    for key in ESCAPED_KEYS])
        for key in ESCAPED_KEYS:
            self.model.keys[key] = dict(Value=value, Flags=2 ** 64 - 1, Session=None, LockIndex=0)

    def _hold_key(self, member):
        self.sessions_created += 1
        body = dict(Name="checked", Checks=["second@10.5.0.1"], LockDelay=f"{LOCK_DELAY_S}s")
        session = self.ensemble.http_json(member, "PUT", "/v1/session/create", body)["ID"]
        self.model.consul_sessions["checked"] = session
        self.fixture.put_key(f"kv/guarded/{self.sessions_created}", b"guarded", session=session)

    def _results(self, member):
        return {record["address"]: record for service in ("probed", "reported")
                for record in self.ensemble.cli_json("resolve", service, "--all", member=member)}

    def compare_cli(self, member):
        records = self._results(member)
        expect("checks", {address: {check["id"]: check["status"] for check in record["checks"]}
                          for address, record in records.items()}, self.model.checks)
        expect("the reason for maintenance", records["10.5.0.2"].get("maintenance"), "repair")

    def compare_consul(self, member):
        expect("Consul checks", {check["CheckID"]: check["Status"]
                                 for check in self.ensemble.http_json(member, "GET", "/v1/health/state/any")
                                 if check["ServiceName"] in ("probed", "reported")},
               {"_service_maintenance:10.5.0.2": "critical",
                **{name: status for checks in self.model.checks.values() for name, status in checks.items()}})

    def await_results(self):
        """The targets are not part of the ensemble: after a restore, too, the checks must come to reflect them."""
        for address, (code, status) in FAILURES.items():
            status = status if self.targets.statuses.get("/" + address) == code else "passing"
            self.model.checks[address]["http@" + address] = self.model.services["probed"][address]["state"] = status
        self.ensemble.eventually(self.compare_consul, self.ensemble.gateways[0])

    def _flip_targets(self):
        for address, (code, _) in FAILURES.items():
            self.targets.statuses["/" + address] = 200 if self.targets.statuses.get("/" + address) == code else code

    def set_first_target(self, code):
        self.targets.statuses["/10.4.0.1"] = code
        self.await_results()

    def check_results_change(self, member):
        """Every HTTP check still runs, a TTL still expires, and a report does not end maintenance."""
        def expired():
            return pick(self._results(member)["10.5.0.3"]["checks"][0], "source", "since_ms")

        self._flip_targets()
        before = expired()
        for address in ("10.5.0.2", "10.5.0.3"):
            self.fixture.consul("agent/check/pass/ttl@" + address, member=member)
        self.await_results()
        after = expired()
        expect("the TTL check has expired again", (after["source"], after["since_ms"] > before["since_ms"]),
               ("expiry", True))

    def _expect_lock_delay(self, member):
        if self.delayed and self.delayed[0] in self.model.keys:
            key, start = self.delayed
            rival = self.model.consul_sessions["rival"]
            if self.fixture.consul(f"kv/{key}?acquire={rival}", b"guarded", member).strip() == b"true":
                expect(f"the lock delay of {key} has passed", time.monotonic() - start >= LOCK_DELAY_S, True)
                self.fixture.consul("kv/" + key, method="DELETE")
                del self.model.keys[key]

    def check_session_ends(self, member):
        """The last lock delay still applies, and the session still ends with its check, which starts a new one."""
        self._expect_lock_delay(member)
        session = self.model.consul_sessions["checked"]
        key = next(key for key, entry in self.model.keys.items() if entry["Session"] == session)

        def expect_sessions(count):
            expect("sessions that depend on the check",
                   len(self.ensemble.http_json(member, "GET", "/v1/session/info/" + session)), count)

        expect_sessions(1)
        self.delayed = key, time.monotonic()
        self.fixture.consul("agent/check/fail/second@10.5.0.1", member=member)
        self.ensemble.eventually(expect_sessions, 0)
        self.model.keys[key]["Session"] = None
        self._expect_lock_delay(member)
        self.fixture.consul("agent/check/pass/second@10.5.0.1", member=member)
        self._hold_key(member)

    def restored(self):
        if self.delayed and self.model.keys.get(self.delayed[0], {}).get("Session"):
            self.delayed = None  # the backup is older than the end of that session
        self.await_results()
