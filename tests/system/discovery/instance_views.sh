#!/usr/bin/env bash
# `services`, `resolve`, `doctor` and `host list` agree about instances that are drained, silent or both.
# test: suite=nightly
set -eu
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
MEMBER_OPTIONS=(--segment-bytes 1M)
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR

# add SERVICE ID HOST OPTION...
add() { synod -q service add "$1" --id "$2" --address "127.0.0.$3" --port 80 "${@:4}"; }

# The columns of `services` that count an instance, and "keeping".
columns_of() {
	synod services | awk -v name="$1" 'NR == 1 { split(tolower($0), title) }
		$1 == name { for (i = 3; i < NF - 1; i++) if ($i > 0) print title[i]; if ($i ~ /keeping/) print "keeping" }' | paste -sd ,
}

health_of() { synod resolve --all "$1" | awk '$1 == "one" { print $3 }'; }

matches_of() {
	local health
	for health in passing warning starting critical draining; do
		if synod resolve "$1" --health "$health" 2>/dev/null | grep -q '^one '; then echo "$health"; fi
	done | paste -sd ,
}

notes_of() { synod doctor | sed -n "s/^note  $1: //p"; }
host_of() { synod --json host list | jq -r --arg host "127.0.0.$1" '.[] | select(.host == $host) | .state + ": " + .reason'; }

# shows SERVICE HOST VIEWS
shows() {
	local views
	views="$(columns_of "$1") | $(health_of "$1") | $(matches_of "$1") | $(notes_of "$1") | $(host_of "$2")"
	echo "$1: $views"
	[ "$views" = "$3" ] || fail "expected $3"
}

has_health() { [ "$(health_of "$1")" = "$2" ]; }
has_expired() { synod --json service show "$1" | jq -e '.instances[0].checks[0].source == "expiry"'; }
is_kept() { synod --json service show "$1" | jq -e 'all(.instances[]; .checks[0].protected)'; }

# says_kept SERVICE: the interfaces that say so.
says_kept() {
	{
		synod resolve "$1" 2>&1 | grep -q 'are kept' && echo resolve
		synod resolve "$1" --pick round-robin 2>&1 | grep -q 'are kept' && echo pick
		synod services --json | jq -e --arg name "$1" 'any(.service == $name and .keeping)' >/dev/null && echo services
		synod service show "$1" --json | jq -e .keeping >/dev/null && echo show
		member_curl a admin "/v1/sd/$1?all" -f | grep -q '"__meta_synod_kept":"true"' && echo prometheus
		member_curl a admin "/v1/health/service/$1?consistent" -f | grep -q 'silent, but kept' && echo consul
		true
	} | xargs
}

# A suspect stays for one more TTL, in which the commands must run.
lease=$(synod lease grant 30)
spawn renewing lease keep "$lease"
renewing=$pid
add lease-drained one 4 --lease "$lease"
synod -q service drain lease-drained one
add lease-alone one 5 --lease "$lease"
shows lease-drained 4 'draining | draining | draining | drain: instances are draining: 1 of 1 | passing: '

echo "An instance on a drained host."
add hosted one 2
spawn waiting resolve hosted --health draining --wait 600
waiting=$pid
spawn watching resolve hosted --health draining --watch
synod -q host drain 127.0.0.2 --reason kernel
shows hosted 2 'draining | draining | critical,draining |  | draining: kernel'
ends 0 "$waiting"
has "$out/waiting" '^one .* draining '
until_true has "$out/watching" '^added  *one .* draining '
exits 3 synod resolve hosted --health passing --wait 0.2
exits 3 synod resolve hosted --health draining --pick random 2>"$out/error"
has "$out/error" 'stored state.*1 draining'

add hosted two 9
synod -q service drain hosted two
[ "$(notes_of hosted)" = 'drain: instances are draining: 2 of 2, including those on drained hosts' ]
[ "$(synod service undrain hosted two 2>&1)" = 'undrained hosted/two' ]

echo "A malformed record is no draining instance, even if Consul's API lists it."
synod -q put /services/hosted/odd '{"address": "127.0.0.9", "port": 80, "zone": 1, "state": "draining", "consul": {"format": 2}}'
[ "$(columns_of hosted) | $(notes_of hosted)" = 'passing,draining,malformed | ' ]
synod -q delete /services/hosted/odd

echo "Ending the drain of the instance does not end that of its host, and the command says so."
for round in "only the host is drained" "both are drained"; do
	[ "$(synod service undrain hosted one 2>"$out/warning")" = 'undrained hosted/one' ]
	has "$out/warning" 'host 127.0.0.2 is drained, so lookups still omit' || fail "no warning if $round"
	has "$out/warning" 'synod host undrain'
	synod -q service drain hosted one
done
synod -q service undrain hosted one 2>/dev/null
synod -q host undrain 127.0.0.2
until_true has "$out/watching" '^removed  *one '
kill "$pid"

echo "A drained instance does not show a drain of its host that has ended."
synod -q host drain 127.0.0.2
synod service show hosted | grep 'host 127.0.0.2 is drained'
synod -q service drain hosted one
synod host undrain 127.0.0.2 2>&1 | grep 'hosted/one: it has a drain of its own'
synod service show hosted >"$out/shown"
exits 1 grep 'is drained' "$out/shown"
[ "$(synod service undrain hosted one 2>&1)" = 'undrained hosted/one' ]

echo "Three instances whose TTLs have expired, and a drained one."
for id in one:81 two:82 three:83; do add kept "${id%:*}" 3 --port "${id#*:}" --check ttl:5s --initial-status passing; done
add ttl-drained one 6 --check ttl:5s --initial-status passing
synod -q service drain ttl-drained one
until_true is_kept kept
until_true has_expired ttl-drained
shows kept 3 'silent,keeping | critical,silent | warning,critical | kept: lookups return silent instances: 3 silent, 0 healthy | dead: its instances are silent'
[ "$(says_kept kept)" = 'resolve pick services show prometheus consul' ]
[ "$(says_kept ttl-drained)" = '' ]
shows ttl-drained 6 'draining | draining | draining | drain: instances are draining: 1 of 1 | dead: its instances do not respond'

echo "Instances whose lease has expired."
kill "$renewing"
until_true has_health lease-alone passing,silent
shows lease-drained 4 'silent | draining,silent | draining |  | dead: its instances are silent'
shows lease-alone 5 'silent | passing,silent | passing | silent: lookups return silent instances: 1 silent, 0 healthy | dead: its instances are silent'
[ "$(says_kept lease-alone)" = 'resolve pick prometheus consul' ] # only for its grace period

echo "No --health returns a silent instance that lookups omit."
add lease-alone two 7
[ "$(matches_of lease-alone)" = '' ]
[ "$(says_kept lease-alone)" = '' ]
