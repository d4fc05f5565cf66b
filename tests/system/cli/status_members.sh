#!/usr/bin/env bash
# `synod status` shows each member's version and names those that are down: in an ensemble of two releases, with a
# learner, under another spelling of an address, and without a quorum.
set -eu
ENSEMBLE_SECURE=no # the members are also given by other names than their certificates have
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain release $LATEST_RELEASE"

old=$LATEST_RELEASE
version=$(synod --version | grep -oE '[0-9]+\.[0-9]+\.[0-9]+' | head -n 1)

# shows CODE ROWS DOWN [OPTION...]: ROWS is NAME=VERSION for each row, with - for no response; DOWN is the list below.
shows() {
	local code=0
	synod "${@:4}" status >"$out/table" || code=$?
	[ "$code" = "$1" ] &&
		[ "$(awk '$2 == "unreachable" { print $1 "=-" } $2 ~ /^(leader|follower|candidate|learner)$/ { print $1 "=" $NF }' \
			"$out/table" | sort ${UNIQUE:+-u} | xargs)" = "$2" ] &&
		[ "$(sed -n 's/^members down: //p' "$out/table")" = "$3" ] &&
		[ "$(synod "${@:4}" --json status |
			jq -r '.members[] | "\(.name)=\(if .reachable then .software | ltrimstr("synod ") else "-" end)"' |
			sort ${UNIQUE:+-u} | xargs)" = "$2" ]
}

expect() {
	(until_true shows "$@") || fail "not '$2' but $(cat "$out/table")"
}

SYNOD_BIN=${RELEASED_BIN[$old]} ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
member_stop c
expect 0 "a=$old b=$old c=-" c
member_start c
expect 0 "a=$old b=$old c=$version" ''
[ "$(head -n 1 "$out/table" | xargs)" = \
	'NAME ROLE LEADER BALLOT REVISION APPLIED LAG HASH DB JOURNAL FSYNC-P99 CLIENTS SESSIONS UPTIME STALL VERSION' ]
{ synod doctor --json || true; } | jq -e 'any(.findings[]; .check == "versions") and all(.findings[]; .check != "roles")'

echo "without a quorum, a member knows the names"
member_kill b
member_kill c
expect 7 "a=$old b=- c=-" 'b, c'
echo "a member that was given by another name, or not at all"
# b has a second row if the client has learnt its address in time.
UNIQUE=yes expect 7 "a=$old b=- c=-" 'b, c' -e "${MEMBER_CLIENTS[a]},localhost:${MEMBER_CLIENTS[b]##*:}"

echo "a learner that listens on every address, and one that has not joined yet"
member_stop a
for name in a b c; do
	member_start "$name"
done
ensemble_agrees 60
until_true synod member add e "127.0.0.1:$(free_port)" --learner
MEMBER_JOIN[d]=$(synod member add d "127.0.0.1:$(free_port)" --learner)
port=$(free_port)
MEMBER_CLIENTS[d]=0.0.0.0:$port
member_start d
all="a=$version b=$version c=$version"
expect 0 "$all d=$version" '' -e "$ENDPOINTS,127.0.0.1:$port"
member_kill d
expect 0 "$all d=-" 'd (learner)' -e "$ENDPOINTS,127.0.0.1:$port"
expect 0 "$all d=-" 'd (learner)'
synod doctor -q >"$out/doctor" && fail "doctor finds nothing"
has "$out/doctor" 'does not respond: .*this is member d' || fail "$(cat "$out/doctor")"

echo "a hung member"
kill -STOP "${MEMBER_PID[c]}"
expect 0 "a=$version b=$version c=- d=-" 'c, d (learner)' --timeout 1
