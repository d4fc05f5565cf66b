"""rounds.py LIBRARY_DRIVER TRANSCRIPT: run the seeded rounds on one member.

The health checker rewrites records at times of its own.  It is therefore held during the first two kinds of round, in
which records can have any contents and every write is compared.  The last kind runs with the checker, uses only
records on which it comes to rest, and compares the results.
"""
import json
import os
import pathlib
import sys

import checker
import consul_edits
import documents
import edits
import records
import views
from documents import Dice
from member import Member
from waiting import wait_until

EDITS = edits.EDITS | consul_edits.EDITS
BRAKES = {"web": "1", "db": "50", "Web": "1", "mail": "default"}
KEPT_MS = 3600000


def clear(member: Member) -> None:
    status, data = member.exchange("DELETE", "/v1/tree/services?recurse")
    assert status in (200, 404), data


def run_edits(member: Member, seed: str, count: int) -> None:
    """Each step has its own seed, so that a difference in one does not change all later requests."""
    for step in range(count):
        dice = Dice(f"{seed} {step}")
        dice.choices(list(EDITS), list(EDITS.values()))[0](member, dice)
        member.note_writes()


def round_of_edits(member: Member, seed: str) -> None:
    dice = Dice(seed)
    # Small services test the rules for a whole service; large ones test more records for the same time.
    size = (60, 3, 30, 8)[int(seed.split()[-1]) % 4]
    for _ in range(size * len(records.SERVICES) * 3 // 4):
        edits.store_instance(member, dice, size)
    for _ in range(dice.pick(0, 2, 5)):
        edits.store_host(member, dice)
    member.note_writes()
    views.note_views(member, dice)
    run_edits(member, seed, 200)
    views.note_views(member, dice)


def store_on_lease(member: Member, leased: dict[str, bytes]) -> bool:
    """Return false if the lease has ended too early."""
    clear(member)
    for service, percent in BRAKES.items():
        assert member.run("service", "brake", service, percent).returncode == 0
    lease = json.loads(member.ok("POST", "/v1/leases?ttl=1"))["id"]
    return all(member.exchange("PUT", f"/v1/tree{path}?lease={lease}", data)[0] < 300 for path, data in leased.items())


def is_kept(member: Member, path: str) -> bool:
    return member.get(f"/v1/tree{path}?stat")["stat"].get("ttl_ms") == KEPT_MS


def round_of_suspects(member: Member, seed: str) -> None:
    """Instances whose lease has expired.  Only those that are kept stay long enough to be compared."""
    dice = Dice(seed)
    leased = {f"/services/{service}/i{n}": documents.spell(dice, records.instance(dice, service, f"i{n}"), 10)
              for service in ("web", "db", "Web") for n in range(1, 7)}
    leased |= {f"/services/mail/plain{n}": b'{"address": "192.0.2.6", "port": %d}' % n for n in (1, 2, 3)}
    wait_until(lambda: store_on_lease(member, leased), "the instances are stored")
    wait_until(lambda: all(is_kept(member, path) for path in leased), "the instances are kept")
    member.begin(seed)
    views.note_metrics(member, "member_suspects")
    views.note_views(member, dice)
    # An explicit brake goes on keeping them beside other instances, and when only one is left.
    for name in range(2, 7):
        member.call("deregister", [("service", "Web"), ("id", f"i{name}")])
    for service in ("web", "db"):
        for name in records.IDS[:3]:
            member.call(dice.pick("drain", "undrain"), [("service", service), ("id", name)])
        for name in range(dice.pick(1, 6, 9)):
            edits.store(member, f"/services/{service}/new{name}", documents.spell(dice, records.native(dice)))
    member.note_writes()
    views.note_views(member, dice)


def main() -> None:
    first, count = int(os.environ["SEED"]), int(os.environ["ROUNDS"])
    held = pathlib.Path(os.environ["HELD_THREADS"])
    wait_until(lambda: all(thread.read_text() for thread in held.iterdir()), f"the threads in {held} are held")
    with open(sys.argv[2], "w") as transcript:
        member = Member(sys.argv[1], transcript)
        for kind, every in ((round_of_edits, 1), (round_of_suspects, 6), (checker.round_with_checker, 6)):
            for seed in range(first, first + count, every):
                clear(member)
                if kind is checker.round_with_checker:
                    (held / "checker").unlink(missing_ok=True)
                member.begin(f"{kind.__name__} {seed}")
                kind(member, member.round)
        member.close()


main()
