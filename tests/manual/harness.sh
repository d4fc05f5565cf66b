#!/usr/bin/env bash
# Runs tests/manual/<page>.sh, which executes the code blocks of docs/<page>.md.  tests/system/cli/manual.sh starts this
# script in a new network namespace.
#
# Blocks are selected by the heading above them, in the order of the page:
#
#     run HEADING [SED]            run the next block of the section in this shell, edited by the script SED
#     again HEADING N [SED]        run the section's Nth block once more
#     try HEADING N [SED]          run the Nth block in a new shell and return its status, for use with `eventually`
#     run_on "a b c" HEADING       run the next block on each of these machines
#     on a COMMAND...              run one of these functions on a machine
#     foreground HEADING N [SED]   start the Nth block, which runs a member in the foreground; `interrupt` stops it
#     take HEADING                 set BLOCK to the text of the next block, for blocks that are not shell commands
#     build HEADING                compile the next block, in C or C++, to ./program
#     printed REGEX                the output of the last block has a matching line
#     eventually COMMAND...        wait until COMMAND succeeds
#
# A page fails if one of its blocks was not used, unless the block is output (language `text`), is a diagram
# (`mermaid`) or follows a line `<!-- not run: REASON -->`.
#
# A machine is a directory that replaces /etc, /var/lib and /var/log in the blocks' paths.  `systemctl` is a
# function that runs the commands of the units in etc/systemd there, and `ssh` one that selects the machine.
# tests/packaging/systemd/run.sh uses a real systemd.
# A block that runs on a member's machine has none of the administrator's variables.
set -eu -o pipefail
shopt -s lastpipe # `tar | ssh` starts a member of this shell
: "${SYNOD_BIN:?names the directory of synodd and synod}"
SYNOD_BIN=$(realpath "$SYNOD_BIN")
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

[ -z "$(ip -o address)" ] || { echo "this needs a new network namespace: run tests/system/cli/manual.sh"; exit 1; }
ip link set lo up
for host in {1..6}; do
	ip address add "10.0.0.$host/32" dev lo
done

TOP=$PWD
PATH=$SYNOD_BIN:$PATH
ENSEMBLE_DIR=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
export TMPDIR=$ENSEMBLE_DIR no_proxy='*'
cd "$ENSEMBLE_DIR"
MACHINE=workstation
STEP='the start'
OUTPUT=/dev/null
block_count=0
exec 3>&1

# A page redefines this to stop programs that SIGKILL would not end completely.
stop_programs() { :; }

finish() {
	local status=$? jobs
	exec >&3 2>&3
	if [ "$status" != 0 ]; then
		tail -n 4 "$ENSEMBLE_DIR"/{member-*,synodd}.log 2>/dev/null | cut -c1-220 || true
		echo "FAILED: $PAGE.md, in or after $STEP, which printed:"
		tail -n 20 "$OUTPUT"
	fi
	stop_programs "$status"
	mapfile -t jobs < <(jobs -pr)
	kill_own KILL "${jobs[@]}" 2>/dev/null
	ensemble_cleanup
}
trap finish EXIT

fail() {
	echo "$*" >&3
	exit 1
}

