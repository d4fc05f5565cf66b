/* Edits that rebuild a record's "consul" object store the same text as earlier releases. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/gateway/consul/agent/record.h"

#define RECORD(consul) "{\"address\":\"a\",\"consul\":{" consul "},\"state\":\"passing\"}\n"
#define NAMES                                                                                      \
	"\"node\":\"n\",\"node_address\":\"a\",\"id\":\"i\",\"service\":\"s\",\"instance\":\"i\"," \
	"\"format\":2"

static struct instance_record *
load(const char *text)
{
	struct instance_record *record = instance_record_new(1);

	assert_int_equal(instance_record_decode(record, slice_of(text), NULL), SYNOD_OK);
	return record;
}

/* Also frees RECORD. */
static void
assert_stored(struct instance_record *record, const char *expected)
{
	struct buffer text = BUFFER_EMPTY;

	assert_int_equal(instance_record_encode(record, &text, NULL), SYNOD_OK);
	buffer_append(&text, "", 1);
	assert_string_equal((const char *)text.bytes, expected);
	buffer_fini(&text);
	instance_record_free(record);
}

static void
an_upgrade_keeps_names_of_any_type(void **state)
{
	struct instance_record *record = load(RECORD("\"id\":\"i\",\"x\":1,\"node_address\":7"));

	(void)state;
	assert_int_equal(agent_record_upgrade(record, true, NULL), SYNOD_OK);
	assert_stored(record,
	              RECORD("\"node_address\":7,\"id\":\"i\",\"format\":2,\"catalog\":true"));
}

static void
a_catalog_registration_keeps_a_host_of_any_type(void **state)
{
	static const char *const texts[] = {
		RECORD(NAMES ",\"host\":\"h\",\"address_omitted\":true"),
		RECORD(NAMES ",\"host\":7,\"address_omitted\":true"),
		RECORD(NAMES ",\"address_omitted\":true"),
	};
	const struct consul_service service = {.name = "s", .id = "i", .address = ""};
	const struct service_placement placement = {
		.node = "n", .node_address = "a", .instance = "i", .default_address = "a"};
	const struct consul_checks checks = {0};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
		struct instance_record *record = load(texts[i]);

		assert_int_equal(agent_record_register(record, &service, &checks, &placement, NULL),
		                 SYNOD_OK);
		assert_stored(record, texts[i]);
	}
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_upgrade_keeps_names_of_any_type),
		cmocka_unit_test(a_catalog_registration_keeps_a_host_of_any_type),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
