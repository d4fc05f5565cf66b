"""The driver of agent_listeners.sh."""
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import subprocess
import textwrap
import time
from concurrent.futures import ThreadPoolExecutor

import dnslib

from agent import Agent
from certificates import Authority
from driver import DIRECTORY, HTTP, PKI, Api, case, run, setup_synod
from hosts import Host, run_ip
from waiting import wait_until
from web import exchange

NUMBERS = itertools.count(11)
BRIDGE, BRIDGE6 = "172.17.0.1", "fd00:17::1"
FETCH = {"Accept_Language": "*", "Sec_Fetch_Mode": "cors"}  # of Node
SITE, STRANGER = Authority(DIRECTORY, "site"), Authority(DIRECTORY, "stranger")


def new_token(user, *paths):
    setup_synod("-q", "user", "add", user, stdin="passphrase")
    for path in paths:
        setup_synod("-q", "access", "grant", user, "all", path)
    return setup_synod("user", "token", user).strip()


OWN, DEFAULT = new_token("agents", "/services/@nodes"), new_token("apps", "/apps", "/services")
OTHER = new_token("other", "/other")
setup_synod("-q", "role", "preset", "dns")
Api("a").put("kv/apps/colour", "blue")
Api("a").put("kv/other/colour", "red")


def save(name, text):
    (DIRECTORY / name).write_text(text)
    return str(DIRECTORY / name)


def context(certificate=None, authority=SITE):
    result = ssl.create_default_context(cafile=authority.file)
    if certificate:
        result.load_cert_chain(*certificate)
    return result


def connect(host, address, tls=None):
    connection = (http.client.HTTPSConnection(address, timeout=120, context=tls) if tls else
                  http.client.HTTPConnection(address, timeout=120))
    with host.entered():
        connection.connect()
    return connection


def send(host, address, method, target, body=None, headers=None, tls=None):
    """Return the status and the body.  The status is 0 if the connection or its handshake fails."""
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        with contextlib.closing(connect(host, address, tls)) as connection:
            return exchange(connection, method, target, body, headers)[::2]
    return 0, b""


class SecureAgent(Agent):
    """The test's own requests use HTTPS."""
    tls = None

    def request(self, method, target, body=None, headers=None):
        return send(self.host, "127.0.0.1:8501", method, target, body,
                    {"X-Consul-Token": self.token} if headers is None else headers, self.tls)


@contextlib.contextmanager
def new_agent(*options, tls=None, **settings):
    number = next(NUMBERS)
    files = DIRECTORY / f"files{number}"
    files.mkdir()
    (files / "consul.json").write_text(json.dumps({"acl": {"tokens": {"agent": OWN}}, **settings}))
    with Host(number) as host:
        agent = (SecureAgent if tls else Agent)(host, f"host{number}.example.com", [HTTP["a"]], "--config-dir",
                                                str(files), *options, token=DEFAULT)
        agent.tls, agent.files = tls, files
        with agent:
            yield agent
        assert DEFAULT not in agent.log.read_text()


def https(name, *addresses):
    certificate, key = SITE.issue(name, *addresses)
    where = ",".join(f"{host}:8501" for host in ("127.0.0.1", *addresses))
    return "--https", where, "--cert", certificate, "--key", key


def status(agent):
    return agent.request("GET", "/readyz")[1].decode()


def listeners(agent):
    with agent.host.entered():
        return {line.split()[3] for line in subprocess.check_output(["ss", "-Hltn"], text=True).splitlines()}


def reads_colour(agent, folder="apps", query="", **headers):
    code, text = agent.request("GET", f"/v1/kv/{folder}/colour?raw{query}",
                               headers={name.replace("_", "-"): value for name, value in headers.items()})
    assert code in (200, 401, 403, 421), (code, text)
    return code == 200


def resolve(host, server, name, tcp):
    with host.entered():
        response = dnslib.DNSRecord.question(name).send(server, 8600, tcp, timeout=60, ipv6=":" in server)
    return [str(record.rdata) for record in dnslib.DNSRecord.parse(response).rr]


