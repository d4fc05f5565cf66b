#!/usr/bin/env bash
# synod-nginx succeeds only when nginx runs the new file, keeps that file private, and tolerates odd instances and text.
# It needs no member: tests/manual/git-to-nginx.sh runs it under `synod follow`.
# shellcheck disable=SC2016 # nginx expands its own variables
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
PATH=$PATH:/usr/sbin
need_tool nginx nginx-light
need_tool jq
need_tool curl
need_tool ip iproute2
need_namespaces --net --mount
ip link set lo up
handler=${NGINX_HANDLER:-$PWD/examples/nginx/synod-nginx}
ensemble_prepare
cd "$ENSEMBLE_DIR"
umask 022

echo 'hosts: files' >nsswitch.conf
echo '127.0.0.1 localhost one.test' >hosts
mount --bind nsswitch.conf /etc/nsswitch.conf
mount --bind hosts /etc/hosts
mkdir bin conf.d
printf '#!/bin/sh\nexec %s -p "%s" -c nginx.conf -e nginx.log "$@"\n' "$(command -v nginx)" "$PWD" >bin/nginx
chmod +x bin/nginx
export PATH=$PWD/bin:$PATH TMPDIR=$PWD
cat >nginx.conf <<END
user root;
pid nginx.pid;
error_log nginx.log;
events {}
http {
    access_log off;
    $(printf '%s_temp_path .; ' client_body proxy fastcgi uwsgi scgi)
    include conf.d/*.conf;
}
END
file=conf.d/synod.conf

# apply TEXT [ADDRESS...]: runs the handler with a site that responds with TEXT, and these instances.
apply() {
	printf '%b\nlimit_req_zone %s zone=api:1m rate=9r/s;\nserver { listen 8000; return 200 "%b"; }' \
		"${FIRST_LINE:-}" "${ZONE_KEY:-\$host}" "$1" >site.conf
	jq -n --rawfile text site.conf --arg base64 "$(base64 -w 0 site.conf)" '{
		nodes: {"/site/a.conf": (if ($text | @base64) == $base64 then {data: $text} else {data_base64: $base64} end)},
		services: {web: [$ARGS.positional[] | {address: ., port: 80, weight: 1}]}}' --args "${@:2}" >input
	"$handler" $file /site <input 2>errors
}
fails() { ! "$@"; }
serves() { [ "$(curl -s --noproxy '*' http://127.0.0.1:8000/)" = "$(printf %b "$1")" ]; }
has_server() { grep -q "^ *server $1:80 " $file; }
failure_context() { tail -n 5 errors nginx.log; }
start_nginx() {
	setsid nginx -g 'daemon off;' &
	master=$!
}
master=
trap '[ -z "$master" ] || kill -KILL -- "-$master"; ensemble_cleanup' EXIT

echo "before nginx has started, the handler fails but leaves a private file"
fails apply boot
[ "$(stat -c %a $file)" = 600 ]
start_nginx
until_true serves boot

echo "the file keeps its group's permissions, but not those of others"
chmod 644 $file
apply second
until_true serves second
[ "$(stat -c %a $file)" = 640 ]

echo "the handler waits for a slow reload"
kill -STOP "$master"
apply slow &
waiting=$!
until_true grep -q '^ShdPnd:.*1$' "/proc/$master/status" # SIGHUP is pending
kill -0 $waiting
kill -CONT "$master"
wait $waiting
until_true serves slow

echo "a file that passes the test, but not the reload, is taken back"
cp -p $file accepted
ZONE_KEY='$uri' fails apply rejected
grep -q 'has not loaded' errors
cmp accepted $file
[ "$(stat -c %a $file)" = 640 ]
serves slow

echo "text in Latin-1, or with a byte order mark, reaches nginx"
FIRST_LINE='# caf\xe9' apply 'th\xe9'
until_true serves 'th\xe9'
FIRST_LINE='\xef\xbb\xbf# marked' apply marked
until_true serves marked

echo "instances that nginx cannot resolve are omitted"
apply scoped 10.0.0.1 fe80::1%eth0 ::1
grep -qF 'omitting [fe80::1%eth0]:80' errors
has_server 10.0.0.1
has_server '\[::1]'
fails apply named one.test two.test
until_true serves named
has_server one.test
fails has_server two.test
fails apply named one.test two.test
echo '127.0.0.1 two.test' >>hosts
apply named one.test two.test
has_server two.test

echo "a service that loses all its names keeps their addresses, and other updates go on"
echo '127.0.0.1 localhost' >hosts
for text in outage longer; do
	fails apply $text one.test two.test
	until_true serves $text
	has_server 127.0.0.1
	nginx -t -q
done
fails apply moved one.test 10.0.0.1
fails has_server 127.0.0.1
apply empty fe80::1%eth0
until_true serves empty

echo "empty input changes nothing, a directory is no file, and a symbolic link stays"
cp $file accepted
fails "$handler" $file /site </dev/null 2>errors
grep -q 'standard input' errors
cmp accepted $file
ln -s $file link
jq '.nodes += {"/site/b.conf": {data: null}, "/site/b.conf/c.conf": {data: "# nested"}}' input | "$handler" link /site 2>errors
grep -q '^# nested' $file
[ -L link ]
jq '.nodes += {"/site/b.conf": {data: null}}' input | fails "$handler" $file /site 2>errors
grep -q 'b.conf has no data' errors

echo "nginx starts with the file after a crash"
kill -KILL -- "-$master"
wait "$master" || true
until_true fails serves empty
start_nginx
until_true serves empty
[ "$(ls conf.d)" = synod.conf ]
