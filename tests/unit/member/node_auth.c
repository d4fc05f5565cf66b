/* The identities of connections, from AUTH_ADD through a follower into the log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define FOLLOWER    1

static int
set_up(void **state)
{
	static const struct stage_zookeeper options = {
		.super_digest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="};
	struct stage *stage = stage_new_with_zookeeper(3, &options);

	*state = stage;
	return 0;
}

static int
tear_down(void **state)
{
	stage_free(*state);
	return 0;
}

static void
open_with_session(struct caller *caller, struct stage *stage, unsigned index)
{
	caller_open(caller, stage, index);
	caller_open_session(caller, 30000);
}

static uint64_t
ask_auth(struct caller *caller, const char *scheme, const char *secret)
{
	const struct operation auth = {
		.op = OP_AUTH_ADD, .scheme = slice_of(scheme), .secret = slice_of(secret)};

	return caller_request(caller, &auth);
}

static uint64_t
ask_create(struct caller *caller, const char *path, const char *acl)
{
	struct operation create = {.op = OP_CREATE, .flags = OP_WITH_ACL, .path = slice_of(path)};
	struct buffer packed = BUFFER_EMPTY, body = BUFFER_EMPTY;
	uint64_t xid;

	assert_null(acl_parse(&packed, slice_of(acl)));
	create.acl = buffer_slice(&packed);
	operation_encode(&body, &create, NULL);
	xid = caller_ask(caller, (struct request){.op = OP_CREATE,
	                                          .seq = ++caller->seq,
	                                          .body = buffer_slice(&body)});
	buffer_fini(&packed);
	buffer_fini(&body);
	return xid;
}

static int
read_node(struct caller *caller, const char *path)
{
	return caller_result(caller, caller_read(caller, path, CONSISTENCY_LINEARIZABLE, 0));
}

/* Write the ids of the connection's identities as "SCHEME:ID ...". */
static void
list_identities(struct caller *caller, char *text, size_t size)
{
	const struct told *told =
		caller_await(caller, caller_request(caller, &(struct operation){.op = OP_AUTH_ADD}),
	                     PATIENCE_MS);
	struct acl_identity identity;
	struct cursor cursor;
	size_t used = 0;

	assert_non_null(told);
	cursor_init(&cursor, buffer_slice(&told->result));
	assert_int_equal(cursor_array(&cursor), 1);
	text[0] = '\0';
	for (cursor_array(&cursor); acl_identity_next(&cursor, &identity) && used < size;)
		used += (size_t)snprintf(text + used, size - used, "%s%.*s:%.*s",
		                         used > 0 ? " " : "", (int)identity.scheme.size,
		                         (const char *)identity.scheme.bytes, (int)identity.id.size,
		                         (const char *)identity.id.bytes);
}

static void
an_identity_counts_for_exactly_the_later_requests_of_its_connection(void **state)
{
	struct caller alice, other;
	uint64_t early, late, read;

	open_with_session(&alice, *state, FOLLOWER);
	early = ask_create(&alice, "/p", "auth::cdrwa");
	ask_auth(&alice, "digest", "alice:password");
	late = ask_create(&alice, "/p", "auth::cdrwa");
	assert_int_equal(caller_result(&alice, early), SYNOD_BAD_ACL);
	assert_int_equal(caller_result(&alice, late), SYNOD_OK);
	open_with_session(&other, *state, 2);
	ask_auth(&other, "digest", "alice:guess");
	read = caller_read(&other, "/p", CONSISTENCY_LINEARIZABLE, 0);
	assert_int_equal(caller_result(&other, caller_write(&other, OP_SET, "/p", "")),
	                 SYNOD_DENIED);
	ask_auth(&other, "digest", "alice:password");
	assert_int_equal(caller_result(&other, read), SYNOD_DENIED);
	assert_int_equal(read_node(&other, "/p"), SYNOD_OK);
	caller_close(&other);
	caller_open(&other, *state, 0);
	assert_int_equal(caller_result(&other, caller_attach(&other, alice.session, alice.secret)),
	                 SYNOD_OK);
	assert_int_equal(read_node(&other, "/p"), SYNOD_DENIED);
	caller_close(&other);
	caller_close(&alice);
}

static void
only_the_password_makes_a_client_super(void **state)
{
	struct caller caller;

	open_with_session(&caller, *state, FOLLOWER);
	assert_int_equal(caller_result(&caller, ask_create(&caller, "/s", "world:anyone:")),
	                 SYNOD_OK);
	assert_int_equal(caller_result(&caller, ask_auth(&caller, "super", "")), SYNOD_DENIED);
	ask_auth(&caller, "digest", "super:D/InIHSb7yEEbrWz8b9l71RjZJU=");
	assert_int_equal(read_node(&caller, "/s"), SYNOD_DENIED);
	ask_auth(&caller, "digest", "super:test");
	assert_int_equal(read_node(&caller, "/s"), SYNOD_OK);
	assert_int_equal(caller_result(&caller, caller_write(&caller, OP_SET, "/s", "")), SYNOD_OK);
	caller_close(&caller);
}

static void
the_ip_identity_is_the_address_and_a_gateway_has_none(void **state)
{
	const struct operation login = {
		.op = OP_LOGIN, .user = slice_of(ACCESS_ANONYMOUS), .key = slice_of(STAGE_KEY)};
	char before[100], after[100], acl[120];
	struct caller caller, gateway;

	open_with_session(&caller, *state, FOLLOWER);
	list_identities(&caller, before, sizeof before);
	assert_int_equal(caller_result(&caller, ask_auth(&caller, "ip", "192.0.2.1")), SYNOD_OK);
	list_identities(&caller, after, sizeof after);
	assert_string_equal(before, after);
	snprintf(acl, sizeof acl, "%s/8:rw", before);
	assert_int_equal(caller_result(&caller, ask_create(&caller, "/i", acl)), SYNOD_OK);
	assert_int_equal(caller_result(&caller, caller_write(&caller, OP_SET, "/i", "")), SYNOD_OK);
	assert_int_equal(read_node(&caller, "/i"), SYNOD_OK);
	caller_open(&gateway, *state, FOLLOWER);
	assert_int_equal(caller_result(&gateway, caller_request(&gateway, &login)), SYNOD_OK);
	assert_int_equal(read_node(&gateway, "/i"), SYNOD_DENIED);
	caller_close(&gateway);
	caller_close(&caller);
}

static void
a_connection_has_a_limited_number_of_identities(void **state)
{
	struct caller caller;
	char secret[32];

	caller_open(&caller, *state, 0);
	assert_int_equal(caller_result(&caller, ask_auth(&caller, "digest", "\xff:a")),
	                 SYNOD_DENIED);
	for (unsigned count = 2; count <= ACL_IDENTITIES_MAX + 1;
	     count++) { /* the first is its ip */
		snprintf(secret, sizeof secret, "user:%u", count);
		assert_int_equal(caller_result(&caller, ask_auth(&caller, "digest", secret)),
		                 count <= ACL_IDENTITIES_MAX ? SYNOD_OK : SYNOD_DENIED);
	}
	assert_int_equal(caller_result(&caller, ask_auth(&caller, "digest", "user:2")), SYNOD_OK);
	caller_close(&caller);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			an_identity_counts_for_exactly_the_later_requests_of_its_connection),
		cmocka_unit_test(only_the_password_makes_a_client_super),
		cmocka_unit_test(the_ip_identity_is_the_address_and_a_gateway_has_none),
		cmocka_unit_test(a_connection_has_a_limited_number_of_identities),
	};

	if (sodium_init() < 0)
		return 1;
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, set_up, tear_down);
}
