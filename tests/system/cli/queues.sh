#!/usr/bin/env bash
# `synod counter` and `synod queue`: results, exit codes, and what becomes of an item whose command fails or is stopped.
# shellcheck disable=SC2016,SC2317 # the commands' shells expand their scripts; the parts are called by name
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

same() { [ "$1" = "$2" ] || fail "'$1' instead of '$2'"; }
depth() { synod --json queue show "$1" | jq -r '"\(.waiting) \(.claimed) \(.paused)"'; }
has_depth() { [ "$(depth "$1")" = "$2" ]; }
is_gone() { ! kill -0 "$1"; }
work() { synod queue work --session-timeout 60 "$@"; }

# hold QUEUE SCRIPT: starts a worker whose command runs SCRIPT and then waits for the file `go`.
hold() {
	cd "$out"
	rm -f command go
	spawn log queue work --session-timeout 60 "$1" -- sh -c "$2"'
		echo "$SYNOD_CLAIM" >claim; echo $$ >command; until [ -e go ]; do sleep 0.05; done'
	until_true test -s command
}

counters() {
	same "$(synod counter get /n)" 0
	same "$(synod counter add /n 0)" 0
	exits 3 synod stat /n
	same "$(synod counter add /n +5)" 5
	same "$(synod counter add /n -12)" -7
	same "$(synod counter add /n -10 --json)" '{"path":"/n","value":-17}'
	same "$(synod counter add -- /n -3)" -20
	same "$(synod counter add /least -9223372036854775808)" -9223372036854775808
	exits 2 synod counter add /least -1
	refuses 2 'not a signed 64-bit' counter add /n -1x
	refuses 2 'not a signed 64-bit' counter add /n +-1
	refuses 2 'not a signed 64-bit' counter add /n ''
	refuses 2 "unknown option '-2'" counter add /n -1 -2
	refuses 2 "unexpected argument '-1'" counter get /n -1
	synod put /text many
	refuses 2 'not a 64-bit decimal' counter add /text 1
	refuses 2 'not a 64-bit decimal' counter get /text
	same "$(synod counter get /n)" -20
}

items_arrive_unchanged_and_in_order() {
	cd "$out"
	head -c 500000 /dev/urandom >large
	same "$(synod queue put /order first)" /order/item-0000000000
	synod queue put /order <large
	synod queue put /order ''
	refuses 2 'BAD_PATH' queue put order x
	has_depth /order '3 0 0'
	work --wait 0 /order -- sh -c 'cat >>got; echo "$SYNOD_ITEM $SYNOD_DELIVERIES" >>seen'
	{ printf first && cat large; } | cmp - got
	same "$(xargs <seen)" '/order/item-0000000000 1 /order/item-0000000001 1 /order/item-0000000002 1'
	has_depth /order '0 0 0'
	exits 3 work --once --wait 0.05 /order -- true
	refuses 2 'BAD_PATH' queue work order -- true
}

a_failing_item_is_paused_and_passed() {
	synod queue put /failing bad
	exits 9 work --once /failing -- sh -c 'exit 9' 2>"$out/log"
	has "$out/log" 'exited with code 9 in delivery 1: the item is released'
	has_depth /failing '1 0 0'
	synod queue put /failing good
	exits 4 work --wait 0 /failing -- grep good >"$out/good"
	same "$(cat "$out/good")" good
	spawn log queue work /failing -- false
	until_true has_depth /failing '0 0 1'
	kill "$pid"
	ends 143 "$pid"
}

a_command_that_cannot_start_ends_the_worker() {
	cd "$out"
	synod queue put /start a
	synod queue put /start b
	printf '#!/no/such/shell\n' >script
	exits 127 work /start -- no-such-command
	exits 126 work /start -- ./script
	chmod +x script
	exits 127 work /start -- ./script
	has_depth /start '2 0 0'
	same "$(work --wait 0 /start -- sh -c 'echo "$SYNOD_DELIVERIES"' | xargs)" '2 1'
}

