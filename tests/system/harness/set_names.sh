#!/usr/bin/env bash
# etc/release/set_names.py changes every use of a published name and nothing else, in a copy of the checkout.
# test: subject=packaging
set -eu -o pipefail
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool git
need_tool gofmt "Go 1.27"
git rev-parse HEAD >/dev/null 2>&1 || skip_without "the git history" "a clone of the repository"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git ls-files -z ':!server' ':!tests/data' ':!tests/fuzz' ':!*/set_names.sh' | tar -c --null -T - | tar -x -C "$work"
cd "$work"
git init -q && git add -f .

set_names() { python3 -B etc/release/set_names.py "$@"; }
declare -A old=()
while read -r key _ value; do old[$key]=$value; done < <(set_names)

for bad in --go-module=code.test/synod --maven-group='a b' --npm-name=Synod --image=images.test/synod:1; do
	status=0
	message=$(set_names --image images.test/other --npm-name other "$bad" 2>&1) || status=$?
	[[ $status = 2 && $message == *"${bad%%=*} must have the form"* ]] || fail "$bad: $message"
done
git diff --exit-code

set_names --go-module hub.test/owner/synod/client/go --maven-group test.owner --npm-name @owner/synod --image images.test/owner/synod
root=${old[go-module]%/client/go}
! git grep -F -e "${root%.git}" -e "${old[maven-group]}" -e "${old[maven-group]//.//}" -e "${old[image]}" || fail "an old name is left"
! git grep -wF "${old[npm-name]}" -- '*typescript*' '*.?js' || fail "the old npm name is left"
! git grep -F @owner/synod -- client/java etc/kubernetes || fail "the npm name has replaced another"
grep -x 'module hub.test/owner/synod/client/go' client/go/go.mod
grep -P '^\thub.test/owner/synod/client/go v[0-9.]+$' client/go/synodgrpc/go.mod
grep 'git clone https://hub.test/owner/synod.git' docs/using/libraries.md
[ -z "$(gofmt -l client tests)" ]

# Even a name that occurs everywhere can be changed again.
set_names --npm-name synod
for key in "${!old[@]}"; do set_names "--$key" "${old[$key]}"; done
git diff --exit-code -- ':!*/go.mod'
