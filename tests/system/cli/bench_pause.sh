#!/usr/bin/env bash
# `synod bench pause` measures beside every load, leaves nothing behind, and touches nothing of others.
# test: suite=nightly
set -u
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
FEW=(--seconds 0.2 --nodes 300 --connections 20 --size 10000)

# counted LOAD: both probes had calls beside it.
counted() {
	grep -qE "\"load\":\"$1\",\"writes\":\{\"calls\":[1-9].*\"histogram\":\[\{" "$out/all" || fail "no writes beside $1"
}

synod tree / >"$out/before"
synod bench pause "${FEW[@]}" --json --prefix /some/place >"$out/all" || fail "it failed: $(cat "$out/all")"
for load in idle wide hot delete large storm sessions; do
	counted "$load"
done
synod tree / | diff "$out/before" - || fail "something is left"

synod bench pause "${FEW[@]}" --load hot --load idle >"$out/two"
[ "$(awk 'NR > 1 { print $1 }' "$out/two" | xargs)" = 'hot read idle read' ] || fail "$(cat "$out/two")"

# What is there stays there; what another run has left, killed, does not.
synod put -pq /bench/pause/mine 1
refuses 4 '/bench/pause: this node was not created by' bench pause "${FEW[@]}"
synod get /bench/pause/mine >/dev/null || fail "it is gone"
refuses 2 "'all' is not one of" bench pause --load all
spawn killed bench pause --seconds 60 --load idle --prefix /killed
until_true synod get /killed/pause/probe/read
kill -KILL "$pid"
wait "$pid"
synod bench pause "${FEW[@]}" --load idle --prefix /killed >/dev/null || fail "it does not take its own place"

# An interrupt ends it in order.
spawn interrupted bench pause --seconds 60 --load wide --nodes 100 --prefix /interrupted
until_true synod get /interrupted/pause/wide/000001
kill -INT "$pid"
ends 0 "$pid"
exits 3 synod -q stat /interrupted 2>/dev/null
