#!/usr/bin/env bash
# A Spring application that imports its configuration from a member without a quorum starts, and warns that it may be out of date.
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

# For its first 1.5 s, clients take an outage for an election.
reports_outage() { [ "$(grep -c 'no leader with a quorum' "$ENSEMBLE_DIR/a.log")" -gt "$earlier_outages" ]; }

ensemble_start a b
failure_context() { tail -n 15 "$ENSEMBLE_DIR/shop.log"; }
spring_create_user
synod put -p /config/shop 'spring.application.name: imported'
ensemble_agrees 60
earlier_outages=$(grep -c 'no leader with a quorum' "$ENSEMBLE_DIR/a.log" || true)
member_kill b
until_true reports_outage
# As under `synod -e 127.0.0.1:1 lock`, whose endpoints must not override the application's own credentials file.
member_spawn shop env -C "$ENSEMBLE_DIR" -u SYNOD_CREDENTIALS SYNOD_ENDPOINTS=127.0.0.1:1 SYNOD_INHERITED='127.0.0.1:1 ' "${JAVA[@]}" -Djava.io.tmpdir=. -cp "$SPRING_CLASSES" \
	synod.spring.RestartedApplication --spring.profiles.active=front --server.port=0 --synod.registration.enabled=false \
	--synod.credentials="$ENSEMBLE_PKI/shop/credentials" --synod.session-timeout=1m --spring.config.import=synod:/config/shop
spring_await_start shop
has "$ENSEMBLE_DIR/shop.log" '\[imported\].*starting with values of synod:/config/shop that may be out of date'
