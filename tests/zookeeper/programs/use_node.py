"""node-zookeeper-client, which is pure JavaScript.  NODE_PATH must contain it."""

from environment import SOURCES, main, run_uninterrupted
from harness import run

VERSION = "'node-zookeeper-client ' + require('node-zookeeper-client/package.json').version"

main(lambda server: run_uninterrupted("node", str(SOURCES / "client.js"), server.hosts),
     lambda: run("node", "-p", VERSION))
