#!/usr/bin/env bash
# Assembles the file system of the container image from a build and this Debian system.  Called by `make image-root`.
#
#     image-root.sh BUILD-DIRECTORY NEW-DIRECTORY
set -eu -o pipefail
[ $# = 2 ] || { echo "usage: $0 BUILD-DIRECTORY NEW-DIRECTORY" >&2; exit 2; }
build=$1 root=$2
PATH=$PATH:/usr/sbin:/sbin
umask 022

# Copy a package's licence, and the record by which vulnerability scanners recognize it.
add_package_record() {
	local name=${1%%:*}
	install -D -m 644 "/usr/share/doc/$name/copyright" "$root/usr/share/doc/$name/copyright"
	dpkg-query --status "$1" >"$root/var/lib/dpkg/status.d/$name"
}

# dpkg knows a file either below /usr or, from before the two were merged, below /.
packages_of() {
	local patterns
	mapfile -t patterns < <(realpath "$@" | sed 's,^\(/usr\)\?,*,')
	dpkg-query --search "${patterns[@]}" | sed -n 's,^\([^ ]*\): /.*,\1,p' | sort -u
}

# Debian's copy: a compiler that was installed separately has its own libgcc_s.
find_library() {
	ldconfig -p | awk -v name="$1" '$1 == name && $NF ~ "^(/usr)?/lib/" && !found { print $NF; found = 1 } END { exit !found }' ||
		{ echo "$0: the library $1 is not installed" >&2; return 1; }
}

add_programs() {
	local applet
	install -s "$build/synodd" "$build/synod" "$build/synod-agent" "$root/usr/bin"
	install "$(command -v busybox)" "$root/bin"
	for applet in $(busybox --list); do [ -e "$root/bin/$applet" ] || ln -s busybox "$root/bin/$applet"; done
	install -D -m 644 "${0%/*}/../../LICENSE" "$root/usr/share/doc/synod/LICENSE"
	add_package_record busybox
}

# ldd does not list what is loaded at run time: libcurl by health checks, libgcc_s by glibc's threads, and SASL's plugins.
add_libraries() {
	local curl unwinder sasl plugins linked libraries library packages package
	curl=$(find_library libcurl.so.4)
	unwinder=$(find_library libgcc_s.so.1)
	sasl=$(realpath "$(find_library libsasl2.so.2)")
	plugins=("${sasl%/*}"/sasl2/lib{digestmd5,gssapiv2}.so)
	linked=$(ldd "$root"/usr/bin/* "$root/bin/busybox" "$curl" "${plugins[@]}" | sed -n 's,.*[[:space:]]\(/[^ ]*\) (0x.*,\1,p')
	mapfile -t libraries < <(printf '%s\n' "$curl" "$unwinder" "${plugins[@]}" "$linked" | sort -u)
	for library in "${libraries[@]}"; do install -D "$library" "$root$library"; done
	packages=$(packages_of "${libraries[@]}")
	for package in $packages; do add_package_record "$package"; done
}

add_system_files() {
	install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$root/etc/ssl/certs/ca-certificates.crt"
	add_package_record ca-certificates
	cp -r /usr/share/common-licenses "$root/usr/share"
	install -m 644 /etc/os-release /etc/debian_version "$root/etc"
	printf '%s\n' root:x:0:0::/:/bin/false synod:x:65532:65532::/data:/bin/false >"$root/etc/passwd"
	printf '%s\n' root:x:0: synod:x:65532: >"$root/etc/group"
	echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
	install -d -m 1777 "$root/tmp"
}

mkdir "$root"
mkdir -p "$root"/{bin,usr/bin,var/lib/dpkg/status.d}
add_programs
add_libraries
add_system_files
