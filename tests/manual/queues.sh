# Runs the code blocks of docs/using/queues.md; see harness.sh.
# shellcheck shell=bash

start_single_member

run 'Running a command for each item'
printed '^waiting: 2$'
printed '^5$'
printed '^4$'

run 'Storing a result exactly once'
expect '^6$' synod get /lengths/word-0000000000

run 'Items that keep failing'
printed 'delivery 3: the item is released'
expect '^waiting: 0$' synod queue show /queues/words
expect '^not a word$' synod queue work --once /queues/failed -- cat

synod queue put /queues/stuck bad
synod queue work --once /queues/stuck -- false || true
expect '^bad$' synod get /queues/stuck/item+data-0000000000

run 'Counters'
printed '^7$'
