/* One run of a script check: the library's command runner, on a thread of its own. */
#ifndef SERVER_AGENT_REGISTRY_SCRIPT_H
#define SERVER_AGENT_REGISTRY_SCRIPT_H

#include <cjson/cJSON.h>

#include "server/health/probe.h"

struct script;

/*
 * Run the program ARGUMENTS, an array of strings, and keep the last OUTPUT_MAX bytes that it
 * writes.  DONE is called once, in a later turn of LOOP, unless the script is cancelled.  The
 * outcome is PROBE_NOT_RUN if the program gave no result in time.
 */
struct script *script_start(struct event_loop *loop, const cJSON *arguments, uint64_t timeout_ms,
                            size_t output_max, probe_done *done, void *context);

/* Kill the script's process group.  Accepts NULL. */
void script_cancel(struct script *script);

#endif
