#!/usr/bin/env bash
# The only voter of a secured ensemble is lost during a membership change.  Its learner, whose certificates are in
# its data directory, becomes a new ensemble.
set -eu
ENSEMBLE_SECURE=yes
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

next_token() {
	synod lock /locks/counter -- printenv SYNOD_LOCK_TOKEN
}

ensemble_start a
out=$ENSEMBLE_DIR/out
mkdir "$out"
spawned=()
trap 'kill_own TERM "${spawned[@]}"; ensemble_cleanup' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS

address=127.0.0.1:$(free_port)
member_join b "$(synod member add b "$address" --learner | grep -o 'synodd .*')"
synod -e "${MEMBER_CLIENTS[b]}" --timeout 60 stat / >/dev/null ||
	fail "the learner did not join: $(tail -n 20 "$ENSEMBLE_DIR"/*.log)"
synod member add c "127.0.0.1:$(free_port)" >/dev/null # never joins
spawn holder lock /locks/held -- sleep 600
spawned+=("$pid")
until_true synod stat /locks/held/0000000000
token=$(next_token)
synod -q put /key last
[ "$(synod -e "${MEMBER_CLIENTS[b]}" get /key)" = last ] || fail "the learner does not serve"
member_kill a
member_kill b

cp "$ENSEMBLE_PKI"/b/{b.crt,b.key} "$ENSEMBLE_DIR/b"
MEMBER_JOIN[b]=
ENSEMBLE_PEERS=b=$address
MEMBER_EXTRA[b]="--tls-certificate $ENSEMBLE_DIR/b/b.crt --tls-key $ENSEMBLE_DIR/b/b.key"
member_command b
"${MEMBER_COMMAND[@]}" --recover --yes >"$out/recover" 2>&1 || fail "not recovered: $(cat "$out/recover")"
[ -f "$ENSEMBLE_DIR/b/b.key" ] || fail "the recovery moved the member's key"

member_start b
ENDPOINTS=${MEMBER_CLIENTS[b]}
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_serves b || fail "the recovered learner does not serve: $(tail -n 5 "$ENSEMBLE_DIR/b.log")"
[ "$(synod get /key)" = last ] || fail "the last write is lost"
[ -z "$(synod ls /locks/held)" ] || fail "an old session still holds its lock"
[ "$(next_token)" -gt "$token" ] || fail "fencing tokens went back"
synod member add c "127.0.0.1:$(free_port)" --learner >/dev/null

# A directory without data would become an empty ensemble.
ENSEMBLE_PEERS=a=127.0.0.1:$(free_port),z=127.0.0.1:$(free_port)
rm -r "${ENSEMBLE_DIR:?}/a" "$ENSEMBLE_DIR/a.log"
member_start a
until_true has "$ENSEMBLE_DIR/a.log" 'started: name=a'
member_kill a
exits 1 "${MEMBER_COMMAND[@]}" --recover --yes >"$out/recover" 2>&1
has "$out/recover" "contains none of the ensemble's data" || fail "not refused: $(cat "$out/recover")"
echo "a learner becomes a new ensemble, and its certificates stay in place"
