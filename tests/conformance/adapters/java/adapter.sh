# The adapter of the Java library, which `make java-client` has built.
# shellcheck shell=bash disable=SC2034 # run.sh reads ADAPTER_COMMAND

# shellcheck source=tests/support/java.sh
. tests/support/java.sh

# The scenarios expect the service's name in the header Host.
ADAPTER_COMMAND=("${JAVA[@]}" -Djdk.httpclient.allowRestrictedHeaders=host -cp "$JAVA_BUILD/adapter.jar:$JAVA_BUILD/jars/*" Adapter)
