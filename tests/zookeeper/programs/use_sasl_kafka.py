"""Two running Kafka brokers with DIGEST-MD5 and zookeeper.set.acl move to Synod, and survive a kill of the leader."""

from kazoo.exceptions import NoAuthError

from environment import Server, main
from harness import write
from jvm import compile_class, jar_version, java_options
from migration import Migration
from sasl_login import java_properties, kazoo_options, zookeeper_options
from use_kafka import Clients, Registry, start_broker

BROKERS = [1, 2]
SOURCE = zookeeper_options(is_kerberos=False, is_required=True)


def expect_protection(server: Server, topic: str) -> None:
    path = f"/kafka/brokers/topics/{topic}"
    stranger = server.kazoo(sasl_options=kazoo_options("bob", False))
    acl = sorted((*entry.id, entry.perms) for entry in stranger.retry(stranger.get_acls, path)[0])
    assert acl == [("sasl", "kafka", 31), ("world", "anyone", 1)], acl
    try:
        stranger.retry(stranger.set, path, b"")
    except NoAuthError:
        return stranger.stop()
    raise AssertionError(f"another login has written to {path}")


def test(server: Server) -> None:
    server.grant("/kafka")
    server.kazoo_options = {"sasl_options": kazoo_options("kafka", False)}
    compile_class("KafkaClients", "kafka")
    jaas = java_options(java_properties("Client", "kafka", False))
    settings = {"zookeeper.set.acl": "true", "offsets.topic.replication.factor": 2}
    write("login", "kafka:kafka-secret\n")
    with Migration(server, "--source-sasl", "login", **SOURCE) as migration:
        brokers = {broker: start_broker(broker, f"{migration.hosts}/kafka", *jaas, **settings) for broker in BROKERS}
        clients = Clients(BROKERS)
        clients.create("orders", 2)
        clients.ask("produce")
        clients.expect_progress("on ZooKeeper")
        migration.follow()
        migration.switch("/kafka/brokers/ids")
    registry = Registry(server)
    registry.expect_brokers(BROKERS)
    clients.expect_progress("after the switch")
    server.crash()
    clients.create("after-crash", 2)
    clients.expect_progress("after the crash")
    for topic in "orders", "after-crash":
        expect_protection(server, topic)

    # The last step of the manual: only the connect string changes.
    brokers[1].terminate()
    brokers[1].wait()
    start_broker(1, f"{server.hosts}/kafka", *jaas, **settings)
    registry.expect_brokers(BROKERS)
    clients.expect_in_sync("orders", 2)
    clients.expect_progress("after a broker's restart")
    clients.expect_no_loss()


main(test, lambda: jar_version("kafka", "kafka_2.13"), SOURCE)
