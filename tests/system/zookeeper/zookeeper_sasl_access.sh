#!/usr/bin/env bash
# A SASL login is a whole login: TLS without a certificate, removed users, and who may end its session.
# test: subject=access
set -eu
# shellcheck source=tests/support/sasl_member.sh
. tests/support/sasl_member.sh
sasl_member_start
log=$ENSEMBLE_DIR/a.log
export ENSEMBLE_PKI

restart() {
	member_stop a
	member_start a "$@"
	members_listen 60
	until_true setup_synod -q put /private ''
}

set -x
check only_health_checks_need_no_login plain
check a_removed_user_is_refused
until_true has "$log" 'refused a ZooKeeper getData request: .*/private.* sasl=hbase'

ensemble_user monitor read /apps
restart --zookeeper-user monitor
check only_administrators_end_a_session

# A certificate is needed unless a login is required, and access control refuses those without a user.
restart --zookeeper-tls on
check a_certificate_is_needed
restart --zookeeper-tls on --zookeeper-sasl-required on
check a_login_replaces_the_certificate
check only_health_checks_need_no_login tls
synod access grant everyone read /private
echo "authority = $ENSEMBLE_PKI/admin/members.crt" >"$SASL_DIR/credentials"
! SYNOD_CREDENTIALS=$SASL_DIR/credentials synod --timeout 2 get /private || fail "the native port needs no certificate"
until_true has "$log" 'refused a client.*certificate'
[ "$(curl -s --cacert "$ENSEMBLE_PKI/admin/members.crt" -o /dev/null -w '%{http_code}' "https://${MEMBER_HTTP[a]}/v1/tree/private")" = 403 ]
synod access disable
check a_certificate_is_needed
member_stop a
