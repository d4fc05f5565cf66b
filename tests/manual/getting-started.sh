# Runs the code blocks of docs/using/getting-started.md; see harness.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the page's blocks set variables

run 'Starting a member'
run 'Writing and reading a node'
printed '^blue'
eventually port_is_taken 7480 # a member opens its HTTP port after its client port
run 'Writing and reading a node'
printed '^blue'

run 'Watching for changes'
events=$OUTPUT
eventually grep 'state .*/config/colour .*blue' "$events"
run 'Watching for changes'
eventually grep 'modified .*/config/colour .*green' "$events"
run 'Watching for changes'

run 'Registering and finding a service'
printed 'synodd.log' # the directory listing of the web server
exits 143 wait "$web"
run 'Taking a lock and electing a leader'
printed 'with token [1-9]'
printed 'is the leader'
take 'Using a library'
SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=$TOP/client/python PYTHONPYCACHEPREFIX=$SYNOD_BIN/pycache \
	"${SYNOD_PYTHON[@]}" -c "$BLOCK" >>"$OUTPUT" 2>&1
printed '^found 127.0.0.1 9000$'
printed '^leading with token [1-9]'
expect '^done$' synod get /report
run 'Stopping the member'

run 'Running three members on one machine'
run 'Running three members on one machine'
printed '^again'
run 'Running three members on one machine'
wait "$b"
wait "$c"

expect '^green$' synod get /config/colour # the other guides need this member
