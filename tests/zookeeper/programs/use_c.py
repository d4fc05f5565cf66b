"""ZooKeeper's multi-threaded C client."""

from environment import SOURCES, debian_version, main, run_uninterrupted
from harness import run


def test(server):
    run("cc", "-o", "client", str(SOURCES / "client.c"), "-lzookeeper_mt", "-pthread")
    run_uninterrupted("./client", server.hosts)


main(test, lambda: debian_version("libzookeeper-mt2"))
