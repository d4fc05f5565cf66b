"""Queues at feature level 9: a claim that is held through every event, ended claims, and a paused item."""

import contextlib
import time
from typing import Any

import synod
from interfaces import PATIENCE_S, Login, Member, Mismatch, expect, raises

JOBS = "/queues/jobs"
FAILING = "/queues/failing"
SPARE = "/queues/spare"
RESULTS = "/queues/results"
PAUSE = f"{FAILING}/item+claim-0000000000"
PAUSE_MAX_S = 60
FAILURES = 12  # enough for the longest pause


class Claims:
    """model.job is the only item of JOBS and its deliveries, and model.results has the stored results."""

    def __init__(self, fixture: Any, outsider: Login) -> None:
        self.fixture = fixture
        self.outsider = outsider  # has no permission on the queues
        self.held: Any = None
        self.spare: Any = None
        self.ended: list[tuple[str, int]] = []  # not part of the model: a restore must not revive them

    def _claim(self, queue: str) -> Any:
        claim = self.fixture.ann.queue(queue).claim(PATIENCE_S)
        self.fixture.new_token(claim.path, claim.token)
        return claim

    def _claim_job(self) -> None:
        path, deliveries = self.fixture.model.job
        self.held = self._claim(JOBS)
        self.fixture.model.job = path, deliveries + 1
        expect("the claimed item and its deliveries", (self.held.path, self.held.deliveries), self.fixture.model.job)

    def _add_job(self) -> None:
        """The third delivery shows that a pause ends."""
        self.fixture.model.job = self.fixture.ann.queue(JOBS).put("job"), 0
        for _ in range(2):
            self._claim_job()
            self.held.release()
            self.ended.append(self.held.guard)
        self._claim_job()

    def _fail_again(self) -> None:
        with contextlib.suppress(synod.NotFound):
            self.fixture.ann.delete(PAUSE)
        claim = self._claim(FAILING)
        self.fixture.model.failures += 1
        expect(f"the deliveries of {claim.path}", claim.deliveries, self.fixture.model.failures)
        self.fixture.model.paused_until = time.monotonic() + PAUSE_MAX_S
        claim.release()

    def build(self) -> None:
        if self.fixture.ensemble.pki:
            self.fixture.grant("writers", "read,write,create,delete,watch", "/queues")
        self.fixture.ann.queue(FAILING).put("poison")
        self.fixture.ann.put(RESULTS)
        for _ in range(FAILURES):
            self._fail_again()
        self._add_job()

    def restored(self) -> None:
        if self.held:
            self.ended.append(self.held.guard)
        if self.fixture.model.job:
            self._check_fenced(self.fixture.ann)
            self._claim_job()

    def _check_fenced(self, client: Any) -> None:
        for guard in self.ended:
            raises(f"a write guarded by {guard}", synod.Fenced, client.put, f"{RESULTS}/stale", guard=guard)
            raises(f"an acknowledgement of {guard}", synod.Fenced, client.transact,
                   [("put", f"{RESULTS}/stale"), ("ack", guard)])

    def check_reads(self, member: Member) -> None:
        model = self.fixture.model
        with synod.Client(member.endpoint) as client:
            expect(RESULTS, {node.path: node.data for node in client.list(RESULTS)}, model.results)
            expect(JOBS, client.names(JOBS), [self.held.path.replace("item-", name).removeprefix(f"{JOBS}/")
                                              for name in ("item+claim-", "item+data-")])
            for path, token in (self.held.guard, *self.ended):
                with contextlib.suppress(synod.Fenced):
                    client.transact([("stat", JOBS)], when=[(path, "token", token)])
                    expect("a claim that is current", (path, token), self.held.guard)
                    continue
                expect(f"the claim {path} with token {token} has ended", (path, token) in self.ended, True)
            try:
                expect("the pause of the failing item", client.get(PAUSE).stat.ttl_ms, PAUSE_MAX_S * 1000)
            except synod.NotFound as error:
                if time.monotonic() < model.paused_until:
                    raise Mismatch(f"{PAUSE} has ended early") from error

    def _store_result(self, client: Any, claim: Any, data: bytes) -> None:
        name = str(claim.token)
        client.transact([("create", f"{RESULTS}/{name}", data), ("ack", claim.guard)])
        self.fixture.model.results[name] = data
        self.ended.append(claim.guard)

    def check_writes(self, member: Member) -> None:
        """Acknowledge the held claim through MEMBER, in another session."""
        if self.fixture.ensemble.pki:
            with synod.Client(member.endpoint, user=self.outsider.user, password=self.outsider.password) as client:
                raises("an acknowledgement without permissions", synod.Denied, client.transact,
                       [("ack", self.held.guard)])
        with synod.Client(member.endpoint, timeout=PATIENCE_S) as client:
            self._check_fenced(client)
            client.put(RESULTS, "in progress", guard=self.held.guard)
            self._store_result(client, self.held, b"done")
        self._add_job()
        self._fail_again()

    def prepare_full_disk(self) -> None:
        for _ in range(3):
            self.fixture.ann.queue(SPARE).put("spare")
        self._claim(SPARE).release()
        self.spare = self._claim(SPARE), self._claim(SPARE)

    def check_full_disk(self) -> None:
        """A result is stored together with its acknowledgement if it is no larger than the item, or else neither is."""
        ann, (released, acknowledged) = self.fixture.ann, self.spare
        raises("a claim", synod.NoSpace, ann.queue(SPARE).claim, 0)
        raises("a guarded write", synod.NoSpace, ann.put, f"{RESULTS}/refused", guard=acknowledged)
        raises("a large result", synod.NoSpace, self._store_result, ann, acknowledged, bytes(10000))
        self._store_result(ann, acknowledged, b"small")
        with ann.watch(SPARE, "children") as watch:
            released.release()
            expect("the changes of a release", [change.kind for change in watch.next(PATIENCE_S).changes][:2],
                   ["deleted", "created"])
