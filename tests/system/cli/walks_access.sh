#!/usr/bin/env bash
# Commands that walk a deep tree show the same with and without the permission to watch it, and nothing that is hidden.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

ensemble_start a
ensemble_user watcher read,watch / none /guarded/a/b/c/d/hidden read,watch /guarded/a/b/c/d/hidden/shown
ensemble_user reader read / none /guarded/a/b/c/d/hidden read /guarded/a/b/c/d/hidden/shown
drive_with_library tests/system/cli/walks.py permissions
