#!/usr/bin/env bash
# Consul sessions, leases and their locks continue with another token of their user.  A write over HTTP that is in flight
# when its token is revoked fails, and changes nothing.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # it enables access control itself, for tokens over plain HTTP
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
http=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http "$http")
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH

SYNOD_TOKEN=$(synod user token ann)
export SYNOD_TOKEN
synod access grant ann admin /
synod access grant web all /web
synod access enable

python3 - "$http" <<'END'
import concurrent.futures, http.client, json, subprocess, sys, threading

def synod(*arguments):
    return subprocess.check_output(["synod", *arguments], text=True).strip()

def send(token, method, path, body=None):
    connection = http.client.HTTPConnection(sys.argv[1], timeout=120)
    connection.request(method, "/v1/" + path, body, {"Authorization": "Bearer " + token})
    response = connection.getresponse()
    return response.status, response.read().decode()

def call(*request):
    status, text = send(*request)
    assert status in (200, 201), (request[1:], status, text)
    return json.loads(text)

old, new = synod("user", "token", "web"), synod("user", "token", "web")
session = call(old, "PUT", "session/create", '{"TTL": "600s"}')["ID"]
assert call(old, "PUT", f"kv/web/leader?acquire={session}") is True
lease = call(old, "POST", "leases?ttl=600")["id"]
grant = call(old, "PUT", f"locks/web/lock?lease={lease}")["token"]
synod("user", "revoke", old)
assert send(old, "PUT", f"session/renew/{session}")[0] == 403
assert call(new, "PUT", f"session/renew/{session}")[0]["ID"] == session
assert call(new, "GET", "kv/web/leader")[0]["Session"] == session
assert call(new, "PUT", f"locks/web/lock?lease={lease}")["token"] == grant

def write_until_refused(token, path, has_written):
    number = 0
    while (response := send(token, "PUT", "tree" + path, str(number)))[0] in (200, 201):
        has_written.set()
        number += 1
    has_written.set()
    assert response[0] in (401, 504), response  # 504: the member closed the connection before it read the write
    assert synod("get", path) == str(number - 1)

with concurrent.futures.ThreadPoolExecutor(4) as pool:
    for _ in range(3):
        token, events = synod("user", "token", "web"), [threading.Event() for _ in range(4)]
        writers = [pool.submit(write_until_refused, token, f"/web/{i}", event) for i, event in enumerate(events)]
        for event in events:
            event.wait()
        synod("user", "revoke", token)
        for writer in writers:
            writer.result()
END
