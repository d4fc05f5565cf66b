#!/usr/bin/env bash
# A service, a scraper and DNS work under their ready-made roles and can do nothing else, and `synod doctor` prints
# the command that creates a missing role.
set -eu
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

ensemble_start a b
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
started=()

# spawn_as USER NAME ARGUMENT...
spawn_as() {
	SYNOD_CREDENTIALS=$ENSEMBLE_PKI/$1/credentials spawn "${@:2}"
	started+=("$pid")
}

# advises [COMMAND]...: the doctor has checked the roles, and these are exactly its remedies for them.
advises() {
	synod doctor --json >"$out/doctor" || true
	jq -e 'any(.findings[]; .check == "roles")' "$out/doctor" &&
		[ "$(jq -r '[.findings[] | select(.check == "roles") | .next // .advice // empty | split("`")[1]] | unique[]' "$out/doctor")" = \
			"$(printf '%s\n' "$@")" ]
}

expect_advice() {
	(until_true advises "$@") || fail "not '$*' but $(cat "$out/doctor")"
}

# has_failures true|false: whether the last report fails for a role.  Disks and clocks can also set the exit status.
has_failures() {
	jq -e --argjson expected "$1" '.wrong == ([.findings[] | select(.fine | not)] | length) and
		any(.findings[]; .check == "roles" and (.fine | not)) == $expected' "$out/doctor" >/dev/null
}

# follow_advice COMMAND: the doctor prints it in a note, and running it as printed solves the problem.
follow_advice() {
	expect_advice "$1"
	has_failures false || fail "a guess fails the doctor: $(cat "$out/doctor")"
	eval "$1" >/dev/null
	expect_advice
}

denied() {
	as_user "$1" refuses 1 DENIED "${@:2}"
}

# reports MEMBER PATTERN: the member's own problem matches.
reports() {
	synod --json status | jq -e --arg name "$1" --arg pattern "$2" \
		'.members[] | select(.name == $name) | .problem // "" | test($pattern)' >/dev/null
}

echo "DNS: a missing role is a note, and a problem only at a member that has received a lookup"
expect_advice
synod -q access revoke dns /services
expect_advice 'synod role preset dns'
has_failures false
{ synod doctor || true; } | grep -A 1 '^note  user dns: roles: ' | grep -q 'synod role preset dns'
! { synod doctor -q || true; } | grep roles || fail "-q prints a note"
dns_becomes a web.service SERVFAIL
until_true reports a 'preset dns'
reports b '^$'
until_true member_curl a admin '/readyz?verbose' -f -o "$out/ready"
[ "$(grep -F '[!]' "$out/ready" | cut -d : -f 1,2)" = '[!] dns: DNS cannot answer' ] || fail "$(cat "$out/ready")"
expect_advice 'synod role preset dns'
has_failures true
synod -q role preset dns
expect_advice
dns_becomes a web.service NXDOMAIN

echo "synod run: the first registration also creates /services"
ensemble_user web
ensemble_user reader
expect_advice
has "$out/doctor" 'users without a rule or role: reader, web;'
spawn_as web refused run --service web --port 80 -- sleep 600
until_true has "$out/refused" 'synod role preset service web USER'
kill -TERM "$pid"
synod role preset service web --resolve db >"$out/preset"
has "$out/preset" '^service:web: read,write,create,delete,watch at /services/web and below'
spawn_as web run run --service web --id one --address 10.0.0.1 --port 80 --check cmd:true -- sleep 600
for member in a b; do
	dns_becomes "$member" web.service 'NOERROR 10.0.0.1'
done
dns_is a 10.0.0.1 'NOERROR one.web.instance.synod.'
as_user web synod -q service drain web one
until_true has "$out/run" draining
kill -TERM "$pid"
wait "$pid" || true
exits 3 synod stat /services/web/one
! has "$out/run" DENIED || fail "$(cat "$out/run")"
as_user web synod -q service add web --id kept --address 10.0.0.2 --port 80 --check ttl:5m
as_user web synod -q service report web kept passing
as_user web synod resolve web --wait 30 | grep -q 10.0.0.2

echo "a service resolves what it was given, also before that exists, and nothing else"
spawn_as web follow resolve db --watch
add_instance db/main 10.0.1.1
add_instance mail/main 10.0.2.1
synod -q put /secret value
until_true has "$out/follow" 10.0.1.1
denied web resolve mail
denied web put /services/db/main '{}'
denied web get /secret
denied web access grant reader read /services/web
denied web role preset service mail web

echo "the library: a server with a token, and a caller that may resolve everything"
ensemble_user example-web
ensemble_user caller
synod -q role preset service example-web deploy
synod -q role preset service front caller --resolve '*'
token=$(synod user token deploy)
SYNOD_CREDENTIALS=$ENSEMBLE_PKI/reader/credentials SYNOD_TOKEN=$token "$SYNOD_BIN/examples/server" >"$out/server" 2>&1 &
server=$!
started+=("$server")
as_user caller synod resolve example-web --wait 60 >/dev/null
as_user caller "$SYNOD_BIN/examples/caller" 3
kill -TERM "$server"
denied caller delete /services/mail/main
expect_advice # the user example-web needs no role: deploy registers that service

echo "Prometheus: every metric of the alerts, with the names of services"
ensemble_user prometheus
follow_advice 'synod role preset prometheus'
for i in 1 2 3 4; do
	spawn_as admin "lost-$i" register lost --address "10.3.0.$i" --port 80 --session-timeout 2
	until_true synod stat "/services/lost/10.3.0.$i-80"
done
kill_own KILL "${started[@]: -4}"
spawn_as web connected -e "${MEMBER_CLIENTS[a]}" resolve db --watch # its certificate has a metric
grep -oE '\bsynod_[a-z0-9_]+' etc/prometheus/synod.rules.yml | sort -u >"$out/names"
[ "$(wc -l <"$out/names")" -ge 15 ]
has_all_samples() {
	member_curl a prometheus /metrics -f -o "$out/metrics" || return
	member_curl a prometheus /metrics/services -f >>"$out/metrics" || return
	sed -n 's/^\(synod_[a-z0-9_]*\)[{ ].*/\1/p' "$out/metrics" | sort -u | comm -13 - "$out/names" >"$out/missing"
	[ ! -s "$out/missing" ] && has "$out/metrics" '^synod_member_suspects{service="/services/lost"} [1-4]'
}
(until_true has_all_samples) || fail "no samples of: $(cat "$out/missing")"
member_curl a prometheus /v1/sd/db -f | grep -q 10.0.1.1
denied prometheus get /secret
denied prometheus put /services/db/main '{}'

echo "doctor: a role without its rule, and a user named after a service that nobody may register"
synod -q access grant service:web read /services/web
follow_advice 'synod role preset service web'
as_user web synod resolve db >/dev/null # the earlier --resolve is kept
add_instance example-web/kept 10.0.3.1
synod -q access revoke service:example-web /services/example-web
follow_advice 'synod role preset service example-web deploy'
synod user token mail >/dev/null
follow_advice 'synod role preset service mail'
synod -q role remove service:mail mail
follow_advice 'synod role preset service mail'

echo "DNS: an ACL that hides all services has its own remedy"
synod -q acl set /services world:anyone:cdwa
expect_advice 'synod acl set'
synod -q acl set /services world:anyone:cdrwa
expect_advice

echo "doctor: no alarm about rules of one's own, a revoked certificate, or what it may not see"
ensemble_user db read /services/db
ensemble_user prometheus-2 none /services
ensemble_user lost
synod -q put -p /services/lost/kept '{}'
expect_advice 'synod role preset service lost'
as_user reader advises >/dev/null
has "$out/doctor" 'not checked: that needs the admin permission'
synod -q cert revoke lost --dir "$ENSEMBLE_PKI"
synod -q role remove synod:dns
synod -q access grant dns read,watch /services/db
expect_advice

echo "a role that would take permissions away is refused; wrong arguments change nothing"
synod -q access grant ops read,write,watch /
refuses 4 'take write away.*' role preset prometheus ops
refuses 4 'synod access grant ops read,write,watch /services/db' role preset service web ops
synod -q access grant caller2 read,write,watch /
synod -q role preset service cache caller2
refuses 4 '^synod: caller2: ' role preset service cache --resolve db
synod --json role preset prometheus ops --force | jq -e '.role == "synod:prometheus" and .rules[0].rights == "read,watch"'
before=$(synod --json access show)
for name in a/b .. '' 'db,mail'; do
	refuses 2 'not the name of a service' role preset service "$name"
	refuses 2 'not the name of a service' role preset service new --resolve "$name"
done
refuses 2 'exceed 64 bytes' role preset service "$(printf %057d 0)"
refuses 2 BAD_ARGUMENT role preset service everyone
refuses 2 'a role, not a user' role preset service new service:web
refuses 2 'expected: role preset' role preset dns ann
refuses 2 'expected: role preset' role preset service
refuses 2 'only to .role preset service' role preset dns --resolve db
[ "$(synod --json access show)" = "$before" ]

echo "without access control no role is needed"
synod -q access revoke dns /services/db
expect_advice 'synod role preset dns'
synod -q access disable
has_no_finding() {
	{ synod doctor --json || true; } | jq -e 'all(.findings[]; .check != "roles")'
}
until_true has_no_finding
