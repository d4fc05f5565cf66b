"""Patroni keeps two PostgreSQL servers through a switchover, a crash of the leader and one of the primary."""

import json
import types

import check_patroni
from environment import main
from harness import run, until


class Node(check_patroni.Node):
    def __init__(self, server, number):
        self.hosts = server.addresses
        super().__init__(types.SimpleNamespace(addresses=server.addresses * 2, scheme="", token=""), number)

    def _configuration(self, server):
        configuration = {**super()._configuration(server), "zookeeper": {"hosts": self.hosts}}
        del configuration["consul"]
        configuration["bootstrap"]["dcs"].update(ttl=20, loop_wait=3, retry_timeout=8)
        return configuration


def replicate(primary, replica, number):
    until(f"{primary.name} commits",
          lambda: primary.has_role("primary") and primary.execute(f"create table if not exists t{number} ()") == [])
    until(f"{replica.name} replicates",
          lambda: replica.has_role("replica") and replica.execute(f"select * from t{number}") == [])


def test(server):
    first = Node(server, 0)
    until("the first node becomes the primary", lambda: first.has_role("primary"))
    second = Node(server, 1)
    replicate(first, second, 1)
    until("patronictl lists both", lambda: [member["State"] for member in json.loads(
        run("patronictl", "-c", "node0.yml", "list", "-f", "json"))] == ["running", "running"])
    # Patroni refuses if the candidate's API takes 2 s to respond, and patronictl exits with 0 even then.
    until("the switchover succeeds", lambda: second.has_role("primary") or "Successfully" in run(
        "patronictl", "-c", "node0.yml", "switchover", "--candidate", second.name, "--force"))
    replicate(second, first, 2)
    server.crash()
    until("there is a primary after the crash", lambda: first.has_role("primary") or second.has_role("primary"))
    primary, replica = (first, second) if first.has_role("primary") else (second, first)
    replicate(primary, replica, 3)
    primary.crash()
    until("the replica takes over when the session expires", lambda: replica.has_role("primary"))


main(test, lambda: run("patroni", "--version"))
