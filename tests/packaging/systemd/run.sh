#!/usr/bin/env bash
# The Debian packages in PACKAGES under a real systemd, on six hosts (hosts.sh).  The commands that set up, back up
# and restore the ensemble are the code blocks of the installed manual.
#
#     tests/packaging/systemd/run.sh PACKAGES
#
# It needs root.  `make package` puts the packages into build/package, and `make installcheck` runs both steps.
set -eu -o pipefail
[ $# = 1 ] || { echo "usage: $0 DIRECTORY-OF-PACKAGES" >&2; exit 2; }
PACKAGES=$(realpath "$1")
SCRIPT=$(realpath "$0")
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/packaging/systemd/hosts.sh
. tests/packaging/systemd/hosts.sh
B=$PACKAGES # the releases are built beside it
# shellcheck source=tests/support/released.sh
. tests/support/released.sh

if ! hosts_are_isolated; then
	need_tool /lib/systemd/systemd systemd
	need_tool jq jq
	need_tool curl curl
	need_tool ping iputils-ping
	need_tool dig bind9-dnsutils
	released_build "$LATEST_RELEASE" || true # its step reports that
	hosts_isolate bash "$SCRIPT" "$PACKAGES"
fi

ADMIN=10.0.0.9 A=10.0.0.1 B=10.0.0.2 C=10.0.0.3
MEMBERS=("$A" "$B" "$C") NEWCOMERS=(10.0.0.4 10.0.0.5)
hosts_init
LOG=$HOSTS_DIR/log
exec 3>&1 >"$LOG" 2>&1 </dev/null

finish() {
	local status=$? host
	exec >&3 2>&3
	if [ "$status" != 0 ]; then
		for host in "${!HOST_INIT[@]}"; do on "$host" journalctl -n 12 --no-pager -o cat | sed "s/^/$host: /" || true; done
		tail -n 25 "$LOG"
		echo "systemd: FAILED"
	fi
}
trap finish EXIT

step() {
	echo "==== $*"
	echo "systemd: $SECONDS s: $*" >&3
}

fails() {
	! "$@" || fail "this should have failed: $*"
}

# prints REGEX COMMAND...
prints() {
	local output
	output=$("${@:2}") && echo "$output" && grep -qE -- "$1" <<<"$output"
}

eventually() {
	local deadline=$((SECONDS + 60))
	until "$@"; do
		[ "$SECONDS" -lt "$deadline" ] || fail "still false after 60 s: $*"
		sleep 0.2
	done
}

# property HOST UNIT NAME
property() {
	on "$1" systemctl show --value -p "$3" "$2"
}

# block PAGE HEADING [N]: prints the Nth shell block of a section of the manual.
block() {
	awk -v wanted="$2" -v number="${3:-1}" '
		/^ *```/ { inside = !inside; if (inside && heading == wanted && /sh$/) count++; next }
		inside && heading == wanted && count == number { sub(/^ +/, ""); print; found = 1 }
		!inside && /^#+ / { heading = $0; sub(/^#+ /, "", heading) }
		END { exit !found }' "$MANUAL"/*/"$1.md"
}

# follow HOST PAGE HEADING [N]: runs that block there.  Only the administrator's machine has credentials.
follow() {
	local commands variables=(DEBIAN_FRONTEND=noninteractive)
	[ "$1" != "$ADMIN" ] || variables+=(SYNOD_CREDENTIALS=/root/ensemble/admin/credentials)
	commands=$(block "${@:2}")
	COMMAND_COUNT=$((COMMAND_COUNT + $(wc -l <<<"$commands")))
	on "$1" env "${variables[@]}" bash -eu -o pipefail -c "$commands"
}

synod() {
	on "$ADMIN" synod --credentials ensemble/admin/credentials "$@"
}

# A line of the form `COMMAND | ssh root@HOST COMMAND`.
run_over_ssh() {
	local remote=${1#*| ssh root@}
	COMMAND_COUNT=$((COMMAND_COUNT + 1))
	on "$ADMIN" sh -c "${1%%|*}" | on "${remote%% *}" sh -c "${remote#* }"
}

backups() {
	on "$A" ls /var/lib/synod-backups
}

install_on() {
	host_create "$1"
	cp "$PACKAGES"/synod_*.deb "$PACKAGES"/synod-server_*.deb "$(host_root "$1")/root/"
	follow "$1" deployment Installing
	fails on "$1" systemctl is-active synodd
}

install_packages() {
	local host
	step "install the packages"
	MANUAL=$PWD/docs COMMAND_COUNT=0
	for host in "$ADMIN" "${MEMBERS[@]}"; do install_on "$host"; done
	MANUAL=$(host_root "$ADMIN")/usr/share/doc/synod
}

create_ensemble() {
	local lines
	step "a secured ensemble in ten commands; the first member starts without a quorum"
	follow "$ADMIN" deployment '1. Generate certificates and configuration files'
	mapfile -t lines < <(block deployment '2. Install the files on each member')
	run_over_ssh "${lines[0]}"
	prints '^running$' property "$A" synodd SubState
	prints '^Not serving: ' property "$A" synodd StatusText
	run_over_ssh "${lines[1]}"
	run_over_ssh "${lines[2]}"
	follow "$ADMIN" deployment '3. Check the ensemble'
	[ "$COMMAND_COUNT" -le 10 ] || fail "the manual needs $COMMAND_COUNT commands"
	eventually prints '^Serving as (leader|follower)$' property "$A" synodd StatusText
	synod put /setting before
	synod stat /synod/access/closed
	fails on "$ADMIN" synod -e "$A:7400" --timeout 1 get /setting
	fails on "$A" setpriv --reuid=nobody --regid=nogroup --clear-groups cat /etc/synod/a.key
	on "$A" sh -c 'synod status --wait 60 && synod backup local.db'
	fails on "$A" setpriv --reuid=nobody --regid=nogroup --clear-groups synod --timeout 0.5 get /setting
	prints '^synod$' on "$A" ps -o user= -p "$(property "$A" synodd MainPID)"
	on "$A" cmp /etc/synod.conf - <"$(host_root "$ADMIN")/root/ensemble/a/synod.conf"
}

has_passing_instance() {
	on "$ADMIN" curl -fsS -H "X-Consul-Token: $1" 'localhost:8500/v1/health/service/web?passing' | jq -e 'length == 1'
}

run_agent() {
	local root token
	step "the agent says why it is not ready, and runs a script from its directory as its own user"
	root=$(host_root "$ADMIN")
	cp "$PACKAGES"/synod-agent_*.deb "$root/root/"
	on "$ADMIN" sh -c 'dpkg -i synod-agent_*.deb && install -m 644 ensemble/admin/members.crt /etc/synod-agent.d'
	fails on "$ADMIN" systemctl start synod-agent
	on "$ADMIN" sh -c 'sed -i s/^#SYNOD/SYNOD/ /etc/default/synod-agent && systemctl enable --now synod-agent'
	eventually prints '^Not serving: .*tls_passwords' property "$ADMIN" synod-agent StatusText
	on "$A" sh -c 'echo "tls_passwords = on" >>/etc/synod.conf && systemctl restart synodd'
	eventually prints "^Serving as agent; .*the agent's token" property "$ADMIN" synod-agent StatusText # it has none yet
	synod user add web <<<passphrase
	synod access grant web all /services
	token=$(synod user token web)
	jq -n --arg token "$token" '{enable_local_script_checks: true, acl: {tokens: {agent: $token}}, service: {name: "web", $token,
		check: {args: ["sh", "-c", "id -un | grep -x synod-agent && ping -c1 10.0.0.1"], interval: "1s"}}}' |
		install -m 640 /dev/stdin "$root/etc/synod-agent.d/web.json"
	on "$ADMIN" systemctl reload synod-agent
	eventually has_passing_instance "$token"
	eventually prints '^Serving as agent$' property "$ADMIN" synod-agent StatusText

	step "a bad file fails a reload, is in the status, and does not let an upgrade stop the agent"
	echo 'service {' >"$root/etc/synod-agent.d/bad.hcl"
	fails on "$ADMIN" systemctl reload synod-agent
	eventually prints '^Serving as agent; .*bad.hcl:1' property "$ADMIN" synod-agent StatusText
	prints 'was not restarted' on "$ADMIN" sh -c '! dpkg -i synod-agent_*.deb 2>&1'
	prints '^active$' property "$ADMIN" synod-agent ActiveState
	rm "$root/etc/synod-agent.d/bad.hcl"

	step "an upgrade or a stop of the agent keeps its instance in service, and a shutdown does not"
	on "$ADMIN" sh -c 'dpkg -i synod-agent_*.deb'
	eventually prints '^Serving as agent$' property "$ADMIN" synod-agent StatusText
	on "$ADMIN" systemctl stop synod-agent
	synod --json service show web | fails grep -q 'shut down'
	on "$ADMIN" systemctl start synod-agent
	eventually has_passing_instance "$token"
	# This unit stops after the agent, and holds up the shutdown until the host crashes.
	on "$ADMIN" systemd-run -r -p Before=synod-agent.service -p 'ExecStop=/bin/sleep 600' -p TimeoutStopSec=600 true
	on "$ADMIN" systemctl --no-block start poweroff.target
	eventually prints 'shut down' synod --json service show web
	host_crash "$ADMIN"
	host_boot "$ADMIN"
	eventually has_passing_instance "$token"
	on "$ADMIN" curl -fsS -X PUT -H "X-Consul-Token: $token" localhost:8500/v1/agent/leave
	eventually prints '^inactive$' property "$ADMIN" synod-agent ActiveState
	on "$ADMIN" dpkg -P synod-agent
}

# is_voter NAME [FORMER_ID]
is_voter() {
	synod --json member list | jq -e --arg name "$1" --argjson former "${2:-0}" \
		'map(select(.name == $name)) | length == 1 and (.[0] | .state == "voter" and .reachable and .id > $former)'
}

rejoin() {
	step "a member whose disk is wiped returns by itself"
	follow "$C" rejoining 'After the loss of a disk'
	on "$C" synod status --wait 60
	eventually is_voter c 3
	prints '^before$' synod -e "$C:7400" get /setting

	step "without a quorum it waits, also after a reboot, and can be reloaded and stopped meanwhile"
	on "$A" systemctl stop synodd
	on "$B" bash -eu -c "$(block rejoining 'After the loss of a disk' | grep -v 'status --wait')" # that would need a quorum
	eventually prints '^Not serving: waiting for a quorum' property "$B" synodd StatusText
	on "$B" sh -c 'systemctl reload synodd && systemctl stop synodd'
	prints '^success$' property "$B" synodd Result
	host_crash "$B"
	host_boot "$B"
	eventually prints '^Not serving: waiting for a quorum' property "$B" synodd StatusText
	on "$A" systemctl start synodd
	eventually is_voter b 4
	prints '^0$' property "$B" synodd NRestarts
}

grow() {
	local host line name
	step "grow to five members without typing on the new machines"
	for host in "${NEWCOMERS[@]}"; do install_on "$host"; done
	while read -r -u 4 line; do
		if [[ $line == *'| ssh '* ]]; then
			run_over_ssh "$line"
		else
			on "$ADMIN" env SYNOD_CREDENTIALS=/root/ensemble/admin/credentials sh -c "$line"
		fi
	done 4< <(block rejoining 'Adding and removing members')
	for name in d e; do eventually is_voter "$name"; done
	for name in d e; do synod --timeout 60 member remove "$name"; done
	for host in "${NEWCOMERS[@]}"; do host_crash "$host"; done
}

served_certificate() {
	on "$ADMIN" sh -c "openssl s_client -connect $A:7480 </dev/null 2>/dev/null | openssl x509" || true
}

reload_and_port_53() {
	local process renewed
	step "port 53, and reloading certificates"
	on "$A" sh -c "echo 'dns = $A:53' >>/etc/synod.conf; systemctl restart synodd"
	prints 'status: ' on "$ADMIN" dig "@$A" synod SOA
	process=$(property "$A" synodd MainPID)
	synod cert renew --dir ensemble a
	run_over_ssh "tar -C ensemble/a -cf - . | ssh root@$A synodd-setup -"
	on "$A" systemctl reload synodd
	renewed=$(on "$ADMIN" openssl x509 -in ensemble/a/a.crt)
	eventually prints "^$(sed -n 2p <<<"$renewed" | tr + .)$" served_certificate
	on "$A" sh -c 'echo damaged >/etc/synod/a.crt'
	fails on "$A" systemctl reload synodd
	[ "$(served_certificate)" = "$renewed" ]
	run_over_ssh "tar -C ensemble/a -cf - . | ssh root@$A synodd-setup -"
	on "$A" systemctl reload synodd
	on "$A" grep '^dns = ' /etc/synod.conf
	prints "^$process$" property "$A" synodd MainPID
}

# journal HOST PRIORITY
journal() {
	on "$1" journalctl -t synodd -o cat -p "$2..$2"
}

changed_settings() {
	step "a reload names the settings that need a restart, and the journal has priorities"
	on "$B" sh -c 'echo "dns_ttl = 5" >>/etc/synod.conf; systemctl reload synodd'
	eventually prints 'need a restart: dns_ttl$' property "$B" synodd StatusText
	eventually prints '^[0-9].* need a restart: dns_ttl$' journal "$B" warning
	prints ' started: ' journal "$B" info
	on "$B" sh -c 'sed -i /^dns_ttl/d /etc/synod.conf; systemctl reload synodd'
	eventually prints '^Serving as [a-z]+$' property "$B" synodd StatusText
}

upgrade_packages() {
	local process
	step "upgrading only the command keeps the server, and an invalid configuration keeps it running"
	on "$B" systemctl enable --now synod-backup.timer
	process=$(property "$B" synodd MainPID)
	# Record both packages with the version and the dependency of the latest release.
	on "$B" sed -i -E "/^Package: synod(-server)?\$/,/^\$/{ s/^Version: .*/Version: $LATEST_RELEASE/
		s/synod \(>= [^)]*/synod (>= $LATEST_RELEASE/ }" /var/lib/dpkg/status
	on "$B" sh -c 'apt-get -y install ./synod_*.deb && echo "unknown = 1" >>/etc/synod.conf'
	fails follow "$B" upgrades 'Rolling upgrade' <<<y
	eventually prints '^synodd: .*unknown setting' journal "$B" err
	on "$B" sed -i 's/^unknown = 1/audit = false/' /etc/synod.conf
	fails on "$B" dpkg --configure synod-server
	prints "^$process$" property "$B" synodd MainPID
	on "$B" sh -c 'sed -i /^audit/d /etc/synod.conf && dpkg --configure synod-server && systemctl is-active synodd'
	fails prints "^$process$" property "$B" synodd MainPID

	step "removing and installing the server disables nothing"
	on "$B" sh -c 'dpkg -r synod-server && dpkg -i synod-server_*.deb'
	on "$B" sh -c 'systemctl is-enabled synodd && systemctl is-active synod-backup.timer'
	on "$B" systemctl disable --now synod-backup.timer
	follow "$B" upgrades 'Rolling upgrade' 2
}

has_other_backup_than() {
	[ "$(backups | grep -c '\.db$')" = 1 ] && [ "$(backups)" != "$1" ]
}

scheduled_backups() {
	local first kept
	step "the timer takes a backup and deletes the older one; a failure is visible and deletes nothing"
	follow "$A" backup 'Scheduled backups'
	first=$(backups)
	synod put /setting scheduled
	on "$A" sh -c 'cd /etc/systemd/system && mkdir synod-backup.service.d synod-backup.timer.d &&
		printf "[Unit]\nStartLimitIntervalSec=0\n[Service]\nEnvironment=BACKUP_KEEP=1\n" >synod-backup.service.d/override.conf &&
		printf "[Timer]\nOnCalendar=\nOnCalendar=*:*:*\nRandomizedDelaySec=0\nAccuracySec=1ms\n" >synod-backup.timer.d/override.conf &&
		systemctl daemon-reload && systemctl restart synod-backup.timer'
	eventually has_other_backup_than "$first"
	on "$A" systemctl disable --now synod-backup.timer
	eventually prints '^inactive$' property "$A" synod-backup ActiveState
	kept=$(backups)
	synod put /setting after
	on "$A" sh -c 'systemctl stop synodd; systemctl reset-failed'
	fails on "$A" systemctl start synod-backup
	prints synod-backup.service on "$A" systemctl --failed
	[ "$(backups)" = "$kept" ]
}

refuses_to_start() {
	fails on "$1" systemctl start synodd
	prints '^refusing to create an empty ensemble' property "$1" synodd StatusText
	prints '^failed$' property "$1" synodd ActiveState
	fails on "$1" test -e /var/lib/synod/promise.a
}

restore() {
	local host
	step "restore the scheduled backup, with a reboot and a damaged file on the way"
	for host in "${MEMBERS[@]}"; do
		follow "$host" backup 'Restoring a backup' 1
		install -m 600 "$(host_root "$A")"/var/lib/synod-backups/*.db "$(host_root "$host")/root/synod.db"
	done
	# A restore in the foreground switches to the directory's owner, and can still use port 53.
	on "$A" install -d -o synod /var/lib/trial
	on "$A" systemd-run -u trial -p Type=notify synodd --data /var/lib/trial --restore /root/synod.db --dns 127.0.0.1:53
	on "$A" systemctl stop trial
	host_crash "$B"
	host_boot "$B"
	eventually prints 'has existed before' property "$B" synodd StatusText
	fails on "$B" test -e /var/lib/synod/promise.a
	on "$B" sh -c 'systemctl stop synodd; sed -i "/^rejoin = on/d" /etc/synod.conf'
	refuses_to_start "$B"
	# As on a new machine.
	on "$C" sh -c 'sed -i "/^rejoin = on/d" /etc/synod.conf; rm /var/lib/synod-service/started; head -c 5000 synod.db >cut.db'
	fails on "$C" synodd -f /etc/synod.conf --prepare --restore cut.db
	refuses_to_start "$C"
	for host in "${MEMBERS[@]}"; do follow "$host" backup 'Restoring a backup' 2; done
	follow "$ADMIN" backup 'Restoring a backup' 3
	prints '^scheduled$' synod get /setting
	synod put /setting restored
	synod status --wait 60
	for host in "${MEMBERS[@]}"; do
		[ -z "$(on "$host" find /var/lib/synod/ ! -user synod)" ]
		prints '^0$' property "$host" synodd NRestarts
	done
}

watchdog_and_recovery() {
	local process number
	step "the watchdog spares a member without a quorum, and restarts one that hangs"
	on "$A" sh -c 'cd /etc/systemd/system && mkdir synodd.service.d &&
		printf "[Service]\nWatchdogSec=3\nRestartSec=0\nLimitCORE=0\n" >synodd.service.d/override.conf &&
		systemctl daemon-reload && systemctl restart synodd'
	synod status --wait 60
	process=$(property "$A" synodd MainPID)
	host_crash "$B"
	host_crash "$C"
	eventually prints '^Not serving: .*no contact with a leader' property "$A" synodd StatusText
	sleep 4 # longer than the watchdog waits
	prints "^$process$" property "$A" synodd MainPID
	on "$A" kill -STOP "$process"
	eventually prints '^1$' property "$A" synodd NRestarts
	eventually prints '^running$' property "$A" synodd SubState

	step "recover from the loss of the majority"
	for number in 1 2; do follow "$A" recovery 'Recovering from the loss of a majority' "$number"; done
	follow "$A" recovery 'Recovering from the loss of a majority' 3
	prints '^restored$' synod -e "$A:7400" get /setting
	on "$A" systemctl stop synodd
	prints '^success$' property "$A" synodd Result
}

# The next steps run the three members of a stored ensemble on the administrator's machine.  Only a is the package's.
HELD_SAMPLE=tests/data/ensembles/0.9.0-level-7-held.tar.xz
HELD_PEERS=a=127.0.0.1:7401,b=127.0.0.1:7431,c=127.0.0.1:7441

with_token() {
	on "$ADMIN" env "SYNOD_TOKEN=$(on "$ADMIN" cat held/token)" "$@"
}

# start_others PROGRAM
start_others() {
	local member
	for member in b:7430 c:7440; do
		on "$ADMIN" systemd-run -u "member-${member%:*}" -p Type=notify "$1" --name "${member%:*}" \
			--data "/root/held/${member%:*}" --peers "$HELD_PEERS" --clients "127.0.0.1:${member#*:}" --http off
	done
}

restart_with_release() {
	on "$ADMIN" sh -c 'install released/synodd /usr/sbin/synodd && systemctl restart synodd'
	with_token released/synod status --wait 60
}

start_held_ensemble() {
	on "$ADMIN" sh -c 'rm -rf held /var/lib/synod && mkdir held && tar -xJ -C held' <"$HELD_SAMPLE"
	on "$ADMIN" sh -c 'mv held/a /var/lib/synod && chown -R synod: /var/lib/synod'
	start_others /root/released/synodd
	restart_with_release
}

runs_release() {
	on "$ADMIN" cmp -s released/synodd "/proc/$(property "$ADMIN" synodd MainPID)/exe"
}

# package_keeps_release REASON REMEDY
package_keeps_release() {
	local output
	! output=$(on "$ADMIN" sh -c 'dpkg -i synod-server_*.deb 2>&1') || fail "the package was installed: $output"
	prints "$1" echo "$output"
	prints "$2" echo "$output"
	prints 'cannot restart until' echo "$output"
	runs_release
	with_token synod put /served yes
}

# package_restarts COMMAND
package_restarts() {
	on "$ADMIN" sh -c "$1"
	with_token synod status --wait 60
	fails runs_release
	prints '^yes$' with_token synod get /served
}

upgrade_from_release() {
	[ -x "${RELEASED_BIN[$LATEST_RELEASE]}/synodd" ] ||
		{ skip_part "$LATEST_RELEASE is not in this repository's history" >&3; return; }
	step "the package does not restart a member that is held below level 8, until the upgrade is finalized"
	install -D -t "$(host_root "$ADMIN")/root/released" "${RELEASED_BIN[$LATEST_RELEASE]}"/synod{,d}
	on "$ADMIN" sh -c "cp /etc/synod.conf default.conf && printf 'name = a\npeers = \"$HELD_PEERS\"\n' >>/etc/synod.conf"
	start_held_ensemble
	package_keeps_release 'is at feature level 7' 'synod upgrade finalize'
	eventually with_token released/synod upgrade finalize
	package_restarts 'dpkg --configure synod-server'

	step "a hold at level 8 does not prevent the restart"
	with_token synod upgrade hold
	restart_with_release
	package_restarts 'dpkg -i synod-server_*.deb'
	on "$ADMIN" systemctl stop synodd member-b member-c

	step "a stopped ensemble is upgraded from a lower level"
	start_held_ensemble
	package_keeps_release 'is at feature level 7' 'synod upgrade finalize'
	on "$ADMIN" sh -c 'systemctl stop synodd member-b member-c && dpkg --configure synod-server'
	prints '^inactive$' property "$ADMIN" synodd ActiveState
	start_others /usr/sbin/synodd
	package_restarts 'systemctl start synodd'
	on "$ADMIN" sh -c 'systemctl stop synodd member-b member-c && cp default.conf /etc/synod.conf'
}

# That unit had a dynamic user, whose data systemd keeps in /var/lib/private.
start_old_unit() {
	git show c0e265d:etc/systemd/synodd.service | sed 's,@SBINDIR@,/usr/sbin,; s,@SYSCONFDIR@,/etc,' |
		on "$ADMIN" tee /lib/systemd/system/synodd.service
	on "$ADMIN" sh -c 'rm -rf /var/lib/synod /var/lib/synod-service && systemctl daemon-reload && systemctl enable --now synodd'
	on "$ADMIN" sh -c 'synod status --wait 60 && synod put /old data && test -L /var/lib/synod'
}

upgrade_from_dynamic_user() {
	git cat-file -e c0e265d 2>/dev/null ||
		{ skip_part "the unit of 0.2.0 is not in this repository's history" >&3; return; }
	step "upgrade from the unit of 0.2.0"
	start_old_unit
	on "$ADMIN" sh -c 'dpkg -i synod-server_*.deb'
	prints '^data$' on "$ADMIN" synod get /old
	prints '^directory synod$' on "$ADMIN" stat -c '%F %U' /var/lib/synod
	on "$ADMIN" systemctl start synod-backup
	on "$ADMIN" systemctl stop synodd

	step "the same while its disk is not mounted, or its directory is missing"
	start_old_unit
	on "$ADMIN" sh -c 'systemctl stop synodd && rm -r /var/lib/private/synod && dpkg -i synod-server_*.deb'
	on "$ADMIN" mkdir /var/lib/private/synod
	refuses_to_start "$ADMIN"

	step "the same with a disk that is mounted in /var/lib/private"
	on "$ADMIN" sh -c 'mkdir /disk /var/lib/private/synod && mount --bind /disk /var/lib/private/synod'
	start_old_unit
	on "$ADMIN" sh -c 'dpkg -i synod-server_*.deb'
	prints '^data$' on "$ADMIN" synod get /old
	# As after `make install`, which prepares nothing.  The first attempt removes the link, and then fails.
	on "$ADMIN" sh -c 'systemctl stop synodd; rm -r /etc/systemd/system/synodd.service.d /var/lib/synod-service/started'
	on "$ADMIN" systemctl daemon-reload
	fails on "$ADMIN" systemctl restart synodd
	fails on "$ADMIN" systemctl restart synodd
	eventually prints 'still in /var/lib/private/synod: move' on "$ADMIN" journalctl -o cat -n 20
	on "$ADMIN" sh -c 'mount --bind /var/lib/private/synod /var/lib/synod && umount /var/lib/private/synod'
	on "$ADMIN" systemctl restart synodd
	prints '^data$' on "$ADMIN" synod get /old

	on "$ADMIN" dpkg -r synod-server
	fails on "$ADMIN" pgrep -x synodd
	on "$ADMIN" dpkg -P synod-server
	[ -z "$(on "$ADMIN" find /etc/systemd/system -name 'synod*')" ]
}

install_packages
create_ensemble
run_agent
rejoin
grow
reload_and_port_53
changed_settings
upgrade_packages
scheduled_backups
restore
watchdog_and_recovery
upgrade_from_release
upgrade_from_dynamic_user
step passed
