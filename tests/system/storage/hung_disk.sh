#!/usr/bin/env bash
# A member whose disk hangs reports it and sheds its clients, and serves them again when the disk responds.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool curl curl
out=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
clients=()
trap 'rm -rf "$out"' EXIT
"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$out/hang.so" tests/preload/hang.c -ldl
programs=("$SYNOD_BIN")
if released_build "$LATEST_RELEASE"; then
	programs+=("${RELEASED_BIN[$LATEST_RELEASE]}")
else
	skip_part "the history has no earlier release"
fi

http_status() {
	member_curl "$1" admin "$2" -m 20 -o "$out/body" -w '%{http_code}'
}

answers() {
	[ "$(http_status "$1" "$2")" = "$3" ]
}

# expect PATH STATUS PATTERN: of member c.
expect() {
	answers c "$1" "$2" || fail "$1 is not $2: $(cat "$out/body")"
	has "$out/body" "$3" || fail "$1 lacks '$3': $(cat "$out/body")"
}

has_ended() {
	! kill -0 "$1" 2>/dev/null
}

leads() {
	[ "$(ensemble_leader)" = "$1" ] || { synod -q member transfer "$1" && false; }
}

waits_for_lock() {
	synod locks | grep -q waits
}

# Start clients that are given member c alone: a watch of this and of the latest release, a lock waiter and an HTTP stream.
connect_to_c() {
	local i
	clients=()
	rm -f "$out"/watch-* "$out/held" "$out/granted" "$out/release"
	synod -q put /k old
	for i in "${!programs[@]}"; do
		"${programs[i]}/synod" -e "${MEMBER_CLIENTS[c]}" watch --initial /k >"$out/watch-$i" 2>&1 &
		clients+=($!)
		until_true has "$out/watch-$i" old
	done
	# shellcheck disable=SC2016 # expanded by the inner shell
	spawn holder -e "${MEMBER_CLIENTS[a]}" lock /l -- \
		sh -c 'touch "$0/held"; while [ -d "$0" ] && [ ! -e "$0/release" ]; do sleep 0.1; done' "$out"
	clients+=("$pid")
	until_true test -e "$out/held"
	spawn waiter -e "${MEMBER_CLIENTS[c]}" lock /l -- touch "$out/granted"
	clients+=("$pid")
	until_true waits_for_lock
	member_curl c admin '/v1/watch/k?initial' -N -m 200 >"$out/watch-http" 2>&1 &
	stream=$!
	until_true has "$out/watch-http" 'event: state'
}

# hang FILES LEADER REASON: files of member c whose paths contain FILES hang while LEADER leads.
hang() {
	local i
	until_true leads "$2"
	connect_to_c
	echo "$1" >"$out/hangs"
	synod -q -e "${MEMBER_CLIENTS[a]}" --timeout 60 put /other value
	until_true answers c /readyz 503
	until_true has "$ENSEMBLE_DIR/c.log" "cannot make progress: $3"
	synod -q -e "${MEMBER_CLIENTS[a]}" --timeout 60 put /k new
	touch "$out/release"

	for i in "${!programs[@]}"; do
		until_true has "$out/watch-$i" new
	done
	until_true test -e "$out/granted"
	until_true has_ended "$stream"
	expect /readyz 503 "$3"
	expect /v1/tree/k 503 "$3"
	expect /v1/kv/k 500 'No cluster leader'
	expect /livez 200 .
	dns_is c web.service SERVFAIL
	[ "$(synod -e "${MEMBER_CLIENTS[c]}" --timeout 60 get /k)" = new ] || fail "a new client stays with c"

	synod status >"$out/status" || true
	has "$out/status" "^c.*$3" || fail "$(cat "$out/status")"
	! has "$out/status" '1 more may fail' || fail "$(cat "$out/status")"
	synod doctor -q >"$out/doctor" && fail "doctor finds nothing"
	has "$out/doctor" "FAIL.*$3" || fail "$(cat "$out/doctor")"

	rm "$out/hangs"
	until_true answers c /readyz 200
	until_true has "$ENSEMBLE_DIR/c.log" 'making progress again'
	expect /v1/tree/k 200 new
	dns_becomes c web.service "NOERROR 10.0.0.1"
	ensemble_agrees 60
	kill_own KILL "${clients[@]}"
	: >"$ENSEMBLE_DIR/c.log"
}

ENSEMBLE_SECURE=yes
ENSEMBLE_GATEWAYS=yes
ensemble_start a b c
trap 'kill_own KILL "${clients[@]}"; rm -rf "$out"; ensemble_cleanup' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS
member_stop c
HANG_FILE=$out/hangs LD_PRELOAD=$out/hang.so ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 member_start c
ensemble_agrees 60
add_instance web/one 10.0.0.1
dns_becomes c web.service "NOERROR 10.0.0.1"

hang /journal/ c "the disk of the member's journal does not respond"
hang /namespace.db a "the member's database does not respond"

# A member without a leader cannot deliver events either.
rm "$out/watch-http"
member_curl c admin '/v1/watch/k?initial' -N -m 200 >"$out/watch-http" 2>&1 &
stream=$!
until_true has "$out/watch-http" 'id: '
member_kill a
member_kill b
until_true has_ended "$stream"
answers c /readyz 503 || fail "/readyz without a leader: $(cat "$out/body")"
