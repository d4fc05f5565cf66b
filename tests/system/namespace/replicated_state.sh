#!/usr/bin/env bash
# Code that applies writes does not compile if it reads a member's history, settings or write buffer.
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# compiles_in FILE EXPRESSION: with the flags that the Makefile gives that source of the namespace.
compiles_in() {
	printf '#include "server/namespace/state.h"\nstatic inline uint64_t probe(struct namespace *n) { return %s; }\n' "$2" >"$work/probe.h"
	env -u MAKEFLAGS -u B make -B DEPS=no BUILD="$work" FLAVOUR=release CFLAGS="-O0 -include $work/probe.h" \
		"$work/release/obj/server/namespace/$1.o" >"$work/log" 2>&1
}

failure_context() { cat "$work/log"; }

[ "$(echo '__has_attribute(unavailable)' | cc -E -P -)" = 1 ] || skip "the compiler lacks the attribute 'unavailable'"
compiles_in op/op_list 'n->revision + n->options.cut_nodes' || fail "a write cannot read the replicated state"
compiles_in op/op_log 'n->history.from' || fail "a read cannot use the history"
for expression in 'n->history.from' 'namespace_history_from(n)' 'n->options.cache_bytes' 'n->deferred.lacks_space'; do
	! compiles_in op/op_list "$expression" || fail "a write can read $expression"
	grep -q 'differs between members' "$work/log" || fail "$expression fails for another reason"
done
