#!/usr/bin/env bash
# The checker of the life-cycle matrix can fail: each of its checks detects a change that the model does not know of.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

lifecycle_start a
EVENT="a deliberate change"

synod -q quota set /app/limited --nodes 3
state detects /app/limited quotas_cli

# One byte in the middle of a large value.
synod get /app/large/70000 >"$ENSEMBLE_DIR/value"
flip "$ENSEMBLE_DIR/value" 35000
synod -q set /app/large/70000 --file "$ENSEMBLE_DIR/value"
state detects /app/large/70000 nodes_cli nodes_library nodes_http nodes_watch

state detects /app/limited quota_enforced
synod -q set /app/probe other
state detects /app/probe history_cli
synod -q create /app/queue/extra
state detects sequential counters

state assume_token $((1 << 62))
state detects fencing fencing_http

synod -q delete /locks/mixed/0000000000
state detects lock locks_library
synod -q lease revoke "$(synod stat --json /app/leased | grep -o '"owner":[0-9]*' | cut -d: -f2)"
state detects lease leases_cli leases_http renewal_http
state detects /locks/ locks_cli locks_http
state detects fencing fencing_sessions

synod -q service drain api api-9002
state detects api services_cli services_library services_http services_consul services_dns

member_curl a ann '/v1/kv/kv/dir/flagged?flags=43' -f -X PUT -d 'with flags'
state detects kv/dir/flagged keys_consul
session=$(member_curl a ann /v1/kv/kv/locked -f | grep -o '"Session":"[^"]*' | cut -d'"' -f4)
member_curl a ann "/v1/session/destroy/$session" -f -X PUT
state detects session sessions_consul renewal_consul

member_curl a ann /v1/agent/check/fail/second@10.5.0.1 -f -X PUT
state detects second@10.5.0.1 health_cli health_consul health_changes
state detects session health_session

synod -q delete -r /idempotency
state detects Idempotency-Key idempotency_http

# The node loses its ACL, and the watch on it fires.
synod -q delete -r /zk/secret
synod -q create /zk/secret 'top secret'
state detects /zk zookeeper_nodes zookeeper_administrator
state detects /zk/secret zookeeper_session zookeeper_acls zookeeper_acls_cli zookeeper_acls_http

synod -q access revoke reader /app/secret
synod -q access grant reader read,watch /consul
state detects /app/secret access_rules access_cli access_library access_http access_consul

synod -q versions forget -r /config/shop
state detects /config/shop versions_cli versions_rollback

synod -q delete -r /queues/jobs
state detects /queues/jobs claims_library
state detects claim claims_acknowledge

lifecycle_end
