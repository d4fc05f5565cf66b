"""Two ClickHouse servers keep a replicated table."""

import os

from environment import debian_version, main
from harness import fetch, start, until, write

USERS = """<yandex><profiles><default><background_pool_size>2</background_pool_size></default></profiles>
<users><default><password/><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>
</default></users><quotas><default/></quotas></yandex>"""


class Replica:
    def __init__(self, server, number):
        self.name, self.port = f"replica{number}", 8123 + number
        nodes = "".join("<node><host>{}</host><port>{}</port></node>".format(*address.split(":"))
                        for address in server.addresses)
        os.mkdir(self.name)
        write(f"{self.name}/users.xml", USERS)
        write(f"{self.name}/config.xml", f"""<yandex>
            <logger><level>information</level><console>1</console></logger>
            <listen_host>127.0.0.1</listen_host><http_port>{self.port}</http_port><tcp_port>{9000 + number}</tcp_port>
            <interserver_http_host>127.0.0.1</interserver_http_host>
            <interserver_http_port>{9010 + number}</interserver_http_port>
            <path>{os.path.abspath(self.name)}/data/</path><mark_cache_size>1000000</mark_cache_size>
            <users_config>users.xml</users_config><zookeeper>{nodes}</zookeeper></yandex>""")
        self.start()
        until(f"{self.name} has the table", lambda: self.query(
            "create table if not exists events (day Date, id UInt64) engine = "
            f"ReplicatedMergeTree('/clickhouse/events', '{self.name}') partition by day order by id") == "")

    def start(self):
        self.process = start(self.name, "clickhouse-server", f"--config-file={self.name}/config.xml")

    def query(self, statement):
        status, body = fetch(f"http://127.0.0.1:{self.port}/", "POST", statement.encode())
        if status != 200:
            raise OSError(body.decode())
        return body.decode().strip()

    def insert(self, first, count):
        """A repeated insert is dropped as a duplicate, so it can be retried."""
        until(f"{self.name} inserts", lambda: self.query(
            f"insert into events select toDate(number % 3 + 17000), number from numbers({first}, {count})") == "")


def expect(what, replicas, statement, result):
    until(what, lambda: all(replica.query(statement) == result for replica in replicas))


def test(server):
    both = first, second = Replica(server, 0), Replica(server, 1)
    rows = "select count(), uniqExact(id) from events"
    first.insert(0, 300)
    second.insert(0, 300)
    second.insert(300, 300)
    expect("both have each row once", both, rows, "600\t600")
    server.crash()
    second.process.kill()
    second.process.wait()
    first.insert(600, 300)
    second.start()
    expect("a restarted replica catches up", both, rows, "900\t900")
    until("a mutation is accepted", lambda: first.query("alter table events delete where id >= 100") == "")
    expect("both apply it", both, rows, "100\t100")
    expect("both are active", both, "select active_replicas, is_readonly from system.replicas", "2\t0")
    for replica in both:
        until(f"{replica.name} drops the table", lambda: replica.query("drop table if exists events") == "")
    expect("its nodes are gone", both, "select count() from system.zookeeper where path = '/clickhouse'", "0")


main(test, lambda: debian_version("clickhouse-common"))