@case
def https_serves_the_same_requests_beside_http():
    with new_agent(*https("beside"), tls=context(), ports={"https": 8501}) as agent:
        assert (listeners(agent), status(agent)) == ({"127.0.0.1:8500", "127.0.0.1:8501", "127.0.0.1:8600"}, "ok\n")
        value, token = os.urandom(400_000), {"X-Consul-Token": DEFAULT}
        assert agent.request("PUT", "/v1/kv/apps/large", value)[0] == 200
        assert agent.request("GET", "/v1/kv/apps/large?raw") == (200, value)
        assert send(agent.host, "127.0.0.1:8500", "GET", "/v1/kv/apps/large?raw", None, token) == (200, value)
        agent.ok("PUT", "/v1/agent/service/register", {"Name": "secure", "Check": {"TTL": "1h"}})
        agent.ok("PUT", "/v1/agent/check/pass/service:secure")
        assert len(agent.ok("GET", "/v1/health/service/secure?passing&consistent")) == 1
        with ThreadPoolExecutor(40) as pool:
            assert all(pool.map(lambda _: reads_colour(agent, **token), range(80)))
        own = agent.name + ":8501"
        assert agent.request("GET", "/v1/catalog/services", headers={"Host": own, "Origin": "https://" + own})[0] == 200

        code, text = send(agent.host, "127.0.0.1:8501", "GET", "/livez")
        assert code == 400 and text.endswith(b"use https://\n"), (code, text)
        assert send(agent.host, "127.0.0.1:8500", "GET", "/livez", tls=context())[0] == 0

        # A stop ends a blocking query with a response, and does not wait for a handshake.
        index = agent.ok("GET", "/v1/kv/apps/large")[0]["ModifyIndex"]
        waiting = connect(agent.host, "127.0.0.1:8501", context())
        waiting.request("GET", f"/v1/kv/apps/large?index={index}", headers=token)
        with agent.connect(8501) as unfinished:
            unfinished.sendall(b"\x16\x03\x01")
            assert reads_colour(agent, **token)
            agent.stop()
        response = waiting.getresponse()
        assert response.read() == b"the agent is stopping" or response.status == 200  # it may return early


@case
def a_client_certificate_admits_but_grants_nothing():
    admin = PKI + "/admin/admin.crt", PKI + "/admin/admin.key"
    authorities = save("clients.crt", "".join(pathlib.Path(file).read_text() for file in (
        SITE.file, PKI + "/a/clients.crt")))
    with new_agent(*https("strict"), "--client-ca", authorities, "--http", "off", tls=context(SITE.issue("apps")),
                   verify_incoming=True) as agent:
        assert (listeners(agent), status(agent)) == ({"127.0.0.1:8501", "127.0.0.1:8600"}, "ok\n")
        assert reads_colour(agent, X_Consul_Token=DEFAULT) and not reads_colour(agent)
        agent.tls = context(admin)
        assert reads_colour(agent, X_Consul_Token=DEFAULT) and not reads_colour(agent)
        for certificate in None, STRANGER.issue("foreign"), SITE.issue("expired", days=0):
            agent.tls = context(certificate)
            wait_until(lambda: agent.request("GET", "/v1/kv/apps/colour")[0] == 0, f"{certificate} is refused")
        wait_until(lambda: "client=127.0.0.1" in agent.log.read_text(), agent.log.read_text)


@case
def files_can_turn_http_off_but_cannot_require_certificates():
    with new_agent(*https("only"), tls=context(), ports={"http": -1, "https": 8501}) as agent:
        assert (listeners(agent), status(agent)) == ({"127.0.0.1:8501", "127.0.0.1:8600"}, "ok\n")
        for text, name in (("verify_incoming = true", "verify_incoming"),
                           ("verify_incoming_https = true", "verify_incoming_https"),
                           ("tls { defaults { verify_incoming = true } }", "tls.defaults.verify_incoming"),
                           ("tls { https { verify_incoming = true } }", "tls.https.verify_incoming"),
                           ("tls { defaults { verify_incoming = true } https { verify_incoming = false } }", ""),
                           ("tls { internal_rpc { verify_incoming = true } }", "")):
            (agent.files / "tls.hcl").write_text(text)
            agent.ok("PUT", "/v1/agent/reload")
            assert f": {name} is not in effect" in status(agent) if name else status(agent) == "ok\n", status(agent)


@case
def an_option_that_opens_a_port_against_the_files_is_reported():
    with new_agent("--http", "127.0.0.1:8500", ports={"http": -1}) as agent:
        assert "ports.http is not in effect" in status(agent)


