#!/usr/bin/env bash
# Finds the libraries and tools that the build needs.  Called by the Makefile.
#
#     dependencies.sh cflags|libs|static-libs LIBRARY...   print compiler or linker flags
#     dependencies.sh packages LIBRARY...                  print the names of their Debian packages
#     dependencies.sh require LIBRARY|TOOL...              install what is missing with apt, or else act like check
#     dependencies.sh check LIBRARY|TOOL...                print the command that installs what is missing, and fail
#
# A LIBRARY is a name from the table below.  It is found through pkg-config; without a .pc file (nng has
# none) or without pkg-config, through the compiler's search paths and CPPFLAGS and LDFLAGS.
# A TOOL is DEBIAN_PACKAGE=PROGRAM, DEBIAN_PACKAGE=file:PATH, DEBIAN_PACKAGE=python:MODULE or DEBIAN_PACKAGE=clang:RUNTIME_LIBRARY.
# The package is - if Debian's is too old.
set -u
export PATH # bash's default if the environment is empty; gcc needs it
: "${CC:=cc}" "${PKG_CONFIG:=pkg-config}" "${CPPFLAGS:=}" "${LDFLAGS:=}"

# Name, pkg-config modules and linker names (alternatives, newest first), minimum version, header, Debian package.
table='
libc       -                  c                   -    stdio.h        libc6-dev
msgpack-c  msgpack-c,msgpack  msgpack-c,msgpackc  -    msgpack.h      libmsgpack-dev
xxhash     libxxhash          xxhash              0.8  xxhash.h       libxxhash-dev
libssl     libssl             ssl                 3.0  openssl/ssl.h  libssl-dev
libcrypto  libcrypto          crypto              3.0  openssl/evp.h  libssl-dev
libcurl    libcurl            curl                -    curl/curl.h    libcurl4-openssl-dev
cjson      libcjson           cjson               -    cjson/cJSON.h  libcjson-dev
nng        nng                nng                 -    nng/nng.h      libnng-dev
sqlite     sqlite3            sqlite3             3.37.2 sqlite3.h    libsqlite3-dev
libsodium  libsodium          sodium              -    sodium.h       libsodium-dev
libconfuse libconfuse         confuse             -    confuse.h      libconfuse-dev
ldns       ldns,libldns       ldns                -    ldns/ldns.h    libldns-dev
libsasl2   libsasl2           sasl2               -    sasl/sasl.h    libsasl2-dev
krb5       -                  krb5                -    krb5.h         libkrb5-dev
gssapi     -                  gssapi_krb5         -    gssapi/gssapi_krb5.h libkrb5-dev
unistring  -                  unistring           -    unictype.h     libunistring-dev
cmocka     cmocka             cmocka              -    cmocka.h       libcmocka-dev
libuv      libuv              uv                  -    uv.h           libuv1-dev
'

# The packages of `make`, `make demo` and `make check`: their names for apt (Debian), dnf (Fedora) and pacman (Arch).
package_names='
clang                 clang             clang
curl                  curl              curl
g++                   gcc-c++           gcc
gcc                   gcc               gcc
iproute2              iproute           iproute2
jq                    jq                jq
ldnsutils             ldns-utils        ldns
libc6-dev             glibc-devel       glibc
libcjson-dev          cjson-devel       cjson
libcmocka-dev         libcmocka-devel   cmocka
libconfuse-dev        libconfuse-devel  confuse
libcurl4-openssl-dev  libcurl-devel     curl
libkrb5-dev           krb5-devel        krb5
libldns-dev           ldns-devel        ldns
libmsgpack-dev        msgpack-devel     msgpack-c
libnng-dev            nng-devel         nng
libsasl2-dev          cyrus-sasl-devel  libsasl
libsodium-dev         libsodium-devel   libsodium
libsqlite3-dev        sqlite-devel      sqlite
libssl-dev            openssl-devel     openssl
libunistring-dev      libunistring-devel libunistring
libxxhash-dev         xxhash-devel      xxhash
openssl               openssl           openssl
python3               python3           python
'

# look_up LIBRARY: sets the columns of its row, and $module to its pkg-config module or to nothing.
look_up() {
	local name
	while read -r name modules linker_names minimum header package; do
		[ "$name" = "$1" ] || continue
		for module in ${modules//,/ }; do
			[ "$module" = - ] || ! $PKG_CONFIG --exists "$module" 2>/dev/null || return 0
		done
		module=
		return
	done <<<"$table"
	echo "$0: unknown library $1" >&2
	exit 2
}

# Include directories become system directories, so that our warnings do not apply to others' headers.
print_cflags() {
	local flag
	[ -n "$module" ] || return 0
	for flag in $($PKG_CONFIG --cflags "$module"); do
		case ${flag%/cjson} in # the sources include <cjson/cJSON.h>
		-I/usr/include | -I/usr/include/*-linux-*) ;;
		-I*) flag=${flag%/cjson} && echo "-isystem${flag#-I}" ;;
		*) echo "$flag" ;;
		esac
	done
}

# shellcheck disable=SC2086 # CC and the flags are lists of words
can_link() {
	echo 'int main(void) { return 0; }' | $CC -x c - $LDFLAGS "-l$1" -o /dev/null 2>/dev/null
}

# shellcheck disable=SC2086
has_header() {
	echo "#include <$header>" | $CC $CPPFLAGS -E -x c - >/dev/null 2>&1
}

# print_libs [OPTION OF PKG-CONFIG]
print_libs() {
	local name
	if [ -n "$module" ]; then
		$PKG_CONFIG "$@" --libs "$module"
		return
	fi
	for name in ${linker_names//,/ }; do
		[ "$name" = "${linker_names##*,}" ] || can_link "$name" || continue
		echo "-l$name"
		return
	done
}

has_tool() {
	case $1 in
	python:*) /usr/bin/python3 -c "import ${1#python:}" 2>/dev/null ;;
	file:*) [ -e "${1#file:}" ] ;;
	clang:*) compgen -G "$(clang-22 -print-resource-dir 2>/dev/null)/lib/*/${1#clang:}*.a" >/dev/null ;;
	*) PATH=$PATH:/usr/sbin:/sbin command -v "$1" >/dev/null ;;
	esac
}

describe_tool() {
	case $1 in
	python:*) echo "the module ${1#python:} for /usr/bin/python3" ;;
	file:*) echo "the file ${1#file:}" ;;
	clang:*) echo "clang's runtime library ${1#clang:}" ;;
	*) echo "the program $1" ;;
	esac
}

