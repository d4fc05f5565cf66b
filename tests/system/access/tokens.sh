#!/usr/bin/env bash
# A fleet in which every service has a token of its own, at the HTTP door of one member: all are served at once, each as
# who he is; and where there is no room for more, idle ones give way, and only then somebody is refused.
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

synod set -p /web/config blue
synod set -p /mail/config red
for user in ann web mail; do
	synod user add "$user" --file <(echo "correct horse $user")
done
synod access grant ann admin /
synod access grant web all /web
synod access grant mail all /mail
synod access grant --force everyone all /consul/keys
for user in web mail; do # many at once: each gets his turn
	{
		seq 16 | xargs -P 16 -I{} synod user token "$user"
		seq 84 | xargs -P 16 -I{} "$ENSEMBLE_SYNOD" user token "$user"
	} >"$ENSEMBLE_DIR/$user.tokens"
done
synod access enable

cat >"$ENSEMBLE_DIR/fleet.py" <<'END'
import http.client, json, sys

address, directory, part = sys.argv[1:]
tokens = [(user, token.strip()) for user in ("web", "mail") for token in open(f"{directory}/{user}.tokens")]
assert len(tokens) >= 199

def ask(token, path, method="GET", body=None):
    door = http.client.HTTPConnection(address, timeout=60)
    door.request(method, path, body, {"Authorization": "Bearer " + token})
    return door

def answer(door):
    answer = door.getresponse()
    return answer.status, answer.read().decode(), answer.headers.get("X-Consul-Index")

def everybody_waits(tokens):
    waiting = []
    for user, token in tokens:
        status, text, index = answer(ask(token, f"/v1/kv/{user}/config?raw"))
        assert status == 200, (status, text)
        waiting.append(ask(token, f"/v1/kv/{user}/config?raw&wait=60s&index={index}"))
    return waiting

if part == "all":
    waiting = everybody_waits(tokens)
    for user, other in ("web", "mail"), ("mail", "web"):
        token = dict(tokens)[user]
        assert answer(ask(token, f"/v1/tree/{other}/config"))[0] in (403, 404)
        status, text, _ = answer(ask(token, "/v1/access/"))
        assert status == 200 and json.loads(text)["user"] == user, text
        status, text, _ = answer(ask(token, f"/v1/tree/{user}/config", "PUT", b"green"))
        assert status == 200, text
    for door in waiting:
        status, text, _ = answer(door)
        assert status == 200 and text == "green", text
    for _ in range(300):  # each connection of its own
        assert answer(ask(tokens[0][1], "/v1/tree/web/config"))[0] == 200
else:
    for user, token in tokens:  # one after the other: the idle ones give way
        status, text, _ = answer(ask(token, f"/v1/tree/{user}/config"))
        assert status == 200, text
    waiting = []
    try:
        for pair in tokens:
            waiting += everybody_waits([pair])
        sys.exit("nobody was refused")
    except AssertionError as refused:
        status, text = refused.args[0]
        assert status == 503 and "too many distinct users and tokens" in text, text
    assert 16 <= len(waiting) < 100, len(waiting)
    token = tokens[0][1]  # who is there is served
    for colour in b"amber", b"yellow":  # a write of the current value wakes no query
        status, text, _ = answer(ask(token, "/v1/kv/web/config", "PUT", colour))
        assert status == 200, text
    for door in waiting:
        assert answer(door)[0] == 200
    user, token = tokens[-1]
    assert answer(ask(token, f"/v1/tree/{user}/config"))[0] == 200
END
python3 "$ENSEMBLE_DIR/fleet.py" "$http" "$ENSEMBLE_DIR" all

# One that is revoked opens nothing any more, though it was used a moment ago.
read -r token <"$ENSEMBLE_DIR/web.tokens"
status() { curl -s -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $token" "http://$http/v1/tree/web/config"; }
[ "$(status)" = 200 ]
SYNOD_USER=ann SYNOD_PASSWORD='correct horse ann' synod user revoke "$token"
[ "$(status)" = 401 ]
sed -i 1d "$ENSEMBLE_DIR/web.tokens"
member_stop a

# The tokens take at most half of the member's connections, so native clients can still connect.
fills_half() {
	until_true curl -fsS "http://$http/readyz"
	python3 "$ENSEMBLE_DIR/fleet.py" "$http" "$ENSEMBLE_DIR" few
	[ "$(SYNOD_USER=ann SYNOD_PASSWORD='correct horse ann' synod get /web/config)" = yellow ]
	member_stop a
}
member_start a --connections-max 80
fills_half

# A low limit of open files lowers the number of connections.
ulimit -n 256
member_start a
fills_half
