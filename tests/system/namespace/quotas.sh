#!/usr/bin/env bash
# synod quota: limits that hold, for single writes and for transactions, also after a restart; and who is told.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

out=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$out"' EXIT
ensemble_start a b c
trap 'ensemble_cleanup; rm -rf "$out"' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS

# quota PATH FIELD: what --json says of it
quota() {
	synod quota --json "$1" | grep -o "{\"path\":\"$1\"[^}]*}" | grep -o "\"$2\":[^,}]*" | cut -d : -f 2
}

all_have_warned() {
	local name
	for name in a b c; do
		grep -q 'quota is nearly exhausted path=/team ' "$ENSEMBLE_DIR/$name.log" || return
	done
}

until_true synod quota set /early --nodes 1 # every member has to know what it means
synod quota remove /early
[ "$(synod quota)" = 'no quotas that you may read' ] || fail "a quota is left"

# What was there before counts.
synod put -p /team/web/one 12345 >/dev/null
synod quota set /team --nodes 10 --bytes 1k >"$out/set"
has "$out/set" '^/team  *3  *10  *5 B  *1.0 KiB' || fail "$(cat "$out/set")"
synod quota set /team/web --nodes 4 >/dev/null
synod put /team/web/two x >/dev/null
synod put /team/web/three x >/dev/null

# The tightest one holds, and says so.
exits 1 synod put /team/web/four x 2>"$out/refused"
has "$out/refused" '/team/web may have 4 nodes and would have 5' || fail "$(cat "$out/refused")"
has "$out/refused" 'synod quota set' || fail "no next step: $(cat "$out/refused")"
exits 1 synod create -s /team/web/n- 2>/dev/null
exits 1 synod lock --wait 0 /team/web/lock -- true 2>"$out/refused"
has "$out/refused" '/team/web may have 4 nodes' || fail "$(cat "$out/refused")"
echo 'then ; put /team/web/four x' | exits 1 synod txn 2>"$out/refused"
has "$out/refused" '/team/web may have 4 nodes' || fail "$(cat "$out/refused")"
# A transaction is judged by what it leaves.
echo 'then ; put /team/web/four x ; delete /team/web/three' | synod txn >/dev/null
[ "$(quota /team/web nodes)" = 4 ] || fail "$(synod quota)"
synod set /team/web/two xyz >/dev/null # the data has no limit there

# Bytes; above a limit what frees room goes on.
head -c 900 /dev/zero | synod set /team/large - >/dev/null
until_true all_have_warned
synod tree /synod/quotas >"$out/tree"
has "$out/tree" warning || fail "nobody who watches is told"
head -c 1100 /dev/zero | exits 1 synod set /team/large - 2>/dev/null
synod quota set /team --bytes 100 >"$out/set"
has "$out/set" ' full' || fail "$(cat "$out/set")"
head -c 800 /dev/zero | synod set /team/large - >/dev/null
head -c 801 /dev/zero | exits 1 synod set /team/large - 2>/dev/null
[ "$(quota /team nodes_max)" = 10 ] || fail "what was not named has changed"

# All of it is known after a restart.
before=$(synod quota --json)
for name in a b c; do member_kill "$name"; done
for name in a b c; do member_start "$name"; done
until_true synod get /team/large
[ "$(synod quota --json)" = "$before" ] || fail "$before became $(synod quota --json)"
exits 1 synod put /team/web/five x 2>/dev/null

synod delete -r /team/web >/dev/null
[ "$(quota /team/web nodes)" = 0 ] || fail "$(synod quota)"
synod delete /team/large >/dev/null
synod tree /synod/quotas >"$out/tree"
! has "$out/tree" warning || fail "still warned of: $(cat "$out/tree")"
synod quota remove /team
exits 3 synod quota remove /team 2>/dev/null
synod put -p /team/web/five x >/dev/null
for number in {1..12}; do synod put "/team/$number" x >/dev/null; done

# Mistakes cost nothing, and what is no quota is not taken for one.
exits 2 synod quota set /a 2>/dev/null
exits 2 synod quota set a --nodes 1 2>/dev/null
exits 2 synod quota set /synod/x --nodes 1 2>/dev/null
exits 2 synod quota set /a --nodes 1 --soft 200 2>/dev/null
exits 2 synod quota limit /a 2>/dev/null
exits 2 synod put /synod/quotas/mine '/a' 2>"$out/refused"
has "$out/refused" 'must limit nodes, bytes or both' || fail "$(cat "$out/refused")"

# Whoever wants a lock or registers a service is told the limit, too, and registered when there is room.
synod quota set /services --nodes 1 >/dev/null
"$SYNOD_BIN/synod" register web --port 80 >/dev/null 2>"$out/register" &
registering=$!
trap 'kill_own TERM "$registering"; ensemble_cleanup; rm -rf "$out"' EXIT
until_true has "$out/register" '/services may have 1 node and would have'
has "$out/register" 'synod quota set' || fail "no next step: $(cat "$out/register")"
synod quota set /services --nodes 10 >/dev/null
until_true has "$out/register" ': registered'
kill "$registering"
ends 0 "$registering"
