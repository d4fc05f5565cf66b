/* /v1/catalog, /v1/health, and what an agent knows of its own services: who offers what. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/consul/filter.h"
#include "server/gateway/consul/offer.h"
#include "server/gateway/http/annex.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/naming.h"

/* Of all records that one answer is made of. */
#define RECORDS_SIZE_MAX (16u << 20)
/* A suspect stays for so long once the brake holds it: then it is shown as it was. */
#define HELD_MS 3600000

struct item {
	char service[OFFER_NAME_MAX + 1], instance[PATH_COMPONENT_MAX + 1];
	cJSON *record;
	struct offered offered;
	bool is_suspect;
	bool is_hidden; /* a registration whose record the user may not read */
};

struct census;
typedef void census_answer(struct census *census, const struct offered **rows, size_t count);

struct census {
	struct exchange *exchange;
	struct door *door; /* it outlives the exchange */
	void (*begin)(struct exchange *exchange);
	census_answer *answer;
	struct item *items;
	size_t count, size;
	unsigned pending;
	uint64_t revision; /* the least of all answers */
	struct failure failure;
	bool is_large; /* it is begun again in the annex */
	/* The user may not read the agent's registrations.  The gateway reads them as itself, and
	 * shows those whose records the user may read. */
	bool is_delegated;
};

/* One question of several. */
struct question {
	struct census *census;
	char service[OFFER_NAME_MAX + 1];
	size_t item;
};

/* ---- answers ---- */

static void
census_free(struct census *census)
{
	for (size_t i = 0; i < census->count; i++)
		cJSON_Delete(census->items[i].record);
	consul_release(census->door, census->size);
	free(census->items);
	free(census);
}

/* Add ENTRY to LIST if ?filter= lets it through.  False: the filter is wrong. */
static bool
add_wanted(const struct census *census, cJSON *list, const char *name, cJSON *entry, char *why)
{
	const char *filter = exchange_parameter(census->exchange, "filter");
	char *text;

	if (filter != NULL && filter[0] != '\0' && !consul_filter(filter, entry, why)) {
		cJSON_Delete(entry);
		return why[0] == '\0';
	}
	/* As a text it needs a fraction of the memory. */
	text = cJSON_PrintUnformatted(entry);
	CHECK(text != NULL);
	cJSON_Delete(entry);
	if (name != NULL)
		cJSON_AddItemToObject(list, name, cJSON_CreateRaw(text));
	else
		cJSON_AddItemToArray(list, cJSON_CreateRaw(text));
	cJSON_free(text);
	return true;
}

static bool
has_tag(const struct offered *offered, const char *tag)
{
	const cJSON *item;

	cJSON_ArrayForEach(item, cJSON_GetObjectItemCaseSensitive(offered->record, "tags"))
	{
		if (cJSON_IsString(item) && strcasecmp(item->valuestring, tag) == 0)
			return true;
	}
	return false;
}

static bool
has_tags(const struct census *census, const struct offered *offered)
{
	const char *tags[PARAMETERS_MAX];
	unsigned count = exchange_tags(census->exchange, tags);

	for (unsigned i = 0; i < count; i++)
		if (tags[i][0] != '\0' && !has_tag(offered, tags[i]))
			return false;
	return true;
}

static bool
is_passing(const cJSON *health)
{
	const cJSON *check;

	cJSON_ArrayForEach(check, cJSON_GetObjectItem(health, "Checks"))
	{
		if (strcmp(offer_text(check, "Status"), "passing") != 0)
			return false;
	}
	return true;
}

static void
end(struct census *census, cJSON *json, char why[FILTER_WHY_SIZE])
{
	const char *filter = exchange_parameter(census->exchange, "filter");

	if (why[0] == '\0' && filter != NULL && filter[0] != '\0')
		consul_filter(filter, NULL, why); /* there may have been no entry */
	if (why[0] != '\0') {
		cJSON_Delete(json);
		consul_refuse(census->exchange, 400,
		              "Failed to create boolean expression evaluator: %s", why);
	} else {
		consul_answer_json(census->exchange, census->revision, json);
	}
}

/* False or no value: as if it were not there. */
static bool
wants_passing(const struct exchange *exchange)
{
	const char *passing = exchange_parameter(exchange, "passing");

	return passing != NULL && strcmp(passing, "false") != 0 && strcmp(passing, "0") != 0;
}

