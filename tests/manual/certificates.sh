# Runs the code blocks of docs/operating/certificates.md; see harness.sh.
# shellcheck shell=bash

deploy
synod -q put /app value

run 'Issuing a client certificate'
take 'The credentials file'
echo "$BLOCK" >ann/documented
expect '^value$' synod --credentials ann/documented get /app

run 'Listing certificates'
printed '^authority/clients  *authority '

cp a/a.crt old.crt
run 'Expiry and renewal'
exits 1 cmp a/a.crt old.crt
run 'Expiry and renewal'
cmp a/a.crt "$(on a relocate <<</etc/synod/a.crt)"
run 'Renewing the CAs'
expect '^value$' synod --credentials ann/credentials -e 10.0.0.1:7400 get /app

run 'Rotating the CAs'
run 'Rotating the CAs'
for _ in switch finish; do
	run 'Rotating the CAs'
	again 'Rotating the CAs' 2
done
run 'Rotating the CAs'
printed '^c  *new  *new  *ready$'
expect '^value$' synod --credentials ann/credentials get /app

run Revocation
printed ^/synod/revoked/
exits 1 prints value synod --credentials ann/credentials --timeout 2 get /app
run Revocation
expect '^value$' synod --credentials ann/credentials get /app
