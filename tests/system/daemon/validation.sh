#!/usr/bin/env bash
# `synodd -n` refuses what a start refuses, with the same words and status, beside the running member and without it.
set -eu
ENSEMBLE_SECURE=no # each case is a plain command line
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_prepare
out=$ENSEMBLE_DIR
failure_context() { tail -n 5 "$out/said" "$out/a.log"; }
clients=$(free_port) peer=$(free_port) http=$(free_port) dns=$(free_port) zookeeper=$(free_port)
taken=$(free_port) taken_udp=$(free_port) spare=$(free_port)
member=("$(realpath "$SYNOD_BIN/synodd")" --name a --data "$out/a" --peers "a=127.0.0.1:$peer" --clients "127.0.0.1:$clients"
	--http "127.0.0.1:$http" --dns "127.0.0.1:$dns" --zookeeper "127.0.0.1:$zookeeper" --segment-bytes 1M --tls off)

member_spawn stranger python3 -c 'import signal, socket, sys
stream = socket.create_server(("127.0.0.1", int(sys.argv[1])))
datagram = socket.socket(type=socket.SOCK_DGRAM)
datagram.bind(("127.0.0.1", int(sys.argv[2])))
neighbour = socket.create_server(("127.0.0.2", int(sys.argv[3])))
print("bound", file=sys.stderr, flush=True)
signal.pause()' "$taken" "$taken_udp" "$http"
until_true has "$out/stranger.log" bound

# refused STATUS PATTERN OPTION...: with the options of $mode.
refused() {
	exits "$1" timeout 60 "${member[@]}" "${@:3}" "${mode[@]}" >"$out/said" 2>&1
	has "$out/said" "$2" || fail "${*:3} ${mode[*]} does not say: $2"
}

refuses_all() {
	refused 1 'the host must be an IP address' --dns "localhost:$dns"
	refused 1 'not a valid domain name' --dns-domain corp..test
	refused 1 'check_ca: cannot read' --check-ca "$out/missing.pem"
	refused 1 'check_ca: cannot read' --check-ca "$out"
	refused 2 'clients and http cannot share' --http "127.0.0.1:$clients"
	refused 2 'clients and members cannot share' --clients "127.0.0.1:$peer"
	refused 2 'clients and zookeeper cannot share' --zookeeper "localhost:$clients"
	refused 2 'http and dns cannot share' --http "0.0.0.0:$dns"
	refused 1 'cannot listen for clients .* does not have that address' --clients "192.0.2.1:$clients"
	refused 1 'cannot listen for members .* does not have that address' --listen "192.0.2.1:$peer"
	refused 1 'cannot listen for HTTP .* in use by another process' --http "127.0.0.1:$taken"
	refused 1 'cannot listen for HTTP .* in use by another process' --http "127.0.0.2:$http"
	refused 1 'cannot listen for HTTP .* in use by another process' --http "0.0.0.0:$http"
	refused 1 'cannot listen for DNS .* in use by another process' --dns "127.0.0.1:$taken_udp"
	refused 1 'cannot write the log to' --log-file "$out/missing/log"
	refused 1 'cannot write the audit log to' --audit "$out/missing/audit"
	refused 1 'cannot write the audit log to' --audit "$out"
	refused 1 'belongs to member "a", not "b"' --name b --peers "b=127.0.0.1:$peer"
	refused 1 'already contains a member' --restore "$out/stranger.log"
	refused 1 'Not a directory' --data "$out/stranger.log/a"
	SYNODD_START_MARKER=$out/stranger.log refused 2 'refusing to create an empty ensemble' --data "$out/new"
}

# accepted OPTION...
accepted() {
	"${member[@]}" "$@" -n >"$out/said" 2>&1 || fail "-n refuses $*"
	[ "$(cat "$out/said")" = 'configuration is valid' ] || fail "-n has a remark on $*"
}

accepted --log-file "$out/new.log" --audit "$out/new.audit"
(cd "$out" && accepted --data d && accepted --data d/below/)
exits 1 compgen -G "$out/new*"
[ ! -e "$out/a" ] || fail "-n has created the data directory"

member_spawn a "${member[@]}"
until_true has "$out/a.log" 'DNS on'
accepted
accepted --http "127.0.0.1:$spare"
accepted --http "0.0.0.0:$zookeeper" --zookeeper "127.0.0.1:$http"
mode=(-n)
refuses_all
synod -e "127.0.0.1:$clients" --timeout 60 -q put /still serving

member_stop a
files() { find "$out/a" -printf '%p %s %T@\n' | sort; }
before=$(files)
refuses_all
[ "$(files)" = "$before" ] || fail "-n has changed the data directory"
mode=()
refuses_all

# lost FILES PATTERN
lost() {
	rm -r "$out/a/$1"*
	mode=(-n) && refused 1 "$2"
	mode=() && refused 1 "$2"
}
lost journal 'the journal has no segments'
lost promise 'but no promise file'
