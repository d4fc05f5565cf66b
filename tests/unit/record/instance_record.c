/* Editable instance records: their transitions, their derived state and their size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "client/record/instance_record.h"
#include "client/record/port_sharers.h"
#include "client/record/record.h"

#define FIELDS "{\"address\":\"h\",\"port\":1}"

/* clang-format off */
#define TTL(name)  {.kind = SYNOD_CHECK_TTL, .id = (name), .ttl_ms = 5000}
#define HTTP(name) {.kind = SYNOD_CHECK_HTTP, .id = (name), .target = "http://user:secret@h/"}
/* clang-format on */

#define assert_ok(call)      assert_int_equal(call, SYNOD_OK)
#define assert_state(health) assert_int_equal(instance_record_health(record), health)

static struct instance_record *record;
static char text[RECORD_SIZE_MAX + 1];
static char why[INSTANCE_WHY_SIZE];
static uint64_t now_ms;

static void
load(const char *stored)
{
	instance_record_free(record);
	record = instance_record_new(++now_ms);
	if (stored != NULL)
		assert_ok(instance_record_decode(record, slice_of(stored), why));
}

/* Write the record to `text` and read it back, as between two updates.  Return true if the text
 * has changed. */
static bool
store(void)
{
	struct buffer encoded = BUFFER_EMPTY;
	bool has_changed;

	assert_ok(instance_record_encode(record, &encoded, why));
	assert_in_range(encoded.size, 1, RECORD_SIZE_MAX);
	has_changed = !slice_equal(buffer_slice(&encoded), slice_of(text));
	memcpy(text, encoded.bytes, encoded.size);
	text[encoded.size] = '\0';
	buffer_fini(&encoded);
	load(text);
	return has_changed;
}

static int
register_with(const char *fields, const struct synod_check_definition *checks, size_t count)
{
	const struct instance_registration registration = {
		.fields = slice_of(fields), .checks = checks, .check_count = count};

	return instance_record_register(record, &registration, why);
}

static const struct synod_check_definition two_checks[] = {TTL("service:a/b"), HTTP("web")};

static int
set_up(void **state)
{
	(void)state;
	now_ms = 1700000000000;
	load(NULL);
	assert_ok(register_with(FIELDS, two_checks, 2));
	store();
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	instance_record_free(record);
	record = NULL;
	return 0;
}

static void
pass_both(void)
{
	assert_ok(instance_record_report(record, NULL, SYNOD_PASSING, "fine", why));
	assert_ok(
		instance_record_probe(record, "web", SYNOD_PASSING, "200", FAILURE_DEFINITE, why));
	store();
}

static void
the_state_is_that_of_the_worst_check(void **state)
{
	(void)state;
	assert_state(SYNOD_STARTING);
	assert_null(strstr(text, "secret"));
	assert_ok(instance_record_report(record, NULL, SYNOD_WARNING, NULL, why));
	assert_state(SYNOD_STARTING);
	assert_ok(instance_record_probe(record, "web", SYNOD_PASSING, NULL, FAILURE_DEFINITE, why));
	assert_state(SYNOD_WARNING);
	assert_ok(
		instance_record_probe(record, "web", SYNOD_CRITICAL, NULL, FAILURE_DEFINITE, why));
	assert_state(SYNOD_CRITICAL);
	store();
	assert_ok(instance_record_remove_check(record, "web", why));
	assert_state(SYNOD_WARNING);
	assert_ok(instance_record_remove_check(record, "service:a/b", why));
	assert_state(SYNOD_PASSING);
}

static void
repeated_results_and_registrations_change_nothing(void **state)
{
	uint64_t since_ms = now_ms;

	(void)state;
	pass_both();
	assert_ok(instance_record_report(record, "service:a/b", SYNOD_PASSING, "fine", why));
	assert_true(record->details[0].needs_lease);
	assert_ok(
		instance_record_probe(record, "web", SYNOD_PASSING, "204", FAILURE_DEFINITE, why));
	assert_ok(register_with(FIELDS, two_checks, 2));
	assert_false(store());
	assert_ok(instance_record_report(record, NULL, SYNOD_PASSING, "better", why));
	assert_true(store());
	assert_int_equal(record->checks[0].since_ms, since_ms);
}

