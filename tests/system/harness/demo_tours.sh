#!/usr/bin/env bash
# Every tour of examples/README.md finds the ensemble of `make demo KEEP=1`, and two copies of Spring's share their work.
# test: suite=nightly needs=go-modules,java,spring-tour,typescript-tour
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/tours.sh
. tests/support/tours.sh
! is_sanitized || skip "demo.sh and tours.sh run the same programs under sanitizers"

# A build directory of its own, so that no other demo is found.
place=$(realpath "$(mktemp -d)")
build=$place/release
mkdir "$build"
ln -s "$(realpath "$SYNOD_BIN")"/{synod,synodd,libsynod.so,examples} "$build"
ln -s "$JAVA_BUILD" "$TYPESCRIPT_BUILD" "$place"
trap 'kill -KILL $(jobs -p) $(cat "$build"/demo/*/pids) 2>/dev/null || true; rm -rf "$place"' EXIT
failure_context() { tail -n 30 "$place"/*.out; }
user=(env -u SYNOD_ENDPOINTS -u SYNOD_CREDENTIALS "SYNOD_BIN=$build")

demo_synod() { (cd "$build/demo/1" && sh -c '. ./env && synod "$@"' - "$@"); }
finds_no_demo() { "${user[@]}" examples/run.sh c 2>&1 | grep -q 'make demo KEEP=1'; }

finds_no_demo
"${user[@]}" KEEP=1 bash examples/demo/run.sh >"$place/demo.out"
check_tours demo_synod "${user[@]}"

"${user[@]}" examples/run.sh spring >"$place/first.out" 2>&1 &
first=$!
until_true has "$place/first.out" '^elected with token'
until_true has "$place/first.out" '^writing the report on web[123]'
"${user[@]}" examples/run.sh spring >"$place/second.out" 2>&1 &
until_true has "$place/second.out" '^registered http'
url=$(sed -n 's/^registered //p' "$place/second.out")
demo_synod resolve shop | grep -F "${url#http://}"
curl -q --noproxy '*' -fsS "$url/items" | grep '^web[123]$'
greets() { [ "$(curl -q --noproxy '*' -fsS "$url/greeting")" = "$1" ]; }
greets Hello
demo_synod put -p /config/shop/greeting/text Welcome
until_true greets Welcome
! has "$place/second.out" '^elected' || fail "both copies lead"
kill "$first"
ends 143 "$first"
until_true has "$place/second.out" '^elected with token'
until_true has "$place/second.out" '^writing the report'

# The files of a demo that has ended do not count.
xargs kill <"$build/demo/1/pids"
until_true flock --nonblock "$build/demo/1.lock" true
finds_no_demo
rm "$build/demo/1/pids"
