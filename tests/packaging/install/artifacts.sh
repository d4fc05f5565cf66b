#!/usr/bin/env bash
# Installs the files of `make artifacts` with the commands of docs/using/downloads.md, and runs examples of the guides with them.
# Podman imports the image, which then runs in a chroot.  The Debian packages are only unpacked: packages.sh installs them.
set -eu -o pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
top=$PWD version=$(sed -n 's/^VERSION *:= *//p' Makefile)
export FILES=${BUILD:?names the build directory}/artifacts PATH=$PATH:/usr/sbin
unset "${!SYNOD_@}"

# blocks PAGE HEADING LANGUAGE [COUNT]: prints the first COUNT code blocks of that section, or all.
blocks() {
	awk -v heading="$2" -v fence="\`\`\`$3" -v left="${4:-99}" '
		is_inside && /^```/ { is_inside = 0; left-- }
		is_inside { print; is_found = 1; next }
		sub(/^#+ /, "") { section = $0 }
		$0 == fence && section == heading && left > 0 { is_inside = 1 }
		END { exit !is_found }' "$top/docs/using/$1.md"
}

# shellcheck disable=SC2317 # the page calls it
apt() { for package in "${@:3}"; do dpkg-deb -x "$package" root; done; }
docker() { podman --root "$PWD/images" --runroot "$PWD/run" --tmpdir "$PWD/podman" --storage-driver vfs --events-backend none "$@"; }

install_files() {
	local heading commands
	echo '{}' >package.json
	for heading in 'Checking the files' Debian Python Java TypeScript 'Container image'; do
		commands=$(blocks downloads "$heading" sh)
		eval "${commands//\~\/.m2/m2}"
	done
	diff <(ls -I SHA256SUMS "$FILES") <(awk '{ print $2 }' "$FILES/SHA256SUMS")
	[ "$(git get-tar-commit-id < <(zcat "$FILES/synod-$version.tar.gz"))" = "$(git -C "$top" rev-parse HEAD)" ]
}

# Maven's other artifacts come from the build's repository, which saves the downloads.
resolve_with_maven() {
	tar -c --exclude 'synod-*' -C "$BUILD/java" repository | tar -x -C m2
	cat >pom.xml <<-END
		<project><modelVersion>4.0.0</modelVersion><groupId>outside</groupId><artifactId>program</artifactId><version>1</version>
		<dependencies>$(blocks java Java xml)$(blocks java Testing xml)$(blocks spring 'Getting started' xml 1)</dependencies></project>
	END
	mvn -B -q -Dmaven.repo.local="$PWD/m2/repository" org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
	ls target/dependency/synod-{client,junit,spring-boot-starter}-"$version".jar
}

build_programs() {
	local main lock libraries=("$PWD"/root/usr/lib/*-linux-gnu)
	cc "$top/examples/c/quickstart.c" -Iroot/usr/include -L"${libraries[0]}" -Wl,-rpath,"${libraries[0]}" -lsynod -o quickstart
	blocks python Connecting python 1 >program.py
	blocks typescript Connecting js >program.cjs
	main=$(blocks java Connecting java 1)
	lock=$(blocks java Locks java 1)
	echo "${main/'// one of the following examples'/"$lock"}" >Main.java
	javac -cp 'jars/*' Main.java
}

run_programs() {
	local jars
	synod status --wait 60
	./quickstart 127.0.0.1:7400 | grep 'greeting = hello'
	venv/bin/python -I program.py | grep blue
	node program.cjs | grep -x hello
	for jars in jars target/dependency; do
		java -cp "$jars/*:." Main
		[ "$(synod get /report)" = 'done' ]
		synod delete /report
	done
}

# In namespaces of its own, which end all processes and mounts.
use_servers() {
	local image command
	PATH=$PWD/root/usr/bin:$PWD/root/usr/sbin:$PATH
	ip link set lo up
	synodd --data data &
	run_programs
	kill $!
	wait $!

	image=$(docker image mount "synod:$version")
	mount --mkdir -t proc proc "$image/proc"
	read -ra command < <(docker image inspect -f '{{.Config.User}} {{join .Config.Cmd " "}}' "synod:$version")
	[ "${command[0]}" = 65532:65532 ]
	chroot --userspec "${command[0]}" "$image" "${command[@]:1}" --tls=off &
	run_programs
	kill $!
	wait $!
}

if [ $# = 1 ]; then
	cd "$1"
	use_servers
	exit 0
fi
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
cd "$place"
install_files
resolve_with_maven
build_programs
unshare --net --pid --mount-proc --fork --kill-child bash "$top/tests/packaging/install/artifacts.sh" "$place"
echo "artifacts: passed"
