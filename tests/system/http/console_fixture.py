"""Create the state that the console's tests look at: python3 console_fixture.py HOST:PORT"""
import json
import subprocess
import sys
import urllib.parse

import web

MARKUP = "<img src=x onerror=alert(1)>"
PASSWORD = "correct h\u00f6rse"
FLEET = 10000
CONFIG = '{"pool":{"size":%d,"idle":[]},"id":12345678901234567890,"hosts":["db-1","db-2"],"tls":true}'


def synod(*words, stdin=""):
    return subprocess.run(["synod", *words], input=stdin.encode(), stdout=subprocess.PIPE, check=True).stdout.decode()


def new_token(user):
    return synod("user", "token", user, "laptop").strip()


def put_all(admin, nodes):
    operations = [{"op": "put", "path": path, "data": data, "parents": True} for path, data in nodes]
    for first in range(0, len(operations), 2000):
        admin.ok("POST", "/v1/txn", {"then": operations[first:first + 2000]})


def fleet_record(number):
    return json.dumps({"address": f"10.1.{number // 250}.{number % 250 + 1}", "port": 8080, "version": "2.4.1",
                       "zone": ("east", "west")[number % 2], "tags": ["canary" if number % 1000 == 7 else "stable"],
                       "metadata": {"rack": f"r{number % 400}"}, "state": "starting" if number == 9001 else "passing"})


def create_services(admin):
    put_all(admin, ((f"/services/fleet/fleet-{number:05}", fleet_record(number)) for number in range(FLEET)))
    valid = '{"address": "10.0.0.1", "port": 80, "tags": ["%s"]}'
    put_all(admin, [(f"/services/job-{number:02}/worker", valid % "batch") for number in range(60)] + [
        ("/services/web/good", valid % "blue"), ("/services/web/broken", "{"),
        ("/services/web/portless", '{"address": "10.0.0.2", "state": "passing"}'),
        ("/services/api/hidden", valid % "internal")])
    for name, state in ("api-1", "critical"), ("api-2", "passing"), ("api-3", "passing"):
        admin.ok("PUT", "/v1/services/api/" + name, {
            "address": "10.0.2." + name[-1], "port": 8443, "zone": "east", "version": "1.9.0", "tags": ["https"],
            "metadata": {"commit": "4f2a9c1", "team": "payments"},
            "checks": [{"kind": "external", "name": "Database"}]})
        admin.ok("PUT", "/v1/reports/api/" + name, {"status": "critical", "output": "connection refused by db-1"})
        admin.ok("PUT", "/v1/reports/api/" + name, {"status": state, "output": "disk full" * (state == "critical")})
    admin.ok("PUT", "/v1/drains/api/api-3", {"reason": "kernel upgrade"})


def create_nodes(admin):
    for size in 10, 20:
        admin.ok("PUT", "/v1/tree/shop/config?parents", CONFIG % size)
    put_all(admin, [("/shop/colour", "blue"), ("/shop/" + MARKUP, "</pre><script>document.title='gone'</script>\u202e"),
                    ("/100%/" + "long-name-" * 25, ""), ("/lines", "one\r\ntwo"), ("/shop/private/key", "x")]
            + [(f"/many/{number:03}", "") for number in range(120)])
    admin.ok("PUT", "/v1/tree/shop/binary", b"\xff\xfe")
    for lock, holders in ("/shop/locks/import", ["worker-1", "worker-2", "worker-3"]), ("/leader", ["scheduler-1"]):
        for value in holders:
            lease = admin.ok("POST", f"/v1/leases?ttl=3600&name=import.py%20on%20{value}")["id"]
            admin.ok("PUT", f"/v1/locks{urllib.parse.quote(lock)}?lease={lease}&wait=0.01", value)
    session = admin.ok("PUT", "/v1/session/create", '{"TTL": "3600s"}')["ID"]
    admin.ok("PUT", f"/v1/kv/service/db/primary?acquire={session}", "db-1")


def create_users():
    synod("user", "add", "bob", stdin=PASSWORD)
    synod("role", "add", "shoppers", "bob")
    for subject, rights, path in (("shoppers", "read,watch", "/shop"), ("bob", "none", "/shop/private"),
                                  ("bob", "read", "/services/api"), ("bob", "none", "/services/api/hidden")):
        synod("access", "grant", subject, rights, path)
    synod("quota", "set", "/shop", "--nodes", "100", "--bytes", "1M")
    synod("quota", "set", "/many", "--nodes", "130")


def main():
    admin = web.Client(sys.argv[1], "admin")
    create_services(admin)
    create_nodes(admin)
    create_users()


if __name__ == "__main__":
    main()
