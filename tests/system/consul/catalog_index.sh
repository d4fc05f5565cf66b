#!/usr/bin/env bash
# Consul's catalog and health reads from the catalog index, with TLS and access control: see
# tests/system/consul/catalog_index.py.  Then members restart, get a snapshot and lose their quorum.
# test: suite=nightly
set -eu
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

MEMBER_OPTIONS=(--history-changes 1000 --segment-bytes 1M --journal-keep 1M)
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
ensemble_user ann read,watch /services none /services/secret none /services/web/hidden
ensemble_user bob read,watch /services/web
ensemble_user eve read,watch /services/web
ensemble_user nobody

# state_of MEMBER: prints the index and the body of the responses for a service and a deleted one, and the list of all.
state_of() {
	local path
	for path in health/service/web health/service/gone; do
		member_curl "$1" admin "/v1/$path" -f -w '%header{x-consul-index}\n'
	done
	member_curl "$1" admin /v1/catalog/services -f
}

# The index of that list also rises when a member fails or returns.
index_of_all() {
	member_curl "$1" admin /v1/catalog/services -f -o /dev/null -w '%header{x-consul-index}'
}

has_state() {
	[ "$(state_of "$1")" = "$state" ] && [ "$(index_of_all "$1")" = "$(index_of_all a)" ]
}

# Both journals have lost the segments in $needed.  Further writes make them trim.
is_trimmed() {
	local segment
	head -c 500000 /dev/zero | synod -q -e "${MEMBER_CLIENTS[a]}" put /filler --file /dev/stdin
	for segment in $needed; do
		[ ! -e "$segment" ] || return
	done
}

drive tests/system/consul/catalog_index.py reads
dns_becomes b web.service "NOERROR 10.0.0.2 10.0.0.3" # not the instance whose node is critical

# Member c is away for more changes than the journal and the history keep, and gets a snapshot.
needed=$(find "$out"/[ab]/journal -name '*.seg')
kill_own STOP "${MEMBER_PID[c]}"
until_true synod -q -e "${MEMBER_CLIENTS[a]}" put /away 1
drive tests/system/consul/catalog_index.py large
dns_becomes b 10.9.0.1 "NOERROR one.beside.instance.synod."
until_true is_trimmed

# A new index has the same revisions as one that has seen the deletions.  The restart also empties the cache of log
# entries, from which a leader would send c what the journals have lost.
state=$(state_of a)
for name in a b; do member_stop "$name" || fail "member $name has not stopped cleanly"; done
for name in a b; do member_start "$name"; done
for name in a b; do until_true has_state "$name"; done

kill_own CONT "${MEMBER_PID[c]}"
until_true member_curl c admin /v1/catalog/service/churn -f -o "$out/churn"
[ "$(jq length "$out/churn")" = 1500 ] || fail "member c has missed changes"
until_true has "$out/c.log" "fetching a snapshot"
until_true has "$out/c.log" "the catalog index is out of date"
until_true has_state c
ensemble_agrees 60 || fail "the members do not agree after the snapshot"
drive tests/system/consul/catalog_index.py members

# Without a quorum, only a stale read is answered.
member_kill b
member_kill c
member_curl a admin '/v1/catalog/service/web?stale' -f | jq -e 'length == 3' >/dev/null
! member_curl a admin /v1/catalog/service/web -f -m 2 2>/dev/null || fail "a linearizable read succeeds without a quorum"
member_stop a
