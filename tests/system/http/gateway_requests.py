"""The requests of gateway_requests.sh."""
import json
import socket
import struct
import urllib.parse

import web
from driver import DNS, HTTP, case, run
from waiting import wait_until

ADMIN, OUTSIDER = (web.Client(HTTP["a"], user) for user in ("admin", "outsider"))
REGISTER = "/v1/agent/service/register"


def equal(actual, expected, context=None):
    assert actual == expected, (context, actual, expected)


def rest_error(method, target, message, body=None):
    status, _, data = ADMIN.request(method, target, body)
    equal(status, 400, (target, body, data))
    equal(json.loads(data)["message"], message, target)


def consul_error(method, target, body, message, expected_status=400):
    status, _, data = ADMIN.request(method, target, body)
    equal((status, data.decode()), (expected_status, message), (target, body))


def children(path):
    return ADMIN.ok("POST", "/v1/txn", {"then": [{"op": "list", "path": path}]})["results"][0]["children"]


@case
def rest_parameters():
    for target in ("/v1/tree/", "/v1/log/", "/v1/services", "/v1/locks/x"):
        rest_error("GET", target + "?consistency=stale", "consistency must be linearizable or local")
    rest_error("GET", "/v1/tree/?consistency=local&min_revision=1",
               "min_revision and consistency are mutually exclusive")
    rest_error("GET", "/v1/log/?limit=-1", "limit must be a non-negative integer")
    rest_error("GET", "/v1/watch/?from=x", "from must be a non-negative integer")
    for seen in ("x", "-1", "9" * 20):
        equal(ADMIN.request("GET", "/v1/watch/", None, {"Last-Event-ID": seen})[0], 400, seen)
    rest_error("GET", "/v1/services/web?" + "&".join(["tag=a"] * 33), "too many parameters")
    rest_error("DELETE", "/v1/locks/x?lease=1&token=x", "token must be a non-negative integer")
    for query, message in (("if_version=1.5", "if_version must be a non-negative integer"),
                           ("lock=/x", "lock and token must be given together"),
                           ("token=1", "lock and token must be given together"),
                           ("container&ttl=5", "container, lease and ttl are mutually exclusive"),
                           ("ttl=soon", "ttl must be a number of seconds, such as 30 or 0.5")):
        rest_error("PUT", "/v1/tree/rejected?" + query, message, "x")
    equal(ADMIN.status("GET", "/v1/tree/rejected"), 404)
    for method, target in (("POST", "/v1/leases?ttl=0"), ("POST", "/v1/leases?ttl=604801"), ("PUT", "/v1/leases/1")):
        rest_error(method, target, "ttl must be a number of seconds from 1 to 604800")


@case
def rest_writes():
    ADMIN.ok("PUT", "/v1/tree/versioned", "one")
    version = ADMIN.ok("GET", "/v1/tree/versioned?stat")["stat"]["version"]
    equal(ADMIN.status("PUT", f"/v1/tree/versioned?if_version={version}", "two"), 200)
    equal(ADMIN.status("PUT", f"/v1/tree/versioned?if_version={version}", "three"), 412)
    equal(ADMIN.ok("GET", "/v1/tree/versioned"), b"two")

    # Location is a usable URL whatever the name contains, and a retry returns the same node.
    ADMIN.ok("PUT", "/v1/tree/queue")
    target = "/v1/tree/queue/a%20b%3F%C3%A9-"
    locations = set()
    for _ in range(2):
        status, fields, _ = ADMIN.request("POST", target, "job", {"Idempotency-Key": "k"})
        equal(status, 201)
        locations.add(fields["Location"])
    name, = children("/queue")
    equal(locations, {"/v1/tree/queue/" + urllib.parse.quote(name)})
    equal(ADMIN.ok("GET", locations.pop()), b"job")

    with ADMIN.connect() as connection:
        connection.send(web.format_request("POST", target, b"job",
                                           ["Idempotency-Key: a", "Idempotency-Key: b", "Connection: close"]))
        response = connection.receive_all()
    assert response.startswith(b"HTTP/1.1 400 ") and b"is given twice" in response, response
    equal(children("/queue"), [name])

    with ADMIN.connect() as connection:
        connection.send(b"GET /v1/tree/versioned HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")
        assert b"\r\nConnection: keep-alive\r\n" in connection.receive_until(b"\r\n\r\ntwo")
        connection.send(b"GET /v1/tree/versioned HTTP/1.0\r\n\r\n")
        assert connection.receive_all().endswith(b"\r\n\r\ntwo")


