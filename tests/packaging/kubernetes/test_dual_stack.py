"""Three nodes with IPv4 and IPv6, and a DNS cache of 30 s."""
import cluster
from cluster import Pod
from installation import BLOCKS, FOUNDERS
from support import until


def test_pods_serve_both_ip_versions(site):
    assert [site.read_over_http(address) for address in Pod("synod-0").addresses] == ["value", "value"]


def test_draining_every_node_loses_nothing_and_no_members_share_a_node(site):
    """Only the disruption budget sets the pace."""
    with site.losing_nothing():
        for node in cluster.NODES:
            drain, uncordon = BLOCKS["Draining a node", 0].replace("NODE", node).splitlines()
            (name,) = until(lambda: [name for name in FOUNDERS if Pod(name).node == node])
            site.replace_pods([name], drain)
            until(lambda: Pod(name).is_unschedulable or Pod(name).node)
            assert Pod(name).node is None
            site.shell(uncordon)


def test_rolling_update_loses_nothing(site):
    with site.losing_nothing():
        site.follow("Installing", 1)