static void
answer_health(struct census *census, const struct offered **rows, size_t count)
{
	cJSON *list = cJSON_CreateArray();
	char why[FILTER_WHY_SIZE] = "";

	for (size_t i = 0; i < count && why[0] == '\0'; i++) {
		cJSON *health = has_tags(census, rows[i]) ? offer_health(rows[i]) : NULL;

		if (health != NULL && (!wants_passing(census->exchange) || is_passing(health)))
			add_wanted(census, list, NULL, health, why);
		else
			cJSON_Delete(health);
	}
	end(census, list, why);
}

static void
answer_service(struct census *census, const struct offered **rows, size_t count)
{
	cJSON *list = cJSON_CreateArray();
	char why[FILTER_WHY_SIZE] = "";

	for (size_t i = 0; i < count && why[0] == '\0'; i++)
		if (has_tags(census, rows[i]))
			add_wanted(census, list, NULL, offer_catalog(rows[i]), why);
	end(census, list, why);
}

/* The checks of those that are meant: of a node, or in a state. */
static void
answer_checks(struct census *census, const struct offered **rows, size_t count, const char *node,
              const char *state)
{
	cJSON *list = cJSON_CreateArray();
	char why[FILTER_WHY_SIZE] = "";

	for (size_t i = 0; i < count && why[0] == '\0'; i++) {
		cJSON *checks, *check;

		if (node != NULL && strcmp(offer_node_name(rows[i]), node) != 0)
			continue;
		checks = offer_checks(rows[i]);
		while ((check = cJSON_DetachItemFromArray(checks, 0)) != NULL) {
			if (state == NULL || strcmp(offer_text(check, "Status"), state) == 0)
				add_wanted(census, list, NULL, check, why);
			else
				cJSON_Delete(check);
		}
		cJSON_Delete(checks);
	}
	end(census, list, why);
}

static void
answer_all_checks(struct census *census, const struct offered **rows, size_t count)
{
	answer_checks(census, rows, count, NULL, NULL);
}

static void
answer_node_checks(struct census *census, const struct offered **rows, size_t count)
{
	answer_checks(census, rows, count, consul_rest(census->exchange), NULL);
}

static void
answer_state(struct census *census, const struct offered **rows, size_t count)
{
	const char *state = consul_rest(census->exchange);

	answer_checks(census, rows, count, NULL, strcmp(state, "any") == 0 ? NULL : state);
}

static void
add_tags(cJSON *tags, const struct offered *offered)
{
	const cJSON *tag, *known;

	cJSON_ArrayForEach(tag, cJSON_GetObjectItemCaseSensitive(offered->record, "tags"))
	{
		bool is_known = !cJSON_IsString(tag);

		cJSON_ArrayForEach(known, tags)
		{
			is_known = is_known || strcmp(known->valuestring, tag->valuestring) == 0;
		}
		if (!is_known)
			cJSON_AddItemToArray(tags, cJSON_CreateString(tag->valuestring));
	}
}

static void
answer_services(struct census *census, const struct offered **rows, size_t count)
{
	cJSON *services = cJSON_CreateObject(), *tags = NULL;
	char why[FILTER_WHY_SIZE] = "";

	/* Instances of one service follow each other. */
	for (size_t i = 0; i < count; i++) {
		if (i == 0 || strcmp(rows[i]->service, rows[i - 1]->service) != 0)
			tags = cJSON_AddArrayToObject(services, rows[i]->service);
		add_tags(tags, rows[i]);
	}
	end(census, services, why);
}

static void
answer_node(struct census *census, const struct offered **rows, size_t count)
{
	cJSON *json = NULL, *services = NULL;
	char why[FILTER_WHY_SIZE] = "";

	for (size_t i = 0; i < count && why[0] == '\0'; i++) {
		if (strcmp(offer_node_name(rows[i]), consul_rest(census->exchange)) != 0)
			continue;
		if (json == NULL) {
			json = cJSON_CreateObject();
			cJSON_AddItemToObject(json, "Node", offer_node(rows[i]));
			services = cJSON_AddObjectToObject(json, "Services");
		}
		add_wanted(census, services, offer_id(rows[i]), offer_service(rows[i]), why);
	}
	end(census, json != NULL ? json : cJSON_CreateNull(), why);
}

