"""The process behind `state` in tests/support/lifecycle.sh.

It reads one command a line, runs the method of that name, and replies "ok" or "failed".  It lives as long as the
test, because its sessions, locks and watches must survive the events.
"""

import copy
import os
import signal
import subprocess
import sys
import traceback

import synod
from checker import Checker
from fixture import Fixture
from interfaces import ADMIN, PATIENCE_S, Ensemble, Login, Member, Mismatch, expect, raises


class Commands:
    def __init__(self, programs, setup_program, pki):
        self.ensemble = Ensemble(programs, setup_program, pki)
        self.fixture = Fixture(self.ensemble)
        self.checker = Checker(self.fixture)
        self.saved = {}
        self.checks = 0

    def members(self, *descriptions):
        """Set the running members: NAME,ENDPOINT,HTTP,DNS,ZOOKEEPER each."""
        self.ensemble.members = [Member(*description.split(",")) for description in descriptions]

    def build_core(self):
        self.fixture.build_core()

    def build_gateway_state(self):
        self.fixture.build_gateway_state()

    def build_level_2_state(self):
        self.fixture.build_level_2_state()

    def build_level_3_state(self, source: str, directory: str) -> None:
        os.environ["XDG_STATE_HOME"] = directory
        self.fixture.zookeeper.build_level_3(source)

    def build_level_9_state(self) -> None:
        self.fixture.versions.build()
        self.fixture.claims.build()

    def forget_secret(self) -> None:
        self.fixture.versions.forget_secret()

    def leak_secret(self) -> None:
        self.fixture.versions.leak_secret()

    def delete_subtree(self):
        self.fixture.delete_subtree()

    def write_bulk(self, megabytes):
        self.fixture.write_bulk(int(megabytes))

    def delete_bulk(self):
        self.fixture.delete("/scratch/bulk")

    def forget_history(self):
        self.fixture.model.history = []

    def _choose(self, name):
        """Return the member NAME, or another one each time."""
        self.checks += 1
        candidates = [member for member in self.ensemble.members if name in (None, member.name)]
        return candidates[self.checks % len(candidates)]

    def check_reads(self, name=None):
        self.checker.check_reads(self._choose(name))

    def check(self, name=None):
        member = self._choose(name)
        self.checker.check_reads(member)
        self.checker.check_writes(member)

    def save(self, name):
        """Remember the present model, for a backup that is taken now."""
        self.saved[name] = copy.deepcopy(self.fixture.model)

    def backup_during_delete(self, program, file, leader, *followers):
        """Back up the leader while the processes FOLLOWERS are stopped: without them it cannot finish a delete."""
        source = next(member for member in self.ensemble.members if member.name == leader)
        revision = self.fixture.delete_subtree()
        for process in followers:
            os.kill(int(process), signal.SIGSTOP)
        try:
            subprocess.run([program, "-q", "-e", source.endpoint, "backup", "--force", "--at-least", str(revision),
                            file], env=self.ensemble.environment(ADMIN), stdout=sys.stderr, check=True)
        finally:
            for process in followers:
                os.kill(int(process), signal.SIGCONT)
        self.save(file)

    def restored(self, name):
        """Expect the ensemble to have been restored to the model NAME, then open the sessions again."""
        fixture, ensemble = self.fixture, self.ensemble
        expect("the holders learn that their locks are lost", fixture.lost.wait(PATIENCE_S), True)
        stale = [(lock.path, lock.token) for lock in fixture.held.values()]
        while fixture.held:
            fixture.held.popitem()[1].close()
        fixture.close()  # the waiter may have queued again, and even have had the lock
        model = fixture.model = copy.deepcopy(self.saved[name])
        model.end_sessions()

        # The end of ann's session has granted this lock to the lease that was waiting for it.
        lease = model.locks["/locks/mixed"][0]["session"]
        granted = ensemble.cli_json("locks", "/locks/mixed")[0]["contenders"][0]
        expect("the first contender for /locks/mixed", granted["session"], lease)
        model.locks["/locks/mixed"][0].update(holds=True, token=fixture.new_token("/locks/mixed", granted["token"]))
        for check in ("nodes_cli", "locks_cli", "leases_cli"):
            self.checker.run(check, ensemble.members[-1])
        for guard in stale:
            raises(f"write with the old token of {guard[0]}", synod.Fenced, fixture.ann.put, "/app/probe", guard=guard)
        if model.checks:
            fixture.health.restored()
        ensemble.eventually(self.checker.services_cli, ensemble.members[0])
        self._expect_renewal(fixture.kept_lease)

        fixture.withdraw("/locks/mixed", lease)
        fixture.open_sessions()
        fixture.zookeeper.restored()
        fixture.claims.restored()
        fixture.contend("/locks/mixed", lease, holds=False)

    def _expect_renewal(self, lease):
        """The library must go on renewing a lease: its remaining time goes up again."""
        lowest = float("inf")

        def renewed():
            nonlocal lowest
            owners = self.ensemble.http_json(self.ensemble.gateways[0], "GET", "/v1/sessions", login=ADMIN)
            remaining = {owner["id"]: owner.get("remaining_ms") for owner in owners}
            if lease not in remaining:
                raise RuntimeError(f"lease {lease} has expired although its client is running")
            expect(f"the remaining time of lease {lease} is known", remaining[lease] is not None, True)
            lowest = min(lowest, remaining[lease])
            expect(f"the library renews lease {lease}", remaining[lease] > lowest, True)

        self.ensemble.eventually(renewed)

    def prepare_full_disk(self):
        for name in ("library", "transaction", "http"):
            self.fixture.put(f"/scratch/{name}", b"to be deleted")
        self.fixture.put_key("kv/doomed", b"to be deleted", flags=1)
        self.fixture.health.set_first_target(200)
        self.fixture.versions.leak_secret()
        self.fixture.claims.prepare_full_disk()

    def growth_is_refused(self):
        def refused():
            try:
                self.fixture.put("/scratch/growth", b"x")
            except synod.NoSpace:
                return
            raise Mismatch("a write succeeds on a full disk")

        self.ensemble.eventually(refused)
        self.checker.disk_is_full = True
        self.ensemble.cli_refuses("NO_SPACE", "create", "/scratch/refused", "x")
        self.ensemble.http(self.ensemble.gateways[0], "PUT", "/v1/tree/scratch/refused", b"x", status=507)

    def safety_writes(self):
        """Make the changes that a full disk must not block: deletes, a revocation, a drain, a failing check."""
        fixture, ensemble, model = self.fixture, self.ensemble, self.fixture.model
        agent = next(member for member in ensemble.gateways if member.name == fixture.agent)
        fixture.delete("/scratch/library")
        fixture.ann.transact([("delete", "/scratch/transaction")], when=[("/scratch/transaction", "version", 0)])
        model.delete("/scratch/transaction")
        ensemble.http(agent, "DELETE", "/v1/tree/scratch/http")
        model.delete("/scratch/http")
        fixture.consul("kv/kv/doomed", method="DELETE")
        del model.keys["kv/doomed"]
        fixture.admin("user", "revoke", "--", fixture.tokens["spare"])
        fixture.tokens["revoked"] = fixture.tokens.pop("spare")
        ensemble.http(agent, "GET", "/v1/tree/app/colour", login=Login(token=fixture.tokens["revoked"]), status=401)
        ensemble.cli("service", "drain", "api", "api-9002")
        model.services["api"]["10.2.0.2"]["state"] = "draining"
        fixture.consul("agent/check/pass/ttl@10.5.0.1?note=new", member=agent)  # its first heartbeat
        fixture.consul("agent/check/fail/service:db1", member=agent)
        model.services["db"]["10.3.0.1"]["state"] = "critical"
        fixture.health.set_first_target(500)
        fixture.versions.check_full_disk()
        fixture.claims.check_full_disk()

    def growth_resumes(self):
        def write():
            try:
                self.fixture.put("/scratch/growth", b"y")
            except synod.NoSpace as error:
                raise Mismatch(f"writes are still refused: {error}") from error

        self.ensemble.eventually(write)
        self.checker.disk_is_full = False
        agent = next(member for member in self.ensemble.gateways if member.name == self.fixture.agent)
        self.fixture.consul("agent/check/pass/service:db1", member=agent)
        self.fixture.model.services["db"]["10.3.0.1"]["state"] = "passing"

    def detects(self, words, *checks):
        """Expect each of the checks to fail with a message that contains WORDS."""
        member = self.ensemble.members[0]

        def fails(check):
            self.ensemble.patience_s = 0
            try:
                self.checker.run(check, member)
            except Mismatch as error:
                expect(f"'{error}' mentions {words}", words in str(error), True)
                return
            finally:
                self.ensemble.patience_s = PATIENCE_S
            raise Mismatch(f"{check} passes although the state is wrong")

        for check in checks:
            self.ensemble.eventually(fails, check)

    def assume_token(self, token):
        self.fixture.highest_token = int(token)


def main():
    def abort(*_):
        """End at once: the members are gone, so closing the sessions would only wait for them."""
        if commands.fixture.waiter:
            commands.fixture.waiter.kill()
        os._exit(1)

    os.environ.pop("LD_PRELOAD", None)  # the sanitizer runtime is for this process only
    signal.signal(signal.SIGTERM, abort)
    commands = Commands(*sys.argv[1:])
    try:
        for line in iter(sys.stdin.readline, "close\n"):
            name, *arguments = line.split()
            try:
                getattr(commands, name)(*arguments)
                commands.ensemble.close_connections()  # members may restart before the next command
                print("ok", flush=True)
            except Exception:
                traceback.print_exc()
                print("failed", flush=True)
    finally:
        commands.fixture.close()


if __name__ == "__main__":
    main()
