# DNS queries for tests with ENSEMBLE_GATEWAYS=yes: sourced, not run, after ensemble.sh and cli.sh.
# shellcheck shell=bash

# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool drill ldnsutils

# add_instance SERVICE/ID ADDRESS [JSON FIELDS]: a persistent record.
add_instance() {
	synod -q put -p "/services/$1" "{\"address\": \"$2\", \"port\": 80${3:+, $3}}"
}

# dns_ask MEMBER NAME: the response code and the sorted answers, on one line.  NAME is below the
# domain "synod", or is an IPv4 address for a reverse lookup.
dns_ask() {
	local question=("$2.synod" A) response
	[[ ! $2 =~ ^[0-9.]+$ ]] || question=(-x "$2")
	response=$(drill -p "${MEMBER_DNS[$1]##*:}" "${question[@]}" @127.0.0.1) || return
	{
		sed -n 's/.*rcode: \([A-Z]*\).*/\1/p' <<<"$response"
		awk '/^;; ANSWER/ { on = 1; next } /^;; AUTH/ { on = 0 } on && NF { print $5 }' <<<"$response" | sort
	} | xargs
}

# dns_is MEMBER NAME EXPECTED
dns_is() {
	local got
	got=$(dns_ask "$1" "$2") || true
	[ "$got" = "$3" ] || fail "DNS of $1 answers '$got' instead of '$3' for $2"
}

# dns_becomes MEMBER NAME EXPECTED: the same, within half a minute.
dns_becomes() {
	local end=$((SECONDS + 30))
	while [ "$SECONDS" -lt "$end" ] && [ "$(dns_ask "$1" "$2")" != "$3" ]; do
		sleep 0.05
	done
	dns_is "$@"
}
