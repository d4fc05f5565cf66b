#!/usr/bin/env bash
# Projects outside the checkout run every block of docs/using/java.md: from the package, and from a clone of a local git URL.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/java.sh
. tests/support/java.sh
need_tool git
need_tool mvn "Maven 3.10"
need_namespaces --net # the page names a fixed port
ip link set lo up

ensemble_start a
repository=$ENSEMBLE_DIR/repository
export GIT_CONFIG_GLOBAL=/dev/null REPOSITORY=file://$repository JARS=$JAVA_BUILD/jars
git init -q -b main "$repository"
cp -r --parents LICENSE client/java "$repository"
git -C "$repository" add .
git -C "$repository" -c user.name=test -c user.email=test@example.org commit -qm test

# Maven gets a local repository of its own, with the downloaded artifacts but none of Synod's.
maven=$ENSEMBLE_DIR/maven
cp -rs "$JAVA_BUILD/repository" "$maven"
find "$maven" -mindepth 1 -name 'synod-*' -prune -exec rm -r {} +
mkdir "$ENSEMBLE_DIR/bin" "$ENSEMBLE_DIR/projects"
printf '#!/bin/sh\nexec %q -B --offline -Dmaven.repo.local=%q "$@"\n' "$(command -v mvn)" "$maven" >"$ENSEMBLE_DIR/bin/mvn"
chmod +x "$ENSEMBLE_DIR/bin/mvn"

PATH=$ENSEMBLE_DIR/bin:$PATH SYNODD=$SYNOD_BIN/synodd JAVA_TOOL_OPTIONS="${JAVA[*]:1} -Djava.io.tmpdir=$ENSEMBLE_DIR" \
	python3 -B tests/system/java/outside.py "$ENSEMBLE_SYNOD" "$ENSEMBLE_DIR/projects" "$JAVA_BUILD/runner"
