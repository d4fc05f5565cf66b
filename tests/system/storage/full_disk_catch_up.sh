#!/usr/bin/env bash
# A member on a small volume catches up with more writes than the volume holds, and then has room again.
# Its journal, WAL and history fill the volume before it notices, and it must free them by itself.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --mount
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() {
	du -ak "$volume"
	tail -n 10 "$ENSEMBLE_DIR/c.log"
}

# The member has applied the write of VALUE, and has the space that writes need.
has_recovered() {
	[ "$(synod -e "${MEMBER_CLIENTS[c]}" get --consistency local /last)" = "$1" ] &&
		(($(df --output=avail -k "$volume" | tail -n 1) > 36 * 1024))
}

volume=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
mount -t tmpfs -o size=96m none "$volume"
MEMBER_EXTRA[c]="--data $volume/data"
ensemble_start a b c
trap 'ensemble_cleanup; umount "$volume"; rmdir "$volume"' EXIT
out=$ENSEMBLE_DIR
export SYNOD_ENDPOINTS=${MEMBER_CLIENTS[a]},${MEMBER_CLIENTS[b]}

# write_much ROUND COUNT
write_much() {
	for _ in $(seq "$2"); do
		until_true synod put /overwritten --file "$out/value"
	done
	until_true synod put /last "$1"
}

head -c 1000000 /dev/urandom >"$out/value"

# The journal takes all the space that it may, before the database has any of these writes.
python3 -B tests/support/hold_thread.py "${MEMBER_PID[c]}" executor >"$out/held" &
holder=$!
until_true test -s "$out/held"
write_much 0 90
until_true grep -q 'cannot extend the journal' "$out/c.log"
kill "$holder"
until_true has_recovered 0

for round in 1 2; do
	member_stop c
	write_much "$round" 70
	member_start c
	until_true has_recovered "$round"
done
echo "a member frees a volume that it has filled while catching up"
