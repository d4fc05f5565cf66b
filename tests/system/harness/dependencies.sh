#!/usr/bin/env bash
# What `make demo` and `make check` do about missing packages, on systems that are simulated with PATH.
# tests/packaging/install/minimal.sh uses the real apt and sudo.
# test: suite=check subject=packaging
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT

# fake PROGRAM SCRIPT
fake() {
	printf '#!/bin/sh\n%s\n' "$2" >"$place/bin/$1"
	chmod +x "$place/bin/$1"
}

# system UID PROGRAM...: a system without a compiler, on which these programs record their calls and fail.
system() {
	local name
	rm -rf "${place:?}/bin"
	mkdir "$place/bin"
	for name in bash sh make find flock grep sed; do ln -s "$(command -v "$name")" "$place/bin/"; done
	fake id "echo $1"
	for name in "${@:2}"; do fake "$name" "echo called $name >&2; exit 1"; done
}

refused() {
	! env -i PATH="$place/bin" make BUILD="$place/build" "$@" >"$place/out" 2>&1 || fail "make $* succeeded"
}

# expect_lines COUNT PATTERN
expect_lines() {
	[ "$(grep -c -- "$2" "$place/out")" = "$1" ] || fail "expected $1 of '$2' in: $(cat "$place/out")"
}

# expect_command START PACKAGE...: one command names everything that is missing, and each package once.
expect_command() {
	local name
	expect_lines 1 '^    '
	for name in "${@:2}"; do
		expect_lines 1 "^    $1.* $name\( \|$\)"
		expect_lines 0 " $name\( .*\)\? $name\( \|$\)"
	done
}

system 1000 dnf sudo
refused check
expect_command 'sudo dnf install' gcc gcc-c++ openssl-devel nng-devel libcmocka-devel ldns-utils
expect_lines 0 called

system 0 pacman
refused demo
expect_command 'pacman -S --needed' gcc curl python nng
expect_lines 0 'called\|cmocka'

system 1000
refused demo
expect_lines 1 'the development files of nng'
expect_lines 1 'the program python3'

system 1000 apt-get
refused check
expect_command 'apt-get update && apt-get install' gcc libssl-dev libcmocka-dev
expect_lines 1 'as root'
expect_lines 0 called

system 1000 apt-get sudo
refused check DEPS=check
expect_lines 0 called

# The user sees the packages before the password prompt, and gets the command if sudo refuses.
refused check
expect_lines 1 'called sudo'
grep -B 1 'called sudo' "$place/out" | grep -q '^Installing .* libcmocka-dev .* libnng-dev' || fail "$(cat "$place/out")"
expect_command 'sudo apt-get update && sudo apt-get install' gcc libssl-dev libcmocka-dev

system 0 apt-get
fake cc 'echo "#define _STDIO_H"'
refused demo
expect_lines 1 'needs Linux with glibc'
expect_lines 0 called
