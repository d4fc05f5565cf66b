#!/usr/bin/env bash
# Synod sends the same responses and events as Debian's ZooKeeper, except for the differences in docs/compatibility/zookeeper.md.
#
#     DIFFERENTIAL="--seed 100 --sequences 500"    options of tests/system/zookeeper/differential/main.py
#     DIFFERENTIAL_SETUPS="open secured"           what ZooKeeper is compared with; see the functions below
#     ZOOKEEPER_JARS=CLASS_PATH                    another ZooKeeper; 3.9 adds mixed watches and the zxids of events
#
# `make check-zookeeper-applications` puts 3.9 into build/programs/jars/zookeeper.
# test: suite=nightly run=early
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
export PYTHONDONTWRITEBYTECODE=1
need_tool /usr/share/zookeeper/bin/zkServer.sh zookeeper
[ -n "${ZOOKEEPER:-}" ] || PYTHONPATH=tests/zookeeper exec python3 tests/support/zookeeper_server.py "$0"
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

read -ra options <<<"${DIFFERENTIAL:-}"
ENSEMBLE_ZOOKEEPER=yes

compare() {
	python3 tests/system/zookeeper/differential/main.py --zookeeper "$ZOOKEEPER" "$@" "${options[@]}"
}

# One member without TLS and access control, as a developer runs it.
setup_open() {
	ENSEMBLE_SECURE=no
	ensemble_start a
	compare --synod "$(ensemble_zookeeper)" --sequences 25
}

# Three members with TLS and access control.  Clients move to another member when they reconnect.
# They have no certificate, because it would be an identity that they lack at ZooKeeper.
setup_secured() {
	MEMBER_OPTIONS=(--zookeeper-user ann)
	ensemble_start a b c
	ensemble_user ann read,write,create,delete,lock,watch /
	compare --synod "$(ensemble_zookeeper)" --tls "$ENSEMBLE_PKI"/ann/members.crt --seed 1001 --sequences 10
}

# A control: ZooKeeper agrees with itself.
setup_same() {
	compare --synod "$ZOOKEEPER" --seed 2001 --sequences 2
}

# A control: the test notices a server that behaves differently, here by refusing a user's deletes.
setup_different() {
	MEMBER_OPTIONS=(--zookeeper-user ann)
	ensemble_start a
	ensemble_user ann read,write,create,watch /
	compare --synod "$(ensemble_zookeeper)" --tls "$ENSEMBLE_PKI"/ann/members.crt \
		--sequences 2 --shrink 0 >"$ENSEMBLE_DIR/report" || true
	grep '^[1-9][0-9]* kinds of difference' "$ENSEMBLE_DIR/report"
}

for setup in ${DIFFERENTIAL_SETUPS:-same different open secured}; do
	echo "[$SECONDS s] $setup"
	("setup_$setup")
done
