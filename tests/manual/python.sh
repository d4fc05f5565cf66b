# Runs the code blocks of docs/using/python.md; see harness.sh.
# shellcheck shell=bash

export SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=$TOP/client/python PYTHONPYCACHEPREFIX=$SYNOD_BIN/pycache
python=("${SYNOD_PYTHON[@]}" -u)

# write_program HEADING: the next block becomes program.py, inside the `with` block of "Connecting" unless it has its own.
write_program() {
	take "$1"
	[[ $BLOCK == *'Client()'* ]] || BLOCK=$'import synod\nwith synod.Client() as client:\n    '${BLOCK//$'\n'/$'\n    '}
	echo "$BLOCK" >program.py
}

run_python() {
	write_program "$1"
	"${python[@]}" program.py >>"$OUTPUT" 2>&1
}

start_python() {
	write_program "$1"
	"${python[@]}" program.py >>"$OUTPUT" 2>&1 &
	program=$!
}

start_single_member

run_python Connecting
printed "^b'blue'$"
run_python Nodes
printed "^\['host'\]$"
printed ' modified /app/db/host$'
run_python Transactions
printed '^True 2$'
run_python Watches
printed "^state \['/app', '/app/a'\]"
run_python 'Tree caches'
printed "b'3' \['a'\]"
run_python Locks
expect '^done$' synod get /report
run_python 'Barriers and counters'
printed '^1$'
take 'Shutting down' # tests/python/test_shutdown.py runs it
run_python Leases
printed /workers/7
run_python asyncio
printed "^b'done'$"

start_python Queues
eventually grep -q "^b'resize 17.png'$" "$OUTPUT"
kill "$program"

start_python 'Leader election'
eventually prints '^now$' synod get /mail/last
printed '^leading with token [1-9]'
kill "$program"

start_python Registration
eventually grep -q '^127.0.0.1-8080 registered$' "$OUTPUT"
python3 -m http.server --bind 127.0.0.1 8080 2>/dev/null &
eventually curl -s http://127.0.0.1:8080/
run_python Discovery
take 'Zones and retries' # tests/system/discovery/zone_recipes.sh runs it
synod service remove web 127.0.0.1-8080
kill "$program"
