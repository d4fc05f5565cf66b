/* Shows instances of services. */
#include "client/cli/service/instances.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/cli.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/memory.h"
#include "client/record/instance_status.h"
#include "client/record/record.h"
#include "client/record/usable.h"

const struct table_column instance_columns[INSTANCE_COLUMN_COUNT] = {
	{"ID", false},   {"ADDRESS", false}, {"HEALTH", false}, {"WEIGHT", true},
	{"ZONE", false}, {"VERSION", false}, {"TAGS", false},
};

/* ---- texts ---- */

/* What COUNT calls of PRINT write with commas between them, or "-" if there are none. */
static char *
join(const struct synod_instance *instance, size_t count,
     void (*print)(FILE *out, const struct synod_instance *instance, size_t index))
{
	char *text = NULL;
	size_t size;
	FILE *out;

	if (count == 0)
		return must_copy("-");
	out = must(open_memstream(&text, &size));
	for (size_t i = 0; i < count; i++) {
		if (i > 0)
			fputc(',', out);
		print(out, instance, i);
	}
	fclose(out);
	return must(text);
}

static void
print_tag(FILE *out, const struct synod_instance *instance, size_t index)
{
	const char *tag = instance->tags[index];

	escape_print(out, tag, strlen(tag), ESCAPE_FIELD);
}

static void
print_pair(FILE *out, const struct synod_instance *instance, size_t index)
{
	const struct synod_pair *pair = &instance->metadata[index];

	escape_print(out, pair->name, strlen(pair->name), ESCAPE_FIELD);
	fputc('=', out);
	escape_print(out, pair->value, strlen(pair->value), ESCAPE_FIELD);
}

static void
print_zone(FILE *out, const struct synod_instance *instance, size_t index)
{
	(void)index;
	escape_print(out, instance->zone, strlen(instance->zone), ESCAPE_FIELD);
}

static void
print_version(FILE *out, const struct synod_instance *instance, size_t index)
{
	(void)index;
	escape_print(out, instance->version, strlen(instance->version), ESCAPE_FIELD);
}

char *
tags_text(const struct synod_instance *instance)
{
	return join(instance, instance->tag_count, print_tag);
}

char *
metadata_text(const struct synod_instance *instance)
{
	return join(instance, instance->metadata_count, print_pair);
}

/* An instance of another protocol may have no port, and any text as its address. */
static void
print_endpoint(FILE *out, const struct synod_instance *instance, size_t index)
{
	char text[ADDRESS_TEXT_SIZE];

	(void)index;
	if (instance->port != 0 && record_address_is_valid(instance->address)) {
		fputs(address_text(text, instance->address, instance->port), out);
		return;
	}
	escape_print(out, instance->address, strlen(instance->address), ESCAPE_FIELD);
	if (instance->port != 0)
		fprintf(out, ",port=%u", instance->port);
}

static char *
endpoint_text(const struct synod_instance *instance)
{
	return join(instance, instance->address[0] != '\0' || instance->port != 0, print_endpoint);
}

/* ---- rows and lines ---- */

void
instance_row(struct table *table, const struct synod_instance *instance)
{
	char *id = escape_line(instance->id), *address = endpoint_text(instance);
	char health[STATUS_TEXT_SIZE];
	char *zone = join(instance, instance->zone[0] != '\0', print_zone);
	char *version = join(instance, instance->version[0] != '\0', print_version);
	char *tags = tags_text(instance);

	table_add(table, "%s", id);
	table_add(table, "%s", address);
	table_add(table, "%s", status_text(health, instance_status_of(instance)));
	table_add(table, "%u", instance->weight);
	table_add(table, "%s", zone);
	table_add(table, "%s", version);
	table_add(table, "%s", tags);
	free(id);
	free(address);
	free(zone);
	free(version);
	free(tags);
}

void
instance_print(const struct synod_instance *instance)
{
	char health[STATUS_TEXT_SIZE];
	struct table table;

	table_init(&table, instance_columns, INSTANCE_COLUMN_COUNT);
	instance_row(&table, instance);
	free(table.cells[2]);
	table.cells[2] = must_copy(status_event_text(health, instance_status_of(instance)));
	for (size_t i = 0; i < table.cell_count; i++) {
		if (i > 0)
			putchar(' ');
		cli_print_name(table.cells[i]);
	}
	table_fini(&table);
}

/* ---- comparing ---- */

static bool
same_tags(const struct synod_instance *a, const struct synod_instance *b)
{
	if (a->tag_count != b->tag_count)
		return false;
	for (size_t i = 0; i < a->tag_count; i++) {
		if (strcmp(a->tags[i], b->tags[i]) != 0)
			return false;
	}
	return true;
}

static bool
same_metadata(const struct synod_instance *a, const struct synod_instance *b)
{
	if (a->metadata_count != b->metadata_count)
		return false;
	for (size_t i = 0; i < a->metadata_count; i++) {
		if (strcmp(a->metadata[i].name, b->metadata[i].name) != 0 ||
		    strcmp(a->metadata[i].value, b->metadata[i].value) != 0)
			return false;
	}
	return true;
}

static bool
same(const struct synod_instance *a, const struct synod_instance *b)
{
	return a->port == b->port && a->health == b->health && a->weight == b->weight &&
	       a->is_suspect == b->is_suspect &&
	       instance_is_fallback(a) == instance_is_fallback(b) &&
	       strcmp(a->address, b->address) == 0 && strcmp(a->zone, b->zone) == 0 &&
	       strcmp(a->version, b->version) == 0 && same_tags(a, b) && same_metadata(a, b);
}

void
instances_compare(const struct synod_instances *old, const struct synod_instances *new,
                  void (*tell)(void *context, const char *kind,
                               const struct synod_instance *instance),
                  void *context)
{
	size_t old_count = old != NULL ? old->count : 0;
	size_t before = 0, now = 0;

	while (before < old_count || now < new->count) {
		int order = before == old_count ? 1
		            : now == new->count
		                    ? -1
		                    : strcmp(old->instances[before]->id, new->instances[now]->id);

		if (order < 0) {
			tell(context, "removed", old->instances[before++]);
		} else if (order > 0) {
			tell(context, "added", new->instances[now++]);
		} else {
			if (!same(old->instances[before], new->instances[now]))
				tell(context, "changed", new->instances[now]);
			before++;
			now++;
		}
	}
}
