/*
 * Requests as they were once recorded, byte by byte.  Clients and members of other
 * versions read and write the same: a new operation brings new rows, and the bytes of
 * the others never change.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/session/pages.h"
#include "client/session/request.h"
#include "shared/base/error.h"
#include "tests/support/packed.h"

/* BYTES are those that TEXT means.  ABOUT says which row it was. */
static void
assert_recorded(struct slice bytes, const char *text, const char *about)
{
	struct buffer expected = BUFFER_EMPTY;
	struct buffer shown = BUFFER_EMPTY;

	packed_parse(&expected, text);
	if (!slice_equal(bytes, buffer_slice(&expected))) {
		packed_print(&shown, bytes);
		fail_msg("%s: expected \"%s\", got \"%.*s\"", about, text, (int)shown.size,
		         (const char *)shown.bytes);
	}
	buffer_fini(&expected);
	buffer_fini(&shown);
}

/* ---- writes ---- */

static const struct synod_condition every_condition[] = {
	{.kind = SYNOD_IF_EXISTS, .number = 1},
	{.kind = SYNOD_IF_VERSION, .relation = SYNOD_LESS, .number = UINT64_MAX},
	{.kind = SYNOD_IF_CREATED, .relation = SYNOD_GREATER, .number = 128},
	{.kind = SYNOD_IF_MODIFIED, .relation = SYNOD_NOT_EQUAL, .number = 127},
	{.kind = SYNOD_IF_OWNER, .path = "/b"},
	{.kind = SYNOD_IF_DATA, .data = "x", .size = 1},
	{.kind = SYNOD_IF_DATA, .relation = SYNOD_NOT_EQUAL},
	{.kind = SYNOD_IF_CHILDREN_VERSION, .number = 65536},
	{.kind = SYNOD_IF_CHILDREN, .path = "/", .number = 256},
};

/* clang-format off */
static const struct {
	const char *bytes;
	uint8_t op;
	const char *path;
	const char *data;
	struct synod_write_options options;
} writes[] = {
	{"99 a2 '/a' 00 c0 90 00 00 00 00 00", OP_CREATE, "/a", NULL, {.lease = 0}},
	{"99 a3 '/a/' 13 c4 00 90 00 00 00 00 00",
	 OP_CREATE, "/a/", "", {.sequential = true, .make_parents = true, .want_stat = true}},
	{"99 a2 '/a' 08 c4 01 'x' 90 01 00 00 00 00",
	 OP_CREATE, "/a", "x", {.kind = SYNOD_EPHEMERAL, .want_previous = true}},
	{"99 a2 '/a' 00 c4 01 'x' 90 03 00 00 00 0c",
	 OP_CREATE, "/a", "x", {.kind = SYNOD_CONTAINER, .sequence_min = 12}},
	{"99 a2 '/a' 00 c4 01 'x' 90 02 cf ff*8 00 00 00",
	 OP_PUT, "/a", "x", {.kind = SYNOD_LEASED, .lease = UINT64_MAX}},
	{"99 a2 '/a' 00 c4 01 'x' 90 04 00 cd 03 e8 00 00",
	 OP_PUT, "/a", "x", {.kind = SYNOD_TTL, .ttl_ms = 1000}},
	{"99 a2 '/a' 00 c4 01 'x' 90 04 00 cf 00 00 00 49 a0 6b 50 00 00 00",
	 OP_PUT, "/a", "x", {.kind = SYNOD_TTL, .ttl_ms = UINT64_C(316224000000)}},
	{"99 a2 '/a' 00 c0 90 07 00 00 64 00",
	 OP_PUT, "/a", NULL, {.kind = SYNOD_SERVICE, .brake_percent = 100}},
	{"99 a2 '/a' 00 c0 90 00 00 00 00 cf ff*8",
	 OP_PUT, "/a", NULL, {.sequence_min = UINT64_MAX}},
	{"94 a1 '/' 18 c4 01 'x' 90", OP_SET, "/", "x", {.want_previous = true, .want_stat = true}},
	{"94 a2 '/a' 00 c4 01 'x' 91 94 09 01 a5 '/lock' cd 01 2c",
	 OP_SET, "/a", "x", {.guard = {"/lock", 300}}},
	{"94 a2 '/a' 00 c4 01 'x' 99 94 01 01 c0 01 94 02 03 c0 cf ff*8 94 03 04 c0 cc 80 94 04 02 "
	 "c0 7f 94 05 01 a2 '/b' 00 94 06 01 c0 c4 01 'x' 94 06 02 c0 c0 94 07 01 c0 ce 00 01 00 "
	 "00 94 08 01 a1 '/' cd 01 00",
	 OP_SET, "/a", "x", {.conditions = every_condition, .condition_count = 9}},
	{"94 a2 '/a' 00 c0 90", OP_DELETE, "/a", NULL, {.lease = 0}},
	{"94 a2 '/a' 0c c0 90", OP_DELETE, "/a", NULL, {.recursive = true, .want_previous = true}},
};
/* clang-format on */

