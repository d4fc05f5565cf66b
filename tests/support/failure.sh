# Reports the file, line and command at which a script fails, and the calls that led there: sourced, not run.
# shellcheck shell=bash
#
#     fail MESSAGE          end the script as failed
#     report_failures       call this in a subshell that is a test of its own
#     failure_context       a script may redefine this function to print logs before the report
#
# A failure is `fail`, `exit` with an error status, a command that ends the script under `set -e`, or SIGTERM, which
# tests/run.sh sends at its time limit.  Other subshells are often expected to fail, so they print only the message of
# `fail`, and their caller can discard it.

[ -z "${FAILURE_SHELL:-}" ] || return 0
FAILURE_DIRECTORY=$PWD

failure_context() { :; }

# source_text FILE: FILE is as bash names it, which may be relative to the directory in which the script started.
source_text() (
	cd "$FAILURE_DIRECTORY" && cat "$1"
) 2>/dev/null

# failure_report MESSAGE [LINE]: reports once.  LINE replaces the line number of the innermost call.
failure_report() {
	local frame file line
	[ "$BASHPID" = "$FAILURE_SHELL" ] || return 0
	{ set +x; } 2>/dev/null
	FAILURE_SHELL=none
	exec 1>&"$FAILURE_OUTPUT" 2>&1 # also for the EXIT trap
	failure_context || true
	echo "FAILED: $1"
	for ((frame = 2; frame < ${#FUNCNAME[@]}; frame++)); do
		file=${BASH_SOURCE[frame]} line=${BASH_LINENO[frame - 1]}
		[ "$frame" != 2 ] || line=${2:-$line}
		echo "  at $file:$line: $(source_text "$file" | awk -v line="${line%%,*}" 'NR == line { $1 = $1; print }')"
	done
}

fail() {
	[ "$BASHPID" = "$FAILURE_SHELL" ] || echo "${BASH_SOURCE[1]:-$0}:${BASH_LINENO[0]}: $*" >&2
	failure_report "$*"
	builtin exit 1
}

# Replaces the builtin, because an EXIT trap cannot tell the line, and scripts set their own.
exit() {
	local status=${1:-$?}
	case $status in
	0 | 77 | 130) ;; # passed, skipped, interrupted
	*) failure_report "exit status $status" ;;
	esac
	builtin exit "$status"
}

failure_on_error() {
	[[ $- != *e* ]] || failure_report "status $1: $2"
}

# Bash gives a signal handler no line number, so this lists the lines that contain the command.
failure_on_sigterm() {
	local lines
	lines=$(source_text "${BASH_SOURCE[1]:-}" | grep -nF -e "${1%%[<>$'\n']*}" | cut -d: -f1 | paste -sd,) || true
	failure_report "SIGTERM during: $1" "${lines:-?}"
	builtin exit 130
}

report_failures() {
	[ "$BASHPID" != "${FAILURE_SHELL:-}" ] || return 0
	FAILURE_SHELL=$BASHPID FAILURE_OUTPUT=2
	# The failing command's output may be redirected.  A pipe is not duplicated, because orphans would keep it open.
	if [ -f /dev/stderr ] || [ -t 2 ]; then
		exec {FAILURE_OUTPUT}>&2
	fi
	set -E
	trap 'failure_on_error "$?" "$BASH_COMMAND"' ERR
	trap 'failure_on_sigterm "$BASH_COMMAND"' TERM
}

report_failures
