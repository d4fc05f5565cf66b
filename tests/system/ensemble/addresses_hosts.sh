#!/usr/bin/env bash
# Host names change under members whose certificates identify them only by host name.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --net --mount
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/addresses.sh
. tests/support/addresses.sh
need_tool openssl openssl
umask 077

# issue FILE OPTION...
issue() {
	openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90 \
		-keyout "$out/$1.key" -out "$out/$1.crt" "${@:2}" 2>>"$out/openssl.txt"
}

# certify NAME HOST: the member's next start has a certificate for HOST.
certify() {
	issue "$1-$2" -subj /O=example -CA "$out/members.crt" -CAkey "$out/members.key" \
		-addext extendedKeyUsage=serverAuth,clientAuth -addext "subjectAltName=DNS:$2,DNS:*.test"
	MEMBER_EXTRA[$1]="--tls on --tls-members $out/members.crt --tls-clients $out/clients.crt
		--tls-certificate $out/$1-$2.crt --tls-key $out/$1-$2.key"
	MEMBER_EXTRA[$1]=${MEMBER_EXTRA[$1]//$'\n'/ }
}

# resolve NETWORK: the host names lead into 127.0.NETWORK.0/24.
resolve() {
	local n
	for n in 1 2 3 4 5 6; do echo "127.0.$1.$n h$n.site.test"; done >"$out/hosts"
}

for name in members clients; do issue "$name" -subj "/CN=$name" -addext basicConstraints=critical,CA:TRUE; done
issue ann -subj /CN=ann -CA "$out/clients.crt" -CAkey "$out/clients.key" -addext extendedKeyUsage=clientAuth
export SYNOD_AUTHORITY=$out/members.crt SYNOD_CERTIFICATE=$out/ann.crt SYNOD_KEY=$out/ann.key
resolve 0
mount --bind "$out/hosts" /etc/hosts

set -x
place a=h1.site.test b=h2.site.test c=h3.site.test
certify a h1.site.test
certify b h2.site.test
certify c h3.site.test
restart a b c
ensemble_serves a b c
synod -q --timeout 60 put /key one
serves a one
serves b one
serves c one

# The same names at other IP addresses need no change.
resolve 1
restart a b c
synod -q --timeout 60 put /key two

# New host names: a takes that of c, which stays down.
place a=h3.site.test b=h5.site.test c=h6.site.test
certify a h3.site.test
certify b h5.site.test
restart a b
synod -q --timeout 60 put /key three
until_true is_listed a=h1.site.test b=h5.site.test c=h3.site.test
exits 1 logs a 'will reject'

# The certificate for c's agreed host now belongs to a, and a host that only c's own peers name proves nothing.
for host in h3.site.test h4.site.test; do
	certify c "$host"
	: >"$out/c.log"
	member_start c --peers a=h3.site.test:7401,b=h5.site.test:7401,c=h4.site.test:7401
	until_true logs c "refused by a member: .* identifies itself as member 'c'"
	member_stop c
	exits 1 grep 'connected to member c' "$out/a.log" "$out/b.log"
done

certify c h6.site.test
member_start c
until_true is_listed a=h3.site.test b=h5.site.test c=h6.site.test
serves c three

# A move is not recorded while the certificate is only for the old host, which would lock the member out.
member_stop c
place a=h3.site.test b=h5.site.test c=h4.site.test
member_start c
until_true logs c 'not recorded yet: .*certificate is not valid for the new host name'
is_listed c=h6.site.test
