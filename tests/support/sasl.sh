# A Kerberos realm and a file of secrets for tests of SASL: sourced, not run.
# shellcheck shell=bash
#
#     sasl_enter ARGUMENT...     restart the script beside a KDC; call it in new network and process namespaces
#     sasl_kadmin REALM          run the kadmin commands on standard input
#     sasl_stop_kdc
#     sasl_with_rules RULE...    print krb5.conf with these auth_to_local rules
#
# SASL_DIR then has `secrets`, the servers' `zookeeper.keytab`, and NAME.keytab for each of SASL_PRINCIPALS.
# The realm SYNOD.TEST trusts OTHER.TEST.  Kerberos looks nothing up in DNS.

declare -A SASL_PRINCIPALS=([hbase]=hbase/localhost@SYNOD.TEST [alice]=alice@SYNOD.TEST [admin]=admin@SYNOD.TEST
	[foreign]=admin/x@OTHER.TEST)
PATH=$PATH:/usr/sbin

sasl_kadmin() {
	kadmin.local -r "$1" >>"$SASL_DIR/kadmin.log" 2>&1
}

sasl_configure() {
	local realm
	cat <<-END
		[libdefaults]
		default_realm = SYNOD.TEST
		dns_lookup_kdc = false
		dns_lookup_realm = false
		dns_uri_lookup = false
		dns_canonicalize_hostname = false
		qualify_shortname = ""
		rdns = false
		[kdcdefaults]
		kdc_listen = 127.0.0.1:88
		kdc_tcp_listen = 127.0.0.1:88
		[logging]
		default = FILE:$SASL_DIR/kdc.log
		[domain_realm]
		localhost = SYNOD.TEST
		[realms]
	END
	for realm in SYNOD.TEST OTHER.TEST; do
		printf '%s\n' "$realm = {" "kdc = 127.0.0.1:88" "database_name = $SASL_DIR/$realm" \
			"key_stash_file = $SASL_DIR/$realm.stash" "}"
	done
}

sasl_start_kdc() {
	local realm name
	for realm in SYNOD.TEST OTHER.TEST; do
		kdb5_util -r "$realm" -P master create -s >/dev/null || return
		{
			echo "addprinc -pw trust krbtgt/SYNOD.TEST@OTHER.TEST"
			[ "$realm" != SYNOD.TEST ] || printf '%s\n' "addprinc -randkey zookeeper/localhost" \
				"ktadd -k $SASL_DIR/zookeeper.keytab zookeeper/localhost"
			for name in "${!SASL_PRINCIPALS[@]}"; do
				[[ ${SASL_PRINCIPALS[$name]} != *@$realm ]] ||
					printf '%s\n' "addprinc -randkey ${SASL_PRINCIPALS[$name]}" \
						"ktadd -k $SASL_DIR/$name.keytab ${SASL_PRINCIPALS[$name]}"
			done
		} | sasl_kadmin "$realm" || return
	done
	krb5kdc -r SYNOD.TEST -r OTHER.TEST -P "$SASL_DIR/kdc.pid"
}

sasl_with_rules() {
	printf 'auth_to_local = %s\n' "$@" | sed '/^SYNOD.TEST = {/r /dev/stdin' "$KRB5_CONFIG"
}

sasl_stop_kdc() {
	kill "$(<"$SASL_DIR/kdc.pid")"
}

sasl_enter() {
	[ -z "${SASL_IS_ENTERED:-}" ] || return 0
	need_tool krb5kdc krb5-kdc
	need_tool kadmin.local krb5-admin-server
	need_tool kinit krb5-user
	need_module kazoo python3-kazoo
	need_module puresasl python3-pure-sasl
	need_module kerberos python3-kerberos
	ip link set lo up
	SASL_DIR=$(mktemp -d)
	trap 'rm -rf "$SASL_DIR"' EXIT
	export SASL_DIR KRB5_CONFIG=$SASL_DIR/krb5.conf KRB5_KDC_PROFILE=$SASL_DIR/krb5.conf KRB5CCNAME=FILE:$SASL_DIR/tickets
	unset KRB5_KTNAME KRB5_CLIENT_KTNAME
	sasl_configure >"$KRB5_CONFIG"
	printf '%s\n' kafka:kafka-secret bob:bob-secret super:super-secret >"$SASL_DIR/secrets"
	sasl_start_kdc
	SASL_IS_ENTERED=yes bash "$0" "$@"
	exit
}
