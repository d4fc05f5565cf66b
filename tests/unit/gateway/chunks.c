/* Bodies in chunks, in whatever pieces they arrive. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/gateway/http/chunks.h"

#define ROOM 1000

/* Read TEXT in pieces of STEP bytes; returns how many were used. */
static size_t
read_in_steps(const char *text, size_t step, struct chunks *chunks, struct buffer *body)
{
	struct slice bytes = slice_of(text);
	size_t used = 0;

	*chunks = (struct chunks){0};
	buffer_clear(body);
	while (used < bytes.size && chunks->state < CHUNKS_DONE) {
		size_t size = bytes.size - used < step ? bytes.size - used : step;
		size_t taken =
			chunks_read(chunks, (struct slice){bytes.bytes + used, size}, body, ROOM);

		used += taken;
		if (taken < size)
			break;
	}
	return used;
}

static void
puts_them_together(void **state)
{
	static const char text[] =
		"5\r\nhello\r\n00B;name=\"x\"\r\n, wide\r\nrld\r\n0\r\nX: y\r\n\r\n";
	struct buffer body = BUFFER_EMPTY;
	struct chunks chunks;

	(void)state;
	for (size_t step = 1; step <= sizeof text; step++) {
		assert_int_equal(read_in_steps(text, step, &chunks, &body), sizeof text - 1);
		assert_int_equal(chunks.state, CHUNKS_DONE);
		assert_true(slice_equal(buffer_slice(&body), slice_of("hello, wide\r\nrld")));
	}
	assert_int_equal(read_in_steps("0\r\n\r\nGET", 100, &chunks, &body), 5);
	assert_int_equal(chunks.state, CHUNKS_DONE);
	buffer_fini(&body);
}

static void
refuses_what_could_be_read_in_two_ways(void **state)
{
	static const char *const texts[] = {
		"5\nhello\r\n", "5\rhello",       "5\r\nhelloX",     "5\r\nhello\n0\r\n\r\n",
		"\r\n",         " 5\r\nhello",    "-1\r\n",          "0x5\r\nhello",
		"1234567g\r\n", "5\r\nhello\r\r", "0\r\nX: y\n\r\n", ";x\r\n",
	};
	struct buffer body = BUFFER_EMPTY;
	struct chunks chunks;

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		read_in_steps(texts[i], 1, &chunks, &body);
		assert_int_equal(chunks.state, CHUNKS_BROKEN);
	}
	buffer_fini(&body);
}

static void
stops_before_what_is_too_much(void **state)
{
	struct buffer body = BUFFER_EMPTY;
	struct chunks chunks;

	(void)state;
	assert_int_equal(read_in_steps("10000000000000001\r\na", 100, &chunks, &body), 19);
	assert_int_equal(chunks.state, CHUNKS_DATA);
	assert_int_equal(read_in_steps("3e8\r\n", 100, &chunks, &body), 5); /* 1,000 */
	assert_int_equal(chunks.state, CHUNKS_DATA);
	assert_int_equal(read_in_steps("1\r\na\r\n3e8\r\nbcd", 100, &chunks, &body), 11);
	assert_int_equal(chunks.state, CHUNKS_DATA);
	assert_int_equal(body.size, 1);
	buffer_fini(&body);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(puts_them_together),
		cmocka_unit_test(refuses_what_could_be_read_in_two_ways),
		cmocka_unit_test(stops_before_what_is_too_much),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
