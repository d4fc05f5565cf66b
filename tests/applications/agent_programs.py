"""The programs of check_agents.py.  Each knows only its token, and finds the agent at the default address."""

import glob
import json
import os
import shutil
import zipfile

import psycopg2

from check_spring import JAR, JAVA
from harness import fetch, read, run, until, write


class Program:
    service = ""
    lock = ""

    def __init__(self, server):
        self.server = server

    def is_registered_on(self, machines, tag=""):
        entries = self.server.request("GET", f"health/service/{self.service}?passing" + (tag and f"&tag={tag}"))
        return sorted(entry["Node"]["Node"] for entry in entries) == sorted(machine.name for machine in machines)

    def forget(self, lost, survivor):
        """Do what an operator does before a machine is replaced."""


class RabbitMQ(Program):
    service = "rabbitmq"

    @staticmethod
    def environment(machine):
        home = machine.directory
        return {"HOME": home, "RABBITMQ_CONFIG_FILE": f"{home}/rabbitmq.conf", "RABBITMQ_LOGS": "-", "LANG": "C.UTF-8",
                "RABBITMQ_ENABLED_PLUGINS_FILE": f"{home}/plugins", "RABBITMQ_MNESIA_BASE": f"{home}/rabbitmq",
                "RABBITMQ_LOG_BASE": home, "ERL_FLAGS": "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none"}

    def start(self, machine):
        token = f"cluster_formation.consul.acl_token = {self.server.token}\n" if self.server.token else ""
        write(f"{machine.directory}/.erlang.cookie", "test")
        os.chmod(f"{machine.directory}/.erlang.cookie", 0o400)
        write(f"{machine.directory}/plugins", "[rabbitmq_peer_discovery_consul].\n")
        write(f"{machine.directory}/rabbitmq.conf",
              "cluster_formation.peer_discovery_backend = consul\ncluster_formation.consul.host = localhost\n"
              f"cluster_partition_handling = autoheal\n{token}")
        broker = machine.start("rabbitmq", "rabbitmq-server", env=self.environment(machine))
        until(f"the broker on {machine.name} starts",
              lambda: "Server startup complete" in machine.log("rabbitmq") or broker.poll() is not None, timeout_s=600)
        assert broker.poll() is None
        self.is_verified = False

    def control(self, machine, *arguments):
        with machine.host.entered():
            return run(*machine.prefix, "rabbitmqctl", *arguments, env=self.environment(machine))

    def works_on(self, machines):
        if not self.is_verified:  # discovery runs only when a broker starts
            status = json.loads(self.control(machines[0], "cluster_status", "--formatter", "json"))
            assert sorted(status["running_nodes"]) == sorted(f"rabbit@{m.name}" for m in machines), status
            self.is_verified = True
        return self.is_registered_on(machines)

    def forget(self, lost, survivor):
        until("the survivor forgets the lost broker",
              lambda: self.control(survivor, "forget_cluster_node", f"rabbit@{lost.name}"))


class Patroni(Program):
    service, lock = "orders", "service/orders/leader"

    def start(self, machine):
        home = f"{machine.directory}/patroni"
        os.mkdir(home)
        shutil.chown(home, "postgres")
        write(f"{home}.yml", json.dumps({
            "scope": "orders", "name": machine.name, "watchdog": {"mode": "off"},
            "consul": {"host": "127.0.0.1:8500", "register_service": True, "token": self.server.token},
            "restapi": {"listen": "0.0.0.0:8008", "connect_address": f"{machine.address}:8008"},
            "bootstrap": {"dcs": {"postgresql": {"use_pg_rewind": True}}, "initdb": ["no-sync", "data-checksums"],
                          "pg_hba": ["host replication all samenet trust", "host all all samenet trust"]},
            "postgresql": {
                "listen": "0.0.0.0:5432", "connect_address": f"{machine.address}:5432", "data_dir": f"{home}/data",
                "bin_dir": max(glob.glob("/usr/lib/postgresql/*/bin")),
                "authentication": {"replication": {"username": "replicator"}, "superuser": {"username": "postgres"}},
                "basebackup": [{"checkpoint": "fast"}, "no-sync"],
                "parameters": {"unix_socket_directories": home, "fsync": "off", "wal_keep_size": "64MB"}}}))
        machine.start("patroni", "setpriv", "--reuid=postgres", "patroni", f"{home}.yml", env={"HOME": home})

    @staticmethod
    def is_leader(machine):
        """Ask PostgreSQL itself whether it accepts writes."""
        try:
            with machine.host.entered():
                connection = psycopg2.connect(host="127.0.0.1", user="postgres", connect_timeout=5)
            cursor = connection.cursor()
            cursor.execute("select pg_is_in_recovery()")
            return cursor.fetchone() == (False,)
        except psycopg2.Error:
            return False

    def works_on(self, machines):
        leaders = [machine for machine in machines if self.is_leader(machine)]
        return len(leaders) == 1 and self.is_registered_on(machines) and self.is_registered_on(leaders, "primary")


