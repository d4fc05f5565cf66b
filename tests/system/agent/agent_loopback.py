"""The driver of agent_loopback.sh."""
import contextlib
import http.client
import os
import signal
import subprocess
from collections.abc import Iterator

import dnslib

from agent import Agent, response_of
from driver import DIRECTORY, case, run, setup_synod
from hosts import Host
from waiting import wait_until

KEY = "/v1/kv/colour"
LOOPBACK_ONLY, POLICY = "--http [::]:8500 serves only loopback clients", "acl.default_policy is not in effect"


def on_host(*words: str, stdin: str = "") -> str:
    with HOST.entered():
        return setup_synod(*words, stdin=stdin)


@contextlib.contextmanager
def member(*options: str) -> Iterator[subprocess.Popen]:
    with (DIRECTORY / "member.log").open("a") as log:
        process = HOST.start(os.environ["SYNOD_BIN"] + "/synodd", "--data", str(DIRECTORY / "member"),
                             "--dns", "127.0.0.1:7453", *options, stderr=log)
    on_host("status", "--wait", "60")
    yield process
    process.terminate()
    assert process.wait(60) == 0


def send_from_other(method: str, target: str, body: str | None = None) -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection(HOST.address, 8500, timeout=120)
    with OTHER.entered():
        connection.request(method, target, body)
    return connection


def from_other(method: str, target: str, body: str | None = None) -> tuple[int, bytes]:
    return response_of(send_from_other(method, target, body))


def dns_codes(client: Host, server: str) -> set[str]:
    """Return the response codes over UDP and TCP."""
    with client.entered():
        replies = [dnslib.DNSRecord.question("web.service.synod").send(server, 8600, tcp, timeout=60)
                   for tcp in (False, True)]
    return {dnslib.RCODE[dnslib.DNSRecord.parse(reply).header.rcode] for reply in replies}


def status() -> str:
    return from_other("GET", "/readyz")[1].decode()


@case
def a_default_member_is_not_opened_to_other_hosts() -> None:
    with member() as process:
        on_host("service", "add", "web", "--address", "10.77.0.50", "--port", "80")
        process.send_signal(signal.SIGSTOP)
        AGENT.start(until="/livez")
        early = send_from_other("PUT", KEY, "red")  # before the agent knows
        process.send_signal(signal.SIGCONT)
        assert response_of(early)[0] in (403, 500)  # 500: the first heartbeat has timed out
        wait_until(lambda: status().startswith("ok\n"), status)
        assert AGENT.request("GET", KEY)[0] == 404
        AGENT.ok("PUT", KEY, "blue")
        for method, target in ("GET", KEY), ("PUT", KEY), ("GET", "/v1/agent/services"):
            code, text = from_other(method, target)
            assert code == 403 and b"tls = off" in text, (code, text)
        assert dns_codes(OTHER, HOST.address) == {"REFUSED"} and dns_codes(HOST, "127.0.0.1") == {"NOERROR"}
        assert LOOPBACK_ONLY in status() and POLICY in status(), status()
        AGENT.ok("PUT", "/v1/agent/service/register", {"Name": "local", "Port": 80})


@case
def nor_after_a_restart_while_the_member_is_down() -> None:
    AGENT.stop()
    AGENT.start(until="/livez")
    assert from_other("PUT", "/v1/agent/service/deregister/local")[0] == 403
    assert "local" in AGENT.ok("GET", "/v1/agent/services")


@case
def tls_off_admits_other_hosts() -> None:
    with member("--tls", "off"):
        wait_until(lambda: from_other("GET", KEY + "?raw") == (200, b"blue"))
        assert dns_codes(OTHER, HOST.address) == {"NOERROR"}
        assert LOOPBACK_ONLY not in status() and POLICY in status(), status()


@case
def so_does_access_control() -> None:
    with member():
        wait_until(lambda: LOOPBACK_ONLY in status(), status)
        on_host("user", "add", "admin", stdin="passphrase")
        on_host("access", "grant", "admin", "admin", "/")
        token = on_host("user", "token", "admin").strip()
        HOST.check_output("env", "SYNOD_TOKEN=" + token, os.environ["ENSEMBLE_SYNOD"], "access", "enable")
        wait_until(lambda: from_other("GET", f"{KEY}?raw&token={token}") == (200, b"blue"))
        assert LOOPBACK_ONLY not in status() and POLICY not in status(), status()
        AGENT.stop()


with Host(11) as HOST, Host(12) as OTHER:
    (DIRECTORY / "consul.hcl").write_text('acl { enabled = true default_policy = "deny" }')
    AGENT = Agent(HOST, "host11", ["127.0.0.1:7480"], "--http", "[::]:8500", "--dns", "0.0.0.0:8600",
                  "--config-dir", str(DIRECTORY / "consul.hcl"))
    run(in_order=True)
