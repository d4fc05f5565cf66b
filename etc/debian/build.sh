#!/usr/bin/env bash
# Debian packages of what `make install` has put below ROOT: plain dpkg-deb, because all that debhelper
# would add is the few lines of control files here.
#
#     build.sh ROOT OUT VERSION SOVERSION
set -eu
root=$1 out=$2 version=$3 soversion=$4
architecture=$(dpkg --print-architecture)
libdir=$(cd "$root" && echo usr/lib/*-linux-*)
library=libsynod$soversion
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/debian" "$out"
rm -f "$out"/*.deb
printf 'Source: synod\n\nPackage: synod\nArchitecture: any\n' >"$work/debian/control"

# package NAME SECTION DEPENDS SUMMARY PATH...: PATHs are taken out of ROOT.  Libraries that its programs
# are linked with are found by dpkg-shlibdeps; DEPENDS comes on top.
package() {
	local name=$1 section=$2 depends=$3 summary=$4 tree=$work/$1 path found binaries=()
	shift 4
	for path in "$@"; do
		mkdir -p "$tree/$(dirname "$path")"
		mv "$root/$path" "$tree/$path"
	done
	while IFS= read -r found; do
		[ "$(head -c 4 "$found" | tail -c 3)" != ELF ] || binaries+=("$found")
	done < <(find "$tree" -type f -perm /111)
	find "$tree" -name '*.a' -exec strip --strip-debug --enable-deterministic-archives {} +
	if [ "${#binaries[@]}" != 0 ]; then
		strip --strip-unneeded "${binaries[@]}"
		found=$(cd "$work" && dpkg-shlibdeps -O --ignore-missing-info "${binaries[@]}" 2>"$work/log") || {
			cat "$work/log" >&2
			exit 1
		}
		found=${found#shlibs:Depends=}
		depends=$found${depends:+, $depends}
	fi
	install -D -m 644 LICENSE "$tree/usr/share/doc/$name/copyright"
	gzip -9n <CHANGELOG.md >"$tree/usr/share/doc/$name/changelog.gz"
	find "$tree/usr/share/man" -type f ! -name '*.gz' -exec gzip -9n {} + 2>/dev/null || true
	mkdir -p "$tree/DEBIAN"
	cat >"$tree/DEBIAN/control" <<-END
		Package: $name
		Version: $version
		Architecture: $architecture
		Maintainer: Synod <synod@localhost>
		Section: $section
		Priority: optional
		Installed-Size: $(du -sk "$tree" | cut -f1)
		${depends:+Depends: $depends}
		Description: $summary
		 Synod is a coordination and service-discovery service: an ensemble of servers
		 agrees on one namespace of small nodes, with locks, elections and watches.
	END
	sed -i '/^$/d' "$tree/DEBIAN/control"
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

pages=()
[ ! -d "$root/usr/share/man/man3" ] || pages=(usr/share/man/man3)
package libsynod-dev libdevel "$library (= $version)" "headers and static library of Synod's clients" \
	usr/include/synod "$libdir/libsynod.a" "$libdir/libsynod.so" "$libdir/pkgconfig" "$libdir/cmake" \
	usr/share/doc/synod/examples ${pages[@]+"${pages[@]}"}
sed -i "s/^Depends: .*/&, libcjson-dev, libmsgpack-dev, libxxhash-dev, libssl-dev/" "$work/libsynod-dev/DEBIAN/control"

# Checks of URLs load this one when the first is made, so that the linker does not know of it.
curl="libcurl4 | libcurl3-gnutls"

package "$library" libs "$curl" "client library of Synod" \
	"$libdir/libsynod.so.$soversion" "$libdir/libsynod.so.$version"
echo "activate-noawait ldconfig" >"$work/$library/DEBIAN/triggers"
echo "libsynod $soversion $library (>= $version)" >"$work/$library/DEBIAN/shlibs"

# The package calls functions of the library that may change in any release.
package python3-synod python "python3 (>= 3.9), $library (= $version)" "Python package of Synod's clients" \
	usr/lib/python3/dist-packages/synod
# What root's Python has compiled of it is in no list of files.
cat >"$work/python3-synod/DEBIAN/prerm" <<'END'
#!/bin/sh
set -e
find /usr/lib/python3/dist-packages/synod -name __pycache__ -prune -exec rm -rf {} + || true
END
chmod 755 "$work/python3-synod/DEBIAN/prerm"

package synod-server net "$curl, ca-certificates" "server of Synod, one member of an ensemble" \
	usr/sbin/synodd usr/share/man/man5 usr/share/man/man8 lib/systemd/system/synodd.service etc/synod.conf
echo /etc/synod.conf >"$work/synod-server/DEBIAN/conffiles"
cat >"$work/synod-server/DEBIAN/postinst" <<'END'
#!/bin/sh
# A new member is configured before it is started: systemctl enable --now synodd
set -e
if [ "$1" = configure ] && [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	[ -z "$2" ] || systemctl try-restart synodd.service || true
fi
END
cat >"$work/synod-server/DEBIAN/prerm" <<'END'
#!/bin/sh
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
	systemctl disable --now synodd.service || true
fi
END
chmod 755 "$work/synod-server/DEBIAN/postinst" "$work/synod-server/DEBIAN/prerm"

rest=()
while IFS= read -r path; do rest+=("$path"); done < <(cd "$root" && find . \( -type f -o -type l \) -printf '%P\n')
package synod net "$curl" "command line of Synod" "${rest[@]}"

for name in libsynod-dev "$library" python3-synod synod-server synod; do finish "$name"; done
