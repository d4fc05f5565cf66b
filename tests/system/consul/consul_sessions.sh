#!/usr/bin/env bash
# Consul sessions: their lifetime, their checks and their permissions, also across a member's death and a restart.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ENSEMBLE_GATEWAYS=yes
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
use=read,write,create,delete
ensemble_user team $use /team $use /services/web
ensemble_user other $use /other
ensemble_user reader read /team
ensemble_user granted read,write,create /consul/sessions
ensemble_user limited $use /limited
synod -q put -p /synod/access/limits/limited sessions=3

# Members read the limits once a second.  When a later limit applies, the one above does too.
ensemble_user later $use /later
synod -q put /synod/access/limits/later sessions=3
is_limited() {
	[ "$(member_curl b later /v1/session/create -X PUT -o /dev/null -w '%{http_code}')" = 429 ]
}
until_true is_limited

drive tests/system/consul/consul_sessions.py without_leases
drive tests/system/consul/consul_sessions.py running
drive tests/system/consul/consul_sessions.py before_failure
member_kill a
drive tests/system/consul/consul_sessions.py without_creator
member_kill b
member_kill c
member_start b
member_start c
drive tests/system/consul/consul_sessions.py restarted
member_stop b
member_stop c
