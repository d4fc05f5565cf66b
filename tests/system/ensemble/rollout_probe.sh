#!/usr/bin/env bash
# /readyz?rollout first passes when another member can stop, and then survives the loss of one.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool curl curl
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# answers MEMBER PATTERN: the pattern matches a line of the body, or the status.
answers() {
	member_curl "$1" admin '/readyz?rollout' -w '%{http_code}\n' | grep "$2"
}

only_one_is_ready() {
	{ answers a ^200 && answers b 'too few voters'; } || { answers b ^200 && answers a 'too few voters'; }
}

# A member stays ready after it has led, so an attempt with two elections proves nothing.
restart_a_bare_majority() {
	for name in a b; do member_kill "$name"; done
	for name in a b; do member_start "$name"; done
	for name in a b; do until_true answers "$name" '^200\|too few voters'; done
	only_one_is_ready
}

ensemble_start a b c
for name in a b c; do until_true answers "$name" ^200; done

: the loss of one member leaves the others ready
member_kill c
for name in a b; do
	until_true member_curl "$name" admin /readyz -f
	until_true answers "$name" ^200
done

: without a quorum no member is ready, not even just after its start
member_kill b
until_true answers a ^503
member_kill a
member_start a
members_listen 60
answers a ^503
member_start b

: of a bare majority only the leader becomes ready, until the third member returns
restart_a_bare_majority || restart_a_bare_majority || restart_a_bare_majority
member_start c
for name in a b c; do until_true answers "$name" ^200; done
