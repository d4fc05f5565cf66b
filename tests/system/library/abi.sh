#!/usr/bin/env bash
# What compiled programs rely on, and headers that suit C++; tests/system/upgrade/released.sh has sources of before.
# test: needs=abi omit=coverage
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool abidiff abigail-tools
# shellcheck source=tests/support/sanitizer.sh
. tests/support/sanitizer.sh
! is_sanitized || skip "it checks the library that is installed, which has no sanitizers"
: "${SYNOD_BIN:?names the directory of libsynod.so}"
work=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$work"' EXIT

# New functions may come; nothing else may change without `make abi`, and a change that old programs
# would notice needs another way: see client/libsynod.map.
abidiff --no-added-syms client/libsynod.abi "$SYNOD_BIN/abi/interface.so" || {
	echo "the binary interface has changed.  If old programs cannot notice: make abi"
	exit 1
}
echo "the binary interface is as described"

cat >"$work/both.cc" <<'END'
#include <synod/discovery.h>
#include <synod/synod.h>
int main()
{
	synod_retry_budget budget = SYNOD_RETRY_BUDGET(10, 5);
	synod_options options{};
	synod *handle = nullptr;
	return synod_open(&options, &handle) + (int)budget.percent;
}
END
g++ -std=c++17 -Wall -Wextra -Wshadow -Wpedantic -Werror -I"$SYNOD_BIN/include" -c -o "$work/both.o" "$work/both.cc"
echo "both headers suit C++17"
