/* The callback by which requests.c recognizes a write that cleans up in the background. */
#include "client/internal/recipe_support.h"

void
cleanup_done(void *context, const struct synod_result *result)
{
	(void)context;
	(void)result;
}
