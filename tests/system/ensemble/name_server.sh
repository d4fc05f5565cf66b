#!/usr/bin/env bash
# Members, clients and health checks with a name server that is slow, silent or stale.  PARTS selects parts.
# test: suite=nightly run=early
# shellcheck disable=SC2317 # parts_start calls the functions
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool openssl openssl
need_namespaces --net --mount
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_prepare
base=$ENSEMBLE_DIR
dns=$base/dns
umask 077

# ---- the network: every other address in 10.9.0.0/24 is a black hole ----

HOLE=10.9.0.99
ip link set lo up
ip link add near type veth peer name far
ip link set far up
ip link set near arp off up
ip address add 10.9.0.1/24 dev near
ip address add 10.8.0.1/32 dev lo
mkdir "$dns"
printf 'nameserver 127.0.0.53\nsearch .\noptions timeout:5 attempts:1\n' >"$base/resolv.conf"
echo 'hosts: files dns' >"$base/nsswitch.conf"
for file in resolv.conf nsswitch.conf; do mount --bind "$base/$file" "/etc/$file"; done
member_spawn dns python3 tests/system/ensemble/name_server.py "$dns"
until_true test -e "$dns/queries"

# Each part has its own zone and processes.
begin() {
	zone=$1 MEMBER_PID=() options=(--tls off)
	ensemble_prepare
	log=$ENSEMBLE_DIR
	trap 'cp "$log"/*.log "$out"; ensemble_cleanup' EXIT
}

publish() {
	echo "${@:2}" >"$dns/$1.new" && mv "$dns/$1.new" "$dns/$1"
}

# record HOST ADDRESS...
record() {
	publish "$1.$zone.test" "${@:2}"
}

delay() {
	publish "$zone.delay" "$1"
}

# start NAME HOST OPTION...
start() {
	member_spawn "$1" "$SYNOD_BIN/synodd" --name "$1" --data "$log/$1" --segment-bytes 1M --http off \
		--listen "$2:7401" --clients "$2:7400" --advertise "$1.$zone.test:7400" "${options[@]//NAME/$1}" "${@:3}"
}

# start_founder NAME HOST
start_founder() {
	start "$@" --peers "a=a.$zone.test:7401,b=b.$zone.test:7401,c=c.$zone.test:7401"
}

# client NAME ARGUMENT...
client() {
	member_spawn "$1" "$SYNOD_BIN/synod" -v --timeout 120 "${@:2}"
}

put() {
	setup_synod -q --timeout 120 -e "$1" put "$2" value
}

# logs NAME PATTERN
logs() {
	until_true has "$log/$1.log" "$2"
}

issue() {
	openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 900 \
		-subj "/CN=$1" -keyout "$log/$1.key" -out "$log/$1.crt" "${@:2}" 2>/dev/null
}

# use_tls MEMBER...
use_tls() {
	local name
	for name in members clients; do issue "$name" -addext basicConstraints=critical,CA:TRUE; done
	issue ann -CA "$log/clients.crt" -CAkey "$log/clients.key" -addext extendedKeyUsage=clientAuth
	for name in "$@"; do
		issue "$name" -CA "$log/members.crt" -CAkey "$log/members.key" \
			-addext extendedKeyUsage=serverAuth,clientAuth -addext "subjectAltName=DNS:$name.$zone.test"
	done
	options=(--tls on --tls-members "$log/members.crt" --tls-clients "$log/clients.crt"
		--tls-certificate "$log/NAME.crt" --tls-key "$log/NAME.key")
	export SYNOD_AUTHORITY=$log/members.crt SYNOD_CERTIFICATE=$log/ann.crt SYNOD_KEY=$log/ann.key
}

doctor_says() {
	synod -e "$1" doctor >"$out/doctor" 2>&1 || true
	has "$out/doctor" "$2"
}

# ---- the parts ----

# With TLS and IPv6, members form an ensemble, and one that lost its disk rejoins.
slow() {
	local name n=0
	begin slow
	use_tls a b c
	options+=(--rejoin on --rejoin-endpoints "a.slow.test,b.slow.test,c.slow.test")
	for name in a b c; do
		record "$name" "fd00::$((++n))"
		ip address add "fd00::$n/128" dev lo nodad || { skip_part "IPv6 is disabled"; record "$name" "127.0.1.$n"; }
	done
	delay 2.5
	for name in a b c; do start_founder "$name" "$name.slow.test"; done
	put c.slow.test /before
	until_true doctor_says a.slow.test '3 of 3 voters are active'
	has "$out/doctor" '^note  b.slow.test:7400: lookup: resolving the host name took [0-9]* ms'
	member_kill c
	rm -r "$log/c"
	start_founder c c.slow.test
	logs c 'joined the ensemble as a learner'
	setup_synod --timeout 120 -e c.slow.test get /before
}

