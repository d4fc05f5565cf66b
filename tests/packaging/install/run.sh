#!/usr/bin/env bash
# Install into a temporary place, build an example with nothing but what was
# installed, run it against the installed member, and uninstall again.
set -eu
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
place=$(mktemp -d)
: "${MAKE_PROGRAM:=make}" "${CC:=cc}"
unset MAKEFLAGS MAKELEVEL MFLAGS
pid=

cleanup() {
	[ -z "$pid" ] || kill -KILL "$pid" 2>/dev/null || true
	rm -rf "$place"
}
trap cleanup EXIT

quietly() {
	"$@" >"$place/log" 2>&1 || { cat "$place/log"; exit 1; }
}

# The .pc file names the final directories: DESTDIR is only a stop on the way there.
options=(PREFIX=/opt/synod SYSCONFDIR=/opt/synod/etc DESTDIR="$place/root" "BUILD=${BUILD:-build}")
root=$place/root/opt/synod
quietly "$MAKE_PROGRAM" "${options[@]}" install

modules=$(dirname "$(find "$root" -path '*-packages/synod')")
echo "settings of mine" >"$root/etc/synod.conf"
touch "$modules/synod/obsolete.py"
quietly "$MAKE_PROGRAM" "${options[@]}" install
diff -r -x __pycache__ -x _native client/python/synod "$modules/synod"
diff -r -x __pycache__ -x node_modules -x README.md examples "$root/share/doc/synod/examples"
grep -qF '](../using/go.md)' "$root/share/doc/synod/examples/README.md" || fail "the installed examples do not lead to the manual"
grep -qF '](../examples/README.md)' "$root/share/doc/synod/using/libraries.md" || fail "the installed manual does not lead to the examples"
link=$(grep -om 1 '[./]*CHANGELOG\.md' "$root/share/doc/synod/operating/upgrades.md" | head -n 1)
[ -f "$root/share/doc/synod/operating/$link" ] || fail "the installed manual does not lead to the upgrade actions"
grep -q "settings of mine" "$root/etc/synod.conf" || { echo "install overwrote a configuration"; exit 1; }
cmp etc/synod.conf "$root/etc/synod.conf.new"

export PKG_CONFIG_PATH=$root/lib/pkgconfig PKG_CONFIG_SYSROOT_DIR=$place/root LD_LIBRARY_PATH=$root/lib
[ "$(pkg-config --modversion synod)" = "$("$root/bin/synod" version | awk '{ print $NF }')" ]
# shellcheck disable=SC2046 # words are meant
$CC examples/c/quickstart.c $(pkg-config --cflags --libs synod) -o "$place/shared"
# shellcheck disable=SC2046
$CC examples/c/quickstart.c $(pkg-config --cflags synod) "$root/lib/libsynod.a" \
	$(pkg-config --libs-only-l --static synod | sed 's/-lsynod//') -pthread -o "$place/static"
# shellcheck disable=SC2046
$CC examples/c/caller.c $(pkg-config --cflags --libs synod) -o "$place/caller"
ldd "$place/shared" | grep -q "$root/lib/libsynod.so" || { echo "not linked with the installed library"; exit 1; }

! have_tool cmake || bash tests/packaging/install/cmake.sh "$root"

if have_tool man man-db; then
	for page in synod_put synod_watch_options synod_resolver_pick; do
		MANPATH=$root/share/man man 3 "$page" 2>&1 | grep -q "$page" || { echo "there is no manual page $page"; exit 1; }
	done
fi

# Python writes bytecode here, which uninstall must remove.
PYTHONPATH=$modules SYNOD_LIBRARY=libsynod.so.1 env -u PYTHONDONTWRITEBYTECODE python3 -c 'import synod.aio, synod.testing'

"$root/sbin/synod-agent" --version >/dev/null
"$root/sbin/synodd" -n -f etc/synod.conf >"$place/log" 2>&1 || { cat "$place/log"; exit 1; }
: >"$place/synodd.log" # the shell may open it later than it is read
"$root/sbin/synodd" --data "$place/data" --clients 127.0.0.1:0 --listen 127.0.0.1:0 2>"$place/synodd.log" &
pid=$!
address=
for _ in {1..600}; do
	address=$(sed -n 's/.* started: .*clients=\([^ ]*\) .*/\1/p' "$place/synodd.log")
	[ -z "$address" ] || break
	kill -0 "$pid" || { cat "$place/synodd.log"; exit 1; }
	sleep 0.1
