/* Checks the numbers in docs/internals/protocol.md against the code.  unit/shared/op checks the
 * operations.
 */
#include "tests/unit/shared/protocol_page.h"

#include <inttypes.h>
#include <unistd.h>

#include "client/session/session.h"
#include "server/namespace/namespace.h"
#include "server/network/client/clients.h"
#include "server/watch/watches.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/path_watch.h"

/* ---- enumerations ---- */

/* Each list names the values of an enumeration without their prefix, in the order of the page. */
/* clang-format off */
#define CONSISTENCIES(X) X(CONSISTENCY_, LINEARIZABLE) X(CONSISTENCY_, AT_LEAST) \
	X(CONSISTENCY_, LOCAL) X(CONSISTENCY_, ORDERED)
#define NODE_KINDS(X) X(NODE_, PERSISTENT) X(NODE_, EPHEMERAL) X(NODE_, LEASED) X(NODE_, CONTAINER) \
	X(NODE_, TTL) X(NODE_, LOCK) X(NODE_, CONTENDER) X(NODE_, SERVICE) X(NODE_, SUSPECT)
#define CHANGE_KINDS(X) X(CHANGE_, CREATED) X(CHANGE_, MODIFIED) X(CHANGE_, DELETED) \
	X(CHANGE_, GRANTED) X(CHANGE_, ACL)
#define CAUSES(X) X(CAUSE_, REQUEST) X(CAUSE_, CLOSED) X(CAUSE_, EXPIRED) X(CAUSE_, REVOKED) \
	X(CAUSE_, SUPERSEDED)
#define CONDITION_KINDS(X) X(CONDITION_, EXISTS) X(CONDITION_, VERSION) X(CONDITION_, CREATED) \
	X(CONDITION_, MODIFIED) X(CONDITION_, OWNER) X(CONDITION_, DATA) \
	X(CONDITION_, CHILDREN_VERSION) X(CONDITION_, CHILDREN) X(CONDITION_, TOKEN) \
	X(CONDITION_, VERSION_32) X(CONDITION_, ACL_VERSION)
#define RELATIONS(X) X(RELATION_, EQUAL) X(RELATION_, NOT_EQUAL) X(RELATION_, LESS) \
	X(RELATION_, GREATER)
#define OPERATION_FLAGS(X) X(OP_, SEQUENTIAL) X(OP_, PARENTS) X(OP_, RECURSIVE) X(OP_, PREVIOUS) \
	X(OP_, WITH_STAT) X(OP_, WITH_DATA) X(OP_, SHARED) X(OP_, TRY) X(OP_, WITH_WATCH) \
	X(OP_, WITH_ACL) X(OP_, NO_BRAKE)
#define MEMBER_ROLES(X) X(ROLE_, FOLLOWER) X(ROLE_, CANDIDATE) X(ROLE_, LEADER)
#define STATUS_ROLES(X) MEMBER_ROLES(X) X(ROLE_, LEARNER)
#define STANDINGS(X) X(STANDING_, GONE) X(STANDING_, INVITED) X(STANDING_, LEARNER) \
	X(STANDING_, VOTER)
#define SCOPES(X) X(WATCH_, NODE) X(WATCH_, CHILDREN) X(WATCH_, SUBTREE) X(WATCH_, OWNED) X(WATCH_, QUEUE)
#define WATCH_FLAGS(X) X(WATCH_, INITIAL) X(WATCH_, WITH_DATA) X(WATCH_, WITH_ACL_CHANGES) X(WATCH_, LOCKS) \
	X(WATCH_, EARLY_STATE)
#define EVENT_KINDS(X) X(EVENT_, CHANGES) X(EVENT_, STATE) X(EVENT_, MARK) X(EVENT_, END) \
	X(EVENT_, NOTIFY)
#define ACTIONS(X) X(PATH_WATCH_, ADD) X(PATH_WATCH_, RESTORE) X(PATH_WATCH_, REMOVE) \
	X(PATH_WATCH_, CHECK)
#define PATH_WATCH_KINDS(X) X(PATH_WATCH_, DATA) X(PATH_WATCH_, EXISTS) X(PATH_WATCH_, CHILDREN) \
	X(PATH_WATCH_, PERSISTENT) X(PATH_WATCH_, RECURSIVE)
#define NOTIFICATIONS(X) X(NOTIFY_, CREATED) X(NOTIFY_, DELETED) X(NOTIFY_, DATA_CHANGED) \
	X(NOTIFY_, CHILDREN_CHANGED) X(NOTIFY_, DENIED)

