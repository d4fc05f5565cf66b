#!/usr/bin/env bash
# A refusal that shares its error code with others has advice of its own, on the command line and over HTTP.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ENSEMBLE_GATEWAYS=yes
MEMBER_EXTRA[a]='--tls-passwords on' # admits clients without a certificate
ensemble_start a || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR

# A lock on /consul leaves no place to store the delay of a deleted lock.
spawn consul.log lock /consul -- sleep 600
holders=("$pid")
spawn job.log lock /locks/job --delay 30 -- sleep 600
holders+=("$pid")
is_held() { synod locks "$1" | grep -qw holds; }
until_true is_held /consul
until_true is_held /locks/job
refuses 4 '^  find that node with .synod tree /consul' delete -r /locks
member_curl a admin '/v1/tree/locks?recurse' -X DELETE >"$out/http"
has "$out/http" 'find that node with' || fail "over HTTP: $(cat "$out/http")"
refuses 4 '^  wait for it' lock /locks/job --wait 0 -- true
kill "${holders[@]}"
wait "${holders[@]}" || true

# Another user's lease looks like one that has ended, but its nodes remain.
ensemble_user bob all /bob
lease=$(synod lease grant 600)
as_user bob refuses 3 '^  it has ended, or belongs to another user' lease revoke "$lease"
curl -sS --cacert "$ENSEMBLE_PKI/admin/members.crt" "https://${MEMBER_HTTP[a]}/v1/tree/bob" >"$out/http"
has "$out/http" 'log in first"' || fail "over HTTP: $(cat "$out/http")"

# These members never start, so nothing listens at their addresses.
for i in {2..7}; do
	synod member add "m$i" "127.0.0.$i:1" >/dev/null
done
refuses 1 '^  use a learner' member add m8 127.0.0.8:1
for i in {8..15}; do
	synod member add "m$i" "127.0.0.$i:1" --learner >/dev/null
done
refuses 1 '^  first remove a member' member add m16 127.0.0.16:1 --learner
