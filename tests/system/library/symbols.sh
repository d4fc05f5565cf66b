#!/usr/bin/env bash
# The library shows applications what the public headers declare, and nothing else.
# test: omit=coverage
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
! is_sanitized || skip "it checks the library that is installed, which has no sanitizers"
declared=$(cat client/synod.h client/discovery.h | grep SYNOD_API -A1 | grep -o 'synod_[a-z_]*(' |
	tr -d '(' | sort -u)

check() {
	local shown=$1 what=$2
	if [ "$shown" != "$declared" ]; then
		echo "$what and the public headers differ (< only in the library, > only in a header):"
		diff <(echo "$shown") <(echo "$declared") | grep '^[<>]'
		exit 1
	fi
	echo "$what shows $(wc -w <<<"$shown") symbols, all of the public headers"
}

# client/binding serves the Python package; its functions are in the shared library only.
check "$(nm -D --defined-only "$SYNOD_BIN/libsynod.so" | awk '{ sub("@@SYNOD_1$", "", $3); print $3 }' |
	grep -v '^SYNOD_1$\|^synod_binding_' | sort -u)" libsynod.so
check "$(nm -g --defined-only "$SYNOD_BIN/libsynod.a" 2>/dev/null | awk 'NF == 3 { print $3 }' | sort -u)" libsynod.a

[ "$(readelf -d "$SYNOD_BIN/libsynod.so" | sed -n 's/.*soname: \[\(.*\)\]/\1/p')" = libsynod.so.1 ]
for program in synodd synod; do
	readelf -h "$SYNOD_BIN/$program" | grep -q 'Type:.*DYN' || { echo "$program is not position-independent"; exit 1; }
	readelf -d "$SYNOD_BIN/$program" | grep -q 'BIND_NOW\|NOW' || { echo "$program is not linked with -z now"; exit 1; }
done
