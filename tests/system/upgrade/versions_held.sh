#!/usr/bin/env bash
# While level 8 is held, the commands for stored versions say why they fail.  After it, doctor suggests keeping /config.
# test: subject=cli
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

suggests_keeping() { [[ $(synod doctor) == *'synod versions keep /config'* ]]; }

released_build 0.10.0 || skip "the history does not contain 0.10.0"
current=$SYNOD_BIN SYNOD_BIN=${RELEASED_BIN[0.10.0]}
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
synod -q upgrade hold
synod -q put -p /config/old/a one
synod -q put /config/a one
synod log /config/a >"$out/log"
"$current/synod" log /config/a | cmp - "$out/log"
synod -q put -p /config/older/a one
"$current/synod" -q delete -r /config/older
SYNOD_BIN=$current refuses 1 'need feature level 9' rollback /config --to 1
member_kill a
SYNOD_BIN=$current
member_start a
until_true synod stat /config

for command in versions 'versions keep /config' 'versions keep /config --bytes 1M' 'versions forget /config' 'get /config/a --at 1' \
	'dump /config --at 1m' 'diff /config --from 1' 'rollback /config --to 1' 'access grant ann read,history /config'; do
	read -ra words <<<"$command"
	refuses 1 'need.* feature level 9' "${words[@]}"
	has "$out/refused" 'synod upgrade finalize'
done
synod log /config/a | cmp - "$out/log"
synod -q access grant ann all /config
synod -q delete -r /config/old
exits 1 suggests_keeping

synod -q upgrade finalize
until_true suggests_keeping
synod -q versions keep /config
exits 1 suggests_keeping
revision=$(synod --json put /config/a two | jq .revision)
synod -q rollback /config --to $((revision - 1))
[ "$(synod get /config/a)" = one ]
synod --json log /config/a | jq -se 'map(.user) == [null, "admin", "admin"]'
