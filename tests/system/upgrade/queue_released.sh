#!/usr/bin/env bash
# One queue for the libraries of this tree and of earlier releases, also on the oldest members.
# test: suite=nightly subject=python
set -eu
B=$SYNOD_BIN
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
for version in 0.1.0 0.3.0 0.4.0; do
	released_build "$version" || skip "the git history does not contain $version"
done
SYNOD_RELEASES=$RELEASES run_pytest tests/python/claims_released.py
