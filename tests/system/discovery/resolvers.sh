#!/usr/bin/env bash
# Programs of others, as they are, find the instances of a service: HAProxy, nginx, musl's resolver behind
# dnsmasq, and the command line of Consul.  Those that are not installed are reported as skipped.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the third-party programs are configured for plain HTTP
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
PATH=$PATH:/usr/sbin:$PWD/build/ci/consul/bin

http=127.0.0.1:$(free_port)
dns=$(free_port)
count=60 # more than fit into an answer of the usual size
MEMBER_OPTIONS=(--http "$http" --dns "127.0.0.1:$dns")
ensemble_start one
export SYNOD_ENDPOINTS=$ENDPOINTS CONSUL_HTTP_ADDR=$http
base=$ENSEMBLE_DIR
out=$base
port=$(free_port)
/usr/bin/env python3 -m http.server --bind 127.0.0.1 --directory "$base" "$port" >"$base/server.log" 2>&1 &
MEMBER_PID[server]=$!
echo found >"$base/file"

for ((i = 1; i <= count; i++)); do
	echo "{\"Name\": \"many\", \"ID\": \"many-$i\", \"Address\": \"127.0.1.$i\", \"Port\": $port}" >"$base/service-$i"
done
curl -fsS -T "$base/service-[1-$count]" "http://$http/v1/agent/service/register?[1-$count]"
"$SYNOD_BIN/synod" register web --port "$port" --address 127.0.0.1 >"$base/web.log" 2>&1 &
MEMBER_PID[web]=$!
for i in {1..5}; do synod -q service add twins --address 127.0.0.1 --port "808$i"; done
until_true synod resolve web

run_haproxy() {
	local listen
	listen=$(free_port)
	cat >"$out/haproxy.cfg" <<-END
		defaults
		    mode http
		    timeout connect 5s
		    timeout client 10s
		    timeout server 10s
		resolvers synod
		    nameserver member 127.0.0.1:$dns
		    accepted_payload_size 8192
		    timeout resolve 200ms
		frontend all
		    bind 127.0.0.1:$listen
		    default_backend web
		backend web
		    server-template web 10 _web._tcp.service.synod resolvers synod
		backend many
		    server-template many 100 _many._tcp.service.synod resolvers synod
		backend twins
		$(sed -n '/server-template/{s/web/twins/g; s/ check$//; p}' docs/using/dns.md)
	END
	haproxy -db -f "$out/haproxy.cfg" >"$out/haproxy.log" 2>&1 &
	local proxy=$!
	until_true curl -fsS "http://127.0.0.1:$listen/file"
	# shellcheck disable=SC2317
	are_up() { # are_up BACKEND COUNT: some more than once, if an answer took long
		[ "$(sed -n "s|.* \($1/[^ ]*\) .*is UP/READY.*|\1|p" "$out/haproxy.log" | sort -u | wc -l)" = "$2" ]
	}
	until_true are_up many "$count"
	until_true are_up twins 5 # the manual's line, with instances that share a host
	kill "$proxy"
}

run_nginx() {
	local listen
	listen=$(free_port)
	cat >"$out/nginx.conf" <<-END
		daemon off;
		pid $out/pid;
		error_log $out/error.log;
		events {}
		http {
		    access_log off;
		    client_body_temp_path $out/1;
		    proxy_temp_path $out/2;
		    fastcgi_temp_path $out/3;
		    uwsgi_temp_path $out/4;
		    scgi_temp_path $out/5;
		    resolver 127.0.0.1:$dns;
		    server {
		        listen 127.0.0.1:$listen;
		        location / {
		            set \$service web.service.synod;
		            proxy_pass http://\$service:$port;
		        }
		    }
		}
	END
	nginx -p "$out" -c "$out/nginx.conf" -e "$out/error.log" >"$out/nginx.log" 2>&1 &
	local proxy=$!
	until_true curl -fsS "http://127.0.0.1:$listen/file"
	kill "$proxy"
}

# Its resolver asks port 53 only.
run_musl() {
	cat >"$out/find.c" <<-END
		#include <netdb.h>
		int
		main(int count, char **words)
		{
			struct addrinfo *found;

			return count < 2 || getaddrinfo(words[1], "80", 0, &found) != 0;
		}
	END
	musl-gcc -o "$base/find" "$out/find.c"
	dnsmasq --keep-in-foreground --listen-address=127.0.0.53 --bind-interfaces --no-resolv --no-hosts --user=root \
		--conf-file=/dev/null --pid-file= "--server=/synod/127.0.0.1#$dns" >"$out/dnsmasq.log" 2>&1 &
	local server=$!
	echo "nameserver 127.0.0.53" >"$out/resolv.conf"
	echo "mount --bind $out/resolv.conf /etc/resolv.conf && $base/find \"\$1\"" >"$out/find.sh"
	finds() { unshare --mount sh "$out/find.sh" "$1"; }
	until_true finds web.service.synod
	! finds nobody.service.synod || fail "somebody offers nothing"
	kill "$server"
}

run_consul() {
	consul catalog services | grep -qx web
	consul kv put app/colour blue
	[ "$(consul kv get app/colour)" = blue ]
	consul lock app/lock echo locked | grep -qx locked
	consul operator raft list-peers | grep -q 'leader *true'
	consul catalog services -tags | grep -q '^many'
}

chosen=()
! have_tool haproxy || chosen+=(run_haproxy)
! have_tool nginx nginx-light || chosen+=(run_nginx)
! have_tool consul "consul from conda-forge" || chosen+=(run_consul)
# Only root has a port 53, and a file of resolvers of its own.
if have_tool musl-gcc musl-tools && have_tool dnsmasq dnsmasq-base; then
	if unshare --mount true; then chosen+=(run_musl); else skip_part "musl's resolver needs a mount namespace"; fi
fi
parts_start "${chosen[@]}"
parts_wait
