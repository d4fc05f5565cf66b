#!/usr/bin/env bash
# What the systemd units rely on, without systemd: synodd-setup, --prepare, the refusal to create an empty ensemble,
# the member's credentials file and `synod backup --keep`.
# test: subject=packaging
set -eu -o pipefail
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
ensemble_prepare
failure_context() { cat "$ENSEMBLE_DIR/output"; }
PATH=$SYNOD_BIN:$PATH
sed -e "s,@SBINDIR@,$SYNOD_BIN,; s,@SYSCONFDIR@,$ENSEMBLE_DIR/etc,; s/^user=.*/user=$(id -un) group=$(id -g)/" \
	-e "s,^data=.*,data=$ENSEMBLE_DIR/data,; s,^logs=.*,logs=$ENSEMBLE_DIR/logs," \
	etc/systemd/synodd-setup.sh >"$ENSEMBLE_DIR/setup"
cd "$ENSEMBLE_DIR"
mkdir etc backups

# refused STATUS REGEX COMMAND...
refused() {
	local status=0
	timeout 60 "${@:3}" >output 2>&1 || status=$?
	[ "$status" = "$1" ] && grep -qE -- "$2" output && return
	echo "expected status $1 and '$2', but got $status from: ${*:3}"
	cat output
	exit 1
}

SERVICE=(env SYNODD_START_MARKER=started SYNODD_CREDENTIALS_FILE=credentials synodd -f etc/synod.conf --data "$PWD/data"
	--listen 127.0.0.1:0 --clients 0.0.0.0:0 --http off)
export SYNOD_CREDENTIALS=$PWD/credentials

start_service() {
	rm -f credentials
	"${SERVICE[@]}" 2>>member-a.log &
	MEMBER_PID[a]=$!
	until [ -e credentials ]; do
		member_runs a || { cat member-a.log; exit 1; }
		sleep 0.05
	done
	synod -q put /started yes
}

prepare() {
	synodd -f etc/synod.conf --listen 127.0.0.1:0 --clients 127.0.0.1:0 --prepare "$@" 2>output
}

echo "synodd-setup installs the same configuration from both layouts of synod init"
synod init other --member a=127.0.0.1:7400 >output
synod init ensemble --systemd --member a=127.0.0.1:7400 >output
grep -q "ensemble/a -cf - . | ssh root@127.0.0.1 synodd-setup --start -$" output
sh setup other/a >output
diff <(sed "s,/var/lib/synod,$PWD/data," ensemble/a/synod.conf) etc/synod.conf
[ "$(stat -c %a etc/synod etc/synod/a.key data | xargs)" = '750 640 700' ]

echo "it changes nothing if the files are wrong, or of another member or ensemble"
synod cert issue --dir other --member b=127.0.0.1:7500 >output
cp -a etc before
cp -a other/a damaged
echo damaged >damaged/a.crt
refused 1 "sets name to 'a', not 'b'" sh setup other/b
refused 1 "members' CA differ" sh setup ensemble/a
refused 1 'not valid' sh setup --force damaged
refused 1 'no synod.conf' sh setup other/admin
refused 1 'not a tar archive' sh setup - <other/a/a.crt
refused 2 usage sh setup other/a other/b

echo "nor if the member has run with another data directory, which the service would ignore"
cp -a other/a used
synodd -f used/synod.conf --listen 127.0.0.1:0 --clients 127.0.0.1:0 --prepare 2>output
refused 1 'has data in used/data,' sh setup --force used
tar -C used -cf - . | refused 1 'has data in data,' sh setup -
sed -i "s,^data = .*,data = $PWD/used/data," etc/synod.conf
refused 1 "has data in $PWD/used/data," sh setup --force ensemble/a
cp before/synod.conf etc/
diff -r before etc
tar -C ensemble/a -cf - . | sh setup --force - >output
cmp before/synod.conf etc/synod.conf.old
cmp ensemble/a/a.key etc/synod/a.key
[ "$EUID" = 0 ] || chmod 600 etc/synod/a.key # only a key that root owns may be readable by its group