static void
writes_are_as_ever(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++) {
		const char *data = writes[i].data;
		struct buffer body = BUFFER_EMPTY;
		const char *why = "";

		if (request_write(&body, writes[i].op, writes[i].path,
		                  request_data(data, data != NULL ? strlen(data) : 0),
		                  &writes[i].options, &why) != SYNOD_OK)
			fail_msg("%s %zu: %s", op_name(writes[i].op), i, why);
		assert_recorded(buffer_slice(&body), writes[i].bytes, op_name(writes[i].op));
		buffer_fini(&body);
	}
}

static void
a_transaction_is_as_ever(void **state)
{
	static const struct synod_read_options page = {
		.with_stat = true, .with_data = true, .after = "b", .limit = 10000};
	static const struct synod_write_options made = {.kind = SYNOD_LEASED, .lease = 7};
	static const struct synod_write_options checked = {.conditions = every_condition,
	                                                   .condition_count = 1};
	static const struct synod_operation then[] = {
		{.op = SYNOD_OP_GET, .path = "/a"},
		{.op = SYNOD_OP_STAT, .path = "/a"},
		{.op = SYNOD_OP_LIST, .path = "/a", .read = &page},
		{.op = SYNOD_OP_CHECK, .path = "/a", .write = &checked},
		{.op = SYNOD_OP_CREATE, .path = "/a", .write = &made},
		{.op = SYNOD_OP_SET, .path = "/a", .data = "x", .size = 1},
		{.op = SYNOD_OP_PUT, .path = "/a", .data = "", .size = 0},
		{.op = SYNOD_OP_DELETE, .path = "/a"},
	};
	static const struct synod_operation otherwise = {.op = SYNOD_OP_LIST, .path = "/"};
	static const struct synod_transaction transaction = {
		.conditions = &every_condition[4],
		.condition_count = 1,
		.then_operations = then,
		.then_count = sizeof then / sizeof then[0],
		.else_operations = &otherwise,
		.else_count = 1,
	};
	const struct synod_guard guard = {"/lock", 9};
	struct buffer body = BUFFER_EMPTY;
	const char *why = "";

	(void)state;
	assert_int_equal(request_txn(&body, &transaction, &guard, &why), SYNOD_OK);
	assert_recorded(
		buffer_slice(&body),
		"93 92 94 05 01 a2 '/b' 00 94 09 01 a5 '/lock' 09 98 92 01 94 a2 '/a' 00 c0 90 92 "
		"02 94 a2 '/a' 00 c0 90 92 03 97 a2 '/a' 30 c0 90 a1 'b' cd 27 10 00 92 05 94 a2 "
		"'/a' 00 c0 91 94 01 01 c0 01 92 0a 99 a2 '/a' 00 c0 90 02 07 00 00 00 92 0b 94 a2 "
		"'/a' 00 c4 01 'x' 90 92 0c 99 a2 '/a' 00 c4 00 90 00 00 00 00 00 92 0d 94 a2 '/a' "
		"00 c0 90 91 92 03 97 a1 '/' 00 c0 90 c0 00 00",
		"TXN");
	buffer_fini(&body);
}

/* clang-format off */
static const struct {
	const char *bytes;
	struct synod_contend_options options;
} contentions[] = {
	{"96 a2 '/a' 00 c0 90 00 00", {.limit = 0}},
	{"96 a2 '/a' cc c0 c4 02 'me' 90 00 00",
	 {.value = "me", .size = 2, .shared = true, .try_only = true}},
	{"96 a2 '/a' 00 c0 90 cd 27 10 ce 00 09 27 c0", {.limit = 10000, .delay_ms = 600000}},
	{"97 a2 '/a' 00 c0 90 00 00 cd 01 2c", {.lease = 300}},
};
/* clang-format on */

