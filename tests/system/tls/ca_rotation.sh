#!/usr/bin/env bash
# Both CAs are rotated under continuous writes, and no request fails.  Steps that come too early are refused.
# test: suite=nightly
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool curl curl
need_tool openssl openssl
need_tool python3 python3
need_module kazoo python3-kazoo
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
MEMBER_OPTIONS=(--segment-bytes 1M --tls-passwords on --zookeeper-timeout-max-ms 3600000)
ensemble_start a b c
out=$ENSEMBLE_DIR
live=$ENSEMBLE_PKI # the files that members and clients use
office=$out/office # the administrator's directory

cert() { synod --timeout 60 cert "$@" --dir "$office"; }

# too_early PATTERN STEP [EXIT_CODE]: the step is refused and changes nothing.
too_early() {
	local before
	before=$(find "$office" -type f -exec cksum {} + | sort)
	refuses "${3:-1}" "$1" --timeout 60 cert rotate "$2" --dir "$office" --wait 0
	[ "$before" = "$(find "$office" -type f -exec cksum {} + | sort)" ] || fail "a refused step changed files"
}

# put_in_place LIST PATTERN: installs those files that a step has printed whose names in the directory match.
put_in_place() {
	local file
	while read -r file; do
		file=${file#"$office"/}
		[[ $file =~ ^($2)/ ]] || continue
		cp "$office/$file" "$live/$file.new"
		mv "$live/$file.new" "$live/$file"
	done <"$out/$1"
}

# with_damaged_key COMMAND...: runs it while the key of a new CA is the wrong one.
with_damaged_key() {
	local key=$office/authority/rotation/new-clients.key
	mv "$key" "$out/saved.key"
	cp "$office/ann/ann.key" "$key"
	"$@"
	mv "$out/saved.key" "$key"
}

# Every client completes a few more writes.
writes_go_on() {
	local goal=$(($(cat "$out/progress") + 3))
	has_reached() { ! member_runs load || [ "$(cat "$out/progress")" -ge "$goal" ]; }
	until_true has_reached
	member_runs load || fail "a request failed: $(cat "$out/load")"
}

# zookeeper_client CHECK HOSTS CERTIFICATE_STEM: starts it, and waits until it is connected.
zookeeper_client() {
	/usr/bin/python3 -B tests/system/tls/rotation_zookeeper.py "$1" "$2" "$live/web/members.crt" "$3" >"$out/zookeeper-$1" 2>&1 &
	MEMBER_PID[zookeeper-$1]=$!
	is_settled() { has "$out/zookeeper-$1" '^connected' || ! member_runs "zookeeper-$1"; }
	until_true is_settled "$1"
	has "$out/zookeeper-$1" '^connected' || fail "$(cat "$out/zookeeper-$1")"
}

is_ready() { cert rotate --json | grep -q "\"name\":\"$1\",\"ready\":true"; }
states_of() { cert ls | awk -v name="$1" '$1 == name { print $4 }' | paste -sd ' '; }
end_of() { cert show "$1" --json | grep -o '"ends":[0-9]*'; }
has_ended() { ! member_runs "$1"; }

set -x
member_join d "$(synod -q --timeout 60 member add d "127.0.0.1:$(free_port)" --learner)"
until_true synod -e "${MEMBER_CLIENTS[d]}" --timeout 1 ls /
synod -q put /app x
for user in ann bob web eve gone; do ensemble_user "$user" all /app; done
synod -q cert issue brief --days 40 --dir "$live"
synod -q cert issue --member removed=127.0.0.1:9 --dir "$live"
synod -q cert revoke eve --dir "$live"
synod -q user add tom --file <(echo 'correct horse')
synod -q access grant tom all /app
# A client with a password needs only members.crt.  It shares that of bob.
mkdir "$live/tom"
printf '%s\n' 'authority = ../bob/members.crt' 'user = tom' 'password = correct horse' |
	install -m 600 /dev/stdin "$live/tom/credentials"
cp -a "$live" "$office"
cp -a "$live" "$out/old"
rm -r "${office:?}/gone"

echo 0 >"$out/progress"
PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=client/python SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 "${SYNOD_PYTHON[@]}" \
	tests/system/tls/rotation_load.py "$out/progress" "library=$live/ann=$ENDPOINTS" "library=$live/bob=${MEMBER_CLIENTS[d]}" \
	"library=$live/tom=$ENDPOINTS" "http=$live/web=${MEMBER_HTTP[a]}" "keep-alive=$live/web=${MEMBER_HTTP[b]}" \
	"keep-alive=$live/web=${MEMBER_HTTP[d]}" >"$out/load" 2>&1 &
MEMBER_PID[load]=$!
zookeeper_client kazoo "$(ensemble_zookeeper)" "$live/web/web"
writes_go_on

# Step 1, also after a cancelled attempt.
too_early 'rotate start. first' switch
too_early 'rotate start. first' finish
cert rotate start >/dev/null
cert rotate cancel >/dev/null
cmp "$office/a/clients.crt" "$live/a/clients.crt"
cert rotate start >"$out/started"
cp "$office/a/members.crt" "$out/bundle"
cert rotate start | cmp - "$out/started"
cmp "$office/a/members.crt" "$out/bundle"
[ "$(states_of authority/members)" = '- next retired' ]
refuses 4 'being rotated' cert renew authority --dir "$office"
too_early 'rotate switch. first' finish
put_in_place started 'a|b|c|ann|bob|web|eve'
for name in a b c; do until_true is_ready "$name"; done
too_early '^synod: d: this member does not trust both new CAs' switch
exits 1 cert rotate --wait 0
put_in_place started d
cert rotate --wait 60
too_early 'your own credentials do not trust the new CA' switch
put_in_place started admin
with_damaged_key too_early 'new-clients.key' switch 2
as_user ann refuses 1 DENIED --timeout 60 cert rotate switch --force --dir "$office"
writes_go_on

# Clients that miss step 2, with a connection that stays open.
mkdir "$out/stale"
cp "$live"/ann/* "$out/stale"
spawn watch -v --credentials "$out/stale/credentials" watch --initial /app
MEMBER_PID[watch]=$pid
curl -sSNi --cacert "$out/stale/members.crt" --cert "$out/stale/ann.crt" --key "$out/stale/ann.key" \
	"https://${MEMBER_HTTP[a]}/v1/watch/app?initial" >"$out/events" 2>&1 &
MEMBER_PID[events]=$!
printf 'GET /livez HTTP/1.1\r\nHost: %s\r\n\r\n' "${MEMBER_HTTP[a]}" >"$out/request"
openssl s_client -quiet -cert "$out/stale/ann.crt" -key "$out/stale/ann.key" -connect "${MEMBER_HTTP[a]}" \
	<"$out/request" >"$out/idle" 2>&1 &
MEMBER_PID[idle]=$!
until_true has "$out/idle" '^HTTP/1.1 200'
until_true has "$out/events" '^HTTP/1.1 200'
until_true has "$out/watch" /app

# Step 2 renews neither revoked certificates nor former members, and extends none.
cert rotate switch >"$out/switched" 2>"$out/said"
[ "$(sed 's,.*/,,' "$out/switched" | paste -sd ' ')" = 'a.crt admin.crt ann.crt b.crt bob.crt brief.crt c.crt d.crt web.crt' ]
has "$out/said" '^synod: removed: not a member of the ensemble'
has "$out/said" '^synod: gone: this client has no certificate from the new CA'
[ "$(end_of "$office/brief/brief.crt")" = "$(end_of "$live/brief/brief.crt")" ]
cp "$office/a/a.crt" "$out/a.crt"
# A failed issue leaves the name free, and a switch that was interrupted before the last key can be repeated.
cp "$office/ann/ann.key" "$office/authority/clients.key"
exits 2 cert issue late
cp "$out/old/authority/clients.key" "$office/authority/clients.key"
cert rotate switch | cmp - "$out/switched"
cmp "$office/authority/clients.key" "$office/authority/rotation/new-clients.key"
cert rotate start
cmp "$office/a/a.crt" "$out/a.crt"
refuses 4 'cannot be cancelled' cert rotate cancel --dir "$office"
put_in_place switched 'a|c|ann'
for name in a c; do until_true is_ready "$name"; done
writes_go_on

# A member restarts while the certificates are mixed.
member_stop c
too_early '^synod: c: this member cannot be checked' finish
has "$out/refused" '^synod: d: this member still uses a certificate from the old CA'
has "$out/refused" 'your own certificate is from the old CA'
member_start c
put_in_place switched 'b|d|admin|bob|web'
cert rotate --wait 60
writes_go_on
too_early '^synod: gone: this client has no certificate from the new CA' finish
cert revoke gone
refuses 1 'is revoked' --credentials "$live/eve/credentials" --timeout 60 get /app
member_runs events || fail "a connection was closed while its CA was still trusted"

# Step 3.
with_damaged_key too_early 'new-clients.key' finish 2
cert rotate finish >"$out/finished"
cert rotate finish | cmp - "$out/finished"
exits 1 cert rotate --wait 0
zookeeper_client idle "${MEMBER_ZOOKEEPER[a]}" "$out/stale/ann"
put_in_place finished 'a|b|c|d|admin|ann|bob|web|eve'
cert rotate --wait 60
deadline=$((SECONDS + 30)) # less than the timeout of an idle connection
until_true has_ended events
until_true has_ended idle
until_true has_ended zookeeper-idle
[ "$SECONDS" -lt "$deadline" ] || fail "connections from the old CA stayed open"
until_true has "$out/watch" "does not trust the CA of this client's certificate"
writes_go_on
kill_own TERM "${MEMBER_PID[load]}" "${MEMBER_PID[watch]}"
wait "${MEMBER_PID[load]}" || fail "a request failed: $(cat "$out/load")"
cat "$out/load"
kill_own TERM "${MEMBER_PID[zookeeper-kazoo]}"
wait "${MEMBER_PID[zookeeper-kazoo]}" || fail "kazoo failed: $(cat "$out/zookeeper-kazoo")"

# Certificates from the old CAs are refused, by members and by clients.
for name in a b c d; do
	for old in ann/ann removed/removed; do
		SYNOD_CERTIFICATE=$out/old/$old.crt SYNOD_KEY=$out/old/$old.key \
			refuses 1 "does not trust the CA of this client's certificate" -e "${MEMBER_CLIENTS[$name]}" --timeout 60 get /app
	done
	! member_curl "$name" eve /v1/tree/app -f || fail "member $name accepts the old CA"
	member_curl "$name" ann /v1/tree/app -f
done
[ "$(grep -c 'BEGIN CERT' "$live/ann/members.crt")" = 1 ]
refuses 1 'not a trusted CA' --credentials "$out/old/admin/credentials" --timeout 60 get /app
[ "$(states_of ann)" = '- retired' ]
[ "$(states_of eve)" = revoked ]
[ "$(find "$office/authority" -name '*.key' | wc -l)" = 2 ]
cert issue late
SYNOD_CREDENTIALS=$office/late/credentials synod --timeout 60 status
synod status --wait 60
