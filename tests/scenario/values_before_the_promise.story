# A follower learns values while its disk is still writing the promise to a new leader.
voters 3
start
timeout 1
deliver all
run 10
propose 1 a
deliver all
run 10
disk manual
transfer 1 2
deliver all
persist 2
deliver all
persist 3
deliver all
expect role 2 leader
expect length 1 3                     # the old leader has the new LEADER_START
persist 2
persist 3
deliver all
apply 2
propose 2 b
deliver all
persist 2
persist 3
deliver all
expect chosen 2 4
expect length 1 4
expect durable 1 2
# A crash takes its promise back, so the leader must ask for it again.
crash 1
restart 1
expect length 1 2
disk auto
run 300
expect serving 2
expect log 1 * a * b