class Vault(Program):
    service, lock = "vault", "vault/core/lock"
    keys = {}

    def call(self, machine, method, path, **body):
        with machine.host.entered():
            status, text = fetch(f"http://127.0.0.1:8200/v1/{path}", method, json.dumps(body).encode(),
                                 {"X-Vault-Token": self.keys.get("root_token", "")})
        if status not in (200, 204):
            raise OSError(f"{method} {path}: {status} {text!r}")
        return json.loads(text) if text else True

    def start(self, machine):
        write(f"{machine.directory}/vault.json", json.dumps({
            "storage": {"consul": {"token": self.server.token}},
            "listener": {"tcp": {"address": "0.0.0.0:8200", "tls_disable": True}}, "disable_mlock": True,
            "api_addr": f"http://{machine.address}:8200", "reporting": {"license": {"enabled": False}}}))
        machine.start("vault", "vault", "server", "-config", f"{machine.directory}/vault.json",
                      env={"DBUS_SESSION_BUS_ADDRESS": "/dev/null"})
        is_first = not until("Vault starts", lambda: self.call(machine, "GET", "sys/init"))["initialized"]
        if is_first:
            self.keys = self.call(machine, "POST", "sys/init", secret_shares=1, secret_threshold=1)
        self.call(machine, "POST", "sys/unseal", key=self.keys["keys"][0])
        if is_first:
            until("Vault stores a secret", lambda: self.call(machine, "POST", "cubbyhole/db", word="first"))

    def is_leader(self, machine):
        try:
            return self.call(machine, "GET", "sys/leader").get("is_self")
        except OSError:
            return False

    def works_on(self, machines):
        leaders = [machine for machine in machines if self.is_leader(machine)]
        return (len(leaders) == 1 and self.is_registered_on(machines) and self.is_registered_on(leaders, "active") and
                all(self.call(machine, "GET", "cubbyhole/db")["data"] == {"word": "first"} for machine in machines))


class Spring(Program):
    service = "shop"

    def __init__(self, server):
        super().__init__(server)
        with zipfile.ZipFile(JAR) as jar:
            jar.extractall()

    def start(self, machine):
        port = 8000 + machine.number  # the response names it
        machine.start("shop", *JAVA, "example.Shop", f"--server.port={port}", "--spring.cloud.consul.port=8500",
                      f"--spring.cloud.consul.discovery.health-check-url=http://localhost:{port}/actuator/health",
                      env={"CONSUL_TOKEN": self.server.token})

    def works_on(self, machines):
        greeting = self.server.request("GET", "kv/config/shop/greeting?raw")
        url = f"http://{machines[0].address}:{8000 + machines[0].number}/call"
        return self.is_registered_on(machines) and {fetch(url)[1].decode().strip() for _ in range(4)} == {
            f"{greeting} from {8000 + machine.number}" for machine in machines}


class Template:
    """consul-template, on a host that registers nothing."""

    def __init__(self, server, machine, service):
        self.server, self.machine = server, machine
        write("in.tmpl", '{{ with node }}{{ .Node.Node }} {{ .Node.Address }}{{ end }} {{ key "config/shop/greeting" }}'
              '{{ range service "%s" }} {{ .Node }}{{ end }}' % service)
        self.process = machine.start("template", "consul-template", "-template", "in.tmpl:out.txt",
                                     env={"CONSUL_HTTP_TOKEN": server.token})

    def works_on(self, machines):
        assert self.process.poll() is None, "consul-template has exited"
        greeting = str(self.server.request("GET", "kv/config/shop/greeting?raw"))
        return read("out.txt").split() == [self.machine.name, self.machine.address, greeting,
                                           *sorted(machine.name for machine in machines)]