@case
def rest_transactions():
    results = ADMIN.ok("POST", "/v1/txn", {"then": [
        {"op": "create", "path": "/txn", "data": "text"},
        {"op": "create", "path": "/txn/job-", "sequential": True},
        {"op": "create", "path": "/txn/cache", "ttl": 3600}]})["results"]
    equal(children("/txn"), ["cache", results[1]["path"].removeprefix("/txn/")])
    assert results[1]["path"].removeprefix("/txn/job-").isdigit(), results
    equal(ADMIN.ok("GET", "/v1/tree/txn/cache?stat")["stat"]["ttl_ms"], 3600000)

    for field, value, branch in (("children", "< 3", "then"), ("children", "< 2", "else"),
                                 ("children", "> 1", "then"), ("children", "> 2", "else"),
                                 ("children", "!= 3", "then"), ("children", "!=2", "else"),
                                 ("children", "2", "then"), ("children", "== 2", "then"), ("children", "= 3", "else"),
                                 ("data", "text", "then"), ("data", "tex", "else"), ("data", None, "else")):
        equal(ADMIN.ok("POST", "/v1/txn", {"if": [{"path": "/txn", field: value}]})["branch"], branch, (field, value))

    delete = {"op": "delete", "path": "/txn", "recurse": True}
    for condition, message in (
            (1, "a condition must be an object"),
            ({"path": "/txn"}, "a condition has no field to test"),
            ({"path": "/txn", "size": 1}, "condition field 'size' is unknown or has the wrong type"),
            ({"path": "/txn", "exists": True, "version": 1},
             "a condition can test only one field; use one condition per field"),
            # An unsupported operator must not be taken for a similar one.
            *(({"path": "/txn", "children": operator + " 2"},
               "condition field 'children' must be a number or a comparison with <, > or !=")
              for operator in ("<=", ">=", "<>", "=>", "!"))):
        rest_error("POST", "/v1/txn", message, {"if": [condition], "then": [delete], "else": [delete]})
    for body, message in (
            ({"if": [{"path": "/txn", "exists": True}] * 65}, "'if' must be an array of at most 64 conditions"),
            ({"else": [delete] * 10001}, "'else' must be an array of at most 10000 operations"),
            ({"then": [delete, "get"]}, "an operation must be an object"),
            ({"then": [{**delete, "ttl": "5"}]}, "operation field 'ttl' is unknown or has an invalid value")):
        rest_error("POST", "/v1/txn", message, body)
    equal(ADMIN.status("POST", "/v1/txn", {"then": [{**delete, "if": [{"children": 1}]}]}), 412)
    equal(ADMIN.ok("POST", "/v1/txn", {"then": [{**delete, "if": [{"children": 2}]}]})["results"][0]["deleted"], 3)


@case
def fractional_ttls_are_exact():
    ADMIN.ok("PUT", "/v1/tree/ttl-query?ttl=32.3", "x")
    ADMIN.ok("POST", "/v1/txn", {"then": [{"op": "create", "path": "/ttl-txn", "ttl": 32.3}]})
    for name in ("ttl-query", "ttl-txn"):
        equal(ADMIN.ok("GET", f"/v1/tree/{name}?stat")["stat"]["ttl_ms"], 32300, name)
    for text in ("5m", "1e3", ".5", "1.2.3", "", "9" * 30):
        equal(ADMIN.status("POST", "/v1/leases?ttl=" + text), 400, text)


