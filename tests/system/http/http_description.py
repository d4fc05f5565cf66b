"""Holds answers of the HTTP door to what it says of them at /v1/openapi.json.

As a program: python3 http_description.py HOST:PORT SYNOD carries out every operation with its examples.
"""
import http.client
import json
import re
import subprocess
import sys
import urllib.parse

from waiting import wait_until

EVERYWHERE = {"content-type", "content-length", "x-content-type-options", "cache-control", "connection",
              "x-accel-buffering", "date"}
STREAMS = ("/v1/watch", "/v1/resolve")
TYPES = {"object": dict, "array": list, "string": str, "boolean": bool, "integer": int, "number": (int, float)}


class Description:
    def __init__(self, text):
        self.page = json.loads(text)

    def resolve(self, item):
        while "$ref" in item:
            *_, kind, name = item["$ref"].split("/")
            item = self.page["components"][kind][name]
        return item

    def operations(self):
        for path, methods in self.page["paths"].items():
            for method, operation in methods.items():
                yield path, method.upper(), operation

    def find(self, method, path):
        """The operation that a request leads to, or None."""
        path = path.split("?")[0]
        found = None
        for pattern, known, operation in self.operations():
            expression = re.escape(pattern).replace(r"\{path\}", ".*").replace(r"\{id\}", "[^/]*").replace(
                r"\{name\}", "[^/]*").replace(r"\{instance\}", "[^/]*")
            if known == ("GET" if method == "HEAD" else method) and re.fullmatch(expression, path):
                found = operation if found is None or "{" not in pattern else found
        return found

    def check(self, method, path, status, headers, data):
        operation = self.find(method, path)
        if operation is None:
            return
        where = "%s %s: %d" % (method, path, status)
        answers = operation["responses"]
        assert str(status) in answers or status >= 400, where + " is not described"
        answer = self.resolve(answers.get(str(status), answers["default"]))
        error = self.resolve(answers["default"])
        assert str(status) in answers or "%d: " % status in error["description"], where
        known = {name.lower() for part in (answer, error if status >= 400 else {}) for name in part.get("headers", {})}
        extra = {name.lower() for name in headers.keys()} - known - EVERYWHERE
        assert not extra, "%s has %s" % (where, extra)
        if method == "HEAD" or not data:
            return
        kind = headers["Content-Type"].split(";")[0]
        assert kind in answer.get("content", {}), "%s is %s" % (where, kind)
        if kind == "application/json":
            self.validate(json.loads(data), answer["content"][kind]["schema"], where)

    def validate(self, value, schema, where):
        schema = self.resolve(schema)
        if value is None:
            assert schema.get("nullable") or "type" not in schema, where + " is null"
            return
        kind = schema.get("type")
        if kind:
            assert isinstance(value, TYPES[kind]) and (kind == "boolean" or not isinstance(value, bool)), (where, value)
        assert value in schema.get("enum", [value]), (where, value)
        if isinstance(value, list):
            for number, item in enumerate(value):
                self.validate(item, schema.get("items", {}), "%s[%d]" % (where, number))
        elif isinstance(value, dict):
            missing = set(schema.get("required", ())) - set(value)
            assert not missing, "%s lacks %s" % (where, missing)
            for name, item in value.items():
                inner = schema.get("properties", {}).get(name, schema.get("additionalProperties", {}))
                assert inner is not False, "%s: %s is not described" % (where, name)
                self.validate(item, inner, where + "." + name)


class Trial:
    """Requests as the description's examples make them, with the ids that the member gives in place of theirs."""

    def __init__(self, address):
        self.address = address
        self.description = Description(self.send("GET", "/v1/openapi.json")[2])
        self.ids = {}

    def send(self, method, path, body=None, headers=None):
        door = http.client.HTTPConnection(self.address, timeout=120)
        door.request(method, path, body=body, headers=headers or {})
        answer = door.getresponse()
        return answer.status, answer.headers, b"" if path.startswith(STREAMS) else answer.read()

    def carry_out(self, path, method, operation):
        query, headers = {}, {}
        for item in operation.get("parameters", ()):
            parameter = self.description.resolve(item)
            if "example" not in parameter:
                continue
            example = parameter["example"]
            value = str(self.ids.get(example, example))
            if parameter["in"] == "path":  # as generated clients write it
                path = path.replace("{%s}" % parameter["name"], urllib.parse.quote(value, safe=""))
            elif parameter["in"] == "query":
                query[parameter["name"]] = value
        body = operation.get("requestBody", {}).get("content", {})
        body = next(iter(body.values()), {}).get("example")
        status, headers, data = self.send(
            method, path + ("?" + urllib.parse.urlencode(query) if query else ""),
            json.dumps(body) if isinstance(body, dict) else body)
        where = "%s: %d %s" % (operation["operationId"], status, data)
        assert status < 300, where
        self.description.check(method, path, status, headers, data)
        if method == "GET" and not path.startswith(STREAMS):
            assert self.send("HEAD", path + ("?" + urllib.parse.urlencode(query) if query else ""))[::2] == (
                status, b""), where
        content = operation["responses"][str(status)].get("content", {})
        example = next(iter(content.values()), {}).get("example")
        if isinstance(example, dict):
            assert set(example) == set(json.loads(data)), where
            if "id" in example:
                self.ids[example["id"]] = json.loads(data)["id"]

    def end_a_session(self, program, path, method, operation):
        """Only a native client can open one."""
        def holders():
            status, _, data = self.send("GET", "/v1/locks/described")
            return status == 200 and json.loads(data)["contenders"]

        command = [program, "lock", "/described", "--session-timeout", "60", "--", "sleep", "600"]
        with subprocess.Popen(command) as client:
            try:
                self.ids[operation["parameters"][0]["example"]] = wait_until(holders)[0]["session"]
                self.carry_out(path, method, operation)
            finally:
                client.terminate()


ORDER = """grantLease keepLease takeLock getLock listLocks getOwned listSessions releaseLock endLease
    endSession putNode putNode getNode putAcl getAcl getLog watch runTransaction createNode deleteNode
    keepVersions listVersions rollBack forgetVersions
    putRule listRules deleteRule putQuota listQuotas deleteQuota listUsers getPermissions
    registerInstance reportCheck listInventory getInventory listServices getService getTargets resolveService
    drainHost listHosts getHost undrainHost
    drainInstance undrainInstance deregisterInstance getStatus getMembers getAccess getOpenapi getMetrics
    getServiceMetrics isAlive isReady""".split()


def main():
    trial = Trial(sys.argv[1])
    operations = {operation["operationId"]: (path, method, operation)
                  for path, method, operation in trial.description.operations()}
    assert set(ORDER) == set(operations), set(ORDER) ^ set(operations)
    for parent in ("config", "queue"):
        trial.send("PUT", "/v1/tree/" + parent, "")
    for name in ORDER:
        if name == "endSession":
            trial.end_a_session(sys.argv[2], *operations[name])
        else:
            trial.carry_out(*operations[name])
    print(len(operations), "operations do what their examples say")


if __name__ == "__main__":
    main()
