#!/usr/bin/env bash
# An ensemble that encrypts: made by one command, closed to everybody without a certificate, and open while
# certificates change.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_prepare
base=$ENSEMBLE_DIR
out=$base/out
mkdir "$out"
PATH=$SYNOD_BIN:$PATH
place=$base/the\ ensemble # a name that has to be quoted

member_up() {
	member_spawn "$1" synodd -f "$place/$1/synod.conf" "${@:2}"
}

# refuses WORDS COMMAND...: it fails, and says WORDS.
refuses() {
	local words=$1
	shift
	! "$@" >"$out/refused" 2>&1 || fail "not refused: $*"
	grep -qF -- "$words" "$out/refused" || fail "$*: no \"$words\" in: $(cat "$out/refused")"
}

log_has() {
	grep -q "$2" "$base/$1.log"
}

# copy_without_data DIRECTORY: the running members create and delete files in their data directories.
copy_without_data() {
	mkdir "$1"
	tar -C "$place" --exclude=data -cf "$1.tar" .
	tar -C "$1" -xf "$1.tar"
}

set -x
members=
for name in a b c; do members+=,$name=127.0.0.1:$(free_port); done
synod init "$place" --member "${members#,}" >"$out/steps"

# What it printed works as it is.
grep '^synodd ' "$out/steps" >"$out/starts"
[ "$(wc -l <"$out/starts")" = 3 ]
while IFS= read -r line; do
	eval "exec $line" </dev/null >>"$base/members.log" 2>&1 &
	MEMBER_PID[m$!]=$!
done <"$out/starts"
eval "$(grep '^export ' "$out/steps")"
synod status --wait 30
synod set /hello world
[ "$(synod get /hello)" = world ]
for name in "${!MEMBER_PID[@]}"; do kill "${MEMBER_PID[$name]}"; done
wait
MEMBER_PID=()
for name in a b c; do member_up "$name"; done
synod status --wait 30

# A configuration that names the certificate of another member.
sed 's/"a\.\(crt\|key\)"/"..\/b\/b.\1"/' "$place/a/synod.conf" >"$place/a/wrong.conf"
synodd -f "$place/a/wrong.conf" -n 2>&1 | grep -q 'b\.crt is issued to "b": other members will reject it for member "a"'
[ "$(synodd -f "$place/a/synod.conf" -n 2>&1)" = "configuration is valid" ]

# Another client; and whoever has no certificate, or speaks plain text.
(cd "$place" && synod cert issue ann) >"$out/ann"
refuses "DENIED" synod --credentials "$place/ann/credentials" get /hello
synod access grant ann read,watch /
synod --credentials "$place/ann/credentials" get /hello
refuses "no password yet" synod --credentials "$place/ann/credentials" user passwd ann --file <(echo 'correct horse')
refuses "a user with this name already exists" synod role add admin ann
[ "$(cd "$place" && synod cert issue 'Мария Кюри')" = "'./Мария Кюри/credentials'" ]
synod access grant 'Мария Кюри' read /hello
synod --credentials "$place/Мария Кюри/credentials" get /hello
# What it runs has the same credentials, wherever it works.
(cd "$place" && env -u SYNOD_CREDENTIALS "$SYNOD_BIN/synod" --credentials admin/credentials \
	run --service web --port 80 -- sh -c 'cd / && synod get /hello')
refuses "is reserved" synod cert issue everyone --dir "$place"
plain() { env -u SYNOD_CREDENTIALS "$SYNOD_BIN/synod" -e "${members##*=}" "$@"; }
refuses "protocol mismatch: ${members##*=}: the member refused the connection: this port requires TLS" plain get /hello
until_true log_has c "the peer does not use TLS"

refuses "the member requires a client certificate" env SYNOD_CREDENTIALS= SYNOD_AUTHORITY="$place/ann/members.crt" \
	"$SYNOD_BIN/synod" -e "${members##*=}" get /hello