static int
compare_nodes(const void *left, const void *right)
{
	return strcmp(offer_node_name(*(const struct offered *const *)left),
	              offer_node_name(*(const struct offered *const *)right));
}

static void
answer_nodes(struct census *census, const struct offered **rows, size_t count)
{
	cJSON *list = cJSON_CreateArray();
	char why[FILTER_WHY_SIZE] = "";

	if (count > 0)
		qsort(rows, count, sizeof *rows, compare_nodes);
	for (size_t i = 0; i < count && why[0] == '\0'; i++)
		if (i == 0 || compare_nodes(&rows[i - 1], &rows[i]) != 0)
			add_wanted(census, list, NULL, offer_node(rows[i]), why);
	end(census, list, why);
}

static void
answer_agent_services(struct census *census, const struct offered **rows, size_t count)
{
	cJSON *services = cJSON_CreateObject();
	char why[FILTER_WHY_SIZE] = "";

	for (size_t i = 0; i < count && why[0] == '\0'; i++)
		add_wanted(census, services, offer_id(rows[i]), offer_service(rows[i]), why);
	end(census, services, why);
}

static void
answer_agent_checks(struct census *census, const struct offered **rows, size_t count)
{
	cJSON *list = cJSON_CreateObject();
	char why[FILTER_WHY_SIZE] = "";

	for (size_t i = 0; i < count && why[0] == '\0'; i++) {
		cJSON *checks = offer_checks(rows[i]), *check;

		while ((check = cJSON_DetachItemFromArray(checks, 0)) != NULL) {
			char id[300];

			snprintf(id, sizeof id, "%s", offer_text(check, "CheckID"));
			add_wanted(census, list, id, check, why);
		}
		cJSON_Delete(checks);
	}
	end(census, list, why);
}

static void
answer_agent_service(struct census *census, const struct offered **rows, size_t count)
{
	const char *id = consul_rest(census->exchange);
	char why[FILTER_WHY_SIZE] = "";

	for (size_t i = 0; i < count; i++)
		if (strcmp(offer_id(rows[i]), id) == 0) {
			end(census, offer_service(rows[i]), why);
			return;
		}
	consul_refuse(census->exchange, 404, "unknown service ID: %.200s", id);
}

/* ---- counting ---- */

static int
compare_items(const void *left, const void *right)
{
	const struct item *a = left, *b = right;
	int order = strcmp(a->service, b->service);

	return order != 0 ? order : strcmp(a->instance, b->instance);
}

/*
 * Which of the COUNT instances of one service are to be shown as out of it?  A TTL that has passed
 * is critical.  What the library's programs registered is judged as the library does it: a suspect
 * is used while the brake holds it, or if there are no others.
 */
static void
judge(struct item *items, size_t count)
{
	bool has_others = false;

	for (size_t i = 0; i < count; i++)
		has_others = has_others || !items[i].is_suspect;
	for (size_t i = 0; i < count; i++)
		items[i].offered.is_out =
			items[i].is_suspect &&
			(has_others || cJSON_HasObjectItem(items[i].record, "consul"));
}

static void
answer_all(struct census *census)
{
	const struct offered **rows = check_calloc(census->count + 1, sizeof(void *));
	size_t begin = 0;

	if (census->count > 0)
		qsort(census->items, census->count, sizeof *census->items, compare_items);
	for (size_t i = 0; i < census->count; i++) {
		struct item *item = &census->items[i];

		item->offered.service = item->service;
		item->offered.instance = item->instance;
		item->offered.record = item->record;
		rows[i] = &item->offered;
		if (i + 1 < census->count && strcmp(item[1].service, item->service) == 0)
			continue;
		judge(&census->items[begin], i + 1 - begin);
		begin = i + 1;
	}
	census->answer(census, rows, census->count);
	free(rows);
}

static void
drop_hidden(struct census *census)
{
	size_t kept = 0;

	for (size_t i = 0; i < census->count; i++)
		if (census->items[i].is_hidden)
			cJSON_Delete(census->items[i].record);
		else
			census->items[kept++] = census->items[i];
	census->count = kept;
}

static void
settle(struct census *census)
{
	if (--census->pending > 0)
		return;
	drop_hidden(census);
	if (census->is_large && census->failure.error == SYNOD_OK)
		annex_send(census->exchange, census->begin);
	else if (census->failure.error != SYNOD_OK)
		exchange_fail(census->exchange, census->failure.error, census->failure.why);
	else
		answer_all(census);
	census_free(census);
}

