#!/usr/bin/env bash
# The hosts of tests/packaging/systemd/run.sh leave nothing behind, and a machine that cannot boot them skips that test.
# test: subject=packaging
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool /lib/systemd/systemd systemd
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
failure_context() { cat "$place/log"; }
mkdir "$place/bin" "$place/tmp"
export TMPDIR=$place/tmp

cat >"$place/script" <<'END'
set -eu
. tests/support/skip.sh
. tests/packaging/systemd/hosts.sh
hosts_are_isolated || hosts_isolate bash "$0"
echo "$HOSTS_CGROUP" >"$0.cgroup"
hosts_init
host_create 10.0.0.1
touch "$0.booted"
sleep 300
END

# A control group can be removed only when all of its processes have ended.
nothing_is_left() {
	[ ! -e "$(cat "$place/script.cgroup")" ] && [ -z "$(ls "$TMPDIR")" ]
}

echo "a signal ends the hosts"
bash "$place/script" >"$place/log" 2>&1 &
script=$!
while [ ! -e "$place/script.booted" ] && kill -0 "$script" 2>/dev/null; do sleep 0.1; done
if [ ! -e "$place/script.booted" ]; then
	cat "$place/log"
	wait "$script" || exit # with 77 if this machine cannot boot them
fi
kill -TERM "$script"
wait "$script" || true
nothing_is_left

echo "a machine without bridges skips"
printf '#!/bin/sh\nexit 2\n' >"$place/bin/ip"
chmod +x "$place/bin/ip"
status=0
PATH=$place/bin:$PATH bash "$place/script" >"$place/log" 2>&1 || status=$?
[ "$status" = 77 ]
nothing_is_left
