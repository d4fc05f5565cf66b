#!/usr/bin/env bash
# With zookeeper_user, a SASL session that 0.6.0 opened survives the upgrade, and moves between members like a new one.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/sasl_member.sh
. tests/support/sasl_member.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build 0.6.0 || skip "the git history does not contain 0.6.0"
ENSEMBLE_ZOOKEEPER=yes ENSEMBLE_STEADY=no
echo kafka:kafka >"$SASL_DIR/users"
MEMBER_OPTIONS=(--zookeeper-tls off --zookeeper-user monitor --zookeeper-sasl-users "$SASL_DIR/users"
	--zookeeper-sasl-secrets "$SASL_DIR/secrets" --zookeeper-timeout-max-ms 600000)
SYNOD_BIN=${RELEASED_BIN[0.6.0]}
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
synod create /apps
ensemble_user kafka read,write,create,delete /apps
ensemble_user monitor read /apps

visit() { until_true check the_saved_session_continues "$1" "${MEMBER_ZOOKEEPER[$2]}"; }
owner_cannot_end() {
	! as_user monitor synod -e "${MEMBER_CLIENTS[$2]}" session end "$(cut -d' ' -f1 "$SASL_DIR/$1.session")" 2>"$SASL_DIR/error" ||
		fail "zookeeper_user has ended the session"
	has "$SASL_DIR/error" 'denied'
}

set -x
visit old b
ensemble_upgrade
for name in b c b; do
	visit old "$name"
	visit new "$name"
done
owner_cannot_end old b
owner_cannot_end new c
