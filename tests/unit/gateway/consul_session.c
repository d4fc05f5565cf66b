/* Consul sessions: their descriptions, and when their bindings to checks break. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "server/gateway/consul/session/bindings.h"
#include "server/gateway/consul/session/session.h"

#define RECORD(status, more)                                                                       \
	"{\"address\":\"10.0.0.1\",\"port\":80,\"checks\":[{\"id\":\"c\",\"kind\":\"external\","   \
	"\"source\":\"probe\",\"status\":\"" status "\"" more "}]}"
#define PASSING   RECORD("passing", "")
#define WARNING   RECORD("warning", "")
#define CRITICAL  RECORD("critical", "")
#define PROTECTED RECORD("critical", ",\"protected\":true")
#define NO_CHECK  "{\"address\":\"10.0.0.1\",\"port\":80}"
#define DELETED   ""
#define BOUND_AT  10
#define LEASE     7

static cJSON *
describe(const char *body, struct session_refusal *refusal)
{
	cJSON *request = cJSON_Parse(body),
	      *session = session_from_request(request, "a", 0, refusal);

	cJSON_Delete(request);
	return session;
}

static void
assert_response_has(cJSON *session, const char *part)
{
	struct json_writer writer = {0};

	assert_non_null(session);
	session_write(&writer, session, &(struct synod_stat){.owner = LEASE});
	buffer_append(&writer.text, "", 1);
	if (strstr((const char *)writer.text.bytes, part) == NULL)
		fail_msg("%s lacks %s", (const char *)writer.text.bytes, part);
	json_fini(&writer);
	cJSON_Delete(session);
}

static void
requests_get_the_defaults_of_consul(void **state)
{
	static const char *const cases[][2] = {
		{"{}",
	         "\"Node\":\"a\",\"LockDelay\":15000000000,\"Behavior\":\"release\",\"TTL\":\"\","
	         "\"NodeChecks\":[\"serfHealth\"],\"ServiceChecks\":null,\"CreateIndex\""},
		{"{\"ttl\":\"0s\"}", "\"TTL\":\"0s\""},
		{"{\"LockDelay\":\"90s\"}", "\"LockDelay\":90000000000,"},
		{"{\"lockdelay\":\"0.001s\"}", "\"LockDelay\":1000000,"},
		{"{\"LockDelay\":5}", "\"LockDelay\":5000000000,"},
		{"{\"LockDelay\":1001}", "\"LockDelay\":1001,"},
		{"{\"LockDelay\":1e300}", "\"LockDelay\":999999999999999,"},
		{"{\"Checks\":[],\"NodeChecks\":[\"x\"]}",
	         "\"NodeChecks\":[],\"ServiceChecks\":null,\"Cr"},
		{"{\"Checks\":[\"x\"]}",
	         "[\"serfHealth\"],\"ServiceChecks\":null,\"Checks\":[\"x\"]"},
		{"{\"ServiceChecks\":[{\"id\":\"x\"}]}", "[{\"ID\":\"x\",\"Namespace\":\"\"}]"},
	};
	struct session_refusal refusal;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		cJSON *session = describe(cases[i][0], &refusal);

		cJSON_AddStringToObject(session, SESSION_HOST, "10.0.0.1");
		assert_response_has(session, cases[i][1]);
	}
	/* Without a watched host, serfHealth is not in effect. */
	assert_response_has(describe("{}", &refusal), "\"NodeChecks\":[],");
}

static void
invalid_requests_name_the_cause(void **state)
{
	static const struct {
		const char *body;
		unsigned status;
		const char *text;
	} cases[] = {
		{"{\"TTL\":\"1s\"}", 500, "Invalid Session TTL '1000000000'"},
		{"{\"TTL\":\"25h\"}", 500, "Invalid Session TTL"},
		{"{\"TTL\":\"-20s\"}", 500, "Invalid Session TTL '-2"},
		{"{\"TTL\":\"x\"}", 500, "Session TTL 'x' invalid"},
		{"{\"TTL\":10}", 400, "TTL must be a string"},
		{"{\"Behavior\":\"x\"}", 500, "Invalid Behavior setting 'x'"},
		{"{\"LockDelay\":true}", 400, "LockDelay"},
		{"{\"Checks\":\"x\"}", 400, "Checks must be an array"},
		{"{\"ServiceChecks\":[\"x\"]}", 400, "ServiceChecks must be an array"},
		{"{\"Namespace\":\"x\"}", 400, "Namespace"},
	};
	struct session_refusal refusal;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		assert_null(describe(cases[i].body, &refusal));
		assert_int_equal(refusal.status, cases[i].status);
		assert_non_null(strstr(refusal.text, cases[i].text));
	}
}

static void
only_the_node_of_its_own_lease_is_a_session(void **state)
{
	static const char data[] = "{\"Name\":7,\"LockDelay\":\"x\",\"NodeChecks\":{}}";
	char path[SESSION_PATH_SIZE];
	struct synod_node node = {.path = path, .data = data, .size = sizeof data - 1};

	(void)state;
	session_path(LEASE, path);
	node.stat.owner = LEASE + 1;
	assert_null(session_from_node(&node));
	node.stat.owner = LEASE;
	assert_response_has(session_from_node(&node),
	                    "\"Name\":\"\",\"Node\":\"\",\"LockDelay\":0,");
}

/* ---- bindings ---- */

struct write {
	uint64_t revision;
	const char *data; /* NULL ends a list */
};

static const struct catalog_instance *
record_of(const char *name, struct write write)
{
	const struct synod_node node = {
		.data = write.data, .size = strlen(write.data), .stat.modified = write.revision};

	return node.size > 0 ? catalog_instance_new("web", name, &node) : NULL;
}

