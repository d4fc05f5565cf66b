#!/usr/bin/env bash
# A directory of several pages is listed at one revision, through every interface, while a writer changes it.
set -eu
ENSEMBLE_SECURE=yes
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
ensemble_user ann read,watch /queue
ENSEMBLE_PKI=$ENSEMBLE_PKI python3 -B tests/system/namespace/large_listing.py "$SYNOD_BIN/synod" "${MEMBER_HTTP[a]}"