static void
a_registration_replaces_or_keeps_other_checks(void **state)
{
	const struct synod_check_definition checks[] = {HTTP(NULL), HTTP("http"), HTTP("web")};
	const struct instance_registration keeping = {.fields = slice_of(FIELDS),
	                                              .checks = checks,
	                                              .check_count = 3,
	                                              .keep_other_checks = true};

	(void)state;
	pass_both();
	assert_ok(instance_record_register(record, &keeping, why));
	store();
	assert_int_equal(record->check_count, 4);
	assert_non_null(instance_record_check(record, "http-2"));
	assert_ok(register_with(FIELDS, checks + 2, 1));
	assert_int_equal(record->check_count, 1);
	assert_string_equal(record->checks[0].output, "200");
	assert_state(SYNOD_PASSING);
}

static void
an_external_check_takes_the_status_of_each_registration(void **state)
{
	struct synod_check_definition check = {
		.kind = SYNOD_CHECK_EXTERNAL, .has_status = true, .status = SYNOD_CRITICAL};

	(void)state;
	assert_ok(register_with(FIELDS, &check, 1));
	assert_state(SYNOD_CRITICAL);
	store();
	check.status = SYNOD_PASSING;
	assert_ok(register_with(FIELDS, &check, 1));
	assert_state(SYNOD_PASSING);
	assert_false(record->details[0].needs_lease);
}

static void
a_drain_outlasts_results_and_registrations(void **state)
{
	(void)state;
	assert_ok(instance_record_drain(record, "upgrade", why));
	store();
	pass_both();
	assert_ok(register_with("{\"state\":\"passing\"}", two_checks, 2));
	assert_ok(instance_record_drain(record, NULL, why));
	store();
	assert_state(SYNOD_DRAINING);
	assert_string_equal(record->maintenance, "upgrade");
	assert_ok(instance_record_undrain(record, why));
	store();
	assert_state(SYNOD_PASSING);
	assert_null(strstr(text, "maintenance"));
}

static void
a_drain_by_an_older_program_is_kept(void **state)
{
	char *stored = strstr(text, "\"state\":\"starting\"");

	(void)state;
	assert_non_null(stored);
	memcpy(stored, "\"state\":\"draining\"", strlen("\"state\":\"draining\""));
	load(text);
	pass_both();
	assert_state(SYNOD_DRAINING);
}

static void
only_the_current_lease_expires_a_check(void **state)
{
	struct synod_check_definition longer = TTL("service:a/b");

	(void)state;
	record->checks[0].lease = UINT64_MAX - 1;
	pass_both();
	assert_ok(instance_record_expire(record, "service:a/b", 17, false, why));
	assert_false(store());
	assert_ok(instance_record_expire(record, "service:a/b", UINT64_MAX - 1, false, why));
	store();
	assert_state(SYNOD_CRITICAL);
	assert_string_equal(record->checks[0].output,
	                    "TTL expired (last output before timeout follows): fine");
	assert_ok(instance_record_expire(record, "service:a/b", 0, false, why));
	assert_ok(register_with(FIELDS, two_checks, 2));
	assert_false(record->details[0].needs_lease);
	assert_false(store());

	record->checks[0].lease = 18;
	pass_both();
	longer.ttl_ms++;
	assert_ok(instance_record_put_check(record, &longer, why));
	assert_int_equal(record->checks[0].lease, 0);
	assert_true(record->details[0].needs_lease);
}

