#!/usr/bin/env bash
# A project outside the checkout fetches the module from a local git URL, and runs every block of docs/using/go.md.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/go.sh
. tests/support/go.sh
need_tool git
need_namespaces --net # the page names a fixed port
ip link set lo up

ensemble_start a
repository=$ENSEMBLE_DIR/synod
export GIT_CONFIG_GLOBAL=$ENSEMBLE_DIR/gitconfig GIT_ALLOW_PROTOCOL=https:file GOPRIVATE=${GO_MODULE%/client/go}
git config --global "url.file://$repository.insteadOf" "https://${GOPRIVATE%.git}"
git config --global --add "url.file://$repository.insteadOf" "https://$GOPRIVATE"
git init -q -b main "$repository"
cp -r --parents LICENSE client/go "$repository"
git -C "$repository" add .
git -C "$repository" -c user.name=test -c user.email=test@example.org commit -qm test

mkdir "$ENSEMBLE_DIR/project"
GOPATH=$ENSEMBLE_DIR/gopath SYNODD=$SYNOD_BIN/synodd TMPDIR=$ENSEMBLE_DIR \
	python3 -B tests/system/go/outside.py "$GO_MODULE" "$ENSEMBLE_SYNOD" "$ENSEMBLE_DIR/project"
