#!/usr/bin/env bash
# Members come, learn, vote, move and go; and what is refused says what to do instead.
# test: suite=gate-asan
set -u
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# is_in_state NAME STATE: as the leader has it.
is_in_state() {
	synod member list | awk -v name="$1" -v state="$2" '$1 == name && $8 == state { found = 1 } END { exit !found }'
}

# Nobody reaches NAME, as far as the leader knows.
is_away() {
	synod member list | awk -v name="$1" '$1 == name && $6 == "no" { found = 1 } END { exit !found }'
}

# refused CODE WORDS COMMAND...: it ends with CODE, and says WORDS.
refused() {
	local want=$1 words=$2 code=0
	shift 2
	"$@" >"$ENSEMBLE_DIR/said" 2>&1 || code=$?
	if [ "$code" != "$want" ] || ! grep -q -- "$words" "$ENSEMBLE_DIR/said"; then
		fail "$*: not $want and '$words', but $code: $(cat "$ENSEMBLE_DIR/said")"
	fi
}

is_under_way() (
	refused 7 'still in progress' synod --timeout 1 member promote d
)

# joins DIRECTORY OPTIONS...: the printed command, with other OPTIONS, in a directory of its own.
joins() {
	local place=$ENSEMBLE_DIR/$1 options
	shift
	read -ra options <<<"$command"
	(cd "$ENSEMBLE_PKI" && timeout 20 "$SYNOD_BIN/synodd" "${options[@]:1}" --data "$place" --clients 127.0.0.1:0 "$@")
}

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS

# ---- coming ----

address=127.0.0.1:$(free_port)
synod cert issue --member "d=127.0.0.1:$(free_port)" --dir "$ENSEMBLE_PKI" >/dev/null || fail "no certificate"
command=$(synod member add d "$address") || fail "not added"
refused 4 'another member already has this' synod member add a "127.0.0.1:$(free_port)"
refused 4 'another member already has this' synod member add e "$address"
client=${MEMBER_CLIENTS[a]}
refused 4 'client address of an existing member' synod member add e "$client"
refused 4 'client address of an existing member' synod member move b "$client"
refused 2 'its address must be HOST:PORT' synod member add e 127.0.0.1
refused 2 'member add --help' synod member add e 0.0.0.0:7401
refused 2 'learner does not apply' synod member remove c --learner
refused 1 'synod member add' joins wrong --token 0123456789abcdef0123456789abcdef
refused 1 'no member with this name has been added' joins wrong --name nobody
refused 2 'cannot be used with peers' joins wrong --peers a=127.0.0.1:1
member_join d "$command"
until_true is_in_state d voter
refused 1 'already joined' joins second

# A directory that was founded alone, by a start without --join, is not taken for one that has joined.
"$SYNOD_BIN/synodd" --name d --data "$ENSEMBLE_DIR/alone" --peers "d=127.0.0.1:$(free_port)" --clients 127.0.0.1:0 \
	2>"$ENSEMBLE_DIR/alone.log" &
alone=$!
until_true grep -q ' started: ' "$ENSEMBLE_DIR/alone.log"
kill "$alone" && wait "$alone"
refused 1 'an initial member of an ensemble' joins alone
refused 1 'an initial member of an ensemble' joins alone -n

# ---- learning, voting, moving ----

command=$(synod member add e "127.0.0.1:$(free_port)" --learner) || fail "not added"
member_join e "$command"
until_true is_in_state e learner
synod put /key value >/dev/null
until_true eval "[ \"\$(synod -e ${MEMBER_CLIENTS[e]} get --consistency local /key)\" = value ]"
synod -e "${MEMBER_CLIENTS[e]}" put /key other >/dev/null || fail "a learner forwards no write"
synod -e "${MEMBER_CLIENTS[a]}" --timeout 30 status | grep -q '^e .*learner' || fail "the status lacks the learner"
synod member promote e >/dev/null || fail "not promoted"
synod member demote d >/dev/null || fail "not demoted"
is_in_state e voter || fail "e does not vote"
is_in_state d learner || fail "d votes"

# ---- one change at a time ----

member_kill d
until_true is_away d
until_true is_under_way # as soon as the ensemble knows of it within that second
refused 4 'change is in progress' synod member remove c
synod member promote d >"$ENSEMBLE_DIR/promoted" 2>&1 &
promoting=$!
until_true is_in_state d 'learner->voter'
synod member remove d >/dev/null || fail "not removed"
code=0
wait "$promoting" || code=$?
case $code:$(<"$ENSEMBLE_DIR/promoted") in
4:*'canceled this one'* | 3:*) ;; # 3: the removal came first
*) fail "who waits for a change is not told that it was taken back: $code" ;;
esac
refused 3 'no member with this name' synod member remove d

# ---- going ----

synod member remove e >/dev/null || fail "not removed"
until_true eval '! member_runs e'
grep -q 'stopping: .*removed' "$ENSEMBLE_DIR/e.log" || fail "no reason: $(tail -n 2 "$ENSEMBLE_DIR/e.log")"
MEMBER_PID[e]=
ensemble_agrees 30 || fail "no agreement: $(synod status)"
member_kill b
until_true is_away b
refused 1 'up and in sync' synod member remove c
