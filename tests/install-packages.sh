#!/bin/sh
# Installs the named Debian packages, through sudo unless the user is root.
set -u

if ! command -v apt-get >/dev/null 2>&1; then
	echo "apt-get is not available. Install this system's equivalents of these Debian packages: $*" >&2
	exit 1
fi
sudo=
[ "$(id -u)" = 0 ] || sudo=sudo
if [ -n "$sudo" ] && ! command -v sudo >/dev/null 2>&1; then
	echo "Cannot install packages: this user is not root, and sudo is not installed." >&2
	exit 1
fi

# Parallel make may call this twice, and only one apt-get can run at a time.
exec 9<"$0"
flock 9

echo "Installing these packages with ${sudo:+sudo }apt-get: $*"
# One call of sudo asks for the password once.  A new machine has no package lists, and old lists may name removed files.
# shellcheck disable=SC2016 # the inner shell expands them
output=$($sudo sh -c '
	exec 2>&1
	export DEBIAN_FRONTEND=noninteractive
	apt="apt-get -o DPkg::Lock::Timeout=300 -y -qq --no-install-recommends"
	$apt install "$@" >/dev/null 2>&1 || { $apt update; $apt install "$@"; }' sh "$@" </dev/null 9<&-) && exit 0
[ -z "$output" ] || printf '%s\n' "$output" >&2
echo "The installation failed." >&2
exit 1
