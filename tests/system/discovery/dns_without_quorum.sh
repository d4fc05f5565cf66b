#!/usr/bin/env bash
# Without a quorum, DNS and /v1/services answer from the member's database: also for services that
# were not looked up before, after a restart, and with TLS and access control.
set -eu
ENSEMBLE_SECURE=yes ENSEMBLE_GATEWAYS=yes
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
add_instance db/main 10.0.1.1
add_instance secret/one 10.0.2.1
synod -q access grant dns none /services/secret
add_instance web/one 10.0.0.1
dns_becomes a web.service "NOERROR 10.0.0.1"
# The record that a slot is chosen becomes durable with a later write.
synod -q put /later 1
synod -q put /later 2
ensemble_agrees 30

is_stale_over_http() {
	member_curl a admin /v1/services/db -f | jq -e '.stale and .instances[0].address == "10.0.1.1"'
}

has_stale_answers() {
	dns_ask a db.service
	member_curl a admin /metrics -f | grep -q '^synod_dns_stale_answers_total [1-9]'
}

check_answers() {
	dns_becomes a db.service "NOERROR 10.0.1.1"
	dns_is a one.web.instance "NOERROR 10.0.0.1"
	dns_is a none.service NXDOMAIN
	dns_is a secret.service NXDOMAIN
	dns_becomes a 10.0.1.1 "NOERROR main.db.instance.synod."
	until_true is_stale_over_http
	until_true has_stale_answers
}

member_kill b
member_kill c
check_answers
member_kill a
member_start a
until_true member_curl a admin /livez -f
check_answers

# With a quorum again, the answers follow the changes.
member_start b
add_instance db/main 10.0.1.2
dns_becomes a db.service "NOERROR 10.0.1.2"