/* Otherwise the checker would ask for the same expiry for ever. */
static void
edited_check_expires_although_its_source_is_expiry(void **state)
{
	(void)state;
	load("{\"checks\":[{\"id\":\"a\",\"kind\":\"ttl\",\"status\":\"passing\",\"source\":"
	     "\"expiry\"}]}");
	assert_ok(instance_record_expire(record, "a", 0, false, why));
	assert_state(SYNOD_CRITICAL);
	record->checks[0].lease = 7;
	assert_ok(instance_record_expire(record, "a", 7, false, why));
	assert_int_equal(record->checks[0].lease, 0);
}

static void
output_is_limited_by_its_size_as_json(void **state)
{
	char output[CHECK_OUTPUT_MAX + 1] = "";
	size_t before = strlen(text);

	(void)state;
	for (const char *byte = "x\"\n\1"; *byte != '\0'; byte++) {
		memset(output, *byte, CHECK_OUTPUT_MAX);
		assert_ok(instance_record_report(record, NULL, SYNOD_CRITICAL, output, why));
		store();
		assert_in_range(strlen(text) - before, CHECK_OUTPUT_MAX - 32,
		                CHECK_OUTPUT_MAX + 32);
	}
}

static void
protection_never_covers_a_report(void **state)
{
	(void)state;
	pass_both();
	assert_ok(instance_record_probe(record, "web", SYNOD_CRITICAL, "timed out",
	                                FAILURE_PROTECTED, why));
	assert_ok(instance_record_expire(record, "service:a/b", 0, true, why));
	store();
	assert_state(SYNOD_WARNING);
	assert_ok(instance_record_protect(record, "web", false, why));
	assert_state(SYNOD_CRITICAL);
	assert_ok(instance_record_protect(record, "web", true, why));
	assert_ok(instance_record_report(record, NULL, SYNOD_CRITICAL, NULL, why));
	assert_ok(instance_record_protect(record, "service:a/b", true, why));
	assert_state(SYNOD_CRITICAL);
	assert_ok(instance_record_expire(record, "service:a/b", 0, true, why));
	assert_state(SYNOD_CRITICAL);
}

static bool
is_dormant(void)
{
	store();
	return instance_is_dormant(&(struct synod_instance){.checks = record->checks,
	                                                    .check_count = record->check_count});
}

static void
fall_dormant(void)
{
	pass_both();
	record->checks[0].deregister_after_ms = 1000;
	assert_ok(instance_record_expire(record, "service:a/b", 0, false, why));
	assert_ok(instance_record_make_dormant(record, "service:a/b", why));
	assert_true(is_dormant());
}

static void
a_report_or_a_registration_ends_dormancy(void **state)
{
	(void)state;
	fall_dormant();
	assert_ok(instance_record_report(record, NULL, SYNOD_CRITICAL, NULL, why));
	assert_ok(instance_record_expire(record, "service:a/b", 0, false, why));
	assert_ok(instance_record_make_dormant(record, "service:a/b", why));
	assert_false(is_dormant());
	fall_dormant();
	assert_ok(instance_record_drain(record, NULL, why));
	assert_ok(register_with(FIELDS, two_checks, 2));
	assert_false(is_dormant());
	assert_state(SYNOD_STARTING);
}

/* Return the absence that is stored after a result of a checker that knows of one at REVISION. */
static uint64_t
absence_after(enum synod_health status, enum probe_failure failure, uint64_t revision)
{
	instance_record_keep_absence(record, "web", revision);
	assert_ok(instance_record_probe(record, "web", status, "", failure, why));
	store();
	return check_result_absence(instance_record_check(record, "web"));
}

static void
an_absence_is_stored_from_the_end_of_the_silence_until_the_recovery(void **state)
{
	(void)state;
	pass_both();
	assert_int_equal(absence_after(SYNOD_CRITICAL, FAILURE_SILENT, 0), 0);
	assert_int_equal(absence_after(SYNOD_CRITICAL, FAILURE_DEFINITE, 7), 7);
	assert_int_equal(absence_after(SYNOD_CRITICAL, FAILURE_SILENT, 8), 7);
	assert_int_equal(absence_after(SYNOD_PASSING, FAILURE_DEFINITE, 7), 0);
	assert_int_equal(absence_after(SYNOD_CRITICAL, FAILURE_DEFINITE, 9), 0);
	assert_null(strstr(text, "absent"));
}