#define AS_CASE(prefix, name) case prefix##name:
#define AS_BIT(prefix, name)  | prefix##name
#define AS_ROW(prefix, name)  {prefix##name, #name},
#define CHECK_LIST(header, list) check_list(header, (const struct row[]){list(AS_ROW) {0, NULL}})

/* A value that is missing from its list does not compile. */
#pragma GCC diagnostic error "-Wswitch"
#define COMPLETE(type, list) \
	__attribute__((unused)) static void lists_every_##type(enum type value) \
	{ switch (value) { list(AS_CASE) break; } }
COMPLETE(consistency, CONSISTENCIES)
COMPLETE(node_kind, NODE_KINDS)
COMPLETE(change_kind, CHANGE_KINDS)
COMPLETE(change_cause, CAUSES)
COMPLETE(condition_kind, CONDITION_KINDS)
COMPLETE(relation, RELATIONS)
COMPLETE(member_role, MEMBER_ROLES)
COMPLETE(standing, STANDINGS)
COMPLETE(watch_scope, SCOPES)
COMPLETE(event_kind, EVENT_KINDS)
COMPLETE(path_watch_action, ACTIONS)
COMPLETE(path_watch_kind, PATH_WATCH_KINDS)
COMPLETE(notification_type, NOTIFICATIONS)
_Static_assert((0 OPERATION_FLAGS(AS_BIT)) == OP_FLAGS_KNOWN, "the list has every flag");
_Static_assert((0 WATCH_FLAGS(AS_BIT)) == WATCH_FLAGS_KNOWN, "the list has every flag");
/* clang-format on */

struct row {
	unsigned number;
	const char *name;
};

static void
check_list(const char *header, const struct row *row)
{
	struct excerpt rows;
	FILE *out = table_open(&rows);

	for (; row->name != NULL; row++)
		fprintf(out, "| %u | %s |\n", row->number, row->name);
	table_check(&rows, header, 2);
}

static void
the_page_shows_every_enumeration_and_flag(void **state)
{
	(void)state;
	CHECK_LIST("| consistency | name |", CONSISTENCIES);
	CHECK_LIST("| node kind | name |", NODE_KINDS);
	CHECK_LIST("| change kind | name |", CHANGE_KINDS);
	CHECK_LIST("| cause | name |", CAUSES);
	CHECK_LIST("| condition kind | name |", CONDITION_KINDS);
	CHECK_LIST("| relation | name |", RELATIONS);
	CHECK_LIST("| operation flag | name |", OPERATION_FLAGS);
	CHECK_LIST("| role | name |", STATUS_ROLES);
	CHECK_LIST("| standing | name |", STANDINGS);
	CHECK_LIST("| scope | name |", SCOPES);
	CHECK_LIST("| watch flag | name |", WATCH_FLAGS);
	CHECK_LIST("| event kind | name |", EVENT_KINDS);
	CHECK_LIST("| action | name |", ACTIONS);
	CHECK_LIST("| path watch kind | name |", PATH_WATCH_KINDS);
	CHECK_LIST("| notification type | name |", NOTIFICATIONS);
}

static void
the_page_shows_every_frame_of_clients(void **state)
{
	struct excerpt rows;
	FILE *out = table_open(&rows);

	(void)state;
	for (unsigned type = 0; type < FRAME_PAXOS; type++)
		if (strcmp(frame_type_name((uint8_t)type), "?") != 0)
			fprintf(out, "| %u | %s |\n", type, frame_type_name((uint8_t)type));
	table_check(&rows, "| type | frame |", 2);
}

/* ---- errors ---- */

static const char *
class_of(int error)
{
	if (requests_is_transient(error))
		return "retry";
	switch (error) {
	case SYNOD_SESSION_ENDED:
	case SYNOD_SESSION_MOVED:
	case SYNOD_WRONG_SECRET: return "session";
	case SYNOD_WRONG_PROTOCOL:
	case SYNOD_WRONG_CLUSTER:
	case SYNOD_UNTRUSTED:
	case SYNOD_WRONG_LOGIN: return "connection";
	default: return "final";
	}
}

static void
the_page_shows_every_error_with_the_retry_class_of_the_library(void **state)
{
	struct excerpt rows;
	FILE *out = table_open(&rows);

	(void)state;
	for (int error = 1; error <= UINT8_MAX; error++)
		if (error_is_known(error))
			fprintf(out, "| %d | %s | %s |\n", error, error_name(error),
			        class_of(error));
	table_check(&rows, "| error | name | class |", 3);
}

