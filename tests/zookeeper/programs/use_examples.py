"""The programs in examples/java and examples/node, together with each other and with native clients."""

import os
import pathlib
import re

from environment import SOURCES, debian_version, main
from harness import read, run, start, until
from zookeeper_server import JAVA

EXAMPLES = SOURCES.parents[2] / "examples"
JARS = ["curator-recipes", "curator-x-discovery", "jackson-core", "slf4j-nop"]  # as in docs/compatibility/zookeeper.md
CLASS_PATH = ":".join([".", *(f"/usr/share/java/{name}.jar" for name in JARS)])

# Records its turn, and whether another command is running, and then waits for permission to end.
SECTION = """mkdir inside || touch overlap; echo $0 >>turns
until [ -e $0.go ]; do sleep 0.2; done; rmdir inside; exit 7"""


def start_example(server, name, example, *arguments):
    """NAME begins with the language.  The output goes to NAME.log."""
    command = ([*JAVA, "-cp", CLASS_PATH, example.title()] if name.startswith("java") else
               ["node", str(EXAMPLES / "node" / f"{example}.js")])
    return start(name, *command, server.hosts, *arguments)


def last_line(name, pattern):
    return (re.findall(pattern, read(f"{name}.log"), re.MULTILINE) or [None])[-1]


def contenders(client, path):
    return len(client.retry(client.get_children, path)) if client.retry(client.exists, path) else 0


class Election:
    def __init__(self, server, client):
        self.candidates = {}
        for name in "node1", "java1", "node2":
            self.candidates[name] = start_example(server, name, "election", "/election", name)
            until(f"{name} campaigns", lambda: contenders(client, "/election") == len(self.candidates))

    def leaders(self):
        return [name for name in self.candidates if last_line(name, r"^\w+ (leads|no longer leads)$") == "leads"]

    def expect_leader(self, name):
        until(f"{name} leads", lambda: name in self.leaders())
        assert self.leaders() in ([name], []), self.leaders()  # Curator steps down while it reconnects


def expect_instances(server, ports):
    endpoints = " ".join(f"10.0.0.7:{port}" for port in ports)
    for name in "java-discover", "node-discover":
        until(f"{name} sees {ports}", lambda: last_line(name, r"^instances: (.*)$") == endpoints)
    if server.is_synod:
        until(f"a native resolver sees {ports}",
              lambda: sorted(re.findall(r"10\.0\.0\.7:\d+", run("synod", "resolve", "web"))) == endpoints.split())


def use_discovery(server):
    start_example(server, "node-discover", "discover", "web")
    until("node-discover starts without the service", lambda: last_line("node-discover", r"^instances: $"))
    start_example(server, "java-discover", "discover", "web")
    java = start_example(server, "java-register", "register", "web", "10.0.0.7", "81")
    node = start_example(server, "node-register", "register", "web", "10.0.0.7", "82")
    expect_instances(server, [81, 82])
    native = []
    if server.is_synod:
        until("`synod services` counts them", lambda: re.search(r"^web\s+2\b", run("synod", "services"), re.MULTILINE))
        start("native", "synod", "register", "web", "--address", "10.0.0.7", "--port", "83")
        native = [83]
        expect_instances(server, [81, 82, 83])
    java.terminate()
    expect_instances(server, [82, *native])
    if native:
        node.terminate()
        expect_instances(server, native)


def turns():
    return read("turns").split() if os.path.exists("turns") else []


def use_lock(server, client):
    names, holders = ["node-lock1", "java-lock1", "java-lock2", "node-lock2", "node-lock3"], []
    for name in names:
        holders.append(start_example(server, name, "lock", "/lock", "sh", "-c", SECTION, name))
        until(f"{name} contends", lambda: contenders(client, "/lock") == len(holders))
    for count, (name, holder) in enumerate(zip(names, holders), 1):
        until(f"{name} holds the lock", lambda: len(turns()) >= count)
        if count == 1 and server.is_synod:
            server.crash()
        assert turns() == names[:count], turns()
        pathlib.Path(f"{name}.go").touch()
        until(f"{name} exits", lambda: holder.poll() is not None)
        assert holder.returncode == 7, holder.returncode
    assert not os.path.exists("overlap"), "two commands ran at the same time"


def test(server):
    run("javac", *(f"-J{option}" for option in JAVA[1:]), "-Xlint:all,-path,-classfile", "-Werror", "-proc:none",
        "-cp", CLASS_PATH, "-d", ".", *map(str, EXAMPLES.glob("java/*.java")))
    client = server.kazoo()
    election = Election(server, client)
    election.expect_leader("node1")
    election.candidates.pop("node1").kill()  # its session expires during the next steps
    use_discovery(server)
    use_lock(server, client)
    election.expect_leader("java1")
    election.candidates.pop("java1").terminate()
    election.expect_leader("node2")
    client.stop()


main(test, lambda: debian_version("libcurator-recipes-java"))
