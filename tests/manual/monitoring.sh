# Runs the code blocks of docs/operating/monitoring.md; see harness.sh.
# shellcheck shell=bash
# shellcheck disable=SC2016 # $ is the last line in sed

deploy

# The result depends on this machine's clock and disks, so status 1 is accepted.
doctor_finds_leader() {
	try 'Finding problems with synod doctor' 1 && [[ $(tail -n 1 "$OUTPUT") != "exit status "[2-9] ]]
}

# /metrics omits the member's own metrics if the member does not report its status within 250 ms.
has_member_metrics() {
	try Metrics 1 '$!d' && grep '^synod_member_certificate_ends' "$OUTPUT"
}

# These three blocks report an election as a failure.
eventually try "Checking the ensemble's status" 1
printed FSYNC-P99
printed STALL
eventually doctor_finds_leader
eventually try 'Health endpoints' 1

run Metrics '$d' # all but the request
eventually has_member_metrics
run 'Inspecting activity'
# The benchmark fails if no write completes in its one second.
eventually try 'Measuring performance' 1
exits 3 synod stat /bench
