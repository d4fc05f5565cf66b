#!/usr/bin/env bash
# With --json, every command prints JSON and nothing else, also with --quiet.  A new command fails this test until it is added.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
MEMBER_OPTIONS=(--segment-bytes 1M)
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR

# The output of these is that of another program, a text to read, or a benchmark's, which has its own tests.
printf '%s\n' run lock elect 'queue work' help completion >"$out/covered"
list_commands() {
	sed -nE 's/^COMMAND\("([a-z]+)".*/\1/p; s/^SUBCOMMAND\("([a-z]+)", "([a-z]+)".*/\1 \2/p' client/cli/commands.def | grep -v '^bench '
}

is_json() {
	printf '%s\n' "$1" "$1 ${2-}" >>"$out/covered"
	jq -es 'length > 0 and all(type == "object" or type == "array" or type == "null")' "$out/json" >/dev/null ||
		fail "synod --json $* printed: $(cat "$out/json")"
}

# json ARGUMENT...: the output stays in $out/json.
json() {
	synod --json --quiet --timeout 60 "$@" >"$out/json"
	is_json "$@"
}

# first_json ARGUMENT...: for a command that runs until it is interrupted.
first_json() {
	: >"$out/json"
	"$SYNOD_BIN/synod" --json "$@" >"$out/json" &
	pid=$!
	until_true test -s "$out/json"
	kill "$pid"
	wait "$pid" || true
	is_json "$@"
}

field() { jq -r "$1" "$out/json"; }
printed() { [ "$(cat "$out/json")" = "$1" ] || fail "printed $(cat "$out/json") instead of $1"; }

# names_files FILE...: they are among those that the last command has listed.
names_files() {
	jq -e '$ARGS.positional - .files == []' "$out/json" --args "$@" >/dev/null || fail "not $* but $(cat "$out/json")"
}

json version
json create /app one
json put /app/a two
json set /app/a three --previous
for command in get ls tree dump stat who log locks; do json "$command" /app; done
first_json watch /app --initial
json follow --once /app -- cat
first_json leader /election --watch
echo 'put /app/b four' | json txn
json acl set /app/b world:anyone:cdrwa
json acl get /app/b
echo a-long-password >"$out/password"
json acl digest ann --file "$out/password"
json export /app/a "$out/exported"
mkdir "$out/files" && echo five >"$out/files/c"
json import "$out/files" /imported
json backup "$out/backup"
json delete /app/a
json restore "$out/backup" /app/a

json counter add /counter -2
json counter get /counter
json queue put /queue item
json queue show /queue

json lease grant 600
lease=$(field .id)
json lease ls
json lease show "$lease"
first_json lease keep "$lease"
printed "{\"id\":$lease,\"ttl_ms\":600000}"
json lease revoke "$(synod lease grant 600)"

first_json register web --port 80
spawn holder register held --id one --port 80
until_true synod resolve held
session=$(synod stat /services/held/one | sed -n 's/^owner: //p')
json session ls
json session show "$session"
json session end "$session"
kill "$pid"
wait "$pid" || true

json service add jobs --id one --address 127.0.0.7 --port 80 --check external
json service report jobs one passing
json resolve jobs
json services
json service ls
json service show jobs
json service drain jobs one
json service undrain jobs one
json host list
json host drain 127.0.0.7
json host undrain 127.0.0.7
json service brake jobs 30
printed '{"service":"jobs","brake_percent":30,"brake_explicit":true}'
json service brake jobs default
printed '{"service":"jobs","brake_percent":50,"brake_explicit":false}'
json service remove jobs one
printed '{"service":"jobs","id":"one"}'
json service add jobs --id two --address 127.0.0.8 --port 80
json host remove 127.0.0.8
json service remove jobs
printed '{"service":"jobs"}'

json versions keep /app
json versions ls
json put /app/versioned 1
revision=$(field .revision)
json diff /app --from "$revision"
json rollback /app --to "$revision"
json versions forget /app/versioned
json quota set /app --nodes 100
json quota ls
json quota remove /app
printed '{"done":true}'
json settings set container_linger_ms 5000
json settings reset container_linger_ms
json settings ls
for step in hold status release finalize; do json upgrade "$step"; done
json status
first_json top
synod --json doctor >"$out/json" || true # it may find fault with this machine
is_json doctor

json user add ann --file "$out/password"
json user passwd ann --file "$out/password"
json user token ann
json user tokens ann
json user revoke "$(synod user tokens ann | awk 'NR == 2 { print $1 }')"
json user ls
json role add readers ann
json role ls
json role remove readers ann
json role preset prometheus ann
json access grant ann read /app
json access check ann /app
json access show
json access ls
json access revoke ann /app
json access disable
json access enable
json user remove ann

json member add b "127.0.0.1:$(free_port)" --learner
member_join b "$(field .command)"
until_true synod member promote b # it is refused until b has joined
json member demote b
json member promote b
json member list
json member transfer b
until_true synod member demote b
json member demote b
member_stop b
json member move b "127.0.0.1:$(free_port)"
json member remove b
json member replace a c "127.0.0.1:$(free_port)"

pki=$ENSEMBLE_PKI
json cert issue bob --dir "$pki"
names_files "$pki/bob/credentials"
json cert issue --member d=127.0.0.1:7400 --dir "$pki"
names_files "$pki/d/synod.conf"
json cert renew bob --dir "$pki"
names_files "$pki/bob/bob.crt"
json cert renew --dir "$pki"
printed '{"files":[]}'
json cert show "$pki/bob/bob.crt"
json cert revoke bob --dir "$pki"
synod stat "$(field .path)" >/dev/null
json cert ls --dir "$pki"

pki="$out/another site"
json init "$pki" --member x=127.0.0.1:7400
json cert renew authority --dir "$pki"
names_files "$pki/x/members.crt" "$pki/x/clients.crt"
json cert rotate start --dir "$pki"
names_files "$pki/x/members.crt" "$pki/x/clients.crt"
json cert rotate cancel --dir "$pki"
json cert rotate --dir "$pki"

[ "$(list_commands | wc -l)" -gt 80 ]
missing=$(list_commands | grep -vxFf "$out/covered") || true
[ -z "$missing" ] || fail "not tested with --json: $missing"