done
"$place/shared" "$address"
"$place/static" "$address" | grep -q 'visits = 2'
"$root/bin/synod" -e "$address" get /quickstart/greeting | grep -q hello
kill -TERM "$pid"
wait "$pid" || { echo "synodd ended with status $?"; exit 1; }
pid=

# The unit's own command, as systemd runs it: another user, its own directories, and nothing else that
# could be written.
as_the_unit() {
	local command user=61184
	command=$(sed -n 's/^ExecStart=//p' "$root/lib/systemd/system/synodd.service")
	mount -t tmpfs -o mode=755 tmpfs /var/lib
	mount -t tmpfs -o mode=755 tmpfs /var/log
	install -d -m 700 -o "$user" -g "$user" /var/lib/synod /var/log/synod
	mount --bind / / && mount -o remount,bind,ro /
	ip link set lo up
	mount --bind "$place/root/opt" /opt
	# shellcheck disable=SC2086 # words are meant
	setpriv --reuid "$user" --regid "$user" --clear-groups --no-new-privs --bounding-set=-all \
		$command --log-file /var/log/synod/synodd.log &
	pid=$!
	for _ in {1..300}; do
		grep -q ' leading: ' /var/log/synod/synodd.log 2>/dev/null && break
		kill -0 "$pid" || { cat /var/log/synod/synodd.log; exit 1; }
		sleep 0.1
	done
	/opt/synod/bin/synod put /unit works -q
	kill -TERM "$pid"
	wait "$pid"
}
if [ "$(id -u)" = 0 ] && unshare -mn true 2>/dev/null; then
	chmod 755 "$place"
	mkdir -p /opt
	rm "$root/etc/synod.conf"
	cp etc/synod.conf "$root/etc/synod.conf"
	export -f as_the_unit
	place=$place root=$root unshare -mn bash -euc as_the_unit >"$place/log" 2>&1 || {
		cat "$place/log"
		echo "the installed unit cannot start"
		exit 1
	}
	if have_tool systemd-analyze systemd; then
		sed 's|/opt/synod/sbin/synodd|/bin/true|' "$root/lib/systemd/system/synodd.service" >"$place/synodd.service"
		found=$(systemd-analyze verify --man=no "$place/synodd.service" 2>&1 | grep synodd.service || true)
		[ -z "$found" ] || { echo "$found"; exit 1; }
	fi
else
	skip_part "starting the systemd unit needs root and namespaces"
fi

quietly "$MAKE_PROGRAM" "${options[@]}" uninstall
left=$(find "$place/root" -type f -o -type l)
[ "$left" = "$root/etc/synod.conf" ] || { echo "uninstall left: $left"; exit 1; }

# Into a home directory: nothing of it elsewhere, and programs find the library by themselves.
quietly env HOME="$place/home" "$MAKE_PROGRAM" "BUILD=${BUILD:-build}" PREFIX='~/synod' install
[ -e "$place/home/synod/etc/synod.conf" ] || { echo "the configuration went elsewhere"; exit 1; }
unset PKG_CONFIG_SYSROOT_DIR LD_LIBRARY_PATH
export PKG_CONFIG_PATH=$place/home/synod/lib/pkgconfig
# shellcheck disable=SC2046
$CC examples/c/quickstart.c $(pkg-config --cflags --libs synod) -o "$place/shared"
ldd "$place/shared" | grep -q "$place/home/synod/lib/libsynod.so" || { echo "the library is not found"; exit 1; }
PYTHONPATH=$(dirname "$(find "$place/home" -path '*-packages/synod')") python3 -B -c 'import synod.testing
with synod.testing.Ensemble() as ensemble:
    ensemble.client().put("/a")' || { echo "Python does not find the library or the server"; exit 1; }

[ "${INSTALL_TESTS:-}" = sources ] || bash tests/packaging/install/packages.sh
if [ "${INSTALL_TESTS:-}" != packages ]; then
	bash tests/packaging/install/from_git.sh
	bash tests/packaging/pip/run.sh
fi
echo "installcheck: passed"
