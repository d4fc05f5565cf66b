#!/usr/bin/env bash
# SASL with bad tokens, expired tickets, changed and missing files, and without a KDC.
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

# A new key works after a reload, and not before.
restart
echo "ktadd -k $SASL_DIR/new.keytab zookeeper/localhost" | sasl_kadmin SYNOD.TEST
mv "$SASL_DIR/new.keytab" "$SASL_DIR/zookeeper.keytab"
check login kerberos hbase -115
reload
until_true check login kerberos hbase hbase
check a_reload_ends_only_changed_logins "${MEMBER_PID[a]}"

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
