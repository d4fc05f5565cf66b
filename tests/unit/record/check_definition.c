/* Check definitions: validation, defaults and the JSON form. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/check_definition.h"

#define HTTP "\"kind\":\"http\",\"target\":\"http://h/\""

static char why[INSTANCE_WHY_SIZE];

static void
assert_stored_as(const char *text, const char *expected)
{
	struct synod_check_definition *definition;
	struct buffer stored = BUFFER_EMPTY;

	if (check_definition_decode(slice_of(text), &definition, why) != SYNOD_OK)
		fail_msg("%s: %s", text, why);
	check_definition_encode(definition, &stored);
	buffer_append(&stored, "", 1);
	assert_string_equal((const char *)stored.bytes, expected);
	buffer_fini(&stored);
	free(definition);
}

static void
probes_get_the_defaults_of_consul(void **state)
{
	(void)state;
	assert_stored_as("{" HTTP ",\"failures_before_critical\":3,\"body\":null}",
	                 "{" HTTP ",\"interval_ms\":10000,\"timeout_ms\":10000,"
	                 "\"successes_before_passing\":1,\"failures_before_warning\":3,"
	                 "\"failures_before_critical\":3,\"method\":\"GET\"}");
	assert_stored_as(
		"{\"kind\":\"ttl\",\"ttl_ms\":1000,\"status\":\"passing\",\"output\":\"x\"}",
		"{\"kind\":\"ttl\",\"ttl_ms\":1000}");
}

#define FULL(headers)                                                                              \
	"{\"id\":\"a:/b\",\"name\":\"n\",\"notes\":\"o\"," HTTP ",\"interval_ms\":1000,"           \
	"\"timeout_ms\":2,\"deregister_after_ms\":60000,\"successes_before_passing\":2,"           \
	"\"failures_before_warning\":1,\"failures_before_critical\":4,\"method\":\"POST\","        \
	"\"headers\":" headers ",\"body\":\"a\\nb\",\"disable_redirects\":true,"                   \
	"\"tls_skip_verify\":true,\"tls_server_name\":\"web\"}"

static void
every_field_is_stored_and_header_names_are_sorted(void **state)
{
	(void)state;
	assert_stored_as(FULL("{\"B\":[\"2\",\"1\"],\"A\":\"x\",\"B\":\"0\"}"),
	                 FULL("{\"A\":[\"x\"],\"B\":[\"2\",\"1\",\"0\"]}"));
}

static void
invalid_definitions_name_their_problem(void **state)
{
	static const char *const cases[][2] = {
		{"[]", "not a JSON object"},
		{"{} x", "not valid JSON"},
		{"{}", "the kind must be"},
		{"{\"kind\":\"command\",\"target\":\"true\"}", "'kind' must be"},
		{"{" HTTP ",\"script\":\"true\"}", "'script' is unknown"},
		{"{" HTTP ",\"kind\":\"tcp\"}", "'kind' appears twice"},
		{"{" HTTP ",\"interval_ms\":999}", "interval must be between"},
		{"{" HTTP ",\"interval_ms\":1000.5}", "non-negative integer"},
		{"{" HTTP ",\"timeout_ms\":-1}", "non-negative integer"},
		{"{" HTTP ",\"successes_before_passing\":4294967297}", "too large"},
		{"{" HTTP ",\"failures_before_warning\":2}", "must not exceed"},
		{"{" HTTP ",\"ttl_ms\":1000}", "only to ttl checks"},
		{"{" HTTP ",\"use_tls\":true}", "https://"},
		{"{" HTTP ",\"status\":\"draining\"}", "passing, warning or critical"},
		{"{" HTTP ",\"method\":\"GET / HTTP/1.0\"}", "one word"},
		{"{" HTTP ",\"headers\":{\"A\":\"x\\r\\nB: y\"}}", "header value"},
		{"{" HTTP ",\"headers\":{\"A:\":\"x\"}}", "header name"},
		{"{" HTTP ",\"headers\":{\"A\":1}}", "strings or arrays"},
		{"{" HTTP ",\"tls_server_name\":\"a b\"}", "host name"},
		{"{" HTTP ",\"deregister_after_ms\":5}", "deregistration"},
		{"{\"kind\":\"http\"}", "target is missing"},
		{"{\"kind\":\"http\",\"target\":\"file:///etc/passwd\"}", "URL"},
		{"{\"kind\":\"http\",\"target\":\"http:///x\"}", "with a host"},
		{"{\"kind\":\"http\",\"target\":\"http://h/\\n\"}", "control characters"},
		{"{\"kind\":\"tcp\",\"target\":\"h\"}", "HOST:PORT"},
		{"{\"kind\":\"tcp\",\"target\":\"h:0\"}", "HOST:PORT"},
		{"{\"kind\":\"tcp\",\"target\":\"h:1\",\"body\":\"x\"}", "only to http"},
		{"{\"kind\":\"grpc\",\"target\":\"h/a:1\"}", "HOST:PORT/SERVICE"},
		{"{\"kind\":\"ttl\"}", "TTL must be between"},
		{"{\"kind\":\"external\",\"interval_ms\":1000}", "only to http, tcp and grpc"},
		{"{\"id\":\"a\\u001b[2J\"}", "'a?[2J'"},
	};
	struct synod_check_definition *definition;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		why[0] = '\0';
		if (check_definition_decode(slice_of(cases[i][0]), &definition, why) !=
		            SYNOD_BAD_ARGUMENT ||
		    strstr(why, cases[i][1]) == NULL)
			fail_msg("%s: '%s'", cases[i][0], why);
		assert_null(definition);
	}
}

static void
commands_and_functions_are_refused(void **state)
{
	struct synod_check_definition check = {.kind = SYNOD_CHECK_COMMAND, .target = "true"};

	(void)state;
	assert_int_equal(check_definition_validate(&check, why), SYNOD_BAD_ARGUMENT);
	assert_non_null(strstr(why, "never runs commands"));
	check.kind = SYNOD_CHECK_FUNCTION;
	assert_int_equal(check_definition_validate(&check, why), SYNOD_BAD_ARGUMENT);
}

/* Set *FIELD to the longest text that is allowed, and then to one more byte. */
static void
assert_limit(const struct synod_check_definition *check, const char **field, size_t max)
{
	static char text[CHECK_BODY_MAX + 2];

	memset(text, 0, sizeof text);
	*field = memset(text, 'x', max);
	assert_int_equal(check_definition_validate(check, why), SYNOD_OK);
	text[max] = 'x';
	assert_int_equal(check_definition_validate(check, why), SYNOD_BAD_ARGUMENT);
	*field = "";
}

