/* Reads and writes the results of checks, and derives an instance's health from them. */
#include "client/record/check_result.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/host_check.h"
#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "client/record/record.h"
#include "shared/base/json_writer.h"
#include "shared/protocol/protocol.h"

static const char *const source_names[] = {"initial", "report", "probe", "expiry", "self"};

#define SOURCE_COUNT (sizeof source_names / sizeof source_names[0])

const char *
synod_check_source_name(enum synod_check_source source)
{
	return (size_t)source < SOURCE_COUNT ? source_names[source] : "unknown";
}

/* ---- reading ---- */

bool
check_result_has_field(const char *name)
{
	static const char *const names[] = {"id",
	                                    "name",
	                                    "notes",
	                                    "kind",
	                                    "status",
	                                    "output",
	                                    "source",
	                                    "since_ms",
	                                    "ttl_ms",
	                                    "extra_ttl_ms",
	                                    "lease",
	                                    "protected",
	                                    "deregister_after_ms",
	                                    "unproven_since_ms",
	                                    "silent_since_ms",
	                                    "absent_since_ms",
	                                    "absent_revision",
	                                    "sharers_endpoint",
	                                    "dormant"};

	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

/* A lease id is a string, because it can exceed 2^53. */
static uint64_t
lease_of(const cJSON *object)
{
	const char *text = json_get_text(object, "lease");
	uint64_t lease;

	if (text[strspn(text, "0123456789")] != '\0')
		return 0;
	errno = 0;
	lease = strtoull(text, NULL, 10);
	return errno == 0 ? lease : 0;
}

static enum check_silence
silence_of(const cJSON *object, const struct synod_check_result *result)
{
	if (result->status != SYNOD_CRITICAL ||
	    (result->source != SYNOD_SOURCE_PROBE && result->source != SYNOD_SOURCE_EXPIRY))
		return CHECK_NOT_SILENT;
	if (result->is_protected)
		return CHECK_SILENT;
	if (result->since_ms == 0 ||
	    json_get_unsigned(object, "silent_since_ms") != result->since_ms)
		return CHECK_NOT_SILENT;
	/* Only a check with a period may lead to a deletion: adding one needs that permission. */
	return result->deregister_after_ms > 0 && json_get_flag(object, "dormant") ? CHECK_DORMANT
	                                                                           : CHECK_SILENT;
}

static bool
read_result(const cJSON *object, struct synod_check_result *result)
{
	int status = record_health_of(json_get_text(object, "status"));
	const char *source_name = json_get_text(object, "source");
	size_t source = 0;

	while (source < SOURCE_COUNT && strcmp(source_name, source_names[source]) != 0)
		source++;
	if (source >= SYNOD_SOURCE_SELF ||
	    (status != SYNOD_PASSING && status != SYNOD_WARNING && status != SYNOD_CRITICAL))
		return false;
	*result = (struct synod_check_result){
		.id = json_get_text(object, "id"),
		.name = json_get_text(object, "name"),
		.notes = json_get_text(object, "notes"),
		.output = json_get_text(object, "output"),
		.kind = check_kind_of(json_get_text(object, "kind")),
		.status = (enum synod_health)status,
		.source = (enum synod_check_source)source,
		.is_protected = status == SYNOD_CRITICAL && json_get_flag(object, "protected"),
		.since_ms = json_get_unsigned(object, "since_ms"),
		.ttl_ms = json_get_unsigned(object, "ttl_ms"),
		.deregister_after_ms = json_get_unsigned(object, "deregister_after_ms"),
		.lease = lease_of(object),
	};
	check_result_set_silence(result, silence_of(object, result));
	if (result->since_ms != 0 &&
	    json_get_unsigned(object, "absent_since_ms") == result->since_ms) {
		check_result_set_absence(result, json_get_unsigned(object, "absent_revision"));
		check_result_set_sharers_endpoint(result,
		                                  json_get_unsigned(object, "sharers_endpoint"));
	}
	if (result->ttl_ms == LEASE_TTL_MAX_MS)
		check_result_set_extra_ttl(result, json_get_unsigned(object, "extra_ttl_ms"));
	if (check_is_host(result->id) && result->kind == SYNOD_CHECK_TCP)
		result->kind = SYNOD_CHECK_EXTERNAL;
	check_result_set_unproven(result, result->since_ms != 0 &&
	                                          json_get_unsigned(object, "unproven_since_ms") ==
	                                                  result->since_ms);
	return result->id[0] != '\0' && result->kind != 0;
}

size_t
check_results_read(const cJSON *array, struct synod_check_result results[INSTANCE_CHECKS_MAX])
{
	size_t count = 0;

	if (!cJSON_IsArray(array))
		return 0;
	for (const cJSON *item = array->child; item != NULL; item = item->next, count++) {
		if (count == INSTANCE_CHECKS_MAX || !cJSON_IsObject(item) ||
		    !read_result(item, &results[count]))
			return 0;
		for (size_t i = 0; i < count; i++)
			if (strcmp(results[i].id, results[count].id) == 0)
				return 0;
	}
	return count;
}

/* ---- writing ---- */

static void
write_text(struct json_writer *json, const char *key, struct slice text)
{
	if (text.size > 0)
		json_string_slice(json, key, text);
}

static void
write_number(struct json_writer *json, const char *key, uint64_t number)
{
	if (number != 0)
		json_number(json, key, number);
}

void
check_result_write(struct json_writer *json, const struct synod_check_result *result,
                   size_t output_max)
{
	char lease[24];

	json_string(json, "id", result->id);
	write_text(json, "name", slice_of(result->name));
	write_text(json, "notes", slice_of(result->notes));
	json_string(json, "kind",
	            synod_check_kind_name(check_is_host(result->id) &&
	                                                  result->kind == SYNOD_CHECK_EXTERNAL
	                                          ? SYNOD_CHECK_TCP
	                                          : result->kind));
	json_string(json, "status", synod_health_name(result->status));
	write_text(json, "output", json_text_prefix(result->output, output_max));
	json_string(json, "source", synod_check_source_name(result->source));
	write_number(json, "since_ms", result->since_ms);
	write_number(json, "deregister_after_ms", result->deregister_after_ms);
	write_number(json, "ttl_ms", result->ttl_ms);
	write_number(json, "extra_ttl_ms", check_result_extra_ttl_ms(result));
	if (result->lease != 0) {
		snprintf(lease, sizeof lease, "%" PRIu64, result->lease);
		json_string(json, "lease", lease);
	}
	if (check_result_is_unproven(result))
		write_number(json, "unproven_since_ms", result->since_ms);
	if (result->is_protected)
		json_bool(json, "protected", true);
	if (check_result_silence(result) != CHECK_NOT_SILENT)
		write_number(json, "silent_since_ms", result->since_ms);
	if (check_result_silence(result) == CHECK_DORMANT)
		json_bool(json, "dormant", true);
	if (check_result_absence(result) != 0 || check_result_sharers_endpoint(result) != 0) {
		write_number(json, "absent_since_ms", result->since_ms);
		write_number(json, "absent_revision", check_result_absence(result));
		write_number(json, "sharers_endpoint", check_result_sharers_endpoint(result));
	}
}

/* ---- health ---- */

bool
instance_is_dormant(const struct synod_instance *instance)
{
	for (size_t i = 0; i < instance->check_count; i++)
		if (check_result_silence(&instance->checks[i]) == CHECK_DORMANT)
			return true;
	return false;
}

enum synod_health
check_result_health(const struct synod_check_result *result)
{
	if (result->status != SYNOD_CRITICAL)
		return result->status;
	if (result->is_protected)
		return SYNOD_WARNING;
	return result->source == SYNOD_SOURCE_INITIAL ? SYNOD_STARTING : SYNOD_CRITICAL;
}

enum synod_health
check_results_health(const struct synod_check_result *results, size_t count)
{
	enum synod_health worst = SYNOD_PASSING;

	/* The enumeration is ordered from best to worst. */
	for (size_t i = 0; i < count; i++)
		if (check_result_health(&results[i]) > worst)
			worst = check_result_health(&results[i]);
	return worst;
}
