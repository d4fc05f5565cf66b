#!/usr/bin/env bash
# With tls = on and no access control, 0.9.0 serves other hosts without a certificate, and this version refuses them.
# `synodd -n` fails beside such a member, so that the upgrade stops before its clients are cut off.
# test: subject=access,daemon
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh

released_build 0.9.0 || skip "the history does not contain 0.9.0"
ensemble_prepare
out=$ENSEMBLE_DIR pki=$ENSEMBLE_DIR/pki
failure_context() { tail -n 5 "$out/said" "$out/a.log"; }
setup_synod init "$pki" --member "a=$ENSEMBLE_HOST:7400" >/dev/null
export SYNOD_CREDENTIALS=$pki/admin/credentials
settings=(--name a --data "$out/a" --segment-bytes 1M --peers a=127.0.0.1:7401 --clients 0.0.0.0:7400 --tls on
	--advertise "$ENSEMBLE_HOST:7400" --tls-certificate "$pki/a/a.crt" --tls-key "$pki/a/a.key" --tls-members "$pki/a/members.crt")
certified=(--tls-clients "$pki/a/clients.crt")

start() {
	member_spawn a "$1/synodd" "${settings[@]}" "${certified[@]}"
	synod status --wait 60 >/dev/null
}

check() { SYNOD_TOKEN=unrelated "$ENSEMBLE_BIN/synodd" "${settings[@]}" "$@" -n 2>"$out/said"; }

# refuses_for SETTING OPTION...
refuses_for() {
	exits 1 check "${@:2}"
	has "$out/said" "access control is disabled.*\`$1\`"
	has "$out/said" 'synod access enable'
}

accepts() {
	check "$@"
	[ ! -s "$out/said" ]
}

start "${RELEASED_BIN[0.9.0]}"
synod -q upgrade hold
refuses_for clients
refuses_for clients "${certified[@]}" --tls-passwords on
refuses_for dns "${certified[@]}" --dns "$ENSEMBLE_HOST:8600"
refuses_for zookeeper "${certified[@]}" --zookeeper "$ENSEMBLE_HOST:2181" --zookeeper-tls off
refuses_for zookeeper "${certified[@]}" --zookeeper "$ENSEMBLE_HOST:2181" --zookeeper-user apps
accepts "${certified[@]}" --http "$ENSEMBLE_HOST:7480" --zookeeper "$ENSEMBLE_HOST:2181" --dns 127.0.0.1:8600

synod -q access grant admin admin /
synod -q access enable
accepts --dns "$ENSEMBLE_HOST:8600"
synod -q access disable
refuses_for clients

# A stopped member has no clients, and this version has none that a restart would cut off.
member_stop a
accepts --dns "$ENSEMBLE_HOST:8600"
start "$ENSEMBLE_BIN"
accepts --dns "$ENSEMBLE_HOST:8600"
