/* Formats check results for terminals. */
#include "client/cli/service/check_table.h"

#include <stdlib.h>

#include "client/cli/cli.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/units.h"
#include "client/record/host_check.h"
#include "client/record/instance_status.h"

static const struct table_column columns[] = {
	{"INSTANCE", false}, {"CHECK", false}, {"KIND", false},
	{"STATUS", false},   {"SINCE", false}, {"REASON", false},
};

void
check_table_init(struct table *table)
{
	table_init(table, columns, sizeof columns / sizeof columns[0]);
}

static void
add_check(struct table *table, const char *instance, const struct synod_check_result *check)
{
	bool is_pending = check->source == SYNOD_SOURCE_INITIAL && check->output[0] == '\0';
	char time[UNIT_TEXT_SIZE], status[STATUS_TEXT_SIZE];

	table_add_text(table, instance);
	table_add_text(table, check->id);
	table_add(table, "%s", synod_check_kind_name(check->kind));
	table_add(table, "%s", status_check_text(status, check));
	table_add(table, "%s", check->since_ms != 0 ? format_time(time, check->since_ms) : "-");
	table_add_text(table, is_pending ? "no result yet" : check->output);
}

void
check_table_add(struct table *table, const struct synod_instance *instance)
{
	if (instance->maintenance != NULL) {
		table_add_text(table, instance->id);
		table_add(table, "-");
		table_add(table, "-");
		table_add(table, "draining");
		table_add(table, "-");
		table_add_text(table, instance->maintenance);
	}
	for (size_t i = 0; i < instance->check_count; i++) {
		const struct synod_check_result *check = &instance->checks[i];
		/* The leader does not update the host's check in a drained record. */
		bool is_stale =
			instance->health == SYNOD_DRAINING && check == host_check_of(instance);

		if (check->source != SYNOD_SOURCE_SELF && !is_stale)
			add_check(table, instance->id, check);
	}
}

void
check_table_warn(const struct synod_instance *instance)
{
	for (size_t i = 0; i < instance->check_count; i++) {
		const struct synod_check_result *check = &instance->checks[i];
		char time[UNIT_TEXT_SIZE];
		char *reason;

		if (check->source != SYNOD_SOURCE_SELF)
			continue;
		reason = escape_line(check->output);
		cli_warn(instance->id, "%s (%s) has been %s since %s: %s", check->id,
		         synod_check_kind_name(check->kind), synod_health_name(check->status),
		         check->since_ms != 0 ? format_time(time, check->since_ms) : "-",
		         reason[0] != '\0' ? reason : "no reason given");
		free(reason);
	}
}
