#!/usr/bin/env bash
# Once only an ACL has protected a node, whatever leads to all data needs a member's access key.
set -eu
ENSEMBLE_SECURE=no # the rule applies only without access control
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

export SYNODD_CREDENTIALS_FILE=$ENSEMBLE_DIR/credentials
MEMBER_OPTIONS=(--history-changes 100)
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out key=(--access-key "$ENSEMBLE_DIR/a/access.key")
mkdir "$out"
echo password | synod -q user add admin
synod -q access grant admin admin /

# An ACL that lets all clients read needs no key.
synod -q create --acl world:anyone:r /public value
synod -q backup "$out/open.db"
synod -q access enable
SYNOD_PASSWORD=password synod -q --user admin access disable

# Any client may delete the node, but the history in a backup still has its value.
SYNOD_DIGEST=ann:password synod -q create --acl auth::cdrwa /gone value
synod -q delete /gone
refuses 1 "needs the member's access key" backup "$out/denied.db"
backs_up_after_more_writes() { seq -f 'put /filler %g' 200 | synod -q txn && synod -q backup "$out/later.db"; }
until_true backs_up_after_more_writes
# The journal and the histories of other members may have it for longer.
member_stop a
member_start a
until_true synod get /public
refuses 1 "needs the member's access key" member add b "127.0.0.1:$(free_port)" --learner
refuses 1 "needs the member's access key" access enable

SYNOD_DIGEST=ann:password synod -q create --acl auth::cdrwa /secret s3cret
refuses 1 'add -e with its address, and --access-key' backup "$out/denied.db"
[ ! -e "$out/denied.db" ] || fail "a refused backup has left a file"

# The packaged timer uses the credentials that the member writes.
SYNOD_CREDENTIALS=$SYNODD_CREDENTIALS_FILE synod -q backup "$out/timer.db"
grep -q s3cret "$out/timer.db" || fail "the timer's backup lacks the node"
member_join b "$(synod -q "${key[@]}" member add b "127.0.0.1:$(free_port)" --learner)"
until_true synod -e "${MEMBER_CLIENTS[b]}" get /public

synod -q "${key[@]}" access enable
SYNOD_PASSWORD=password synod -q --user admin backup "$out/admin.db"
echo "backups, new members and access control need the access key once only an ACL has hidden a node"
