#!/usr/bin/env bash
# The DNS door: what a resolver is told of instances that come, fail and go, over UDP and TCP.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool drill ldnsutils
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # DNS of an open ensemble; dns_names.sh and discovery_access.sh use a secure one

port=$(free_port)
MEMBER_OPTIONS=(--http off)
ensemble_start a b c
member_stop a
http=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http "$http" --dns "127.0.0.1:$port" --dns-domain home.example --dns-ttl 7)
member_start a
ensemble_agrees 30
export SYNOD_ENDPOINTS=$ENDPOINTS

# ask ARGUMENT...: the answer's records, one a line
ask() {
	drill "$@" @127.0.0.1 -p "$port" | awk '/^;; ANSWER/ { on = 1; next } /^;; AUTH/ { on = 0 } on && NF' | tr '\t' ' '
}

# expect COUNT ARGUMENT...: within half a minute there are so many records
expect() {
	local count=$1
	shift
	for _ in {1..300}; do
		[ "$(ask "$@" | wc -l)" != "$count" ] || return 0
		sleep 0.1
	done
	echo "not $count records: $*"
	ask "$@"
	return 1
}

expect 0 web.service.home.example
"$SYNOD_BIN/synod" register web --port 8080 --address 10.0.0.1 --tag blue >/dev/null 2>&1 &
first=$!
"$SYNOD_BIN/synod" register web --port 8081 --address 10.0.0.2 >/dev/null 2>&1 &
second=$!
expect 2 web.service.home.example
[ "$(ask blue.web.service.home.example)" = "blue.web.service.home.example. 7 IN A 10.0.0.1" ]
ask SRV _web._tcp.service.home.example | grep -qx '_web._tcp.service.home.example. 7 IN SRV 1 100 8081 0a000002.addr.home.example.'
[ "$(ask -t SRV web.service.home.example | sort)" = "$(ask -u SRV web.service.home.example | sort)" ]
ask PTR _web._tcp.service.home.example | grep -qx '_web._tcp.service.home.example. 7 IN PTR 10.0.0.1-8080.web.instance.home.example.'

# Each is the first now and then.
for _ in {1..100}; do ask web.service.home.example | head -n 1; done | sort -u >"$ENSEMBLE_DIR/firsts"
[ "$(wc -l <"$ENSEMBLE_DIR/firsts")" = 2 ]

# The other way round: who is at an address, in all services, as long as he can be used.
"$SYNOD_BIN/synod" register db --port 5432 --address 10.0.0.1 >/dev/null 2>&1 &
third=$!
"$SYNOD_BIN/synod" register db --port 5432 --address 2001:db8::1 >/dev/null 2>&1 &
fourth=$!
expect 1 db.service.home.example
expect 2 -x 10.0.0.1
[ "$(ask -x 10.0.0.1 | awk '{ print $5 }' | sort | xargs)" = \
	"10.0.0.1-5432.db.instance.home.example. 10.0.0.1-8080.web.instance.home.example." ]
expect 1 -x 2001:db8::1
expect 0 -x 10.0.0.9

"$SYNOD_BIN/synod" service drain web 10.0.0.1-8080 >/dev/null
expect 1 web.service.home.example
expect 1 -x 10.0.0.1
kill "$third" "$fourth"
wait "$third" "$fourth" || true
expect 0 -x 10.0.0.1
expect 0 -x 2001:db8::1
expect 1 10.0.0.1-8080.web.instance.home.example
kill "$first" "$second"
wait "$first" "$second" || true
expect 0 web.service.home.example

# An address that is taken is an error.
status=0
"$SYNOD_BIN/synodd" --data "$ENSEMBLE_DIR/other" --clients 127.0.0.1:0 --listen 127.0.0.1:0 --http off \
	--dns "127.0.0.1:$port" 2>"$ENSEMBLE_DIR/other.log" || status=$?
[ "$status" = 1 ]
grep -q "cannot listen for DNS on 127.0.0.1:$port" "$ENSEMBLE_DIR/other.log"

# While the ensemble is away, what was heard last; and that is counted.
stale() {
	curl -fsS "http://$http/metrics" | awk '$1 == "synod_dns_stale_answers_total" { print $2 }'
}
"$SYNOD_BIN/synod" register web --port 8080 --address 10.0.0.3 >/dev/null 2>&1 &
third=$!
expect 1 web.service.home.example
member_kill b
member_kill c
before=$(stale)
kill -KILL "$third"
if "$SYNOD_BIN/synod" --timeout 2 put -q /away x 2>/dev/null; then exit 1; fi
[ "$(ask web.service.home.example)" = "web.service.home.example. 7 IN A 10.0.0.3" ]
while [ "$(stale)" = "$before" ]; do
	[ "$(ask web.service.home.example)" = "web.service.home.example. 7 IN A 10.0.0.3" ]
done
