/* The client behind a session, at whole members: what is recorded, and when that costs a write. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "server/namespace/session/client_record.h"
#include "server/namespace/session/session.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define TIMEOUT_MS  60000

static const char *peer; /* the address of the connections that open_from() has made */
static struct transport_ops disguised;

static void
peer_address(struct stream *stream, char *text, size_t size)
{
	(void)stream;
	snprintf(text, size, "%s", peer);
}

static void
open_from(struct caller *caller, struct stage *stage, unsigned index, const char *address)
{
	struct stream *stream;

	caller_open(caller, stage, index);
	stream = clients_first(stage->members[index].member->clients)->connection->stream;
	disguised = *stream->ops;
	disguised.peer_address = peer_address;
	stream->ops = &disguised;
	peer = address;
}

static struct namespace *
namespace_of(struct stage *stage, unsigned index)
{
	return (struct namespace *)executor_namespace(stage->members[index].member->executor);
}

static void
assert_client(struct stage *stage, uint64_t id, const char *name, const char *address)
{
	stage_run(stage, 1000);
	for (unsigned i = 0; i < stage->count; i++) {
		struct client_record record =
			client_record_of(session_find(namespace_of(stage, i), id));

		assert_true(slice_equal(record.info.name, slice_of(name)));
		assert_true(slice_equal(record.info.address, slice_of(address)));
		assert_int_not_equal(record.opened_ms, 0);
	}
}

/* Send OP with a client of this NAME, and return the first number of the result. */
static uint64_t
request_as(struct caller *caller, struct operation operation, const char *name)
{
	struct buffer client = BUFFER_EMPTY;
	const struct told *told;
	struct cursor cursor;

	client_info_encode(&client, &(struct client_info){.name = slice_of(name)});
	operation.client = buffer_slice(&client);
	told = caller_await(caller, caller_request(caller, &operation), PATIENCE_MS);
	buffer_fini(&client);
	assert_non_null(told);
	assert_int_equal(told->error, SYNOD_OK);
	cursor_init(&cursor, buffer_slice(&told->result));
	cursor_array(&cursor);
	return cursor_u64(&cursor);
}

static void
open_session(struct caller *caller, const char *name)
{
	const struct operation open = {.op = OP_SESSION_OPEN,
	                               .timeout_ms = TIMEOUT_MS,
	                               .secret = {caller->secret, CALLER_SECRET_SIZE}};

	caller->session = request_as(caller, open, name);
}

static void
attach(struct caller *caller, const struct caller *first)
{
	assert_int_equal(
		caller_result(caller, caller_attach(caller, first->session, first->secret)),
		SYNOD_OK);
}

static void
keep_alive(struct caller *caller, uint64_t number)
{
	caller_keepalive(caller, number);
	assert_non_null(caller_alive(caller, number, PATIENCE_MS));
	stage_run(caller->stage, 500);
}

static void
only_a_reconnection_from_another_host_is_written(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller first, later;
	uint64_t applied;

	(void)state;
	open_from(&first, stage, 1, "192.0.2.1:5000");
	open_session(&first, "worker");
	assert_client(stage, first.session, "worker", "192.0.2.1");
	applied = namespace_applied(namespace_of(stage, 0));
	for (unsigned i = 0; i < 3; i++) {
		open_from(&later, stage, i, i == 0 ? "[::ffff:192.0.2.1]:5001" : "192.0.2.1:5002");
		attach(&later, &first);
		keep_alive(&later, 1);
		caller_close(&later);
	}
	assert_int_equal(namespace_applied(namespace_of(stage, 0)), applied);
	for (unsigned i = 0; i < 3; i++) {
		open_from(&later, stage, i, i == 1 ? "[2001:db8::1]:5000" : "192.0.2.2:5000");
		attach(&later, &first);
		keep_alive(&later, 1);
		keep_alive(&later, 2);
		assert_client(stage, first.session, "worker", i == 1 ? "2001:db8::1" : "192.0.2.2");
		assert_int_equal(namespace_applied(namespace_of(stage, 0)), applied + i + 1);
		assert_null(caller_await(&later, 0, 0)); /* the member's request has no response */
		caller_close(&later);
	}
	caller_close(&first);
	stage_free(stage);
}

static void
a_new_address_is_recorded_after_a_failover(void **state)
{
	struct stage *stage = stage_new(3);
	struct caller first, later;

	(void)state;
	open_from(&first, stage, 1, "192.0.2.1:5000");
	open_session(&first, "worker");
	open_from(&later, stage, 2, "192.0.2.2:5000");
	attach(&later, &first);
	stage_part_first(stage, true);
	caller_keepalive(&later, 1);
	assert_true(stage_await_other_leader(stage, 0) > 0);
	stage_part_first(stage, false);
	stage_run(stage, PATIENCE_MS);
	keep_alive(&later, 2);
	assert_client(stage, first.session, "worker", "192.0.2.2");
	caller_close(&later);
	caller_close(&first);
	stage_free(stage);
}

static void
taking_a_session_over_replaces_its_client_and_keeps_its_age(void **state)
{
	struct stage *stage = stage_new(3);
	struct operation resume = {.op = OP_SESSION_RESUME};
	struct caller first, later;
	uint64_t opened_ms;

	(void)state;
	open_from(&first, stage, 0, "192.0.2.1:5000");
	open_session(&first, "old");
	opened_ms = client_record_of(session_find(namespace_of(stage, 0), first.session)).opened_ms;
	stage_run(stage, 1000);
	open_from(&later, stage, 1, "192.0.2.2:5000");
	resume.owner = first.session;
	resume.secret = (struct slice){first.secret, CALLER_SECRET_SIZE};
	request_as(&later, resume, "new");
	assert_client(stage, first.session, "new", "192.0.2.2");
	assert_int_equal(
		client_record_of(session_find(namespace_of(stage, 0), first.session)).opened_ms,
		opened_ms);
	caller_close(&later);
	caller_close(&first);
	stage_free(stage);
}

static void
the_member_cleans_and_cuts_a_name(void **state)
{
	const struct operation grant = {.op = OP_LEASE_GRANT, .ttl_ms = TIMEOUT_MS};
	struct stage *stage = stage_new(3);
	char name[CLIENT_NAME_MAX + 3] = "";
	struct caller caller;
	uint64_t lease;

	(void)state;
	open_from(&caller, stage, 1, "192.0.2.1:5000");
	open_session(&caller, "a\033[2J\n\x7f\xe2\x80\x8b\xc3\xa9");
	assert_client(stage, caller.session, "a?[2J???\xc3\xa9", "192.0.2.1");
	memset(name, 'x', CLIENT_NAME_MAX - 1);
	memcpy(name + CLIENT_NAME_MAX - 1, "\xc3\xa9", 3);
	lease = request_as(&caller, grant, name);
	name[CLIENT_NAME_MAX - 1] = '\0';
	assert_client(stage, lease, name, "192.0.2.1");
	/* Invalid UTF-8 is not a string of the protocol, so the name is unknown. */
	assert_client(stage, request_as(&caller, grant, "a\xff"), "", "192.0.2.1");
	caller_close(&caller);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_reconnection_from_another_host_is_written),
		cmocka_unit_test(a_new_address_is_recorded_after_a_failover),
		cmocka_unit_test(taking_a_session_over_replaces_its_client_and_keeps_its_age),
		cmocka_unit_test(the_member_cleans_and_cuts_a_name),
	};

	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
