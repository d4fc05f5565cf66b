#!/usr/bin/env bash
# Debian packages of what `make install` has put below ROOT: plain dpkg-deb, because all that debhelper
# would add is the few lines of control files here.
#
#     build.sh ROOT OUT VERSION SOVERSION
#
# DEBFULLNAME and DEBEMAIL name the maintainer.  Without them, the packages say that they have none.
set -eu
umask 022
root=$1 out=$2 version=$3 soversion=$4
architecture=$(dpkg --print-architecture)
libdir=$(cd "$root" && echo usr/lib/*-linux-*)
library=libsynod$soversion
maintainer="${DEBFULLNAME:-Unofficial build} <${DEBEMAIL:-no-maintainer@synod.invalid}>"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/debian" "$out"
rm -f "$out"/*.deb
printf 'Source: synod\n\nPackage: synod\nArchitecture: any\n' >"$work/debian/control"

# Debian's format, with one entry that points to the project's own list of changes.
changelog() {
	local seconds=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date -r CHANGELOG.md +%s)}
	printf 'synod (%s) unstable; urgency=medium\n\n  * Release %s. NEWS.gz lists the changes.\n\n -- %s  %s\n' \
		"$version" "$version" "$maintainer" "$(date -uR -d "@$seconds")"
}

# package NAME SECTION DEPENDS DESCRIPTION PATH...: PATHs are taken out of ROOT.  Libraries that its programs
# are linked with are found by dpkg-shlibdeps; DEPENDS comes on top.  The first line of DESCRIPTION is the summary.
package() {
	local name=$1 section=$2 depends=$3 description=$4 tree=$work/$1 path found binaries=()
	shift 4
	for path in "$@"; do
		mkdir -p "$tree/$(dirname "$path")"
		mv "$root/$path" "$tree/$path"
	done
	while IFS= read -r found; do
		[ "$(head -c 4 "$found" | tail -c 3)" != ELF ] || binaries+=("$found")
	done < <(find "$tree" -type f -perm /111)
	find "$tree" -name '*.a' -exec strip --strip-debug -R .comment --enable-deterministic-archives {} +
	if [ "${#binaries[@]}" != 0 ]; then
		strip --strip-unneeded -R .comment "${binaries[@]}"
		found=$(cd "$work" && dpkg-shlibdeps -O --ignore-missing-info "${binaries[@]}" 2>"$work/log") || {
			cat "$work/log" >&2
			exit 1
		}
		found=${found#shlibs:Depends=}
		depends=$found${depends:+, $depends}
	fi
	install -D -m 644 etc/debian/copyright "$tree/usr/share/doc/$name/copyright"
	changelog | gzip -9n >"$tree/usr/share/doc/$name/changelog.gz"
	gzip -9n <CHANGELOG.md >"$tree/usr/share/doc/$name/NEWS.gz"
	find "$tree/usr/share/man" -type f ! -name '*.gz' -exec gzip -9n {} + 2>/dev/null || true
	mkdir -p "$tree/DEBIAN"
	cat >"$tree/DEBIAN/control" <<-END
		Package: $name
		Source: synod
		Version: $version
		Architecture: $architecture
		Maintainer: $maintainer
		Section: $section
		Priority: optional
		Installed-Size: $(du -sk "$tree" | cut -f1)
		${depends:+Depends: $depends}
		Description: ${description%%$'\n'*}
		 Synod is a coordination and service-discovery service: an ensemble of servers
		 agrees on one namespace of small nodes, with locks, elections and watches.
		 .
		$(tail -n +2 <<<"$description" | fmt -w 78 | sed 's/^/ /')
	END
	sed -i '/^$/d' "$tree/DEBIAN/control"
}

# field PACKAGE TEXT: adds a field to the control file.
field() {
	sed -i "/^Description:/i $2" "$work/$1/DEBIAN/control"
}

finish() {
	find "$work/$1" -type d -exec chmod 755 {} +
	find "$work/$1" -name 'lib*.so.*' -type f -exec chmod 644 {} +
	(cd "$work/$1" && find . -type f ! -path './DEBIAN/*' -printf '%P\0' | sort -z | xargs -0 md5sum) \
		>"$work/$1/DEBIAN/md5sums"
	dpkg-deb --root-owner-group --build "$work/$1" "$out" >/dev/null
	echo "  DEB  $out/$(cd "$out" && echo "$1"_*.deb)"
}

cd "$(dirname "$0")/../.."

# No package depends on an exact version of another: apt would remove it when only the other is upgraded.
pages=()
[ ! -d "$root/usr/share/man/man3" ] || pages=(usr/share/man/man3)
package libsynod-dev libdevel "$library (>= $version)" "client library of Synod - development files
This package contains the C and C++ headers, the static library, the files for pkg-config and CMake, manual pages
and examples." \
	usr/include/synod "$libdir/libsynod.a" "$libdir/libsynod.so" "$libdir/pkgconfig" "$libdir/cmake" \
	usr/share/doc/synod/examples ${pages[@]+"${pages[@]}"}
sed -i "s/^Depends: .*/&, libcjson-dev, libmsgpack-dev, libxxhash-dev, libssl-dev/" "$work/libsynod-dev/DEBIAN/control"
mkdir -p "$work/libsynod-dev/usr/share/lintian/overrides"
echo "libsynod-dev: weak-library-dev-dependency *" >"$work/libsynod-dev/usr/share/lintian/overrides/libsynod-dev"

# Checks of URLs load this one when the first is made, so that the linker does not know of it.
curl="libcurl4 | libcurl3-gnutls"

package "$library" libs "$curl" "client library of Synod
This package contains the shared library." \
	"$libdir/libsynod.so.$soversion" "$libdir/libsynod.so.$version"
field "$library" "Multi-Arch: same"
echo "activate-noawait ldconfig" >"$work/$library/DEBIAN/triggers"
echo "libsynod $soversion $library (>= $version)" >"$work/$library/DEBIAN/shlibs"

# The package calls functions of the library that may change in any release, so it has its own copy, as the wheel does.
cp --remove-destination "$work/$library/$libdir/libsynod.so.$version" \
	"$root/usr/lib/python3/dist-packages/synod/_native/libsynod.so.$soversion"
package python3-synod python "python3 (>= 3.11), $curl" "client library of Synod for Python 3
This package contains the module synod, with blocking and asyncio clients and helpers for tests." \
	usr/lib/python3/dist-packages/synod
# What root's Python has compiled of it is in no list of files.
cat >"$work/python3-synod/DEBIAN/prerm" <<'END'
#!/bin/sh
set -e
find /usr/lib/python3/dist-packages/synod -name __pycache__ -prune -exec rm -rf {} + || true
END
chmod 755 "$work/python3-synod/DEBIAN/prerm"

sysusers="systemd | systemd-standalone-sysusers | systemd-sysusers"
# The files that users edit are not conffiles: dpkg would stop an upgrade with a question whenever their comments change.
# The first installation copies them from /usr/share.
install -D -m 644 etc/debian/synod-agent.default "$root/usr/share/synod-agent/default"
mkdir "$root/usr/share/synod-server"
mv "$root/etc/synod.conf" "$root/usr/share/synod-server"

package synod-agent net "$curl, ca-certificates, procps, $sysusers" "coordination and service discovery - agent
This package contains the agent for each client host. It forwards Consul's HTTP API and DNS to the ensemble, registers the
host's services and runs their health checks. Its systemd unit is not enabled on installation." \
	usr/sbin/synod-agent usr/share/man/man8/synod-agent.8 usr/lib/sysusers.d/synod-agent.conf \
	lib/systemd/system/synod-agent.service usr/share/synod-agent
field synod-agent "Suggests: synod"

# The backup service runs the synod command, which must understand the server's data.  Reloading needs /bin/kill.
package synod-server net "$curl, ca-certificates, procps, $sysusers, synod (>= $version)" \
	"coordination and service discovery - server
This package contains synodd, which runs one member of an ensemble, and the systemd units for the member and for
scheduled backups. The units are not enabled on installation." \
	usr/sbin usr/share/man/man5 usr/share/man/man8 usr/lib/sysusers.d lib/systemd usr/share/synod-server
# Only SASL on the ZooKeeper port, and imports that use it, load these plugins.
sasl="Recommends: libsasl2-modules, libsasl2-modules-gssapi-mit"
field synod-server "$sasl"
for script in synod-{agent,server}.{postinst,prerm,postrm}; do
	install -m 755 "etc/debian/$script" "$work/${script%.*}/DEBIAN/${script#*.}"
done

rest=()
while IFS= read -r path; do rest+=("$path"); done < <(cd "$root" && find . \( -type f -o -type l \) -printf '%P\n')
package synod net "$curl" "coordination and service discovery - command-line client
This package contains the synod command, its shell completions, the handler synod-nginx and the manual." "${rest[@]}"
field synod "$sasl"
field synod "Suggests: synod-server, sqlite3, nginx, jq, curl"

for name in libsynod-dev "$library" python3-synod synod-agent synod-server synod; do finish "$name"; done