static void
only_the_list_of_the_sharers_outlasts_a_recovery(void **state)
{
	const uint64_t endpoint = UINT64_C(1) << 48;

	(void)state;
	pass_both();
	absence_after(SYNOD_CRITICAL, FAILURE_SILENT, 0);
	instance_record_add_sharers(record, "web", slice_of("00000000000000ab"), endpoint);
	assert_int_equal(absence_after(SYNOD_CRITICAL, FAILURE_DEFINITE, 7), 7);
	instance_record_add_sharers(record, "web", slice_of("00000000000000cd 00000000000000ab"),
	                            0);
	store();
	assert_int_equal(check_result_sharers_endpoint(instance_record_check(record, "web")),
	                 endpoint);
	assert_false(check_result_is_unproven(instance_record_check(record, "web")));
	absence_after(SYNOD_PASSING, FAILURE_DEFINITE, 7);
	absence_after(SYNOD_CRITICAL, FAILURE_DEFINITE, 0);
	assert_int_equal(check_result_sharers_endpoint(instance_record_check(record, "web")), 0);
	assert_non_null(strstr(text, "\"port_sharers\":\"00000000000000ab 00000000000000cd\""));
	assert_null(strstr(text, "absent"));
}

/* Otherwise a full quota would refuse the failure, and the instance would stay in lookups. */
static void
sharers_take_their_room_from_the_output(void **)
{
	static char output[CHECK_OUTPUT_MAX + 1];
	struct buffer sharers = BUFFER_EMPTY;
	size_t before;

	pass_both();
	store();
	before = strlen(text);
	memset(output, 'x', CHECK_OUTPUT_MAX);
	for (uint64_t i = 0; i < PORT_SHARERS_MAX; i++)
		port_sharers_add(&sharers, i);
	assert_ok(
		instance_record_probe(record, "web", SYNOD_CRITICAL, output, FAILURE_SILENT, why));
	instance_record_add_sharers(record, "web", buffer_slice(&sharers), UINT64_C(1) << 48);
	store();
	assert_non_null(strstr(text, " 0000000000000063\""));
	assert_in_range(strlen(text) - before, CHECK_OUTPUT_MAX, CHECK_OUTPUT_MAX + 256);
	buffer_fini(&sharers);
}

static void
marks_that_an_earlier_release_has_preserved_are_ignored(void **state)
{
	(void)state;
	load("{\"checks\":[{\"id\":\"a\",\"kind\":\"tcp\",\"status\":\"critical\",\"source\":"
	     "\"probe\",\"since_ms\":9,\"deregister_after_ms\":1000,\"silent_since_ms\":5,"
	     "\"dormant\":true,\"absent_since_ms\":5,\"absent_revision\":7,\"sharers_endpoint\":"
	     "3}]}");
	assert_int_equal(check_result_sharers_endpoint(record->checks), 0);
	assert_int_equal(record->check_count, 1);
	assert_int_equal(check_result_absence(record->checks), 0);
	assert_int_equal(check_result_silence(record->checks), CHECK_NOT_SILENT);
}

static void
unknown_fields_survive_byte_for_byte(void **state)
{
	(void)state;
	load(" { \"big\" : 9007199254740993 , \"consul\":{\"id\":\"},\\\"\", \"x\":[1.50]},"
	     "\"tags\":[\"a\"],\"gone\":1,\"checks\":[ {\"id\":\"t\",\"kind\":\"external\","
	     "\"status\":\"passing\",\"source\":\"report\",\"new\":[1e400]} ]}");
	assert_ok(instance_record_register(
		record,
		&(struct instance_registration){
			.fields = slice_of("{\"gone\":null,\"address\":\"h\"}"),
			.keep_other_checks = true},
		why));
	store();
	assert_string_equal(
		text, "{\"big\":9007199254740993,\"consul\":{\"id\":\"},\\\"\", \"x\":[1.50]},"
		      "\"address\":\"h\",\"state\":\"passing\",\"checks\":[{\"id\":\"t\","
		      "\"kind\":\"external\",\"status\":\"passing\",\"source\":\"report\","
		      "\"new\":[1e400]}]}\n");
}

