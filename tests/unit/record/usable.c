/* Which instances a lookup returns, for every case that the interfaces share. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cjson/cJSON.h>
#include <cmocka.h>

#include "client/record/check_result.h"
#include "client/record/record.h"
#include "client/record/usable.h"
#include "shared/protocol/protocol.h"

#define CASES         "tests/system/discovery/lookup_cases.json"
#define SUSPECT       "suspect "
#define INSTANCES_MAX 9

struct service {
	struct record *records[INSTANCES_MAX]; /* NULL: the interface does not show it */
	size_t count;
	struct service_counts counts;
};

static const cJSON *
field(const cJSON *object, const char *name)
{
	return cJSON_GetObjectItemCaseSensitive(object, name);
}

static const char *
text_of(const cJSON *object, const char *name)
{
	return cJSON_GetStringValue(field(object, name));
}

static void
add_instance(struct service *service, const cJSON *records, const char *id, const char *name,
             bool is_dns)
{
	bool is_suspect = strncmp(name, SUSPECT, strlen(SUSPECT)) == 0;
	char *fields =
		cJSON_PrintUnformatted(field(records, name + (is_suspect ? strlen(SUSPECT) : 0)));
	struct decoded_record decoded;
	struct record *record = NULL;
	char text[1024];

	assert_non_null(fields);
	assert_true(service->count < INSTANCES_MAX);
	snprintf(text, sizeof text, "{\"address\":\"a\",%s", fields + 1);
	assert_true(record_decode(id, slice_of(text), &decoded));
	if (decoded.is_valid || (is_dns && decoded.consul.object != NULL)) {
		decoded.record->instance.is_suspect = is_suspect;
		record = record_copy(&decoded.record->instance);
	}
	if (!instance_is_dormant(&decoded.record->instance))
		service_counts_add(&service->counts,
		                   record != NULL ? instance_liveness(&record->instance)
		                                  : LIVENESS_FAILED,
		                   is_suspect, 1);
	service->records[service->count++] = record;
	decoded_record_fini(&decoded);
	cJSON_free(fields);
}

static void
check_lookup(const cJSON *test, const cJSON *lookup, const struct service *service, bool is_dns)
{
	const cJSON *percent = field(test, "brake");
	const struct brake_setting brake = {
		percent != NULL ? (unsigned)percent->valueint : BRAKE_PERCENT, percent != NULL};
	const char *tag = text_of(lookup, "tag");
	const struct synod_filter filter = {
		.tags = &tag, .tag_count = tag != NULL, .zone = text_of(lookup, "zone")};
	const struct instance_query query = {&filter, is_dns,
	                                     service_uses_kept(service->counts, brake)};
	const char *expected =
		text_of(lookup, is_dns && field(lookup, "dns") != NULL ? "dns" : "returns");
	char got[INSTANCES_MAX + 1] = "";

	for (size_t i = 0; i < service->count; i++) {
		const struct record *record = service->records[i];

		if (record != NULL &&
		    query_returns(&query, &record->instance, instance_liveness(&record->instance)))
			got[strlen(got)] = (char)('1' + i);
	}
	if (strcmp(got, expected) != 0)
		fail_msg("%s: got '%s' instead of '%s'", text_of(test, "name"), got, expected);
}

static void
check_cases(bool is_dns)
{
	static char text[64 << 10];
	FILE *file = fopen(CASES, "r");
	const cJSON *test, *item;
	cJSON *json;

	assert_non_null(file);
	json = cJSON_ParseWithLength(text, fread(text, 1, sizeof text, file));
	fclose(file);
	assert_true(cJSON_GetArraySize(field(json, "cases")) > 0);
	for (test = field(json, "cases")->child; test != NULL; test = test->next) {
		const char *prefix = text_of(test, "id_prefix");
		struct service service = {0};

		for (item = field(test, "instances")->child; item != NULL; item = item->next)
			add_instance(&service, field(json, "records"),
			             prefix != NULL ? prefix : "id", item->valuestring, is_dns);
		for (item = field(test, "lookups")->child; item != NULL; item = item->next)
			check_lookup(test, item, &service, is_dns);
		for (size_t i = 0; i < service.count; i++)
			record_release(service.records[i]);
	}
	cJSON_Delete(json);
}

static void
the_query_of_a_resolver_satisfies_every_case(void **state)
{
	(void)state;
	check_cases(false);
}

static void
the_query_of_dns_satisfies_every_case(void **state)
{
	(void)state;
	check_cases(true);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_query_of_a_resolver_satisfies_every_case),
		cmocka_unit_test(the_query_of_dns_satisfies_every_case),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
