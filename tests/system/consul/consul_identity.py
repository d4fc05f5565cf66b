"""The steps of consul_identity.sh.

The members have no TLS, because they move between addresses.  consul_hosts.sh covers host names with TLS.
"""
import contextlib
import http.client
import json
import os
import subprocess
import tempfile
from pathlib import Path
from typing import Any, NamedTuple

from driver import case, run
from hosts import Host, run_ip
from waiting import wait_until

SYNODD, RELEASED_SYNODD = (str(Path(os.environ[name], "synodd").resolve()) for name in ("SYNOD_BIN", "OLD_BIN"))
CURRENT_LEVEL = int(os.environ["CURRENT_LEVEL"])
HTTP_PORT, PORT = 7480, 8080
TTL = {"TTL": "1h", "Status": "passing"}
CONTAINER, NEIGHBOUR = "172.17.0.2", "172.17.0.3"


class Client(NamedTuple):
    host: Host
    member: str = "127.0.0.1"
    source: str = ""
    has_proxy: bool = False

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, str]:
        connection = http.client.HTTPConnection(self.member, HTTP_PORT, 120, (self.source, 0) if self.source else None)
        with contextlib.closing(connection):
            try:
                with self.host.entered():
                    connection.connect()
            except OSError as error:
                return 0, str(error)
            connection.request(method, "/v1/" + path, None if body is None else json.dumps(body),
                               {"X-Synod-Heartbeat": "1"} if self.has_proxy else {})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def put(self, path: str, body: Any = None, status: int = 200) -> None:
        result = self.ask("PUT", "agent/" + path, body)
        assert result[0] == status, (path, result)

    def get(self, path: str) -> Any:
        status, text = self.ask("GET", path)
        assert status == 200, (path, status, text)
        return json.loads(text)

    def register(self, name: str, **fields: Any) -> None:
        self.put("service/register", {"Name": name, "Port": PORT, "Check": TTL, **fields})

    def node(self) -> tuple[str, str]:
        agent = self.get("agent/self")["Member"]
        return agent["Name"], agent["Addr"]

    def instances(self, query: str) -> list[tuple[str, str]]:
        return sorted((entry["Node"]["Node"], entry["Service"]["Address"])
                      for entry in self.get("health/service/" + query))

    def addresses(self, query: str) -> list[str]:
        return sorted(address for _, address in self.instances(query))


def add_bridge(host: Host, name: str, *addresses: str) -> None:
    with host.entered():
        run_ip(f"link add {name} up type bridge", *(f"address add {address}/16 dev {name}" for address in addresses))


class Cluster:
    """The members a, b and c each have a machine.  OTHER has none, and SPARE is free."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="synod-")))
        self.hosts = {name: stack.enter_context(Host(number)) for number, name in enumerate("abc", 11)}
        self.other, self.spare = stack.enter_context(Host(21)), stack.enter_context(Host(22))
        self.processes: dict[str, subprocess.Popen] = {}
        self.reader = Client(self.other, self.hosts["a"].address)
        (self.directory / "nsswitch.conf").write_text("hosts: files\n")
        self.publish_names()
        for name in self.hosts:
            self.start(name, RELEASED_SYNODD)
        for name, host in self.hosts.items():
            add_bridge(host, "docker0", "172.17.0.1", CONTAINER, NEIGHBOUR)
            self.wait_for(name)
        self.wait_for_level(3)

    def publish_names(self, without: str = "") -> None:
        """As on Debian, a machine's own name means loopback.  And a has a second, wrong address for b."""
        for reader in self.hosts:
            lines = [f"{'127.0.1.1' if name == reader else host.address} {name}.test\n"
                     for name, host in self.hosts.items() if name != without]
            if reader == "a":
                lines.append(f"{self.other.address} b.test\n")
            with open(self.directory / f"{reader}.hosts", "w") as file:
                file.writelines(lines)

    def start(self, name: str, program: str = SYNODD) -> None:
        self.processes[name] = self.hosts[name].start(
            "unshare", "--mount", "sh", "-ec",
            f"mount --bind {name}.hosts /etc/hosts; mount --bind nsswitch.conf /etc/nsswitch.conf; exec \"$@\"", "-",
            "env", "RESOLV_MULTI=on", program, "--name", name, "--data", name, "--tls", "off",
            "--listen", "0.0.0.0:7401", "--clients", "0.0.0.0:7400", "--advertise", f"{name}.test:7400",
            "--http", f"[::]:{HTTP_PORT}", "--peers", "a=a.test:7401,b=b.test:7401,c=c.test:7401", cwd=self.directory)

    def wait_for(self, name: str) -> None:
        client = Client(self.hosts[name])
        wait_until(lambda: client.ask("PUT", "kv/up", 1)[0] == 200, f"{name} serves")

    def wait_for_level(self, level: int) -> None:
        wait_until(lambda: all(member.get("level") == level for member in self.reader.get("status")["members"]))

    def stop(self, name: str) -> None:
        self.processes[name].terminate()
        assert self.processes[name].wait() == 0


