# Runs the code blocks of docs/operating/deployment.md and membership.md; see harness.sh.
# shellcheck shell=bash

# member_is NAME STATE
member_is() {
	synod member list --json | jq -e ".[] | select(.name == \"$1\") | .state == \"$2\""
}

is_removed() {
	synod member list --json | jq -e "all(.name != \"$1\")"
}

# join_as NAME HOST STATE: steps 2 to 4 of "Replacing a member", with the join token that the last block printed.
join_as() {
	local token
	token=$(sed -n 's/^synodd .*--token \([0-9a-f]*\).*/\1/p' "$OUTPUT")
	again 'Replacing a member' 2 "s,ensemble/d,ensemble/$1,; s/10.0.0.4/$2/"
	on "$1" again 'Replacing a member' 3 "s/TOKEN/$token/"
	eventually member_is "$1" "$3"
	again 'Replacing a member' 4
	printed "^$1 .* $3 "
}

has_exited() {
	! member_runs "$1"
}

stop_members() {
	local name
	for name in "$@"; do
		member_kill "$name"
	done
	unset SYNOD_CREDENTIALS SYNOD_ENDPOINTS
	rm -r machines
}

deploy
synod -q put /kept value

open_page membership
member_kill b
rm -r machines/b
run 'Replacing a member'
join_as d 10.0.0.4 voter
eventually is_removed b
run 'Replacing a member'
expect '^value$' synod -e 10.0.0.4:7400 get /kept --consistency local

run 'Adding a member'
join_as e 10.0.0.5 learner
synod -e 10.0.0.1:7400,10.0.0.5:7400 status --wait 60 >"$OUTPUT"
run 'Promoting and demoting a member'
member_is e learner
run 'Removing a member'
is_removed e
eventually has_exited e

run "Changing a member's address"
on c run "Changing a member's address"
sed -i s/10.0.0.3/10.0.0.6/ "$SYNOD_CREDENTIALS"
synod status --wait 60 >"$OUTPUT"
printed '^c '
expect '^value$' synod -e 10.0.0.6:7400 get /kept
stop_members a c d

deploy_plain
synod -q put /plain value
stop_members a b c

open_page getting-started
run 'Starting a member'
open_page deployment
check_all_used
open_page membership
run 'Growing a single member into an ensemble'
on b start_member "$(grep '^synodd .*--join' "$OUTPUT") --data grown"
eventually member_is b voter
