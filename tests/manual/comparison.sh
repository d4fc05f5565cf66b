# Runs the code blocks of docs/compatibility/comparison.md; see harness.sh.
# shellcheck shell=bash

export ETCDCTL_API=3 ETCDCTL_COMMAND_TIMEOUT=60s
start_single_member
ETCDCTL_COMMAND_TIMEOUT=100ms exits 1 try 'Migrating data' 1
etcd --data-dir etcd 2>etcd.log &
eventually etcdctl get nothing
again 'Migrating data' 1

head -c 300000 /dev/urandom >binary
hostile=$'/it\'s "$(exit 1)" é\\'
etcdctl put app/binary <binary
etcdctl put -- /app -
etcdctl put /empty ''
etcdctl put "$hostile" $'two\n\n'
etcdctl put --lease "$(etcdctl lease grant 3600 | cut -d' ' -f2)" /leased x
again 'Migrating data' 1
exits 3 synod stat /leased
synod get /app/binary | cmp - binary
expect '^-$' synod get /app
synod get /empty | cmp - /dev/null
synod get "$hostile" | cmp - <(printf 'two\n\n')

for key in /a//b /a/ /a/.. $'/a\xff' $'/a\n' app; do
	etcdctl put "$key" x
	! try 'Migrating data' 1 || fail "the key $key was accepted"
	printed 'not a valid path|two keys for /app'
	etcdctl del "$key"
done
head -c 1100000 /dev/zero | etcdctl put /a
! try 'Migrating data' 1 || fail "a value above the limit was accepted"
printed TOO_LARGE
