#!/usr/bin/env bash
# Idle connections on all ports leave a member the descriptors for its journal and for a new link to its peer.
set -eu
ENSEMBLE_SECURE=no
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ENSEMBLE_GATEWAYS=yes
MEMBER_OPTIONS=(--segment-bytes 4M)
ensemble_start a b
out=$ENSEMBLE_DIR
prlimit --pid "${MEMBER_PID[a]}" --nofile=1024
ulimit -n 4096

# Each of these would use up the limit.
hold_connections() {
	local fd
	for _ in {1..1000}; do
		# shellcheck disable=SC2034 # it only has to stay open
		exec {fd}<>"/dev/tcp/${1%:*}/${1##*:}"
	done
}
hold_connections "${MEMBER_HTTP[a]}"
until_true has "$out/a.log" 'refusing HTTP clients: out of file descriptors'
hold_connections "${MEMBER_DNS[a]}"
peer=${ENSEMBLE_PEERS#a=}
hold_connections "${peer%%,*}"

# The write needs both members, so a must accept a new link and create several segments.
member_stop b
member_start b
head -c 900000 /dev/urandom >"$out/value"
for _ in {1..12}; do
	until_true synod -e "${MEMBER_CLIENTS[b]}" --timeout 10 put /value --file "$out/value"
done
kill -0 "${MEMBER_PID[a]}" || fail "the member has exited: $(tail -n 5 "$out/a.log")"
! has "$out/a.log" 'Too many open files' || fail "$(grep 'Too many open files' "$out/a.log")"

# A limit that is lowered under a running member stops it, and the disk is not blamed.
prlimit --pid "${MEMBER_PID[a]}" --nofile=8
is_stopped_by_writes() {
	synod -e "${MEMBER_CLIENTS[b]}" --timeout 1 put /value --file "$out/value" || true
	has "$out/a.log" 'stopping: '
}
until_true is_stopped_by_writes
has "$out/a.log" 'stopping: .*raise the limit of open files' || fail "$(grep 'stopping: ' "$out/a.log")"
wait "${MEMBER_PID[a]}" || true
MEMBER_PID[a]=
echo "clients cannot use up the member's descriptors"