@case
def a_reload_replaces_the_certificates_unless_they_are_bad():
    options, first, second = https("rotated"), SITE.issue("first"), STRANGER.issue("second")
    authorities = shutil.copy(SITE.file, DIRECTORY / "rotated-ca.crt")
    with new_agent(*options, "--client-ca", str(authorities), tls=context(first)) as agent:
        earlier = connect(agent.host, "127.0.0.1:8501", agent.tls)
        shutil.copy(STRANGER.issue("successor")[0], options[3])
        agent.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "could not use the file of --cert" in status(agent), lambda: status(agent))
        wait_until(lambda: "does not match the key" in agent.log.read_text(), agent.log.read_text)

        shutil.copy(DIRECTORY / "successor.key", options[5])
        shutil.copy(STRANGER.file, authorities)
        (agent.files / "bad.hcl").write_text("{{")
        agent.process.send_signal(signal.SIGHUP)
        agent.tls = context(second, STRANGER)
        wait_until(lambda: "bad.hcl" in status(agent) and "--cert" not in status(agent), lambda: status(agent))
        assert send(agent.host, "127.0.0.1:8501", "GET", "/livez", tls=context(first, STRANGER))[0] == 0
        assert exchange(earlier, "GET", "/livez")[0] == 200

        (agent.files / "bad.hcl").unlink()
        SITE.issue("rotated")
        agent.ok("PUT", "/v1/agent/reload")
        agent.tls = context(second)
        assert status(agent) == "ok\n"


@case
def a_reload_request_fails_if_a_token_or_certificate_file_is_bad():
    options = https("checked")
    own, default = save("checked-own.token", OWN), save("checked-default.token", DEFAULT)
    with new_agent(*options, "--token-file", own, "--default-token-file", default) as agent:
        members = shutil.copy(PKI + "/admin/members.crt", DIRECTORY / "checked-members.crt")
        agent.stop()
        agent.options[agent.options.index("--ca") + 1] = str(members)
        agent.start()
        for file in map(pathlib.Path, (options[3], options[5], own, default, members)):
            content = file.read_text()
            file.write_text("")
            code, text = agent.request("PUT", "/v1/agent/reload")
            assert code == 500 and file.name.encode() in text, (file, code, text)
            assert reads_colour(agent)
            file.write_text(content)
            agent.ok("PUT", "/v1/agent/reload")
            assert status(agent) == "ok\n"


@case
def a_certificate_that_is_not_valid_yet_replaces_no_other():
    options = https("early")
    with new_agent(*options, tls=context()) as agent:
        SITE.issue_between("early", "20900101000000Z", "20910101000000Z")
        code, text = agent.request("PUT", "/v1/agent/reload")
        assert code == 500 and b"not valid yet" in text and "--cert" in status(agent), (code, text)
    with new_agent(*options):  # the clock may be unset at a start
        pass


@case
def a_certificate_that_expires_is_reported():
    end = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + 7 * 86400))
    certificate = SITE.issue_between("old", "20200101000000Z", end)
    both = save("both.pem", "".join(pathlib.Path(file).read_text() for file in certificate))
    os.chmod(both, 0o600)
    with new_agent("--https", "127.0.0.1:8501", "--cert", both) as agent:
        assert "the certificate of --cert expires" in status(agent)


@case
def only_the_option_gives_clients_a_default_token():
    tokens = {"tokens": {"agent": OWN, "default": DEFAULT}}
    with new_agent(acl=tokens) as agent:
        assert not reads_colour(agent) and "--default-token-file" in status(agent)
    file = save("rotated.token", f"\ufeff{DEFAULT}\r\n")
    with new_agent("--default-token-file", file, acl=tokens) as agent:
        assert reads_colour(agent) and not reads_colour(agent, "other") and status(agent) == "ok\n"
        assert DEFAULT.encode() not in agent.request("GET", "/v1/acl/token/self", headers={})[1]
        save("rotated.token", "two words")
        agent.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "could not use the file of --default-token-file" in status(agent))
        assert reads_colour(agent)
        save("rotated.token", OTHER)
        agent.process.send_signal(signal.SIGHUP)
        wait_until(lambda: reads_colour(agent, "other"))
        assert not reads_colour(agent) and status(agent) == "ok\n"


