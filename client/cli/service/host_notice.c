/* Follows the check "_host" in the record of a registration. */
#include "client/cli/service/host_notice.h"

#include <stdlib.h>

#include "client/cli/util/escape.h"
#include "client/cli/util/signals.h"
#include "client/record/host_check.h"
#include "client/record/instance_status.h"
#include "client/record/record.h"
#include "shared/protocol/hosts.h"

#define ADVICE                                                                                     \
	"\n  `synod host list` shows the reason, and `synod host undrain HOST` ends the drain"

static void
see_record(struct host_notice *notice, const void *data, size_t size)
{
	struct instance_status status;
	struct record *record;

	if (data == NULL || record_read("id", data, size, &record, NULL) != SYNOD_OK)
		return;
	status = instance_status_of(&record->instance);
	if (!status.is_drained) /* such a record may lack the check */
		notice->is_drained = status.host_drain != NULL;
	record_release(record);
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct host_notice *notice = context;
	bool was_drained = notice->is_drained;

	(void)watch;
	for (size_t i = 0; i < event->node_count; i++)
		see_record(notice, event->nodes[i].data, event->nodes[i].size);
	for (size_t i = 0; i < event->change_count; i++)
		see_record(notice, event->changes[i].data, event->changes[i].size);
	if (event->kind == SYNOD_EVENT_END)
		notice->is_watching = false;
	if (notice->is_drained != was_drained)
		signals_wake();
}

/* The registration itself reports that it cannot watch its record. */
void
host_notice_watch(struct host_notice *notice, struct synod *synod, const char *service,
                  const char *id)
{
	const struct synod_watch_options options = {
		.scope = SYNOD_WATCH_NODE,
		.initial = true,
		.with_data = true,
		.on_event = on_event,
		.context = notice,
	};
	char path[SERVICE_PATH_SIZE];

	if (notice->is_watching)
		return;
	host_notice_stop(notice);
	record_path(path, service, id);
	notice->is_watching = true;
	if (synod_watch_open(synod, path, &options, &notice->watch) != SYNOD_OK)
		notice->is_watching = false;
}

void
host_notice_report(struct host_notice *notice, const char *subject)
{
	if (notice->is_drained == notice->is_reported)
		return;
	notice->is_reported = !notice->is_reported;
	if (notice->is_reported)
		cli_warn(subject, "its host is drained, so it receives no requests" ADVICE);
	else
		cli_warn(subject, "the drain of its host has ended");
}

/* The check DRAIN outlasts its host's drain in a drained record, and for a moment afterwards. */
static bool
has_ended(struct cli *cli, const struct synod_check_result *drain)
{
	struct synod_result *result = NULL;
	struct decoded_record node = {0};
	char host[RECORD_NAME_MAX + 1], path[SERVICE_PATH_SIZE];
	bool is_over;
	int error;

	if (!host_check_drained_node(drain, host))
		return false;
	record_path(path, CONSUL_NODES_DIRECTORY, host);
	error = synod_get(cli->synod, path, NULL, &result);
	is_over =
		error == SYNOD_NOT_FOUND ||
		(error == SYNOD_OK &&
	         record_decode(host, (struct slice){result->node.data, result->node.size}, &node) &&
	         node.record->instance.health != SYNOD_DRAINING);
	decoded_record_fini(&node);
	synod_result_free(result);
	return is_over;
}

void
host_notice_once(struct cli *cli, const char *service, const char *id)
{
	struct synod_result *result = NULL;
	struct decoded_record decoded = {0};
	const struct synod_check_result *drain = NULL;
	char path[SERVICE_PATH_SIZE];

	record_path(path, service, id);
	if (synod_get(cli->synod, path, NULL, &result) == SYNOD_OK &&
	    record_decode(id, (struct slice){result->node.data, result->node.size}, &decoded))
		drain = instance_status_of(&decoded.record->instance).host_drain;
	if (drain != NULL && !has_ended(cli, drain)) {
		char *text = escape_line(drain->output);

		cli_warn(id, "%s, so lookups still omit the instance" ADVICE, text);
		free(text);
	}
	decoded_record_fini(&decoded);
	synod_result_free(result);
}

void
host_notice_stop(struct host_notice *notice)
{
	if (notice->watch != NULL)
		synod_watch_close(notice->watch);
	notice->watch = NULL;
}
