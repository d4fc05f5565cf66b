#!/usr/bin/env bash
# `synod top`, in a terminal and without one.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
writes=
trap 'exec 5>&-; kill_own TERM "$writes"; ensemble_cleanup' EXIT
while synod put -q /hot x; do :; done &
writes=$!

# Without a terminal one picture follows the other, in 80 columns.  Whoever does not answer within a second is left
# out, and so is a path that nobody writes to in that time: both happen where much else is done.
two_pictures() {
	synod top -n 2 >"$out/pictures"
	[ "$(grep -c '^3 of 3 voters are active, leader: [abc]$' "$out/pictures")" = 2 ] &&
		[ "$(grep -c '^[abc]  *\(leader\|follower\) ' "$out/pictures")" = 6 ] &&
		[ "$(grep -c '^ *[1-9][0-9]*  /hot$' "$out/pictures")" = 2 ]
}
(until_true two_pictures) || fail "$(cat "$out/pictures")"
awk 'length > 80 { print; exit 1 }' "$out/pictures"
two_pictures_as_json() {
	synod top -n 2 --json | python3 -c '
import json, sys
pictures = [json.loads(line) for line in sys.stdin]
assert len(pictures) == 2
for picture in pictures:
    assert [member["name"] for member in picture["members"]] == ["a", "b", "c"], picture
    assert all(member["writes_per_second"] > 0 for member in picture["members"]), picture
    assert picture["paths"][0]["path"] == "/hot" and picture["paths"][0]["writes_per_second"] > 0, picture
' 2>"$out/wrong"
}
(until_true two_pictures_as_json) || fail "$(cat "$out/wrong")"

cat >"$out/session" <<END
stty rows 24 cols 80
stty -g >$out/before
synod top
echo "code \$?"
stty -g >$out/after
END

# ends_by KEY: in a terminal, which afterwards is as it was.
ends_by() {
	local terminal
	rm -f "$out/keys" "$out/screen"
	mkfifo "$out/keys"
	TERM=xterm PATH=$SYNOD_BIN:$PATH env --default-signal=INT script -qfc "exec bash '$out/session'" /dev/null \
		<"$out/keys" >"$out/screen" 2>&1 &
	terminal=$!
	exec 5>"$out/keys"
	until_true has "$out/screen" '  /hot'
	printf '%b' "$1" >&5
	until_true has "$out/screen" 'code 0'
	exec 5>&-
	wait "$terminal"
	cmp "$out/before" "$out/after"
	# The screen, the cursor and the wrapping of lines that were there before.
	tail -n 1 "$out/screen" | grep -qF $'\033[?7h\033[?25h\033[?1049lcode 0'
}

have_tool script bsdutils || exit 0
ends_by q
ends_by '\x03'
