# Support for scripts that use the Java library: sourced after skip.sh.  The first java in PATH is used.
# shellcheck shell=bash disable=SC2034 # the scripts read JAVA

need_tool java "Java 25"
# All build flavours share it.
JAVA_BUILD=$(realpath -m "$SYNOD_BIN/../java")
[ -f "$JAVA_BUILD/adapter.jar" ] || skip_without "the Java library" "make java-client builds it"
# These options make a short-lived JVM cheap.  Its own warnings would go to standard output.
JAVA=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -Xlog:disable -Xlog:all=warning:stderr)
