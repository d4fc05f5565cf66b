# Runs the code blocks of docs/operating/security.md and docs/reference/access.md; see harness.sh.
# shellcheck shell=bash

deploy_plain
as_root_on a synod -q put /kept value
as_root_on a synod status --wait 60 >"$OUTPUT"

run 'Enabling TLS'
run_on 'a b c' 'Enabling TLS'
run 'Enabling TLS'
run_on 'a b c' 'Enabling TLS'
expect '^value$' synod get /kept
exits 1 prints value env -u SYNOD_CREDENTIALS synod --timeout 1 get /kept

synod cert issue --dir ensemble web >"$OUTPUT"
web=(synod --credentials ensemble/web/credentials)
expect '^value$' "${web[@]}" get /kept
run 'Enabling access control'
exits 1 "${web[@]}" get /kept
printed DENIED

run 'Passwords and tokens' <<<'first password'
printed '^ann'
run_on 'a b c' 'Passwords and tokens'
run 'Passwords and tokens'
printed '\<ann\>'

run 'Ready-made roles'
"${web[@]}" -q service add web --id web-1 --port 80
exits 1 "${web[@]}" service add db --id db-1 --port 80

run Permissions
synod -q put -p /app/config/secrets hidden
synod -q put /app/config/colour blue
expect '^blue$' "${web[@]}" get /app/config/colour
exits 1 "${web[@]}" get /app/config/secrets
SYNOD_CREDENTIALS=ann.credentials SYNOD_USER=ann SYNOD_PASSWORD='first password' synod -q put /app/config/colour green

open_page access
run 'Access to leases and sessions'
check_all_used
open_page security

expect operators "${web[@]}" -e 10.0.0.1:7400 --access-key machines/a/var/lib/synod/access.key access show
# A caller that names an identity or an address never gets the member's certificate.
for variable in SYNOD_TOKEN= SYNOD_CREDENTIALS= SYNOD_ENDPOINTS=10.0.0.1:7400; do
	! as_root_on a env "$variable" synod --timeout 1 get /kept 2>"$OUTPUT" || fail "$variable has full access"
done
expect '^value$' as_root_on a synod get /kept
on a run 'Recovering administrator access' <<<'second password'
ann=(env SYNOD_CREDENTIALS=ann.credentials SYNOD_USER=ann 'SYNOD_PASSWORD=second password' synod)
expect operators "${ann[@]}" access show

run_on 'a b c' 'Audit log'
"${ann[@]}" -e 10.0.0.1:7400 -q access grant web read /kept
SYNOD_CREDENTIALS=ann.credentials SYNOD_USER=ann SYNOD_PASSWORD='first password' exits 1 synod -e 10.0.0.1:7400 get /kept
eventually grep WRONG_LOGIN machines/a/var/log/synod/audit.log
on a run 'Audit log'
printed '"user":"ann"'
printed WRONG_LOGIN
