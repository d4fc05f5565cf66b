#!/usr/bin/env bash
# A member takes its auth_to_local rules from a file of its own, and ignores those of the host's krb5.conf.
# test: suite=nightly
# shellcheck disable=SC2016 # the variables are those of the rules
set -eu
# shellcheck source=tests/support/sasl_member.sh
. tests/support/sasl_member.sh
sasl_member_start
ensemble_user apps read /apps
file=$SASL_DIR/rules host=$SASL_DIR/host.conf error=$SASL_DIR/error
rule='RULE:[1:$1@$0](alice@SYNOD.TEST)s/.*/yarn/'
refused='RULE:[2:$1@$0](rm@\QSYNOD.TEST\E)s/.*/yarn/'
sasl_with_rules 'RULE:[2:$1@$0](.*@OTHER.TEST)s/.*/hbase/' DEFAULT >"$host"

restart() {
	member_stop a
	KRB5_CONFIG=$host member_start a --zookeeper-user apps --zookeeper-sasl-auth-to-local "$file"
	members_listen 60
	until_true setup_synod -q put /private ''
}
check_configuration() {
	member_command a
	KRB5_CONFIG=$host "${MEMBER_COMMAND[@]}" --zookeeper-sasl-auth-to-local "$file" -n 2>"$error"
}
install_rules() { printf '%s\n' "$@" >"$file.new" && mv "$file.new" "$file"; }
doctor_says() { synod doctor | grep -F -e "$1"; }
is_healthy() { ! doctor_says ': sasl: '; }

set -x
# The host's rule would give the foreign principal the id hbase.  The file is as an editor on Windows saves it.
install_rules $'\xef\xbb\xbf# from zoo.cfg\r' "  $rule"$'\r' $'\r' 'RULE:[1:$1]s/.*/second/'$'\r' $'DEFAULT\r'
check_configuration
! has "$error" auth_to_local || fail "synodd -n warns of valid rules"
restart
check login kerberos alice yarn
check login kerberos hbase hbase
check login kerberos foreign admin/x@OTHER.TEST
is_healthy

# A change needs no reload.
install_rules "$rule"
until_true check login kerberos hbase hbase/localhost@SYNOD.TEST
check_configuration
has "$error" 'warning: .*do not end with DEFAULT'

# As with the other files, the earlier contents stay in effect until the next start.
install_rules '# a comment' "$rule" "$refused" DEFAULT
exits 1 check_configuration
grep -F "cannot use $file: line 3: $refused; escape only punctuation" "$error"
until_true doctor_says 'will fail after a reload or restart because zookeeper_sasl_auth_to_local'
grep -F "line 3: $refused; escape only punctuation" "$ENSEMBLE_DIR/a.log"
check login kerberos alice yarn
restart
check login kerberos alice closed
check login digest kafka kafka
until_true doctor_says 'FAIL  a: sasl: SASL logins with Kerberos fail because zookeeper_sasl_auth_to_local'

# Without the file, a member falls back neither to the host's rules nor to none.
rm "$file"
exits 1 check_configuration
has "$error" 'No such file'
restart
check login kerberos hbase closed
install_rules "$rule" DEFAULT
until_true check login kerberos alice yarn
until_true is_healthy
member_stop a

install_rules '# nothing'
exits 1 check_configuration
has "$error" 'it has no rule'
printf 'RULE:[1:$1]\0s/a/b/\n' >"$file"
exits 1 check_configuration
has "$error" 'the file is UTF-16 or binary'
printf 'RULE:[1:$1]\001s/a/b/\n' >"$file"
exits 1 check_configuration
has "$error" 'line 1: use only printable'
file=yes
exits 2 check_configuration
has "$error" 'must be a file, on or off'