@case
def consul_invalid_registrations():
    for fields, message in (
            ({"Name": ""}, "Missing service name"),
            ({"ID": "i" * 481}, "the service ID is longer than 480 bytes"),
            ({"Port": 65536}, "Port must be a number between 0 and 65535"),
            ({"Weights": {"Passing": 0}}, "Invalid Weights: Passing must be greater than 0"),
            ({"Tags": {"a": "b"}}, "Request decode failed: Tags must be an array"),
            ({"Meta": {"a": 1}}, "Request decode failed: Meta must contain only strings"),
            ({"Meta": {f"k{i}": "" for i in range(65)}}, "Meta can have at most 64 entries"),
            ({"Check": {"Name": "c"}}, "Invalid check: TTL must be > 0 for TTL checks"),
            ({"Check": {"TTL": "1h", "DeregisterCriticalServiceAfter": "soon"}},
             'Request decode failed: DeregisterCriticalServiceAfter must be a duration such as "10s"'),
            ({"Checks": [{"TTL": "1h"}] * 33}, "the request has more than 32 checks")):
        consul_error("PUT", REGISTER, {"Name": "rejected", **fields}, message)
    status, _, data = ADMIN.request("PUT", REGISTER, {"Name": "rejected", "Meta": {"a": "x" * 65536}})
    assert status == 413 and b"64 KiB" in data, (status, data)
    equal(ADMIN.status("GET", "/v1/tree/services/rejected"), 404)
    ADMIN.ok("PUT", REGISTER, {"Name": "empty", "Tags": {}, "Meta": []})  # as Lua and PHP encode empty collections
    for target in ("/v1/catalog/register", "/v1/catalog/deregister"):
        consul_error("PUT", target, {}, "Must provide node", 500)
        consul_error("PUT", target, None, "Request decode failed: EOF")
    consul_error("PUT", "/v1/catalog/register", {"Node": "n"}, "Must provide address if SkipNodeUpdate is not set", 500)


def instance(service):
    entry, = ADMIN.ok("GET", "/v1/health/service/" + service)
    return entry


def check_of(service):
    check, = (check for check in instance(service)["Checks"] if check["ServiceName"] == service)
    return check


@case
def consul_services():
    ADMIN.ok("PUT", REGISTER, {"Name": "web", "ID": "web/100%", "Address": "fd00::1", "Port": 80, "Tags": None,
                               "Weights": {"Passing": 7}, "Meta": {"rack": "r1"},
                               "Checks": [{"CheckID": "alive", "TTL": "1h", "Status": "passing"}]})
    service = instance("web")["Service"]
    equal((service["ID"], service["Address"], service["Weights"]["Passing"]), ("web/100%", "fd00::1", 7))
    target, = wait_until(lambda: ADMIN.ok("GET", "/v1/sd/web"), "the instance is a Prometheus target")
    equal((target["targets"], target["labels"]["__meta_synod_metadata_rack"]), (["[fd00::1]:80"], "r1"))

    def filtered(expression):
        return "/v1/health/service/web?filter=" + urllib.parse.quote(expression)

    for expression, count in (('Service.ID contains "b/1"', 1), ('Service.ID contains "db"', 0)):
        equal(len(ADMIN.ok("GET", filtered(expression))), count, expression)
    for expression, message in (("Service.ID contains", b"expected a value after the operator"),
                                ("= 1", b"syntax error at '= 1'")):
        status, _, data = ADMIN.request("GET", filtered(expression))
        assert status == 500 and message in data, (expression, status, data)

    consul_error("PUT", "/v1/agent/check/update/alive", {"Status": "up"}, "Invalid check status: 'up'")
    consul_error("PUT", "/v1/agent/service/maintenance/web?enable=yes", None, 'Invalid value for enable: "yes"')
    register_check = "/v1/agent/check/register"
    consul_error("PUT", register_check, {"TTL": "1h"}, "Missing check name")
    consul_error("PUT", register_check, {"Name": "c", "ServiceID": "no", "TTL": "1h"},
                 'ServiceID "no" does not exist', 500)
    equal(ADMIN.status("PUT", register_check, {"Name": "alive", "ServiceID": "web/100%", "TTL": "-1s"}), 400)
    equal(check_of("web")["Status"], "passing")

    # Long output is truncated at a character boundary.  One of the two offsets puts the limit inside a character.
    for prefix in ("", "x"):
        ADMIN.ok("PUT", "/v1/agent/check/pass/alive")
        ADMIN.ok("PUT", "/v1/agent/check/update/alive", {"Status": "warning", "Output": prefix + "\u00e9" * 5000})
        output = check_of("web")["Output"]
        assert 1 < len(output) < 5000 and output == prefix + "\u00e9" * (len(output) - len(prefix)), output
    ADMIN.ok("PUT", "/v1/agent/service/deregister/web%2F100%25")
    equal(ADMIN.ok("GET", "/v1/health/service/web"), [])


