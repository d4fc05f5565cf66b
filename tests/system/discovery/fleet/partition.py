"""The scenarios of partition.sh. Programs and lookups use member c, which keeps running."""
import contextlib
import os
import sys

from driver import DNS, HTTP, case, run
from main import DEADLINE_S, REMOVAL_S, Fleet, Member, partition, running_fleet
from steps import run_steps
from waiting import wait_until


def partition_with(fleet: Fleet, *steps: str) -> None:
    """The steps begin when one session has expired, so that a new leader restarts the other timeouts."""
    fleet.required = set()
    fleet.hosts[1].cut()
    fleet.observe_for(2.5)
    for host in fleet.hosts:
        host.cut()
    wait_until(lambda: fleet.lookups[0].resolver.status().suspects, "a session expires")
    run_steps(*steps)
    fleet.observe_for(REMOVAL_S)
    for host in fleet.hosts:
        host.restore()
    wait_until(lambda: all(instance.health == "passing" and not instance.is_suspect
                           for lookups in fleet.lookups for instance in lookups.resolver.instances()),
               "no instance is silent", DEADLINE_S)


@case
def upgrade(fleet: Fleet) -> None:
    partition_with(fleet, "lead c", "restart a", "restart b", "await_level " + os.environ["CURRENT_LEVEL"])
    fleet.converge("the partition heals after the upgrade")


@case
def failover(fleet: Fleet) -> None:
    partition_with(fleet, "lead a", "restart b")
    fleet.converge("the partition heals after a leader change and a restart")


case(partition)


def main() -> None:
    with contextlib.redirect_stdout(sys.stderr), running_fleet([Member(None, HTTP["c"], DNS["c"])] * 4) as fleet:
        run(lambda scenario: scenario(fleet), in_order=True)


if __name__ == "__main__":
    main()