static void
locks_and_leases_are_as_ever(void **state)
{
	struct buffer body = BUFFER_EMPTY;
	const char *why = "";

	(void)state;
	for (size_t i = 0; i < sizeof contentions / sizeof contentions[0]; i++) {
		buffer_clear(&body);
		assert_int_equal(request_contend(&body, "/a", &contentions[i].options, &why),
		                 SYNOD_OK);
		assert_recorded(buffer_slice(&body), contentions[i].bytes, "ACQUIRE");
	}
	buffer_clear(&body);
	assert_int_equal(request_withdraw(&body, "/a", 0, 0, &why), SYNOD_OK);
	assert_recorded(buffer_slice(&body), "95 a2 '/a' 00 c0 90 00", "RELEASE");
	buffer_clear(&body);
	assert_int_equal(request_withdraw(&body, "/a", 0, UINT64_MAX, &why), SYNOD_OK);
	assert_recorded(buffer_slice(&body), "95 a2 '/a' 00 c0 90 cf ff*8", "RELEASE");
	buffer_clear(&body);
	assert_int_equal(request_withdraw(&body, "/a", 300, 7, &why), SYNOD_OK);
	assert_recorded(buffer_slice(&body), "96 a2 '/a' 00 c0 90 07 cd 01 2c", "RELEASE");
	buffer_clear(&body);
	assert_int_equal(request_lease_grant(&body, 604800000, (struct slice){0}, &why), SYNOD_OK);
	assert_recorded(buffer_slice(&body), "91 ce 24 0c 84 00", "LEASE_GRANT");
	buffer_clear(&body);
	assert_int_equal(request_revoke(&body, 7, true, &why), SYNOD_OK);
	assert_recorded(buffer_slice(&body), "92 07 c3", "REVOKE");
	buffer_fini(&body);
}

/* ---- reads ---- */

static void
reads_of_one_node_are_as_ever(void **state)
{
	const struct operation get = {.op = OP_GET, .path = slice_of("/a")};
	const struct operation stat = {.op = OP_STAT, .path = slice_of("/")};
	struct buffer body = BUFFER_EMPTY;
	const char *why = "";

	(void)state;
	assert_int_equal(request_read(&body, &get, &why), SYNOD_OK);
	assert_recorded(buffer_slice(&body), "94 a2 '/a' 00 c0 90", "GET");
	buffer_clear(&body);
	assert_int_equal(request_read(&body, &stat, &why), SYNOD_OK);
	assert_recorded(buffer_slice(&body), "94 a1 '/' 00 c0 90", "STAT");
	buffer_fini(&body);
}

/* The first page is asked for, answered as of revision 300, and the second one asked for. */
/* clang-format off */
static const struct {
	const char *first;
	const char *answer;
	const char *second;
	uint8_t op;
	const char *path;
	struct synod_read_options options;
} reads[] = {
	{"97 a2 '/a' 30 c0 90 c0 00 00",
	 "93 dc 00 10 01*9 c0 01*6 91 93 a1 'b' c0 c0 c3",
	 "97 a2 '/a' 30 c0 90 a1 'b' 00 cd 01 2c",
	 OP_LIST, "/a", {.with_stat = true, .with_data = true}},
	{"97 a2 '/a' 00 c0 90 a1 'b' cd 27 10 00",
	 "93 dc 00 10 01*9 c0 01*6 91 93 a1 'c' c0 c0 c3",
	 "97 a2 '/a' 00 c0 90 a1 'c' cd 27 10 cd 01 2c",
	 OP_LIST, "/a", {.after = "b", .limit = 20000}},
	{"97 a2 '/a' 24 c0 90 cc ff cf ff*8 01",
	 "93 91 98 cd 01 00 00 a2 '/a' 01 00 00 00 c0 01 c3",
	 "97 a2 '/a' 24 c0 90 cd 01 00 cf ff*7 fe 02",
	 OP_LOG, "/a", {.from = 255, .limit = UINT64_MAX, .recursive = true, .with_data = true}},
	{"97 a1 '/' 00 c0 90 c0 00 cd ff ff",
	 "92 91 a2 '/a' c3",
	 "97 a1 '/' 00 c0 90 a2 '/a' 00 cd ff ff",
	 OP_OWNED, "/", {.from = 65535}},
	{"97 a1 '/' 00 c0 90 a2 '/b' 09 07",
	 "92 91 a2 '/c' c3",
	 "97 a1 '/' 00 c0 90 a2 '/c' 08 07",
	 OP_OWNED, "/", {.from = 7, .after = "/b", .limit = 9}},
};
/* clang-format on */

