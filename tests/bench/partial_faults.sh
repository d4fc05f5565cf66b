#!/usr/bin/env bash
# The longest wait of other clients beside each partial fault.  FAULTS=REGEX selects rows.
FAULTS_BENCHMARK=yes FAULTS_JOBS=1 exec bash tests/system/ensemble/partial_faults.sh
