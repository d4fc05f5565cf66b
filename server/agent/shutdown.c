/* Sends the last sync of a host that is going down. */
#include "server/agent/shutdown.h"

#include <cjson/cJSON.h>

#include "client/record/json_text.h"
#include "server/base/log.h"

/* Until the next member is tried; it doubles.  That one skips the records that are done. */
#define ATTEMPT_MS 300

static void
on_response(void *context, const struct call_response *response)
{
	struct shutdown_notice *notice = context;
	cJSON *json = json_text_salvage(response->body);
	const char *warning = cJSON_GetStringValue(cJSON_GetObjectItem(json, "Warning"));

	notice->call = NULL;
	notice->is_done = response->status == 200 && warning != NULL && warning[0] == '\0';
	if (notice->is_done)
		wakeup_cancel(&notice->wakeup);
	cJSON_Delete(json);
}

static void
attempt(void *context)
{
	struct shutdown_notice *notice = context;
	struct agent *agent = notice->agent;
	const struct call_options options = {.method = METHOD_PUT,
	                                     .target = "/v1/agent/sync",
	                                     .fields = agent->key_field,
	                                     .body = slice_of("{\"Shutdown\": true}")};

	call_cancel(notice->call);
	notice->call = call_start(agent, &options, on_response, notice);
	wakeup_by(&notice->wakeup, agent->loop.now_ms + (ATTEMPT_MS << notice->attempts++));
}

void
shutdown_notice_send(struct shutdown_notice *notice)
{
	notice->wakeup.agent = notice->agent;
	notice->wakeup.run = attempt;
	notice->wakeup.context = notice;
	notice->attempts = 0;
	notice->is_done = false;
	wakeup_cancel(&notice->wakeup);
	attempt(notice);
}

void
shutdown_notice_end(struct shutdown_notice *notice)
{
	call_cancel(notice->call);
	wakeup_cancel(&notice->wakeup);
	if (!notice->is_done)
		log_warning("no member has confirmed the shutdown: lookups can return this host "
		            "until it is silent");
}