@case
def owners_keep_their_records_through_an_upgrade(cluster: Cluster) -> None:
    a, c = cluster.hosts["a"], cluster.hosts["c"]
    owners = {"loopback": Client(c), "container": Client(a, a.address, CONTAINER),
              "remote": Client(cluster.spare, c.address)}
    for name, client in owners.items():
        client.register(name)
        client.put("check/register", {"Name": "memory", **TTL})
    assert cluster.reader.instances("loopback") == [("c", "c.test")]

    def report() -> None:
        for name, client in owners.items():
            client.put("check/pass/service:" + name)
            client.put("check/pass/memory")

    for member in cluster.hosts:
        cluster.stop(member)
    for member in cluster.hosts:
        cluster.start(member)
    for member in cluster.hosts:
        cluster.wait_for(member)
    report()
    cluster.wait_for_level(CURRENT_LEVEL)
    wait_until(lambda: cluster.reader.instances("loopback") == [("c", c.address)], "an IP address replaces the name")
    report()
    for name, client in owners.items():
        client.put("service/deregister/" + name)
        client.put("check/deregister/memory")
        assert not cluster.reader.instances(name)
    assert "memory" not in {check["CheckID"] for check in cluster.reader.get("health/state/any")}


@case
def all_members_agree_on_each_host(cluster: Cluster) -> None:
    for member in cluster.hosts.values():
        for name, host in (*cluster.hosts.items(), (cluster.other.address, cluster.other)):
            wait_until(lambda: Client(host, member.address).node() == (name, host.address), (name, member.address))
    expected = [(name, host.address) for name, host in cluster.hosts.items()]
    for host in cluster.hosts.values():
        Client(host).register("local")
        for member in cluster.hosts.values():
            Client(host, member.address).put("check/pass/service:local")
    assert cluster.reader.instances("local?passing") == expected
    wait_until(lambda: [(node["Node"], node["Address"]) for node in cluster.reader.get("catalog/service/consul")] ==
               expected, "the members have IP addresses")
    assert [(agent["Name"], agent["Addr"]) for agent in cluster.reader.get("agent/members")] == expected


@case
def containers_belong_to_their_machine(cluster: Cluster) -> None:
    for host in cluster.hosts.values():
        Client(host, host.address, CONTAINER).register("boxed", Address=host.address)
    assert cluster.reader.instances("boxed") == [(name, host.address) for name, host in cluster.hosts.items()]
    a, b = cluster.hosts["a"], cluster.hosts["b"]
    Client(a, b.address).put("service/deregister/boxed")  # as through the machine's NAT
    assert [node for node, _ in cluster.reader.instances("boxed")] == ["b", "c"]

    first, second = (Client(a, a.address, source) for source in (CONTAINER, NEIGHBOUR))
    for client in first, second, Client(b, b.address, CONTAINER):
        client.register("own")
    second.put("check/fail/service:own")
    assert cluster.reader.instances("own?passing") == [("a", CONTAINER), ("b", CONTAINER)]
    for client, status in (first, "passing"), (second, "critical"):
        assert client.get("agent/checks")["service:own"]["Status"] == status
    first.put("service/deregister/own")
    first.put("service/deregister/own", status=404)
    assert cluster.reader.instances("own") == [("a", NEIGHBOUR), ("b", CONTAINER)]
    for address in NEIGHBOUR, "172.17.0.99":
        first.register("foreign", Address=address)
    assert cluster.reader.addresses("foreign") == ["172.17.0.99"]

    add_bridge(a, "br0", "172.30.0.1", "172.30.0.2")
    assert Client(a, a.address, "172.30.0.2").node()[0] == "172.30.0.2", "other bridges can lead to other machines"


