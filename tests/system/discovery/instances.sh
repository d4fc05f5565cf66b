#!/usr/bin/env bash
# Instances whose checks the ensemble runs, through the CLI and the libraries.  Running the checks is tested elsewhere.
# test: suite=check
# shellcheck disable=SC2317 # parts_start calls the parts
set -eu
: "${CC:=cc}" "${CXX:=c++}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
base=$ENSEMBLE_DIR
out=$base
ensemble_user ann read,write,create,delete /services/shared read,write,create /services/limited \
	read,write,create /services/leases
ensemble_user bob read,write /services/shared read,write /services/limited
ensemble_user eve read,watch /services

# shows SERVICE FILTER: the jq FILTER is true of the service's first instance.
shows() {
	synod service show "$1" --json >"$out/shown"
	jq -e ".instances[0] | $2" "$out/shown" >/dev/null || fail "not $2: $(cat "$out/shown")"
}

revision() {
	synod service show "$1" --json | jq '.instances[0].modified'
}

lease_of() {
	synod get "/services/$1/a" | jq -r '.checks[0].lease'
}

add() {
	synod service add "$1" --id a --address h --port 1 "${@:2}"
}

life_cycle() {
	local before
	add jobs --check ttl:10m --check disk=external --tag x
	shows jobs '.state == "starting" and .owner == 0 and [.checks[].id] == ["ttl", "disk"]'
	refuses 2 '2 checks that take reports' service report jobs a passing
	refuses 3 "no check 'dsk'" service report jobs a passing dsk
	refuses 3 'no such instance' service report jobs b passing ttl
	synod service report jobs a passing ttl
	synod service report jobs a warning disk --reason $'91%\e[2J\nfull'
	shows jobs '.state == "warning" and .checks[1].output == "91%\u001b[2J\nfull"'
	synod service show jobs | grep -F ' 91%\x1b[2J\nfull'

	before=$(revision jobs)
	synod service report jobs a passing ttl
	add jobs --check ttl:10m --check disk=external --tag x
	[ "$(revision jobs)" = "$before" ]

	synod service drain jobs a --reason upgrade
	synod service report jobs a passing disk
	add jobs --check extra=external --initial-status passing --keep-checks
	shows jobs '.state == "draining" and .maintenance == "upgrade" and .tags == [] and (.checks | length) == 3'
	synod service show jobs | grep 'draining .* upgrade$'
	synod service undrain jobs a
	shows jobs '.state == "passing" and .maintenance == null'
	before=$(lease_of jobs)
	add jobs --check disk=external
	shows jobs '[.checks[] | .id, .status] == ["disk", "passing"]'
	until_true has_no_lease "$before"
}

# The record is written directly, because the checkers' protection is tested elsewhere.
protection_is_shown() {
	add guarded --check external --initial-status passing
	synod service show guarded | grep 'silent; brake: '
	synod set /services/guarded/a "$(synod get /services/guarded/a |
		jq -c '.state = "warning" | .checks[0] += {status: "critical", source: "probe", protected: true}')"
	synod service show guarded | grep '^silent instances are kept for an hour'

	# b is silent too, but not kept, and c has reported a failure.
	synod get /services/guarded/a | jq -c '.state = "critical" | .port = 2 | .checks[0] += {protected: false, since_ms: 1, silent_since_ms: 1}' |
		synod put /services/guarded/b
	synod put /services/guarded/c '{"address": "h", "port": 3, "state": "critical"}'
	synod service show guarded >"$out/guarded"
	[ "$(grep -c ' critical,silent ' "$out/guarded")" = 4 ] # two instances and their checks
	has "$out/guarded" '^3 instances, 2 silent; '
	[ "$(awk '$2 ~ /^h:/ { print $4 }' "$out/guarded" | xargs)" = 'returned_silent silent critical' ]
	[ "$(synod resolve --all guarded | grep -c ',silent ')" = 2 ]
	[ "$(synod services | awk '$1 == "guarded" { print $2, $6, $8 }')" = '3 1 2' ]
	synod services --json | jq -e '.[] | select(.service == "guarded") | .critical == 3 and .suspect == 0'
	spawn watched resolve --watch guarded
	until_true grep -q '^added  *a h:1 critical,kept ' "$out/watched"
	kill "$pid"
	synod service remove guarded a
	refuses 3 'there are 1 critical, 1 silent' resolve guarded
	synod service drain guarded b
	refuses 3 'there are 1 critical, 1 draining' resolve guarded
	[ "$(synod services ls | awk '$1 == "guarded" { print $6, $7, $8 }')" = '1 1 0' ]
	spawn drained resolve --watch --all guarded
	until_true grep -q '^added  *b h:2 draining,silent ' "$out/drained"
	kill "$pid"
}

# Removing a check revokes its lease, but not another lease whose id was written into the record.
leases_are_revoked() {
	local lease other
	as_user ann add leases --check ttl:10m
	lease=$(lease_of leases)
	as_user ann add leases --check ttl:20m
	until_true has_no_lease "$lease"
	other=$(synod lease grant 600)
	synod get /services/leases/a | jq -c ".checks[0].lease = \"$other\"" >"$out/forged"
	as_user ann synod set /services/leases/a --file "$out/forged"
	add leases
	synod lease show "$other"
}

has_no_lease() {
	! synod lease show "$1"
}

