/* Listings and logs put together from pages. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client/session/pages.h"
#include "client/session/request.h"
#include "shared/base/error.h"

static struct buffer body;
static struct buffer packed;
static struct pages *pages;

static int
set_up(void **state)
{
	(void)state;
	body = packed = BUFFER_EMPTY;
	pages = NULL;
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	buffer_fini(&body);
	buffer_fini(&packed);
	pages_free(pages);
	return 0;
}

/* What the next page asks for. */
static struct operation
ask(void)
{
	struct operation operation;
	const char *why = NULL;

	buffer_clear(&body);
	assert_int_equal(pages_request(pages, &body, &why), SYNOD_OK);
	assert_int_equal(
		operation_decode(pages->operation.op, buffer_slice(&body), &operation, NULL),
		SYNOD_OK);
	return operation;
}

static bool
answer(int error, uint64_t revision)
{
	const struct response response = {
		.error = error,
		.revision = revision,
		.result = buffer_slice(&packed),
	};

	return pages_on_response(pages, buffer_slice(&body), &response);
}

/* Changes from revision FIRST on, PER_REVISION each, starting at ORDINAL of the first. */
static void
pack_log(uint64_t first, unsigned ordinal, unsigned count, unsigned per_revision, bool more)
{
	buffer_clear(&packed);
	pack_array(&packed, 3);
	pack_array(&packed, count);
	for (unsigned i = 0; i < count; i++) {
		const struct change change = {
			.revision = first + (ordinal + i) / per_revision,
			.ordinal = (ordinal + i) % per_revision,
			.path = slice_of("/a"),
			.kind = CHANGE_MODIFIED,
		};

		change_encode(&packed, &change);
	}
	pack_u64(&packed, 1);
	pack_bool(&packed, more);
}

/* Respond with at most PAGE_MAX changes of a log that has REVISIONS revisions from 10 on, with
 * PER_REVISION changes each. */
static bool
answer_as_a_member(unsigned revisions, unsigned per_revision, unsigned page_max)
{
	struct operation operation = ask();
	uint64_t first = operation.from > 10 ? operation.from : 10;
	unsigned ordinal = (unsigned)operation.position - 1;
	unsigned left = (unsigned)(10 + revisions - first) * per_revision - ordinal;
	unsigned count = left < page_max ? left : page_max;

	if (operation.limit > 0 && operation.limit < count)
		count = (unsigned)operation.limit;
	pack_log(first, ordinal, count, per_revision, count < left);
	return answer(SYNOD_OK, 5000);
}

static void
continues_a_log_after_the_last_change(void **state)
{
	const struct synod_read_options options = {.from = 10};
	const struct synod_result *result;

	(void)state;
	pages = pages_new(OP_LOG, "/a", &options);
	while (answer_as_a_member(150, 7, 1000))
		;
	result = &pages->outcome->result;
	assert_int_equal(result->error, SYNOD_OK);
	assert_int_equal(result->change_count, 1050);
	for (unsigned i = 0; i < 1050; i++) {
		assert_int_equal(result->changes[i].revision, 10 + i / 7);
		assert_int_equal(result->changes[i].ordinal, i % 7);
	}
}

static void
starts_and_continues_inside_a_revision(void **state)
{
	const struct synod_read_options options = {.from = 10, .from_ordinal = 2};
	const struct synod_result *result;

	(void)state;
	pages = pages_new(OP_LOG, "/a", &options);
	assert_int_equal(ask().position, 3);
	pack_log(10, 2, 3, 7, true);
	assert_true(answer(SYNOD_OK, 5000));
	assert_int_equal(ask().from, 10);
	assert_int_equal(ask().position, 6);
	while (answer_as_a_member(3, 7, 7))
		;
	result = &pages->outcome->result;
	assert_int_equal(result->error, SYNOD_OK);
	assert_int_equal(result->change_count, 19);
	for (unsigned i = 2; i < 21; i++) {
		assert_int_equal(result->changes[i - 2].revision, 10 + i / 7);
		assert_int_equal(result->changes[i - 2].ordinal, i % 7);
	}
}

static void
cuts_a_log_at_a_limit_that_lies_within_a_revision(void **state)
{
	const struct synod_read_options options = {.limit = 1000};
	const struct synod_result *result;

	(void)state;
	pages = pages_new(OP_LOG, "/a", &options);
	while (answer_as_a_member(150, 7, 300))
		;
	result = &pages->outcome->result;
	assert_int_equal(result->error, SYNOD_OK);
	assert_int_equal(result->change_count, 1000);
	assert_true(result->more);
}

static void
leaves_out_what_was_changed_after_the_first_page(void **state)
{
	const struct synod_read_options options = {0};

	(void)state;
	pages = pages_new(OP_LOG, "/a", &options);
	ask();
	pack_log(10, 0, 2, 1, true);
	assert_true(answer(SYNOD_OK, 12));
	ask();
	pack_log(11, 0, 5, 1, true);
	assert_false(answer(SYNOD_OK, 15));
	assert_int_equal(pages->outcome->result.change_count, 3);
	assert_int_equal(pages->outcome->result.revision, 12);
	assert_false(pages->outcome->result.more);
}

