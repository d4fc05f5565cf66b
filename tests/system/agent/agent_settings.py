"""The driver of agent_settings.sh."""
import contextlib
import http.server
import itertools
import json
import os
import pathlib
import signal
import socket
import ssl
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

import dnslib
import dnslib.server

from agent import Agent
from driver import DIRECTORY as WORK, HTTP, PKI, case, run
from hosts import Host, run_ip
from waiting import wait_until

TOKEN = os.environ["TOKEN"]
NUMBERS = itertools.count(11)


def write(agent: Agent, name: str, **settings: Any) -> None:
    pathlib.Path(agent.options[1], name + ".json").write_text(json.dumps(settings))


@contextlib.contextmanager
def new_agent(*options: str, **settings: Any) -> Iterator[Agent]:
    """An agent that has not started, on a host whose second interface has 10.50.0.N/16 and 192.168.0.N/24."""
    number = next(NUMBERS)
    files = WORK / f"files{number}"
    files.mkdir()
    with Host(number) as host:
        host.link("lan1", host, "far")
        with host.entered():
            run_ip(f"address add 192.168.0.{number}/24 dev lan1", f"address add 10.50.0.{number}/16 dev lan1")
        agent = Agent(host, f"host{number}.example.com", [HTTP["a"]], "--config-dir", str(files), *options,
                      token=TOKEN)
        write(agent, "consul", acl={"tokens": {"agent": TOKEN, "config_file_service_registration": TOKEN}},
              **settings)
        yield agent
        agent.stop()


def status(agent: Agent) -> str:
    code, text = agent.request("GET", "/readyz")
    assert code == 200, text
    return text.decode()


def reload(agent: Agent) -> None:
    agent.ok("PUT", "/v1/agent/reload")


def ask(agent: Agent, name: str, kind: str = "A", tcp: bool = False, port: int = 8600) -> dnslib.DNSRecord:
    with agent.host.entered():
        return dnslib.DNSRecord.parse(dnslib.DNSRecord.question(name, kind).send("127.0.0.1", port, tcp, timeout=60))


def answers(*arguments: Any, **options: Any) -> list[str]:
    return [str(record.rdata) for record in ask(*arguments, **options).rr]


def listeners(agent: Agent) -> set[str]:
    with agent.host.entered():
        return {line.split()[3] for line in subprocess.check_output(["ss", "-Hltn"], text=True).splitlines()}


@case
def the_node_gets_the_address_of_the_files() -> None:
    interface = '{{ GetInterfaceIP "lan1" }}'
    for options, settings, address, warning in (
            ((), {"advertise_addr": "203.0.113.7", "bind_addr": interface}, "203.0.113.7", ""),
            ((), {"advertise_addr": "", "bind_addr": interface}, "10.50.0.", ""),
            ((), {"bind_addr": "{{GetPrivateIP}}"}, "10.50.0.", ""),
            ((), {"bind_addr": "[::]"}, "10.77.0.", ""),
            (("--advertise", "203.0.113.8"), {"advertise_addr": "{{ s3cret }}"}, "203.0.113.8", ""),
            ((), {"advertise_addr": "{{ s3cret }}"}, "10.77.0.", "consul.json:1: advertise_addr is not in effect"),
            ((), {"advertise_addr": 7, "bind_addr": "203.0.113.9"}, "10.77.0.", "bind_addr is not in effect"),
            ((), {"bind_addr": '{{ GetInterfaceIP "s3cret" }}'}, "10.77.0.", "no such interface")):
        with new_agent(*options, **settings) as agent:
            agent.start()
            found = agent.ok("GET", "/v1/catalog/node/" + agent.name)["Node"]["Address"]
            assert found.startswith(address), (settings, found)
            assert warning in status(agent) and "s3cret" not in status(agent), status(agent)
            assert warning or status(agent) == "ok\n", status(agent)
    with new_agent(bind_addr="{{ GetPrivateIP }}") as agent:
        with agent.host.entered():
            run_ip("route add default via 10.77.0.1")
        agent.start()
        assert agent.ok("GET", "/v1/catalog/node/" + agent.name)["Node"]["Address"] == agent.host.address
        write(agent, "later", advertise_addr="203.0.113.10")
        reload(agent)
        assert "advertise_addr is not in effect: it has changed" in status(agent)


