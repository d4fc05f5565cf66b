/* Tells a member that is too slow from one without a leader. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/gateway/http/exchange.h"
#include "server/gateway/http/server.h"
#include "server/gateway/http/shedding.h"

static void
a_timeout_is_overload_only_with_a_leader_throughout(void **state)
{
	struct readiness readiness = {.role = "follower"};
	struct http_server server = {.gateway.readiness = &readiness, .loop.now_ms = 1000};
	const struct exchange exchange = {.user = &server.own, .begun_us = 1000000};

	(void)state;
	server.own.server = &server;
	assert_false(shedding_is_overload(&exchange, SYNOD_NO_QUORUM));
	server.loop.now_ms += 10000;
	shedding_tick(&server);
	assert_true(shedding_is_overload(&exchange, SYNOD_TIMEOUT));
	assert_true(shedding_is_overload(&exchange, SYNOD_NO_QUORUM));
	assert_false(shedding_is_overload(&exchange, SYNOD_UNKNOWN));

	readiness.state = READINESS_JOURNAL_HUNG;
	assert_false(shedding_is_overload(&exchange, SYNOD_TIMEOUT));
	readiness.state = READINESS_OK;
	readiness.role = NULL;
	shedding_tick(&server);
	readiness.role = "leader";
	assert_false(shedding_is_overload(&exchange, SYNOD_TIMEOUT));

	readiness.state = READINESS_BEHIND;
	assert_true(shedding_is_overload(&exchange, SYNOD_RETRY));
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_timeout_is_overload_only_with_a_leader_throughout),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
