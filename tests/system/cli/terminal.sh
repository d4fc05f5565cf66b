#!/usr/bin/env bash
# Commands that run below synod, in a terminal with a shell: job control is as with any other command.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

need_tool script bsdutils

# terminal: an interactive shell in a terminal of its own; what it shows goes to $shown.
terminal() {
	shown=$out/shown
	mkfifo "$out/keys"
	env --default-signal=INT,QUIT -u BASH_ENV TERM=dumb PS1='$ ' PATH="$SYNOD_BIN:$PATH" script -qfc 'exec bash --norc --noprofile -i' "$out/typescript" \
		<"$out/keys" >"$shown" 2>&1 &
	script=$!
	exec {keys}>"$out/keys"
	types 'unset HISTFILE; bind "set enable-bracketed-paste off"; echo rea""dy'
	until_true has "$shown" ready
}

types() {
	printf '%s\n' "$1" >&"$keys"
}

# asks TEXT PATTERN: typed again until the answer is there, as a shell that takes its terminal back throws away
# what was typed before.
asks() {
	for _ in {1..60}; do
		types "$1"
		for _ in {1..50}; do
			! has "$shown" "$2" || return 0
			sleep 0.02
		done
	done
	fail "no answer to: $1"
}

presses() {
	printf '%b' "$1" >&"$keys"
}

CTRL_C='\x03'
CTRL_Z='\x1a'

is_held() {
	synod locks "$1" | grep -q ' holds '
}

is_free() {
	! is_held "$1"
}

# The command has the terminal: it reads what is typed.  Ctrl-Z stops it and gives the shell back, fg
# continues it, and the lock is held all the while.
stops_and_goes_on() {
	types "synod lock --session-timeout 8 /locks/a -- sh -c 'echo be\"\"gins; read line; echo \"go\"t \$line'"
	until_true has "$shown" begins
	presses "$CTRL_Z"
	until_true has "$shown" Stopped
	asks 'echo she""ll' shell
	sleep 9 # longer than the session's time
	is_held /locks/a
	types fg
	asks 'a line' 'got a line'
	until_true is_free /locks/a
}

# Ctrl-C reaches the command once, which decides.
interrupts() {
	types "synod lock /locks/b -- bash -c 'trap \"echo tra\\\"\\\"pped; exit 7\" INT; echo tr\"\"aps; while :; do sleep 0.1; done'; echo co\"\"de \$?,"
	until_true has "$shown" traps
	presses "$CTRL_C"
	until_true has "$shown" 'code 7,'
	[ "$(grep -c trapped "$shown")" = 1 ]
}

prompts_for_a_password() {
	synod user add ann --file <(echo 'correct horse')
	synod access grant ann all /locks
	types "synod --user ann lock /locks/c -- sh -c 'echo lo\"\"cked in \${SYNOD_PASSWORD-without a password}'"
	until_true has "$shown" 'password for ann'
	asks 'correct horse' 'locked in'
	until_true has "$shown" 'locked in without a password'
}

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"
terminal
trap 'cat "$shown"; kill_own TERM "$script"; ensemble_cleanup' EXIT
stops_and_goes_on
interrupts
prompts_for_a_password
types exit
