/* The check "_host": which one an instance needs, and that writing it can be reversed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include <cjson/cJSON.h>

#include "client/record/host_check.h"
#include "client/record/record.h"
#include "shared/protocol/drained_record.h"

#define AT     "{\"address\":\"h\",\"port\":1"
#define NATIVE AT "}"

#define RESULT(id, status, more)                                                                   \
	"{\"id\":\"" id "\",\"kind\":\"ttl\",\"status\":\"" status "\"," more "}"
#define REPORTED(id, status) RESULT(id, status, "\"source\":\"report\"")
#define EXPIRED(id)                                                                                \
	RESULT(id, "critical", "\"source\":\"expiry\",\"since_ms\":5,\"silent_since_ms\":5")
#define NODE(fields, checks) "{" fields "\"consul\":{},\"checks\":[" checks "]}"
#define DRAINING             "\"state\":\"draining\","

static const struct host_check none = {.status = SYNOD_PASSING};
static const struct host_check warning = {SYNOD_WARNING, false, "slow"};
static const struct host_check drained = {SYNOD_CRITICAL, false, "drained"};
static const struct host_check silent = {SYNOD_CRITICAL, true, "silent"};

static struct instance_record *record;
static char text[RECORD_SIZE_MAX + 1];
static char why[INSTANCE_WHY_SIZE];
static uint64_t now_ms;

static void
load(const char *stored)
{
	instance_record_free(record);
	record = instance_record_new(++now_ms);
	assert_int_equal(instance_record_decode(record, slice_of(stored), why), SYNOD_OK);
}

/* Write the record to `text`, and read it back. */
static void
store(void)
{
	struct buffer encoded = BUFFER_EMPTY;

	assert_int_equal(instance_record_encode(record, &encoded, why), SYNOD_OK);
	snprintf(text, sizeof text, "%.*s", (int)encoded.size, (const char *)encoded.bytes);
	buffer_fini(&encoded);
	load(text);
}

static bool
is_current(const struct host_check *wanted)
{
	struct record *read;
	bool result;

	assert_int_equal(record_read("i", text, strlen(text), &read, why), SYNOD_OK);
	result = host_check_is_current(&read->instance, wanted);
	record_release(read);
	return result;
}

/* The leader writes until the record is current, so one write must make it so. */
static void
set_host(const struct host_check *wanted)
{
	assert_int_equal(instance_record_set_host(record, wanted, why), SYNOD_OK);
	store();
	assert_true(is_current(wanted));
}

static void
assert_same_json(const char *expected)
{
	cJSON *a = cJSON_Parse(expected), *b = cJSON_Parse(text);

	if (!cJSON_Compare(a, b, true))
		fail_msg("expected %s, found %s", expected, text);
	cJSON_Delete(a);
	cJSON_Delete(b);
}

static void
node_record_decides_the_check(void **state)
{
	static const struct {
		const char *node;
		const struct host_check *expected;
	} cases[] = {
		{NODE("", REPORTED("disk", "passing")), &none},
		{NODE(DRAINING, ""), &drained},
		{NODE("", REPORTED("disk", "warning")), &warning},
		{NODE("", REPORTED("a", "warning") "," REPORTED("b", "critical")), &drained},
		{NODE("", EXPIRED("disk")), &silent},
		{NODE("", EXPIRED("a") "," REPORTED("b", "critical")), &drained},
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct decoded_record node;
		struct host_check check;

		assert_true(record_decode("n", slice_of(cases[i].node), &node));
		check = host_check_wanted(&node.record->instance);
		if (check.status != cases[i].expected->status ||
		    check.is_silent != cases[i].expected->is_silent)
			fail_msg("%s: '%s'", cases[i].node, check.output);
		decoded_record_fini(&node);
	}
}

static const char *const records[] = {
	AT ",\"state\":\"passing\",\"unknown\":[1]}",
	AT ",\"state\":\"warning\"}",
	AT ",\"state\":\"starting\"}",
	AT ",\"state\":\"critical\"}",
	AT ",\"state\":\"passing\",\"checks\":{\"of\":\"another program\"}}",
	AT ",\"state\":\"warning\",\"checks\":[" REPORTED("t", "warning") "]}",
	AT ",\"state\":\"passing\",\"sharing\":{\"expected\":true,\"standby\":true}}",
	AT ",\"state\":\"passing\",\"serviceType\":\"DYNAMIC\",\"registrationTimeUTC\":1}",
};

static void
removing_the_check_restores_the_record(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof records / sizeof records[0]; i++) {
		enum synod_health own;

		load(records[i]);
		own = instance_record_health(record);
		set_host(&drained);
		assert_non_null(strstr(text, "\"state\":\"critical\""));
		assert_null(strstr(text, "draining"));
		assert_false(is_current(&none) || is_current(&silent) || is_current(&warning));
		set_host(&warning);
		assert_int_equal(instance_record_health(record),
		                 own > SYNOD_WARNING ? own : SYNOD_WARNING);
		set_host(&silent);
		set_host(&none);
		assert_same_json(records[i]);
	}
}

