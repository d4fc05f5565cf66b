/* Jute: the bytes on the wire, and input that ends early or lies about its length. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shared/base/error.h"
#include "shared/zookeeper/jute.h"

#define BYTES(text) ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})

static void
null_and_empty_differ(void **state)
{
	struct buffer out = BUFFER_EMPTY;
	struct jute_reader reader;

	(void)state;
	jute_write_bytes(&out, (struct slice){NULL, 0});
	jute_write_bytes(&out, slice_of(""));
	jute_write_long(&out, -2);
	assert_true(slice_equal(buffer_slice(&out),
	                        BYTES("\377\377\377\377\0\0\0\0\377\377\377\377\377\377\377\376")));
	reader = jute_reader_of(buffer_slice(&out));
	assert_null(jute_read_bytes(&reader).bytes);
	assert_non_null(jute_read_bytes(&reader).bytes);
	assert_int_equal(jute_read_long(&reader), -2);
	assert_false(reader.failed);
	buffer_fini(&out);
}

static void
a_stat_fails_at_every_shorter_length(void **state)
{
	struct zk_stat stat = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, read;
	struct buffer out = BUFFER_EMPTY;

	(void)state;
	jute_write_stat(&out, &stat);
	assert_int_equal(out.size, JUTE_STAT_SIZE);
	for (size_t size = 0; size <= out.size; size++) {
		struct jute_reader reader = jute_reader_of((struct slice){out.bytes, size});

		jute_read_stat(&reader, &read);
		assert_int_equal(reader.failed, size < out.size);
	}
	assert_int_equal(read.ephemeral_owner, 8);
	assert_int_equal(read.pzxid, 11);
	buffer_fini(&out);
}

static void
lengths_beyond_the_input_fail(void **state)
{
	const struct slice inputs[] = {BYTES("\0\0\0\5abcd"), BYTES("\177\377\377\377abcd"),
	                               BYTES("\377\377\377\376abcd")};

	(void)state;
	for (size_t i = 0; i < sizeof inputs / sizeof *inputs; i++) {
		struct jute_reader bytes = jute_reader_of(inputs[i]), vector = bytes;

		assert_int_equal(jute_read_bytes(&bytes).size, 0);
		assert_int_equal(jute_read_count(&vector), 0);
		assert_true(bytes.failed && vector.failed);
		assert_int_equal(jute_read_int(&bytes), 0);
	}
}

static void
a_packet_is_found_once_it_is_whole(void **state)
{
	struct slice body;
	size_t used;

	(void)state;
	assert_int_equal(jute_packet_parse(BYTES("\0\0"), 2, &body, &used), SYNOD_RETRY);
	assert_int_equal(jute_packet_parse(BYTES("\0\0\0\2a"), 2, &body, &used), SYNOD_RETRY);
	assert_int_equal(used, 6);
	assert_int_equal(jute_packet_parse(BYTES("\0\0\0\2abc"), 2, &body, &used), SYNOD_OK);
	assert_true(slice_equal(body, BYTES("ab")));
	assert_int_equal(jute_packet_parse(BYTES("\0\0\0\3"), 2, &body, &used), SYNOD_TOO_LARGE);
	assert_int_equal(jute_packet_parse(BYTES("\377\0\0\0"), SIZE_MAX, &body, &used),
	                 SYNOD_TOO_LARGE);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(null_and_empty_differ),
		cmocka_unit_test(a_stat_fails_at_every_shorter_length),
		cmocka_unit_test(lengths_beyond_the_input_fail),
		cmocka_unit_test(a_packet_is_found_once_it_is_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
