"""The Java and Node programs in examples/compatibility, together with each other and with native clients.

On Synod their user has permissions on two subtrees only.
"""

import json
import os
import pathlib
import re
import socket

from environment import SOURCES, main
from harness import read, run, start, until
from jvm import class_path, client_version
from zookeeper_server import JAVA

EXAMPLES = SOURCES.parents[2] / "examples" / "compatibility"
JARS = ["curator-recipes", "curator-x-discovery", "jackson-core", "slf4j-nop"]  # as in examples/README.md
CLASS_PATH = class_path(debian_jars=JARS)
ELECTION, LOCK = "/apps/shop/election", "/apps/shop/lock"

# Records its turn, and whether another command is running, and then waits for permission to end.
SECTION = """mkdir inside || touch overlap; echo $LOCK_NODE >$0.node; echo $0 >>turns
until [ -e $0.go ]; do sleep 0.2; done; rmdir inside; exit 7"""


def start_example(server, name, example, *arguments, hosts=None):
    """NAME begins with the language.  The output goes to NAME.log."""
    command = ([*JAVA, "-cp", CLASS_PATH, example.title()] if name.startswith("java") else
               ["node", str(EXAMPLES / "node" / f"{example}.js")])
    return start(name, *command, hosts or server.hosts, *arguments)


def last_line(name, pattern):
    return (re.findall(pattern, read(f"{name}.log"), re.MULTILINE) or [None])[-1]


def contenders(client, path):
    return len(client.retry(client.get_children, path)) if client.retry(client.exists, path) else 0


class Election:
    def __init__(self, server, client):
        self.candidates = {}
        for name in "node1", "java1", "node2":
            self.candidates[name] = start_example(server, name, "election", ELECTION, name)
            until(f"{name} campaigns", lambda: contenders(client, ELECTION) == len(self.candidates))

    def leaders(self):
        return [name for name in self.candidates if last_line(name, r"^\w+ (leads|no longer leads)$") == "leads"]

    def expect_leader(self, name):
        until(f"{name} leads", lambda: name in self.leaders())
        assert self.leaders() in ([name], []), self.leaders()  # Curator steps down while it reconnects

    def depose(self, client, name: str) -> None:
        """The recipes do not watch their own node, so only the fence can tell the leader that it is gone."""
        until(f"{name} writes", lambda: client.retry(client.get, f"{ELECTION}-state")[0] == name.encode())
        first = min(client.retry(client.get_children, ELECTION), key=lambda child: child[-10:])
        client.retry(client.delete, f"{ELECTION}/{first}")
        until(f"{name} is fenced off", lambda: name not in self.leaders())


def expect_instances(server, ports, is_native_too=True):
    endpoints = " ".join(f"10.0.0.7:{port}" for port in ports)
    for name in "java-discover", "node-discover":
        until(f"{name} sees {ports}", lambda: last_line(name, r"^instances: (.*)$") == endpoints)
    if server.is_synod and is_native_too:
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


def skip_unusable_instances(server, client) -> None:
    """Instance 83 is registered.  A visible change follows the unusable records, so they have arrived by then."""
    def add(port: int, *options: str) -> None:
        run("synod", "service", "add", "web", "--address", "10.0.0.7", f"--port={port}", f"--id=i{port}", *options)

    changes = [{"state": "starting"}, {"enabled": False}, {"port": "80"}, {"address": None},
               {"checks": [{"status": "critical", "protected": True}]},
               {"payload": {"metadata": {"instance_status": "OUT_OF_SERVICE"}}}]
    records = [json.dumps({"address": "10.0.0.7", "port": 80, **change}).encode() for change in changes]
    for record in None, b"", b"{", b"null", *records:
        client.retry(client.create, "/services/web/unusable", record, sequence=True)
    add(84, "--check", "external")
    for command, ports in (("report web i84 warning", [83, 84]), ("drain web i84", [83]), ("undrain web i84", [83, 84]),
                           ("report web i84 critical", [83])):
        run("synod", "service", *command.split())
        expect_instances(server, ports, is_native_too=False)

    run("synod", "service", "brake", "web", "1")  # it keeps three suspects
    lease = run("synod", "-q", "lease", "grant", "10")
    keeper = start("keeper", "synod", "lease", "keep", lease)
    for port in 85, 86, 87:
        add(port, "--lease", lease)
    expect_instances(server, [83, 85, 86, 87], is_native_too=False)
    keeper.kill()
    expect_instances(server, [83], is_native_too=False)
    assert client.retry(client.exists, "/services/web/i85")