# Certificates of another ensemble, either way round; one that was for members; one that has ended.
synod init "$base/other" --member "a=127.0.0.1:$(free_port)" >"$out/other"
refuses "a password is set without a user" env SYNOD_PASSWORD=secret synod get /hello
refuses "which is not a trusted CA" synod --credentials "$base/other/admin/credentials" -e "${members##*=}" get /hello
refuses "does not trust the CA of this client's certificate" env SYNOD_CERTIFICATE="$base/other/admin/admin.crt" \
	SYNOD_KEY="$base/other/admin/admin.key" "$SYNOD_BIN/synod" get /hello

# A client's certificate makes no member, nor does that of another member.
kill "${MEMBER_PID[b]}"
wait "${MEMBER_PID[b]}"
member_up b --tls-certificate "$place/ann/ann.crt" --tls-key "$place/ann/ann.key"
until_true log_has a "TLS handshake with a member failed: the other member's certificate"
kill "${MEMBER_PID[b]}"
wait "${MEMBER_PID[b]}" || true
member_up b --tls-certificate "$place/c/c.crt" --tls-key "$place/c/c.key"
until_true log_has a "certificate is for 'c', but it identifies itself as member 'b'"
kill "${MEMBER_PID[b]}"
wait "${MEMBER_PID[b]}" || true
member_up b
synod status --wait 30

# A key that others can read stops the start, with the command that mends it.
kill "${MEMBER_PID[c]}"
wait "${MEMBER_PID[c]}"
chmod 644 "$place/c/c.key"
refuses "chmod 600" synodd -f "$place/c/synod.conf"
chmod 600 "$place/c/c.key"
member_up c
synod status --wait 30

# Renewed while clients work: none of them notices, and new connections see the new ones.
synod bench mixed --seconds 4 --warmup 0 --nodes 100 --json >"$out/bench" &
load=$!
MEMBER_PID[load]=$load
before=$(synod cert show "$place/a/a.crt")
for _ in 1 2 3; do
	for name in a b c admin; do synod --timeout 30 cert renew "$name" --dir "$place" --days 300; done
	sleep 0.5
done
[ "$before" != "$(synod cert show "$place/a/a.crt")" ]
for name in a b c; do until_true log_has "$name" "reloaded the certificates"; done
kill -HUP "${MEMBER_PID[a]}"
wait "$load"
unset "MEMBER_PID[load]"
if grep -q '"errors":[1-9]' "$out/bench"; then fail "calls failed: $(cat "$out/bench")"; fi
synod status --wait 30

# One that ends soon is spoken of, and `renew` without a name finds it.
synod --timeout 30 cert renew a --dir "$place" --days 10
until_true log_has a "this member's certificate expires in"
synod --timeout 30 status | grep "a: this member's certificate expires in"
[ "$(synod --timeout 30 cert renew --dir "$place")" = "$place/a/a.crt" ]

# A member that moves needs one for its new address; a client has none.
copy_without_data "$out/moving"
synod --timeout 30 cert renew --member a=moved.example:7400 --dir "$out/moving" >/dev/null
synod cert show "$out/moving/a/a.crt" 2>/dev/null | grep -q ' moved.example$'
cmp "$place/a/a.key" "$out/moving/a/a.key"
refuses 'this is a client' synod --timeout 30 cert renew --member admin=moved.example:7400 --dir "$out/moving"

# Members that join bring a certificate, too.
synod cert issue --member "d=127.0.0.1:$(free_port)" --dir "$place" >"$out/joining"
refuses "is a new data directory: list the initial members" timeout 20 "$SYNOD_BIN/synodd" -f "$place/d/synod.conf"
read -ra command <<<"$(synod member add d "127.0.0.1:$(free_port)" 2>"$out/elsewhere")" # not from there
grep -q 'needs a certificate: run .synod cert issue --member d=' "$out/elsewhere"
(cd "$place" && exec "$SYNOD_BIN/${command[0]}" "${command[@]:1}" </dev/null >>"$base/d.log" 2>&1) &
MEMBER_PID[d]=$!
votes() { synod member list | grep -q '^d .* voter  *[0-9]'; }
until_true votes
synod status --wait 30
kill "${MEMBER_PID[d]}"
wait "${MEMBER_PID[d]}"
member_up d
synod status --wait 30

