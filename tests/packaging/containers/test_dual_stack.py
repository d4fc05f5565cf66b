"""A dual-stack cluster whose DNS caches for 30 s."""
from installation import BLOCKS, NAMESPACE, Installation


def test_pods_serve_both_ip_versions(site: Installation) -> None:
    addresses = site.cluster.network.addresses[site.pod("synod-0").address]
    assert [site.read_over_http(address) for address in addresses] == ["value", "value"]


def test_draining_every_node_keeps_the_locks(site: Installation) -> None:
    """Only the disruption budget sets the pace."""
    nodes = [pod["spec"]["nodeName"] for pod in site.cluster.api.items(f"{NAMESPACE}/pods")]
    with site.losing_no_lock():
        for node in nodes:
            site.shell(BLOCKS["Draining a node", 0].replace("NODE", node))
    assert site.cluster.stopped_early == []
