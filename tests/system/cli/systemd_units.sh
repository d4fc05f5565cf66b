#!/usr/bin/env bash
# The manual's units for `synod run`, `lock`, `elect` and `follow`, under a real systemd and with the manual's permissions.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/packaging/systemd/hosts.sh
. tests/packaging/systemd/hosts.sh
if ! hosts_are_isolated; then
	need_tool /lib/systemd/systemd systemd
	hosts_isolate bash "$0"
fi
ENSEMBLE_HOST=10.0.0.9 HOST=10.0.0.1
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

hosts_init
ip link set lo up
ip address add "$ENSEMBLE_HOST/24" dev bridge0
ensemble_start a
host_create "$HOST"
root=$(host_root "$HOST")
trap 'host_crash "$HOST"; ensemble_cleanup' EXIT
failure_context() { on "$HOST" journalctl -n 30 --no-pager -o cat; }
install "$SYNOD_BIN/synod" "$root/usr/local/bin"

# The program of all three units.  It logs its start and each SIGTERM, and exits when the file `go` exists.
cat >"$root/usr/local/bin/program" <<'END'
#!/usr/bin/python3
import http.server, os, signal, sys, threading, time
os.chdir("/srv/" + os.path.basename(sys.argv[0]))
log = open("log", "a", buffering=1)
signal.signal(signal.SIGTERM, lambda *_: log.write("TERM\n"))
if "--port" in sys.argv:
    server = http.server.HTTPServer(("127.0.0.1", 8080), http.server.SimpleHTTPRequestHandler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
log.write("start\n")
while not os.path.exists("go"):
    time.sleep(0.05)
END

# copy_unit NAME PAGE [HEADING]: the first unit of the page, or the first below that heading.
copy_unit() {
	# shellcheck disable=SC2016 # the backquotes are Markdown
	sed -n -e "/^#\+ ${3:-}/,\$!d" -e '/^```ini$/,/^```$/{ /^```$/q; /^```/!p }' "docs/using/$2.md" >"$root/etc/systemd/system/$1.service"
}

# install_unit NAME PAGE [HEADING]: also creates its user, credentials and program, and sets `files` to the program's directory.
install_unit() {
	copy_unit "$@"
	cp -r "$ENSEMBLE_PKI/$1" "$root/etc/"
	install "$root/usr/local/bin/program" "$root/usr/local/bin/$1"
	on "$HOST" sh -ec "useradd -r $1; mkdir /srv/$1; touch /srv/$1/health; chown -R $1 /etc/$1 /srv/$1; systemctl daemon-reload"
	files=$root/srv/$1
}

systemctl() { on "$HOST" systemctl "$@"; }
state_is() { [ "$(systemctl show --value -p ActiveState "$1")" = "$2" ]; }
logged() { [ "$(xargs <"$files/log")" = "$*" ]; }

# stops_under_its_lock UNIT PATH
stops_under_its_lock() {
	: >"$files/log"
	systemctl stop --no-block "$1"
	until_true logged TERM
	exits 4 synod lock --wait 0.5 "$2" -- true
	touch "$files/go"
	until_true state_is "$1" inactive
	logged TERM
	synod lock --wait 0 "$2" -- true
}

ensemble_user web
setup_synod -q role preset service web
install_unit web rolling-deployments
systemctl start web
synod resolve web --wait 120
began_ms=$(date +%s%3N)
systemctl stop --no-block web
until_true has "$files/log" TERM
(($(date +%s%3N) - began_ms >= 5000)) || fail "the program got SIGTERM during the drain"
[ -z "$(synod ls /services/web)" ]
touch "$files/go"
until_true state_is web inactive
logged start TERM

ensemble_user report lock /locks/report
install_unit report jobs "A timer's job"
systemctl start --no-block report
until_true logged start
stops_under_its_lock report /locks/report
systemctl start report
logged TERM start

ensemble_user mailer lock /leaders/mailer
install_unit mailer jobs 'A permanent service'
systemctl start mailer
until_true logged start
synod delete -r /leaders/mailer
until_true awk '/start/ { count++ } END { exit count != 2 }' "$files/log"
stops_under_its_lock mailer /leaders/mailer

have_tool /usr/sbin/nginx nginx-light || exit 0
ensemble_user proxy read,watch /site read,watch /services/web
synod -q put -p /site/server.conf 'server { listen 8000; return 204; }'
copy_unit synod-nginx git-to-nginx
cp -r "$ENSEMBLE_PKI/proxy" "$root/etc/synod-nginx"
install examples/nginx/synod-nginx "$root/usr/local/bin"
rm -f "$root"/etc/nginx/sites-enabled/*
systemctl daemon-reload
systemctl start nginx synod-nginx
until_true on "$HOST" curl -fsS http://127.0.0.1:8000/
rm "$root/etc/nginx/conf.d/synod.conf"
systemctl reload synod-nginx
until_true test -e "$root/etc/nginx/conf.d/synod.conf"
systemctl stop synod-nginx
state_is synod-nginx inactive