@case
def credentials_browsers_and_foreign_hosts_get_no_default_token():
    with new_agent("--default-token-file", save("default.token", DEFAULT)) as agent:
        for host in ("127.0.0.1:8500", "[::1]:8500", "localhost", "consul", "host.docker.internal:8500", agent.name,
                     agent.name.split(".")[0]):
            assert reads_colour(agent, Host=host), host
        assert reads_colour(agent, X_Consul_Token="") and reads_colour(agent, query="&token=")
        assert reads_colour(agent, Authorization="Bearer ") and reads_colour(agent, **FETCH)
        assert reads_colour(agent, "other", Authorization="Basic cHJveHk6d3Jvbmc=", X_Consul_Token=OTHER)
        assert reads_colour(agent, User_Agent="Mozilla/5.0 (Linux) PowerShell/7.4.0")
        assert "no default token" not in agent.log.read_text()
        for own in ({"X_Consul_Token": OTHER}, {"Authorization": "Bearer " + OTHER}, {"query": "&token=" + OTHER},
                    {"Authorization": "Basic b3RoZXI6cGFzc3BocmFzZQ=="}):
            assert reads_colour(agent, "other", **own) and not reads_colour(agent, **own), own
        for headers in ({"X_Consul_Token": "wrong"}, {"Origin": "http://127.0.0.1:8500"},
                        {"Referer": "http://site.example/"}, {**FETCH, "Sec_Fetch_Site": "same-origin"},
                        {"Host": "site.example"}, {"Host": agent.name + ".site.example"},
                        {"Host": "127.0.0.1.site.example"}, {"Synod_Check": "1"}, {"User_Agent": "synod-check"},
                        {"User_Agent": "Mozilla/5.0 AppleWebKit/537.36 HeadlessChrome/156.0"}):
            assert not reads_colour(agent, **headers), headers
            assert reads_colour(agent, **{**headers, "X_Consul_Token": DEFAULT}), headers  # only the token was missing
        wait_until(lambda: agent.log.read_text().count("no default token") == 1, agent.log.read_text)
        absolute = agent.request("GET", "http://site.example/v1/kv/apps/colour", headers={"Host": "localhost"})
        assert absolute[0] == 421, absolute

        # No request on a connection inherits the token of an earlier one.
        connection = connect(agent.host, "127.0.0.1:8500")
        assert [exchange(connection, "GET", "/v1/kv/apps/colour", None, headers)[0]
                for headers in ({}, {"Referer": "http://site.example/"}, {})] == [200, 403, 200]


@case
def fetch_behind_a_proxy_gets_the_default_token_or_an_error():
    """It then has only headers that a page can send too."""
    def request(method, target, host):
        return agent.request(method, target, headers={"Host": host, "Accept-Language": "*", "User-Agent": "node"})
    with new_agent("--default-token-file", save("default.token", DEFAULT)) as agent:
        agent.ok("PUT", "/v1/agent/service/register", {"Name": "fetched"})
        for host in "10.9.0.1:8501", "localhost", agent.name, agent.name.split(".")[0]:
            assert b"fetched" in request("GET", "/v1/catalog/services", host)[1], host
            assert request("HEAD", "/v1/kv/apps/colour", host)[0] == 200, host
        for host in "consul:8500", "consul.example.com":
            code, text = request("GET", "/v1/catalog/services", host)
            assert code == 421, (code, text)
            assert b"an IP address or a token" in text or "MEMBERS_BIN" in os.environ, text  # the member may refuse it

        # A page of any site can send this GET to an IP address.
        assert request("GET", "/v1/agent/service/deregister/fetched", "10.9.0.1")[0] == 421
        assert "fetched" in agent.ok("GET", "/v1/agent/services")
        assert request("PUT", "/v1/agent/service/deregister/fetched", "10.9.0.1")[0] == 200
        wait_until(lambda: not agent.ok("GET", "/v1/agent/services"))


@case
def a_program_gets_the_default_token_under_any_name_over_https():
    name = {"Host": "consul.example.com:8501"}
    with new_agent(*https("named"), "--default-token-file", save("default.token", DEFAULT), tls=context()) as agent:
        assert reads_colour(agent, **name) and reads_colour(agent, **name, **FETCH)
        assert reads_colour(agent, **name, Accept_Language="*")
        for headers in {"Sec_Fetch_Site": "none"}, {"Origin": "https://" + name["Host"]}, {"Synod_Check": "1"}:
            assert not reads_colour(agent, **name, **headers), headers
        assert send(agent.host, "127.0.0.1:8500", "GET", "/v1/kv/apps/colour", headers=name)[0] == 421


