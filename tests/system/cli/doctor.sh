#!/usr/bin/env bash
# `synod doctor` finds what is wrong with real members, their machine and certificates, and says what to do.
# test: suite=gate-asan
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool openssl openssl

# finds CODE PATTERN: this is wrong, as soon as the others have a leader again, and advice follows.
finds() {
	(until_true says "$@") || fail "$(cat "$out/found")"
}

says() {
	local code=0
	synod doctor -q >"$out/found" || code=$?
	[ "$code" = "$1" ] && grep -A 1 -e "^FAIL  $2" "$out/found" | grep -q '^      [a-z`]'
}

# Whether this machine's clock is synchronised, or its disk slow, is nothing that a test decides.
is_fine() {
	synod doctor -q >"$out/found" || true
	! grep '^FAIL' "$out/found" | grep -qv -e 'this machine: clock:' -e '^FAIL  [abc]: \(disk\|stalls\):'
}

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
(until_true is_fine) || fail "$(cat "$out/found")"
SYNOD_ENDPOINTS=127.0.0.1:$(free_port),$ENDPOINTS finds 1 "127.0.0.1:[0-9]*: health: no longer belongs to a member"
synod doctor --timeout 30 --json >"$out/json" || true
python3 - "$out/json" "${MEMBER_PID[b]}" <<-'END'
	import json, sys
	findings = json.load(open(sys.argv[1]))["findings"]
	checks = [(one["subject"], one["check"]) for one in findings]
	assert [check for check in checks if check[0] in "abc"] == [
	    (name, check) for name in "abc" for check in ("health", "disk", "stalls", "clock", "certificate")], checks
	assert ("synodd %s here" % sys.argv[2], "space") in checks, checks
	assert all(one["fine"] == (one["next"] is None) for one in findings)
END

# An audit log that is enabled one member at a time; a new member is told to enable it too.
member_stop a
member_start a --audit "$out/a.audit"
synod status --wait 60 >/dev/null
finds 1 'ensemble: settings: audit differs between the members: a=FILE b=off c=off'
for name in b c; do
	member_stop "$name"
	member_start "$name" --audit "$out/$name.audit"
	synod status --wait 60 >/dev/null
done
(until_true is_fine) || fail "$(cat "$out/found")"
synod member add new "127.0.0.1:$(free_port)" --learner --json 2>"$out/advice" |
	jq -e '.shared_settings == "audit = FILE\n"'
has "$out/advice" '^  audit = FILE$' || fail "$(cat "$out/advice")"
synod member remove new

# A member that may open few files; then none that answers.
prlimit --pid "${MEMBER_PID[b]}" --nofile=200:200
finds 1 "synodd ${MEMBER_PID[b]} here: descriptors: [0-9]* of 200 are in use"
member_kill b
finds 1 "${MEMBER_CLIENTS[b]}: health: does not respond"
finds 1 'ensemble: quorum: 2 of 3 voters are active'
member_kill c
finds 7 'ensemble: quorum: 1 of 3 voters is active'

# A member on a machine whose clock is an hour ahead.
"${CC:=cc}" -D_GNU_SOURCE -shared -fPIC -o "$out/ahead.so" tests/preload/ahead.c -ldl
LD_PRELOAD=$out/ahead.so member_start c
finds 1 'c: clock: is at least [0-9.]* s ahead of this machine'

# Certificates that end soon: the member's, and the own one.
port=$(free_port)
synod init "$out/closed" --days 10 --member "d=localhost:$port" >/dev/null
member_spawn d "$SYNOD_BIN/synodd" -f "$out/closed/d/synod.conf" --http off
unset SYNOD_ENDPOINTS
export SYNOD_CREDENTIALS=$out/closed/admin/credentials
synod status --wait 30 >/dev/null
finds 1 'd: certificate: expires in 9 days'
finds 1 '.*/admin.crt: certificate: expires in 9 days'

# A CA is reported 180 days ahead, also if the own certificate expires before it.
trust_ca_for_days() {
	openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -days "$1" \
		-keyout "$out/other.key" -out "$out/other.crt" 2>/dev/null
	cat "$out/closed/authority/members.crt" "$out/other.crt" >"$out/closed/admin/members.crt"
}
trust_ca_for_days 179
finds 1 '.*/members.crt: certificate: CA "other" expires in 17[89] days'
trust_ca_for_days 182
finds 1 '.*/admin.crt: certificate: expires in 9 days'
! has "$out/found" 'CA "other"' || fail "$(cat "$out/found")"