/* Do to `text` what the state machine does. */
static bool
drain_in_write(void)
{
	struct buffer out = BUFFER_EMPTY;
	bool has_changed = drained_record_add_host(&out, slice_of(text), "n", record->now_ms);

	if (has_changed)
		snprintf(text, sizeof text, "%.*s", (int)out.size, (const char *)out.bytes);
	buffer_fini(&out);
	return has_changed;
}

static void
the_state_machine_writes_the_check_that_the_leader_removes(void **state)
{
	const struct host_check wanted = {SYNOD_CRITICAL, false, "host n is drained"};
	const struct host_check *const earlier[] = {&none, &warning, &silent};

	(void)state;
	for (size_t i = 0; i < sizeof records / sizeof records[0]; i++) {
		for (size_t j = 0; j < sizeof earlier / sizeof earlier[0]; j++) {
			load(records[i]);
			set_host(earlier[j]);
			assert_true(drain_in_write());
			assert_true(is_current(&wanted));
			assert_null(strstr(text, "\"sharing\":{\"expected"));
			assert_false(drain_in_write());
			load(text);
			assert_false(record->has_wrong_state);
			set_host(&none);
			assert_same_json(records[i]);
		}
	}
}

static void
assert_shown(const char *stored, const char *shown)
{
	struct buffer out = BUFFER_EMPTY;

	assert_int_equal(drained_record_for_curator(&out, slice_of(stored), false, false),
	                 shown != NULL);
	if (shown != NULL) {
		snprintf(text, sizeof text, "%.*s", (int)out.size, (const char *)out.bytes);
		assert_same_json(shown);
	}
	buffer_fini(&out);
}

#define DRAINED AT ",\"state\":\"draining\""
#define SPRING(metadata)                                                                           \
	",\"payload\":{\"@class\":\"org.springframework.cloud.zookeeper.discovery."                \
	"ZookeeperInstance\",\"metadata\":" metadata "}}"
#define OUT_OF_SERVICE "\"instance_status\":\"OUT_OF_SERVICE\""

static void
zookeeper_callers_see_both_drains_in_their_own_fields(void **state)
{
	(void)state;
	assert_shown(NATIVE, NULL);
	assert_shown("{\"state\":\"draining\"}", NULL);
	assert_shown(DRAINED ",\"x\":[}", NULL);
	assert_shown(DRAINED ", \"enabled\" : true }\n", DRAINED ",\"enabled\":false}");
	assert_shown(DRAINED ",\"payload\":{\"metadata\":{}}}",
	             DRAINED ",\"enabled\":false,\"payload\":{\"metadata\":{}}}");
	assert_shown(DRAINED SPRING("null"),
	             DRAINED ",\"enabled\":false" SPRING("{" OUT_OF_SERVICE "}"));
	assert_shown(DRAINED SPRING("{\"a\":\"},\\\"\",\"instance_status\":\"UP\"}"),
	             DRAINED ",\"enabled\":false" SPRING("{\"a\":\"},\\\"\"," OUT_OF_SERVICE "}"));
	assert_shown(AT ",\"checks\":[" EXPIRED("_host") "]}", NULL);
	assert_shown(AT ",\"checks\":[" REPORTED("_host", "critical") "]}",
	             AT ",\"enabled\":false,\"checks\":[" REPORTED("_host", "critical") "]}");
}

static void
zookeeper_callers_omit_critical_and_starting_instances(void **state)
{
	(void)state;
	assert_shown(AT ",\"state\":\"critical\"}",
	             AT ",\"state\":\"critical\",\"enabled\":false}");
	assert_shown(AT ",\"state\":\"starting\"" SPRING("null"),
	             AT ",\"state\":\"starting\",\"enabled\":false" SPRING("{" OUT_OF_SERVICE "}"));
	/* A kept instance has this state too. */
	assert_shown(AT ",\"state\":\"warning\",\"checks\":[" EXPIRED("ttl") "]}", NULL);
}

static void
curator_sees_a_drained_instance_as_disabled(void **state)
{
	(void)state;
	load(AT ",\"serviceType\":\"DYNAMIC\",\"registrationTimeUTC\":1,\"enabled\":true}");
	set_host(&drained);
	assert_true(slice_equal(instance_record_field(record, "enabled"), slice_of("false")));
	set_host(&warning);
	assert_true(slice_equal(instance_record_field(record, "enabled"), slice_of("true")));
}

static void
standby_has_no_reason_to_take_the_record(void **state)
{
	(void)state;
	load(AT ",\"sharing\":{\"expected\":true,\"standby\":true}}");
	set_host(&drained);
	assert_true(slice_equal(instance_record_field(record, "sharing"),
	                        slice_of("{\"standby\":true}")));
}