@case
def a_probe_gets_no_default_token():
    with new_agent("--default-token-file", save("default.token", DEFAULT)) as agent:
        check = {"HTTP": "http://127.0.0.1:8500/v1/kv/apps/colour?raw", "Interval": "1s"}
        agent.ok("PUT", "/v1/agent/service/register", {"Name": "curious", "Checks": [
            check, {**check, "Header": {"Synod-Check": [""], "User-Agent": ["curl"]}}]})

        def outputs():
            return [check["Output"] for check in agent.ok("GET", "/v1/agent/checks").values() if check["Output"]]
        wait_until(lambda: len(outputs()) == 2, outputs)
        assert all("403" in output and "blue" not in output for output in outputs()), outputs()


@case
def a_registration_keeps_the_default_token_while_no_member_answers():
    def status_of(method, target, body=None, **headers):
        return agent.request(method, target, body, headers)[0]
    with new_agent("--default-token-file", save("default.token", DEFAULT)) as agent:
        assert status_of("PUT", "/v1/agent/service/register", {"Name": "kept", "Check": {"TTL": "1h"}}) == 200
        agent.stop()
        with agent.host.entered():
            run_ip("route add prohibit 10.77.0.1")
        agent.start(until="/livez")
        assert status_of("PUT", "/v1/agent/check/pass/service:kept") == 200
        assert status_of("PUT", "/v1/agent/check/fail/service:kept", Host="site.example") == 500
        with agent.host.entered():
            run_ip("route delete prohibit 10.77.0.1")
        wait_until(lambda: Api("a").get("health/service/kept?passing"))
        assert status_of("PUT", "/v1/agent/service/deregister/kept") == 200
        wait_until(lambda: not Api("a").get("health/service/kept"))


@case
def a_program_can_register_again_after_the_default_token_has_changed():
    def succeeds(target, body=None):
        return agent.request("PUT", "/v1/agent/" + target, body, {})[0] == 200
    service = {"Name": "renewed", "Check": {"TTL": "1h"}}
    with new_agent("--default-token-file", save("changing.token", DEFAULT)) as agent:
        assert succeeds("service/register", service)
        save("changing.token", new_token("successor", "/services"))
        agent.ok("PUT", "/v1/agent/reload")
        assert succeeds("check/pass/service:renewed") and succeeds("service/register", service)
        assert succeeds("service/deregister/renewed")


@case
def a_container_reaches_the_agent_through_a_bridge_that_appears_later():
    def addresses(port):
        return f"127.0.0.1:{port},{BRIDGE}:{port},[{BRIDGE6}]:{port}"
    with new_agent("--http", addresses(8500), "--dns", addresses(8600), *https("bridged", BRIDGE),
                   "--default-token-file", save("default.token", DEFAULT), client_addr=f"127.0.0.1 {BRIDGE}",
                   recursors=[BRIDGE + ":8600"]) as agent:
        for option in f"--http {BRIDGE}:8500", f"--https {BRIDGE}:8501", f"--dns [{BRIDGE6}]:8600":
            assert option + " is not in effect" in status(agent), status(agent)
            wait_until(lambda: option in agent.log.read_text())
        assert "one of them is the agent itself" in status(agent) and "client_addr" not in status(agent)
        for has_restarted in False, False, True:  # the bridge is created again each time
            with Host(next(NUMBERS)) as container:
                container.cut()
                agent.host.link("veth0", container, "eth1")
                with agent.host.entered():
                    run_ip("link add docker0 up type bridge", "link set veth0 master docker0",
                           f"address add {BRIDGE}/16 dev docker0", f"address add {BRIDGE6}/64 dev docker0 nodad")
                with container.entered():
                    run_ip("address add 172.17.0.2/16 dev eth1", "address add fd00:17::2/64 dev eth1 nodad")
                if has_restarted:
                    agent.stop()
                    agent.start()
                wait_until(lambda: "until this host has" not in status(agent), lambda: status(agent))
                for address, tls in ((BRIDGE + ":8500", None), (f"[{BRIDGE6}]:8500", None),
                                     (BRIDGE + ":8501", context())):
                    assert send(container, address, "GET", "/v1/kv/apps/colour?raw", tls=tls) == (200, b'"blue"')
                service = {"Name": "boxed", "Address": "172.17.0.2"}
                assert send(container, BRIDGE + ":8500", "PUT", "/v1/agent/service/register", service)[0] == 200
                for (host, server), tcp in itertools.product(
                        ((container, BRIDGE), (container, BRIDGE6), (agent.host, "127.0.0.1")), (False, True)):
                    wait_until(lambda: resolve(host, server, "boxed.service.synod", tcp) == ["172.17.0.2"])
                with agent.host.entered():
                    run_ip("link delete docker0", "link delete veth0")
        assert send(agent.host, agent.host.address + ":8500", "GET", "/livez")[0] == 0


