#!/usr/bin/env bash
# A member of this version serves nothing beside a majority of the latest release that holds level 7, and says why.  It
# serves once the command of that release has ended the hold.
# test: suite=nightly subject=ensemble needs=releases
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/system/upgrade/data/three_members.sh
. tests/system/upgrade/data/three_members.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"

old=${RELEASED_BIN[$LATEST_RELEASE]} sample=tests/data/ensembles/0.9.0-level-7-held out=$ENSEMBLE_DIR
REASON='serves nothing until the ensemble reaches feature level 8.*synod upgrade release'

# responds STATUS PATH [PATTERN]: at the gateway of member c.  The body goes to $out/body.
responds() {
	# shellcheck disable=SC2053 # the status is a pattern
	[[ "$(curl -sS --noproxy '*' -H "Authorization: Bearer $SYNOD_TOKEN" -o "$out/body" -w '%{http_code}' \
		"http://${MEMBER_HTTP[c]}$2")" == $1 ]] && has "$out/body" "${3:-}"
}

at_c() {
	synod -e "${MEMBER_CLIENTS[c]}" "$@"
}

# The long election timeouts keep the leadership with the release: this version would raise the level.
unpack_ensemble "$sample.tar.xz"
SYNOD_BIN=$old start_members a b
until_true "$old/synod" put /beside 'written by the release'
start_members c
until_true responds 503 /readyz "$REASON"

responds 503 '/readyz?read' "$REASON" || fail "/readyz?read: $(cat "$out/body")"
has "$out/c.log" "$REASON" || fail "the log does not say why"
responds 200 /livez || fail "the member is not alive"
exits 1 synod status --wait 1 >"$out/status" 2>&1
has "$out/status" "$REASON" || fail "status does not say why: $(cat "$out/status")"
for consistency in linearizable local; do
	exits 7 at_c --timeout 1 get /app/second --consistency "$consistency" 2>/dev/null
done
exits 7 at_c --timeout 1 put /refused value 2>/dev/null
# Each of these waits for 10 s.
requests=()
for path in /v1/tree/app/second '/v1/kv/kv/flagged?stale' '/v1/health/service/db?stale'; do
	mkdir "$out/request-${#requests[@]}" # they end together, so each needs its own body
	out=$out/request-${#requests[@]} responds '50[03]' "$path" &
	requests+=($!)
done
for request in "${requests[@]}"; do
	wait "$request" || fail "the gateway serves data: $(cat "$out"/request-*/body)"
done
levels_are 7 a b c || fail "the level has risen under a leader of the release"

"$old/synod" -q upgrade release
synod status --wait 60 >/dev/null
until_true responds 200 /readyz
responds 200 '/readyz?read' || fail "/readyz?read: $(cat "$out/body")"
levels_are 8 a b c || fail "the level is not 8: $(synod upgrade)"
[ "$(at_c get /beside --consistency local)" = 'written by the release' ] || fail "the member lacks a write"
exits 3 at_c get /refused 2>/dev/null
answers_at c compare "$sample.answers"
until_true eval 'synod status | grep "state hashes of 3 agree"'
