#!/usr/bin/env bash
# A command crashes some members, which repair themselves, and then all, which need --skip-slot.
# test: needs=crashing-server
set -eux
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/crash_loop.sh
. tests/support/crash_loop.sh

ENSEMBLE_GATEWAYS=yes
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
ensemble_user ann read,write,create /poison
synod user add bob --file <(echo 'correct horse')
synod put /poison ''

is_unready() {
	member_curl "$1" admin /readyz -i | tr -d '\r\n' | grep '^HTTP/1.1 503.*crash loop'
}

# A majority crashes, in two ways.  The third member applies the command.
crash_with ABRT a
crash_with KILL b
ensemble_agrees 60
as_user ann spawn first put /poison/first kept --timeout 170
for name in a b; do
	until_true supervise has "$out/$name.log" 'the crash loop has ended'
	has "$out/$name.log" 'crash loop at slot [0-9]*: operation=PUT user=ann crashes=2'
done
ends 0 "$pid"
ensemble_agrees 60
have_crashed 2 a b
for name in a b c; do
	until_true has_value "$name" /poison/first kept
	until_true member_curl "$name" admin /readyz -f
done

# All members crash, right after writes that may be only in their journals.
crash_with ABRT a b c
ensemble_agrees 60
for i in {1..5}; do
	synod put "/key$i" "value$i"
done
as_user ann spawn second put /poison/second lost --timeout 170
until_true supervise are_paused 3
kill_own KILL "$pid"
exits 7 synod doctor >"$out/doctor"
has "$out/doctor" 'CRASH LOOPS'
for name in a b c; do
	has "$out/status" "^$name: crash loop at slot $SLOT: operation=PUT user=ann crashes=2$"
	until_true is_unready "$name"
done
[ "$(grep -c "slot $SLOT: operation=PUT user=ann" "$out/doctor")" = 3 ]
! synod get /key1 --consistency local --timeout 1 || fail "a paused member served a read"
[ "$(member_curl a admin '/v1/tree/key1?consistency=local' -o /dev/null -w '%{http_code}')" = 503 ]
SYNOD_USER=bob SYNOD_PASSWORD='correct horse' until_true are_paused 3
SYNOD_USER=bob SYNOD_PASSWORD='wrong horse' are_paused 0
until_true are_paused 3
supervise have_crashed 2 a b c

# The procedure of docs/operating/troubleshooting.md, and the mistakes that it must prevent.
member_stop a
member_stop b
recover a 1 'has not crashed there' --yes --skip-slot $((SLOT + 1))
recover a 1 'while member c is running' --yes --skip-slot "$SLOT"
member_stop c
recover a 0 "command in slot $SLOT (operation=PUT user=ann)" -n --skip-slot "$SLOT"
recover a 0 'new ensemble of one' --yes --skip-slot "$SLOT"
ENSEMBLE_PEERS=${ENSEMBLE_PEERS%%,*} ENDPOINTS=${MEMBER_CLIENTS[a]} SYNOD_ENDPOINTS=${MEMBER_CLIENTS[a]}
crashing_start a
ensemble_agrees 60
for i in {1..5}; do
	[ "$(synod get "/key$i")" = "value$i" ]
done
[ "$(as_user ann synod ls /poison)" = first ]
synod put /after recovery
