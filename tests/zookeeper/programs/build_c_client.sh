#!/usr/bin/env bash
# Debian builds ZooKeeper's C client without SASL.  This builds its source package with SASL into DIRECTORY/libzookeeper_sasl.a.
# The generated encoders come from Debian's static library.
#
#     build_c_client.sh DIRECTORY
set -eu -o pipefail
rm -rf "$1"
mkdir -p "$1"/{lists/partial,cache}
cd "$1"

# shellcheck disable=SC2016 # apt expands these
apt-get indextargets --format 'deb-src $(REPO_URI) $(RELEASE) main' 'Created-By: Packages' 'Origin: Debian' | sort -u >sources.list
apt=(apt-get -qq -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$PWD/lists"
	-o Dir::Cache="$PWD/cache")
"${apt[@]}" update
"${apt[@]}" source --download-only zookeeper
tar -xf zookeeper_*.orig.tar.gz --strip-components=3 --wildcards '*/zookeeper-client/zookeeper-client-c/*'

printf '#define HAVE_%s 1\n' {ARPA_INET,CYRUS_SASL,NETDB,NETINET_IN,STRING,SYS_SOCKET,SYS_TIME,SYS_UTSNAME,UNISTD}_H POLL >config.h
echo '#define PACKAGE_STRING "ZooKeeper C client"' >>config.h
cc -c -w -D_GNU_SOURCE -DTHREADED -include config.h -I. -Iinclude -I/usr/include/zookeeper \
	src/{addrvec,mt_adaptor,recordio,zk_hashtable,zk_log,zk_sasl,zookeeper}.c src/hashtable/*.c
debian=$(cc -print-file-name=libzookeeper_mt.a)
ar x "$debian" "$(ar t "$debian" | grep jute)"
ar rcs libzookeeper_sasl.a ./*.o
