#!/usr/bin/env bash
# Every gateway, the command line and the C++ interface return what lookup_cases.json says, with TLS and access control.
# tests/conformance checks the other libraries.
set -eu
ENSEMBLE_GATEWAYS=yes
ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/dns.sh
. tests/support/dns.sh

ensemble_start a
ensemble_user reader read /services
programs=tests/system/discovery/programs
flags=(-Wall -Wextra -Werror "${SANITIZER_FLAGS[@]}" -I. -I"$SYNOD_BIN/include" "$SYNOD_BIN/libsynod.so" "-Wl,-rpath,$SYNOD_BIN")
"${CXX:-c++}" -std=c++23 -o "$ENSEMBLE_DIR/c++" "$programs/lookup.cc" "${flags[@]}"

export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
drive tests/system/discovery/lookup_cases.py
member_stop a
