#!/usr/bin/env bash
# Members on machines that sleep for longer than sessions live: whoever wakes up believing that it leads
# shows nothing old, and ends nothing that could not reach it.
# test: suite=nightly
# shellcheck disable=SC2030,SC2031 # each part is a shell of its own, and ends what it has spawned
set -eu
: "${CC:=cc}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# With ten other tests on two processors a new leader may take two seconds, and `synod lock` stops its
# command after six of these ten.
timeout_s=10
sleep_s=13

# A member with the clocks of its own machine: see tests/preload/asleep.c.
# shellcheck disable=SC2317 # ensemble.sh calls it
member_prefix() {
	printf 0000 >"$ENSEMBLE_DIR/$1.slept"
	MEMBER_PREFIX=(env "SLEPT_FILE=$ENSEMBLE_DIR/$1.slept" "LD_PRELOAD=$base/asleep.so")
}

falls_asleep() {
	kill -STOP "${MEMBER_PID[$1]}"
}

wakes_up() {
	printf %04d "$sleep_s" 1<>"$ENSEMBLE_DIR/$1.slept"
	kill -CONT "${MEMBER_PID[$1]}"
}

begin() { # begin MEMBER...: an ensemble of this part, and an end of whatever it starts
	out=$(mktemp -d "$base/XXXXXX")
	spawned=()
	ensemble_start "$@"
	trap 'kill_own TERM "${spawned[@]}"; ensemble_cleanup' EXIT
	export SYNOD_ENDPOINTS=$ENDPOINTS
}

# The leader sleeps.  The holder of a lock goes on with the others, and a reader asks who sleeps.
leader_sleeps() (
	begin a b c
	synod create /locks >/dev/null
	synod put /n old >/dev/null
	spawn holder lock --session-timeout "$timeout_s" /locks/job -- \
		sh -c "touch '$out/held'; until [ -e '$out/enough' ]; do sleep 0.05; done"
	holder=$pid
	spawned+=("$holder")
	until_true test -e "$out/held"
	spawn next lock --session-timeout "$timeout_s" /locks/job -- touch "$out/passed-on"
	next=$pid
	spawned+=("$next")

	old=$(ensemble_leader)
	falls_asleep "$old"
	begun=$SECONDS
	until_true synod --timeout 5 put /n new
	spawn reader -e "${MEMBER_CLIENTS[$old]}" get /n
	reader=$pid
	spawned+=("$reader")
	while [ $((SECONDS - begun)) -le "$sleep_s" ]; do sleep 0.1; done
	wakes_up "$old"

	ends 0 "$reader"
	[ "$(cat "$out/reader")" = new ] || fail "whoever slept shows $(cat "$out/reader")"
	[ "$(synod -e "${MEMBER_CLIENTS[$old]}" get /n)" = new ] || fail "whoever slept shows what was"
	ensemble_agrees 60 || fail "the members do not agree"
	[ ! -e "$out/passed-on" ] || fail "the lock went to the next though its holder was there all the time"
	touch "$out/enough"
	ends 0 "$holder"
	ends 0 "$next"
	[ -e "$out/passed-on" ] || fail "the next never got the lock"
)

# A laptop sleeps, with the only member and its client.  Nobody could keep the lease meanwhile.
laptop_sleeps() (
	begin d
	lease=$(synod lease grant "$timeout_s" | grep -o '[0-9]*' | head -n 1)
	synod create --lease "$lease" /leased >/dev/null
	spawn keeper lease keep "$lease"
	keeper=$pid
	spawned+=("$keeper")
	until_true test -s "$out/keeper"
	kill -STOP "$keeper"
	falls_asleep d
	sleep "$sleep_s"
	wakes_up d
	kill -CONT "$keeper"
	until_true synod --timeout 5 put /n awake
	synod stat /leased >/dev/null || fail "the node went with a lease that nobody could keep"
)

base=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'rm -rf "$base"' EXIT
"$CC" -D_GNU_SOURCE -shared -fPIC -o "$base/asleep.so" tests/preload/asleep.c -ldl
failed=0
laptop_sleeps &
laptop=$!
leader_sleeps &
leader=$!
wait "$laptop" || failed=1
wait "$leader" || failed=1
exit "$failed"
