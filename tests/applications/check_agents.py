"""Five programs run on hosts with an agent each, through failures of members, agents and hosts."""

import itertools
import json
import os
import pathlib
import shutil
import tempfile
import uuid

import failures
from agent_programs import Patroni, RabbitMQ, Spring, Template, Vault
from harness import fetch, main, read, run, start, until, write
from hosts import BRIDGE, ENSEMBLE_HOST, Host, run_ip

PERMISSIONS = {"/services": "read,watch", "/config": "read,watch", "/vault": "all", "/rabbitmq": "all",
               "/service/orders": "all",
               **{f"/services/{name}": "all" for name in "rabbitmq orders vault shop web db cache".split()}}
SERVICE_FILES = pathlib.Path(__file__).resolve().parents[1] / "fuzz/corpus/agent_config"
greetings = itertools.count(1)


class Machine:
    """A host with its own name, boot, disk and agent."""

    def __init__(self, server, number, files=()):
        self.server, self.number, self.name = server, number, f"host{number}"
        self.host, self.processes = Host(number), []
        self.address = self.host.address
        self.directory = tempfile.mkdtemp(prefix=f"{self.name}-", dir=os.getcwd())
        os.chmod(self.directory, 0o755)
        os.mkdir(f"{self.directory}/consul.d")
        for file in files:
            shutil.copy(file, f"{self.directory}/consul.d")
        tokens = {"agent": server.agent_token, "config_file_service_registration": server.own_token}
        write(f"{self.directory}/consul.d/agent.json", json.dumps({
            "data_dir": f"{self.directory}/agent", "bind_addr": self.address, "retry_join": [failures.HOSTS["a"]],
            "disable_update_check": True, "enable_local_script_checks": True,
            **({} if server.is_consul else {"acl": {"tokens": tokens}})}))
        write(f"{self.directory}/boot_id", f"{uuid.uuid4()}\n")
        self.prefix = ("unshare", "--uts", "--mount", "sh", "-ec", f"hostname {self.name}; "
                       f'mount --bind {self.directory}/boot_id /proc/sys/kernel/random/boot_id; exec "$@"', "sh")
        self.start_agent()

    def start(self, name, *command, env=None):
        """The process namespace lets power_off() end the program's children."""
        with self.host.entered():
            self.processes.append(start(f"{self.directory}-{name}", "unshare", "--ipc", "--pid", "--kill-child",
                                        "--mount-proc", *self.prefix, "sh", "-c", '"$@"; exit', "sh", *command,
                                        env=env))
        return self.processes[-1]

    def log(self, name):
        return read(f"{self.directory}-{name}.log")

    def start_agent(self):
        command = ["consul", "agent"] if self.server.is_consul else [
            "synod-agent", "--join", self.server.addresses[0], "--data", f"{self.directory}/agent",
            "--ca", self.server.ca]
        with self.host.entered():
            self.agent = start(f"{self.directory}-agent", *self.prefix, *command,
                               "--config-dir", f"{self.directory}/consul.d")
        until(f"the agent on {self.name} forwards", lambda: self.request("GET", "status/leader"))

    def restart_agent(self):
        self.agent.kill()
        self.agent.wait()
        self.start_agent()

    def request(self, method, path, body=None):
        with self.host.entered():
            status, text = fetch(f"http://127.0.0.1:8500/v1/{path}", method, body and json.dumps(body).encode(),
                                 {"X-Consul-Token": self.server.own_token})
        if status != 200:
            raise OSError(f"{method} {path}: {status} {text!r}")
        return json.loads(text) if text else True

    def power_off(self):
        self.host.cut()
        for process in self.agent, *self.processes:
            process.kill()
            process.wait()
        self.host.close()


def start_consul():
    failures.HOSTS.update(a="10.77.0.2", b="10.77.0.3", c="10.77.0.4", client=ENSEMBLE_HOST)
    run_ip(*(f"address add {failures.HOSTS[name]}/24 dev {BRIDGE}" for name in failures.NAMES))
    failures.start_consul_cluster()


def check_files(machine):
    expected = {"service:web:1": "critical", "beat": "critical", "service:web:3": "critical", "lag": "critical",
                "service:cache": "warning", "disk": "passing", "serfHealth": "passing"}
    path = f"health/node/{machine.name}"
    until("the files' checks run",
          lambda: {c["CheckID"]: c["Status"] for c in machine.request("GET", path)} == expected)
    assert machine.request("GET", "agent/checks")["service:web:3"]["Notes"] == "one\n  two\n"
    found = machine.request("GET", f"catalog/node/{machine.name}")
    web, database = found["Services"]["web"], found["Services"]["db-1"]
    assert found["Node"]["Meta"]["rack"] == "r1", found
    assert web["Tags"] == ["v1", "café", "traefik.rule=Host(`a.example`)", '${lookup("a")}', "AAé"], web
    assert (web["Address"], web["Weights"], web["Meta"]["Owner_Team"]) == ("", {"Passing": 16, "Warning": 1}, "shop")
    assert web["TaggedAddresses"]["wan"] == {"Address": "web.example", "Port": 443}, web
    assert (database["Address"], database["Tags"]) == ("db.example", ["a/b", "😀", "${", "Zürich"]), database


