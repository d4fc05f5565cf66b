#!/usr/bin/env bash
# Spring Cloud Gateway's discovery locator follows services that come and go in a shared catalog, with the oldest and the newest Spring Boot.
# test: suite=nightly needs=spring-gateways
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/spring.sh
. tests/support/spring.sh

# responds SERVICE STATUS
responds() { [ "$(curl -s --noproxy '*' -o /dev/null -w '%{http_code}' "http://127.0.0.1:$port/$1/items")" = "$2" ]; }
add() { synod -q service add "$1" --id one --address 127.0.0.1 --port "$stock_port"; }

# check_gateway VERSION USER [OPTION...]
check_gateway() {
	spring_use "$1"
	[ -f "$SPRING_PROJECT/gateway/pom.xml" ] || skip_without "Spring Cloud Gateway" "make spring-gateways downloads it"
	: >"$ENSEMBLE_DIR/gateway.log"
	member_spawn gateway env -u SYNOD_CREDENTIALS "${JAVA[@]}" -Djava.io.tmpdir="$ENSEMBLE_DIR" \
		-cp "$SPRING_PROJECT/gateway/jars/*:$SPRING_PROJECT/tests.jar" synod.spring.GatewayApplication \
		--spring.application.name=gateway --server.port="$port" --synod.credentials="$ENSEMBLE_PKI/$2/credentials" \
		--spring.cloud.gateway.{,server.webflux.}discovery.locator.enabled=true --synod.registration.drain-time=0 "${@:3}"
	spring_await_start gateway
	until_true responds early 200
	responds late 404
	add late
	until_true responds late 200
	synod -q service drain late one
	until_true responds late 404
	synod -q delete -r /services/late

	member_kill a
	responds early 200
	member_start a
	until_true add later
	until_true responds later 200
	synod -q delete -r /services/later
	exits 143 member_stop gateway
}

ensemble_start a
failure_context() { tail -n 40 "$ENSEMBLE_DIR/gateway.log"; }
ensemble_user watching read,watch /services
# This one may not watch the list of services, so it polls.
ensemble_user polling read,create /services read,watch,create,write,delete /services/gateway \
	read,watch /services/early read,watch /services/late read,watch /services/later \
	read,watch /services/billing read,watch /services/batch-jobs-345b3c5e6d93bac567bfd7a5
port=$(free_port) stock_port=$(free_port)
mkdir "$ENSEMBLE_DIR/stock"
printf apples >"$ENSEMBLE_DIR/stock/items"
python3 -m http.server -b 127.0.0.1 -d "$ENSEMBLE_DIR/stock" "$stock_port" >/dev/null 2>&1 &
MEMBER_PID[stock]=$!
add early
tests/support/shared_catalog.sh "$ENSEMBLE_SYNOD"

check_gateway "$SPRING_NEWEST" watching --spring.cloud.service-registry.auto-registration.enabled=false
check_gateway "${SPRING_VERSIONS[0]}" polling
