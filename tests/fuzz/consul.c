/* Fuzzes the parsers for Consul's filter expressions, durations and session IDs. */
/* test: subject=consul */
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/consul.h"
#include "server/gateway/consul/filter/filter.h"
#include "shared/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	static const char entry[] =
		"{\"Service\": {\"Port\": 80, \"Tags\": [\"a\"], \"Meta\": {\"a.b\": \"c\"}}, "
		"\"Checks\": [{\"Output\": \"caf\xc3\xa9\\n1\"}]}";
	struct consul_filter *filter;
	char *text = check_malloc(size + 1);
	char reason[FILTER_ERROR_SIZE];
	uint64_t milliseconds;

	memcpy(text, bytes, size);
	text[size] = '\0';
	filter = consul_filter_new(text, FILTER_HEALTH, reason);
	CHECK((filter != NULL) == (reason[0] == '\0'));
	if (filter != NULL)
		consul_filter_matches(filter, slice_of(entry));
	consul_filter_free(filter);
	consul_parse_duration(text, &milliseconds);
	consul_session_lease(text);
	free(text);
	return 0;
}
