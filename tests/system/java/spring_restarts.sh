#!/usr/bin/env bash
# Three instances of an application with the starter are restarted in turn under load, and each time the ensemble's leader is killed.
# No request fails, and no run of their job overlaps or repeats.  SPRING_OPTIONS has further properties, for a control.
# test: suite=nightly needs=spring
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/spring.sh
. tests/support/spring.sh
spring_use "$SPRING_NEWEST"
# Seven JVMs start, which is cheaper without these.
SPRING_CLASSES=$(spring_jars_without 'actuator|health|webflux|micrometer-metrics'):$SPRING_PROJECT/tests.jar
read -ra options <<<"${SPRING_OPTIONS:-}"
declare -A ports=()

# start NAME PROFILE [OPTION...]
start() {
	: "${ports[$1]:=$(free_port)}"
	member_spawn "$1" env -C "$ENSEMBLE_DIR" -u SYNOD_CREDENTIALS "${JAVA[@]}" -Djava.io.tmpdir=. -cp "$SPRING_CLASSES" \
		synod.spring.RestartedApplication --spring.application.name=shop --spring.profiles.active="$2" \
		--server.port="${ports[$1]}" --synod.credentials="$ENSEMBLE_PKI/shop/credentials" "${@:3}" "${options[@]}"
}

serves() { has "$ENSEMBLE_DIR/responses" "^${MEMBER_PID[$1]}$"; }
run_count() { grep -c ^end "$ENSEMBLE_DIR/runs" || true; }
has_more_runs_than() { [ "$(run_count)" -gt "$1" ]; }

ensemble_start a b c
failure_context() { tail -n 15 "$ENSEMBLE_DIR"/{front,shop-?}.log; }
spring_create_user
: >"$ENSEMBLE_DIR/runs"
start front front --synod.registration.enabled=false
for n in 1 2 3; do start "shop-$n" shop; done
for name in front shop-{1,2,3}; do spring_await_start "$name"; done
synod resolve shop --wait 180
python3 -B tests/system/java/spring_load.py "${ports[front]}" "$ENSEMBLE_DIR" &
MEMBER_PID[load]=$!
for n in 1 2 3; do until_true serves "shop-$n"; done

for n in 1 2 3; do
	leader=$(ensemble_leader)
	# Just before the job is due, so that the election delays the drain and the attempts to lock.
	sleep "$((2000 - ($(date +%s%3N) + 50) % 2000))e-3"
	member_kill "$leader"
	exits 143 member_stop "shop-$n"
	runs=$(run_count)
	start "shop-$n" shop
	spring_await_start "shop-$n"
	until_true serves "shop-$n"
	until_true has_more_runs_than "$((runs + 1))"
	member_start "$leader"
	ensemble_agrees 60
done

touch "$ENSEMBLE_DIR/stop"
wait "${MEMBER_PID[load]}"