@case
def bad_options_are_named():
    secure, empty = https("valid"), DIRECTORY / "empty"
    empty.mkdir()
    command = [os.environ["SYNOD_BIN"] + "/synod-agent", "--config-dir", str(empty)]
    start = ["--join", HTTP["a"], "--data", str(DIRECTORY / "unused")]
    open_key = shutil.copy(secure[5], DIRECTORY / "open.key")
    open_key.chmod(0o644)
    expired, for_client = SITE.issue("ended", days=0), SITE.issue("client", usage="clientAuth")
    indented = save("indented.crt", pathlib.Path(SITE.file).read_text() +
                    textwrap.indent(pathlib.Path(STRANGER.file).read_text(), "  "))
    os.mkfifo(DIRECTORY / "fifo")

    def expect(code, text, *options):
        result = subprocess.run([*command, *options], capture_output=True, text=True, timeout=120)
        assert result.returncode == code and text in result.stdout + result.stderr, result
    with Host(next(NUMBERS)) as host, host.entered():
        for text, *options in (
                ("--https: this option needs --cert", *secure[:2]), ("--cert: this option needs --https", *secure[2:]),
                ("--client-ca: this option needs --https", "--client-ca", SITE.file),
                ("--http off: this option needs --https", "--http", "off"),
                ("add --http off", "--https", "127.0.0.1:8500", *secure[2:]),
                ("given twice", "--http", "127.0.0.1:8501", *secure), ("given twice", "--dns", "[::1]:53,[::1]:53"),
                ("--http: must be HOST:PORT", "--http", "127.0.0.1:8500,"),
                ("--dns: must be HOST:PORT", "--dns", "127.0.0.1,172.17.0.1:53"),
                ("with commas", "--http", "127.0.0.1:8500 172.17.0.1:8500"),
                ("at most 16", "--dns", ",".join(f"127.0.0.1:{9000 + i}" for i in range(17))),
                ("contains no private key", *secure[:2], "--cert", shutil.copy(secure[3], DIRECTORY / "alone.crt")),
                ("readable by other users", *secure[:5], open_key),
                ("missing.crt", *secure, "--client-ca", "missing.crt"),
                ("has expired", *secure[:2], "--cert", expired[0], "--key", expired[1]),
                ("not for a server", *secure[:2], "--cert", for_client[0], "--key", for_client[1]),
                ("have expired", *secure, "--client-ca", expired[0]), ("have expired", "--ca", expired[0]),
                ("is indented", *secure, "--client-ca", indented),
                ("without quotes", "--token-file", save("quoted.token", f'"{OWN}"')),
                ("without quotes", "--token-file", save("named.token", f"CONSUL_HTTP_TOKEN={OWN}")),
                ("must contain one token", "--token-file", DIRECTORY / "fifo"),
                ("a?[2Jb", "--token-file", "a\x1b[2Jb"), ("a?[2Jb", "a\x1b[2Jb"),
                ("must contain one token", "--default-token-file", "/dev/null")):
            (DIRECTORY / "alone.crt").chmod(0o600)
            expect(2, text, "--validate", *options)
            expect(2, text, *start, *options)
        expect(0, "valid", "--validate", *secure, "--client-ca", SITE.file, "--http", "off", "--dns", BRIDGE + ":53")
        expect(0, "valid", "--validate", "--token-file", save("padded.token", "YWJjZA=="))
        expect(1, "this host has no such address", *start, "--http", BRIDGE + ":8500")
        with socket.create_server(("127.0.0.2", 9000)):
            both = "127.0.0.1:9000,127.0.0.2:9000"
            expect(1, "cannot listen for HTTP on 127.0.0.2:9000", *start, "--http", both)
            expect(1, "cannot listen for HTTPS on 127.0.0.2:9000", *start, "--https", both, *secure[2:])
            expect(1, "cannot listen for DNS on 127.0.0.2:9000", *start, "--dns", both)


run()