static void
fields_of_older_programs_with_our_names_stay_valid(void **state)
{
	const char *old = "{\"address\":\"h\",\"port\":1,\"checks\":[{\"id\":\"x\"}],"
			  "\"maintenance\":\"sunday\",\"state\":\"warning\"}\n";
	struct record *resolved;

	(void)state;
	load(old);
	store();
	assert_string_equal(text, old);
	assert_ok(record_read("a", old, strlen(old), &resolved, why));
	assert_int_equal(resolved->instance.check_count, 0);
	assert_null(resolved->instance.maintenance);
	record_release(resolved);
}

static void
resolvers_see_results_but_registrations_do_not_copy_them(void **state)
{
	struct record *read, *resolved, *registered;

	(void)state;
	assert_ok(instance_record_drain(record, "upgrade", why));
	pass_both();
	assert_ok(record_read("a", text, strlen(text), &read, why));
	resolved = record_copy(&read->instance);
	record_release(read);
	assert_int_equal(resolved->instance.check_count, 2);
	assert_string_equal(resolved->instance.checks[1].output, "200");
	assert_int_equal(resolved->instance.checks[1].source, SYNOD_SOURCE_PROBE);
	assert_string_equal(resolved->instance.maintenance, "upgrade");
	assert_ok(record_make(&resolved->instance, &registered, why));
	assert_int_equal(registered->instance.check_count, 0);
	assert_null(registered->instance.maintenance);
	record_release(registered);
	record_release(resolved);
}

static void
invalid_transitions_are_refused(void **state)
{
	const struct synod_check_definition twice[] = {TTL("a"), HTTP("a")};

	(void)state;
	assert_int_equal(instance_record_report(record, "web", SYNOD_PASSING, NULL, why),
	                 SYNOD_BAD_ARGUMENT);
	assert_int_equal(instance_record_report(record, "x", SYNOD_PASSING, NULL, why),
	                 SYNOD_NOT_FOUND);
	assert_int_equal(instance_record_report(record, NULL, SYNOD_DRAINING, NULL, why),
	                 SYNOD_BAD_ARGUMENT);
	assert_int_equal(instance_record_probe(record, "service:a/b", SYNOD_PASSING, NULL,
	                                       FAILURE_DEFINITE, why),
	                 SYNOD_BAD_ARGUMENT);
	assert_ok(instance_record_put_check(record, twice, why));
	assert_int_equal(instance_record_report(record, NULL, SYNOD_PASSING, NULL, why),
	                 SYNOD_BAD_ARGUMENT);
	assert_int_equal(register_with(FIELDS, twice, 2), SYNOD_BAD_ARGUMENT);
	assert_int_equal(register_with("{\"checks\":[]}", NULL, 0), SYNOD_BAD_ARGUMENT);
	load(NULL);
	assert_int_equal(instance_record_drain(record, NULL, why), SYNOD_NOT_FOUND);
	assert_int_equal(instance_record_deregister(record, why), SYNOD_NOT_FOUND);
	assert_int_equal(instance_record_decode(record, slice_of("[]"), why), SYNOD_BAD_MESSAGE);
	assert_int_equal(instance_record_drain(record, NULL, why), SYNOD_BAD_ARGUMENT);
	assert_ok(instance_record_deregister(record, why));
}

