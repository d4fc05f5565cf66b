/* /v1/agent/services and /v1/agent/checks as release 0.2.0 served them: from this member's agent
 * entries, which include the services whose records have expired. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/catalog/json.h"
#include "server/gateway/consul/catalog/listing.h"
#include "server/gateway/consul/legacy/record.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"

struct listing {
	struct exchange *exchange;
	const struct catalog_view *view;
	const struct catalog_grant *grant;
	struct consul_filter *filter;
	bool wants_checks;
	struct json_writer json;
};

/* Add ENTRY as ID if it matches the filter, and free it. */
static void
add(struct listing *listing, const char *id, struct json_writer *entry)
{
	if (listing->filter == NULL || consul_filter_matches(listing->filter, json_slice(entry)))
		json_raw(&listing->json, id, json_slice(entry));
	json_fini(entry);
}

static void
add_instance(struct listing *listing, const struct catalog_instance *instance)
{
	if (!listing->wants_checks) {
		struct json_writer entry = {0};

		consul_write_service(&entry, NULL, instance, true);
		add(listing, instance->consul_id, &entry);
		return;
	}
	for (size_t i = 0; i < instance->check_count; i++) {
		struct json_writer entry = {0};

		consul_write_check(&entry, NULL, &instance->checks[i], true);
		add(listing, instance->checks[i].id, &entry);
	}
}

static void
add_expired(struct listing *listing, const char *service, const char *name, cJSON *record)
{
	const struct catalog_instance *instance;
	char *text;

	legacy_set_expired(record);
	text = json_to_text(record);
	instance = catalog_instance_new(service, name,
	                                &(struct synod_node){.data = text, .size = strlen(text)});
	add_instance(listing, instance);
	catalog_instance_release(instance);
	cJSON_free(text);
}

static void
add_entry(struct listing *listing, const struct synod_node *entry)
{
	cJSON *record = cJSON_ParseWithLength(entry->data, entry->size);
	const char *service = legacy_field(record, "service");
	const char *name = legacy_field(record, "instance");
	const struct catalog_instance *instance;

	if (legacy_is_entry(record) &&
	    catalog_permits(listing->grant, ACCESS_READ, service, name)) {
		instance = catalog_get_instance(listing->view, service, name);
		if (instance != NULL)
			add_instance(listing, instance);
		else if (legacy_has_ttl(record))
			add_expired(listing, service, name, record);
	}
	cJSON_Delete(record);
}

static void
on_entries(void *context, const struct synod_result *result)
{
	struct listing *listing = context;

	if (result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND) {
		json_open(&listing->json, NULL, '{');
		for (size_t i = 0; i < result->child_count; i++)
			add_entry(listing, &result->children[i]);
		json_close(&listing->json, '}');
		consul_respond(listing->exchange, result->revision, &listing->json);
	} else {
		exchange_fail(listing->exchange, result->error, result->message);
	}
	consul_filter_free(listing->filter);
	catalog_view_release(listing->view);
	free(listing);
}

void
legacy_list(struct exchange *exchange, const struct catalog_access *access, bool wants_checks)
{
	struct synod *synod = user_context_privileged_synod(exchange->user);
	struct synod_read_options options = {.call.done = on_entries, .with_data = true};
	struct consul_filter *filter;
	struct listing *listing;
	char path[CONSUL_PATH_SIZE];
	int error;

	if (!consul_read_filter(exchange, wants_checks ? FILTER_CHECK : FILTER_SERVICE, &filter))
		return;
	listing = options.call.context = check_malloc(sizeof *listing);
	*listing = (struct listing){.exchange = exchange,
	                            .view = catalog_view_retain(access->view),
	                            .grant = access->grant,
	                            .filter = filter,
	                            .wants_checks = wants_checks};
	snprintf(path, sizeof path, AGENTS_PATH "/%s", exchange->user->client.options.name);
	error = synod != NULL ? synod_list(synod, path, &options, NULL) : SYNOD_CLOSED;
	if (error != SYNOD_OK)
		on_entries(listing, &(struct synod_result){.error = error});
}
