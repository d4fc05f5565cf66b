#!/usr/bin/env bash
# While the feature level of 0.5.0 is held, SASL logins and sasl ACLs are refused, and doctor says why.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/sasl_member.sh
. tests/support/sasl_member.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build 0.5.0 || skip "the git history does not contain 0.5.0"
ENSEMBLE_SECURE=no # the clients have no users
ENSEMBLE_ZOOKEEPER=yes
SYNOD_BIN=${RELEASED_BIN[0.5.0]} ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
is_at_level() { synod status --json | jq -e "[.. | .level? | numbers] | max == $1"; }

set -x
until_true is_at_level 4
synod upgrade hold
member_stop a
member_start a --zookeeper-sasl-secrets "$SASL_DIR/secrets"
until_true eval 'synod doctor | grep "^FAIL  a: sasl: SASL logins fail until the upgrade"'
check login digest kafka closed
check create_with_acl /private kafka -114

synod upgrade finalize
until_true check login digest kafka kafka
check create_with_acl /private kafka 0
! synod get /private || fail "a native client reads the node"