@case
def the_node_moves_to_an_address_that_appears_later() -> None:
    def addresses() -> list[str]:
        return [entry["Node"]["Address"] for entry in agent.ok("GET", "/v1/health/service/late?passing")]
    with new_agent(bind_addr="10.60.0.1", advertise_addr='{{ GetInterfaceIP "vpn0" }}', service={"name": "late"},
                   check={"name": "late", "args": ["true"], "interval": "1h"}) as agent:
        agent.start()
        wait_until(lambda: addresses() == [agent.host.address], addresses)
        with agent.host.entered():
            run_ip("address add 10.60.0.1/24 dev lan1")
        wait_until(lambda: addresses() == ["10.60.0.1"], addresses)
        assert "advertise_addr is not" in status(agent) and "bind_addr" not in status(agent), status(agent)
        with agent.host.entered():
            run_ip("link add vpn0 up type bridge", "address add 10.61.0.1/24 dev vpn0")
        agent.process.send_signal(signal.SIGHUP)
        wait_until(lambda: addresses() == ["10.61.0.1"], addresses)
        assert "is in use" not in agent.log.read_text(), agent.log.read_text()
        assert status(agent) == "ok\n", status(agent)
        agent.ok("PUT", "/v1/agent/leave")
        agent.process.wait(60)


@case
def files_choose_ports_but_only_on_loopback() -> None:
    with new_agent(client_addr="0.0.0.0", addresses={"dns": "0.0.0.0"}, ports={"dns": 53, "serf_lan": 1}) as agent:
        agent.start()
        assert listeners(agent) == {"127.0.0.1:8500", "127.0.0.1:53"}
        assert "client_addr is not" in status(agent) and "addresses.dns is not" in status(agent)
        assert answers(agent, agent.name + ".node.synod", port=53) == [agent.host.address]
        agent.stop()
        with agent.host.entered(), socket.create_server(("127.0.0.1", 53)), socket.create_server(("127.0.0.1", 81)):
            write(agent, "later", ports={"http": 81})
            agent.start()
            assert {"127.0.0.1:8500", "127.0.0.1:8600"} < listeners(agent)
            assert "ports.http is not" in status(agent) and "ports.dns is not" in status(agent)
    with new_agent("--http", "0.0.0.0:8500", client_addr="0.0.0.0", ports={"http": 81, "dns": -1}) as agent:
        agent.start()
        assert (listeners(agent), status(agent)) == ({"0.0.0.0:8500"}, "ok\n")


@case
def only_settings_that_change_answers_are_mentioned() -> None:
    with new_agent(data_dir="/opt/consul", server=False, retry_join=["a"], client_addr="127.0.0.1", datacenter="DC1",
                   domain="synod.", ports={"https": -1, "grpc": 8502}, dns_config={"allow_stale": True},
                   watches=[]) as agent:
        agent.start()
        assert status(agent) == "ok\n" and " warning " not in agent.log.read_text(), agent.log.read_text()
        write(agent, "later", datacenter="dc2", domain="consul", ports=[{"https": 8501, "http": "80"}], addresses=1,
              dns_config={"only_passing": "yes"}, recursors=["127.0.0.1:8600"], watches=[{"type": "key"}])
        reload(agent)
        for name in "datacenter domain ports.https ports.http dns_config.only_passing recursors watches".split():
            assert f"{name} is not in effect" in status(agent), (name, status(agent))
        write(agent, "later", acl={"tokens": {"default": TOKEN}}, acl_token=TOKEN, dns_config={"use_cache": True},
              service={"name": "redis", "enable_tag_override": True})
        reload(agent)
        for name in ("later.json:1: acl.tokens.default", "acl_token", "dns_config.use_cache", "enable_tag_override"):
            assert f"{name} is not in effect" in status(agent), (name, status(agent))
        assert TOKEN not in status(agent) + agent.log.read_text()
        write(agent, "later", acl={"tokens": {"default": ""}}, http_config={"block_endpoints": []})
        reload(agent)
        assert status(agent) == "ok\n", status(agent)


@case
def http_config_blocks_endpoints_and_writers() -> None:
    blocked = (403, b"Endpoint is blocked by agent configuration")
    restricted = (403, b"Access is restricted")
    with new_agent(http_config={"block_endpoints": ["/v1/catalog/service/", "/v1/agent/self"]}) as agent:
        def allow_writes_from(*networks: str) -> None:
            write(agent, "later", http_config={"allow_write_http_from": networks})

        def register() -> tuple[int, bytes]:
            return agent.request("PUT", "/v1/agent/service/register", {"Name": "web", "Check": {"TTL": "1h"}})

        allow_writes_from("10.7.0.0/24", "::/0")
        agent.start()
        for target in "/v1/agent/self?pretty", "/v1/agent/s%65lf", "/v1/catalog/service/web", "/v1/catalog/service":
            assert agent.request("GET", target) == blocked, target
        assert register() == restricted
        assert agent.request("DELETE", "/v1/tree/services/web") == restricted
        assert agent.request("GET", "/v1/agent/check/pass/service:web") == restricted
        assert "web" not in agent.ok("GET", "/v1/catalog/services")
        assert status(agent) == "ok\n", status(agent)

        # A mistake must not admit all clients.
        allow_writes_from("127.0.0/8")
        agent.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "allow_write_http_from is not in effect" in status(agent), "the mistake is reported")
        assert register() == restricted

        allow_writes_from("10.7.0.0/24", "127.0.0.0/8")
        agent.process.send_signal(signal.SIGHUP)
        wait_until(lambda: register()[0] == 200, "loopback may write")
        allow_writes_from()
        reload(agent)
        agent.ok("PUT", "/v1/agent/service/deregister/web")