@case
def bad_characters_are_replaced_only_in_the_output_of_a_check():
    ADMIN.ok("PUT", REGISTER, {"Name": "beat", "Port": 80, "Check": {"CheckID": "beat", "TTL": "1h"}})
    ADMIN.ok("PUT", "/v1/services/native/one", {"port": 80, "checks": [{"id": "c", "kind": "external"}]})
    node = b'"Node": "beats", "Address": "10.0.0.8"'
    ADMIN.ok("PUT", "/v1/catalog/register", b'{%s, "Service": {"Service": "listed"}}' % node)
    check = b'{"Node": "beats", "CheckID": "c", "ServiceID": "listed", "Status": "STATUS", "Output": "OUTPUT"}'
    output = rb'\u0000 \ud83d \ude00 \ud83d\ude00 \\u0000 \"' + b" caf\xe9 \0"
    for service, target, body, status in (
            ("beat", "/v1/agent/check/update/beat", b'{"Status": "STATUS", "Output": "OUTPUT"}', "passing"),
            ("native", "/v1/reports/native/one", b'{"output": "OUTPUT", "status": "STATUS"}', "passing"),
            ("listed", "/v1/catalog/register", b'{%s, "Check": %s}' % (node, check), "passing"),
            ("listed", "/v1/catalog/register", b'{%s, "Checks": [%s]}' % (node, check), "warning"),
            ("listed", "/v1/txn", b'[{"Check": {"Verb": "set", "Check": %s}}]' % check, "critical")):
        body = body.replace(b"STATUS", status.encode())
        equal(ADMIN.status("PUT", target, body.replace(b"OUTPUT", rb"C:\users")), 400, target)
        ADMIN.ok("PUT", target, body.replace(b"OUTPUT", output))
        equal((check_of(service)["Status"], check_of(service)["Output"]),
              (status, '\ufffd \ufffd \ufffd \U0001f600 \\u0000 " caf\ufffd \ufffd'), target)
    ADMIN.ok("PUT", "/v1/agent/check/warn/beat?note=%00+caf%E9+%2500+100%")
    equal((check_of("beat")["Status"], check_of("beat")["Output"]), ("warning", "\ufffd caf\ufffd %00 100%"))
    equal(ADMIN.status("PUT", "/v1/agent/service/maintenance/beat?enable=true&reason=%00"), 400)
    for field in (rb'"Meta": {"Output": "\u0000"}', rb'"Tags": ["\ud83d"]', b'"Check": {"TTL": "1h", "Notes": "\xe9"}'):
        equal(ADMIN.status("PUT", REGISTER, b'{"Name": "rejected", %s}' % field), 400, field)