/* ---- fields ---- */

/* Print where each field is in PACKED.  The field named NAMES[i] has the value i + 1; one that is
 * no number, that size. */
static void
check_positions(const char *header, struct buffer *packed, const char *const names[], size_t count)
{
	struct excerpt rows;
	FILE *out = table_open(&rows);
	struct cursor cursor;

	cursor_init(&cursor, buffer_slice(packed));
	assert_int_equal(cursor_array(&cursor), count);
	for (size_t i = 0; i < count; i++) {
		struct cursor number = cursor, text = cursor, bytes = cursor;
		uint64_t value = cursor_u64(&number) + cursor_string(&text).size +
		                 cursor_binary(&bytes).size;

		assert_in_range(value, 1, count);
		fprintf(out, "| %zu | `%s` |\n", i, names[value - 1]);
		cursor_skip(&cursor, 1);
	}
	buffer_fini(packed);
	table_check(&rows, header, 2);
}

#define NUMBER(object, field) (names[count++] = #field, (object).field = count)
#define BYTES(object, field)                                                                       \
	(names[count++] = #field,                                                                  \
	 (object).field = (struct slice){(const uint8_t *)"abcdefghijklmnopqrstuvwxyz", count})

static void
the_page_shows_the_fields_of_a_stat_in_their_order(void **state)
{
	struct buffer packed = BUFFER_EMPTY;
	struct node_stat stat = {.has_data = true};
	const char *names[32];
	uint8_t count = 0;

	(void)state;
	NUMBER(stat, access_version);
	NUMBER(stat, acl_summary);
	NUMBER(stat, children);
	NUMBER(stat, children_modified);
	NUMBER(stat, children_version);
	NUMBER(stat, created);
	NUMBER(stat, created_ms);
	NUMBER(stat, data_size);
	NUMBER(stat.imported, czxid);
	NUMBER(stat.imported, mzxid);
	NUMBER(stat.imported, pzxid);
	NUMBER(stat, kind);
	NUMBER(stat, mode);
	NUMBER(stat, modified);
	NUMBER(stat, modified_ms);
	NUMBER(stat, owner);
	NUMBER(stat, sequence);
	NUMBER(stat, token);
	NUMBER(stat, ttl_ms);
	NUMBER(stat, version);
	stat_encode(&packed, &stat);
	check_positions("| index | stat field |", &packed, names, count);
}

static void
the_page_shows_the_fields_of_a_change_in_their_order(void **state)
{
	struct buffer packed = BUFFER_EMPTY;
	struct change change = {0};
	const char *names[26];
	uint8_t count = 0;

	(void)state;
	NUMBER(change, acl_summary);
	NUMBER(change, cause);
	BYTES(change, data);
	NUMBER(change, kind);
	NUMBER(change, ordinal);
	NUMBER(change, owner);
	BYTES(change, path);
	NUMBER(change, previous_owner);
	NUMBER(change, revision);
	NUMBER(change, version);
	change_encode(&packed, &change);
	check_positions("| index | change field |", &packed, names, count);
}

static void
the_page_shows_the_fields_of_the_status_in_their_order(void **state)
{
	static const char *const fields[] = {
#define STATUS_TEXT(field, text)           #field ":str",
#define STATUS_NUMBER(field, text)         #field,
#define STATUS_ROLE(field)                 #field,
#define STATUS_STALLS(field)               #field " [[cause:str, duration_us, ago_ms]...]",
#define STATUS_FIGURES(field, label, text) #field " [[" #label ":str, number]...]",
#include "shared/protocol/status.def"
	};
	struct excerpt excerpt;
	FILE *out = excerpt_open(&excerpt);
	size_t column = 0;

	(void)state;
	fputs("```text\n", out);
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
		bool is_full = column + strlen(fields[i]) > 116;

		fprintf(out, "%s%s", i == 0 ? "" : is_full ? ",\n" : ", ", fields[i]);
		column = (is_full ? 0 : column) + strlen(fields[i]) + 2;
	}
	fputs("\n```", out);
	excerpt_check(&excerpt);
}

/* ---- limits ---- */

