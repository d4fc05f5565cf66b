#!/usr/bin/env bash
# A secured ensemble runs health checks of every kind, shares and confirms them, and takes them over.
#
# Each member has its own network namespace.  They and the targets (health_checks/targets.py) are on one bridge, inside
# a namespace that has no other interface.  health_checks/steps.py has the assertions.
# test: suite=gate-asan run=early
# shellcheck disable=SC2317 # ensemble.sh calls the functions that replace its own
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool ip iproute2
need_namespaces --net --mount-proc --pid --fork --kill-child

ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

TARGET=10.214.0.254
declare -A HOST=([a]=10.214.0.1 [b]=10.214.0.2 [c]=10.214.0.3)

PYTHON=python3
python3 -c 'import grpc' 2>/dev/null || PYTHON=/usr/bin/python3
"$PYTHON" -c 'import grpc' 2>/dev/null || { PYTHON=python3 && missing_tool "Python's grpc" python3-grpcio; }

make_network() {
	local name
	mount -t tmpfs tmpfs /run && mkdir /run/netns && ip link set lo up && ip link add bridge0 type bridge &&
		ip addr add "$TARGET/24" dev bridge0 && ip link set bridge0 up || return
	for name in a b c; do
		ip netns add "$name" && ip link add "to-$name" type veth peer name uplink netns "$name" &&
			ip link set "to-$name" master bridge0 up && ip -n "$name" addr add "${HOST[$name]}/24" dev uplink &&
			ip -n "$name" link set uplink up && ip -n "$name" link set lo up || return
	done
	printf '127.0.0.1 localhost\n%s target.test\n' "$TARGET" >/run/hosts
	printf 'nameserver %s\noptions timeout:30 attempts:5\n' "$TARGET" >/run/resolv.conf
	mount --bind /run/hosts /etc/hosts && mount --bind /run/resolv.conf /etc/resolv.conf
}

ensemble_ports() {
	local name
	for name in "$@"; do
		MEMBER_CLIENTS[$name]=${HOST[$name]}:7400
	done
	ENSEMBLE_PEERS=a=${HOST[a]}:7401,b=${HOST[b]}:7401,c=${HOST[c]}:7401
	ENDPOINTS=${HOST[a]}:7400,${HOST[b]}:7400,${HOST[c]}:7400
}

member_prefix() {
	# A member must ignore this proxy, which does not exist.
	MEMBER_PREFIX=(env "http_proxy=http://$TARGET:8082" nsenter "--net=/run/netns/$1")
	MEMBER_EXTRA[$1]="--http ${HOST[$1]}:7480 --tls-passwords on --check-ca $ENSEMBLE_PKI/$1/members.crt"
}

# The members' sockets are not listed in this namespace, so await_ports connects to them instead.
members_listen() { :; }

await_ports() {
	local address
	for address in "$@"; do
		for _ in {1..1200}; do
			! (: <>"/dev/tcp/${address/://}") 2>/dev/null || continue 2
			sleep 0.05
		done
		return 1
	done
}

# step PHASE [MEMBER]
step() {
	echo "$SECONDS s: $*"
	MEMBER=${2:-} drive tests/system/discovery/health_checks/steps.py "$1" && return
	tail -n 15 "$ENSEMBLE_DIR"/?.log
	exit 1
}

make_network || skip "cannot create the network"
ensemble_start a b c
"$SYNOD_BIN/synod" cert issue --member target=target.test:1 --dir "$ENSEMBLE_PKI" >/dev/null
"$PYTHON" tests/system/discovery/health_checks/targets.py "$ENSEMBLE_PKI"/target/{target.crt,target.key,members.crt} &
disown # it ends with the namespace
await_ports "$TARGET:8080" "${HOST[a]}:7480" "${HOST[b]}:7480" "${HOST[c]}:7480"

step orphan
"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" member demote c
step kinds
"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" member promote c

ip -n a rule add to "$TARGET" ipproto tcp dport 8080 prohibit
step bad_network
ip -n a rule del to "$TARGET" ipproto tcp dport 8080 prohibit
step rejoined a
step reused
step outage
step agent_outage

ensemble_agrees 60
# Member c loses its peers, but can still reach their client ports.
ip -n c rule add ipproto tcp dport 7401 prohibit && ip -n c rule add ipproto tcp sport 7401 prohibit
step taken_over c
ip -n c rule del ipproto tcp dport 7401 prohibit && ip -n c rule del ipproto tcp sport 7401 prohibit
ensemble_agrees 60
step rejoined c

member_kill a
step taken_over a

# Probes and lookups that hang do not keep a member from stopping.
"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" quota set /services/pool --bytes 1
step before_restart
member_stop b
member_stop c
mkdir "$ENSEMBLE_DIR/lib" && touch "$ENSEMBLE_DIR"/lib/libcurl{,-gnutls}.so.4
MEMBER_OPTIONS=(--space-reserve-bytes 1024G --check-output-bytes 4 --check-connections 1)
member_start a --check-rate 4
member_start b
LD_LIBRARY_PATH=$ENSEMBLE_DIR/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH} member_start c
await_ports "${HOST[a]}:7480" "${HOST[b]}:7480" "${HOST[c]}:7480"
step after_restart
step after_outage
grep -q 'install libcurl4' "$ENSEMBLE_DIR/c.log"
for name in a b c; do
	member_stop "$name"
done
echo "$SECONDS s: done"
