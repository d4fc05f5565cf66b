"""An IPv6-only cluster whose DNS caches for 30 s."""
from installation import Installation


def test_clients_and_backups_use_ipv6(site: Installation) -> None:
    assert ":" in site.pod("synod-0").address
    assert site.read_over_http("synod-0.synod.synod.svc") == "value"
    site.follow("Backups")


def test_rolling_update_keeps_the_locks(site: Installation) -> None:
    with site.losing_no_lock():
        site.follow("Installing", 1)
    assert site.cluster.stopped_early == []