@case
def a_bad_file_is_named_but_not_quoted() -> None:
    with new_agent() as agent, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        def validate(path: pathlib.Path) -> subprocess.CompletedProcess[str]:
            return subprocess.run([agent.command()[0], "--validate", "--config-dir", str(path)], capture_output=True,
                                  text=True)
        manager.bind(str(WORK / "notify"))
        manager.settimeout(120)
        agent.prefix = ["env", f"NOTIFY_SOCKET={WORK}/notify"]
        agent.start()
        bad = pathlib.Path(agent.options[1], "bad.hcl")
        for text in 'service { s3cret = 1 }', 'check { name = "s3cret" tcp = "localhost:1" }':
            bad.write_text("\n" + text)
            for result in validate(bad), validate(bad.parent):
                assert result.returncode == 2 and "bad.hcl:2" in result.stderr, result
        bad.write_text("\nservice { s3cret = 1 }")
        agent.process.send_signal(signal.SIGHUP)
        wait_until(lambda: b"Serving as agent; the last reload failed at " + bytes(bad) in manager.recv(2000))
        assert "bad.hcl:2" in status(agent) and "s3cret" not in status(agent)
        bad.write_text("")
        assert validate(bad.parent).returncode == 0
        reload(agent)
        assert status(agent) == "ok\n"
        code, text = agent.request("PUT", "/v1/agent/reload", headers={})
        assert code == 403 and b"/services/@nodes/" in text, text


@case
def the_agent_answers_to_its_own_name() -> None:
    with new_agent() as agent:
        agent.start()
        own = agent.name + ":8500"
        for host, origin, code in ((own, None, 200), (own, "http://" + own, 200), (own, "http://localhost", 421),
                                   (agent.name + ".example.org", None, 421)):
            headers = {"Host": host, **({"Origin": origin} if origin else {})}
            assert agent.request("GET", "/v1/catalog/services", headers=headers)[0] == code, headers


@case
def only_passing_applies_to_this_agent_alone() -> None:
    def service(number: int, state: str) -> dict[str, Any]:
        return {"name": "db", "id": f"db{number}", "address": f"10.1.0.{number}", "port": 1,
                "check": {"ttl": "1h", "status": state}}
    with new_agent(dns_config={"only_passing": "true"}) as strict, new_agent() as lenient:
        write(strict, "db", services=[service(1, "passing"), service(2, "warning")])
        write(lenient, "db", service=service(3, "passing"), check={"name": "disk", "ttl": "1h", "status": "warning"})
        strict.start()
        lenient.start()
        wait_until(lambda: len(answers(lenient, "db.service.synod")) == 3)
        wait_until(lambda: answers(strict, "db.service.synod") == ["10.1.0.1"])
        assert len(answers(strict, "db.service.synod", "SRV", tcp=True)) == 1
        assert ask(strict, "db.service.synod").ar == [], "a query without EDNS gets no OPT record"
        assert len(answers(lenient, "db.service.synod")) == 3
        write(strict, "later", dns_config={"only_passing": False})
        reload(strict)
        assert len(answers(strict, "db.service.synod")) == 3


@case
def only_a_shutdown_takes_instances_out() -> None:
    def passing() -> int:
        return len(observer.ok("GET", "/v1/health/service/app?passing&consistent"))
    with new_agent() as observer, new_agent(services=[{"name": "app", "id": name} for name in "abc"]) as agent:
        observer.start()
        agent.start()
        wait_until(lambda: passing() == 3)
        session = agent.ok("PUT", "/v1/session/create")["ID"]
        agent.ok("PUT", "/v1/agent/service/maintenance/c?enable=true")
        agent.stop()
        assert passing() == 2
        for number, leaves in (signal.SIGUSR1, False), (signal.SIGTERM, True):
            write(agent, "later", leave_on_terminate=leaves)
            agent.start()
            wait_until(lambda: passing() == 2)
            agent.process.send_signal(number)
            assert agent.process.wait(60) == 0
            wait_until(lambda: passing() == 0, seconds=15)  # silence would take longer, and keep them
            entries = observer.ok("GET", "/v1/health/service/app")
            assert len(entries) == 3 and all("shut down" in json.dumps(entry) for entry in entries), entries
            assert observer.ok("GET", "/v1/session/info/" + session)


