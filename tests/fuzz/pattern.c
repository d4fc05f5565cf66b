/* Fuzzes regular expressions.  The input is a pattern, a zero byte, and a text to search. */
/* test: subject=consul */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/filter/pattern.h"
#include "shared/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	char *text = memcpy(check_calloc(1, size + 2), bytes, size);
	size_t budget = PATTERN_SIZE_MAX;
	const char *why;
	struct pattern *pattern = pattern_new(text, &budget, &why);

	CHECK((pattern != NULL) == (why == NULL));
	CHECK(budget <= PATTERN_SIZE_MAX);
	if (pattern != NULL)
		pattern_matches(pattern, text + strlen(text) + 1);
	pattern_free(pattern);
	free(text);
	return 0;
}
