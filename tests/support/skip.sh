# How a script reports what it cannot test on this machine: sourced, not run.
# shellcheck shell=bash
#
#     skip REASON                   end the script as skipped (exit status 77)
#     skip_part REASON              report one skipped part and continue
#     need_tool PROGRAM [PACKAGE]   skip the script unless PROGRAM is installed
#     have_tool PROGRAM [PACKAGE]   true if PROGRAM is installed, else report a skipped part
#     need_module MODULE PACKAGE    like need_tool, for a module of Debian's Python
#     have_module MODULE PACKAGE    like have_tool
#     need_namespaces OPTION...     restart the script under `unshare OPTION...`, or skip it
#     have_namespaces PART OPTION...  true if `unshare OPTION...` works, else report PART as skipped
#     have_root PART                true for root, else report PART as skipped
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

# skip_without NAME PACKAGE: like missing_tool, but skips the whole script.
skip_without() {
	fail_in_ci "$1 is not installed (package: $2)"
	skip "$1 is not installed (package: $2)"
}

need_tool() {
	command -v "$1" >/dev/null || skip_without "$1" "${2:-$1}"
}

module_exists() {
	/usr/bin/python3 -I -c 'import importlib.util, sys; sys.exit(not importlib.util.find_spec(sys.argv[1]))' "$1" 2>/dev/null
}

have_module() {
	module_exists "$1" && return
	missing_tool "$1" "$2"
	return 1
}

need_module() {
	module_exists "$1" || skip_without "$1" "$2"
}

have_root() {
	[ "$EUID" != 0 ] || return 0
	skip_part "$1 needs root"
	return 1
}

have_namespaces() {
	unshare "${@:2}" true 2>/dev/null && return
	skip_part "$1 needs namespaces (unshare ${*:2})"
	return 1
}

# Without privileges, a user namespace may still allow the others.
need_namespaces() {
	[ "${SCRIPT_IN_NAMESPACES:-}" != "$0" ] || return 0
	unshare "$@" true 2>/dev/null || set -- --map-root-user "$@"
	unshare "$@" true 2>/dev/null || skip "cannot create namespaces (unshare $*)"
	SCRIPT_IN_NAMESPACES=$0 exec unshare "$@" bash "$0"
}