def turns():
    return read("turns").split() if os.path.exists("turns") else []


def use_lock(server, client):
    names, holders = ["node-lock1", "java-lock1", "java-lock2", "node-lock2", "node-lock3"], []
    for name in names:
        holders.append(start_example(server, name, "lock", LOCK, "sh", "-c", SECTION, name))
        until(f"{name} contends", lambda: contenders(client, LOCK) == len(holders))
    for count, (name, holder) in enumerate(zip(names, holders), 1):
        until(f"{name} holds the lock", lambda: len(turns()) >= count)
        if count == 1 and server.is_synod:
            server.crash()
        assert turns() == names[:count], turns()
        pathlib.Path(f"{name}.go").touch()
        until(f"{name} exits", lambda: holder.poll() is not None)
        assert holder.returncode == 7, holder.returncode
    assert not os.path.exists("overlap"), "two commands ran at the same time"


def expect_failure(name: str, process, text: str) -> None:
    until(f"{name} exits", lambda: process.poll() is not None)
    assert process.returncode == 1 and text in read(f"{name}.log"), process.returncode


def lose_lock(server, client, name: str) -> None:
    before = client.retry(client.get, f"{LOCK}-state")
    assert before[0] == b"status 7"
    holder = start_example(server, name, "lock", LOCK, "sh", "-c", SECTION, name)
    until(f"{name} holds the lock", lambda: name in turns())
    client.retry(client.delete, read(f"{name}.node").strip())
    pathlib.Path(f"{name}.go").touch()
    expect_failure(name, holder, "the lock is lost")
    assert client.retry(client.get, f"{LOCK}-state") == before


def test(server):
    if server.is_synod:
        for parent, name in ("/apps", "shop"), ("/services", "web"):
            run("synod", "put", parent, "")
            server.grant(f"{parent}/{name}")
    run("javac", *(f"-J{option}" for option in JAVA[1:]), "-Xlint:all,-path,-classfile", "-Werror", "-proc:none",
        "-cp", CLASS_PATH, "-d", ".", *map(str, EXAMPLES.glob("java/*.java")))
    closed = socket.socket()
    closed.bind(("127.0.0.1", 0))
    nowhere = f"127.0.0.1:{closed.getsockname()[1]}"
    unconnected = {name: start_example(server, name, "discover", "web", hosts=nowhere) for name in ("java0", "node0")}
    client = server.kazoo()
    with client.Lock("/apps/shop/kazoo"):  # it asks for /apps, because /apps/shop is missing
        pass
    election = Election(server, client)
    election.expect_leader("node1")
    election.candidates.pop("node1").kill()  # its session expires during the next steps
    use_discovery(server)
    if server.is_synod:
        skip_unusable_instances(server, client)
    use_lock(server, client)
    for name in "java-loser", "node-loser":
        lose_lock(server, client, name)
    election.expect_leader("java1")
    election.depose(client, "java1")
    election.expect_leader("node2")
    election.depose(client, "node2")
    election.expect_leader("java1")
    election.candidates.pop("java1").terminate()
    until("java1 resigns", lambda: contenders(client, ELECTION) == 0)
    for name, process in unconnected.items():
        expect_failure(name, process, f"cannot connect to {nowhere}")
    client.stop()


main(test, lambda: client_version("curator-recipes", "libcurator-recipes-java"))
