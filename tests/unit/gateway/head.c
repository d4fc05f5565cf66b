/* Heads of requests: what is read of them, and what two programs could read differently. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <string.h>

#include "server/gateway/http/head.h"

#define HOST "Host: a\r\n"

static struct head head;
static const char *why;

static unsigned
read_text(const char *text)
{
	struct slice bytes = slice_of(text);

	if (strstr(text, "a\nY") == NULL) /* a line feed without CR ends the head early */
		assert_int_equal(head_size(bytes, 0), bytes.size);
	return head_read(bytes, &head, &why);
}

static void
reads_a_request(void **state)
{
	(void)state;
	assert_int_equal(read_text("PUT /v1/tree/a?x=1 HTTP/1.1\r\nhOST:  a:80 \r\n"
	                           "Content-Length: 12\r\nIf-Match: \"5\"\r\n\r\n"),
	                 0);
	assert_int_equal(head.method, METHOD_PUT);
	assert_true(slice_equal(head.target, slice_of("/v1/tree/a?x=1")));
	assert_true(slice_equal(head_field(&head, "host"), slice_of("a:80")));
	assert_true(slice_equal(head_field(&head, "if-match"), slice_of("\"5\"")));
	assert_null(head_field(&head, "if-none-match").bytes);
	assert_int_equal(head.body_size, 12);
	assert_false(head.is_last);
	assert_false(head.has_chunks);
}

static void
finds_the_end_of_a_head(void **state)
{
	static const char text[] = "\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\n\r\nGET";
	struct slice bytes = slice_of(text);
	size_t whole = bytes.size - 3;

	(void)state;
	assert_int_equal(head_size(bytes, 0), whole);
	for (size_t size = 0; size < bytes.size; size++)
		for (size_t looked = 0; looked <= size && looked < whole; looked++)
			assert_int_equal(head_size((struct slice){bytes.bytes, size}, looked),
			                 size < whole ? 0 : whole);
	assert_int_equal(head_read((struct slice){bytes.bytes, whole}, &head, &why), 0);
}

static void
knows_when_a_connection_ends(void **state)
{
	(void)state;
	assert_int_equal(read_text("GET / HTTP/1.1\r\n" HOST "Connection: x, Close\r\n\r\n"), 0);
	assert_true(head.is_last);
	assert_int_equal(read_text("GET / HTTP/1.0\r\n\r\n"), 0);
	assert_true(head.is_last);
	assert_int_equal(read_text("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"), 0);
	assert_false(head.is_last);
}

static void
takes_the_address_that_proxies_are_sent(void **state)
{
	(void)state;
	assert_int_equal(read_text("GET http://b:1/v1/x HTTP/1.1\r\n" HOST "\r\n"), 0);
	assert_true(slice_equal(head.target, slice_of("/v1/x")));
	assert_true(slice_equal(head.host, slice_of("b:1")));
	assert_int_equal(read_text("GET HTTPS://b HTTP/1.1\r\n" HOST "\r\n"), 0);
	assert_true(slice_equal(head.target, slice_of("/")));
	assert_true(slice_equal(head.host, slice_of("b")));
	assert_int_equal(read_text("GET http:///x HTTP/1.1\r\n" HOST "\r\n"), 400);
	assert_int_equal(read_text("GET http://user@b/x HTTP/1.1\r\n" HOST "\r\n"), 400);
}

static void
refuses_what_could_hide_a_second_request(void **state)
{
	static const char *const fields[] = {
		"Content-Length : 5\r\n",
		"Content-Length: +5\r\n",
		"Content-Length: 5 5\r\n",
		"Content-Length:\r\n",
		"Content-Length: 99999999999999999999\r\n",
		"Content-Length: 5\r\nContent-Length: 5\r\n",
		"Content-Length: 5\r\nTransfer-Encoding: chunked\r\n",
		"Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n",
		"Host: b\r\n",
		"X: a\r\n folded\r\n",
		"X: a\rb\r\n",
		"X: a\nY: b\r\n",
		": b\r\n",
		"X\r\n",
		"X\x01: b\r\n",
	};
	char text[200];

	(void)state;
	for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
		snprintf(text, sizeof text, "POST / HTTP/1.1\r\n" HOST "%s\r\n", fields[i]);
		assert_int_equal(read_text(text), 400);
		assert_non_null(why);
	}
	assert_int_equal(read_text("GET / HTTP/1.1\r\n\r\n"), 400);
	assert_int_equal(read_text("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n"), 400);
}

static void
refuses_what_it_does_not_speak(void **state)
{
	(void)state;
	assert_int_equal(read_text("PATCH / HTTP/1.1\r\n" HOST "\r\n"), 501);
	assert_int_equal(read_text("get / HTTP/1.1\r\n" HOST "\r\n"), 501);
	assert_int_equal(read_text("PRI * HTTP/2.0\r\n\r\n"), 505);
	assert_int_equal(read_text("GET * HTTP/1.1\r\n" HOST "\r\n"), 400);
	assert_int_equal(read_text("OPTIONS * HTTP/1.1\r\n" HOST "\r\n"), 0);
	assert_int_equal(read_text("PUT / HTTP/1.1\r\n" HOST
	                           "Content-Length: 1\r\nContent-Encoding: br\r\n\r\n"),
	                 415);
	assert_int_equal(read_text("GET /\r\n\r\n"), 400);
	assert_int_equal(read_text("GET / x HTTP/1.1\r\n" HOST "\r\n"), 400);
	assert_int_equal(read_text("PUT / HTTP/1.1\r\n" HOST "Transfer-Encoding: gzip\r\n\r\n"),
	                 501);
	assert_int_equal(read_text("PUT / HTTP/1.1\r\n" HOST "Expect: tea\r\n\r\n"), 417);
}

static void
takes_so_many_fields_and_no_more(void **state)
{
	char text[2000] = "GET / HTTP/1.1\r\n" HOST;

	(void)state;
	for (unsigned i = 1; i < HEAD_FIELDS_MAX; i++)
		strcat(text, "X: y\r\n");
	strcat(text, "\r\n");
	assert_int_equal(read_text(text), 0);
	strcpy(text + strlen(text) - 2, "X: y\r\n\r\n");
	assert_int_equal(read_text(text), 431);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reads_a_request),
		cmocka_unit_test(finds_the_end_of_a_head),
		cmocka_unit_test(knows_when_a_connection_ends),
		cmocka_unit_test(takes_the_address_that_proxies_are_sent),
		cmocka_unit_test(refuses_what_could_hide_a_second_request),
		cmocka_unit_test(refuses_what_it_does_not_speak),
		cmocka_unit_test(takes_so_many_fields_and_no_more),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
