#!/usr/bin/env bash
# Members with one configuration for life found the ensemble, rejoin with empty disks, and let it grow.
# One part uses certificates and `synod init --rejoin`, another a secret and one command line for all members.
# test: suite=nightly run=early
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool jq jq
need_tool curl curl
need_namespaces --net
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ip link set lo up
SYNOD_BIN=$(realpath "$SYNOD_BIN")
ENSEMBLE_DIR=$(mktemp -d)
trap ensemble_cleanup EXIT
base=$ENSEMBLE_DIR

begin_part() {
	trap 'kill_own KILL "${MEMBER_PID[@]}"; wait' EXIT
	cd "$out"
}

# launch LABEL OPTION...: its data is in LABEL.data, and its log in LABEL.log.
launch() {
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:log_path=$base/sanitizer-$1 \
		"$SYNOD_BIN/synodd" --data "$1.data" --segment-bytes 1M --audit "$1.audit" "${@:2}" </dev/null >"$1.log" 2>&1 &
	MEMBER_PID[$1]=$!
}

wipe() {
	member_kill "$1"
	rm -r "$1.data"
	mkdir -p "$1.data/lost+found"
}

# says LABEL PATTERN
says() {
	until_true has "$1.log" "$2"
}

id_of() {
	synod --json member list | jq -e --arg name "$1" '[.[] | select(.name == $name).id] | max'
}

# is NAME STATE [FORMER_ID]: exactly one member has this name.
is() {
	synod --json member list | jq -e --arg name "$1" --arg state "$2" --argjson former "${3:-0}" \
		'map(select(.name == $name)) | length == 1 and (.[0] | .state == $state and .reachable and .id > $former)'
}

has_no_member() {
	[ ! -e "$1.data/promise.a" ] || fail "$1 has formatted its directory"
}

