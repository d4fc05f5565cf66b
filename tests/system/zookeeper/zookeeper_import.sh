#!/bin/bash
# `synod import --from-zookeeper` from Debian's ZooKeeper into an ensemble with TLS and access control.
# test: suite=nightly
set -euo pipefail
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

need_tool java default-jre-headless
[ -f /usr/share/java/zookeeper.jar ] || skip_without ZooKeeper zookeeper
need_module kazoo python3-kazoo

# The digest of super:secret.
export SUPER_DIGEST=super:lK75jTNcA+U9vtVEw5vB51mj/w4=
ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--tls optional --zookeeper-user apps --zookeeper-super-digest "$SUPER_DIGEST")
ensemble_start a
ensemble_user apps read,watch,create,write,delete /

SYNOD_ENDPOINTS=$ENDPOINTS SYNOD_ZOOKEEPER=${MEMBER_ZOOKEEPER[a]} ENSEMBLE_PKI=$ENSEMBLE_PKI \
	XDG_STATE_HOME=$ENSEMBLE_DIR/state PYTHONDONTWRITEBYTECODE=1 \
	/usr/bin/python3 tests/system/zookeeper/migration.py "$@"