/* "2 MiB" or "3,600,000" */
static void
print_amount(FILE *out, uint64_t amount)
{
	uint64_t scale = 1;

	if (amount % (1U << 20) == 0) {
		fprintf(out, "%" PRIu64 " MiB", amount >> 20);
		return;
	}
	while (amount / scale >= 1000)
		scale *= 1000;
	fprintf(out, "%" PRIu64, amount / scale);
	while ((scale /= 1000) > 0)
		fprintf(out, ",%03" PRIu64, amount / scale % 1000);
}

static void
the_page_shows_the_limits(void **state)
{
	static const struct row limits[] = {
		{FRAME_CLIENT_MAX, "body of a frame"},
		{DATA_SIZE_MAX, "data of a node"},
		{PATH_SIZE_MAX, "bytes in a path"},
		{PATH_DEPTH_MAX, "components of a path"},
		{CONDITIONS_MAX, "conditions of an operation or a transaction"},
		{TXN_OPERATIONS_MAX, "operations in a branch of a transaction"},
		{SESSION_WINDOW, "unacknowledged writes of a session"},
		{SESSION_REPLY_BYTES_MAX, "stored responses of a session"},
		{CLIENT_REQUESTS_MAX, "requests in flight on a connection"},
		{STREAM_OUTPUT_MAX, "output that the client has not read"},
		{CLIENTS_HELLO_MS, "ms until HELLO"},
		{CLIENTS_IDLE_MS, "ms without a frame from a client that has no session"},
		{SESSION_TIMEOUT_MIN_MS, "shortest session timeout in ms"},
		{SESSION_TIMEOUT_MAX_MS, "longest session timeout in ms"},
		{SESSION_SECRET_MIN, "shortest session secret in bytes"},
		{SESSION_SECRET_MAX, "longest session secret in bytes"},
		{KEEPALIVE_LEASES_MAX, "leases in one KEEPALIVE"},
		{WATCHES_PER_CLIENT_MAX, "watches of a connection"},
		{WATCH_LARGE_STATE_SIZE_MAX, "initial state of a watch"},
		{WATCH_LARGE_STATE_NODES_MAX, "nodes in such a state, if it exceeds 16 MiB"},
		{PATH_WATCH_ENTRIES_MAX, "entries in one PATH_WATCH"},
		{CONTENDERS_PER_LOCK_MAX, "contenders of a lock"},
		{CONTENDERS_PER_SESSION_MAX, "locks of a session or lease"},
	};
	struct excerpt rows;
	FILE *out = table_open(&rows);

	(void)state;
	for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
		fprintf(out, "| %s | ", limits[i].name);
		print_amount(out, limits[i].number);
		fputs(" |\n", out);
	}
	table_check(&rows, "| limit | value |", 2);
}

static void
check_sentence(const char *before, uint64_t amount, const char *after)
{
	struct excerpt excerpt;
	FILE *out = excerpt_open(&excerpt);

	fputs(before, out);
	print_amount(out, amount);
	fputs(after, out);
	excerpt_check(&excerpt);
}

static void
the_text_has_the_defaults_of_the_code(void **state)
{
	(void)state;
	check_sentence("its maximum age, or ", STALE_UNKNOWN_MS, " if");
	check_sentence("Timeout 0 means ", SESSION_TIMEOUT_DEFAULT_MS, " ms");
	check_sentence("entries (0 means ", LIST_LIMIT_MAX, ")");
	check_sentence("and about ", LIST_PAGE_SIZE_MAX, ".");
	check_sentence("with SERVICE (0 means ", BRAKE_PERCENT, ")");
	check_sentence("holds while at least ", BRAKE_MIN, " instances");
	check_sentence("once more, at most ", SUSPECT_MAX_MS / 1000, " s");
	check_sentence("timeout, at least ", life_margin_ms(0), " and");
	check_sentence(" and at most ", life_margin_ms(SESSION_TIMEOUT_MAX_MS), " ms");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_page_shows_every_enumeration_and_flag),
		cmocka_unit_test(the_page_shows_every_frame_of_clients),
		cmocka_unit_test(the_page_shows_every_error_with_the_retry_class_of_the_library),
		cmocka_unit_test(the_page_shows_the_fields_of_a_stat_in_their_order),
		cmocka_unit_test(the_page_shows_the_fields_of_a_change_in_their_order),
		cmocka_unit_test(the_page_shows_the_fields_of_the_status_in_their_order),
		cmocka_unit_test(the_page_shows_the_limits),
		cmocka_unit_test(the_text_has_the_defaults_of_the_code),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
