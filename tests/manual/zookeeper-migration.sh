# Runs the code blocks of docs/compatibility/zookeeper-migration.md; see harness.sh.
# shellcheck shell=bash

flags=(-XX:TieredStopAtLevel=1 -XX:+UseSerialGC)
module=org.apache.zookeeper.server.auth.DigestLoginModule
printf '%s\n' "Server { $module required user_kafka=\"kafka-secret\"; };" \
	"Client { $module required username=\"kafka\" password=\"kafka-secret\"; };" >source.jaas
source_java=(java "${flags[@]}" -cp /usr/share/java/zookeeper.jar -Djava.security.auth.login.config=source.jaas)
"${source_java[@]}" -Dzookeeper.admin.enableServer=false \
	-Dzookeeper.authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider \
	org.apache.zookeeper.server.ZooKeeperServerMain 2181 source >source.log 2>&1 &

# A subshell, because the harness reports failures on descriptor 3.
source_serves() (
	exec 3<>/dev/tcp/127.0.0.1/2181 && printf srvr >&3 && grep Mode: <&3
)
eventually source_serves
"${source_java[@]}" org.apache.zookeeper.ZooKeeperMain -server 127.0.0.1:2181 create /kafka private sasl:kafka:cdrwa >>source.log 2>&1

export XDG_STATE_HOME=$PWD/state
run SASL
foreground SASL 2 's/$/ --election-timeout-min-ms 10000 --election-timeout-max-ms 15000/'
eventually setup_synod stat /synod/access/closed
run SASL "s/^java/& ${flags[*]}/"
printed ': verified'
printed "^'sasl,'kafka"
