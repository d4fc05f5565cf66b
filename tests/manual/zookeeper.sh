# Runs the code blocks of docs/zookeeper.md; see harness.sh.
# shellcheck shell=bash

export CLIENT_JVMFLAGS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC'

serves_zookeeper() {
	exec 3<>/dev/tcp/127.0.0.1/2181 && printf isro >&3 && [ "$(cat <&3)" = rw ]
}

foreground 'Enabling the port' 1
eventually serves_zookeeper
run 'Enabling the port'
printed 'Created /greeting'
printed '^hello'