@case
def a_repeated_field_counts_as_in_consul_or_is_refused():
    ADMIN.ok("PUT", "/v1/txn",
             b'[{"KV": {"Verb": "set", "Key": "first", "key": "last", "Key": null, "Value": "eA=="}}]')
    equal((ADMIN.status("GET", "/v1/kv/first"), ADMIN.ok("GET", "/v1/kv/last?raw")), (404, b"x"))
    session = ADMIN.ok("PUT", "/v1/session/create", b'{"TTL": "1h", "TTL": "+2h"}')["ID"]
    equal(ADMIN.ok("GET", "/v1/session/info/" + session)[0]["TTL"], "2h")
    rest_error("PUT", "/v1/acl/last", "the field 'acl' is repeated", b'{"acl": [], "acl": []}')


@case
def consul_catalog():
    node = {"Node": "external", "Address": "10.0.0.9"}
    equal(ADMIN.ok("PUT", "/v1/catalog/register", node), True)

    def check(name, status, service="db"):
        return {"CheckID": name, "ServiceID": service, "Status": status}

    service = {"Service": {"Service": "db", "Port": 5432}}
    for fields, statuses in (
            ({**service, "Check": check("a", "warning")}, {"a": "warning"}),
            ({**service, "Check": check("a", "passing"), "Checks": [check("b", "critical")]},
             {"a": "passing", "b": "critical"}),
            ({"Checks": [check("b", "passing")]}, {"a": "passing", "b": "passing"}),
            ({"Check": check("b", "critical", "")}, {"a": "passing", "b": "critical"}),  # it moves to the node
            (service, {"a": "passing", "b": "critical"})):
        equal(ADMIN.ok("PUT", "/v1/catalog/register", {**node, **fields}), True)
        equal(sorted((row["CheckID"], row["Status"]) for row in instance("db")["Checks"]), list(statuses.items()))
        equal(len(ADMIN.ok("GET", "/v1/health/service/db?passing")), int(set(statuses.values()) == {"passing"}))


@case
def consul_sessions():
    consul_error("PUT", "/v1/session/create", {"Behavior": "keep"},
                 "Invalid Behavior setting 'keep'", 500)
    for delay in (2, 2000000000):  # small numbers are seconds, large ones nanoseconds
        session = ADMIN.ok("PUT", "/v1/session/create", {"LockDelay": delay})["ID"]
        equal(ADMIN.ok("GET", "/v1/session/info/" + session)[0]["LockDelay"], 2000000000)
        ADMIN.ok("PUT", "/v1/session/destroy/" + session)
    consul_error("PUT", "/v1/kv/leader?acquire=" + session, "x", f'invalid session "{session}"', 500)

    # A released key outlives a session whose behavior is "delete".
    session = ADMIN.ok("PUT", "/v1/session/create", {"Behavior": "delete", "TTL": "1h"})["ID"]
    for key in ("held", "released"):
        equal(ADMIN.ok("PUT", f"/v1/kv/{key}?acquire={session}", "locked"), True)
    equal(ADMIN.ok("PUT", "/v1/kv/released?release=" + session, "free"), True)
    consul_transactions(session, "held", "released")
    ADMIN.ok("PUT", "/v1/session/destroy/" + session)
    wait_until(lambda: ADMIN.status("GET", "/v1/kv/held?raw") == 404, "the held key is deleted")
    equal(ADMIN.ok("GET", "/v1/kv/released?raw"), b"free")


