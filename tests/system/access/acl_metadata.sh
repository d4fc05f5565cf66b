#!/usr/bin/env bash
# No interface shows the nodes that Synod keeps about a node which an ACL hides.
set -eu
ENSEMBLE_SECURE=no # with access control, rules protect these nodes
ENSEMBLE_GATEWAYS=yes
ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
drive tests/system/access/acl_metadata.py
member_stop a
