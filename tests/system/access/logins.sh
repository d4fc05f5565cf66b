#!/usr/bin/env bash
# The end of a login on real members: what was opened with it ends everywhere, and says why; what was opened with
# another one goes on; and nobody comes back under the name of a user who was removed.
# test: suite=gate-asan
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # it enables access control itself, for passwords and tokens without TLS
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
out=$ENSEMBLE_DIR/out
mkdir "$out"
ann=(env SYNOD_USER=ann SYNOD_PASSWORD='correct horse' synod)
declare -A watches=()

# watch_as NAME MEMBER VARIABLE...: in the background, until its login ends; it has begun when this returns.
watch_as() {
	env "${@:3}" synod -e "${MEMBER_CLIENTS[$2]}" watch --initial -r /app >"$out/$1" 2>&1 </dev/null &
	watches[$1]=$!
	until_true grep -q /app/config "$out/$1"
}

# ends NAME WORDS: the watch fails with WRONG_LOGIN, and says WORDS.
ends() {
	! wait "${watches[$1]}" || fail "$1: no error"
	grep -qF "$2" "$out/$1" || fail "$1: no \"$2\" in: $(cat "$out/$1")"
	grep -qF WRONG_LOGIN "$out/$1" || fail "$1: $(cat "$out/$1")"
}

# goes_on NAME: it is told of the next write.
goes_on() {
	local mark=$RANDOM$RANDOM
	"${ann[@]}" set /app/config "$mark"
	until_true grep -q "$mark" "$out/$1"
}

set -x
synod set -p /app/config blue
synod user add ann --file <(echo 'correct horse')
synod user add web --file <(echo 'battery staple')
synod access grant ann admin /
synod access grant web all /app
synod access enable
first=$("${ann[@]}" user token web)
second=$("${ann[@]}" user token web)

# A token that is revoked; a second one of the same user.
for member in a b c; do
	watch_as "first-$member" "$member" SYNOD_TOKEN="$first"
	watch_as "second-$member" "$member" SYNOD_TOKEN="$second"
done
SYNOD_TOKEN=$first synod lock /app/lock -- sh -c "echo held >'$out/lock'; exec sleep 1000" >"$out/locker" 2>&1 &
locker=$!
until_true test -s "$out/lock"
"${ann[@]}" user revoke "$first"
for member in a b c; do
	ends "first-$member" "the token was revoked"
	goes_on "second-$member"
done
code=0
wait "$locker" || code=$?
[ "$code" = 6 ]
[ "$("${ann[@]}" lock --timeout 60 /app/lock -- echo mine)" = mine ]

# He changes his password himself, through each member, and hears that it is done.  One that answers late does not take
# him for an administrator.
watch_as old c SYNOD_USER=web SYNOD_PASSWORD='battery staple'
password='battery staple'
for member in a b c; do
	if [ "$member" = c ]; then
		kill -STOP "${MEMBER_PID[c]}"
		(sleep 3 && kill -CONT "${MEMBER_PID[c]}") &
	fi
	SYNOD_USER=web SYNOD_PASSWORD=$password synod -e "${MEMBER_CLIENTS[$member]}" user passwd web \
		--file <(echo "battery staple $member")
	password="battery staple $member"
done
ends old "the user's password has changed"
goes_on second-a

# Removed while a member is away, and made anew under the same name, with the same password: whoever was there
# before is still shut out.
watch_as password-a a SYNOD_USER=web SYNOD_PASSWORD="$password"
member_kill c
"${ann[@]}" user remove web
ends second-a "the token was revoked"
ends second-b "the token was revoked"
ends password-a "the user was removed"
"${ann[@]}" user add web --file <(echo "$password")
"${ann[@]}" access grant web all /app
member_start c
ensemble_agrees_as_ann() {
	"${ann[@]}" status --wait 5
}
until_true ensemble_agrees_as_ann
ends second-c "token"
watch_as new c SYNOD_USER=web SYNOD_PASSWORD="$password"
goes_on new
kill "${watches[new]}"