echo "the service does not create an ensemble in another directory than the configuration names"
refused 2 'but the configuration file names' "${SERVICE[@]}" --data elsewhere
[ ! -e elsewhere ]
refused 2 'cannot be used with --recover' synodd --prepare --recover
start_service

echo "backup --keep deletes only the oldest of its own files, whatever their time"
foreign=(notes.txt synod.db synod-2020-01-01.db synod-20200101T000000Z-r1.db.gz synod-20200101T000000Z-r1x.db)
(cd backups && touch "${foreign[@]}" synod-29990101T000000Z-r1.db)
taken=()
for value in 1 2 3; do
	synod -q put /value "$value"
	taken+=("$(synod backup --keep 2 backups --json | jq -r .file)")
done
diff <(ls backups) <(printf '%s\n' "${foreign[@]}" "${taken[1]#*/}" "${taken[2]#*/}" | sort)

echo "it keeps the backup of a later run, which may be about to delete this run's"
mkdir overlap
later=overlap/synod-29990101T000000Z-r${taken[2]##*-r}
cp "${taken[2]}" "$later"
own=$(synod backup --keep 1 overlap --json | jq -r .file)
ls "$later" "$own" >output
refused 2 'at least 1' synod backup --keep 0 backups
refused 2 'cannot be used with' synod backup --keep 1 --verify backups
refused 1 'existing directory' synod backup --keep 1 missing

echo "a failed backup adds and deletes nothing"
ls backups >listed
refused 1 'LOCKED' flock backups/synod.db.part synod backup --keep 1 backups
refused 1 'File too large' bash -c 'trap "" XFSZ; ulimit -f 8; exec synod backup --keep 1 backups'
if unshare --mount true 2>/dev/null; then
	# The copy for the trial restore outgrows SQLite's cache, and has no room.
	for value in {1..6}; do head -c 1000000 /dev/urandom | synod -q put "/large$value" -f /dev/stdin; done
	mkdir small
	refused 1 'trial restore' env -u SQLITE_TMPDIR TMPDIR="$PWD/small" unshare --mount \
		sh -c 'mount -t tmpfs -o size=64k tmpfs small && exec synod backup --keep 1 backups'
else
	skip_part "a failing trial restore needs a mount namespace"
fi
diff listed <(ls backups)

echo "the service refuses an emptied directory, also after a failed restore or join on a new machine"
member_stop a
rm -r data
refused 2 'has run one before' "${SERVICE[@]}"
rm started
! prepare --restore backups/notes.txt || exit 1
refused 2 'did not finish' "${SERVICE[@]}"
rm -r data
refused 1 'needs the --token' synodd --data data --name d --prepare --join 127.0.0.1:1
refused 2 'did not finish' "${SERVICE[@]}"
prepare --restore "${taken[1]}" --audit logs/audit.log
start_service
[ "$(synod get /value)" = 2 ]
member_stop a

echo "--prepare starts over, and the backups of that empty ensemble do not displace the others"
rm -r data
synodd --data data --name a --listen 127.0.0.1:0 --clients 127.0.0.1:0 --prepare 2>output
printf 'name = a\nowner = admin\ntls = off\n' >etc/synod.conf
touch backups/synod-20200101T000000Z-r1000000.db
start_service
refused 1 'may have lost its data' synod backup --keep 1 backups
ls "${taken[@]:1}" backups/synod-20200101T000000Z-r1000000.db >output

echo "without TLS, the credentials file gives access through the access key"
grep -q '^access_key = /' credentials
refused 1 'DENIED|LOGIN' env -u SYNOD_CREDENTIALS synod -e "$(sed -n 's/^endpoints = //p' credentials)" backup denied.db
member_stop a