class Site:
    def __init__(self, server):
        self.server = server
        self.first, self.second, self.balancer = (Machine(server, number) for number in (11, 12, 13))
        self.programs = [kind(server) for kind in (Patroni, Vault, Spring, RabbitMQ)
                         if kind.__name__ in os.environ.get("ONLY_PROGRAMS", kind.__name__)]
        self.elected = [program for program in self.programs if program.lock]
        self.template = Template(server, self.balancer, self.programs[0].service)

    def start(self, machine):
        for program in self.programs:
            program.start(machine)

    def expect(self, when, *machines):
        until("a key is written", lambda: self.balancer.request("PUT", "kv/config/shop/greeting", next(greetings)))
        for program in *self.programs, self.template:
            until(f"{type(program).__name__} works {when}", lambda: program.works_on(machines), timeout_s=300)

    def holders(self):
        return {p.service: self.server.request("GET", "kv/" + p.lock)[0].get("Session") for p in self.elected}

    def outlast_a_session(self):
        timer = until("a session starts", lambda: self.first.request("PUT", "session/create", {"TTL": "10s"}))["ID"]
        until("it expires", lambda: self.first.request("GET", "session/info/" + timer) == [])

    def survives(self, what, fault, kept):
        """The services in KEPT must keep their locks.  For the control, a change is only reported."""
        before = self.holders()
        fault()
        self.expect(f"after {what}", self.first, self.second)
        changed = {service for service, holder in self.holders().items() if holder != before[service]}
        print(f"locks that changed their session after {what}: {sorted(changed)}", flush=True)
        assert self.server.is_consul or not changed & kept

    def fail_each_member(self, fail, repair):
        for name in failures.NAMES:
            fail(self.server, name)
            self.outlast_a_session()
            repair(self.server, name)

    def restart_agents(self):
        for machine in self.first, self.second, self.balancer:
            machine.restart_agent()
        self.outlast_a_session()

    def partition(self):
        """The first machine leads.  Each program must stop there before it continues on the second."""
        waiting = list(self.elected)
        assert all(program.is_leader(self.first) for program in waiting)

        def have_moved():
            for program in [program for program in waiting if program.is_leader(self.second)]:
                if program.is_leader(self.first):
                    print(f"{program.service} has two leaders", flush=True)
                    assert self.server.is_consul  # where a Vault that is cut off steps down late
                waiting.remove(program)
            return not waiting

        self.first.host.cut()
        until("the second machine takes over", have_moved)
        self.expect("during a partition", self.second)
        self.first.host.restore()
        self.expect("after the partition", self.first, self.second)

    def replace_second(self):
        """The successor has the same name and address, but inherits neither services nor maintenance."""
        old, path = self.second, f"catalog/node/{self.second.name}"
        old_id = self.server.request("GET", path)["Node"]["ID"]
        old.request("PUT", "agent/maintenance?enable=true")
        old.power_off()
        self.expect("without a machine", self.first)
        self.second = Machine(self.server, old.number)

        def is_new_and_empty():
            found = self.server.request("GET", path)
            return found and found["Node"]["ID"] != old_id and not found["Services"]

        until("the new machine is a node without services", is_new_and_empty)
        for program in self.programs:
            program.forget(old, self.first)
        self.start(self.second)
        self.expect("on the new machine", self.first, self.second)


def test(server):
    write("hosts", "127.0.0.1 localhost\n" + "".join(f"10.77.0.{n} host{n}\n" for n in range(11, 15)))
    write("resolv.conf", "nameserver 127.0.0.1\n")
    for name in "hosts", "resolv.conf":
        run("mount", "--bind", name, f"/etc/{name}")  # in the mount namespace of run.sh
    server.agent_token = "" if server.is_consul else server.create_user("agent", {"/services/@nodes": "all"})
    server.request("PUT", "kv/config/shop/greeting", "0")
    with_files = Machine(server, 14, [SERVICE_FILES / "web.hcl", SERVICE_FILES / "database.json"])
    site = Site(server)
    site.start(site.first)
    site.expect("on one machine", site.first)
    site.start(site.second)
    site.expect("on two machines", site.first, site.second)
    check_files(with_files)
    site.partition()
    site.survives("killed members", lambda: site.fail_each_member(failures.kill, failures.start_again),
                  {"orders", "vault"})
    site.survives("frozen members", lambda: site.fail_each_member(failures.freeze, failures.thaw), {"orders", "vault"})
    # Consul's Go client, and so Vault, may give up a lock when its agent refuses a connection.
    site.survives("restarts of the agents", site.restart_agents, {"orders"})
    site.replace_second()
    check_files(with_files)


if __name__ == "__main__":
    main(test, ["sh", "-c", "consul-template -version 2>&1"], PERMISSIONS, start_consul=start_consul)
