# Runs the code blocks of docs/using/libraries.md; see harness.sh.
# shellcheck shell=bash

start_single_member

build 'Connecting from C'
expect '^OK$' ./program
expect '^world$' synod get /hello

build Registration 'pause();'
./program &
expect '10.0.0.7:8080' synod resolve web --wait 60
rm program
build Registration
./program
expect 'passing .* queue is empty$' synod service show mail
rm program
build Discovery
expect '^called 10.0.0.7:8080$' ./program
rm program

build Locks
./program
expect '^done$' synod get /report
synod -q delete /report

build 'Leader election'
./program &
eventually prints '^now$' synod get /mail/last
rm program

synod -q put -p /app/db/port 6432
build 'Tree caches'
expect '^port = 6432$' ./program
build Watches
./program >events.log &
eventually grep 'at revision [1-9]' events.log
rm program

take Queues # tests/python/test_manual.py runs it
take 'Shutting down' # tests/python/test_shutdown.py runs it

build 'Event loops'
expect '^OK$' ./program
expect '^loop$' synod get /hello

build C++
expect '^blue$' ./program
expect '^done$' synod get /report
build C++
expect '^10.0.0.7$' ./program
take 'Zones and retries in C++' # tests/system/discovery/zone_recipes.sh runs it