static void
count_broken(void *context, const struct session_binding *binding)
{
	assert_int_equal(binding->lease, LEASE);
	++*(unsigned *)context;
}

static bool
transitions_break(const struct hash_map *table, const char *name, const struct write *writes)
{
	const struct catalog_instance *first = record_of(name, (struct write){1, PASSING});
	struct catalog_transition transitions[3];
	unsigned broken = 0;
	size_t count = 0;

	for (; writes[count].data != NULL; count++)
		transitions[count] = (struct catalog_transition){
			writes[count].revision, count > 0 ? transitions[count - 1].after : first,
			record_of(name, writes[count])};
	session_bindings_apply(table, transitions, count, count_broken, &broken);
	while (count-- > 0)
		catalog_instance_release(transitions[count].after);
	catalog_instance_release(first);
	return broken > 0;
}

static bool
history_breaks(const struct session_binding *binding, const struct write *writes)
{
	struct synod_change changes[3];
	size_t count = 0;

	for (; writes[count].data != NULL; count++)
		changes[count] = (struct synod_change){
			.revision = writes[count].revision,
			.kind = writes[count].data[0] != '\0' ? SYNOD_MODIFIED : SYNOD_DELETED,
			.data = writes[count].data,
			.size = strlen(writes[count].data)};
	return !session_binding_survives(binding, changes, count);
}

static void
transitions_and_history_break_a_binding_alike(void **state)
{
	static const struct {
		struct write writes[4];
		bool breaks;
	} cases[] = {
		{{{11, WARNING}, {12, PASSING}}, false},
		{{{11, CRITICAL}, {12, PASSING}}, true},
		{{{11, PROTECTED}}, true},
		{{{11, NO_CHECK}, {12, PASSING}}, true},
		{{{11, DELETED}, {12, PASSING}}, true},
		{{{11, DELETED}, {11, PASSING}}, false},
		{{{9, CRITICAL}, {BOUND_AT, PASSING}, {11, PASSING}}, false},
	};
	const struct catalog_instance *record = record_of("one", (struct write){BOUND_AT, PASSING});
	const struct synod_stat stat = {.owner = LEASE, .modified = BOUND_AT + 1};
	cJSON *session = cJSON_CreateObject();
	struct session_binding *binding;
	struct hash_map table = {0};
	size_t count;

	(void)state;
	session_bind(session, record, "c");
	binding = session_bindings_add(&table, session, &stat, &count);
	assert_int_equal(count, 1);
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		if (transitions_break(&table, "one", cases[i].writes) != cases[i].breaks ||
		    history_breaks(binding, cases[i].writes) != cases[i].breaks)
			fail_msg("case %zu", i);
		assert_false(transitions_break(&table, "other", cases[i].writes));
	}
	session_bindings_remove(&table, binding, count);
	assert_int_equal(table.count, 0);
	hash_map_fini(&table);
	catalog_instance_release(record);
	cJSON_Delete(session);
}

static void
history_is_needed_only_after_a_change_of_status(void **state)
{
	static const struct {
		const char *data;
		bool is_unchanged;
	} cases[] = {{RECORD("passing", ",\"since_ms\":5,\"notes\":\"new\""), true},
	             {RECORD("passing", ",\"since_ms\":6"), false}};
	const struct catalog_instance *record =
		record_of("one", (struct write){BOUND_AT, RECORD("passing", ",\"since_ms\":5")});
	const struct synod_stat stat = {.owner = LEASE, .modified = BOUND_AT + 1};
	cJSON *session = cJSON_CreateObject();
	struct session_binding *binding;
	struct hash_map table = {0};
	size_t count;

	(void)state;
	session_bind(session, record, "c");
	catalog_instance_release(record);
	binding = session_bindings_add(&table, session, &stat, &count);
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		record = record_of("one", (struct write){BOUND_AT + 2, cases[i].data});
		assert_int_equal(session_binding_is_unchanged(binding, record),
		                 cases[i].is_unchanged);
		catalog_instance_release(record);
	}
	session_bindings_remove(&table, binding, count);
	hash_map_fini(&table);
	cJSON_Delete(session);
}

static void
stored_binding_keeps_a_revision_of_16_digits(void **state)
{
	const uint64_t revision = UINT64_C(4724245202491651);
	const struct catalog_instance *record = record_of("one", (struct write){revision, PASSING});
	const struct synod_stat stat = {.owner = LEASE, .modified = revision + 1};
	cJSON *session = cJSON_CreateObject(), *stored;
	struct session_binding *binding;
	struct hash_map table = {0};
	char text[256];
	size_t count;

	(void)state;
	session_bind(session, record, "c");
	assert_true(cJSON_PrintPreallocated(session, text, sizeof text, false));
	stored = cJSON_Parse(text);
	binding = session_bindings_add(&table, stored, &stat, &count);
	assert_int_equal(count, 1);
	assert_int_equal(binding->revision, revision);
	session_bindings_remove(&table, binding, count);
	hash_map_fini(&table);
	catalog_instance_release(record);
	cJSON_Delete(stored);
	cJSON_Delete(session);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(requests_get_the_defaults_of_consul),
		cmocka_unit_test(invalid_requests_name_the_cause),
		cmocka_unit_test(only_the_node_of_its_own_lease_is_a_session),
		cmocka_unit_test(transitions_and_history_break_a_binding_alike),
		cmocka_unit_test(stored_binding_keeps_a_revision_of_16_digits),
		cmocka_unit_test(history_is_needed_only_after_a_change_of_status),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
