#!/usr/bin/env bash
# A learner, a leader and then the other voters lose their data directories while they run.
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
member_join l "$(setup_synod -q --timeout 60 member add l "127.0.0.1:$(free_port)" --learner)"
until_true member_curl l admin /readyz -f

reports_missing_files() {
	member_curl "$1" admin '/readyz?read' | grep -q 'deleted, moved or replaced'
}

lose() {
	local name
	for name in "$@"; do
		until_true rm -r "${ENSEMBLE_DIR:?}/$name"
	done
	for name in "$@"; do
		until_true reports_missing_files "$name"
	done
}

doctor_says() {
	synod doctor -q >"$out/doctor" || true
	grep -A 1 -e "^FAIL  $1" "$out/doctor" | grep -q -e "$2"
}

# While a majority has its disks, writes continue, and a backup does not come from a member that lags.
first=$(ensemble_leader)
lose l "$first"
until_true synod set /value acknowledged
for name in l "$first"; do
	until_true doctor_says "$name: health: files of the data directory" 'synod member replace'
done
synod backup --timeout 120 "$out/current.db"
synod restore --dry-run "$out/current.db" /value >/dev/null

# The one disk that is left is no quorum.
mapfile -t others < <(printf '%s\n' a b c | grep -vx "$first")
lose "${others[0]}"
! synod --timeout 2 set /value refused || fail "a write was acknowledged with one disk of three"
lose "${others[1]}"
until_true doctor_says 'ensemble: quorum: too few voters have their data' 'synod backup FILE'

# These members cannot elect a leader, and the backup needs none.
has_no_leader() {
	synod status >"$out/status" || true
	[ "$(grep -c '^[abc] *\(follower\|candidate\) ' "$out/status")" = 3 ]
}
leader=$(synod status | awk '$2 == "leader" { print $1 }')
if [ -n "$leader" ]; then
	kill -STOP "${MEMBER_PID[$leader]}"
	knows_no_leader() {
		! synod -e "${MEMBER_CLIENTS[$1]}" --timeout 1 status | grep "^[abc] *[a-z]* *$leader "
	}
	for name in a b c; do
		[ "$name" = "$leader" ] || until_true knows_no_leader "$name"
	done
	kill -CONT "${MEMBER_PID[$leader]}"
fi
until_true has_no_leader
synod backup --timeout 120 "$out/saved.db"

# With a voter down, no revision is known to be the last, and the error says how to save the data anyway.
revision=$(awk '$1 ~ /^[abc]$/ { print $5 }' "$out/status" | sort -n | tail -n 1)
member_kill "$first"
advises_at_least() {
	! synod backup --timeout 1 "$out/unconfirmed.db" 2>"$out/advice" && has "$out/advice" 'add --at-least'
}
until_true advises_at_least
synod backup --timeout 120 --at-least "$revision" "$out/unconfirmed.db"

for name in "${others[@]}" l; do
	member_kill "$name"
done
for name in a b c; do
	member_start "$name" --restore "$out/saved.db"
done
ensemble_agrees 120 || fail "not restored: $(tail -n 5 "$out/a.log")"
# The refused write had an unknown outcome, but was never committed.
[ "$(synod get /value)" = acknowledged ] || fail "the backup lacks the last write"
