/* Classifies, searches and encodes the records of the catalog, malformed ones included. */
#include "server/gateway/rest/instance_state.h"

#include <string.h>
#include <strings.h>

#include "client/json/instance.h"
#include "client/record/record.h"
#include "server/gateway/catalog/hosts.h"
#include "server/gateway/catalog/selection.h"
#include "server/gateway/rest/rest.h"

/* No resolver can ask for a service whose name is invalid, so only Consul's API may have one. */
struct instance_status
entry_status(const struct catalog_instance *entry)
{
	struct instance_status status = instance_status_of(&entry->instance);

	status.is_malformed = !entry->is_well_formed ||
	                      !(entry->is_consul || record_name_is_valid(entry->service));
	return status;
}

/* An instance whose check has never passed stays in the state "starting". */
bool
entry_is_failing(const struct catalog_instance *entry)
{
	enum instance_state state = status_column(entry_status(entry));

	for (size_t i = 0; state == INSTANCE_STARTING && i < entry->instance.check_count; i++) {
		const struct synod_check_result *check = &entry->instance.checks[i];

		if (check->status == SYNOD_CRITICAL && check->source != SYNOD_SOURCE_INITIAL)
			return true;
	}
	return state <= INSTANCE_WARNING;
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

static void
write_counts(struct json_writer *json, const char *key, const size_t counts[INSTANCE_STATES])
{
	json_open(json, key, '{');
	for (unsigned state = 0; state < INSTANCE_STATES; state++)
		json_number(json, instance_state_name(state), counts[state]);
	json_close(json, '}');
}

void
instance_counts_write(struct json_writer *json, const struct instance_counts *counts)
{
	write_counts(json, "counts", counts->all);
	write_counts(json, "silent_counts", counts->silent);
}

/* Write why resolvers skip ENTRY.  The index keeps neither the reason nor an oversized text. */
static void
write_problem(struct json_writer *json, const char *key, const struct catalog_instance *entry)
{
	struct decoded_record decoded;

	if (entry->is_valid || entry->size == 0) {
		json_string(json, key,
		            entry->is_valid ? "the name of the service is invalid"
		                            : "the record is empty, or larger than 64 KiB");
		return;
	}
	if (record_decode(entry->instance.id,
	                  (struct slice){(const uint8_t *)entry->text, entry->size}, &decoded))
		json_string(json, key, decoded.why);
	decoded_record_fini(&decoded);
}

static void
write_hosts(struct json_writer *json, const struct catalog_view *view,
            const struct catalog_grant *grant, const struct catalog_instance *entry)
{
	struct host_node home;
	const struct host_placement placement = catalog_placement_of(view, entry, &home);
	struct host_names hosts;

	json_string(json, "host", host_meant_by(view, entry->is_consul ? entry->node : home.name));
	host_names_of(&placement, &hosts);
	for (size_t i = 0; i < hosts.count && host_check_is_drain(entry->host_check); i++) {
		const struct catalog_instance *node = catalog_get_node_record(view, hosts.names[i]);
		const char *reason = node != NULL ? node->instance.maintenance : NULL;

		if (node == NULL || node->instance.health != SYNOD_DRAINING)
			continue;
		json_open(json, "host_drain", '{');
		json_string(json, "host", hosts.names[i]);
		json_string(json, "reason",
		            reason != NULL && !catalog_acl_hides(grant, node) ? reason : "");
		json_close(json, '}');
		return;
	}
}

void
instance_state_write(struct json_writer *json, const char *key, const struct catalog_view *view,
                     const struct catalog_grant *grant, const struct catalog_instance *entry)
{
	const struct catalog_service *service = catalog_get_service(view, entry->service);
	struct instance_status status = entry_status(entry);

	json_open(json, key, '{');
	json_string(json, "id", entry->instance.id);
	json_string(json, "state", instance_state_name(status_state(status)));
	if (status_is_silent(status))
		json_bool(json, "silent", true);
	if (status.is_malformed) {
		write_problem(json, "error", entry);
		json_bool(json, "in_consul", entry->is_listed);
	} else {
		json_instance(json, "instance", &entry->instance);
		if (!entry->is_valid || !record_name_is_valid(entry->service))
			write_problem(json, "unresolvable", entry);
		if (entry->is_consul)
			json_string(json, "consul_id", entry->consul_id);
		write_hosts(json, view, grant, entry);
	}
	json_string(json, "service", entry->service);
	json_string(json, "lookup",
	            lookup_status_name(catalog_lookup_status(view, service, entry)));
	json_close(json, '}');
}

static bool
contains(const char *text, const char *word)
{
	return text != NULL && strcasestr(text, word) != NULL;
}

/* Return true if WORD is NAME=VALUE. */
static bool
is_pair(const char *word, const char *name, const char *value)
{
	size_t size = strlen(name);

	return strncmp(word, name, size) == 0 && word[size] == '=' &&
	       strcmp(word + size + 1, value) == 0;
}

/* A tag may itself have the form NAME=VALUE. */
static bool
has_pair(const struct catalog_instance *entry, const char *word)
{
	const struct synod_instance *instance = &entry->instance;
	bool is_found = entry->is_well_formed && (is_pair(word, "zone", instance->zone) ||
	                                          is_pair(word, "version", instance->version));

	for (size_t i = 0; i < entry->consul_tag_count && !is_found; i++)
		is_found = is_pair(word, "tag", entry->consul_tags[i]) ||
		           strcmp(word, entry->consul_tags[i]) == 0;
	for (size_t i = 0; i < instance->metadata_count && !is_found; i++)
		is_found = is_pair(word, instance->metadata[i].name, instance->metadata[i].value);
	return is_found;
}

static bool
has_text(const struct catalog_instance *entry, const char *word)
{
	const struct synod_instance *instance = &entry->instance;
	char endpoint[ADDRESS_TEXT_SIZE];
	bool is_found = contains(instance->id, word) || contains(entry->consul_id, word) ||
	                (entry->is_consul && contains(entry->consul_service, word)) ||
	                contains(instance->zone, word) || contains(instance->version, word) ||
	                contains(instance->maintenance, word);

	for (size_t i = 0; i < entry->consul_tag_count && !is_found; i++)
		is_found = contains(entry->consul_tags[i], word);
	for (size_t i = 0; i < instance->metadata_count && !is_found; i++)
		is_found = contains(instance->metadata[i].name, word) ||
		           contains(instance->metadata[i].value, word);
	for (size_t i = 0; i < instance->check_count && !is_found; i++)
		is_found = contains(instance->checks[i].name, word) ||
		           contains(instance->checks[i].output, word);
	return is_found ||
	       contains(address_text(endpoint, instance->address, instance->port), word);
}

bool
instance_contains(const struct catalog_instance *entry, const char *word)
{
	return strchr(word, '=') != NULL ? has_pair(entry, word) : has_text(entry, word);
}
