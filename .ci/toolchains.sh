#!/usr/bin/env bash
# Installs the compilers and runtimes that Synod targets from conda-forge, for a system that lacks them.
# It prints the directory to put first in PATH.
#
#     PATH=$(.ci/toolchains.sh /opt/synod-toolchains):$PATH
set -eu
place=$(realpath -m "${1:?usage: toolchains.sh DIRECTORY}")
micromamba create -y -q -p "$place/conda" --override-channels -c conda-forge "gxx_impl_linux-$(uname -m | sed s/x86_64/64/)=16" \
	python=3.15 go-nocgo=1.27 openjdk=25 maven=3.10 nodejs=26 cmake=4.4 >&2

# Only these programs, so that the system keeps its own openssl, curl and others.
mkdir -p "$place/bin"
for program in python3 python3.15 go gofmt java javac jar mvn node npm cmake; do
	ln -sf "$place/conda/bin/$program" "$place/bin/"
done

# Synod is built with the system's libraries.
triplet=$(uname -m)-linux-gnu
for program in cc gcc c++ g++; do
	printf '#!/bin/sh\nexec %q --sysroot=/ -idirafter /usr/include/%s -B/usr/lib/%s -Wl,-rpath-link,/usr/lib/%s "$@"\n' \
		"$place/conda/bin/$(uname -m)-conda-linux-gnu-$program" "$triplet" "$triplet" "$triplet" >"$place/bin/$program"
	chmod +x "$place/bin/$program"
done
echo "$place/bin"
