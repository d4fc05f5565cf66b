# Runs the code blocks of docs/using/libraries.md; see harness.sh.
# shellcheck shell=bash

start_single_member

build 'Connecting from C'
expect '^OK$' ./program
expect '^world$' synod get /hello

take Queues # tests/python/test_manual.py runs it
take 'Shutting down' # tests/python/test_shutdown.py runs it

build 'Cancelling blocked calls'
timeout 60 ./program

build C++
expect '^blue$' ./program
expect '^done$' synod get /report
build C++
expect '^10.0.0.7$' ./program
