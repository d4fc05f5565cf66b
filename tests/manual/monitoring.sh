# Runs the code blocks of docs/monitoring.md; see harness.sh.
# shellcheck shell=bash

deploy

run "Checking the ensemble's status"
printed FSYNC-P99
printed STALL
# The result depends on this machine's clock and disks.
run 'Finding problems with synod doctor'
[[ $(tail -n 1 "$OUTPUT") != "exit status "[2-9] ]]
run 'Health endpoints'
run Metrics
printed '^synod_member_certificate_ends'
run 'Inspecting activity'
run 'Measuring performance'
exits 3 synod stat /bench

# The page lists exactly the alerts that are shipped.
diff <(grep -o 'alert: Synod[A-Za-z]*' "$TOP/etc/prometheus/synod.rules.yml" | cut -c8- | sort) \
	<(grep -o '^| .Synod[A-Za-z]*' "$TOP/docs/monitoring.md" | cut -c4- | sort)
