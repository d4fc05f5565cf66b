#!/usr/bin/env bash
# Builds C and C++ programs with find_package(synod) from the installation at PREFIX, which need not be the
# directory that it was installed for.
#
#     cmake.sh PREFIX
set -eu
prefix=$(realpath "${1:?usage: $0 PREFIX}")
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset LD_LIBRARY_PATH MAKEFLAGS MAKELEVEL MFLAGS
version=$(sed -n 's/^#define SYNOD_VERSION "\(.*\)"/\1/p' client/synod.h)

cat >"$work/program.c" <<'END'
#include <stdio.h>
#include <synod/discovery.h>
int main(void) { return puts(synod_version()) < 0; }
END
cat >"$work/program.cc" <<'END'
#include <iostream>
#include <synod/synod.hpp>
int main()
{
	synodpp::retry_state retry;
	std::cout << synod_version() << '\n';
}
END
cat >"$work/CMakeLists.txt" <<END
cmake_minimum_required(VERSION 4.4)
project(programs C CXX)

foreach(request "99" "0.1;EXACT" "0.1...0.2" "0.1...<$version")
  find_package(synod \${request} QUIET)
  if(synod_FOUND)
    message(FATAL_ERROR "the version \${synod_VERSION} was accepted for \${request}")
  endif()
endforeach()
find_package(synod REQUIRED)
find_package(synod 0.1 REQUIRED)
find_package(synod 0.1...$version REQUIRED)
find_package(synod $version EXACT REQUIRED)

add_executable(shared program.c)
target_link_libraries(shared synod::synod)
add_executable(static program.c)
target_link_libraries(static synod::static)
add_executable(cplusplus program.cc)
target_compile_features(cplusplus PRIVATE cxx_std_17)
target_link_libraries(cplusplus synod::synod)
END

{
	cmake -S "$work" -B "$work/build" -DCMAKE_PREFIX_PATH="$prefix" -DCMAKE_FIND_USE_CMAKE_SYSTEM_PATH=OFF \
		-DCMAKE_MAKE_PROGRAM="$(command -v make)" && cmake --build "$work/build"
} >"$work/log" 2>&1 || { cat "$work/log"; exit 1; }
for program in shared static cplusplus; do
	[ "$("$work/build/$program")" = "$version" ] || { echo "CMake: the program $program failed"; exit 1; }
done
ldd "$work/build/shared" | grep -q "=> $prefix/.*libsynod.so" || { echo "CMake: wrong shared library"; exit 1; }
! ldd "$work/build/static" | grep -q libsynod || { echo "CMake: synod::static links the shared library"; exit 1; }
echo "cmake: passed"
