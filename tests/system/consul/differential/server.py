"""One side of the comparison: Consul's agents or a Synod ensemble, and the IDs and indexes that it has returned."""

import contextlib
import http.client
import json
import re
import select
import ssl
import time
from typing import Any, Iterator, NamedTuple
from urllib.parse import unquote, urlsplit

import dns_client
from agents import HOST_NODES
from steps import Step, url
from waiting import wait_until

AGENT, OTHER_MEMBERS = "a", ("b", "c")  # the names of the nodes
UNKNOWN_SESSION = "00000000-1111-2222-3333-444444444444"
SHORT_WAIT_S = 0.03
RESPONSE_TIMEOUT_S = 60
PATIENCE_S = 30
HEADERS = ("Content-Type", "Location", "X-Consul-KnownLeader")
INDEX_PLACEHOLDER = re.compile(r'"(\$\{(?:modify|index):[^}]*\})"')


class Response(NamedTuple):
    status: int  # of HTTP, or the response code of DNS
    headers: dict
    index: Any  # X-Consul-Index, or None
    body: Any  # parsed if it is JSON, else text
    blocking: str = ""  # what the step's blocking query did


def contains(value, pattern):
    if isinstance(pattern, dict):
        return isinstance(value, dict) and all(contains(value.get(name), part) for name, part in pattern.items())
    if isinstance(pattern, list):
        return isinstance(value, list) and all(any(contains(item, part) for item in value) for part in pattern)
    return value == pattern


def objects(value):
    """Yield every JSON object in VALUE."""
    if isinstance(value, dict):
        yield value
    if isinstance(value, (dict, list)):
        for part in value.values() if isinstance(value, dict) else value:
            yield from objects(part)


def comparable(target, body):
    """Remove what no two clusters share: Consul's random order of tags, and the members that one agent lacks."""
    if target.startswith("/v1/catalog/services") and isinstance(body, dict):
        return {name: sorted(tags) for name, tags in body.items()}
    if target.startswith(("/v1/catalog/nodes", "/v1/health/state/")) and isinstance(body, list):
        return [entry for entry in body if entry["Node"] not in OTHER_MEMBERS or entry.get("ServiceID")]
    return body


def agent_identity(body: dict) -> dict:
    """Return the part of /v1/agent/self that describes the node.  The rest describes the program."""
    fields = {"Config": ("Datacenter", "NodeName", "Server"), "Member": ("Name", "Addr", "Status")}
    return {"Meta": body.get("Meta"), "Tags": {name: body["Member"]["Tags"].get(name) for name in ("dc", "role")},
            **{part: {name: body[part].get(name) for name in names} for part, names in fields.items()}}


def is_missing(step: Step, response: Response) -> bool:
    return step.route == "kv" and (response.status == 404 or response.body == [])


def without_serf_health(value):
    """A member's serfHealth changes without a write, and so without a new index."""
    if isinstance(value, dict):
        return {name: without_serf_health(part) for name, part in value.items()}
    if isinstance(value, list):
        return [without_serf_health(item) for item in value if not contains(item, {"CheckID": "serfHealth"})]
    return value


def with_parameters(target, parameters):
    return target + ("&" if "?" in target else "?") + parameters


