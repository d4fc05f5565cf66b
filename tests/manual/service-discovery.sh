# Runs the code blocks of docs/using/service-discovery.md and draining.md; see harness.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the page's blocks set variables

start_single_member --dns 127.0.0.1:8600

run 'Registering an instance'
run 'Registering an instance'
expect '10.0.0.7:5432' synod resolve db --wait 60
eventually synod resolve web
run 'Checks run by the ensemble'
run 'Checks run by the ensemble'
printed '^jobs-1 +ttl +ttl +warning .* disk 91% full$'
expect '127.0.0.1:8080' synod resolve site --wait 60

# The table of check results: until a check has passed, the instance stays starting.
synod register fails --port 1 --check cmd:false >/dev/null 2>&1 &
eventually prints 'exit code 1' curl -fsS 'localhost:7480/v1/services/fails?all'
expect starting synod resolve fails --health starting
exits 3 synod resolve fails

run 'Finding instances'
printed '^127.0.0.1:8080$'
run 'Finding instances'
printed '"web-1"'
printed ' 8080 .*synod'

open_page draining
run 'Draining and removing an instance'
exits 3 synod resolve web
expect web-1 synod resolve web --health draining
run 'Draining and removing an instance'
expect jobs-1 synod resolve jobs

run 'Draining a host'
printed '^10.0.0.7 .* draining .* kernel upgrade$'

run 'Setting a brake'
expect '^brake_percent: *75' synod stat /services/web
check_all_used

open_page service-discovery
run 'Taking an instance out of service'
exits 143 wait "$web"
wait "$db"
exits 3 synod resolve db --all