static void
cuts_a_log_at_the_limit(void **state)
{
	const struct synod_read_options options = {.limit = 3};

	(void)state;
	pages = pages_new(OP_LOG, "/a", &options);
	assert_int_equal(ask().limit, 3);
	pack_log(10, 0, 2, 1, true);
	assert_true(answer(SYNOD_OK, 50));
	assert_int_equal(ask().limit, 1);
	pack_log(12, 0, 1, 1, true);
	assert_false(answer(SYNOD_OK, 50));
	assert_int_equal(pages->outcome->result.change_count, 3);
	assert_true(pages->outcome->result.more);
}

static void
does_not_ask_for_ever(void **state)
{
	const struct synod_read_options options = {0};

	(void)state;
	pages = pages_new(OP_LOG, "/a", &options);
	ask();
	pack_log(10, 0, 2, 2, true);
	assert_true(answer(SYNOD_OK, 50));
	ask();
	pack_log(11, 0, 0, 2, true);
	assert_false(answer(SYNOD_OK, 50));
	assert_int_equal(pages->outcome->result.error, SYNOD_BAD_MESSAGE);
}

static void
pack_list(unsigned first, unsigned count, bool more)
{
	const struct node_stat stat = {0};
	char name[16];

	buffer_clear(&packed);
	pack_array(&packed, 3);
	stat_encode(&packed, &stat);
	pack_array(&packed, count);
	for (unsigned i = first; i < first + count; i++) {
		snprintf(name, sizeof name, "c%05u", i);
		pack_array(&packed, 1);
		pack_string(&packed, slice_of(name));
	}
	pack_bool(&packed, more);
}

static void
asks_for_the_children_after_the_last_at_the_same_revision(void **state)
{
	const struct synod_read_options options = {.after = "b", .limit = 15000, .with_stat = true};
	struct operation operation;

	(void)state;
	pages = pages_new(OP_LIST, "/a", &options);
	operation = ask();
	assert_true(slice_equal(operation.after, slice_of("b")));
	assert_int_equal(operation.limit, LIST_LIMIT_MAX);
	assert_int_equal(operation.as_of, 0);
	pack_list(0, 8000, true);
	assert_true(answer(SYNOD_OK, 50));
	operation = ask();
	assert_true(slice_equal(operation.after, slice_of("c07999")));
	assert_int_equal(operation.limit, 7000);
	assert_int_equal(operation.as_of, 50);
	pack_list(8000, 7000, true);
	assert_false(answer(SYNOD_OK, 60));
	assert_int_equal(pages->outcome->result.child_count, 15000);
	assert_true(pages->outcome->result.more);
	assert_int_equal(pages->outcome->result.revision, 50);
}

static void
goes_on_with_what_an_owner_owns_after_the_last_path(void **state)
{
	const struct synod_read_options options = {.from = 77};
	struct operation operation;

	(void)state;
	pages = pages_new(OP_OWNED, "/", &options);
	operation = ask();
	assert_int_equal(operation.owner, 77);
	assert_null(operation.after.bytes);
	buffer_clear(&packed);
	pack_array(&packed, 2);
	pack_array(&packed, 1);
	pack_string(&packed, slice_of("/a/b"));
	pack_bool(&packed, true);
	assert_true(answer(SYNOD_OK, 50));
	operation = ask();
	assert_int_equal(operation.owner, 77);
	assert_true(slice_equal(operation.after, slice_of("/a/b")));
	buffer_clear(&packed);
	pack_array(&packed, 2);
	pack_array(&packed, 1);
	pack_string(&packed, slice_of("/c"));
	pack_bool(&packed, false);
	assert_false(answer(SYNOD_OK, 52));
	assert_int_equal(pages->outcome->result.child_count, 2);
	assert_string_equal(pages->outcome->result.children[1].path, "/c");
}

static void
gives_up_a_listing_that_always_changes(void **state)
{
	const struct synod_read_options options = {.after = "b"};
	unsigned restarts = 0;

	(void)state;
	pages = pages_new(OP_LIST, "/a", &options);
	for (;;) {
		assert_true(slice_equal(ask().after, slice_of("b")));
		pack_list(0, 1, true);
		assert_true(answer(SYNOD_OK, 50));
		ask();
		buffer_clear(&packed);
		pack_nil(&packed);
		if (!answer(SYNOD_CONFLICT, 0))
			break;
		restarts++;
	}
	assert_int_equal(restarts, PAGES_RESTARTS_MAX);
	assert_int_equal(pages->outcome->result.error, SYNOD_CONFLICT);
}

static void
a_listing_that_fails_on_a_later_page_has_no_children(void **state)
{
	(void)state;
	pages = pages_new(OP_LIST, "/a", &(struct synod_read_options){0});
	ask();
	pack_list(0, 3, true);
	assert_true(answer(SYNOD_OK, 50));
	ask();
	buffer_clear(&packed);
	pack_nil(&packed);
	assert_false(answer(SYNOD_DENIED, 60));
	assert_int_equal(pages->outcome->result.error, SYNOD_DENIED);
	assert_int_equal(pages->outcome->result.child_count, 0);
}

int
main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(continues_a_log_after_the_last_change),
		TEST(starts_and_continues_inside_a_revision),
		TEST(cuts_a_log_at_a_limit_that_lies_within_a_revision),
		TEST(leaves_out_what_was_changed_after_the_first_page),
		TEST(cuts_a_log_at_the_limit),
		TEST(does_not_ask_for_ever),
		TEST(asks_for_the_children_after_the_last_at_the_same_revision),
		TEST(goes_on_with_what_an_owner_owns_after_the_last_path),
		TEST(gives_up_a_listing_that_always_changes),
		TEST(a_listing_that_fails_on_a_later_page_has_no_children),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
