/* Reads the parameters of a listing, and sends it. */
#include "server/gateway/consul/catalog/listing.h"

#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"

/* Compile ?filter=, or store NULL if there is none.  If it is invalid, respond and return false. */
static bool
read_filter(struct exchange *exchange, enum filter_subject subject, struct consul_filter **filter)
{
	const char *text = exchange_parameter(exchange, "filter");
	char reason[FILTER_ERROR_SIZE];

	*filter = NULL;
	if (text == NULL || text[0] == '\0')
		return true;
	*filter = consul_filter_new(text, subject, reason);
	if (*filter == NULL)
		consul_respond_error(exchange, 500,
		                     "Failed to create boolean expression evaluator: %s", reason);
	return *filter != NULL;
}

/* The value is KEY:VALUE, or KEY for an empty value. */
static void
add_node_meta(struct consul_listing *listing, const char *text)
{
	char *name = check_strdup(text), *colon = strchr(name, ':');

	if (colon != NULL)
		*colon = '\0';
	listing->node_meta[listing->node_meta_count++] =
		(struct synod_pair){name, colon != NULL ? colon + 1 : ""};
}

/* An empty ?tag= is ignored. */
static void
copy_parameters(struct consul_listing *listing, const struct exchange *exchange)
{
	for (unsigned i = 0; i < exchange->parameter_count; i++) {
		const struct parameter *parameter = &exchange->parameters[i];

		if (strcmp(parameter->name, "tag") == 0 && parameter->value[0] != '\0')
			listing->tags[listing->tag_count++] = check_strdup(parameter->value);
		if (strcmp(parameter->name, "node-meta") == 0)
			add_node_meta(listing, parameter->value);
	}
}

struct consul_listing *
consul_listing_new(struct exchange *exchange, enum listing_kind kind)
{
	const char *passing = exchange_parameter(exchange, "passing");
	bool wants_passing = passing != NULL;
	struct consul_listing *listing;
	struct consul_filter *filter;

	if (passing != NULL && passing[0] != '\0' &&
	    !consul_parse_boolean(passing, &wants_passing)) {
		consul_respond_error(exchange, 400, "Invalid value for ?passing");
		return NULL;
	}
	if (!read_filter(exchange, consul_listing_subject(kind), &filter))
		return NULL;
	listing = check_malloc(sizeof *listing);
	*listing = (struct consul_listing){
		.document.type = consul_listing_type(kind, filter != NULL),
		.document.is_slow = filter != NULL && consul_filter_is_slow(filter),
		.kind = kind,
		.datacenter = consul_datacenter(exchange),
		.name = check_strdup(consul_path_suffix(exchange)),
		.filter = filter,
		.wants_passing = wants_passing,
	};
	copy_parameters(listing, exchange);
	return listing;
}

void
consul_listing_free(struct consul_listing *listing)
{
	for (unsigned i = 0; i < listing->tag_count; i++)
		free(listing->tags[i]);
	for (unsigned i = 0; i < listing->node_meta_count; i++)
		free((char *)listing->node_meta[i].name);
	consul_filter_free(listing->filter);
	free((void *)listing->given);
	free(listing->name);
	free(listing);
}

void
consul_listing_give(struct consul_listing *listing, const void *const *rows, size_t count)
{
	listing->given = (const void **)check_calloc(count + 1, sizeof *rows);
	for (; listing->given_count < count; listing->given_count++)
		listing->given[listing->given_count] = rows[listing->given_count];
}

void
consul_listing_send(struct exchange *exchange, struct consul_listing *listing,
                    const struct catalog_access *access)
{
	listing->document.view = access->view;
	listing->grant = access->grant;
	catalog_document_send(exchange, &listing->document);
}

void
consul_listing_send_rows(struct exchange *exchange, enum listing_kind kind,
                         const struct catalog_access *access, const void *const *rows, size_t count)
{
	struct consul_listing *listing = consul_listing_new(exchange, kind);

	if (listing == NULL)
		return;
	consul_listing_give(listing, rows, count);
	consul_listing_send(exchange, listing, access);
}
