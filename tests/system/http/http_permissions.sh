#!/usr/bin/env bash
# Permission on a path or service is enough for the REST and Consul routes to it, and for nothing else. Removals and
# failing checks succeed at a quota and on a full disk, and reads at the limit for watches.
# test: subject=access
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ENSEMBLE_SECURE=yes
MEMBER_HTTP[a]=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http "${MEMBER_HTTP[a]}") # without DNS, whose watches would be counted
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
use=read,write,create,delete,lock,watch
ensemble_user team $use /team/app none /team/app/secret $use /services/web
ensemble_user reader read /team/app read /services/web
ensemble_user locker lock /team/app
ensemble_user other $use /other $use /services/other

drive tests/system/http/http_permissions.py permissions
drive tests/system/http/http_permissions.py quota
drive tests/system/http/http_permissions.py fill
member_stop a
member_start a --limit-watches 1
ensemble_serves a
drive tests/system/http/http_permissions.py watch_limit
member_stop a
member_start a --space-reserve-bytes 1024G
ensemble_serves a
drive tests/system/http/http_permissions.py full_disk
member_stop a
