# A candidate asks no learner for its promise, which must not count for a quorum.
voters 3
learners 1
start
timeout 1
deliver 1->2 PREVOTE
deliver 2->1 PREVOTE_ANSWER
expect packet 1->2 PREPARE
expect nothing 1->4 PREPARE
deliver 1->2 PREPARE
deliver 2->1 PROMISE
expect role 1 leader
expect packet 1->4 PREPARE
