"""One node with only IPv6, and a DNS cache of 30 s."""
from cluster import Pod


def test_trial_on_a_single_node(manifests):
    manifests.follow("Trying it on a single node")
    manifests.install()
    manifests.voters()


def test_clients_and_backups_use_ipv6(site):
    assert ":" in Pod("synod-0").address
    assert site.read_over_http() == "value"
    site.follow("Backups")


def test_rolling_update_loses_nothing(site):
    with site.losing_nothing():
        site.follow("Installing", 1)
