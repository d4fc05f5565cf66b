/* Fuzzes editable records and check definitions: what is accepted must survive a round trip. */
/* test: subject=discovery */
#include <stdlib.h>
#include <string.h>

#include "client/record/instance_record.h"
#include "client/record/record.h"
#include "shared/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* The encoded text decodes to the same state and encodes to itself. */
static void
check_round_trip(const struct instance_record *record)
{
	struct buffer text = BUFFER_EMPTY, again = BUFFER_EMPTY;
	struct instance_record *copy = instance_record_new(2);
	int error = instance_record_encode(record, &text, NULL);

	CHECK(copy != NULL);
	CHECK(error == SYNOD_OK || error == SYNOD_TOO_LARGE);
	if (error == SYNOD_OK) {
		CHECK(text.size <= RECORD_SIZE_MAX);
		CHECK(instance_record_decode(copy, buffer_slice(&text), NULL) == SYNOD_OK);
		CHECK(copy->check_count == record->check_count);
		CHECK(instance_record_health(copy) == instance_record_health(record));
		CHECK(instance_record_encode(copy, &again, NULL) == SYNOD_OK);
		CHECK(again.size == text.size ||
		      instance_record_field(record, "maintenance").size > 0);
	}
	instance_record_free(copy);
	buffer_fini(&again);
	buffer_fini(&text);
}

static void
try_record(struct slice input, const char *input_text)
{
	struct instance_record *record = instance_record_new(1);
	char why[INSTANCE_WHY_SIZE] = "";

	CHECK(record != NULL);
	if (instance_record_decode(record, input, why) != SYNOD_OK) {
		CHECK(why[0] != '\0' && !record->exists);
	} else if (record->check_count > 0 || instance_record_field(record, "checks").size == 0) {
		check_round_trip(record);
		instance_record_report(record, NULL, SYNOD_CRITICAL, input_text, why);
		CHECK(instance_record_drain(record, input_text, why) == SYNOD_OK);
		check_round_trip(record);
	}
	instance_record_free(record);
}

static void
try_registration(struct slice input, const struct synod_check_definition *definition)
{
	const struct instance_registration registration = {
		.fields = definition != NULL ? slice_of("{}") : input,
		.checks = definition,
		.check_count = definition != NULL,
	};
	struct instance_record *record = instance_record_new(1);

	CHECK(record != NULL);
	if (instance_record_register(record, &registration, NULL) == SYNOD_OK)
		check_round_trip(record);
	instance_record_free(record);
}

static void
try_definition(struct slice input)
{
	struct synod_check_definition *definition, *copy;
	struct buffer text = BUFFER_EMPTY, again = BUFFER_EMPTY;
	char why[INSTANCE_WHY_SIZE] = "";

	if (check_definition_decode(input, &definition, why) != SYNOD_OK) {
		CHECK(why[0] != '\0' && definition == NULL);
		return;
	}
	check_definition_encode(definition, &text);
	CHECK(check_definition_decode(buffer_slice(&text), &copy, why) == SYNOD_OK);
	CHECK(copy->header_count == definition->header_count);
	check_definition_encode(copy, &again);
	CHECK(slice_equal(buffer_slice(&text), buffer_slice(&again)));
	try_registration(input, definition);
	free(copy);
	free(definition);
	buffer_fini(&again);
	buffer_fini(&text);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	const struct slice input = {bytes, size};
	char *text = strndup(size > 0 ? (const char *)bytes : "", size);

	CHECK(text != NULL);
	try_record(input, text);
	try_registration(input, NULL);
	try_definition(input);
	free(text);
	return 0;
}
