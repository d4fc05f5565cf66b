#!/usr/bin/env bash
# This version opens the data directories and restores the backup of every release, and then answers queries as that
# release did.  The test needs no git history: see tests/data/README.md.
# test: subject=storage run=early
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/system/upgrade/data/member.sh
. tests/system/upgrade/data/member.sh

for version in "${RELEASED_VERSIONS[@]}"; do
	for file in "tests/data/$version"/{stopped,killed,backup}.{tar.xz,answers}; do
		[ -s "$file" ] || fail "$file is missing: run tests/system/upgrade/data/generate.sh $version"
	done
done

# The data has a host behind the proxy, whose instance would fall silent after 30 s.
curl -s --noproxy '*' --interface 127.0.0.2 -H 'X-Synod-Machine: web-1 first-boot' --rate 1/s "http://$HTTP/readyz?read#[1-3600]" >/dev/null &
MEMBER_PID[heartbeats]=$!

for version in "${RELEASED_VERSIONS[@]}"; do
	for name in "tests/data/$version"/{stopped,killed,backup}; do
		echo "$name"
		open_archive "$name.tar.xz" "$CURRENT_LEVEL"
		answers compare "$name.answers"
		[ "$version" != 0.1.0 ] || setup_synod --json lease ls | jq -e 'all(.[] | .user, .address, .client_name; . == null)' ||
			fail "a lease has a client, which 0.1.0 did not record"
		setup_synod -q put /upgraded "$name"
		member_stop a

		# The second start reads today's format.  The killed directory has the most state.
		start "$CURRENT_LEVEL"
		[[ $name != */killed ]] || answers compare "$name.answers"
		[ "$(setup_synod get /upgraded)" = "$name" ] || fail "a write after the upgrade is lost"
		next=$(setup_synod --json stat /queue | jq .stat.sequence)
		[ "$(setup_synod create -s /queue/job-)" = "$(printf /queue/job-%010d "$next")" ] || fail "the sequence does not continue"
		member_stop a
	done
	if [ "${RELEASED_LEVEL[$version]}" -ge 5 ]; then
		echo "tests/data/$version/agent"
		open_agent "tests/data/$version" "$CURRENT_LEVEL"
		until_true answers compare "tests/data/$version/agent.answers"
		member_stop agent
		member_stop a
	fi
done