# A report restarts the TTL of the same lease, and replaces a lease that has ended.
reports_renew_the_lease() {
	local lease start remaining
	add renewed --check ttl:10m --initial-status passing
	lease=$(lease_of renewed)
	until_true is_older_than "$lease" 2000
	start=$(milliseconds)
	synod service report renewed a passing
	until_true read_remaining "$lease"
	[ $((600000 - remaining)) -le $(($(milliseconds) - start + 1000)) ]
	[ "$(lease_of renewed)" = "$lease" ]
	synod lease revoke "$lease"
	synod service report renewed a passing
	[ "$(lease_of renewed)" != "$lease" ]
	shows renewed '.state == "passing"'
}

# Sets $remaining.  Fails during an election, because only a leader knows the time.
read_remaining() {
	remaining=$(synod lease ls --json | jq -e ".[] | select(.id == $1) | .remaining_ms")
}

is_older_than() {
	read_remaining "$1" && [ "$remaining" -lt $((600000 - $2)) ]
}

# The target is a member's own client port.
definitions_stay_private() {
	local url=http://${MEMBER_CLIENTS[a]}/ before
	echo '{"id": "service:a/b", "kind": "http", "target": "'"$url"'", "headers": {"Key": "secret"}}' >"$out/check"
	add private --check "@$out/check" --check "tcp:${MEMBER_CLIENTS[a]}" --check-interval 3600
	shows private '[.checks[] | .id, .kind] == ["service:a/b", "http", "tcp", "tcp"]'
	as_user eve synod get /services/private/a >"$out/record"
	exits 1 grep secret "$out/record"
	synod export /services/private "$out/exported" 2>"$out/said"
	has "$out/said" 'private/a: .*checks are not exported'
	for _ in 1 2; do
		exits 1 synod import "$out/exported" /services/imported 2>"$out/said"
		has "$out/said" 'imported/a: .*register the instance again'
	done
	synod import "$out/exported" /services/private # which has the definitions
}

permissions() {
	local lease
	as_user ann add shared --check ttl:10m
	as_user ann synod service report shared a passing
	lease=$(lease_of shared)
	as_user eve refuses 1 'write' service report shared a passing
	as_user eve refuses 1 'write' service undrain shared a
	as_user bob synod service report shared a passing
	[ "$(lease_of shared)" != "$lease" ]
	as_user bob refuses 1 'create' service add shared --id b --port 1 --check ttl:10m
}

# Neither a new lease nor a longer record fits, but a failure must still be reported.
full_quota() {
	as_user ann add limited --check ttl:10m --initial-status passing
	synod quota set /services/limited --bytes 10 --nodes 1
	as_user bob synod service report limited a critical --reason 'out of memory'
	shows limited '.state == "critical" and .checks[0].output == "out of memory"'
}

owners() {
	local lease
	spawn registered register owned --id a --address h --port 1
	synod resolve owned --wait 60
	synod service drain owned a --reason upgrade
	until_true is_rewritten_by_its_program
	shows owned '.maintenance == "upgrade"'
	add owned
	until_true has_ended "$pid"
	ends 6 "$pid"
	shows owned '.owner == 0 and .state == "draining"'
	lease=$(synod lease grant 600)
	add owned --lease "$lease" --check ttl:10m
	shows owned ".owner == $lease"
	synod lease revoke "$lease"
	exits 3 synod get /services/owned/a
	refuses 3 NO_LEASE service add owned --port 1 --lease "$lease" --check ttl:10m
}

has_ended() {
	! kill -0 "$1"
}

is_rewritten_by_its_program() {
	[ "$(synod stat /services/owned/a --json | jq '.. | .version? // empty' | head -n 1)" -ge 2 ]
}

usage() {
	refuses 2 'never runs commands' service add web --port 1 --check cmd:true
	refuses 2 'invalid TTL' service add web --port 1 --check ttl:5x
	refuses 2 'HOST:PORT' service add web --port 1 --check tcp:h
	refuses 2 'requires an HTTP' service add web --port 1 --check ttl:5 --header A:b
	refuses 2 'NAME: VALUE' service add web --port 1 --check http://h/ --header A
	refuses 2 'two checks have the id' service add web --port 1 --check a=ttl:5 --check a=external
	refuses 2 'service show: --port does not apply' service show web --port 1
	refuses 2 'invalid status' service report web a draining
	exits 3 synod get /services/web
}

# compile COMPILER SOURCE
compile() {
	# shellcheck disable=SC2086 # the compiler has options
	$1 -Wall -Wextra -Werror "${SANITIZER_FLAGS[@]}" -I. -I"$SYNOD_BIN/include" -o "$out/program" "tests/system/discovery/programs/$2" \
		"$SYNOD_BIN/libsynod.so" -Wl,-rpath,"$SYNOD_BIN"
}

c_library() {
	compile "$CC -std=c23 -D_GNU_SOURCE" instances.c
	"$out/program"
}

cplusplus_library() {
	compile "$CXX -std=c++23" instances.cc
	"$out/program"
}

python_library() {
	SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python PYTHONDONTWRITEBYTECODE=1 \
		"${SYNOD_PYTHON[@]}" tests/system/discovery/instances.py
}

parts_start life_cycle reports_renew_the_lease definitions_stay_private permissions full_quota owners usage \
	leases_are_revoked protection_is_shown c_library cplusplus_library python_library
parts_wait

# Another member accepts reports after the leader is lost, and renews the same lease.
lease=$(lease_of renewed)
member_kill "$(ensemble_leader)"
synod service report renewed a warning --timeout 120
[ "$(lease_of renewed)" = "$lease" ]
shows renewed '.state == "warning"'