# A client fails over to a member that it never dialled, and a restarted member is found again.
silent() {
	local name n=0
	begin silent
	for name in a b c; do
		record "$name" "127.0.2.$((++n))"
		start_founder "$name" "127.0.2.$n"
	done
	setup_synod -e 127.0.2.1,127.0.2.2,127.0.2.3 status --wait 120
	put 127.0.2.1 /ready
	record first 127.0.2.1
	client watch -e first.silent.test watch -r --initial /
	logs watch /ready
	# Only this client knows that name.  It resolves it again with those that it has learnt.
	until_true was_refreshed
	put 127.0.2.1 /refreshed
	logs watch /refreshed
	until_true has_no_queries "${MEMBER_PID[watch]}"
	delay never
	member_kill a
	put 127.0.2.2,127.0.2.3 /without-a
	logs watch /without-a
	logs c 'name lookup of a.silent.test:7401 for unreachable member a: no '
	until_true doctor_says 127.0.2.3 '^FAIL  c: health: .*name lookup of a.silent.test:7401'
	has "$out/doctor" '^FAIL  b.silent.test:7400: lookup: '
	start_founder a 127.0.2.1
	member_kill b
	put 127.0.2.1 /without-b
	logs watch /without-b
}

has_no_queries() {
	! ss -Huanp | grep -q "pid=$1,"
}

# Each lookup asks for both IP versions.
was_refreshed() {
	[ "$(grep -cx first.silent.test "$dns/queries")" -ge 4 ]
}

# The name of c does not exist, so c has to find a.
stale() {
	begin stale
	record a 127.0.3.1
	record b 127.0.3.2
	start_founder a 127.0.3.1
	start_founder b 127.0.3.2
	start_founder c 127.0.3.3
	logs c 'connected to member a'
	put 127.0.3.3 /ready

	# The record is wrong, and the last address still works.
	record a "$HOLE"
	member_kill a
	: >"$log/c.log"
	start_founder a 127.0.3.1
	logs c 'connected to member a'

	# b takes over the address, and the record of a follows only later.
	member_kill a
	member_kill b
	record a 127.0.3.1
	record b 127.0.3.1
	start_founder b 127.0.3.1
	logs c "found member 'b' at the address of member 'a'"
	put 127.0.3.3 /without-a
	: >"$log/c.log"
	start_founder a 127.0.3.4
	delay 1.5
	record a "$HOLE" 127.0.3.4
	logs c 'connected to member a'
}

# follow_move FIRST SECOND: the address of a client's only member passes to another ensemble while DNS is down.
follow_move() {
	options+=(--peers "NAME=NAME.$zone.test:7401")
	record a "$1"
	start a "$1"
	put "a.$zone.test" /ready
	client watch -e "a.$zone.test" watch -r --initial /
	logs watch /ready
	delay never
	member_kill a
	start other "$1"
	logs watch 'cannot connect to .*no name server responded'
	ip address add "$2/32" dev lo
	start a "$2"
	record a "$2"
	delay 1.5
	put "a.$zone.test" /moved
	logs watch /moved

	# The old address is a black hole.
	member_kill other
	member_kill a
	ip address del "$2/32" dev lo
	record a "$1"
	start a "$1"
	put "a.$zone.test" /back
	logs watch /back
	[ "$(grep -c /ready "$log/watch.log")" = 1 ] || fail "the watch started over"
}

moved() {
	begin moved
	follow_move 127.0.4.1 10.9.0.4
}

# The wrong certificate at the old address must not end the watch.
moved_with_tls() {
	begin tls
	use_tls a other
	follow_move 127.0.5.1 10.9.0.5
}

# listed HEALTH: both instances have it.
listed() {
	[ "$(setup_synod resolve --all web | grep -cE " $1(,silent)? ")" = 2 ]
}

# was_asked_again COUNT: after COUNT queries, enough others have come for several lookups, or a check has failed.
was_asked_again() {
	[ "$(grep -cx web.checks.test "$dns/queries")" -ge $(($1 + 16)) ] || ! listed passing
}

# One instance checks itself, and the member checks the other.  Every lookup takes longer than a check may.
checks() {
	local check=(web --address 10.8.0.1 --check tcp:web.checks.test:7400 --check-interval 1 --check-timeout 1 --fall 1)
	begin checks
	export SYNOD_ENDPOINTS=10.8.0.1
	record web 10.8.0.1
	delay 1.5
	start a 10.8.0.1
	put 10.8.0.1 /ready
	client register register "${check[@]}" --port 1
	until_true setup_synod service add "${check[@]}" --port 2
	until_true listed passing
	delay never
	sleep 12 # the member reuses an answer for 5 s, and the next lookup fails after 5 s
	until_true listed passing
	record web broken
	delay 0
	until_true was_asked_again "$(grep -cx web.checks.test "$dns/queries")"
	listed passing
	rm "$dns/web.checks.test"
	until_true listed critical
}

read -ra selected <<<"${PARTS:-slow silent stale moved moved_with_tls checks}"
parts_start "${selected[@]}"
parts_wait
