"""Clients of all libraries share a lock, an election and a service, while members and holders fail.

MIXED_SEED selects the order of the faults and their targets."""

from __future__ import annotations

import os
import random
from typing import Callable, ContextManager

from cluster import Cluster
from program import Program
from workload import DATA, ROLES, Workload, read_history

SEED = int(os.environ.get("MIXED_SEED", 1))


def member_faults(ensemble: Cluster, programs: list[Program]) -> dict[str, Callable[..., ContextManager[None]]]:
    return {
        "kill": lambda member: ensemble.down([member]),
        "freeze": ensemble.frozen,
        "partition": ensemble.partitioned,
        "lose the responses of": lambda member: ensemble.dropping([member], [each.host for each in programs]),
    }


def survive(program: Program, workload: Workload, live: list[str], fault: Callable[[], ContextManager[None]]) -> None:
    with program.during(fault):
        workload.await_progress(live)


def depose(program: Program, workload: Workload, live: list[str], holder: Program, fault: str) -> None:
    """The holder has both roles when the fault begins, and the others must get them while it lasts."""
    if program is holder:
        workload.stays = True
        workload.wait(lambda: len(workload.staying) == len(ROLES), "it has both roles")
    with program.during(holder.cut_off if fault == "cut off" else holder.process.paused):
        if program is not holder:
            workload.await_progress(set(live) - {holder.library})
    workload.stays = False


def test_clients_of_all_libraries_work_together(program: Program, ensemble: Cluster) -> None:
    after, workloads = program.together(lambda: (ensemble.admin.put(DATA, parents=True), {}))
    workload = workloads[program] = Workload(program, after)
    programs = program.together(lambda: sorted(workloads, key=lambda each: each.library))
    live, faults = [each.library for each in programs], member_faults(ensemble, programs)
    generator = random.Random(SEED)  # all programs draw the same numbers
    plan = [(fault, target) for fault in faults for target in ("leader", "follower")]
    plan += [("cut off", "holder"), ("pause", "holder")]
    generator.shuffle(plan)

    for fault, target in plan:
        workload.await_progress(live)
        holder, index = generator.choice(programs), generator.randrange(2)
        program.together(lambda: print(f"seed {SEED}: {fault} a {target}", holder.library * (target == "holder")))
        if target == "holder":
            depose(program, workload, live, holder, fault)
        else:
            member = program.together(lambda: ensemble.leader() if target == "leader" else ensemble.followers()[index])
            survive(program, workload, live, lambda: faults[fault](member))
    workload.await_progress(live)

    program.together(lambda: None)
    workload.stop_writing()
    history = program.together(lambda: read_history(ensemble, after))
    workload.check_holdings(workloads.values(), history)
    workload.check_writes(history)
    workload.check_watch(history)
    grants = {role: len({holding.token for holding in workload.holdings[role]}) for role in ROLES}
    print(f"{program.library}: grants {grants}, {sum(workload.written.values())} of {len(workload.written)} writes "
          f"applied, {len(workload.seen)} changes seen")
