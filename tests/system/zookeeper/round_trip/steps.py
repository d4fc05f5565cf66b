"""Follows docs/compatibility/zookeeper-migration.md to Synod or back, as $MOVE says, while Workers.java keeps running.

The commands are the page's code blocks.  Only their addresses and directories are replaced.
"""

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import textwrap

import wire
from driver import DIRECTORY, ZOOKEEPER, case, run
from relays import Relay
from waiting import retry, wait_until
from zookeeper_server import JAR, JAVA

PAGE = pathlib.Path("docs/compatibility/zookeeper-migration.md").read_text()
CURATOR = os.environ.get("ZOOKEEPER_JARS", f"{JAR}:/usr/share/java/curator-recipes.jar:/usr/share/java/slf4j-nop.jar")
MEMBERS = list(ZOOKEEPER.values())
WAIT_S = 300
processes = contextlib.ExitStack()


def start(name, *command, **options):
    with open(DIRECTORY / f"{name}.out", "w") as output, open(DIRECTORY / f"{name}.err", "w") as errors:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=errors, **options)
    processes.callback(process.wait)
    processes.callback(process.kill)
    return process


def lines(name):
    return (DIRECTORY / name).read_text().split("\n")[:-1]


class Server:
    """One of ZooKeeper's three."""

    def __init__(self, number):
        self.name, self.address = f"zk{number}", f"127.0.1.{number}:2181"
        self.data = DIRECTORY / self.name
        self.data.mkdir()
        (self.data / "myid").write_text(str(number))
        (self.data / "zoo.cfg").write_text("\n".join([
            "tickTime=2000", "initLimit=30", "syncLimit=15", f"dataDir={self.data}", "clientPort=2181",
            f"clientPortAddress=127.0.1.{number}", "admin.enableServer=false", "forceSync=no", "preAllocSize=1024",
            "extendedTypesEnabled=true", *(f"server.{n}=127.0.1.{n}:2888:3888" for n in (1, 2, 3))]))

    def start(self):
        self.process = start(self.name, *JAVA, "-cp", JAR, "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                             self.data / "zoo.cfg")

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def mode(self):
        assert self.process.poll() is None, lines(f"{self.name}.err")
        with contextlib.suppress(OSError):
            return "".join(re.findall(r"Mode: (\w+)", wire.four_letter(self.address, "srvr")))


SERVERS = [Server(number) for number in (1, 2, 3)]
RELAYS = [Relay(server.address).start() for server in SERVERS[:2]]


def start_zookeeper(servers=SERVERS):
    """Return the leader."""
    for server in servers:
        server.start()
    wait_until(lambda: all(server.mode() for server in SERVERS), "ZooKeeper serves", WAIT_S, pause_s=0.3)
    return leader()


def leader():
    return next(server for server in SERVERS if server.mode() == "leader")


def block(heading, index=0, server=None):
    section = re.search(rf"^#+ {heading}\n(.*?)^#", PAGE, re.M | re.S).group(1)
    text = textwrap.dedent(re.findall(r"^ *```sh\n(.*?)^ *```", section, re.M | re.S)[index])
    for printed, actual in {"zk1:2181,zk2:2181,zk3:2181": ",".join(each.address for each in SERVERS),
                            "10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181": ",".join(MEMBERS),
                            "/usr/share/java/zookeeper.jar": f"'{JAR}'", "examples/": f"{os.getcwd()}/examples/",
                            "/var/lib/zookeeper": str(server and server.data)}.items():
        text = text.replace(printed, actual)
    return text


def shell(script):
    return subprocess.check_output(["bash", "-eu", "-o", "pipefail", "-c", script], cwd=DIRECTORY, text=True,
                                   timeout=WAIT_S)


def call(address, *requests, **options):
    def attempt():
        with wire.Client(address, **options) as client:
            results = [client.ok(request) for request in requests]
            client.call(wire.close_session())
            return results
    return retry(attempt, ConnectionError, WAIT_S)


def stored(address):
    return {f"/app/log/{name}" for name in call(address, wire.sync(), wire.get_children("/app/log"))[1]}


def acknowledged():
    """Return the workers' nodes in order, and check that they never had two leaders."""
    leaders, paths = set(), []
    for event, subject in map(str.split, lines("workers.out")):
        if event == "wrote":
            paths.append(subject)
        else:
            (leaders.add if event == "leads" else leaders.discard)(subject)
        assert len(leaders) <= 1, "two workers lead"
    return paths


def await_writes():
    count = len(acknowledged())
    wait_until(lambda: len(acknowledged()) > count + 3, lambda: f"writes: {lines('workers.err')[-5:]}", WAIT_S)


@contextlib.contextmanager
def blocked_until_redirected(addresses):
    """Drop the workers' packets, which they notice last.  The former leader stays blocked until the other leads."""
    last = [line.split()[1] for line in lines("workers.out") if line.startswith("leads")][-1]
    for relay in RELAYS:
        relay.pause()
    yield
    for relay, address in sorted(zip(RELAYS, addresses), key=lambda pair: pair[0].address == last):
        relay.redirect(address)
        await_writes()
    wait_until(lambda: len(call(addresses[0], wire.get_children("/app/leader"))[0]) == 2, "both contend", WAIT_S)


def switch_to_synod(while_blocked):
    def says(text):
        return text in "".join(lines("import.out")[-1:])

    follower = start("import", "bash", "-c", "exec " + block("Switching over"))
    wait_until(lambda: says("ZooKeeper still has"), lambda: f"ephemeral nodes in {lines('import.out')}", WAIT_S)
    with blocked_until_redirected(MEMBERS):
        wait_until(lambda: says("no ephemeral node is left"), "the sessions expire", WAIT_S)
        while_blocked()
        follower.send_signal(signal.SIGTERM)
        assert follower.wait(WAIT_S) == 0, lines("import.err")
        assert any(line.endswith(": verified") for line in lines("import.out"))
        assert not any("do not switch" in line for line in lines("import.err"))
        assert any("/zookeeper/config: skipped" in line for line in lines("import.err"))


@contextlib.contextmanager
def going_back():
    assert "ZooKeeper client" in shell("synod session ls")
    with blocked_until_redirected([server.address for server in SERVERS]):
        assert "ZooKeeper client" not in shell(block("Going back to ZooKeeper"))
        for server in SERVERS:
            server.stop()
        yield
        start_zookeeper()
        shell(block("Going back to ZooKeeper", 1))


def fill_zookeeper():
    call(start_zookeeper().address, wire.create("/app"), wire.create("/app/log"), wire.create("/app/leader"),
         wire.create("/app/ttl", mode=wire.TTL, ttl_ms=3600000), wire.create("/app/box", mode=wire.CONTAINER),
         wire.create("/app/worker", mode=wire.CONTAINER),
         wire.create("/app/worker/touch", mode=wire.TTL, ttl_ms=3600000))


def start_workers():
    start("workers", *JAVA, "-cp", CURATOR, pathlib.Path(__file__).with_name("Workers.java"),
          *(relay.address for relay in RELAYS))
    await_writes()


def start_workers_on_synod():
    fill_zookeeper()
    shell(block("Switching over").replace(" --follow", ""))
    for relay, address in zip(RELAYS, MEMBERS):
        relay.redirect(address)
    start_workers()


def the_workers_move_to_synod():
    def list_ttl_nodes():
        former = leader()
        former.stop()
        listed = shell(block("TTL nodes", server=start_zookeeper([former]))).split()
        assert sorted(listed) == ["/app/ttl", "/app/worker"], listed

    fill_zookeeper()
    start_workers()
    switch_to_synod(list_ttl_nodes)
    assert set(acknowledged()) <= stored(MEMBERS[0])


def they_go_back_and_discard_its_writes():
    start_workers_on_synod()
    with going_back():
        count = len(acknowledged())
        epoch = shell(block("Discarding Synod's writes")).strip()
        for server in SERVERS:
            shell(re.sub(r"^epoch=\d+", f"epoch={epoch}", block("Discarding Synod's writes", 1, server)))
    assert set(acknowledged()[count:]) <= stored(SERVERS[0].address)
    assert acknowledged()[count] in acknowledged()[:count], "the sequence continues from the switch"


def they_go_back_with_its_writes():
    start_workers_on_synod()
    with going_back():
        written = stored(MEMBERS[0])
        shell(block("Keeping Synod's writes"))
        for server in SERVERS:
            shell(block("Keeping Synod's writes", 1, server))
    paths = acknowledged()
    assert paths == sorted(set(paths)), "a sequence number has gone back"
    for server in SERVERS:
        assert written | set(paths) <= stored(server.address)


case({"switch": the_workers_move_to_synod, "discard": they_go_back_and_discard_its_writes,
      "keep": they_go_back_with_its_writes}[os.environ.get("MOVE", "switch")])
with processes:
    run(in_order=True)