# New credentials do not name a member that is in the directory, but not in the ensemble.
copy_without_data "$out/changed"
synod cert issue --member e=127.0.0.1:9 --dir "$out/changed"
sed -i 's/^endpoints = .*/&,127.0.0.1:9/' "$out/changed/admin/credentials"
synod --timeout 30 cert issue eve --dir "$out/changed"
grep -q "^endpoints = .*$(sed -n 's/^clients = "\(.*\)"/\1/p' "$place/d/synod.conf")" "$out/changed/eve/credentials"
! grep -q '127.0.0.1:9$' "$out/changed/eve/credentials" || fail "a former member is among the endpoints"

# Revoked: refused with the reason, and what was connected is not any more.
synod -v --credentials "$place/ann/credentials" watch /hello >"$out/watch" 2>&1 &
MEMBER_PID[watcher]=$!
(cd "$place" && synod cert revoke ann) >"$out/revoked"
synod stat "$(cat "$out/revoked")" >/dev/null
refused_ann() {
	! synod --credentials "$place/ann/credentials" get /hello >"$out/refused" 2>&1 &&
		grep -q "this client's certificate is revoked" "$out/refused"
}
until_true refused_ann
until_true grep -q "revoked" "$out/watch"
kill_own TERM "${MEMBER_PID[watcher]}" # it may have ended by itself
unset "MEMBER_PID[watcher]"
synod get /hello

# Which are revoked is said as long as the ensemble has it so, also to who has only the directory.
state_of_ann() { synod --timeout 30 cert ls --dir "$place" | awk '$1 == "ann" { print $4 }'; }
[ "$(state_of_ann)" = revoked ]
[ "$(env -u SYNOD_CREDENTIALS "$SYNOD_BIN/synod" --timeout 30 --json cert ls --dir "$place" | grep -c '"revoked":true')" = 1 ]
synod --timeout 30 cert show "$place/ann/ann.crt" | grep -q ' revoked '
synod delete -q "$(cat "$out/revoked")"
[ "$(state_of_ann)" = - ]
(cd "$place" && synod cert issue bob --days 10 && synod cert revoke bob) >/dev/null
[ -z "$(synod --timeout 30 cert renew --dir "$place")" ] # but by his name
synod --timeout 30 cert renew bob --dir "$place"
synod -e "127.0.0.1:$(free_port)" cert ls --dir "$place" >"$out/listed" 2>"$out/unknown"
grep -q '^ann .* - ' "$out/listed"
grep -q '^synod: revoked certificates: status unknown: 127.0.0.1:[0-9]*: connection refused' "$out/unknown"

# A thousand clients lose their leader, and none its session, though each has to log in again.
synod access grant crowd all /
token=$(synod user token crowd)
"${CC:-cc}" -std=c23 -D_GNU_SOURCE -Wall -Wextra -Werror -pthread "${SANITIZER_FLAGS[@]}" \
	-I. -I"$SYNOD_BIN/include" -o "$out/crowd" tests/system/tls/programs/crowd.c "$SYNOD_BIN/libsynod.so" -Wl,-rpath,"$SYNOD_BIN"
mkfifo "$out/crowd.in" "$out/crowd.out"
SYNOD_TOKEN=$token "$out/crowd" <"$out/crowd.in" >"$out/crowd.out" 2>"$out/crowd.log" &
MEMBER_PID[crowd]=$!
exec {crowd_input}>"$out/crowd.in"
read -r <"$out/crowd.out" || fail "$(cat "$out/crowd.log")"
there_is_a_leader() { synod status | awk '$2 == "leader" { print $1; exit }' >"$out/leader" && [ -s "$out/leader" ]; }
until_true there_is_a_leader
leader=$(<"$out/leader")
kill -KILL "${MEMBER_PID[$leader]}"
wait "${MEMBER_PID[$leader]}" || true
unset "MEMBER_PID[$leader]"
exec {crowd_input}>&-
wait "${MEMBER_PID[crowd]}" || fail "$(cat "$out/crowd.log")"
