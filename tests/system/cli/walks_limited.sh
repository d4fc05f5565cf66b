#!/usr/bin/env bash
# A request limit slows a command that has many reads in flight, but does not make it fail.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ensemble_start a
ensemble_user slow read /
drive_with_library tests/system/cli/walks.py limited
