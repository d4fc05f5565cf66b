# Runs the test of one ZooKeeper client program against a new ensemble: sourced, not run.
# shellcheck shell=bash
#
#     test_on_ensemble PROGRAM open|secured|plain    plain: secured, except that the ZooKeeper port has no TLS
#     test_on_ensemble PROGRAM optional              secured, and the ZooKeeper port also accepts plaintext
#     test_on_ensemble PROGRAM sasl                  plain, and the logins of tests/support/sasl.sh are the program's user
#     test_on_zookeeper PROGRAM                      a standalone server
#     test_on_zookeeper_ensemble PROGRAM             three members, which the test cannot crash

ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh

# run_test PROGRAM ARGUMENT...: Debian's Python has kazoo and the PostgreSQL driver.
run_test() {
	PYTHONPATH=$PWD/tests/applications:$PWD/tests/support:$PWD/tests/zookeeper \
		/usr/bin/python3 -B "tests/zookeeper/programs/use_$1.py" "${@:2}"
}

test_on_zookeeper() {
	run_test "$1"
}

test_on_zookeeper_ensemble() {
	local clients
	ensemble_prepare
	clients=$(three_ports)
	JMXDISABLE=true JVMFLAGS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC" start_zookeeper "$ENSEMBLE_DIR" "$clients"
	run_test "$1" --hosts "127.0.0.1:${clients//,/,127.0.0.1:}" \
		--pids "${MEMBER_PID[zookeeper-0]}" "${MEMBER_PID[zookeeper-1]}" "${MEMBER_PID[zookeeper-2]}"
}

crash_leader() {
	local leader
	leader=$(ensemble_leader)
	member_kill "$leader"
	ensemble_leader >/dev/null
	member_start "$leader"
	ensemble_agrees 120
}

restart_members() {
	local name
	for name in a b c; do
		member_stop "$name"
		member_start "$name"
		ensemble_agrees 120
	done
}

# The test writes the name of a function, such as the two above, to descriptor 3, and waits for a line on its input.
serve_faults() {
	local fault
	while read -r fault; do
		"$fault"
		echo >&4
	done
}

use_sasl() {
	printf '%s:program\n' kafka bob super 'hbase/*@SYNOD.TEST' alice@SYNOD.TEST admin/x@OTHER.TEST \
		'rm/*@SYNOD.TEST' >"$SASL_DIR/users"
	MEMBER_OPTIONS=(--zookeeper-tls off --zookeeper-sasl-required on --zookeeper-sasl-users "$SASL_DIR/users"
		--zookeeper-sasl-keytab "$SASL_DIR/zookeeper.keytab" --zookeeper-sasl-secrets "$SASL_DIR/secrets"
		--zookeeper-sasl-remove-host on --zookeeper-sasl-remove-realm on)
}

# run_test_with_faults PROGRAM ARGUMENT...
run_test_with_faults() {
	local test
	mkfifo "$ENSEMBLE_DIR"/{requests,responses}
	run_test "$@" 3>"$ENSEMBLE_DIR/requests" <"$ENSEMBLE_DIR/responses" &
	test=$!
	serve_faults <"$ENSEMBLE_DIR/requests" 4>"$ENSEMBLE_DIR/responses"
	wait "$test"
}

test_on_ensemble() {
	local arguments
	ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
	ENSEMBLE_SAN=localhost # the client 3.9 verifies the reverse DNS name of an address
	[ "$2" != plain ] || MEMBER_OPTIONS=(--zookeeper-tls off --zookeeper-user program)
	[ "$2" != optional ] || MEMBER_OPTIONS=(--zookeeper-tls optional --zookeeper-user program)
	[ "$2" != sasl ] || use_sasl
	[ "$2" != open ] || ENSEMBLE_SECURE=no # most of these programs cannot use TLS with ZooKeeper
	ensemble_start a b c
	export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
	arguments=(--hosts "$(ensemble_zookeeper)" --http "${MEMBER_HTTP[a]}" --dns "${MEMBER_DNS[b]}"
		--pids "${MEMBER_PID[a]}" "${MEMBER_PID[b]}" "${MEMBER_PID[c]}")
	if [ "$2" = secured ] || [ "$2" = optional ]; then
		ensemble_user program
		arguments+=(--credentials "$ENSEMBLE_PKI/program")
	fi
	run_test_with_faults "$1" "${arguments[@]}" || { grep -hv ' info ' "$ENSEMBLE_DIR"/*.log | tail -n 15; return 1; }
}
