/* Parses and applies the parameters of /v1/inventory and /v1/hosts. */
#include "server/gateway/rest/inventory_query.h"

#include <stdlib.h>
#include <string.h>

#include "client/record/record.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"

#define LIMIT_DEFAULT 100
#define ALL_STATES    ((1U << INSTANCE_STATES) - 1)

/* Like strsep() at a space, but NAME="A VALUE" is one word, which loses its quotes. */
static char *
next_word(char **rest)
{
	char *word = *rest, *sign = word != NULL ? word + strcspn(word, " =") : NULL;
	char *end = sign != NULL && strncmp(sign, "=\"", 2) == 0 ? strchr(sign + 2, '"') : NULL;

	if (end == NULL)
		return strsep(rest, " ");
	*end = '\0';
	memmove(sign + 1, sign + 2, strlen(sign + 2) + 1);
	*rest = end + 1;
	return word;
}

static bool
read_search(struct exchange *exchange, struct inventory_query *query)
{
	const char *search = exchange_parameter(exchange, "search");
	char *rest, *word;

	query->search = rest = check_strdup(search != NULL ? search : "");
	while ((word = next_word(&rest)) != NULL) {
		if (word[0] == '\0')
			continue;
		if (query->word_count == SEARCH_WORDS_MAX) {
			exchange_refuse(exchange, 400, "search has more than 8 words",
			                "use fewer words");
			return false;
		}
		query->words[query->word_count++] = word;
	}
	return true;
}

static bool
read_states(struct exchange *exchange, struct inventory_query *query)
{
	const char *states = exchange_parameter(exchange, "state");

	query->states = ALL_STATES;
	if (states == NULL || instance_states_parse(states, &query->states))
		return true;
	exchange_refuse(exchange, 400, "state names an unknown state",
	                "separate any of these by commas: critical, malformed, suspect, warning, "
	                "starting, draining, passing");
	return false;
}

/* Unlike a flag, `silent=false` differs from no parameter. */
static bool
read_silent(struct exchange *exchange, struct inventory_query *query)
{
	const char *text = exchange_parameter(exchange, "silent");

	query->has_silent = text != NULL;
	query->is_silent = text != NULL && strcmp(text, "true") == 0;
	if (text == NULL || query->is_silent || strcmp(text, "false") == 0)
		return true;
	exchange_refuse(exchange, 400, "silent must be true or false",
	                "omit it to get all records");
	return false;
}

static void
read_filter(const struct exchange *exchange, struct inventory_query *query)
{
	const char *tags[PARAMETERS_MAX], *id = exchange_parameter(exchange, "id");
	const struct synod_filter filter = {
		.health = ANY_HEALTH,
		.tags = tags,
		.tag_count = exchange_tags(exchange, tags),
		.zone = exchange_parameter(exchange, "zone"),
	};

	query->id = id != NULL ? check_strdup(id) : NULL;
	if (filter.tag_count == 0 && filter.zone == NULL)
		return;
	query->filter = filter_copy(&filter);
	CHECK(query->filter != NULL);
}

static bool
read_query(struct exchange *exchange, struct inventory_query *query)
{
	read_filter(exchange, query);
	return read_search(exchange, query) && read_states(exchange, query) &&
	       read_silent(exchange, query) &&
	       exchange_number(exchange, "offset", 0, &query->offset) &&
	       exchange_number(exchange, "limit", LIMIT_DEFAULT, &query->limit);
}

static void
on_access(struct exchange *exchange, const struct catalog_access *access, void *context)
{
	struct inventory_page *page = context;

	if (access != NULL) {
		page->document.view = access->view;
		page->grant = access->grant;
		page->revision = access->revision;
	}
	if (access == NULL || !page->admit(exchange, page)) {
		page->document.type->free(&page->document);
		return;
	}
	page->document.is_slow = page->query.word_count > 0;
	page->is_stale = catalog_index_is_stale(exchange->user->client.options.catalog);
	catalog_document_send(exchange, &page->document);
}

void
inventory_page_send(struct exchange *exchange, struct inventory_page *page, const char *name)
{
	struct synod_read_options options = {0};

	page->name = name != NULL ? check_strdup(name) : NULL;
	if (request_read_options(exchange, &options) && read_query(exchange, &page->query))
		catalog_request_start(exchange, options.consistency, on_access, page);
	else
		page->document.type->free(&page->document);
}

void
inventory_page_begin(const struct inventory_page *page, size_t matching, struct json_writer *json)
{
	json_open(json, NULL, '{');
	json_number(json, "revision", page->revision);
	json_bool(json, "stale", page->is_stale);
	json_number(json, "matching", matching);
}

void
inventory_page_free(struct inventory_page *page)
{
	free(page->query.search);
	free(page->query.filter);
	free(page->query.id);
	free(page->name);
	free(page);
}

bool
inventory_query_finds(const struct inventory_query *query, const char *service,
                      const struct catalog_instance *entry)
{
	if (query->id != NULL && strcmp(query->id, entry->instance.id) != 0)
		return false;
	if (query->filter != NULL &&
	    (!entry->is_well_formed || !record_matches(entry->record, query->filter)))
		return false;
	for (unsigned i = 0; i < query->word_count; i++)
		if (strcasestr(service, query->words[i]) == NULL &&
		    !instance_contains(entry, query->words[i]))
			return false;
	return true;
}

bool
inventory_query_wants(const struct inventory_query *query, struct instance_status status)
{
	return (query->states & 1U << status_state(status)) != 0 &&
	       (!query->has_silent || query->is_silent == status_is_silent(status));
}

bool
inventory_query_matches_empty(const struct inventory_query *query, const char *service)
{
	for (unsigned i = 0; i < query->word_count; i++)
		if (strcasestr(service, query->words[i]) == NULL)
			return false;
	return query->states == ALL_STATES && query->filter == NULL && !query->is_silent;
}

bool
inventory_query_includes(const struct inventory_query *query, uint64_t index)
{
	return index >= query->offset &&
	       (query->limit == 0 || index - query->offset < query->limit);
}
