#!/usr/bin/env bash
# Without the setting `tls`, a member opens only loopback addresses.  The refusal comes from a start, from -n, from a
# join, from a rejoin and from a move.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_prepare
out=$ENSEMBLE_DIR HOST=$ENSEMBLE_HOST
failure_context() { tail -n 5 "$out/said" "$out"/*.log; }
synodd=("$SYNOD_BIN/synodd" --segment-bytes 1M --http off)

# start NAME OPTION...
start() {
	: >"$out/$1.log"
	member_spawn "$1" "${synodd[@]}" --name "$1" --data "$out/$1" "${@:2}"
	until_true has "$out/$1.log" ' started: '
}

# refused ADDRESS NAME OPTION...
refused() {
	local status=0
	timeout 120 "${synodd[@]}" --name "$2" --data "$out/$2" "${@:3}" >"$out/said" 2>&1 || status=$?
	[ "$status" = 2 ] || fail "${*:2} ends with status $status"
	grep -qF "$1 because tls is not set" "$out/said" || fail "${*:2} does not name $1"
	has "$out/said" 'synod init.* tls = off' || fail "${*:2} does not name the remedies"
}

accepted() {
	"${synodd[@]}" --name "$1" --data "$out/$1" -n "${@:2}" >"$out/said" 2>&1 || fail "-n refuses $*"
}

is_voter() {
	synod member list | grep -q "^$1 .* voter "
}

echo "each listener needs the setting for a network address, and not for loopback"
for option in --clients --listen --http --dns --zookeeper; do
	for address in "$HOST:7500" 0.0.0.0:7500 '[::]:7500'; do
		refused "$address" a "$option" "$address" -n
	done
	refused "$HOST:7500" a "$option" "$HOST:7500"
	accepted a "$option" "$HOST:7500" --tls off
	accepted a "$option" 127.0.0.2:7500
done
refused "$HOST:7401" a --peers "a=$HOST:7401"
refused "$HOST:7480" a --http "$HOST:7480" --prepare
refused "$HOST:7400" a --clients "$HOST:7400" --tls-certificate a.crt --tls-members members.crt
accepted a --peers "a=$HOST:7401" --listen 127.0.0.1:7401
accepted a --clients localhost:7400
[ ! -e "$out/a" ] || fail "a refused start has created the data directory"

echo "a move is refused until the member could start there"
start a
synod -q put /kept value
refuses 2 'no tls setting' member move a "$HOST:7401"
synod -q member move a 127.0.0.2:7401
synod -q backup "$out/backup.db"
member_stop a
refused "$HOST:7401" a --peers "a=$HOST:7401" -n
refused "$HOST:7401" restored --peers "restored=$HOST:7401" --restore "$out/backup.db" --prepare
start a --tls off
synod -q member move a "$HOST:7401"
member_stop a

echo "an address that only the membership has counts too"
refused "$HOST:7401" a -n
refused "$HOST:7401" a
echo 'a secret of 16 bytes' >"$out/secret"
rejoin=(--rejoin on --rejoin-endpoints "127.0.0.1:7400" --rejoin-secret-file "$out/secret")
start a --tls off "${rejoin[@]}"

echo "a refused join can be repeated with the same token"
printed=$(synod member add b "$HOST:7411" 2>/dev/null)
[[ $printed == *' --tls off' ]] || fail "the printed command would be refused: $printed"
read -ra words <<<"$printed"
join=("${words[@]:1:4}" --clients 127.0.0.1:7410)
refused "$HOST:7411" b "${join[@]}"
start b "${join[@]}" --tls off
until_true is_voter b

echo "the leader knows the settings of the other members"
read -ra words < <(synod member add c 127.0.0.1:7421)
start c "${words[@]:1:4}" --clients 127.0.0.1:7420
until_true is_voter c
refuses 2 'no tls setting' member move c "$HOST:7421"
member_stop c
until_true synod member move c "$HOST:7421"

echo "a rejoin learns the address from the ensemble"
rm -r "$out/c"
refused "$HOST:7421" c --clients 127.0.0.1:7420 --peers "a=$HOST:7401" "${rejoin[@]}"

echo "a recovery works, and the start after it checks"
member_stop a
member_stop b
"${synodd[@]}" --name a --data "$out/a" --recover --yes >"$out/said" 2>&1
refused "$HOST:7401" a -n
start a --tls off
[ "$(synod get /kept)" = value ]
