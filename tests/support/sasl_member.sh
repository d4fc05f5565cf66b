# The member "a" with both SASL mechanisms, TLS and access control: sourced, not run.
# shellcheck shell=bash
#
#     sasl_member_start          start it, with the users and nodes that sasl_checks.py expects
#     check NAME [ARGUMENT...]   run a check of tests/system/zookeeper/sasl_checks.py against it

# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/sasl.sh
. tests/support/sasl.sh
need_namespaces --net --pid --fork --kill-child --mount-proc
sasl_enter "$@"
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() {
	tail -n 12 "$ENSEMBLE_DIR/a.log"
}

check() {
	/usr/bin/python3 -B tests/system/zookeeper/sasl_checks.py "$1" "${MEMBER_ZOOKEEPER[a]}" "${@:2}"
}

sasl_member_start() {
	local user
	printf '%s\n' kafka:kafka super:reader 'hbase/*@SYNOD.TEST:hbase' admin@SYNOD.TEST:admin >"$SASL_DIR/users"
	ENSEMBLE_ZOOKEEPER=yes ENSEMBLE_GATEWAYS=yes
	MEMBER_OPTIONS=(--zookeeper-tls optional --audit "$SASL_DIR/audit" --zookeeper-sasl-users "$SASL_DIR/users"
		--zookeeper-sasl-keytab "$SASL_DIR/zookeeper.keytab" --zookeeper-sasl-secrets "$SASL_DIR/secrets"
		--zookeeper-sasl-remove-host on --zookeeper-sasl-remove-realm on)
	ensemble_start a
	export SYNOD_ENDPOINTS=$ENDPOINTS
	setup_synod -q create /apps
	setup_synod -q create /private
	for user in kafka hbase; do
		ensemble_user "$user" read,write,create,delete,watch /apps
	done
	ensemble_user reader read /apps
}
