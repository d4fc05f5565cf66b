#!/usr/bin/env bash
# This version starts on three members that a release left at unequal positions, with a slot that only the leader has
# accepted.  The test needs no git history: see tests/data/README.md.
#
#     SAMPLE=0.3.0-level-2-held    only this archive of tests/data/ensembles
# test: subject=storage,ensemble
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool jq jq
need_tool xz xz-utils
need_namespaces --net

# The members mostly wait, so the samples run side by side, each in a network of its own.
if [ -z "${SAMPLE:-}" ]; then
	# shellcheck disable=SC2016 # the inner shell expands $0
	basename -s .tar.xz tests/data/ensembles/*.tar.xz | xargs -P 4 -I {} \
		unshare --net bash -o pipefail -c 'SAMPLE={} bash "$0" 2>&1 | sed "s/^/{}: /"' "$0"
	exit
fi

# shellcheck source=tests/system/upgrade/data/three_members.sh
. tests/system/upgrade/data/three_members.sh
sample=tests/data/ensembles/$SAMPLE held=false
[[ $SAMPLE != *-held ]] || held=true

# upgrade_is LEVEL HELD
upgrade_is() {
	setup_synod --json upgrade | jq -e ".level == $1 and .held == $2" >/dev/null
}

hashes_agree() {
	setup_synod status | grep "state hashes of $1 agree"
}

# has_tail NAME UNCHOSEN: the member has the last writes with their session, and UNCHOSEN at /unchosen.
has_tail() {
	local at=(setup_synod -e "${MEMBER_CLIENTS[$1]}")
	"${at[@]}" --json dump /acknowledged | jq -se '.[1:] | (map(.data) | sort) == ([range(1; 51) | "acknowledged write \(.)"] | sort)
		and all(.stat.kind == "ephemeral")' >/dev/null || fail "$1 lacks an acknowledged write"
	if [ -n "$2" ]; then
		[ "$("${at[@]}" get /unchosen)" = "$2" ] || fail "$1 lacks the write that the old leader has accepted"
	else
		exits 3 "${at[@]}" get /unchosen 2>/dev/null
	fi
}

# The holder from before the upgrade can write, until its session ends and the waiter gets a greater token.
check_fencing() {
	local lock=/sessions/exclusive fence session
	read -r fence session < <(setup_synod --json locks "$lock" | jq -r '.[0].contenders[0] | "\(.token) \(.session)"')
	synod -q put /guarded first --guard "$lock:$fence"
	setup_synod -q session end "$session"
	setup_synod --json locks "$lock" | jq -e ".[0].contenders[0] | .value == \"waiter\" and .token > $fence" >/dev/null ||
		fail "the waiter does not hold the lock with a greater token"
	! synod -q put /guarded second --guard "$lock:$fence" 2>/dev/null || fail "a stale token is accepted"
}

# check_order FIRST LAST UNCHOSEN: FIRST starts with c, which lags most.  The old leader is a.
check_order() {
	local first=$1 last=$2 unchosen=$3 name
	echo "$first and c, then $last"
	unpack_ensemble "$sample.tar.xz"
	start_members "$first" c
	members_listen 60
	until_true setup_synod -e "${MEMBER_CLIENTS[c]}" stat /
	until_true levels_are 8 "$first" c
	upgrade_is 8 "$held" || fail "without $last: $(synod upgrade)"
	has_tail c "$unchosen"

	start_members "$last"
	ensemble_serves a b c || fail "the members do not agree"
	if [ "$held" = true ]; then
		until_true grep "every member supports feature level $CURRENT_LEVEL, but level 8 is held" "$ENSEMBLE_DIR"/[abc].log
		upgrade_is 8 true || fail "the hold is lost: $(synod upgrade)"
		until_true hashes_agree 3
		synod -q upgrade finalize
	fi
	until_true levels_are "$CURRENT_LEVEL" a b c
	upgrade_is "$CURRENT_LEVEL" false || fail "the hold remains: $(synod upgrade)"
	! setup_synod ls / | grep upgrade-hold || fail "the hold of level 0 has left its node behind"
	for name in a b; do has_tail "$name" "$unchosen"; done
	# Member c has applied the whole journal with this version.  The hashes extend its answers to the others.
	until_true curl -fsS --noproxy '*' "http://${MEMBER_HTTP[c]}/readyz"
	answers_at c compare "$sample.answers"
	check_fencing
	until_true hashes_agree 3
	for name in a b c; do member_stop "$name"; done
}

# A majority with the old leader must adopt its last write.  Otherwise the old leader must discard it.
check_order a b 'unchosen write'
check_order b a ''