# shellcheck disable=SC2086
refuse_other_libc() {
	local macros
	macros=$(echo '#include <stdio.h>' | $CC $CPPFLAGS -dM -E -x c - 2>/dev/null) || return 0
	[[ $macros != *'define __GLIBC__ '* ]] || return 0
	echo "Synod needs Linux with glibc, but $CC uses another C library, such as musl." >&2
	exit 1
}

# shellcheck disable=SC2086
refuse_old_compiler() {
	$CC -E -x c /dev/null >/dev/null 2>&1 || return 0 # it is reported as missing
	! $CC -std=c23 -E -x c /dev/null >/dev/null 2>&1 || return 0
	echo "Synod is written in C23, which $CC does not support.  Use GCC 16, which .ci/toolchains.sh installs." >&2
	exit 1
}

find_package_manager() {
	for manager in apt-get dnf pacman; do
		! command -v "$manager" >/dev/null || return 0
	done
	manager=
}

# local_name DEBIAN_PACKAGE: prints its name for $manager, if that is known.
local_name() {
	local apt dnf pacman
	[ "$manager" != apt-get ] || echo "$1"
	while read -r apt dnf pacman; do
		case $manager:$apt in
		"dnf:$1") echo "$dnf" ;;
		"pacman:$1") echo "$pacman" ;;
		esac
	done <<<"$package_names"
}

# add_missing DEBIAN_PACKAGE DESCRIPTION: to $packages, or without a known package to $descriptions.
add_missing() {
	local name
	[ "$1" != - ] || { descriptions+=("$2 (.ci/toolchains.sh installs it)") && return; }
	name=$(local_name "$1")
	if [ -z "$name" ]; then
		descriptions+=("$2")
	elif [[ " ${packages[*]} " != *" $name "* ]]; then
		packages+=("$name")
	fi
}

find_missing() {
	local need
	for need; do
		if [[ $need == *=* ]]; then
			has_tool "${need#*=}" || add_missing "${need%%=*}" "$(describe_tool "${need#*=}")"
			continue
		fi
		[ "$need" != libc ] || { refuse_other_libc && refuse_old_compiler; }
		look_up "$need"
		if [ -z "$module" ]; then
			has_header || add_missing "$package" "the development files of $need (<$header>)"
		elif [ "$minimum" != - ] && ! $PKG_CONFIG --atleast-version="$minimum" "$module"; then
			echo "$need $($PKG_CONFIG --modversion "$module") is too old: Synod needs $minimum or later." >&2
			echo "Set PKG_CONFIG_PATH to the directory with the $module.pc of a newer version." >&2
			exit 1
		fi
	done
}

print_install_command() {
	local sudo='' user=' as root'
	[ "$(id -u)" = 0 ] || ! command -v sudo >/dev/null || sudo='sudo ' user=''
	echo "Packages are missing.  Install them$user with:"
	case $manager in
	apt-get) echo "    ${sudo}apt-get update && ${sudo}apt-get install --no-install-recommends ${packages[*]}" ;;
	dnf) echo "    ${sudo}dnf install ${packages[*]}" ;;
	pacman) echo "    ${sudo}pacman -S --needed ${packages[*]}" ;;
	esac
}

report_missing() {
	[ ${#packages[@]} = 0 ] || print_install_command
	if [ ${#descriptions[@]} != 0 ]; then
		echo "Install these missing dependencies with this system's package manager:"
		printf '    %s\n' "${descriptions[@]}"
	fi
	echo "For libraries in other places, set PKG_CONFIG_PATH, or CPPFLAGS and LDFLAGS.  make DEPS=no skips this check."
}

require() {
	local manager packages=() descriptions=()
	find_package_manager
	find_missing "$@"
	[ -n "${packages[*]}${descriptions[*]}" ] || return 0
	if [ "$command" = require ] && [ "$manager" = apt-get ] && [ ${#packages[@]} != 0 ]; then
		"${0%/*}/../tests/install-packages.sh" "${packages[@]}" && packages=()
		[ -n "${packages[*]}${descriptions[*]}" ] || return 0
	fi
	report_missing >&2
	return 1
}

command=${1:-}
shift
case $command in
require | check) require "$@" ;;
cflags) for library; do look_up "$library" && print_cflags; done ;;
libs) for library; do look_up "$library" && print_libs; done ;;
static-libs) for library; do look_up "$library" && print_libs --static; done ;;
packages) for library; do look_up "$library" && echo "$package"; done ;;
*) echo "usage: $0 cflags|libs|static-libs|packages|require|check NAME..." >&2 && exit 2 ;;
esac
