#!/usr/bin/env bash
# With default timeouts, trouble that a new leader would not cure causes no series of elections.  CASES selects cases.
# test: suite=nightly run=alone omit=asan needs=firewall
set -eu
# shellcheck source=tests/support/partial_network.sh
. tests/support/partial_network.sh

drive_network kept
