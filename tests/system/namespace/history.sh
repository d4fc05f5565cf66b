#!/usr/bin/env bash
# `synod log` prints every change once, wherever the pages end in which a member tells them.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# tells COUNT PATH: the history below it has so many changes, each revision in one piece.
tells() {
	synod log -r "$2" >"$out/log" || fail "synod log -r $2 failed"
	[ "$(wc -l <"$out/log")" = "$1" ] || fail "$2: $(wc -l <"$out/log") of $1 changes"
	awk '{ print $1 }' "$out/log" | sort -nc || fail "$2: not in order"
	[ "$(synod log -r "$2" -n 1000 | wc -l)" = $(($1 < 1000 ? $1 : 1000)) ] || fail "$2: -n 1000"
}

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"

# Transactions of 7 changes: the 1,000th lies within one.
synod create /many -q
for i in {1..7}; do echo "put /many/$i x"; done >"$out/seven"
for _ in {1..150}; do setup_synod txn "$out/seven" >/dev/null; done
tells 1051 /many

# Two values do not fit in one page.
synod create /large -q
head -c 600000 /dev/zero >"$out/value"
for i in 1 2 3; do synod put "/large/$i" -f "$out/value" -q; done
tells 4 /large

# More changes in one revision than in a page.
synod create /group -q
for i in {1..9}; do
	for j in {1..120}; do echo "put /group/$i-$j x"; done | synod txn >/dev/null
done
synod delete -r /group -q
tells 2162 /group
synod log /never 2>&1 | cmp - /dev/null

# A trimmed history says where it begins, and fails if it has nothing to show.
member_stop a
MEMBER_OPTIONS+=(--history-changes 100)
member_start a
is_trimmed() {
	seq -f 'put /many/%g y' 100 | setup_synod -q txn
	! synod log /large/1
}
until_true is_trimmed
refuses 1 'the history begins at revision [0-9]*, after any changes of this path (COMPACTED)' log /large/1
refuses 1 'the history begins at revision [0-9]* (COMPACTED)' log /large/1 --from 2
revision=$(synod put --json /large/1 again | sed 's/.*"revision":\([0-9]*\).*/\1/')
synod log /large/1 >"$out/log" 2>"$out/said"
has "$out/log" again
has "$out/said" 'the history begins at revision'
synod log /large/2 --from "$revision" 2>&1 | cmp - /dev/null
echo "a history of every length was told"
