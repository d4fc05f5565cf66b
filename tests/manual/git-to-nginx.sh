# Runs the code blocks of docs/using/git-to-nginx.md with a real nginx, while a caller sends requests; see harness.sh.
# Instance N of the service uses port 808N.
# shellcheck shell=bash
# shellcheck disable=SC2016 # nginx expands its own variables

deploy
run '1. Create the users'
cp -r ensemble/{deploy,proxy,web} .
export GIT_AUTHOR_NAME=ann GIT_AUTHOR_EMAIL=ann@example.org GIT_COMMITTER_NAME=ann GIT_COMMITTER_EMAIL=ann@example.org \
	GIT_CONFIG_GLOBAL=/dev/null

mkdir bin conf.d
touch health
printf '#!/bin/sh\nexec python3 -m http.server -b 127.0.0.1 "$2"\n' >server
printf '#!/bin/sh\nexec %s -p "%s" -c nginx.conf -e nginx.log "$@"\n' "$(command -v nginx)" "$PWD" >bin/nginx
# Stands between `synod follow` and the handler, to keep each input.
printf '#!/bin/sh\ntee -a "%s/inputs" | "$@"\n' "$PWD" >bin/record
chmod +x server bin/*
PATH=$PWD/bin:$TOP/examples/nginx:$PATH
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
nginx -g 'daemon off;' &
nginx_pid=$!

declare -A servers=()
stop_programs() {
	[ "$1" = 0 ] || tail -n 8 follow.log nginx.log || true
	kill_own TERM "$nginx_pid"
	wait "$nginx_pid" || true
}

start_server() {
	select_block '2. Run the service' 1
	load_block "s/8080/808$1/g; s/--drain 5/--drain 600 --address 127.0.0.1 --check-timeout 60 --session-timeout 600/"
	eval "exec $BLOCK" >>servers.log 2>&1 &
	servers[$1]=$!
}

has_upstream() { grep -q "127.0.0.1:808$1 " conf.d/synod.conf; }
has_one_worker() { [ "$(wc -w <"/proc/$nginx_pid/task/$nginx_pid/children")" = 1 ]; }
serves() { prints "^X-Release: $1"$'\r' curl -fsSI http://127.0.0.1:8000/health; }
synchronize() { again '3. Deploy from Git' 2; }

# Each release has a variable and a file of its own, so nginx would refuse half of a commit.
release() {
	git -C site rm -q 'nginx/release*.conf'
	echo "map \$host \$release_$1 { default $1; }" >"site/nginx/release-$1.conf"
	sed -i "s/\$release[a-z_]*/\$release_$1/" site/nginx/server.conf
	git -C site add .
	git -C site commit -q -m "Release $1"
	synchronize
	eventually serves "$1"
}

start_server 1
run '3. Deploy from Git'
run '3. Deploy from Git'
expect :8081 synod resolve web --wait 60

run '4. Follow it on the nginx hosts'
take '4. Follow it on the nginx hosts' "s,/etc/nginx,$PWD,; s/-- timeout/-- record timeout/"
unit=$BLOCK
systemctl_of_members=$(declare -f systemctl)
systemctl() {
	[ "$*" = 'enable --now synod-nginx' ] || fail "the test does not implement: systemctl $*"
	eval "exec env $(sed -n 's/^\(Environment\|ExecStart\)=//p' <<<"$unit" | xargs)" >>follow.log 2>&1 &
}
run '4. Follow it on the nginx hosts'
eval "$systemctl_of_members"
printed '^X-Release: one'

python3 -u - >calls 2>&1 <<'END' &
import os, time, urllib.request
while not os.path.exists("stop"):
    with urllib.request.urlopen("http://127.0.0.1:8000/health", timeout=60) as response:
        print(response.headers["X-Release"])
    time.sleep(0.02)
END
caller=$!
eventually test -s calls

# Deployments of the configuration, and a rollback.
release two
release three
run '5. Roll back'
eventually serves two
exits 3 synod get /site/release-three.conf

# A configuration that nginx refuses, and a subtree without one, leave the file alone.
cp conf.d/synod.conf accepted
echo 'no_such_directive;' >site/nginx/wrong.conf
git -C site add .
git -C site commit -q -m 'Make a mistake'
synchronize
eventually grep 'failed with exit status' follow.log
eventually cmp accepted conf.d/synod.conf
again '5. Roll back' 1
eventually grep succeeded follow.log
cp accepted kept.conf
exits 5 synod follow --once /missing -- synod-nginx kept.conf /missing
cmp accepted kept.conf

# A deployment of the service.  The second signal ends the drain, once nginx has noticed it.
start_server 2
eventually has_upstream 2
kill "${servers[1]}"
eventually eval '! has_upstream 1'
release drained # a worker of nginx that serves it has also loaded the new upstream
eventually has_one_worker
kill "${servers[1]}"
wait "${servers[1]}" || true

# Each member dies in turn, so that of `synod follow` does too.
for member in a b c; do
	member_kill "$member"
	release "without_$member"
	on "$member" systemctl start synodd
	setup_synod status --wait 60 >/dev/null
done

# An outage.
member_kill a
member_kill b
eventually grep 'results are stale' follow.log
eventually eval "try 'When something fails' 1 && grep 'may be out of date' \"\$OUTPUT\" && grep :8082 \"\$OUTPUT\""
select_block 'When something fails' 1
member_kill c
serves without_c
for member in a b c; do on "$member" systemctl start synodd; done
setup_synod status --wait 60 >/dev/null
release last

touch stop
wait "$caller" || fail "a request failed: $(tail -n 3 calls)"
echo "$(wc -l <calls) requests, $(wc -l <inputs) runs of the handler" >&3

# Every input had the files of one commit, and an instance.
for commit in $(git -C site rev-list HEAD); do
	git -C site checkout -q "$commit"
	for file in site/nginx/*; do jq -Rs '{($path): .}' --arg path "/site/${file##*/}" "$file"; done | jq -cSs add
done >commits
jq -cS '.nodes | del(."/site") | map_values(.data)' inputs >seen
! grep -vxFf commits seen >"$OUTPUT" || fail "the handler saw a state that is no commit"
jq -se 'all(.services.web != [])' inputs >"$OUTPUT"

run 'Handlers for other programs'
printed '"port": 8082'

# nginx accepts the upstream of a service without instances.
synod service drain web 127.0.0.1-8082 >"$OUTPUT"
eventually prints ' 502 ' curl -sI http://127.0.0.1:8000/health