with_certificates() {
	local name
	begin_part
	start() { launch "$1" -f "pki/$1/synod.conf" "${@:2}"; }
	synod init pki --rejoin --member a=127.0.1.1:7400,b=127.0.1.2:7400,c=127.0.1.3:7400
	export SYNOD_CREDENTIALS=$out/pki/admin/credentials

	: a majority does not found the ensemble, and a founder can be interrupted while it waits
	start a
	start b
	start c
	says c 'the data directory is empty'
	member_stop c
	says a 'waiting until every founder confirms.*127.0.1.3:7400'
	has_no_member a
	start c
	synod status --wait 60
	synod put /kept value

	: the leader loses its disk, while two new members start before they are added
	synod -q cert issue --dir pki --member d=127.0.1.4:7400,e=127.0.1.5:7400
	start d
	start e
	name=$(synod status | awk '$2 == "leader" { print $1 }')
	member_kill "$name"
	mv "$name.data" former.data
	start "$name"
	until_true is "$name" voter 3
	[ "$(synod get /kept)" = value ]
	has "$name.log" 'joined the ensemble as a learner'
	cat ./*.audit | jq -es --arg name "$name" 'any(.action == "rejoin" and .name == $name and .result == "OK")'
	says d 'no member with this name: run .synod member add'
	synod -q member add d 127.0.1.4:7401
	synod -q member add e 127.0.1.5:7401 --learner
	until_true is d voter
	until_true is e learner

	: the former self returns with its old disk, and is told to stop
	exits 1 timeout 60 "$SYNOD_BIN/synodd" -f "pki/$name/synod.conf" --data former.data --clients 127.0.1.9:7400 \
		--listen 127.0.1.9:7401 2>former.log
	has former.log 'removed'
	is "$name" voter 3

	: a running member is not displaced, and only its own certificate counts
	stranger() { launch "$1" -f pki/e/synod.conf --clients "127.0.1.$2:7400" "${@:3}"; }
	stranger twin 10
	stranger other 11 --tls-certificate pki/d/d.crt --tls-key pki/d/d.key
	stranger client 12 --tls-certificate pki/admin/admin.crt --tls-key pki/admin/admin.key
	says twin 'a member with this name is running'
	says other 'needs the certificate of the member with this name'
	says client 'needs the certificate of the member with this name'
	for name in twin other client; do
		member_stop "$name"
		has_no_member "$name"
	done

	: a learner returns as a learner
	former=$(id_of e)
	wipe e
	start e
	until_true is e learner "$former"

	: a revoked certificate does not rejoin
	former=$(id_of e)
	wipe e
	synod -q --timeout 60 cert revoke --dir pki e --force
	start e
	until_true has a.log 'revoked.*address='
	has_no_member e
	[ "$(id_of e)" = "$former" ]
}

# pod NUMBER [OPTION...]: only the name and the addresses differ.
pod() {
	launch "p$1" --name "p$1" --clients "$NETWORK.1$1:7400" --http "$NETWORK.1$1:7480" --rejoin on --rejoin-secret-file secret \
		--peers "p0=$NETWORK.10:7401,p1=$NETWORK.11:7401,p2=$NETWORK.12:7401" "${@:2}"
}

# answers STATUS NUMBER PATH
answers() {
	[ "$(curl -s -o answer -w '%{http_code}' "http://$NETWORK.1$2:7480$3")" = "$1" ]
}

found_pods() {
	NETWORK=$1
	export SYNOD_ENDPOINTS=$1.10,$1.11,$1.12
	echo 'correct horse battery' >secret
	for n in 0 1 2; do pod "$n"; done
	synod status --wait 60
	synod put /kept value
}

grow_to_five() {
	for n in 3 4; do
		pod "$n"
		synod -q member add "p$n" "$NETWORK.1$n:7401"
	done
	for n in 3 4; do until_true is "p$n" voter; done
}

with_a_secret() {
	begin_part
	found_pods 127.0.2
	grow_to_five
	until_true answers 200 4 /readyz

	: two of five lose their disks, and one of them has the wrong secret at first
	echo 'wrong horse battery' >wrong
	printf '\xef\xbb\xbfcorrect horse battery\r\n' >from-windows
	wipe p0
	wipe p3
	pod 0 --rejoin-secret-file from-windows
	pod 3 --rejoin-secret-file wrong
	says p3 'the secret is wrong'
	cat ./*.audit | jq -es 'any(.action == "rejoin" and .name == "p3" and .result == "DENIED")'
	answers 200 3 /livez
	answers 503 3 /readyz
	has answer 'data directory is empty'
	: an agent that still takes it for ready is sent to another member
	for path in '/readyz?read' /v1/kv/kept; do
		curl -s -w ' %{http_code}' -H "X-Synod-Agent: $(printf %036d 0) web1 127.0.0.1" -H 'X-Synod-Machine: web1 boot' \
			"http://$NETWORK.13:7480$path" |
			grep 'data directory is empty.* 503$'
	done
	for path in /metrics /v1/members /v1/catalog/services /; do
		curl -s -m 0.3 -o /dev/null "http://$NETWORK.13:7480$path" || true
	done
	kill -HUP "${MEMBER_PID[p3]}"
	member_stop p3
	pod 3
	for n in 0 3; do until_true is "p$n" voter 5; done
	[ "$(synod -e "$NETWORK.13" get /kept)" = value ]
	! grep -r -e horse ./*.log ./*.audit ./*.data || fail "the secret was written down"

	: a removed member does not return until it is added again
	synod -q member remove p4
	ends 1 "${MEMBER_PID[p4]}"
	rm -r p4.data
	pod 4
	says p4 'no member with this name'
	synod -q member add p4 "$NETWORK.14:7401"
	until_true is p4 voter 7

	: unusable settings
	echo short >short
	exits 1 "$SYNOD_BIN/synodd" -n --rejoin on --rejoin-endpoints x --rejoin-secret-file short 2>refused
	has refused 'must have 16 to 1024 bytes'
	exits 2 "$SYNOD_BIN/synodd" -n --rejoin on --peers a=x:1 2>refused
	has refused 'needs tls or rejoin_secret_file'
}

without_a_quorum() {
	begin_part
	found_pods 127.0.3
	grow_to_five

	: all founders lose their disks while the later members hold the data
	for n in 0 1 2; do wipe "p$n"; done
	for n in 0 1 2; do pod "$n"; done
	for n in 0 1 2; do until_true test -e "p$n.data/ensemble-exists"; done

	: they remember that across a restart, when no other member runs
	for n in 0 1 2 3 4; do member_stop "p$n"; done
	for n in 0 1 2; do pod "$n"; done
	for n in 0 1 2; do
		says "p$n" 'has existed before'
		has_no_member "p$n"
	done

	: after a recovery they join as soon as they are added
	"$SYNOD_BIN/synodd" --recover --yes --data p3.data
	wipe p0
	pod 0 --rejoin-endpoints "$NETWORK.13"
	pod 3
	export SYNOD_ENDPOINTS=$NETWORK.13
	synod status --wait 60
	synod -q member add p0 "$NETWORK.10:7401"
	until_true is p0 voter
	[ "$(synod -e "$NETWORK.10" get /kept)" = value ]
}

parts_start with_certificates with_a_secret without_a_quorum
parts_wait
! grep -a ': runtime error: ' "$base"/out-*/*.log || fail "a member has undefined behaviour"
