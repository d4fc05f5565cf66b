#!/usr/bin/env bash
# Logins with Kerberos and DIGEST-MD5: their users, the nodes that they protect, and the audit log.
# test: suite=gate-asan
set -eu
# shellcheck source=tests/support/sasl_member.sh
. tests/support/sasl_member.sh
sasl_member_start

set -x
check kazoo_protects_a_node digest kafka /apps/kafka
check kazoo_protects_a_node kerberos hbase /apps/hbase
check login digest kafka:wrong -115
check mapped_users_have_only_their_permissions
check a_session_has_no_permissions_without_a_login

# On the other interfaces even the mapped user lacks the identity.
[ "$(synod acl get /apps/kafka)" = sasl:kafka:cdrwa ]
as_user kafka synod get /apps/kafka 2>&1 | grep 'ACL of /apps/kafka'
for path in /v1/tree/apps/kafka /v1/kv/apps/kafka; do
	[ "$(member_curl a admin "$path" -o /dev/null -w '%{http_code}')" = 200 ]
	[ "$(member_curl a kafka "$path" -o /dev/null -w '%{http_code}')" = 403 ]
done

until_true has "$SASL_DIR/audit" '"user":"hbase".*"action":"login","reason":"GSSAPI as hbase/localhost@SYNOD.TEST","result":"OK"'
until_true has "$SASL_DIR/audit" '"user":"anonymous".*"name":"kafka","reason":"DIGEST-MD5: wrong name or secret","result":"WRONG_LOGIN"'
! grep kafka-secret "$SASL_DIR/audit" "$ENSEMBLE_DIR/a.log" || fail "a secret is logged"
member_stop a
