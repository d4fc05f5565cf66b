/* The messages of the gRPC health checking protocol. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "server/health/grpc_health.h"

#define BYTES(text) ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})

static void
a_request_names_the_service(void **state)
{
	struct buffer body = BUFFER_EMPTY;
	char name[301] = "";

	(void)state;
	grpc_health_encode("", &body);
	assert_true(slice_equal(buffer_slice(&body), BYTES("\0\0\0\0\0")));
	buffer_clear(&body);
	memset(name, 'x', 300);
	grpc_health_encode(name, &body);
	assert_int_equal(body.size, 308);
	assert_memory_equal(body.bytes, "\0\0\0\1\x2f\x0a\xac\2xx", 10);
	buffer_fini(&body);
}

static void
only_a_complete_serving_response_passes(void **state)
{
	const struct slice serving = BYTES("\0\0\0\0\6\22\2hi\10\1"); /* after an unknown field */
	const char *why;

	(void)state;
	assert_true(grpc_health_is_serving(0, serving, &why));
	assert_false(grpc_health_is_serving(-1, serving, &why));
	assert_false(grpc_health_is_serving(14, serving, &why));
	assert_non_null(strstr(why, "UNAVAILABLE"));
	for (size_t size = 0; size < serving.size; size++)
		assert_false(grpc_health_is_serving(0, (struct slice){serving.bytes, size}, &why));
	assert_false(grpc_health_is_serving(0, BYTES("\1\0\0\0\2\10\1"), &why));
	assert_false(grpc_health_is_serving(0, BYTES("\0\0\0\0\4\10\1\22\1"), &why));
	assert_false(grpc_health_is_serving(0, BYTES("\0\0\0\0\0"), &why));
	assert_string_equal(why, "gRPC status UNKNOWN");
}

static void
the_status_is_read_from_its_header_only(void **state)
{
	(void)state;
	assert_int_equal(grpc_health_status_code(BYTES("grpc-status: 0\r\n")), 0);
	assert_int_equal(grpc_health_status_code(BYTES("Grpc-Status:12")), 12);
	assert_int_equal(grpc_health_status_code(BYTES("grpc-status: \r\n")), -1);
	assert_int_equal(grpc_health_status_code(BYTES("grpc-status-details-bin: 0")), -1);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_request_names_the_service),
		cmocka_unit_test(only_a_complete_serving_response_passes),
		cmocka_unit_test(the_status_is_read_from_its_header_only),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
