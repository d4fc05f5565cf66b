"""Three running Kafka brokers move from ZooKeeper to Synod, and lose no acknowledged message through faults.

A broker that starts after the switch connects to the members directly, with TLS.
"""

import json
import os
import subprocess

from environment import Server, main
from harness import start, until, write
from jvm import Dialog, class_path, compile_class, jar_version, key_store
from migration import Migration
from zookeeper_server import JAVA

KAFKA = [*JAVA, "-cp", class_path("kafka")]
BROKERS = [1, 2, 3]
SINGLE_BROKER = 4


def address(broker: int) -> str:
    return f"127.0.0.1:{9090 + broker}"


def start_broker(broker: int, hosts: str, *java_options: str, **settings: object) -> "subprocess.Popen[bytes]":
    settings = {"broker.id": broker, "listeners": f"PLAINTEXT://{address(broker)}", "zookeeper.connect": hosts,
                "log.dirs": os.path.abspath(f"broker-{broker}"), "min.insync.replicas": 2, **settings}
    write(f"broker-{broker}.properties", "".join(f"{name}={value}\n" for name, value in settings.items()))
    return start(f"broker-{broker}", *KAFKA, *java_options, "kafka.Kafka", f"broker-{broker}.properties")


def tls_settings(server: Server) -> dict[str, str]:
    if not server.credentials:
        return {}
    return {"zookeeper.ssl.client.enable": "true",
            "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
            "zookeeper.ssl.keystore.location": key_store(server), "zookeeper.ssl.keystore.type": "PEM",
            "zookeeper.ssl.truststore.location": f"{server.credentials}/members.crt",
            "zookeeper.ssl.truststore.type": "PEM"}


class Clients(Dialog):
    def __init__(self, brokers: list[int]) -> None:
        super().__init__("clients", *KAFKA, "KafkaClients", ",".join(map(address, brokers)))

    def expect_in_sync(self, topic: str, replicas: int) -> None:
        until(f"each partition of {topic} has {replicas} replicas in sync",
              lambda: self.ask(f"in-sync {topic}").split() == [str(replicas)] * 3)

    def create(self, topic: str, replicas: int) -> None:
        """This needs a working controller.  A request that has timed out may still create the topic."""
        until(f"{topic} is created", lambda: self.ask(f"create {topic} {replicas}") == "created" or
              self.ask(f"in-sync {topic}") != "failed")
        self.expect_in_sync(topic, replicas)

    def acknowledged(self) -> list[int]:
        return [int(count) for count in self.ask("acknowledged").split()]

    def expect_progress(self, when: str) -> None:
        before = self.acknowledged()
        until(f"every partition takes messages {when}",
              lambda: all(now >= then + 5 for now, then in zip(self.acknowledged(), before)))

    def expect_no_loss(self) -> None:
        missing = self.ask("missing")
        print(f"{missing} acknowledged messages are missing", flush=True)
        assert missing.startswith("0 of ")


class Registry:
    """What the brokers have stored in the server under test."""

    def __init__(self, server: Server) -> None:
        self._client = server.kazoo()

    def children(self, path: str) -> list[str]:
        return sorted(self._client.retry(self._client.get_children, f"/kafka{path}"))

    def expect_brokers(self, brokers: list[int]) -> None:
        until(f"the brokers {brokers} are registered", lambda: self.children("/brokers/ids") == list(map(str, brokers)))

    def controller(self) -> tuple[int, int]:
        """Return its id and its epoch."""
        until("there is a controller", lambda: "controller" in self.children(""))
        record, epoch = (self._client.retry(self._client.get, f"/kafka/{name}")[0]
                         for name in ("controller", "controller_epoch"))
        return json.loads(record)["brokerid"], int(epoch)


def survive_server_faults(server: Server, clients: Clients, registry: Registry) -> None:
    controller = registry.controller()
    for topic, fault in ("after-crash", server.crash), ("after-restart", server.restart):
        fault()
        clients.create(topic, 3)
        clients.expect_progress(topic.replace("-", " the "))
    assert registry.controller() == controller or not server.is_synod, "the controller has lost its session"
    assert clients.ask("delete after-crash") == "deleted"
    until("the topic's nodes are deleted", lambda: "after-crash" not in registry.children("/brokers/topics"))


def survive_controller_crash(server: Server, clients: Clients, registry: Registry,
                             brokers: dict[int, "subprocess.Popen[bytes]"]) -> None:
    crashed, epoch = registry.controller()
    brokers[crashed].kill()
    registry.expect_brokers([broker for broker in BROKERS if broker != crashed])
    successor, next_epoch = registry.controller()
    assert successor != crashed and next_epoch > epoch, (successor, next_epoch)
    clients.expect_in_sync("orders", 2)
    clients.expect_progress("without the first controller")
    brokers[crashed] = start_broker(crashed, f"{server.hosts}/kafka", **tls_settings(server))
    registry.expect_brokers(BROKERS)
    clients.expect_in_sync("orders", 3)


def start_new_cluster(server: Server) -> None:
    """The first broker creates its chroot and all other nodes."""
    server.grant("/new")
    start_broker(SINGLE_BROKER, f"{server.hosts}/new", **{**tls_settings(server), "min.insync.replicas": 1})
    clients = Clients([SINGLE_BROKER])
    clients.create("orders", 1)
    clients.ask("produce")
    clients.expect_progress("in a new cluster")
    clients.expect_no_loss()


def test(server: Server) -> None:
    server.grant("/kafka")
    compile_class("KafkaClients", "kafka")
    with Migration(server) as migration:
        brokers = {broker: start_broker(broker, f"{migration.hosts}/kafka") for broker in BROKERS}
        clients = Clients(BROKERS)
        clients.create("orders", 3)
        clients.ask("produce")
        clients.expect_progress("on ZooKeeper")
        migration.follow()
        clients.create("during-import", 3)
        migration.switch("/kafka/brokers/ids")
    registry = Registry(server)
    registry.expect_brokers(BROKERS)
    for topic in "orders", "during-import":
        clients.expect_in_sync(topic, 3)
    clients.expect_progress("after the switch")
    survive_server_faults(server, clients, registry)
    survive_controller_crash(server, clients, registry, brokers)
    clients.expect_no_loss()
    for process in clients.process, *brokers.values():
        process.kill()
    start_new_cluster(server)


if __name__ == "__main__":
    main(test, lambda: jar_version("kafka", "kafka_2.13"))
