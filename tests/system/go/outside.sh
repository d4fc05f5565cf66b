#!/usr/bin/env bash
# A project outside the checkout fetches both modules from a local git URL, and runs every block of docs/using/go.md.
# test: suite=nightly needs=go-modules
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/go.sh
. tests/support/go.sh
need_tool git
need_grpc
need_namespaces --net # the page names a fixed port
ip link set lo up

ensemble_start a
# The gRPC module names a released commit of the main module, so the repository has the checkout's history.
repository=$ENSEMBLE_DIR/synod
export GIT_CONFIG_GLOBAL=$ENSEMBLE_DIR/gitconfig GIT_ALLOW_PROTOCOL=https:file REPOSITORY=file://$repository GOSUMDB=off
git config --global safe.directory '*'
git clone -q --shared --no-checkout . "$repository" || skip_without "the git history" "a clone of the repository"
git -C "$repository" update-ref refs/heads/main HEAD
git -C "$repository" symbolic-ref HEAD refs/heads/main
cp -r --parents LICENSE client/go "$repository"
git -C "$repository" add .
git -C "$repository" -c user.name=test -c user.email=test@example.org commit -qm test
git -C "$repository" tag -f "client/go/v$(sed -n 's/^VERSION *:= *//p' Makefile)" # which it names after a change of the path

# The cache keeps gRPC and its compiled packages, but nothing of an earlier run's repository.
rm -rf "$GOPATH"/pkg/mod/{"${GO_MODULE%/*}",cache/vcs,cache/download/"${GO_MODULE%/*}"}
mkdir "$ENSEMBLE_DIR/project"
cp tests/system/go/outside/go.{mod,sum} "$ENSEMBLE_DIR/project"
(cd "$ENSEMBLE_DIR/project" && go mod download) || skip_without "Prometheus' client" "make go-modules downloads it"
SYNODD=$SYNOD_BIN/synodd TMPDIR=$ENSEMBLE_DIR \
	python3 -B tests/system/go/outside.py "$ENSEMBLE_SYNOD" "$GO_MODULE" "$ENSEMBLE_DIR/project"
