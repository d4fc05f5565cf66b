#!/usr/bin/env bash
# `synod bench create` makes distinct ephemeral nodes, and --existing measures without creating the nodes again.
set -u
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
SHORT=(--seconds 0.2 --warmup 0 --outstanding 4 --connections 2 --json)

# measured ARGUMENT...: a run in which requests succeeded.  A stalled machine can make a short run empty.
measured() {
	synod bench "$@" "${SHORT[@]}" >"$out/result" && grep -q '"errors":0,' "$out/result"
}

is_empty() {
	local children
	children=$(synod ls "$1") && [ -z "$children" ]
}

until_true measured create --prefix /new/place
synod log --recursive --from 1 /new/place | grep -qE '/new/place/[0-9a-f]{16}\b' || fail "no node with a random name"
until_true is_empty /new/place
refuses 2 'nodes does not apply' bench create --nodes 5

refuses 3 /reused/000009 bench read --existing --nodes 10 --prefix /reused
until_true measured read --nodes 10 --prefix /reused
synod -q put /reused/000003 mine
until_true measured read --existing --nodes 10 --prefix /reused
[ "$(synod get /reused/000003)" = mine ] || fail "--existing wrote the nodes again"

# If every request is refused, the error is the member's.
refused_by_quota() {
	synod bench create --prefix /full "${SHORT[@]}" >/dev/null 2>"$out/refused"
	[ $? = 1 ] && grep -q "no operation succeeded.*(QUOTA)" "$out/refused"
}
synod -q put /full ''
until_true synod quota set /full --nodes 1
until_true refused_by_quota
