#!/usr/bin/env bash
# Commands that read or change many nodes need few round trips, whatever the shape of the tree.
set -eu
ENSEMBLE_SECURE=no # the relay counts frames
ENSEMBLE_GATEWAYS=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ensemble_start a
drive_with_library tests/system/cli/walks.py
