"""One node with only IPv6, and a DNS cache of 30 s."""
from cluster import Pod
from installation import BLOCKS, FOUNDERS
from support import until


def test_trial_on_a_single_node_that_began_without_the_patch(manifests):
    beginning, apply, _ = BLOCKS["Installing", 0].partition("kubectl apply -k .\n")
    manifests.shell(beginning + apply)
    until(lambda: sum(Pod(name).is_unschedulable for name in FOUNDERS) == 2)
    manifests.follow("Trying it on a single node")
    manifests.follow("Trying it on a single node", 1)
    manifests.install(BLOCKS["Installing", 0].removeprefix(beginning))
    manifests.voters()


def test_clients_and_backups_use_ipv6(site):
    assert ":" in Pod("synod-0").address
    assert site.read_over_http() == "value"
    site.follow("Backups")


def test_rolling_update_loses_nothing(site):
    with site.losing_nothing():
        site.follow("Installing", 1)
