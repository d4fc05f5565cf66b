"""Access to an ensemble through the command line, HTTP and DNS, and the two ways to compare results."""

import base64
import http.client
import json
import os
import ssl
import subprocess
import time
from typing import NamedTuple, Optional

from waiting import retry

PATIENCE_S = 60
REUSE_S = 5  # well below the time after which a gateway closes an idle connection


class Mismatch(Exception):
    """An interface returned something other than the expected result."""


class Member(NamedTuple):
    name: str
    endpoint: str
    http: Optional[str]
    dns: Optional[str]
    zookeeper: Optional[str]


class Login(NamedTuple):
    certificate: Optional[str] = None
    token: Optional[str] = None
    user: Optional[str] = None
    password: Optional[str] = None


ADMIN = Login(certificate="admin")
ANN = Login(certificate="ann")


def difference(found, expected):
    """Describe the first ten differences between two values briefly."""
    if isinstance(found, dict) and isinstance(expected, dict):
        differences = [f"{key} is missing" if key not in found else
                       f"{key} is unexpected" if key not in expected else
                       f"{key}: {difference(found[key], expected[key])}"
                       for key in {**expected, **found}
                       if key not in found or key not in expected or found[key] != expected[key]]
        return "; ".join(differences[:10])
    return f"found {found!r:.600}, expected {expected!r:.600}"


def expect(what, found, expected):
    if found != expected:
        raise Mismatch(f"{what}: {difference(found, expected)}")


def raises(what, error, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except error:
        return
    raise Mismatch(f"{what}: succeeded, expected {error}")


def pick(record, *keys):
    return {key: record.get(key) for key in keys}


class Ensemble:
    def __init__(self, programs, setup_program, pki):
        self.program = os.path.join(programs, "synod")
        self.setup_program = setup_program  # setup_synod of tests/support/ensemble.sh
        self.pki = pki  # empty for an ensemble without TLS and access control
        self.members = []
        self.patience_s = PATIENCE_S
        self._contexts = {}
        self._connections = {}  # idle HTTP connections by member and login

    @property
    def endpoints(self):
        return ",".join(member.endpoint for member in self.members)

    @property
    def gateways(self):
        return [member for member in self.members if member.http]

    def eventually(self, check, *arguments):
        """Repeat CHECK until it passes.  Only for results that are documented to lag behind writes."""
        return retry(lambda: check(*arguments), Mismatch, self.patience_s, pause_s=0.15)

    def environment(self, login):
        variables = {name: value for name, value in os.environ.items() if not name.startswith("SYNOD_")}
        if not self.pki:
            return variables
        variables["SYNOD_AUTHORITY"] = f"{self.pki}/admin/members.crt"
        if login.certificate:
            files = f"{self.pki}/{login.certificate}/{login.certificate}"
            variables.update(SYNOD_CERTIFICATE=files + ".crt", SYNOD_KEY=files + ".key")
        secrets = {"SYNOD_TOKEN": login.token, "SYNOD_USER": login.user, "SYNOD_PASSWORD": login.password}
        variables.update({name: value for name, value in secrets.items() if value})
        return variables

    def command(self, *arguments, member=None, program=None):
        return [program or self.program, "-e", member.endpoint if member else self.endpoints,
                "--timeout", str(PATIENCE_S), *map(str, arguments)]

    def run(self, *arguments, login=ANN, stdin="", **options):
        return subprocess.run(self.command(*arguments, **options), env=self.environment(login), input=stdin,
                              capture_output=True, text=True, check=False)

    def cli(self, *arguments, **options):
        """Return the output of a command that must succeed."""
        done = self.run(*arguments, **options)
        if done.returncode != 0:
            raise Mismatch(f"synod {' '.join(map(str, arguments))}: exit status {done.returncode}: {done.stderr}")
        return done.stdout

    def cli_json(self, *arguments, **options):
        return json.loads(self.cli("--json", *arguments, **options))

    def cli_lines(self, *arguments, **options):
        return [json.loads(line) for line in self.cli("--json", *arguments, **options).splitlines()]

    def cli_refuses(self, reason, *arguments, **options):
        done = self.run(*arguments, **options)
        if done.returncode == 0 or reason not in done.stderr:
            raise Mismatch(f"synod {' '.join(map(str, arguments))} is not refused with {reason}: "
                           f"exit status {done.returncode}: {done.stderr}")

    def tls_context(self, certificate):
        """Return None for an ensemble without TLS."""
        if self.pki and certificate not in self._contexts:
            context = ssl.create_default_context(cafile=f"{self.pki}/admin/members.crt")
            if certificate:
                files = f"{self.pki}/{certificate}/{certificate}"
                context.load_cert_chain(files + ".crt", files + ".key")
            self._contexts[certificate] = context
        return self._contexts.get(certificate)

    def _connect(self, member, certificate):
        if not self.pki:
            return http.client.HTTPConnection(member.http, timeout=PATIENCE_S)
        return http.client.HTTPSConnection(member.http, timeout=PATIENCE_S, context=self.tls_context(certificate))

    def close_connections(self):
        while self._connections:
            self._connections.popitem()[1][0].close()

    def _exchange(self, member, login, *request):
        """Reuse a recent connection, because a TLS handshake costs far more than a request."""
        connection, used = self._connections.pop((member, login), (None, 0))
        connection = connection or self._connect(member, login.certificate)
        if time.monotonic() - used > REUSE_S:
            connection.close()  # the request opens it again
        try:
            connection.request(*request)
            response = connection.getresponse()
            data = response.read()
        except Exception:
            connection.close()
            raise
        self._connections[member, login] = connection, time.monotonic()
        return response.status, data

    def request(self, member, method, target, body=None, login=ANN, headers=None):
        """Return status and body.  503 means that nothing was changed, so the request is repeated."""
        headers = dict(headers or {})
        if login.token:
            headers["Authorization"] = "Bearer " + login.token
        if login.user:
            headers["Authorization"] = "Basic " + base64.b64encode(f"{login.user}:{login.password}".encode()).decode()
        deadline = time.monotonic() + PATIENCE_S
        while True:
            status, data = self._exchange(member, login, method, target,
                                          json.dumps(body) if isinstance(body, (dict, list)) else body, headers)
            if status != 503 or time.monotonic() >= deadline:
                return status, data
            time.sleep(0.1)

    def http(self, member, method, target, body=None, status=200, **options):
        """Return the body of a response that must have this status."""
        found, data = self.request(member, method, target, body, **options)
        if found != status:
            raise Mismatch(f"{method} {target} at {member.name}: status {found}, expected {status}: {data!r:.600}")
        return data

    def http_json(self, *arguments, **options):
        return json.loads(self.http(*arguments, **options))

    def dns(self, member, name, kind, *options):
        """Return the response code and, for each section, its records as (owner, type, data)."""
        host, port = member.dns.rsplit(":", 1)
        done = subprocess.run(["drill", *options, "-b", "4096", "-p", port, "@" + host, name, kind],
                              capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Mismatch(f"DNS {kind} {name} at {member.name}: {done.stderr}")
        sections: dict = {"ANSWER": [], "AUTHORITY": [], "ADDITIONAL": []}
        section = ""
        for line in done.stdout.splitlines():
            if line.endswith("SECTION:"):
                section = line.split()[1]
            elif line and not line.startswith(";"):
                owner, _, _, record_type, data = line.split(None, 4)
                sections[section].append((owner, record_type, data.strip()))
        return done.stdout.split("rcode: ")[1].split(",")[0], sections
