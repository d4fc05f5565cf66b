#!/usr/bin/env bash
# Installs the compilers and runtimes that Synod targets, on a Debian that lacks them.  It needs root and micromamba,
# and prints the directory to put first in PATH.
#
#     PATH=$(.ci/toolchains.sh /opt/synod-toolchains):$PATH
set -eu
place=$(realpath -m "${1:?usage: toolchains.sh DIRECTORY}")
machine=$(uname -m)

# conda_install NAME PACKAGE...
conda_install() {
	micromamba create -y -p "$place/$1" --override-channels -c conda-forge "${@:2}" >&2
}

# Synod is linked with the system's libraries, and its programs must not name conda's directory.
install_gcc() {
	local program system=$machine-linux-gnu
	conda_install gcc "gxx_impl_linux-${machine/x86_64/64}=16"
	sed -i 's/%{!static:-rpath [^}]*}//' "$place"/gcc/lib/gcc/*/*/specs
	for program in cc gcc c++ g++; do
		printf '#!/bin/sh\nexec %q --sysroot=/ -idirafter /usr/include/%s -B/usr/lib/%s -Wl,-rpath-link,/usr/lib/%s "$@"\n' \
			"$place/gcc/bin/$machine-conda-linux-gnu-$program" "$system" "$system" "$system" >"$place/bin/$program"
		chmod +x "$place/bin/$program"
	done
	cp -P "$place"/gcc/lib/lib{stdc++,gcc_s,asan,tsan,ubsan}.so.* "$place/lib"
	echo "$place/lib" >/etc/ld.so.conf.d/00-synod-toolchains.conf
	ldconfig
}

# conda-forge has older versions of Go and Maven, which download the right ones.
install_runtimes() {
	local from=$place/runtimes/bin maven=3.10.3 go_root
	conda_install runtimes python=3.15 openjdk=25 nodejs=26 cmake=4.4 go-nocgo maven
	# Java trusts the system's authorities, whose list Debian's own Java maintains.
	[ -e /etc/ssl/certs/java/cacerts ] || "${0%/*}/../tests/install-packages.sh" default-jre-headless >&2
	ln -sf /etc/ssl/certs/java/cacerts "$place/runtimes/lib/jvm/lib/security/"
	go_root=$(GOMODCACHE=$place/go GOTOOLCHAIN=go1.27.5 "$from/go" env GOROOT)
	(cd "$place" && JAVA_HOME=$place/runtimes/lib/jvm "$from/mvn" -B -q org.apache.maven.plugins:maven-dependency-plugin:3.11.0:unpack \
		-DoutputDirectory="$place" -Dartifact="org.apache.maven:apache-maven:$maven:tar.gz:bin" >&2)
	ln -sf "$from"/{python3,python3.15,java,javac,jar,node,npm,cmake} "$go_root"/bin/{go,gofmt} \
		"$place/apache-maven-$maven/bin/mvn" "$place/bin"
}

mkdir -p "$place"/{bin,lib}
install_gcc
install_runtimes
echo "$place/bin"