static void
pages_are_as_ever(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof reads / sizeof reads[0]; i++) {
		struct pages *pages = pages_new(reads[i].op, reads[i].path, &reads[i].options);
		struct response response = {.error = SYNOD_OK, .revision = 300};
		struct buffer answer = BUFFER_EMPTY;
		struct buffer body = BUFFER_EMPTY;
		const char *about = op_name(reads[i].op);
		const char *why = "";

		assert_int_equal(pages_request(pages, &body, &why), SYNOD_OK);
		assert_recorded(buffer_slice(&body), reads[i].first, about);
		packed_parse(&answer, reads[i].answer);
		response.result = buffer_slice(&answer);
		assert_true(pages_on_response(pages, buffer_slice(&body), &response));
		buffer_clear(&body);
		assert_int_equal(pages_request(pages, &body, &why), SYNOD_OK);
		assert_recorded(buffer_slice(&body), reads[i].second, about);
		buffer_fini(&answer);
		buffer_fini(&body);
		pages_free(pages);
	}
}

/* ---- what is around the bodies ---- */

/* clang-format off */
static const struct {
	const char *bytes;
	struct request request;
} requests[] = {
	{"95 01 01 01 cc 80 90",
	 {.xid = 1, .op = OP_GET, .consistency = CONSISTENCY_AT_LEAST, .at_least = 128}},
	{"95 cc 80 0c ce 00 01 00 00 cd ff ff 90",
	 {.xid = 128, .op = OP_PUT, .seq = 65536, .acknowledged = 65535}},
	{"95 cf ff*8 16 02 01 90",
	 {.xid = UINT64_MAX, .op = OP_SESSION_CLOSE, .seq = 2, .acknowledged = 1}},
	{"95 02 14 00 00 90", {.xid = 2, .op = OP_SESSION_OPEN, .seq = 2, .at_least = 9}},
	{"95 02 1e 00 00 90", {.xid = 2, .op = OP_STATUS, .seq = 2, .at_least = 9}},
	{"95 02 28 00 09 90", {.xid = 2, .op = OP_WATCH, .seq = 2, .at_least = 9}},
};
/* clang-format on */

static void
requests_are_as_ever(void **state)
{
	struct buffer out = BUFFER_EMPTY;

	(void)state;
	for (size_t i = 0; i < sizeof requests / sizeof requests[0]; i++) {
		struct request request = requests[i].request;

		request.body = slice_of("\x90");
		buffer_clear(&out);
		request_encode(&out, &request);
		assert_recorded(buffer_slice(&out), requests[i].bytes, op_name(request.op));
	}
	buffer_fini(&out);
}

static void
a_watch_and_its_frame_are_as_ever(void **state)
{
	const struct watch_request watch = {.watch = 7,
	                                    .path = slice_of("/a"),
	                                    .scope = WATCH_SUBTREE,
	                                    .flags = WATCH_INITIAL | WATCH_WITH_DATA,
	                                    .from = 4294967296};
	struct buffer out = BUFFER_EMPTY;
	size_t begin = frame_begin(&out, FRAME_REQUEST);

	(void)state;
	watch_request_encode(&out, &watch);
	frame_end(&out, begin);
	assert_recorded(buffer_slice(&out),
	                "00 00 00 10 53 59 01 0a 00 00 00 00 44 da c8 2c 95 07 a2 2f 61 03 03 cf "
	                "00 00 00 01 00*4",
	                "WATCH");
	buffer_fini(&out);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(writes_are_as_ever),
		cmocka_unit_test(a_transaction_is_as_ever),
		cmocka_unit_test(locks_and_leases_are_as_ever),
		cmocka_unit_test(reads_of_one_node_are_as_ever),
		cmocka_unit_test(pages_are_as_ever),
		cmocka_unit_test(requests_are_as_ever),
		cmocka_unit_test(a_watch_and_its_frame_are_as_ever),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
