/* The status of an instance, and the agreement of the forms in which it is shown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/record/instance_status.h"
#include "client/record/record.h"

#define CHECK_OF(id, more) "{\"id\":\"" id "\",\"status\":\"critical\",\"since_ms\":5," more "}"
#define EXPIRED_AS(id, more)                                                                       \
	CHECK_OF(id, "\"kind\":\"ttl\",\"source\":\"expiry\",\"silent_since_ms\":5" more)
#define HOST(more)   CHECK_OF("_host", "\"kind\":\"tcp\",\"source\":\"probe\"," more)

#define FAILED       CHECK_OF("ttl", "\"kind\":\"ttl\",\"source\":\"report\"")
#define EXPIRED      EXPIRED_AS("ttl", "")
#define KEPT         EXPIRED_AS("ttl", ",\"protected\":true")
#define DORMANT      EXPIRED_AS("ttl", ",\"deregister_after_ms\":1,\"dormant\":true")
#define NO_HEARTBEAT EXPIRED_AS("_heartbeat", "")
#define HOST_DRAINED HOST("\"output\":\"host a is drained\"")
#define HOST_SILENT  HOST("\"silent_since_ms\":5")

#define BIT(health)  (1U << SYNOD_##health)

static const struct example {
	const char *stored, *checks;
	bool is_suspect;
	unsigned silent_signs, matches;
	const char *text, *event_text, *state, *column;
} examples[] = {
	{"passing", "", false, 0, BIT(PASSING), "passing", "passing", "passing", "passing"},
	{"starting", "", false, 0, BIT(STARTING), "starting", "starting", "starting", "starting"},
	{"critical", FAILED, false, 0, BIT(CRITICAL), "critical", "critical", "critical",
         "critical"},
	{"passing", "", true, SIGN_SESSION, BIT(PASSING), "passing,silent", "passing,silent",
         "suspect", "suspect"},
	{"critical", EXPIRED, false, SIGN_CHECK, BIT(CRITICAL), "critical,silent",
         "critical,silent", "critical", "suspect"},
	{"critical", NO_HEARTBEAT, false, SIGN_HEARTBEAT, BIT(CRITICAL), "critical,silent",
         "critical,silent", "critical", "suspect"},
	{"critical", HOST_SILENT, false, SIGN_HOST, BIT(CRITICAL), "critical,silent",
         "critical,silent", "critical", "suspect"},
	{"warning", KEPT, false, SIGN_CHECK, BIT(WARNING) | BIT(CRITICAL), "critical,silent",
         "critical,kept", "critical", "suspect"},
	{"warning", KEPT, true, SIGN_SESSION | SIGN_CHECK, BIT(WARNING) | BIT(CRITICAL),
         "critical,silent", "critical,silent", "suspect", "suspect"},
	{"starting", KEPT, false, SIGN_CHECK, BIT(STARTING), "starting,silent", "starting,kept",
         "starting", "suspect"},
	{"draining", "", true, SIGN_SESSION, BIT(DRAINING), "draining,silent", "draining,silent",
         "suspect", "suspect"},
	{"draining", EXPIRED, false, SIGN_CHECK, BIT(DRAINING), "draining", "draining,silent",
         "draining", "draining"},
	{"critical", HOST_DRAINED, false, 0, BIT(CRITICAL) | BIT(DRAINING), "draining", "draining",
         "draining", "draining"},
	{"critical", KEPT "," HOST_DRAINED, false, SIGN_CHECK, BIT(CRITICAL) | BIT(DRAINING),
         "draining", "draining,kept", "draining", "draining"},
};

#define EXAMPLE_COUNT (sizeof examples / sizeof examples[0])

static struct record *record;

static int
tear_down(void **state)
{
	(void)state;
	record_release(record);
	record = NULL;
	return 0;
}

static struct instance_status
status_of(const char *stored, const char *checks, bool is_suspect)
{
	char text[1024];

	tear_down(NULL);
	snprintf(text, sizeof text,
	         "{\"address\":\"a\",\"port\":1,\"state\":\"%s\",\"checks\":[%s]}", stored, checks);
	assert_int_equal(record_read("i", text, strlen(text), &record, NULL), SYNOD_OK);
	record->instance.is_suspect = is_suspect;
	return instance_status_of(&record->instance);
}

static void
each_situation_has_its_words(void **state)
{
	(void)state;
	for (const struct example *it = examples; it < examples + EXAMPLE_COUNT; it++) {
		struct instance_status status = status_of(it->stored, it->checks, it->is_suspect);
		char text[STATUS_TEXT_SIZE];

		assert_string_equal(status_text(text, status), it->text);
		assert_string_equal(status_event_text(text, status), it->event_text);
		assert_string_equal(instance_state_name(status_state(status)), it->state);
		assert_string_equal(instance_state_name(status_column(status)), it->column);
		assert_int_equal(status.silent_signs, it->silent_signs);
		for (unsigned bit = 1; bit <= BIT(DRAINING); bit <<= 1)
			assert_int_equal(status_matches(status, bit), (it->matches & bit) != 0);
	}
}

static void
counts_agree_with_the_columns_of_their_instances(void **state)
{
	struct instance_counts counts = {0};
	size_t columns[INSTANCE_STATES] = {0};

	(void)state;
	for (const struct example *it = examples; it < examples + EXAMPLE_COUNT; it++) {
		struct instance_status status = status_of(it->stored, it->checks, it->is_suspect);

		instance_counts_add(&counts, status);
		columns[status_column(status)]++;
	}
	for (unsigned column = 0; column < INSTANCE_STATES; column++)
		assert_int_equal(instance_counts_column(&counts, column), columns[column]);
}

static void
the_status_names_the_source_of_a_drain(void **state)
{
	struct instance_status status = status_of("critical", HOST_DRAINED, false);

	(void)state;
	assert_false(status.is_drained);
	assert_string_equal(status.host_drain->output, "host a is drained");
	status = status_of("draining", HOST_SILENT, false);
	assert_true(status.is_drained);
	assert_null(status.host_drain);
}

static void
only_a_dormant_check_makes_an_instance_dormant(void **state)
{
	(void)state;
	assert_true(status_of("critical", DORMANT "," HOST_SILENT, false).is_dormant);
	assert_false(status_of("critical", EXPIRED, true).is_dormant);
}

static void
a_check_shows_its_own_silence(void **state)
{
	char text[STATUS_TEXT_SIZE];

	(void)state;
	status_of("critical", FAILED "," NO_HEARTBEAT "," HOST_DRAINED, false);
	assert_string_equal(status_check_text(text, &record->instance.checks[0]), "critical");
	assert_string_equal(status_check_text(text, &record->instance.checks[1]),
	                    "critical,silent");
	assert_string_equal(status_check_text(text, &record->instance.checks[2]), "draining");
	status_of("critical", HOST("\"silent_since_ms\":5,\"output\":\"host a is drained\""),
	          false);
	assert_string_equal(status_check_text(text, record->instance.checks), "draining,silent");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_situation_has_its_words),
		cmocka_unit_test(counts_agree_with_the_columns_of_their_instances),
		cmocka_unit_test(the_status_names_the_source_of_a_drain),
		cmocka_unit_test(only_a_dormant_check_makes_an_instance_dormant),
		cmocka_unit_test(a_check_shows_its_own_silence),
	};

	return cmocka_run_group_tests(tests, NULL, tear_down);
}
