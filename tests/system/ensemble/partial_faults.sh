#!/usr/bin/env bash
# One slow client or faulty member harms only itself.  partial_faults/faults.py has the table of faults.
#
#     FAULTS=REGEX     selects rows, such as "frozen|flooding.*leader"
#     FAULTS_JOBS=N    rows that run at the same time, each with its own ensemble
# test: suite=nightly subject=daemon run=alone needs=go-modules
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/go.sh
. tests/support/go.sh
PATH=$PATH:/usr/sbin
need_tool haproxy
need_tool nft nftables
need_tool tc iproute2
need_module consul python3-consul
need_module kazoo python3-kazoo
! is_sanitized || skip "the test edits a member's memory, and runs many ensembles with default timeouts"
need_namespaces --net --mount --pid --fork --kill-child --mount-proc

ensemble_prepare
export ENSEMBLE_DIR ENSEMBLE_PKI=$ENSEMBLE_DIR/pki
go_build "$ENSEMBLE_DIR/go" tests/system/ensemble/partial_faults/bystander.go
"${CC:-cc}" -Wall -Werror -I. tests/system/ensemble/partial_faults/bystander.c "$SYNOD_BIN/libsynod.so.1" \
	"-Wl,-rpath,$SYNOD_BIN" -o "$ENSEMBLE_DIR/libsynod"
setup_synod init "$ENSEMBLE_PKI" --member a=10.77.0.11,b=10.77.0.12,c=10.77.0.13 --san members.internal,balancer.internal >/dev/null
ensemble_user bystander
ensemble_user faulty
printf '%s\n' 10.77.0.1{1,2,3}' members.internal' '10.77.0.20 balancer.internal' >"$ENSEMBLE_DIR/hosts"
mount --bind "$ENSEMBLE_DIR/hosts" /etc/hosts

# Without SSL_CERT_FILE, kazoo would parse all of the system's CAs for each connection.
SSL_CERT_FILE=$ENSEMBLE_PKI/admin/members.crt RESOLV_MULTI=on SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 \
	PYTHONPATH=$PYTHONPATH:$PWD/tests/lifecycle:$PWD/client/python /usr/bin/python3 -B tests/system/ensemble/partial_faults/main.py
