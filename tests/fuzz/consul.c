/* Fuzzes the parsers for Consul's filter expressions, durations and session IDs. */
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/consul.h"
#include "server/gateway/consul/filter.h"
#include "shared/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	cJSON *entry = cJSON_Parse(
		"{\"Service\": {\"Port\": 80, \"Tags\": [\"a\"], \"Meta\": {\"a.b\": \"c\"}}}");
	char *text = check_malloc(size + 1);
	char reason[FILTER_ERROR_SIZE];
	uint64_t milliseconds;

	memcpy(text, bytes, size);
	text[size] = '\0';
	if (consul_filter_matches(text, entry, reason)) {
		CHECK(reason[0] == '\0');
		consul_filter_matches(text, NULL,
		                      reason); /* a filter that matches has valid syntax */
		CHECK(reason[0] == '\0');
	}
	consul_parse_duration(text, &milliseconds);
	consul_session_lease(text);
	free(text);
	cJSON_Delete(entry);
	return 0;
}
