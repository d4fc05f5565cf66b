/* Traceparents as the application has them. */
#include "client/session/trace.h"

#include "client/internal/local.h"
#include "client/internal/recipe_support.h"
#include "client/synod.h"

int
synod_trace_use(const char *traceparent)
{
	struct trace trace = {};
	bool is_one = traceparent == NULL || trace_read(slice_of(traceparent), &trace);

	trace_use(trace);
	return is_one ? SYNOD_OK : SYNOD_BAD_ARGUMENT;
}

void
handle_use_trace(const struct trace *trace)
{
	trace_use(*trace);
}

const char *
traceparent_of_thread(void)
{
	static _Thread_local struct trace copy;

	copy = trace_of_thread();
	return copy.text;
}
