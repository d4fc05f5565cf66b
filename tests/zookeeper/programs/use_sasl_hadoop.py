"""Hadoop's elector, with 80 s tickets, keeps its role through a key rotation, a full disk and a rolling restart."""

import os
import re
import subprocess
import time

from environment import Server, main
from harness import read, until, write
from jvm import Dialog, class_path, compile_class, jar_version, java_options
from sasl_login import DIRECTORY, java_properties
from zookeeper_server import JAVA

TICKET_S = 80


def kadmin(*commands: str) -> None:
    subprocess.run(["kadmin.local", "-r", "SYNOD.TEST"], input="\n".join(commands) + "\n", text=True, check=True,
                   capture_output=True)


class Electors:
    """The first one is active from the start, and no other role may ever appear."""

    def __init__(self, hosts: str) -> None:
        self.dialog = Dialog("electors", *JAVA, "-cp", class_path("hadoop"),
                             *java_options(java_properties("Client", "rm", True)), "Electors", hosts)
        self.expected: dict[str, str] = {}

    def roles(self) -> dict[str, str]:
        return dict(word.split("=") for word in self.dialog.ask("roles all").split())

    def are_as_expected(self) -> bool:
        roles = self.roles()
        assert all(role in ("", self.expected[name]) for name, role in roles.items()), roles
        return roles == self.expected

    def join(self) -> None:
        name = f"e{len(self.expected)}"
        self.expected[name] = "standby" if self.expected else "active"
        self.dialog.ask(f"join {name}")
        until(f"{name} is {self.expected[name]}", self.are_as_expected)


def test(server: Server) -> None:
    kadmin(f'addprinc -randkey -maxlife "{TICKET_S} seconds" rm/localhost',
           f"ktadd -k {DIRECTORY}/rm.keytab rm/localhost")
    server.grant("/yarn-leader-election")
    server.use_host_name()
    write("log4j.properties", "log4j.rootLogger=INFO,errors\nlog4j.appender.errors=org.apache.log4j.ConsoleAppender\n"
          "log4j.appender.errors.target=System.err\nlog4j.appender.errors.layout=org.apache.log4j.SimpleLayout\n")
    compile_class("Electors", "hadoop")
    electors = Electors(server.hosts)
    electors.join()
    electors.join()

    kadmin(f"ktadd -k {DIRECTORY}/zookeeper.keytab zookeeper/localhost")
    rotated = time.monotonic()
    electors.join()
    until("every ticket for the old key has expired",
          lambda: electors.are_as_expected() and time.monotonic() > rotated + TICKET_S)
    electors.join()

    server.inject("fill_disk")
    for _ in range(30):  # a client chooses its member at random
        electors.join()
        if not server.is_synod or re.search("GSSAPI: .*No space", read(os.environ["FULL_MEMBER_LOG"])):
            break
    else:
        raise AssertionError("no login has met the full disk")
    server.inject("free_disk")

    server.restart()
    electors.join()
    for name in list(electors.expected)[2:]:
        electors.dialog.ask(f"quit {name}")
    assert electors.roles() == {"e0": "active", "e1": "standby"}
    electors.dialog.ask("quit e0")
    until("the standby takes over", lambda: electors.roles() == {"e1": "standby,active"})


main(test, lambda: jar_version("hadoop", "hadoop-common"))