static bool
take_result(struct census *census, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		failure_set(&census->failure, result->error, result->message);
	if (census->revision == 0 || result->revision < census->revision)
		census->revision = result->revision;
	return result->error == SYNOD_OK;
}

/* NULL: it is no record. */
static struct item *
add_item(struct census *census, const char *service, const struct synod_node *node)
{
	cJSON *record = node->data != NULL ? cJSON_ParseWithLength(node->data, node->size) : NULL;
	struct item *item;

	if (!consul_gather(census->door, &census->size, node->size))
		failure_set(&census->failure, SYNOD_BUSY, NULL);
	if (census->size > RECORDS_SIZE_MAX)
		failure_set(&census->failure, SYNOD_TOO_LARGE,
		            "the records of all services: ask for one of them");
	if (!cJSON_IsObject(record) || census->failure.error != SYNOD_OK) {
		cJSON_Delete(record);
		return NULL;
	}
	if ((census->count & (census->count - 1)) == 0) /* a power of two: full */
		census->items =
			check_realloc(census->items, (census->count > 0 ? census->count * 2 : 1) *
		                                             sizeof *census->items);
	item = &census->items[census->count++];
	*item = (struct item){.record = record};
	snprintf(item->service, sizeof item->service, "%s", service);
	snprintf(item->instance, sizeof item->instance, "%s", node->path);
	item->offered.created = node->stat.created;
	item->offered.modified = node->stat.modified;
	item->is_suspect = node->stat.kind == SYNOD_SUSPECT && node->stat.ttl_ms < HELD_MS;
	return item;
}

/* Unless there are too many for the door's own thread. */
static void
add_items(struct census *census, const char *service, const struct synod_result *result)
{
	if (annex_is_for(census->exchange, census->count + result->child_count))
		census->is_large = true;
	for (size_t i = 0; i < result->child_count && !census->is_large; i++)
		add_item(census, service, &result->children[i]);
}

static void
on_instances(void *context, const struct synod_result *result)
{
	struct question *question = context;
	struct census *census = question->census;

	take_result(census, result);
	add_items(census, question->service, result);
	free(question);
	settle(census);
}

static void
ask(struct census *census, const char *path, const char *service, synod_done *done, bool with_data)
{
	struct question *question = check_calloc(1, sizeof *question);
	struct synod_read_options options = consul_reading(census->exchange, done, question);
	struct synod *synod = census->is_delegated ? door_own_synod(census->door)
	                                           : gate_synod(&census->door->gate);
	int error = SYNOD_NO_MEMORY;

	question->census = census;
	snprintf(question->service, sizeof question->service, "%s", service);
	options.with_stat = true;
	options.with_data = with_data;
	options.limit = annex_limit(census->exchange, 0);
	if (synod != NULL)
		error = synod_list(synod, path, &options, NULL);
	if (error == SYNOD_OK) {
		census->pending++;
		return;
	}
	free(question);
	failure_set(&census->failure, error, NULL);
}

static void
ask_service(struct census *census, const char *service)
{
	char path[PLACE_SIZE];

	snprintf(path, sizeof path, "/services/%s", service);
	if (naming_check_name(service) == NULL && strlen(service) <= OFFER_NAME_MAX)
		ask(census, path, service, on_instances, true);
}

static void
on_services(void *context, const struct synod_result *result)
{
	struct question *question = context;
	struct census *census = question->census;

	free(question);
	take_result(census, result);
	if (annex_is_for(census->exchange, annex_count(result)))
		census->is_large = true;
	for (size_t i = 0; i < result->child_count && !census->is_large; i++)
		ask_service(census, result->children[i].path);
	settle(census);
}

/* For BEGIN, which can be called again. */
static struct census *
census_new(struct exchange *exchange, void (*begin)(struct exchange *exchange),
           census_answer *answer)
{
	struct census *census = check_calloc(1, sizeof *census);

	*census = (struct census){.exchange = exchange,
	                          .door = exchange->door,
	                          .begin = begin,
	                          .answer = answer,
	                          .pending = 1};
	return census;
}

/* Of the service that the path names, or of all of them. */
static void
count_service(struct exchange *exchange, void (*begin)(struct exchange *exchange),
              census_answer *answer)
{
	struct census *census = census_new(exchange, begin, answer);

	ask_service(census, consul_rest(exchange));
	settle(census);
}

