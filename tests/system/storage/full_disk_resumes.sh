#!/usr/bin/env bash
# Members on small volumes take writes again, followers included, after nodes were deleted or another file was removed.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --mount
ENSEMBLE_SECURE=yes
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() {
	df -k "$volumes"/*
	du -ak "$volumes"
	tail -n 10 "$ENSEMBLE_DIR"/?.log
}

# is_low NAME: the member's last message about its disk says that it is nearly full.
is_low() {
	grep -e 'disk nearly full' -e 'disk space is available' "$ENSEMBLE_DIR/$1.log" | tail -n 1 | grep -q 'nearly full'
}

has_room() {
	! is_low "$1"
}

is_refused() {
	! synod --timeout 5 put /probe x 2>"$out/refused" && has "$out/refused" NO_SPACE
}

# put_junk NUMBER: retries for a while, because the first refusals end when the members trim their journals and history.
put_junk() {
	for _ in {1..6}; do
		synod -q put -p "/junk/$1" --file "$out/value" 2>"$out/refused" && return
		sleep 0.5
	done
	return 1
}

writes_resume() {
	local name
	for name in a b; do
		until_true has_room "$name"
	done
	until_true synod --timeout 5 put /probe x
}

volumes=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
for name in a b; do
	mkdir "$volumes/$name"
	mount -t tmpfs -o size=96m none "$volumes/$name"
	MEMBER_EXTRA[$name]="--data $volumes/$name/data"
done
ensemble_start a b
trap 'ensemble_cleanup; umount "$volumes"/*; rm -r "$volumes"' EXIT
out=$ENSEMBLE_DIR
export SYNOD_ENDPOINTS=$ENDPOINTS

# The deleted values are also in the history and the journal, which hold less than their defaults here.
head -c 500000 /dev/urandom >"$out/value"
for i in {1..400}; do
	put_junk "$i" || break
done
has "$out/refused" NO_SPACE || fail "the volumes did not fill up: $(cat "$out/refused")"
synod -q delete -r /junk
writes_resume

# Overwriting one node adds no data, but an untrimmed journal would keep the volumes full.
for _ in {1..60}; do
	until_true synod --timeout 5 put /overwritten --file "$out/value"
done
writes_resume

# Another program takes all that is free, so the members give up their ballast.
for name in a b; do
	cat /dev/zero >"$volumes/$name/filler" 2>/dev/null || true
done
until_true is_refused
for name in a b; do
	until_true is_low "$name"
done
synod -q delete /probe
rm "$volumes"/*/filler
writes_resume
echo "writes resume when space is freed"
