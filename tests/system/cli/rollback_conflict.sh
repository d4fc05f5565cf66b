#!/usr/bin/env bash
# A rollback stops at a change between its read and its transaction, also between two of its batches.
set -eu
ENSEMBLE_SECURE=no # sync_conflict.py reads the requests
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# races CODE TEXT COMMAND OPTION...: COMMAND runs before the request that contains TEXT.
races() {
	RACE_IN=rollback RACE_AT=$2 PATH=$SYNOD_BIN:$PATH PYTHONPATH=tests/support exits "$1" python3 -B \
		tests/system/cli/sync_conflict.py "$SYNOD_BIN/synod" "$ENDPOINTS" "$3" /config/app --to "$good" "${@:4}" >"$said" 2>&1
}

ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
said=$ENSEMBLE_DIR/said
synod -q put -p /config/app/other same
good=$(synod --json put /config/app/value good-value | jq .revision)
synod -q put /config/app/value bad
synod -q put /config/app/added x

for change in 'put /config/app/other edited' 'put /config/app/new x' 'put /config/app/added/child x --ttl 1h'; do
	races 4 good-value "synod -q $change"
	has "$said" 'another client has changed the subtree; nothing was changed'
	[ "$(synod get /config/app/value)" = bad ]
done
races 0 good-value 'synod -q put /config/neighbour x'
[ "$(synod get /config/app/value)" = good-value ]

synod -q delete -r /config/app/added
for name in 1 2 3; do
	good=$({ echo "mark-$name" && head -c 800000 /dev/zero; } | synod --json put "/config/app/large-$name" | jq .revision)
done
synod dump /config/app >"$ENSEMBLE_DIR/good"
synod -q delete -r /config/app
races 4 mark-2 'synod -q put /config/app/late x' --in-batches
has "$said" "changes were made: finish with --to $good"
exits 3 synod stat /config/app/large-3
synod -q rollback /config/app --to "$good" --in-batches
synod dump /config/app | cmp - "$ENSEMBLE_DIR/good"
