"""Two Vault servers store their data and elect the active one, with Go's ZooKeeper client."""

import json

from kazoo.security import make_digest_acl_credential

import check_vault
from environment import main
from harness import run, start, until, write


class Vault(check_vault.Vault):
    def __init__(self, server, number):
        self.port = 8200 + 10 * number
        self.url = f"http://127.0.0.1:{self.port}"
        storage = {"address": server.hosts, "path": "vault/", "auth_info": "digest:vault:secret",
                   "znode_owner": "digest:" + make_digest_acl_credential("vault", "secret")}
        write(f"vault{number}.json", json.dumps({
            "storage": {"zookeeper": storage},
            "listener": {"tcp": {"address": f"127.0.0.1:{self.port}", "tls_disable": True}},
            "api_addr": self.url, "disable_mlock": True, "reporting": {"license": {"enabled": False}}}))
        self.process = start(f"vault{number}", "vault", "server", "-config", f"vault{number}.json",
                             env={"DBUS_SESSION_BUS_ADDRESS": "/dev/null"})


def test(server):
    first, second = Vault(server, 0), Vault(server, 1)
    until("both servers start", lambda: first.health() == second.health() == 501)
    keys = first.call("POST", "sys/init", secret_shares=1, secret_threshold=1)
    check_vault.Vault.root_token = keys["root_token"]
    for vault, status in (first, 200), (second, 429):
        vault.call("POST", "sys/unseal", key=keys["keys"][0])
        until(f"the server on port {vault.port} has its role", lambda: vault.health() == status)
    check_vault.store_secrets(first, second)
    check_vault.log_in(first)
    first.process.kill()
    until("the standby takes over", lambda: second.health() == 200)
    assert second.secret("two/app/db") == "second"


main(test, lambda: run("vault", "version"))
