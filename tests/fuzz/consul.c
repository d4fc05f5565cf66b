/* Filters and times as Consul's clients write them: whatever they are, they have an answer. */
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
	char why[FILTER_WHY_SIZE];
	uint64_t milliseconds;

	memcpy(text, bytes, size);
	text[size] = '\0';
	if (consul_filter(text, entry, why)) {
		CHECK(why[0] == '\0');
		consul_filter(text, NULL, why); /* what an entry satisfies is well formed */
		CHECK(why[0] == '\0');
	}
	consul_duration(text, &milliseconds);
	consul_session_lease(text);
	free(text);
	cJSON_Delete(entry);
	return 0;
}
