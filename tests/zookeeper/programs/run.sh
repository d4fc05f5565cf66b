#!/usr/bin/env bash
# Run one real ZooKeeper client program against one server, in its own network and process namespaces.
#
#     SYNOD_BIN=build/release tests/zookeeper/programs/run.sh PROGRAM SERVER
#
# PROGRAM  the NAME of a use_NAME.py in this folder; its executables must be in PATH
# SERVER   synod      three members; the end of this file lists the programs that get TLS and access control
#          zookeeper  a control; for flink and sasl_hadoop three members
#
# With MAVEN_JARS, the directory of the jars in pom.xml, the Java client, Curator and the control are those versions
# instead of Debian's.  Solr and Flink are in APPLICATIONS_PREFIX, with their own Java.
# SASL_C_CLIENT is the directory of build_c_client.sh.
set -eu
program=$1 server=$2
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/sasl.sh
. tests/support/sasl.sh
# shellcheck source=tests/zookeeper/programs/driver.sh
. tests/zookeeper/programs/driver.sh

if [ -z "${APPLICATION_IS_ISOLATED:-}" ]; then
	isolate=(unshare --net --pid --fork --kill-child --mount-proc)
	"${isolate[@]}" true 2>/dev/null || { fail_in_ci "cannot create namespaces"; skip "creating namespaces needs root"; }
	APPLICATION_IS_ISOLATED=yes exec "${isolate[@]}" bash "$0" "$@"
fi
ip link set lo up
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
[[ $program != sasl_* ]] || sasl_enter "$@"

if [ "$program" = solr ] || [ "$program" = flink ]; then
	export JAVA_HOME=$APPLICATIONS_PREFIX/lib/jvm PATH=$APPLICATIONS_PREFIX/lib/jvm/bin:$PATH
elif [ -n "${MAVEN_JARS:-}" ]; then
	export ZOOKEEPER_JARS="$MAVEN_JARS/zookeeper/*"
fi

if [ "$program" = sasl_hadoop ]; then
	# shellcheck source=tests/zookeeper/programs/hadoop.sh
	. tests/zookeeper/programs/hadoop.sh
	"hadoop_on_$server"
elif [ "$server" = zookeeper ] && [ "$program" = flink ]; then
	test_on_zookeeper_ensemble "$program"
elif [ "$server" = zookeeper ]; then
	test_on_zookeeper "$program"
elif [[ $program =~ ^(java|spring|dubbo)$ ]]; then
	test_on_ensemble "$program" secured
elif [[ $program = sasl_* ]]; then
	test_on_ensemble "$program" sasl
elif [ "$program" = kafka ]; then
	test_on_ensemble "$program" optional
elif [ "$program" = examples ]; then
	test_on_ensemble "$program" plain
else
	test_on_ensemble "$program" open
fi