@case
def a_client_owns_what_publishes_its_address(cluster: Cluster) -> None:
    six = "fd00:77::21"
    for host, address in (cluster.other, six), (cluster.hosts["a"], "fd00:77::11"):
        with host.entered():
            run_ip(f"address add {address}/64 dev eth0 nodad")
    over_four, over_six = cluster.reader, Client(cluster.other, "fd00:77::11")
    wait_until(lambda: over_six.ask("GET", "agent/self")[0] == 200)
    over_four.register("both", TaggedAddresses={"lan_ipv6": {"Address": six, "Port": PORT}})
    over_four.register("one", TaggedAddresses={"wan_ipv6": {"Address": six, "Port": PORT}})
    over_six.put("check/fail/service:both")
    assert not over_four.instances("both?passing")
    over_six.put("maintenance?enable=true", status=409)
    over_six.put("maintenance?enable=false")
    over_four.put("maintenance?enable=true")
    over_six.put("maintenance?enable=false", status=409)
    over_four.put("maintenance?enable=false")
    over_six.put("service/deregister/both")
    assert not over_four.instances("both")

    for path in "service/deregister/one", "check/deregister/service:one", "service/maintenance/one?enable=true":
        over_six.put(path, status=404)
    over_six.put("service/deregister/unknown")
    over_six._replace(has_proxy=True).put("service/deregister/one")
    assert over_four.instances("one?passing")


@case
def an_id_has_one_address_on_a_node(cluster: Cluster) -> None:
    script, first, second = cluster.reader, cluster.spare.address, cluster.hosts["b"].address
    for number, client in enumerate((script, script._replace(has_proxy=True), Client(cluster.hosts["a"]))):
        for address in first, second, first:
            client.register(f"moved{number}", Address=address)
            assert script.addresses(f"moved{number}") == [address]
    Client(cluster.hosts["a"]).register("moved0", Address=second)
    assert sorted(script.addresses("moved0")) == sorted((first, second)), "another node has its own instance"


@case
def a_superseded_instance_of_an_earlier_release_goes_with_its_id(cluster: Cluster) -> None:
    script, first, second = cluster.reader, cluster.spare.address, cluster.hosts["b"].address
    for action, left in (lambda: script.register("pair", Address=second), [second]), \
                        (lambda: script.put("service/deregister/pair"), []):
        script.register("pair", Address=first, Check={"CheckID": "_superseded", **TTL})
        name, = (child["name"] for child in script.get("tree/services/pair/")["children"])
        record = script.get("tree/services/pair/" + name)
        script.register("pair", Address=second)
        assert script.ask("PUT", "tree/services/pair/copy-of-" + name, record)[0] == 201
        assert script.addresses("pair") == sorted((first, second))
        action()
        assert script.addresses("pair") == left


@case
def a_stopped_member_leaves_its_address(cluster: Cluster) -> None:
    old, reader = cluster.hosts["c"], cluster.reader
    Client(old).put("check/register", {"Name": "disk", **TTL})
    cluster.stop("c")
    heir = Client(old, reader.member)
    wait_until(lambda: heir.node() == ("c", "c.test"), "the member is known only by its name")
    wait_until(lambda: heir.ask("PUT", "agent/check/pass/service:local")[0] == 200)
    heir.register("early")
    assert reader.instances("early") == [("c", old.address)]
    cluster.publish_names(without="c")
    wait_until(lambda: reader.instances("early?passing") == [(old.address, old.address)], "the name is gone")
    wait_until(lambda: heir.node()[0] == old.address)
    heir.register("late")

    new = cluster.hosts["c"] = cluster.spare
    cluster.publish_names()
    cluster.start("c")
    cluster.wait_for("c")
    wait_until(lambda: ("c", new.address) in reader.instances("local"), "the default address follows the member")
    wait_until(lambda: reader.get("catalog/node/c")["Node"]["Address"] == new.address)
    for check in "service:local", "disk":
        Client(new).put("check/pass/" + check)
    for name in "early", "late":
        heir.put("check/pass/service:" + name)
        assert reader.instances(name + "?passing") == [(old.address, old.address)]


with contextlib.ExitStack() as resources:
    CLUSTER = Cluster(resources)
    run(lambda step: step(CLUSTER), in_order=True)
    for member in CLUSTER.hosts:
        CLUSTER.stop(member)
