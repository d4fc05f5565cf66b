#!/usr/bin/env bash
# SASL with bad tokens, expired tickets, changed and missing files, and without a KDC.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/sasl_member.sh
. tests/support/sasl_member.sh
sasl_member_start
log=$ENSEMBLE_DIR/a.log

# A restart also resets the throttle.
restart() {
	member_stop a
	member_start a "$@"
	members_listen 60
	until_true setup_synod -q put /private ''
}
reload() { kill -HUP "${MEMBER_PID[a]}"; }
doctor_says() { synod doctor | grep -e "$1"; }
is_healthy() { ! doctor_says 'FAIL.*SASL'; }

set -x
check the_authorization_id_is_ignored
check logins_cannot_be_repeated
until_true has "$log" 'replay'
check malformed_tokens_are_refused
check login kerberos hbase hbase
restart
check guessing_is_throttled
until_true has "$log" 'too many failed SASL logins'

sed 's/^rdns.*/&\nclockskew = 1/' "$KRB5_CONFIG" >"$SASL_DIR/strict.conf"
KRB5_CONFIG=$SASL_DIR/strict.conf restart
check an_expired_ticket_is_refused
until_true has "$log" 'Ticket expired'

# Without krb5.conf, as in the container image, the keytab has the default realm.
KRB5_CONFIG=/dev/null restart
check login kerberos hbase hbase
check login kerberos foreign -115

synod create /open
ensemble_user apps read,write,watch /open read /apps
restart --zookeeper-user apps --zookeeper-sasl-remove-host off
check unmapped_names_keep_the_port_user
check login kerberos hbase hbase/localhost
restart --zookeeper-user apps --zookeeper-sasl-remove-realm off --zookeeper-sasl-required on
check login kerberos hbase hbase@SYNOD.TEST
check sasl_is_required
check large_packets_need_the_required_login

# The member's own trouble only closes the connection, and is reported.
cp "$KRB5_CONFIG" "$SASL_DIR/own.conf"
KRB5_CONFIG=$SASL_DIR/own.conf restart
echo '[broken' >>"$SASL_DIR/own.conf"
until_true doctor_says '^FAIL  a: sasl: .*krb5.conf is invalid'
check login kerberos hbase closed
check login digest kafka kafka
sed 's/^default_realm.*/default_realm = OTHER.TEST/' "$KRB5_CONFIG" >"$SASL_DIR/own.conf"
until_true is_healthy
check login kerberos hbase hbase # the realm is that of the last load
check login kerberos foreign -115
reload
until_true has "$log" 'no key belongs to the default realm OTHER.TEST'
restart
has "$log" 'zookeeper.keytab default_realm=SYNOD.TEST'
ln -sf /dev/full "$ENSEMBLE_DIR/a/kerberos.rcache"
check login kerberos hbase closed
until_true doctor_says '^FAIL  a: sasl: .*kerberos.rcache'
rm "$ENSEMBLE_DIR/a/kerberos.rcache"
check login kerberos hbase hbase
until_true is_healthy

# A principal that is created again has another key with the same version.
echo "delprinc -force zookeeper/localhost
addprinc -randkey zookeeper/localhost
ktadd -k $SASL_DIR/recreated.keytab zookeeper/localhost" | sasl_kadmin SYNOD.TEST
check login kerberos hbase closed
until_true has "$log" 'kvno 2 .*cannot decrypt'
until_true doctor_says '^FAIL  a: sasl: .*lacked the key'
mv "$SASL_DIR/recreated.keytab" "$SASL_DIR/zookeeper.keytab"
check login kerberos hbase hbase
until_true is_healthy

# The KDC has a new key before the member has.
cp "$SASL_DIR/zookeeper.keytab" "$SASL_DIR/new.keytab"
echo "ktadd -k $SASL_DIR/new.keytab zookeeper/localhost" | sasl_kadmin SYNOD.TEST
check login kerberos hbase closed
until_true doctor_says '^FAIL  a: sasl: .*lacked the key'
echo "addprinc -randkey zookeeper/elsewhere
ktadd -k $SASL_DIR/wrong.keytab zookeeper/elsewhere" | sasl_kadmin SYNOD.TEST
mv "$SASL_DIR/wrong.keytab" "$SASL_DIR/zookeeper.keytab"
until_true is_healthy
check login kerberos hbase closed
cp "$SASL_DIR/new.keytab" "$SASL_DIR/zookeeper.keytab"
check a_new_key_works_at_once
check a_change_ends_only_changed_logins

# An empty or invalid file leaves the earlier one in effect.
for case in 'keytab zookeeper.keytab kerberos hbase' 'secrets secrets digest super' 'users users digest super'; do
	read -r setting file mechanism name <<<"$case"
	cp "$SASL_DIR/$file" "$SASL_DIR/saved"
	for text in '' 'not valid'; do
		printf %s "$text" >"$SASL_DIR/$file"
		until_true doctor_says "^FAIL  a: sasl: .*zookeeper_sasl_$setting is .*earlier contents"
		check login "$mechanism" "$name" "$name"
		cp "$SASL_DIR/saved" "$SASL_DIR/$file"
		until_true is_healthy
	done
done

# A reload takes an empty or invalid file as it is.
cp "$SASL_DIR/secrets" "$SASL_DIR/saved"
: >"$SASL_DIR/secrets"
reload
until_true check login digest super -115
echo 'not valid' >"$SASL_DIR/secrets"
reload
until_true doctor_says '^FAIL  a: sasl: .*fail because zookeeper_sasl_secrets'
check login digest super closed
cp "$SASL_DIR/saved" "$SASL_DIR/secrets"
check a_login_succeeds_soon digest super

# Logins that need an unusable file lose their connection, so that the client tries another member.
for case in 'keytab zookeeper.keytab kerberos hbase' 'secrets secrets digest super' 'users users digest super'; do
	read -r setting file mechanism name <<<"$case"
	mv "$SASL_DIR/$file" "$SASL_DIR/saved"
	until_true doctor_says "^FAIL  a: sasl: .*will fail after a reload.*zookeeper_sasl_$setting is missing"
	check login "$mechanism" "$name" "$name"
	restart
	has "$log" "zookeeper_sasl_$setting: cannot use $SASL_DIR/$file: No such file"
	doctor_says "^FAIL  a: sasl: .*fail because zookeeper_sasl_$setting is missing"
	until_true eval "member_curl a admin '/readyz?verbose' -f | grep '^\[!\] zookeeper: SASL logins'"
	check login "$mechanism" "$name" closed
	echo 'not valid' >"$SASL_DIR/$file"
	member_command a
	! "${MEMBER_COMMAND[@]}" -n 2>"$SASL_DIR/error" || fail "synodd -n accepts an invalid $file"
	has "$SASL_DIR/error" "zookeeper_sasl_$setting: cannot use"
	mv "$SASL_DIR/saved" "$SASL_DIR/$file"
	reload
	until_true is_healthy
	check login "$mechanism" "$name" "$name"
done

# The member never asks the KDC.
check login kerberos hbase hbase
sasl_stop_kdc
restart
check the_current_ticket_logs_in
member_stop a