a_signal_ends_the_command_and_then_the_worker() {
	synod queue put /signal a
	synod queue put /signal b
	hold /signal :
	has_depth /signal '1 1 0'
	kill "$pid"
	ends 143 "$pid"
	has_depth /signal '2 0 0'
	hold /signal 'trap "exit 0" HUP'
	kill -HUP "$pid"
	ends 129 "$pid"
	has_depth /signal '1 0 0'
	hold /signal :
	kill -KILL "$pid"
	until_true is_gone "$(cat command)"
	until_true has_depth /signal '1 0 0'
}

a_lost_claim_stops_the_command_but_not_the_worker() {
	local node=/lost/item+claim-0000000000 loss old
	synod queue put /lost a
	hold /lost :
	for loss in node session; do
		old=$(cat command claim | xargs)
		synod put --guard "${old#* }" /lost-result "$loss"
		rm command
		case $loss in
		node) synod delete "$node" ;;
		session) synod session end "$(synod stat "$node" | sed -n 's/^owner: //p')" ;;
		esac
		until_true test -s command
		is_gone "${old% *}"
		exits 6 synod put --guard "${old#* }" /lost-result stale
		exits 6 synod txn --guard "${old#* }" <<<'put /lost-result stale'
		exits 6 synod txn <<<"put /lost-result stale ; ack ${old#* }"
		same "$(synod get /lost-result)" "$loss"
	done
	touch go
	until_true has_depth /lost '0 0 0'
	kill "$pid"
	ends 143 "$pid"
	same "$(grep -c 'claim may have been lost' log)" 2
}

a_command_may_acknowledge_its_item() {
	local store='echo "create -p /stored/$(cat) x ; ack $SYNOD_CLAIM" | synod txn >/dev/null'
	synod queue put /own short
	work --once /own -- sh -c "$store" 2>"$out/quiet"
	synod queue put /own long
	work --once /own -- sh -c "$store; sleep 0.5; echo continued" >"$out/rest" 2>>"$out/quiet"
	same "$(cat "$out/quiet" "$out/rest")" continued
	same "$(synod ls /stored | xargs)" 'long short'
	has_depth /own '0 0 0'
}

# A long queue is counted without listing it, unless other nodes would falsify that.
long_queues_are_counted_exactly() {
	synod create /long
	yes 'create -s /long/item- x' | head -n 1500 | synod txn >/dev/null
	synod create /long/about
	hold /long :
	has_depth /long '1499 1 0'
	synod create /long/notes
	has_depth /long '1499 1 0'
	synod delete /long/notes
	synod delete /long/item+data-0000000000
	has_depth /long '1499 0 0'
	kill "$pid"
	ends 143 "$pid"
	printf 'create /long/item+data-x%s x\n' {1..1100} | synod txn >/dev/null
	has_depth /long '2599 0 0'
}

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
SYNOD_BIN=$(realpath "$SYNOD_BIN")
PATH=$SYNOD_BIN:$PATH base=$ENSEMBLE_DIR
parts_start counters items_arrive_unchanged_and_in_order a_failing_item_is_paused_and_passed \
	a_command_that_cannot_start_ends_the_worker a_signal_ends_the_command_and_then_the_worker \
	a_lost_claim_stops_the_command_but_not_the_worker a_command_may_acknowledge_its_item long_queues_are_counted_exactly
parts_wait

# In an outage the command is stopped before its session can expire, and the worker continues afterwards.
out=$base
synod queue put /outage a
spawn log queue work --session-timeout 3 /outage -- sh -c 'echo $$ >"$0/command"; until [ -e "$0/go" ]; do sleep 0.05; done' "$out"
until_true test -s "$out/command"
kill -STOP "${MEMBER_PID[a]}"
until_true is_gone "$(cat "$out/command")"
touch "$out/go"
kill -CONT "${MEMBER_PID[a]}"
until_true has_depth /outage '0 0 0'
kill "$pid"
ends 143 "$pid"
has "$out/log" 'claim may have been lost'
