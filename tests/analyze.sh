#!/usr/bin/env bash
# Static analysis: clang-tidy for C, Checkstyle for Java, flake8 for Python, and mypy for Python outside tests/.
#
#     make analyze                  every source that tests/analyze-exempt.txt does not list
#     make analyze FILES="a.c b.py" these files, exempt or not
#     make analyze ANALYZED=COMMIT  repeat the slow path-sensitive checks only for files that differ from COMMIT
#
# `make lint-java` checks the Java client, whose syntax is too new for Debian's Checkstyle.
# The Makefile passes the compiler's flags in ANALYZE_FLAGS.
set -u
cd "$(dirname "$0")/.." || exit 1
: "${ANALYZE_FLAGS:?is not set: run make analyze}"
exempt=tests/analyze-exempt.txt
failed=0
cache=$(mktemp -d)
trap 'rm -rf "$cache"' EXIT

sources() {
	find shared server client tests examples etc -type f \( -name '*.[ch]' -o -name '*.py' -o -name '*.java' \) \
		! -path 'tests/data/*' ! -path 'tests/fuzz/corpus/*' ! -path 'client/java/*' ! -path 'tests/conformance/adapters/java/*' | sort
}

# An entry that outlives its file would exempt a new file of the same name.
check_exemptions() {
	local stale
	stale=$(grep -v '^#' "$exempt" | grep -vxFf <(sources))
	[ -z "$stale" ] && return
	printf '%s lists files that do not exist:\n%s\n' "$exempt" "$stale" >&2
	return 1
}

# tidy FILE: prints the findings in one piece, because several run in parallel.
# shellcheck disable=SC2317 # called through xargs
tidy() {
	local flags output options=(--quiet)
	read -ra flags <<<"$ANALYZE_FLAGS"
	# The default of 225,000 states per function takes three times as long.
	flags+=(-Xclang -analyzer-config -Xclang max-nodes=40000)
	# This header tells the analyzer that a failed cmocka assertion does not return.
	[[ $1 != tests/* ]] || ! grep -q 'assert_\|fail_msg' "$1" || flags+=(-include tests/support/analyzer.h)
	! grep -qxF "$1" "$UNCHANGED" || options+=('--checks=-clang-analyzer-*')
	output=$(clang-tidy-22 "${options[@]}" "$1" -- -x c "${flags[@]}" 2>&1) && return
	grep -v ' generated\.$' <<<"$output" >&2
	return 1
}
export -f tidy

# Without that commit, the list is empty.
export UNCHANGED=$cache/unchanged
if [ -n "${ANALYZED:-}" ] && git diff --name-only --no-renames "$ANALYZED" -- >"$cache/changed"; then
	git ls-files | grep -vxFf "$cache/changed"
fi >"$UNCHANGED"

files=("$@")
if [ $# = 0 ]; then
	check_exemptions || failed=1
	mapfile -t files < <(sources | grep -vxFf "$exempt")
fi

c=()
java=()
python=()
typed=()
is_package_named=
for file in "${files[@]}"; do
	case $file in
	*.[ch]) c+=("$file") ;;
	*.java) java+=("$file") ;;
	tests/*.py) python+=("$file") ;;
	client/python/synod/*.py) python+=("$file") is_package_named=yes ;;
	*.py) python+=("$file") typed+=("$file") ;;
	*) echo "$file: not C, Java or Python" >&2 && failed=1 ;;
	esac
done

# shellcheck disable=SC2016 # the inner shell expands it
[ ${#c[@]} = 0 ] || printf '%s\0' "${c[@]}" | xargs -0 -n 1 -P "$(nproc)" bash -c 'tidy "$1"' tidy || failed=1
[ ${#java[@]} = 0 ] || checkstyle -c .checkstyle.xml "${java[@]}" >"$cache/java" 2>&1 || { cat "$cache/java" >&2; failed=1; }
[ ${#python[@]} = 0 ] || flake8 "${python[@]}" || failed=1
# Applications check their code against the package, so it is checked as a whole and without exceptions.
[ -z "$is_package_named" ] || mypy --strict --no-error-summary --cache-dir="$cache" client/python/synod || failed=1
# One at a time: two scripts may have the same name.  Imported modules are read but not judged.
for file in "${typed[@]}"; do
	MYPYPATH=client/python mypy --strict --allow-untyped-calls --follow-imports=silent --no-error-summary \
		--cache-dir="$cache" "$file" || failed=1
done

[ "$failed" = 0 ] && echo "analyze: no findings in ${#c[@]} C, ${#java[@]} Java and ${#python[@]} Python files"
exit "$failed"