class Recursor(dnslib.server.BaseResolver):
    def __init__(self) -> None:
        self.names: list[str] = []

    def resolve(self, request: dnslib.DNSRecord, _handler: Any) -> dnslib.DNSRecord:
        reply, name = request.reply(), str(request.q.qname)
        self.names.append(name)
        data = "PTR far.example." if name.endswith(".arpa.") else "A 203.0.113.1"
        reply.add_answer(*dnslib.RR.fromZone(f"{name} 60 {data}"))
        return reply


@case
def other_names_go_to_the_recursors() -> None:
    recursor = Recursor()
    with new_agent(recursors=["127.0.0.1:1"]) as agent:
        with agent.host.entered():
            for tcp in False, True:
                dnslib.server.DNSServer(recursor, "127.0.0.2", 53, tcp,
                                        dnslib.server.DNSLogger("-request,-reply")).start_thread()
        write(agent, "later", recursors=["127.0.0.2"], service={"name": "far", "address": "far.example", "port": 1})
        agent.start()
        for tcp in False, True:
            assert answers(agent, "www.example", tcp=tcp) == ["203.0.113.1"]
            wait_until(lambda: answers(agent, "far.service.synod", tcp=tcp) == ["far.example.", "203.0.113.1"])
        assert answers(agent, "1.113.0.203.in-addr.arpa", "PTR") == ["far.example."]
        assert agent.name in answers(agent, agent.host.address.split(".")[3] + ".0.77.10.in-addr.arpa", "PTR")[0]
        assert ask(agent, "missing.service.synod").header.rcode == dnslib.RCODE.NXDOMAIN
        agent.host.cut()
        assert answers(agent, "www.example") == ["203.0.113.1"]
        assert ask(agent, "far.service.synod").header.rcode == dnslib.RCODE.SERVFAIL
        assert not [name for name in recursor.names if name.endswith(".synod.")]


class Site(http.server.BaseHTTPRequestHandler):
    """/to/URL redirects.  Any other path passes, unless it gets the check's header."""

    def do_GET(self) -> None:
        self.send_response(302 if self.path.startswith("/to/") else 500 if "X-Key" in self.headers else 200)
        self.send_header("Location", self.path.removeprefix("/to/"))
        self.end_headers()

    def log_message(self, *_arguments: Any) -> None:
        pass


class Server(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6


def serve(port: int, is_secure: bool = False) -> None:
    server = Server(("::", port), Site)
    if is_secure:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(PKI + "/a/a.crt", PKI + "/a/a.key")
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()


@case
def checks_can_move_within_the_host() -> None:
    with new_agent() as agent:
        own, far = agent.host.address, "10.77.0.1"
        serve(80)
        with agent.host.entered():
            run_ip("address add 169.254.1.1/32 dev lan1", "address add fe80::1/64 dev lan1 nodad")
            serve(80)
            serve(443, True)
        redirects = {f"http://localhost/to/http://{own}/": "passing",
                     "http://127.0.0.1/to/http://localhost/": "passing",
                     "https://localhost/to/http://localhost/": "passing",
                     f"http://localhost/to/http://{far}/": "critical", f"http://{far}/to/http://localhost/": "critical"}
        checks = [{"http": url, "header": {"X-Key": ["1"]}, "tls_skip_verify": True} for url in redirects]
        checks += [{"http": "http://169.254.1.1/"}, {"tcp": "[fe80::1%lan1]:80"}, {"http": "http://[fe80::1%25lan1]/"},
                   {"tcp": "localhost:http"}]
        write(agent, "checks", checks=[{"name": str(i), "interval": "1s", **check} for i, check in enumerate(checks)])
        agent.start()

        def results() -> list[dict[str, str]]:
            return [check for _, check in sorted(agent.ok("GET", "/v1/agent/checks").items()) if check["Output"]]
        wait_until(lambda: [check["Status"] for check in results()] == [*redirects.values(), *["passing"] * 4], results)
        assert all("another host" in check["Output"] for check in results() if check["Status"] == "critical")
        foreign = {"name": "foreign", "tcp": "169.254.1.2:80", "interval": "1s"}
        code, text = agent.request("PUT", "/v1/agent/check/register", foreign)
        assert code == 400 and b"link-local" in text, text
        write(agent, "foreign", check=foreign)
        assert b"link-local" in agent.request("PUT", "/v1/agent/reload")[1]


run()
