/* Parses and applies the parameters of /v1/inventory. */
#include "server/gateway/rest/inventory_query.h"

#include <stdlib.h>
#include <string.h>

#include "client/record/record.h"
#include "shared/base/check.h"

#define LIMIT_DEFAULT 100
#define ALL_STATES    ((1U << INSTANCE_STATES) - 1)

static bool
read_search(struct exchange *exchange, struct inventory_query *query)
{
	const char *search = exchange_parameter(exchange, "search");
	char *rest, *word;

	query->search = rest = check_strdup(search != NULL ? search : "");
	while ((word = strsep(&rest, " ")) != NULL) {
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
		.health = (1U << (SYNOD_DRAINING + 1)) - 1,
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

bool
inventory_query_read(struct exchange *exchange, struct inventory_query *query)
{
	read_filter(exchange, query);
	return read_search(exchange, query) && read_states(exchange, query) &&
	       read_silent(exchange, query) &&
	       exchange_number(exchange, "offset", 0, &query->offset) &&
	       exchange_number(exchange, "limit", LIMIT_DEFAULT, &query->limit);
}

void
inventory_query_fini(struct inventory_query *query)
{
	free(query->search);
	free(query->filter);
	free(query->id);
}

bool
inventory_query_matches(const struct inventory_query *query, const char *service,
                        const struct catalog_instance *entry)
{
	struct instance_status status = entry_status(entry);

	if ((query->states & 1U << status_state(status)) == 0)
		return false;
	if (query->has_silent && query->is_silent != status_is_silent(status))
		return false;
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
