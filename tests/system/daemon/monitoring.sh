#!/usr/bin/env bash
# What operators are told: every figure that the alerts and the dashboard go by is in /metrics, and each
# alert comes when it has to.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

http=$(free_port)
out=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'ensemble_cleanup; rm -rf "$out"' EXIT

# One member that encrypts, as `synod init` makes it: only such a one has a certificate that ends.
run_member() {
	"$SYNOD_BIN/synodd" -f "$out/e/a/synod.conf" --http "127.0.0.1:$http" </dev/null >>"$out/log" 2>&1 &
	# shellcheck disable=SC2034,SC2154 # for ensemble_cleanup
	MEMBER_PID[a]=$!
}

start_member() {
	synod init "$out/e" --member "a=localhost:$(free_port)" >/dev/null
	run_member
	export SYNOD_CREDENTIALS=$out/e/admin/credentials
	synod status --wait 30 >"$out/status" || fail "$(cat "$out/status" "$out/log")"
	exits 3 synod get /nothing # there are errors to count, too
	synod service add web --address 192.0.2.1 --port 80 >/dev/null
	{ ask && ask /services; } >"$out/metrics"
}

figures_exist() {
	local name
	grep -ohE '\bsynod_[a-z0-9_]+' etc/grafana/synod.json etc/prometheus/synod.rules.yml | sort -u >"$out/names"
	[ "$(wc -l <"$out/names")" -gt 15 ]
	while read -r name; do
		has "$out/metrics" "^$name\({[^}]*}\)\? [0-9.e+]*\$" ||
			has "$out/metrics" "^# TYPE $name gauge\$" || # of others, who are not here
			fail "$name is not in /metrics: $(cat "$out/metrics")"
	done <"$out/names"
	grep -ohE 'sum by \([a-z, ]+\)' etc/grafana/synod.json | grep -oE '[a-z]+' | sort -u >"$out/labels"
	while read -r name; do
		case $name in sum | by | instance) continue ;; esac # that one is from Prometheus
		has "$out/metrics" "[{,]$name=\"" || fail "nothing in /metrics has the label $name"
	done <"$out/labels"
	# A year from now, less the moment that has passed.
	awk -v now="$EPOCHSECONDS" '$1 == "synod_member_certificate_ends" { days = ($2 - now) / 86400 }
		END { exit !(days > 360 && days < 367) }' "$out/metrics"
	awk -v now="$EPOCHSECONDS" '$1 == "synod_ca_expiry_timestamp_seconds" { days = ($2 - now) / 86400 }
		END { exit !(days > 3645 && days < 3651) }' "$out/metrics"
	[ "$(awk '$1 == "synod_disk_reserve_bytes" { print $2 }' "$out/metrics")" = 67108864 ]
}

# Each question of the dashboard, in the form of a rule, is one that Prometheus understands.
dashboard_as_rules() {
	python3 - <<-'END'
		import json
		board = json.load(open("etc/grafana/synod.json"))
		rules = [{"record": "question", "labels": {"panel": panel["title"]}, "expr": target["expr"]}
		         for panel in board["panels"] for target in panel["targets"]]
		for number, rule in enumerate(rules):
		    rule["labels"]["number"] = str(number)
		assert len(rules) > 10
		print(json.dumps({"groups": [{"name": "dashboard", "rules": rules}]}))
	END
}

ask() {
	curl -fsS --max-time 60 --cacert "$out/e/admin/members.crt" --cert "$out/e/admin/admin.crt" \
		--key "$out/e/admin/admin.key" "https://localhost:$http/metrics${1:-}"
}

shows() {
	ask | grep -qxF -- "$1"
}

# Who holds a lock and who waits for one, and again after a restart, which counts them anew.
locks_are_counted() {
	local path lockers=()
	for path in /lock /lock /lock /other; do
		"$SYNOD_BIN/synod" lock --session-timeout 600 "$path" -- sleep 1000 >>"$out/lockers" 2>&1 &
		lockers+=("$!")
	done
	until_true shows 'synod_member_lock_holders 2'
	until_true shows 'synod_member_lock_waiters 2'
	kill -TERM "${MEMBER_PID[a]}"
	wait "${MEMBER_PID[a]}"
	run_member
	until_true shows 'synod_member_lock_holders 2'
	until_true shows 'synod_member_lock_waiters 2'
	ask | awk '$1 == "synod_journal_sync_duration_seconds_count" { syncs = $2 } END { exit !(syncs > 0) }'
	kill "${lockers[@]}"
}

every_alert_has_a_section() {
	diff <(sed -n 's/^ *- alert: //p' etc/prometheus/synod.rules.yml | sort) \
		<(sed -n 's/^## //p' docs/operating/alerts.md | sort) ||
		fail "docs/operating/alerts.md must have one section for each shipped alert"
}

every_alert_has_a_section
start_member
figures_exist
locks_are_counted
dashboard_as_rules >"$out/dashboard.yml"
have_tool promtool prometheus || exit 0
promtool check rules etc/prometheus/synod.rules.yml "$out/dashboard.yml"
promtool test rules etc/prometheus/synod.test.yml
