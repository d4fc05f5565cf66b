"""HBase with Kerberos protects its nodes, and keeps its rows through a kill of the leader and a change of master."""

import os

from kazoo.exceptions import NoAuthError

from environment import Server, main
from harness import until, write
from jvm import Dialog, class_path, compile_class, jar_version, java_options
from sasl_login import DIRECTORY, java_properties, kazoo_options, principal_of, zookeeper_options
from zookeeper_server import JAVA

OPENED = ("java.base/java.nio", "java.base/sun.nio.ch", "java.base/java.lang", "java.base/jdk.internal.misc",
          "java.security.jgss/sun.security.krb5")


def configure(server: Server) -> None:
    settings = {"hbase.rootdir": f"file://{os.getcwd()}/hbase", "hbase.tmp.dir": f"{os.getcwd()}/tmp",
                "hbase.zookeeper.quorum": server.hosts, "hbase.cluster.distributed": "true",
                "hbase.unsafe.stream.capability.enforce": "false", "hbase.wal.provider": "filesystem",
                "hbase.security.authentication": "kerberos", "hadoop.security.authentication": "kerberos",
                "hbase.master.hostname": "localhost", "hbase.unsafe.regionserver.hostname": "localhost",
                "hbase.master.wait.on.regionservers.mintostart": 1, "hbase.regionserver.handler.count": 5}
    for role in "master", "regionserver":
        settings.update({f"hbase.{role}.kerberos.principal": principal_of("hbase"), f"hbase.{role}.port": 0,
                         f"hbase.{role}.keytab.file": DIRECTORY / "hbase.keytab", f"hbase.{role}.info.port": -1,
                         f"hbase.{role}.ipc.address": "127.0.0.1"})
    properties = (f"<property><name>{name}</name><value>{value}</value></property>" for name, value in settings.items())
    write("hbase-site.xml", f"<configuration>{''.join(properties)}</configuration>")
    write("log4j.properties", "log4j.rootLogger=WARN,errors\nlog4j.appender.errors=org.apache.log4j.ConsoleAppender\n"
          "log4j.appender.errors.target=System.err\nlog4j.appender.errors.layout=org.apache.log4j.SimpleLayout\n")


def expect_protection(client) -> None:
    assert ("sasl", "hbase") in [entry.id for entry in client.get_acls("/hbase/master")[0]]
    for forbidden in lambda: client.delete("/hbase/master"), lambda: client.get("/hbase/running"):
        try:
            forbidden()
        except NoAuthError:
            continue
        raise AssertionError("another principal can use HBase's nodes")


def test(server: Server) -> None:
    server.grant("/hbase")
    server.use_host_name()
    configure(server)
    compile_class("SecureHBase", "hbase")
    hbase = Dialog("hbase", *JAVA, *(f"--add-opens={package}=ALL-UNNAMED" for package in OPENED), "-cp",
                   class_path("hbase"), *java_options(java_properties("Client", "hbase", True)), "SecureHBase")
    assert hbase.ask("fill first") == "100"
    client = server.kazoo(sasl_options=kazoo_options("alice", True))
    expect_protection(client)

    def master() -> int:
        stat = client.retry(client.exists, "/hbase/master")
        return stat.ephemeralOwner if stat else 0

    first_master = master()
    server.crash()
    assert hbase.ask("fill after-crash") == "100"
    assert master() == first_master, "the master has lost its session"
    hbase.ask("stop master")
    until("the backup master takes over", lambda: master() not in (0, first_master))
    assert hbase.ask("fill after-failover") == hbase.ask("count first") == "100"


main(test, lambda: jar_version("hbase", "hbase-server"), zookeeper_options(is_kerberos=True, is_required=True))
