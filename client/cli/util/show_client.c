/* Shows the client behind a session or lease. */
#include "client/cli/util/show_client.h"

#include <stdlib.h>

#include "client/cli/util/escape.h"
#include "client/cli/util/units.h"
#include "client/json/client.h"

static const struct synod_owner unknown;

static const char *
age_of(const struct synod_owner *owner, char text[UNIT_TEXT_SIZE])
{
	return owner->opened_ms != 0 ? format_uptime(text, age_ms_since(owner->opened_ms)) : NULL;
}

void
client_cells(struct table *table, const struct synod_owner *owner)
{
	char age[UNIT_TEXT_SIZE];

	if (owner == NULL)
		owner = &unknown;
	table_add_text(table, owner->user);
	table_add_text(table, owner->address);
	table_add_text(table, age_of(owner, age));
	table_add_text(table, owner->client_name);
}

static void
show_line(const char *prefix, const char *key, const char *text)
{
	char *line = escape_line(text != NULL ? text : "");

	printf("%s%s: %s\n", prefix, key, table_or_dash(line));
	free(line);
}

void
show_client(const char *prefix, const struct synod_owner *owner)
{
	char age[UNIT_TEXT_SIZE];

	if (owner == NULL)
		owner = &unknown;
	show_line(prefix, "user", owner->user);
	show_line(prefix, "address", owner->address);
	show_line(prefix, "client_name", owner->client_name);
	show_line(prefix, "age", age_of(owner, age));
}
