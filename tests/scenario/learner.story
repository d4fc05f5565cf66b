# A learner is fed like a voter and counts for nothing: not for values, elections or reads.
voters 3
learners 1
start
timeout 1
deliver all
run 10
propose 1 a b
run 60
expect log 4 * a b
expect chosen 4 3
read 4 fresh
run 60
expect read fresh index 3
# With two voters gone, one voter and the learner are no majority.
crash 2
crash 3
propose 1 c
run 60
expect chosen 1 3
run 2000
expect role 1 follower
expect role 4 follower
expect not 4 PREVOTE_STARTED
restart 2
timeout 1
deliver all
run 2000
expect not 4 PREVOTE_STARTED
expect log 4 * a b c *
# One that was away is brought up.
crash 4
propose 1 d
run 10
restart 4
run 200
expect log 4 * a b c * d