static void
protection_lasts_while_the_host_is_silent(void **state)
{
	const struct host_check replaced = {SYNOD_CRITICAL, true, "another check"};

	(void)state;
	load(AT ",\"consul\":{}}");
	set_host(&silent);
	assert_int_equal(instance_record_protect(record, HOST_CHECK_ID, true, why), SYNOD_OK);
	store();
	assert_true(is_current(&silent));
	set_host(&replaced);
	assert_true(record->checks[0].is_protected);
	set_host(&drained);
	assert_int_equal(instance_record_health(record), SYNOD_CRITICAL);
}

static void
draining_record_is_not_written(void **state)
{
	(void)state;
	load(AT ",\"state\":\"draining\"}");
	set_host(&drained);
	assert_same_json(AT ",\"state\":\"draining\"}");
}

static void
clients_cannot_change_the_check(void **state)
{
	const struct synod_check_definition reserved = {.kind = SYNOD_CHECK_EXTERNAL,
	                                                .id = HOST_CHECK_ID};
	const struct instance_registration again = {.fields =
	                                                    slice_of(AT ",\"state\":\"warning\"}")};

	(void)state;
	load(AT ",\"checks\":[" REPORTED("t", "warning") "]}");
	set_host(&drained);
	/* Earlier libraries take a report without an id only if one check is no probe. */
	assert_non_null(strstr(text, "\"kind\":\"tcp\""));
	assert_int_equal(instance_record_report(record, NULL, SYNOD_PASSING, NULL, why), SYNOD_OK);
	assert_int_equal(instance_record_report(record, HOST_CHECK_ID, SYNOD_PASSING, NULL, why),
	                 SYNOD_BAD_ARGUMENT);
	assert_int_equal(instance_record_remove_check(record, HOST_CHECK_ID, why),
	                 SYNOD_BAD_ARGUMENT);
	assert_int_equal(instance_record_put_check(record, &reserved, why), SYNOD_BAD_ARGUMENT);
	assert_int_equal(instance_record_register(record, &again, why), SYNOD_OK);
	store();
	assert_true(is_current(&drained));
	set_host(&none);
	assert_same_json(AT ",\"state\":\"warning\"}");
}

static void
saved_field_cannot_become_checks(void **state)
{
	(void)state;
	load(AT
	     ",\"checks\":[" RESULT("_host", "critical",
	                            "\"source\":\"probe\",\"own_checks\":[" EXPIRED("t") "]") "]}");
	set_host(&none);
	assert_same_json(AT ",\"state\":\"passing\"}");
}

static void
record_with_the_most_checks_is_refused(void **state)
{
	(void)state;
	load(NATIVE);
	for (char id[2] = "A"; record->check_count < INSTANCE_CHECKS_MAX; id[0]++) {
		const struct synod_check_definition check = {.kind = SYNOD_CHECK_EXTERNAL,
		                                             .id = id};

		assert_int_equal(instance_record_put_check(record, &check, why), SYNOD_OK);
	}
	assert_int_equal(instance_record_set_host(record, &drained, why), SYNOD_LIMIT);
}

static const struct synod_instance *
find_node(const void *nodes, const char *name)
{
	return (const struct synod_instance *)nodes + (strcmp(name, "first") != 0);
}

/* Members of all releases must choose the same one, or each new leader would rewrite the record. */
static void
the_first_of_equally_failing_hosts_is_named(void **state)
{
	const struct synod_check_result disk = {.id = "disk", .status = SYNOD_WARNING};
	const struct synod_instance nodes[] = {
		{.id = "first", .health = SYNOD_WARNING, .checks = &disk, .check_count = 1},
		{.id = "second", .health = SYNOD_WARNING, .checks = &disk, .check_count = 1},
	};
	const struct host_placement placement = {.address = "first", .member = "second"};
	const struct host_check check = host_check_for(&placement, find_node, nodes);

	(void)state;
	assert_string_equal(check.output, "host first has the warning check 'disk'");
}

static int
free_record(void **state)
{
	(void)state;
	instance_record_free(record);
	return 0;
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(node_record_decides_the_check),
		cmocka_unit_test(the_first_of_equally_failing_hosts_is_named),
		cmocka_unit_test(removing_the_check_restores_the_record),
		cmocka_unit_test(the_state_machine_writes_the_check_that_the_leader_removes),
		cmocka_unit_test(zookeeper_callers_omit_critical_and_starting_instances),
		cmocka_unit_test(zookeeper_callers_see_both_drains_in_their_own_fields),
		cmocka_unit_test(curator_sees_a_drained_instance_as_disabled),
		cmocka_unit_test(standby_has_no_reason_to_take_the_record),
		cmocka_unit_test(protection_lasts_while_the_host_is_silent),
		cmocka_unit_test(draining_record_is_not_written),
		cmocka_unit_test(clients_cannot_change_the_check),
		cmocka_unit_test(saved_field_cannot_become_checks),
		cmocka_unit_test(record_with_the_most_checks_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, free_record);
}
