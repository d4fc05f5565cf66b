# How a script reports what it cannot test on this machine: sourced, not run.
# shellcheck shell=bash
#
#     skip REASON                   end the script as skipped (exit status 77)
#     skip_part REASON              report one skipped part and continue
#     need_tool PROGRAM [PACKAGE]   skip the script unless PROGRAM is installed
#     have_tool PROGRAM [PACKAGE]   true if PROGRAM is installed, else report a skipped part
#
# In CI (CI=true) a missing tool fails the script.  tests/run.sh counts and prints the skips.

skip() {
	echo "skipped: $*"
	exit 77
}

skip_part() {
	echo "skipped part: $*"
}

fail_in_ci() {
	[ "${CI:-}" = true ] || return 0
	echo "$*; CI requires every test tool" >&2
	exit 1
}

# missing_tool NAME PACKAGE: for a tool that the caller has searched for by itself.
missing_tool() {
	fail_in_ci "$1 is not installed (package: $2)"
	skip_part "$1 is not installed (package: $2)"
}

have_tool() {
	command -v "$1" >/dev/null && return
	missing_tool "$1" "${2:-$1}"
	return 1
}

need_tool() {
	command -v "$1" >/dev/null && return
	fail_in_ci "$1 is not installed (package: ${2:-$1})"
	skip "$1 is not installed (package: ${2:-$1})"
}
