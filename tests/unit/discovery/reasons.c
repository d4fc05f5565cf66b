/* The reasons that a registration publishes for its own checks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "client/discovery/register/reasons.h"
#include "client/record/record.h"
#include "server/namespace/safety.h"

#define CRITICAL_RECORD "{\"address\":\"a\",\"port\":1,\"state\":\"critical\"}\n"

static struct record *
publish(struct reasons *reasons, const char *plain, uint64_t now_ms, size_t *size)
{
	struct buffer text = BUFFER_EMPTY;
	struct record *record;

	buffer_append(&text, plain, strlen(plain));
	reasons_write(reasons, &text, now_ms);
	assert_int_equal(record_read("id", text.bytes, text.size, &record, NULL), SYNOD_OK);
	*size = text.size;
	buffer_fini(&text);
	return record;
}

static void
a_new_reason_waits_and_keeps_the_time_of_the_status(void **state)
{
	struct reasons reasons = {.checks = {[1].kind = SYNOD_CHECK_COMMAND}};
	struct record *record;
	size_t size;

	(void)state;
	reasons_take(&reasons, 0, SYNOD_PASSING, "", 100);
	assert_false(reasons.has_changed);
	reasons_take(&reasons, 1, SYNOD_CRITICAL, "first", 200);
	record_release(publish(&reasons, CRITICAL_RECORD, 50000, &size));
	reasons_take(&reasons, 1, SYNOD_CRITICAL, "first: only the command's output differs", 300);
	assert_false(reasons.has_changed);
	reasons_take(&reasons, 1, SYNOD_CRITICAL, "second", 400);
	assert_true(reasons.has_changed);
	assert_int_equal(reasons_wait_ms(&reasons, 50001), REASONS_INTERVAL_MS - 1);
	assert_int_equal(reasons_wait_ms(&reasons, 50000 + REASONS_INTERVAL_MS), 0);
	record = publish(&reasons, CRITICAL_RECORD, 60000, &size);
	assert_int_equal(record->instance.check_count, 1);
	assert_string_equal(record->instance.checks[0].id, "check-2");
	assert_string_equal(record->instance.checks[0].output, "second");
	assert_int_equal(record->instance.checks[0].kind, SYNOD_CHECK_COMMAND);
	assert_int_equal(record->instance.checks[0].source, SYNOD_SOURCE_SELF);
	assert_int_equal(record->instance.checks[0].since_ms, 200);
	record_release(record);
}

/* A larger record would be refused when a quota or the disk is full. */
static void
the_longest_reasons_still_make_a_safety_write(void **state)
{
	struct reasons reasons = {0};
	char why[4 * CHECK_REASON_SIZE] = "";
	struct record *record;
	size_t size;

	(void)state;
	memset(why, '"', sizeof why - 1);
	for (size_t i = 0; i < CHECKS_MAX; i++) {
		reasons.checks[i].kind = SYNOD_CHECK_FUNCTION;
		reasons_take(&reasons, i, SYNOD_CRITICAL, why, UINT64_C(1) << 44);
	}
	record = publish(&reasons, CRITICAL_RECORD, 0, &size);
	assert_int_equal(record->instance.check_count, CHECKS_MAX);
	assert_true(size <= SAFETY_WITHDRAWAL_GROWTH_MAX);
	record_release(record);
}

static void
a_field_of_another_form_is_ignored(void **state)
{
	static const char *const texts[] = {
		"{\"address\":\"a\",\"port\":1,\"state\":\"critical\",\"failed_checks\":3}\n",
		"{\"address\":\"a\",\"port\":1,\"state\":\"critical\",\"failed_checks\":[{},1]}\n",
		("{\"address\":\"a\",\"port\":1,\"state\":\"passing\",\"failed_checks\":[{\"id\":"
	         "\"a\",\"kind\":\"tcp\",\"status\":\"critical\"}]}\n"),
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		size_t size;
		struct record *record = publish(&(struct reasons){0}, texts[i], 0, &size);

		assert_int_equal(record->instance.check_count, 0);
		record_release(record);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_reason_waits_and_keeps_the_time_of_the_status),
		cmocka_unit_test(the_longest_reasons_still_make_a_safety_write),
		cmocka_unit_test(a_field_of_another_form_is_ignored),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
