"""Patroni keeps two PostgreSQL servers, and never has two primaries."""

import glob
import json
import os
import shutil
import signal
import threading
import time

import psycopg2

from harness import fetch, main, read, run, start, until, write
from relays import Relay

PERMISSIONS = {"/service/shop": "all", "/services/shop": "all"}


class Node:
    """Patroni and its PostgreSQL.  All its links to the ensemble and to the other node pass through relays."""

    def __init__(self, server, number):
        self.name = f"node{number}"
        self.api, self.sql_port = f"127.0.0.1:{8008 + number}", 5432 + number
        self.relays = [Relay(address, host="0.0.0.0").start()  # members on another host run health checks through it
                       for address in (server.addresses[number], self.api, f"127.0.0.1:{self.sql_port}")]
        self.service_port = self.relays[2].port
        self.home = os.path.abspath(self.name)
        os.mkdir(self.home)
        shutil.chown(self.home, "postgres")
        write(f"{self.name}.yml", json.dumps(self._configuration(server)))
        self.process = start(self.name, "patroni", f"{self.name}.yml", env={"HOME": self.home}, user="postgres")

    def _configuration(self, server):
        consul = {"host": self.relays[0].address, "scheme": server.scheme, "register_service": True}
        if server.token:
            consul.update(token=server.token, cacert=server.ca, verify=True)
        return {
            "scope": "shop", "name": self.name, "consul": consul, "watchdog": {"mode": "off"},
            "restapi": {"listen": self.api, "connect_address": self.relays[1].address},
            "bootstrap": {
                # Patroni steps down after 21 s, or after 33 s on a busy host.  Half of this TTL is too short for both.
                "dcs": {"ttl": 36, "postgresql": {"use_pg_rewind": True}},
                "initdb": ["no-sync", "data-checksums"],
                "pg_hba": ["host replication all 127.0.0.1/32 trust", "host all all 127.0.0.1/32 trust"],
            },
            "postgresql": {
                "listen": f"127.0.0.1:{self.sql_port}", "connect_address": self.relays[2].address,
                "bin_dir": max(glob.glob("/usr/lib/postgresql/*/bin")), "data_dir": f"{self.home}/data",
                "authentication": {"replication": {"username": "replicator"}, "superuser": {"username": "postgres"}},
                "basebackup": [{"checkpoint": "fast"}, "no-sync"],
                "parameters": {"unix_socket_directories": self.home, "fsync": "off"},
            },
        }

    def has_role(self, role):
        return fetch(f"http://{self.api}/{role}")[0] == 200

    def execute(self, statement):
        """Return the rows, or None if the statement failed."""
        try:
            connection = psycopg2.connect(host="127.0.0.1", port=self.sql_port, user="postgres", connect_timeout=5)
            try:
                connection.autocommit = True
                cursor = connection.cursor()
                cursor.execute(statement)
                return cursor.fetchall() if cursor.description else []
            finally:
                connection.close()
        except psycopg2.Error:
            return None

    def set_connected(self, is_connected):
        for relay in self.relays:
            relay.resume() if is_connected else relay.pause()

    def crash(self):
        self.process.kill()
        os.kill(int(read(f"{self.home}/data/postmaster.pid").split()[0]), signal.SIGQUIT)


class Writer(threading.Thread):
    """Keeps inserting rows at one node, and records when each committed insert began and ended."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.commits, self.is_stopped = node, [], threading.Event()
        self.start()

    def run(self):
        while not self.is_stopped.wait(0.25):
            begun = time.monotonic()
            if self.node.execute("insert into orders values (2)") is not None:
                self.commits.append((begun, time.monotonic()))


def expect_roles(server, primary, replica):
    until(f"{primary.name} is the primary", lambda: primary.has_role("primary"))
    until(f"{replica.name} is a replica", lambda: replica.has_role("replica"))
    until("both are found by their tags, with passing checks", lambda:
          server.passing_ports("shop", "primary") == [primary.service_port] and
          server.passing_ports("shop", "replica") == [replica.service_port])


def partition(server, old, new):
    old_writer, new_writer = Writer(old), Writer(new)
    until("the primary commits", lambda: old_writer.commits)
    old.set_connected(False)
    cut = time.monotonic()
    until("the replica is promoted and commits", lambda: new_writer.commits)
    until("the isolated primary is demoted", lambda: old.execute("select pg_is_in_recovery()") == [(True,)])
    for writer in old_writer, new_writer:
        writer.is_stopped.set()
        writer.join()
    last_old, first_new = old_writer.commits[-1][0] - cut, new_writer.commits[0][1] - cut
    print(f"after the cut, the old primary's last commit: {last_old:.1f} s; the new one's first: {first_new:.1f} s")
    assert last_old < first_new, "there were two primaries"
    until("only the new primary passes its check", lambda: server.passing_ports("shop") == [new.service_port])
    old.set_connected(True)


def test(server):
    first = Node(server, 0)
    until("the first node becomes the primary", lambda: first.has_role("primary"))
    second = Node(server, 1)
    expect_roles(server, first, second)
    assert first.execute("create table orders as select 1") is not None
    until("a row is replicated", lambda: second.execute("select count(*) from orders") == [(1,)])
    assert len(json.loads(run("patronictl", "-c", "node0.yml", "list", "-f", "json"))) == 2
    server.lose_member("service/shop/leader")

    run("patronictl", "-c", "node0.yml", "switchover", "--candidate", second.name, "--force")
    expect_roles(server, second, first)

    partition(server, second, first)
    expect_roles(server, first, second)
    assert first.execute("insert into orders values (3)") is not None
    until("the old primary replicates again",
          lambda: second.execute("select * from orders order by 1 desc limit 1") == [(3,)])

    first.crash()
    until("the replica takes over after a crash", lambda: second.has_role("primary"))
    until("only the survivor passes its check", lambda: server.passing_ports("shop") == [second.service_port])


if __name__ == "__main__":
    main(test, ["patroni", "--version"], PERMISSIONS, has_own_host=True)