# Splits a page into files, and lists the blocks that must be used as NUMBER, LANGUAGE and HEADING.
open_page() {
	PAGE=$1
	BLOCKS=$ENSEMBLE_DIR/blocks/$1
	mkdir -p "$BLOCKS"
	: >"$BLOCKS/index"
	[ "$PAGE" != README ] || return 0 # its test extracts the commands itself
	awk -v blocks="$BLOCKS" '
		/^ *```/ && !inside {
			inside = 1
			indent = index($0, "`")
			language = substr($0, indent + 3)
			count++
			if (language != "text" && language != "mermaid" && previous !~ /^ *<!-- not run: .+ -->$/)
				print count "\t" language "\t" heading
			next
		}
		/^ *```$/ { inside = 0; previous = $0; next }
		inside { print substr($0, indent) >(blocks "/" count); next }
		/^#+ / { heading = $0; sub(/^#+ /, "", heading) }
		/^(    |\t)/ && previous == "" { print "line " NR "\tindented\t" heading }
		{ previous = $0 }
	' "$TOP"/docs/*/"$1.md" >"$BLOCKS/index"
}

check_all_used() {
	local number language heading
	while IFS=$'\t' read -r number language heading; do
		[ -e "$BLOCKS/$number.used" ] || fail "no test runs block $number ($language) under '$heading'"
	done <"$BLOCKS/index"
}

# select_block HEADING [N]: sets NUMBER and LANGUAGE to the section's Nth block, or to its first unused one.
select_block() {
	local heading position=0
	STEP="'$1' on machine $MACHINE"
	while IFS=$'\t' read -r NUMBER LANGUAGE heading; do
		[ "$heading" = "$1" ] || continue
		position=$((position + 1))
		if [ "$position" = "${2:-}" ] || [[ -z ${2:-} && ! -e $BLOCKS/$NUMBER.used ]]; then
			: >"$BLOCKS/$NUMBER.used"
			return
		fi
	done <"$BLOCKS/index"
	fail "no block is left under '$1'"
}

# Maps the system paths in standard input to the current machine.
relocate() {
	local root=$ENSEMBLE_DIR/machines/$MACHINE
	mkdir -p "$root"/{etc/{default,synod-agent.d},run/synod,var/lib/synod-{service,backups},var/log/synod}
	sed -E -e "s,/((etc|etc/default|run|var/lib|var/log)/synod|etc/consul),$root&,g" -e "s/^member=.*/member=$MACHINE/" \
		-e "s/-g synod-agent/-g $(id -g)/"
}

# load_block [SED]: sets BLOCK to the selected block, and OUTPUT to a new file.
load_block() {
	BLOCK=$(sed -e "${1:-}" "$BLOCKS/$NUMBER" | relocate)
	block_count=$((block_count + 1))
	OUTPUT=$ENSEMBLE_DIR/block-$block_count.log
	: >"$OUTPUT"
}

execute() {
	[ "$LANGUAGE" = sh ] || fail "the block is not a shell script"
	load_block "${1:-}"
	if [ "$MACHINE" = workstation ]; then
		eval "$BLOCK"
	else
		as_root_on "$MACHINE" eval "$BLOCK"
	fi >>"$OUTPUT" 2>&1
}

# as_root_on MACHINE COMMAND...: a member's machine has none of the administrator's variables.
as_root_on() {
	local -x SYNODD_CREDENTIALS_FILE=$ENSEMBLE_DIR/machines/$1/run/synod/credentials
	export -n SYNOD_CREDENTIALS SYNOD_ENDPOINTS
	"${@:2}"
	local status=$?
	export SYNOD_CREDENTIALS SYNOD_ENDPOINTS
	return "$status"
}

take() {
	select_block "$1"
	load_block "${2:-}"
}

run() {
	select_block "$1"
	execute "${2:-}"
}

again() {
	select_block "$1" "$2"
	execute "${3:-}"
}

# A new shell is needed because `set -e` has no effect in a condition.
try() {
	select_block "$1" "$2"
	load_block "${3:-}"
	bash -eu -o pipefail -c "$BLOCK" >>"$OUTPUT" 2>&1
}

on() {
	local MACHINE=$1
	"${@:2}"
}

run_on() {
	local MACHINE=$MACHINE
	select_block "$2"
	for MACHINE in $1; do
		STEP="'$2' on machine $MACHINE"
		execute
	done
}

# start_member COMMAND: in the background, as the member of the current machine.
start_member() {
	eval "exec $1" </dev/null >>"$ENSEMBLE_DIR/member-$MACHINE.log" 2>&1 &
	MEMBER_PID[$MACHINE]=$!
}

foreground() {
	select_block "$1" "$2"
	load_block "${3:-}"
	start_member "$BLOCK"
}

interrupt() {
	member_stop "$MACHINE"
}

# unit_lines UNIT KEY
unit_lines() {
	sed -n -e 's,@S\?BINDIR@/,,; s,@SYSCONFDIR@,/etc,' -e "s/^$2=//p" "$TOP/etc/systemd/$1.service" | relocate
}

unit_command() {
	echo "env $(unit_lines "$1" Environment | xargs) bash -c 'exec $(unit_lines "$1" ExecStart)'"
}

# ssh root@10.0.0.N COMMAND...: on machine a for 1, b for 2, and so on.
ssh() {
	local names=(- a b c d e f)
	on "${names[${1##*.}]}" "${@:2}"
}

# The real script, for the current user.  Its --start would leave the member outside this shell.
synodd-setup() {
	local script
	script=$(sed -e "s,@SBINDIR@,$SYNOD_BIN,; s,@SYSCONFDIR@,/etc,; s/^user=.*/user=$(id -un) group=$(id -g)/" \
		"$TOP/etc/systemd/synodd-setup.sh" | relocate)
	sh -c "$script" synodd-setup "${@: -1}"
	[ "$1" != --start ] || systemctl enable --now synodd
}

systemctl() {
	case $* in
	'start synodd' | 'enable --now synodd')
		! member_runs "$MACHINE" || fail "the member is already running"
		local credentials=$ENSEMBLE_DIR/machines/$MACHINE/run/synod/credentials
		rm -f "$credentials"
		start_member "$(unit_command synodd)"
		eventually test -e "$credentials" # the member writes it before it reports that it is ready
		;;
	'enable --now synod-backup.timer') ;;
	'start synod-backup') eval "$(unit_command synod-backup)" ;;
	'stop synodd') ! member_runs "$MACHINE" || member_stop "$MACHINE" ;;
	'restart synodd')
		systemctl stop synodd
		systemctl start synodd
		;;
	'enable --now synod-agent' | 'restart synod-agent')
		! member_runs "$MACHINE" || member_stop "$MACHINE"
		start_member "bash -c '. $(relocate <<</etc/default/synod-agent); exec $(unit_lines synod-agent ExecStart) --node $MACHINE'"
		;;
	'reload synod-agent') kill -HUP "${MEMBER_PID[$MACHINE]}" ;;
	'disable --now consul') member_kill consul ;;
	*) fail "the test does not implement: systemctl $*" ;;
	esac
}

# build HEADING [CODE]: a block without main() becomes the body of one, with an open handle `synod`, followed by CODE.
build() {
	local source=program.c compiler=("${CC:-cc}")
	take "$1"
	[ "$LANGUAGE" = c ] || source=program.cc compiler=("${CXX:-c++}" -std=c++23)
	[[ $BLOCK == *'int main('* ]] || BLOCK="
#include <limits.h>
#include <stdio.h>
#include <unistd.h>
#include <synod/discovery.h>
bool call(const char *address, unsigned port) { return printf(\"called %s:%u\\n\", address, port) > 0; }
int main(void) {
struct synod *synod;
setlinebuf(stdout);
if (synod_open(NULL, &synod) != SYNOD_OK) return 1;
$BLOCK
${2:-}
synod_close(synod);
}"
	echo "$BLOCK" >"$source"
	"${compiler[@]}" -Wall -Werror -pthread "${SANITIZER_FLAGS[@]}" -isystem "$SYNOD_BIN/include" "$source" \
		"$SYNOD_BIN/libsynod.so.1" "-Wl,-rpath,$SYNOD_BIN" -o program >>"$OUTPUT" 2>&1
}

printed() {
	grep -qE -- "$1" "$OUTPUT" || fail "no line matches: $1"
}

eventually() {
	local deadline=$((SECONDS + 60)) pause_ms=50
	until "$@" >/dev/null 2>&1; do
		[ "$SECONDS" -lt "$deadline" ] || fail "still false after 60 s: $*"
		sleep "${pause_ms}e-3"
		pause_ms=$((pause_ms < 250 ? pause_ms * 2 : pause_ms))
	done
}

# prints REGEX COMMAND...: true if COMMAND succeeds and prints a matching line.
prints() {
	local output
	output=$("${@:2}") && grep -qE -- "$1" <<<"$output"
}

# expect REGEX COMMAND...: the same, as an assertion.
expect() {
	prints "$@" || fail "no line matches '$1' in the output of: ${*:2}"
}

# exits STATUS COMMAND...
exits() {
	local status=0
	"${@:2}" >>"$OUTPUT" 2>&1 || status=$?
	[ "$status" = "$1" ] || fail "exit status $status instead of $1: ${*:2}"
}

# The member of docs/using/getting-started.md, with further options.
start_single_member() {
	start_member "synodd --data data $*"
	setup_synod status --wait 60 >/dev/null
}

# The ensemble of docs/operating/deployment.md.
deploy() {
	local page=$PAGE edit='s/ --rejoin//' # it delays the first start, and the other pages do not depend on it
	[[ $page != deployment && $page != rejoining ]] || edit=
	open_page deployment
	run '1. Generate certificates and configuration files' "$edit"
	run '2. Install the files on each member'
	run '3. Check the ensemble'
	eventually setup_synod stat /synod/access/closed
	open_page "$page"
}

# The ensemble without TLS of docs/operating/deployment.md.
deploy_plain() {
	local page=$PAGE MACHINE=$MACHINE host=0
	open_page deployment
	select_block 'Running without TLS'
	for MACHINE in a b c; do
		host=$((host + 1))
		load_block "s/^name = a/name = $MACHINE/; /^clients/s/1:/$host:/"
		echo "$BLOCK" >"$(relocate <<</etc/synod.conf)"
		systemctl start synodd
	done
	export SYNOD_ENDPOINTS=10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400
	setup_synod status --wait 60 >/dev/null
	open_page "$page"
}

open_page "$1"
# shellcheck disable=SC1090 # one script per page
. "$TOP/tests/manual/$1.sh"
check_all_used
