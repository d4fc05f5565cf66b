#!/usr/bin/env bash
# An export of a random tree, synchronized to another path, gives the same tree or fails.  SEED and TREES select the trees.
set -eu
ENSEMBLE_SECURE=no # ACLs would not bind the administrator
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ensemble_start one
drive_with_library tests/system/cli/export_round_trip.py
