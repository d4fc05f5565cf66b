#!/bin/sh
# Installs a member's directory from `synod init` or `synod cert issue` for the systemd unit; see synodd-setup(8).
set -eu
umask 077
config=@SYSCONFDIR@/synod.conf
certificates=@SYSCONFDIR@/synod
data=/var/lib/synod
logs=/var/log/synod
user=synod group=synod
PATH=@SBINDIR@:$PATH

usage() {
	cat <<-END
		usage: synodd-setup [--start] [--force] DIRECTORY | -

		Install a member's configuration, certificates and key for synodd.service.
		DIRECTORY comes from 'synod init' or 'synod cert issue --member'; - reads a tar
		archive of its files from standard input.

		  --start   also enable and start the service
		  --force   replace the existing configuration, which is saved as synod.conf.old
	END
}

fail() {
	printf 'synodd-setup: %s\n  %s\n' "$1" "$2" >&2
	exit 1
}

# setting KEY FILE: prints the value, without quotes.
setting() {
	sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*[\"']\{0,1\}\([^\"'[:space:]]*\).*/\1/p" "$2" | tail -n 1
}

# Lays the files out in $stage as they will be installed.  The edits are those of `synod init --systemd`.
stage_files() {
	if [ "$source" = - ]; then
		[ ! -t 0 ] || fail "standard input is a terminal" "use: tar -C DIRECTORY -cf - . | synodd-setup -"
		source=$stage/archive
		mkdir "$source"
		tar -C "$source" --no-same-owner -xf - || fail "standard input is not a tar archive" "nothing was changed"
	fi
	[ -f "$source/synod.conf" ] ||
		fail "there is no synod.conf to install" "give the directory of one member, such as ensemble/a"
	mkdir "$stage/synod"
	for file in "$source"/*.crt "$source"/*.key; do
		[ ! -f "$file" ] || cp "$file" "$stage/synod/"
	done
	# shellcheck disable=SC2016 # the variable is synodd's
	sed -e 's|^# ${SYNOD_CONFIG_DIR} .*|# The systemd unit reads this file as /etc/synod.conf. Relative paths begin there.|' \
		-e '/^data = "${SYNOD_CONFIG_DIR}/,$s|^#http = |http = |' \
		-e "s|^data = .*|data = \"$data\"|" \
		-e 's|^\(tls_[a-z]* = "\)\([^/]*"\)$|\1synod/\2|' "$source/synod.conf" >"$stage/synod.conf"
	synodd -f "$stage/synod.conf" -n --prepare >"$stage/check" 2>&1 ||
		fail "the files are not valid; nothing was changed" "$(cat "$stage/check")"
}

# check_data FILE: the unit ignores the data directory that FILE names, and would start empty without its member.
check_data() {
	[ -f "$1" ] && [ ! -e "$data/promise.a" ] || return 0
	named=$(setting data "$1")
	# shellcheck disable=SC2016 # the variable is synodd's
	case $named in
	'') return 0 ;;
	/*) ;;
	*) named=${1%/*}/${named#'${SYNOD_CONFIG_DIR}'/} ;;
	esac
	[ ! -e "$named/promise.a" ] ||
		fail "the member has data in ${named#"$stage"/archive/}, but the service uses $data; nothing was changed" \
			"stop the member, and move the contents of its data directory to $data on this machine"
}

# A configuration with settings belongs to the operator.  It stays, so it must use the files that are installed.
choose_config() {
	keeps_config=no
	[ "$force" = no ] && grep -qs '^[[:space:]]*[a-z]' "$config" || return 0
	keeps_config=yes
	for key in name tls_certificate; do
		present=$(setting "$key" "$config")
		wanted=$(setting "$key" "$stage/synod.conf")
		[ "${present#"${config%/*}"/}" = "$wanted" ] ||
			fail "$config sets $key to '$present', not '$wanted'; nothing was changed" "replace it with --force"
	done
	# The same name in another ensemble.
	key_file=$(setting tls_key "$stage/synod.conf")
	[ ! -f "${config%/*}/$key_file" ] || cmp -s "${config%/*}/$key_file" "$stage/$key_file" ||
		cmp -s "$certificates/members.crt" "$stage/synod/members.crt" ||
		fail "both the key and the members' CA differ from those in $certificates; nothing was changed" \
			"check that the directory is of this ensemble, or replace the member's files with --force"
}

# replace FILE TARGET: by a rename, because a running member reloads changed files.
replace() {
	install -m 640 -g "$group" "$1" "$2.tmp"
	sync "$2.tmp"
	mv "$2.tmp" "$2"
	echo "installed $2"
}

install_files() {
	id "$user" >/dev/null 2>&1 || systemd-sysusers @USERSDIR@/synod.conf
	install -d -m 750 -g "$group" "$certificates"
	# systemd creates these at the first start, but `synodd --prepare` needs them earlier.
	for directory in "$data" "$logs"; do
		[ -e "$directory" ] || [ -L "$directory" ] || install -d -m 700 -o "$user" -g "$group" "$directory"
	done
	for file in "$stage"/synod/*; do
		[ ! -f "$file" ] || replace "$file" "$certificates/${file##*/}"
	done
	if [ "$keeps_config" = yes ]; then
		echo "kept $config"
	else
		[ "$force" = no ] || [ ! -e "$config" ] || cp -p "$config" "$config.old"
		replace "$stage/synod.conf" "$config"
		grep 'warning: ' "$stage/check" >&2 || true
	fi
}

start=no force=no source=
for argument in "$@"; do
	case $argument in
	--start) start=yes ;;
	--force) force=yes ;;
	-h | --help) usage && exit 0 ;;
	-?*) echo "synodd-setup: unknown option $argument" >&2 && exit 2 ;;
	*) [ -z "$source" ] || { usage >&2 && exit 2; } && source=$argument ;;
	esac
done
[ -n "$source" ] || { usage >&2 && exit 2; }
[ -w "${config%/*}" ] || fail "cannot write to ${config%/*}" "run this command as root"

stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT
trap 'exit 1' HUP INT TERM
stage_files
check_data "$source/synod.conf"
check_data "$config"
choose_config
install_files
[ "$start" = no ] || systemctl enable --now synodd