static void
outputs_are_valid_utf8_of_bounded_size(void **state)
{
	char output[CHECK_OUTPUT_MAX + 8] = "\xff";

	(void)state;
	memset(output + 1, 'x', CHECK_OUTPUT_MAX - 4);
	memcpy(output + CHECK_OUTPUT_MAX - 3, "\xc3\xa9", 3);
	assert_ok(instance_record_report(record, NULL, SYNOD_PASSING, output, why));
	store();
	assert_memory_equal(record->checks[0].output, "\xef\xbf\xbdx", 4);
	assert_int_equal(strlen(record->checks[0].output), CHECK_OUTPUT_MAX - 1);
	assert_ok(instance_record_report(record, NULL, SYNOD_PASSING, output, why));
	assert_false(store());
}

static int
register_padded(size_t padding)
{
	static char fields[RECORD_SIZE_MAX + 16];
	struct synod_check_definition checks[INSTANCE_CHECKS_MAX];
	struct buffer encoded = BUFFER_EMPTY;
	int error;

	for (size_t i = 0; i < INSTANCE_CHECKS_MAX; i++)
		checks[i] = (struct synod_check_definition)TTL(NULL);
	snprintf(fields, sizeof fields, "{\"x\":\"%*s\"}", (int)padding, "");
	assert_ok(register_with(fields, checks, INSTANCE_CHECKS_MAX));
	error = instance_record_encode(record, &encoded, why);
	buffer_fini(&encoded);
	return error;
}

static void
the_largest_registration_has_room_for_every_status_change(void **state)
{
	const struct synod_check_definition another = TTL("another");
	char output[CHECK_OUTPUT_MAX + 1] = "";
	size_t padding = 0;

	(void)state;
	for (size_t step = RECORD_SIZE_MAX / 2; step > 0; step /= 2)
		padding += register_padded(padding + step) == SYNOD_OK ? step : 0;
	assert_int_equal(register_padded(padding + 1), SYNOD_TOO_LARGE);
	assert_ok(register_padded(padding));
	assert_in_range(padding, 50000, 60000);
	assert_int_equal(instance_record_put_check(record, &another, why), SYNOD_LIMIT);
	store();
	memset(output, '\1', CHECK_OUTPUT_MAX); /* six bytes each in JSON */
	for (size_t i = 0; i < INSTANCE_CHECKS_MAX; i++) {
		assert_ok(instance_record_report(record, record->checks[i].id, SYNOD_CRITICAL,
		                                 output, why));
		record->checks[i].lease = UINT64_MAX;
	}
	assert_ok(instance_record_drain(record, output, why));
	store();
	assert_in_range(strlen(record->checks[INSTANCE_CHECKS_MAX - 1].output), 16, 256);
	assert_ok(register_padded(padding));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(the_state_is_that_of_the_worst_check),
		TEST(repeated_results_and_registrations_change_nothing),
		TEST(a_registration_replaces_or_keeps_other_checks),
		TEST(an_external_check_takes_the_status_of_each_registration),
		TEST(a_drain_outlasts_results_and_registrations),
		TEST(a_drain_by_an_older_program_is_kept),
		TEST(only_the_current_lease_expires_a_check),
		TEST(edited_check_expires_although_its_source_is_expiry),
		TEST(output_is_limited_by_its_size_as_json),
		TEST(protection_never_covers_a_report),
		TEST(a_report_or_a_registration_ends_dormancy),
		TEST(an_absence_is_stored_from_the_end_of_the_silence_until_the_recovery),
		TEST(only_the_list_of_the_sharers_outlasts_a_recovery),
		TEST(sharers_take_their_room_from_the_output),
		TEST(marks_that_an_earlier_release_has_preserved_are_ignored),
		TEST(unknown_fields_survive_byte_for_byte),
		TEST(fields_of_older_programs_with_our_names_stay_valid),
		TEST(resolvers_see_results_but_registrations_do_not_copy_them),
		TEST(invalid_transitions_are_refused),
		TEST(outputs_are_valid_utf8_of_bounded_size),
		TEST(the_largest_registration_has_room_for_every_status_change),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