static void
sizes_are_limited(void **state)
{
	struct synod_pair headers[CHECK_HEADERS_MAX + 1];
	struct synod_check_definition check = {.kind = SYNOD_CHECK_HTTP,
	                                       .target = "http://h",
	                                       .headers = headers,
	                                       .header_count = 1};

	(void)state;
	for (size_t i = 0; i <= CHECK_HEADERS_MAX; i++)
		headers[i] = (struct synod_pair){"A", ""};
	assert_limit(&check, &check.id, CHECK_ID_MAX);
	assert_limit(&check, &check.name, CHECK_ID_MAX);
	assert_limit(&check, &check.notes, CHECK_NOTES_MAX);
	assert_limit(&check, &check.body, CHECK_BODY_MAX);
	assert_limit(&check, &headers[0].value, CHECK_HEADERS_SIZE_MAX - 1);
	check.header_count = CHECK_HEADERS_MAX;
	assert_int_equal(check_definition_validate(&check, why), SYNOD_OK);
	check.header_count++;
	assert_int_equal(check_definition_validate(&check, why), SYNOD_BAD_ARGUMENT);
}

/* Stored nodes have these names, so the hash must never change. */
static void
node_names_are_stable(void **state)
{
	char name[CHECK_NODE_NAME_SIZE];

	(void)state;
	check_node_name("", name);
	assert_string_equal(name, "99aa06d3014798d86001c324468d497f");
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(probes_get_the_defaults_of_consul),
		cmocka_unit_test(every_field_is_stored_and_header_names_are_sorted),
		cmocka_unit_test(invalid_definitions_name_their_problem),
		cmocka_unit_test(commands_and_functions_are_refused),
		cmocka_unit_test(sizes_are_limited),
		cmocka_unit_test(node_names_are_stable),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
