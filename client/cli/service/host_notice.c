/* Follows the check "_host" in the record of a registration. */
#include "client/cli/service/host_notice.h"

#include "client/cli/util/signals.h"
#include "client/record/host_check.h"
#include "client/record/record.h"

static void
see_record(struct host_notice *notice, const void *data, size_t size)
{
	struct record *record;

	if (data == NULL || record_read("id", data, size, &record, NULL) != SYNOD_OK)
		return;
	if (record->instance.health != SYNOD_DRAINING) /* such a record may lack the check */
		notice->is_drained = host_check_is_drain(host_check_of(&record->instance));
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
		cli_warn(subject, "its host is drained, so it receives no requests\n"
		                  "  `synod host list` shows the reason, and `synod host undrain "
		                  "HOST` ends the drain");
	else
		cli_warn(subject, "the drain of its host has ended");
}

void
host_notice_stop(struct host_notice *notice)
{
	if (notice->watch != NULL)
		synod_watch_close(notice->watch);
	notice->watch = NULL;
}