def consul_transactions(session, held, free):
    index = ADMIN.ok("GET", "/v1/kv/" + held)[0]["ModifyIndex"]
    write = {"KV": {"Verb": "set", "Key": "guarded", "Value": "eA=="}}
    for operation, message in (
            ({"Verb": "get", "Key": "none"}, 'key "none" doesn\'t exist'),
            ({"Verb": "check-index", "Key": "none", "Index": 1},
             'failed to check index, key "none" doesn\'t exist'),
            ({"Verb": "check-index", "Key": held, "Index": 1},
             f'failed index check for key "{held}", current modify index {index} != 1'),
            ({"Verb": "check-session", "Key": free, "Session": session},
             f'failed session check for key "{free}", current session "" != "{session}"')):
        status, _, data = ADMIN.request("PUT", "/v1/txn", [write, {"KV": operation}])
        equal((status, json.loads(data)), (409, {"Results": None, "Errors": [{"OpIndex": 1, "What": message}]}))
    consul_error("PUT", "/v1/txn", [write] * 129, "Transaction contains too many operations (129 > 128)", 413)
    consul_error("PUT", "/v1/txn", [write, {"KV": {"Verb": "set", "Key": "none", "Value": "?"}}],
                 "Failed to parse body: invalid Value in operation 1")
    equal(ADMIN.status("GET", "/v1/kv/guarded?raw"), 404)
    ADMIN.ok("PUT", "/v1/txn", [{"KV": {"Verb": "check-index", "Key": held, "Index": index}},
                                {"KV": {"Verb": "check-session", "Key": held, "Session": session}}, write])
    equal(ADMIN.ok("GET", "/v1/kv/guarded?raw"), b"x")


@case
def missing_keys_and_permissions():
    consul_error("GET", "/v1/kv/", None, "Missing key name")
    equal(ADMIN.status("GET", "/v1/kv/" + "k" * 300), 404)
    for target in ("/v1/kv/guarded?raw", "/v1/services", "/v1/tree/queue?recurse"):
        equal(OUTSIDER.status("GET", target), 403, target)


A, CNAME, OPT, TKEY, TSIG, MAILA, AAAA = 1, 5, 41, 249, 250, 254, 28
NOERROR, FORMERR, NOTIMP, REFUSED = 0, 1, 4, 5


def dns_name(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def dns_query(name, kind=A, dns_class=1, opcode=0, questions=1, additional=b""):
    """Return the response code, the number of answers, and the bytes after the question section."""
    query = struct.pack("!6H", 7, opcode << 11, questions, 0, 0, bool(additional))
    query += (dns_name(name) + struct.pack("!2H", kind, dns_class)) * questions
    with socket.create_connection(web.split_address(DNS["a"]), timeout=120) as stream:
        stream.sendall(struct.pack("!H", len(query + additional)) + query + additional)
        with stream.makefile("rb") as reader:
            response = reader.read(struct.unpack("!H", reader.read(2))[0])
    identifier, flags, _, answers = struct.unpack_from("!4H", response)
    equal((identifier, flags >> 11), (7, 16 | opcode))
    return flags & 15, answers, response[len(query):]


@case
def dns():
    name = "named.service.synod"
    ADMIN.ok("PUT", "/v1/tree/services/named/one?parents", {"address": "db.example", "port": 80})
    wait_until(lambda: dns_query(name)[:2] == (NOERROR, 1), "DNS has the service")
    for kind in (A, AAAA):  # an instance with a host name is returned as an alias
        code, answers, records = dns_query(name, kind)
        equal((code, answers), (NOERROR, 1))
        assert struct.pack("!2H", CNAME, 1) in records and b"\0\x0c" + dns_name("db.example") in records, records
    for options, expected in (({"dns_class": 255}, (NOERROR, 1)), ({"dns_class": 3}, (REFUSED, 0)),
                              ({"kind": MAILA}, (NOTIMP, 0)), ({"kind": TKEY}, (NOTIMP, 0)),
                              ({"kind": OPT}, (FORMERR, 0)), ({"kind": TSIG}, (FORMERR, 0)),
                              ({"opcode": 2}, (NOTIMP, 0)),
                              ({"questions": 0}, (FORMERR, 0)), ({"questions": 2}, (FORMERR, 0))):
        equal(dns_query(name, **options)[:2], expected, options)

    # EDNS version 1 gets BADVERS: extended response code 1, and version 0 as the highest supported (RFC 6891, 6.1.3).
    code, answers, records = dns_query(name, additional=struct.pack("!BHHBBHH", 0, OPT, 1232, 0, 1, 0, 0))
    _, kind, _, extended_code, version, _, _ = struct.unpack("!BHHBBHH", records)
    equal((code, answers, kind, extended_code, version), (0, 0, OPT, 1, 0))


run()