class Server:
    def __init__(self, urls, ports, authority=None, token=None, dns=(), hosts=()):
        self.urls = [urlsplit(address) for address in urls]
        self.ports = ports
        self._dns = dns  # one address for each URL
        self._hosts = hosts
        self._host, self._source = 0, ""
        self.patience_s = PATIENCE_S
        self.short_wait_s = SHORT_WAIT_S
        self._context = ssl.create_default_context(cafile=authority) if authority else None
        self._headers = {"X-Consul-Token": token} if token else {}
        self._connections = {}
        self._run = time.time_ns() // 1000000
        self._values = {}  # by placeholder
        self._identity = {}  # placeholders by the text that they stand for
        agent = self.request("GET", "/v1/agent/self").body
        self._identity[agent["Config"].get("NodeID") or "(none)"] = "${node}"
        port = (agent["Member"].get("Tags") or {}).get("port")
        self._identity.update({f'Port":{space}{port}{end}': 'Port":"${server-port}"' + end
                               for space in ("", " ") for end in ",}"})

    @contextlib.contextmanager
    def _on_host(self, host: int, source: str = "") -> Iterator[None]:
        """Send requests from HOST.  Consul's addresses are on loopback, so they reach that host's agent."""
        self._host, self._source = host, source
        try:
            with self._hosts[host - 1].entered() if host else contextlib.nullcontext():
                yield
        finally:
            self._host, self._source = 0, ""

    def wait_for_agents(self) -> None:
        """Wait for each agent's first synchronization.  It then updates the catalog before it responds to a write."""
        for node in (host.address for host in self._hosts):
            wait_until(lambda: self._read("health/node/" + node) and
                       self._read("catalog/node/" + node)["Node"]["TaggedAddresses"], f"the agent on {node} joins")
            self._identity[self._read("catalog/node/" + node)["Node"]["ID"]] = "${node}"

    def is_idle(self, node: str) -> bool:
        """NODE has no service, and no check but serfHealth."""
        return not self._read("catalog/node/" + node)["Services"] and len(self._read("health/node/" + node)) == 1

    def is_registered(self, kind: str, name: str) -> bool:
        """Some node has the "service" or "check" with the ID NAME."""
        if kind == "check":
            return any(check["CheckID"] == name for check in self._read("health/state/any"))
        return any(name in self._read("catalog/node/" + node)["Services"] for node in (AGENT, *HOST_NODES))

    def _connect(self, member):
        address = self.urls[member % len(self.urls)].netloc
        options = {"timeout": RESPONSE_TIMEOUT_S, "source_address": (self._source, 0) if self._source else None}
        if self._context:
            return http.client.HTTPSConnection(address, context=self._context, **options)
        return http.client.HTTPConnection(address, **options)

    def _expand(self, text):
        def value(match):
            kind, _, argument = match[1].partition(":")
            if kind == "bytes":
                return "A" * int(argument)
            if kind == "port":
                return str(self.ports[argument])
            if kind == "run":
                return str(self._run)
            return str(self._values.get((kind, unquote(argument)), UNKNOWN_SESSION if kind == "session" else 1))

        while "${" in text:  # innermost first
            text = re.sub(r"\$\{([^{}]*)\}", value, text)
        return text

    def _encode(self, body):
        if body is None or isinstance(body, str):
            return body and self._expand(body).encode("latin-1")
        return self._expand(INDEX_PLACEHOLDER.sub(r"\1", json.dumps(body))).encode()

    def _abstract(self, text):
        """Replace the IDs that this server has chosen by their placeholders."""
        for (kind, name), value in self._values.items():
            if kind == "session":
                text = text.replace(value, "${session:%s}" % name)
        for value, placeholder in self._identity.items():
            text = text.replace(value, placeholder)
        return text

    def _receive(self, connection, target, save=""):
        response = connection.getresponse()
        data = response.read()
        headers = {name: response.headers[name] for name in HEADERS if name in response.headers}
        if "Content-Type" in headers:
            headers["Content-Type"] = headers["Content-Type"].partition(";")[0]
        if "X-Consul-LastContact" in response.headers:  # a time, so only its form can be compared
            headers["X-Consul-LastContact"] = re.sub(r"^\d+$", "a number", response.headers["X-Consul-LastContact"])
        if save and response.status == 200:
            self._values["session", save] = json.loads(data)["ID"]
        if headers.get("Content-Type") == "application/json" and data:
            body = json.loads(self._abstract(data.decode()))
        else:
            body = self._abstract(data.decode(errors="surrogateescape"))
        index = response.headers["X-Consul-Index"]
        return Response(response.status, headers, index and int(index), comparable(target, body))

    def request(self, method, target, body=None, member=0, save=""):
        member %= len(self.urls)
        connection = self._connections.get((self._host, self._source, member))
        if connection is None:
            connection = self._connections[self._host, self._source, member] = self._connect(member)
        try:
            connection.request(method, self._expand(target), self._encode(body), self._headers)
        except (BrokenPipeError, ConnectionResetError):
            pass  # a server may refuse a large body before it has read it
        try:
            return self._receive(connection, target, save)
        except ConnectionResetError:
            connection.close()
            return Response(0, {}, None, "the connection was closed")

    def _send(self, step):
        return self.request(step.method, step.target, step.body, step.member, step.save)

    def _start_query(self, target, member, index, wait):
        connection = self._connect(member)
        connection.request("GET", self._expand(with_parameters(target, f"index={index}&wait={wait}")),
                           headers=self._headers)
        return connection

    def _finish_query(self, connection, target):
        """Return the response, or None if the query is still waiting."""
        connection.sock.settimeout(self.patience_s)
        try:
            return self._receive(connection, target)
        except TimeoutError:
            return None
        finally:
            connection.close()

    def _block(self, step):
        """A query that is due gets a long wait time and any other a short one, so speed does not decide the result."""
        current = self.request("GET", step.target, member=step.member)
        index = int(self._expand(step.block))
        is_due = index == 0 or (current.index or index + 1) > index
        # The index of a key that stays missing also rises with writes that end no query.
        may_be_due = is_due and is_missing(step, current) and self._values.get(("missing", step.target)) == index
        is_due = is_due and not may_be_due
        start = time.monotonic()
        query = self._start_query(step.target, step.member, index, "5m" if is_due else f"{self.short_wait_s}s")
        response = self._finish_query(query, step.target)
        if response is None:
            return current._replace(blocking="hangs")
        if is_due:
            return response._replace(blocking="returns at once")
        has_waited = time.monotonic() - start >= self.short_wait_s
        early = "returns at once" if may_be_due else "returns early"
        return response._replace(blocking="waits" if has_waited else early)

    def _write_under_watch(self, step):
        member = step.member + 1
        before = self.request("GET", step.watch, member=member)
        if not before.index:
            return self._send(step)._replace(blocking="refused")
        query = self._start_query(step.watch, member, before.index, "5m")
        response = self._send(step)
        after = self.request("GET", step.watch, member=member)
        if without_serf_health(after.body) == without_serf_health(before.body):
            # A query may return without a change, but only with a new index.  With TLS, a session ticket makes the
            # socket readable too.
            is_answered = not self._context and select.select([query.sock], [], [], 0)[0]
            query.close()
            outcome = "wakes without a change" if is_answered and after.index == before.index else "no change"
        elif (after.index or 0) <= (before.index or 0):
            query.close()
            outcome = "misses a change"
        elif woken := self._finish_query(query, step.watch):
            outcome = "wakes" if woken.index > before.index else "wakes without a new index"
        else:
            outcome = "hangs"
        return response._replace(blocking=outcome)

    def poll(self, send, is_done):
        deadline = time.monotonic() + self.patience_s
        while True:
            response = send()
            if is_done(response) or time.monotonic() >= deadline:
                return response
            time.sleep(0.05)

    def _resolve(self, step: Step) -> Response:
        if len(self.urls) > 1:  # DNS answers from the member's local catalog, which is current after this read
            self.request("GET", "/v1/catalog/services", member=step.member)
        code, headers, body = dns_client.query(self._dns[step.member % len(self._dns)], step)
        return Response(code, headers, None, body)

    def execute(self, step: Step) -> Response:
        with self._on_host(step.host, step.source):
            response = self._execute(step)
        return response._replace(body=agent_identity(response.body)) if step.route == "agent/self" else response

    def _execute(self, step):
        if step.method == "DNS":
            return self._resolve(step)
        if step.block:
            return self._block(step)
        if step.watch:
            return self._write_under_watch(step)
        if step.until is not None:
            return self.poll(lambda: self._send(step), lambda response: contains(response.body, step.until))
        return self._send(step)

    def remember(self, step, response):
        if response.index:
            self._values["index", unquote(self._expand(step.target))] = response.index
        if is_missing(step, response):
            self._values["missing", step.target] = response.index
        for entry in objects(response.body) if step.route == "kv" else ():  # see the rule txn-unchanged-index
            if "Key" in entry and "ModifyIndex" in entry:
                self._values["modify", entry["Key"]] = entry["ModifyIndex"]

    def _read(self, path):
        response = self.request("GET", url(path))
        return response.body or [] if response.status == 200 else []

    def reset(self, run):
        """Remove what the last sequence has left."""
        self._values = {}
        self._run = run
        for entry in self._read("session/list"):
            self.request("PUT", url("session/destroy/" + entry["ID"]))
        self.request("DELETE", "/v1/kv/?recurse")
        for host in range(1 + len(self._hosts)):
            with self._on_host(host):
                self._reset_agent()
        for node in self._read("catalog/nodes"):
            if node["Node"] not in (AGENT, *HOST_NODES):
                self._remove_node(node["Node"])

    def _reset_agent(self) -> None:
        self.request("PUT", "/v1/agent/maintenance?enable=false")
        for name in self._read("agent/services"):
            self.request("PUT", url("agent/service/deregister/" + name))
        for name in self._read("agent/checks"):
            self.request("PUT", url("agent/check/deregister/" + name))

    def _remove_node(self, name):
        self.request("PUT", "/v1/catalog/deregister", {"Node": name})
