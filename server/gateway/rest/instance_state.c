/* Classifies, searches and encodes the records of the catalog, malformed ones included. */
#include "server/gateway/rest/instance_state.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "client/json/instance.h"
#include "client/record/record.h"

/* No resolver can ask for a service whose name is invalid, so its records are of no use either. */
enum instance_state
instance_state_of(const struct catalog_instance *entry)
{
	bool is_valid = entry->is_valid && record_name_is_valid(entry->service);

	return instance_classify(is_valid ? &entry->instance : NULL);
}

bool
instance_states_parse(const char *text, unsigned *states)
{
	*states = 0;
	do {
		struct slice word = {(const uint8_t *)text, strcspn(text, ",")};
		unsigned state = 0;

		while (state < INSTANCE_STATES &&
		       !slice_equal(word, slice_of(instance_state_name(state))))
			state++;
		if (state == INSTANCE_STATES)
			return false;
		*states |= 1U << state;
		text += word.size;
	} while (*text++ == ',');
	return true;
}

void
instance_counts_write(struct json_writer *json, const size_t counts[INSTANCE_STATES])
{
	json_open(json, "counts", '{');
	for (unsigned state = 0; state < INSTANCE_STATES; state++)
		json_number(json, instance_state_name(state), counts[state]);
	json_close(json, '}');
}

/* The index keeps neither the reason nor an oversized text. */
static void
write_error(struct json_writer *json, const struct catalog_instance *entry)
{
	char why[RECORD_WHY_SIZE] = "the record is empty, or larger than 64 KiB";
	struct record *record = NULL;

	if (entry->is_valid)
		snprintf(why, sizeof why, "the name of the service is invalid");
	else if (entry->size > 0)
		record_read(entry->instance.id, entry->text, entry->size, &record, why);
	record_release(record);
	json_string(json, "error", why);
	json_bool(json, "in_consul", entry->is_listed);
}

void
instance_state_write(struct json_writer *json, const char *key,
                     const struct catalog_instance *entry)
{
	enum instance_state state = instance_state_of(entry);

	json_open(json, key, '{');
	json_string(json, "id", entry->instance.id);
	json_string(json, "state", instance_state_name(state));
	if (state == INSTANCE_MALFORMED)
		write_error(json, entry);
	else
		json_instance(json, "instance", &entry->instance);
	json_close(json, '}');
}

static bool
contains(const char *text, const char *word)
{
	return text != NULL && strcasestr(text, word) != NULL;
}

static bool
pair_contains(const struct synod_pair *pair, const char *word)
{
	size_t size = strlen(pair->name);

	return contains(pair->name, word) || contains(pair->value, word) ||
	       (strncasecmp(word, pair->name, size) == 0 && word[size] == '=' &&
	        contains(pair->value, word + size + 1));
}

static bool
endpoint_contains(const struct synod_instance *instance, const char *word)
{
	char endpoint[300];

	snprintf(endpoint, sizeof endpoint, strchr(instance->address, ':') ? "[%s]:%u" : "%s:%u",
	         instance->address, instance->port);
	return contains(endpoint, word);
}

bool
instance_contains(const struct catalog_instance *entry, const char *word)
{
	const struct synod_instance *instance = &entry->instance;
	bool is_found = contains(instance->id, word) || contains(instance->zone, word) ||
	                contains(instance->version, word) || contains(instance->maintenance, word);

	for (size_t i = 0; i < instance->tag_count && !is_found; i++)
		is_found = contains(instance->tags[i], word);
	for (size_t i = 0; i < instance->metadata_count && !is_found; i++)
		is_found = pair_contains(&instance->metadata[i], word);
	for (size_t i = 0; i < instance->check_count && !is_found; i++)
		is_found = contains(instance->checks[i].name, word) ||
		           contains(instance->checks[i].output, word);
	return is_found || endpoint_contains(instance, word);
}