static void
count_services(struct exchange *exchange, void (*begin)(struct exchange *exchange),
               census_answer *answer)
{
	struct census *census = census_new(exchange, begin, answer);

	ask(census, "/services", "", on_services, false);
	settle(census);
}

/* ---- what an agent knows ---- */

static void
on_record(void *context, const struct synod_result *result)
{
	struct question *question = context;
	struct census *census = question->census;
	struct item *item = &census->items[question->item];

	/* Without its record the time of a service has run out. */
	item->is_hidden = result->error == SYNOD_DENIED;
	item->is_suspect = item->is_hidden || !take_result(census, result) ||
	                   result->node.stat.kind == SYNOD_SUSPECT;
	free(question);
	settle(census);
}

static void
ask_record(struct census *census, size_t index)
{
	const cJSON *own = cJSON_GetObjectItemCaseSensitive(census->items[index].record, "consul");
	struct question *question = check_calloc(1, sizeof *question);
	struct synod_read_options options = consul_reading(census->exchange, on_record, question);
	char path[PLACE_SIZE];
	int error;

	*question = (struct question){.census = census, .item = index};
	snprintf(path, sizeof path, "/services/%s/%s", offer_text(own, "service"),
	         offer_text(own, "instance"));
	error = synod_stat(census->exchange->door->gate.synod, path, &options, NULL);
	if (error == SYNOD_OK) {
		census->pending++;
		return;
	}
	free(question);
	failure_set(&census->failure, error, NULL);
}

static void ask_registrations(struct census *census);

static void
on_registrations(void *context, const struct synod_result *result)
{
	struct question *question = context;
	struct census *census = question->census;

	free(question);
	if (result->error == SYNOD_DENIED && !census->is_delegated &&
	    !wing_is_for_nobody(census->door)) {
		census->is_delegated = true;
		ask_registrations(census);
		settle(census);
		return;
	}
	take_result(census, result);
	add_items(census, "", result);
	for (size_t i = 0; i < census->count && !census->is_large; i++) {
		struct item *item = &census->items[i];

		snprintf(item->service, sizeof item->service, "%s",
		         offer_text(cJSON_GetObjectItem(item->record, "consul"), "service"));
		ask_record(census, i);
	}
	settle(census);
}

static void
ask_registrations(struct census *census)
{
	char path[PLACE_SIZE];

	snprintf(path, sizeof path, "%s/%s", AGENTS_PLACE, census->door->gate.options.name);
	ask(census, path, "", on_registrations, true);
}

static void
count_own(struct exchange *exchange, void (*begin)(struct exchange *exchange),
          census_answer *answer)
{
	struct census *census = census_new(exchange, begin, answer);

	ask_registrations(census);
	settle(census);
}

/* ---- routes ---- */

void
consul_service(struct exchange *exchange)
{
	count_service(exchange, consul_service, answer_service);
}

void
consul_health_service(struct exchange *exchange)
{
	count_service(exchange, consul_health_service, answer_health);
}

void
consul_health_checks(struct exchange *exchange)
{
	count_service(exchange, consul_health_checks, answer_all_checks);
}

void
consul_health_node(struct exchange *exchange)
{
	count_services(exchange, consul_health_node, answer_node_checks);
}

void
consul_health_state(struct exchange *exchange)
{
	count_services(exchange, consul_health_state, answer_state);
}

void
consul_services(struct exchange *exchange)
{
	count_services(exchange, consul_services, answer_services);
}

void
consul_node(struct exchange *exchange)
{
	count_services(exchange, consul_node, answer_node);
}

void
consul_nodes(struct exchange *exchange)
{
	count_services(exchange, consul_nodes, answer_nodes);
}

void
consul_agent_services(struct exchange *exchange)
{
	count_own(exchange, consul_agent_services, answer_agent_services);
}

void
consul_agent_checks(struct exchange *exchange)
{
	count_own(exchange, consul_agent_checks, answer_agent_checks);
}

void
consul_agent_service(struct exchange *exchange)
{
	count_own(exchange, consul_agent_service, answer_agent_service);
}

void
consul_datacenters(struct exchange *exchange)
{
	exchange_answer(exchange, 200, "application/json", slice_of("[\"" DATACENTER "\"]"));
}
