#!/usr/bin/env bash
# `synod follow` gives its command whole states, and `follow` and `resolve` work without a quorum with --consistency local.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ENSEMBLE_STEADY=no
ensemble_start a b
ensemble_user reader read,watch /doc read,watch /outage read,watch /services/doc
drive_with_library tests/system/cli/follow.py setup
drive_with_library tests/system/cli/follow.py idle
drive_with_library tests/system/cli/follow.py healthy
ensemble_agrees 60
member_kill b
drive_with_library tests/system/cli/follow.py without_quorum
