#!/usr/bin/env bash
# Installs the Python package with pip in each supported way, into clean virtual environments.
# The build tools are downloaded once, and pip then works without an index.
# Only the sdist compiles the library; a checkout is built from the same list of files.  Part of `make installcheck`.
# The wheel also runs in a mount namespace without the system's OpenSSL.
set -eu
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
: "${MAKE_PROGRAM:=make}" "${BUILD:=$PWD/build}"
unset MAKEFLAGS MAKELEVEL MFLAGS PYTHONPATH LD_LIBRARY_PATH PKG_CONFIG_SYSROOT_DIR "${!SYNOD_@}"
library=$BUILD/release/libsynod.so.1
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT
export SYNODD=$BUILD/release/synodd PYTHONDONTWRITEBYTECODE=1

quietly() {
	"$@" >"$place/log" 2>&1 || { cat "$place/log"; fail "failed: $*"; }
}

# refused MESSAGE COMMAND...
refused() {
	! "${@:2}" >"$place/log" 2>&1 || fail "succeeded: ${*:2}"
	grep -q "$1" "$place/log" || { cat "$place/log"; fail "no message '$1' from: ${*:2}"; }
}

# pip_in ENVIRONMENT ARGUMENT...: the environment is created empty, without pip or setuptools.
pip_in() {
	[ -d "$place/$1" ] || /usr/bin/python3 -m venv --without-pip "$place/$1"
	/usr/bin/python3 -m pip --python "$place/$1/bin/python" "${@:2}"
}

# use ENVIRONMENT: type-checks and runs an application's tests.  Debian's pytest is added after the installed package.
use() (
	cd "$place"
	quietly mypy --strict --python-executable "$1/bin/python" test_application.py
	echo /usr/lib/python3/dist-packages >"$(echo "$1"/lib/python3*/site-packages)/zz-debian.pth"
	quietly "$1/bin/python" -m pytest -W error -p no:cacheprovider test_application.py
	echo "pip: works from $1"
)

# hatch_in PROJECT ARGUMENT...: builds the package in that directory, as `make wheel` does.
hatch_in() (
	cd "$1"
	"$BUILD/wheel-tools/bin/python" -m hatchling build "${@:2}"
)

# check_native DIRECTORY: the package's libsynod is stripped, and calls its own functions.
check_native() {
	local file=$1/libsynod.so.1
	! readelf -S "$file" | grep '\.debug_\|\.symtab' || fail "$file is not stripped"
	! readelf -r "$file" | grep 'JUMP_SLO.* synod_' || fail "another libsynod could replace these functions"
}

cp tests/packaging/pip/test_*.py "$place"
before=$(find client/python "$BUILD/release" -type f | sort)

quietly "$MAKE_PROGRAM" "BUILD=$BUILD" wheel
# If pyproject.toml pins another hatchling than the requirements do, pip will not find it.  `pip install -e` needs editables.
quietly /usr/bin/python3 -m pip download --only-binary :all: -d "$place/tools" -c client/python/wheel-requirements.txt hatchling editables==0.6
unset "${!PIP_@}"
export PIP_CONFIG_FILE=/dev/null PIP_NO_INDEX=1 PIP_FIND_LINKS=$place/tools PIP_NO_CACHE_DIR=1 PIP_DISABLE_PIP_VERSION_CHECK=1
auditwheel=(env "PATH=$BUILD/wheel-tools/bin:$PATH" python -m auditwheel)
wheel=$(echo "$BUILD"/wheel/*.whl)
sdist=$(echo "$BUILD"/wheel/*.tar.gz)
/usr/bin/python3 tests/packaging/pip/check_wheel.py "$wheel" "$place/unpacked"
check_native "$place/unpacked/synod/_native"
tag=$(basename "${wheel##*-}" .whl)
quietly "${auditwheel[@]}" show "$wheel"
tr '\n' ' ' <"$place/log" | grep -q "consistent with the following platform tag: \"$tag\"" ||
	{ cat "$place/log"; fail "the wheel's tag $tag is not the one that auditwheel finds"; }
quietly pip_in wheel install "$wheel"
use wheel
selection=
have_namespaces "the wheel without the system's libraries" --mount --map-root-user || selection="not bare_machine"
(cd "$place" && quietly wheel/bin/python -m pytest -W error -p no:cacheprovider -k "$selection" test_manylinux.py)
quietly pip_in wheel uninstall -y synod
[ -z "$(find "$place/wheel" -iname '*synod*' ! -name "${place##*/}")" ] || fail "uninstall left files"

# Another directory, time and umask give the same archives.
(umask 077 && tar -xzmf "$sdist" -C "$place" --no-same-permissions)
SYNOD_LIBRARY=$library quietly hatch_in "$place"/synod-*/ -d "$place/again"
[ -f "$(echo "$place"/again/synod-*-py3-none-linux_*.whl)" ] || fail "the wheel is not for any Python on this platform: $(ls "$place/again")"
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-315532800} quietly "${auditwheel[@]}" repair -w "$place/again" "$place"/again/*.whl
diff -r -x '*-linux_*.whl' "$BUILD/wheel" "$place/again" || fail "the archives are not reproducible"

CFLAGS='-O0 -U_FORTIFY_SOURCE' quietly pip_in sdist install "$sdist"
check_native "$place"/sdist/lib/python3*/site-packages/synod/_native
use sdist

SYNOD_LIBRARY=$library quietly pip_in folder install client/python/
use folder

SYNOD_LIBRARY=$library quietly pip_in editable install -e client/python/
use editable
[ "$("$place/editable/bin/python" -c 'import synod; print(synod.__path__[0])')" -ef client/python/synod ] ||
	fail "the editable installation does not use the source directory"

if git rev-parse HEAD >/dev/null 2>&1; then
	url="git+file://$PWD@$(git rev-parse HEAD)#subdirectory=client/python"
	CC=missing-compiler refused ' gcc\b\|program missing-compiler' pip_in git install "$url"
	SYNOD_LIBRARY=$library quietly pip_in git install "$url"
	use git
else
	skip_part "installing from a git URL needs a git repository"
fi

mkdir -p "$place/a/b"
cp -r client/python "$place/a/b"
backend=(hatch_in "$place/a/b/python" -t wheel -d "$place/refused")
refused 'set SYNOD_LIBRARY' "${backend[@]}"
SYNOD_LIBRARY=/missing refused 'not a file' "${backend[@]}"
SYNOD_LIBRARY=$PWD/LICENSE refused 'cannot put .* into a wheel' "${backend[@]}"
SYNOD_LIBRARY=$(cc -print-file-name=libssl.so) refused 'does not work with this libsynod' "${backend[@]}"
SYNOD_LIBRARY=$place/unpacked/synod/_native/libsynod.so.1 refused 'does not work with this libsynod' "${backend[@]}"
SYNOD_LIBRARY=$library quietly pip_in copy install "$place/a/b/python"
sed -i 's/^version = .*/version = "99.0.0"/' "$place/a/b/python/pyproject.toml"
SYNOD_LIBRARY=$library refused 'but this package is 99.0.0' "${backend[@]}"

[ "$before" = "$(find client/python "$BUILD/release" -type f | sort)" ] || fail "pip wrote into the source tree"
echo "pip: passed"
