# Runs tests of the Python package against this build: sourced, not run.
# shellcheck shell=bash
#
#     run_pytest INTERPRETER tests/python/test_NAME.py [OPTION...]
#
# PYTEST_ADDOPTS="-k NAME" selects tests.  tests/python/conftest.py has the fixtures.

# shellcheck source=tests/support/failure.sh
. "${BASH_SOURCE[0]%/*}/failure.sh"
# shellcheck source=tests/support/skip.sh
. "${BASH_SOURCE[0]%/*}/skip.sh"
# shellcheck source=tests/support/sanitizer.sh
. "${BASH_SOURCE[0]%/*}/sanitizer.sh"

run_pytest() {
	local bin path=$PWD/client/python
	bin=$(realpath "$SYNOD_BIN")
	! is_sanitized || path+=:$PWD/tests/python/sanitized
	# Bytecode is cached in the build directory.
	env -u PYTHONDONTWRITEBYTECODE PYTHONPYCACHEPREFIX="$bin/pycache" PYTHONPATH="$path" \
		SYNOD_LIBRARY="$bin/libsynod.so.1" SYNODD="$bin/synodd" PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 \
		"${SYNOD_PYTHON[@]/#python3/$1}" -X dev -W error -m pytest -c tests/python/pytest.ini "${@:2}"
}
