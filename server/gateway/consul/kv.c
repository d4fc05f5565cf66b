/* /v1/kv: one key. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/deal.h"
#include "server/gateway/consul/entry.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

/* What stands beside a key comes before the keys below it, by name: so many are enough. */
#define MARKS_MAX 16

void
consul_add_entry(struct json_writer *document, const char *name, const struct entry *entry)
{
	char session[SESSION_SIZE];

	json_open(document, name, '{');
	json_number(document, "LockIndex", entry->locks);
	json_string(document, "Key", entry->key);
	json_number(document, "Flags", entry->flags);
	json_string(document, "Value",
	            entry->value != NULL && entry->value[0] != '\0' ? entry->value : NULL);
	if (entry->session != 0) {
		consul_session_name(entry->session, session);
		json_string(document, "Session", session);
	}
	json_number(document, "CreateIndex", entry->created);
	json_number(document, "ModifyIndex", entry->modified);
	json_close(document, '}');
}

/* ---- reading ---- */

/* A key, and what stands beside it, come in answers of their own; the least revision is true of
 * all.
 */
struct lookup {
	struct exchange *exchange;
	char side[PLACE_SIZE];
	struct entry entry;
	unsigned pending;
	uint64_t revision;
	struct failure failure;
};

static bool
is_there(struct lookup *lookup, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		failure_set(&lookup->failure, result->error, result->message);
	if (lookup->revision == 0 || result->revision < lookup->revision)
		lookup->revision = result->revision;
	return result->error == SYNOD_OK;
}

static void
settle(struct lookup *lookup)
{
	struct exchange *exchange = lookup->exchange;
	struct json_writer document = {0};

	if (--lookup->pending > 0)
		return;
	if (lookup->failure.error != SYNOD_OK) {
		exchange_fail(exchange, lookup->failure.error, lookup->failure.why);
	} else if (lookup->entry.value == NULL) {
		consul_answer_missing(exchange, lookup->revision);
	} else {
		json_open(&document, NULL, '[');
		consul_add_entry(&document, NULL, &lookup->entry);
		json_close(&document, ']');
		consul_answer(exchange, lookup->revision, &document);
	}
	free(lookup->entry.value);
	free(lookup);
}

typedef int reading(struct synod *synod, const char *path, const struct synod_read_options *options,
                    struct synod_result **result);

static void
ask(struct lookup *lookup, reading *read, const char *path, synod_done *done)
{
	struct synod_read_options options = consul_reading(lookup->exchange, done, lookup);
	int error;

	options.with_stat = true;
	options.with_data = read == synod_list;
	options.limit = read == synod_list ? MARKS_MAX : 0;
	error = read(lookup->exchange->door->gate.synod, path, &options, NULL);
	if (error == SYNOD_OK)
		lookup->pending++;
	else
		failure_set(&lookup->failure, error, NULL);
}

static void
on_holder(void *context, const struct synod_result *result)
{
	struct lookup *lookup = context;

	is_there(lookup, result);
	if (result->child_count > 0)
		lookup->entry.session = result->children[0].stat.owner;
	settle(lookup);
}

/* Most keys have none. */
static void
on_marks(void *context, const struct synod_result *result)
{
	struct lookup *lookup = context;
	char path[PLACE_SIZE + 8];

	is_there(lookup, result);
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *mark = &result->children[i];

		if (strcmp(mark->path, "!flags") == 0 && mark->data != NULL)
			lookup->entry.flags = strtoull(mark->data, NULL, 10);
		if (strcmp(mark->path, "!lock") != 0)
			continue;
		lookup->entry.locks = mark->stat.sequence;
		snprintf(path, sizeof path, "%s/!lock", lookup->side);
		if (mark->stat.children > 0)
			ask(lookup, synod_list, path, on_holder);
	}
	settle(lookup);
}

static void
on_node(void *context, const struct synod_result *result)
{
	struct lookup *lookup = context;
	const struct synod_node *node = &result->node;

	if (is_there(lookup, result) && node->data != NULL) {
		lookup->entry.value = consul_base64(node->data, node->size);
		lookup->entry.created = node->stat.created;
		lookup->entry.modified = node->stat.modified;
	}
	settle(lookup);
}

static void
on_raw(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct slice data = {result->node.data, result->node.size};

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		exchange_fail(exchange, result->error, result->message);
	} else if (data.bytes == NULL) {
		consul_answer_missing(exchange, result->revision);
	} else {
		consul_index(exchange, result->revision);
		exchange_answer(exchange, 200, "text/plain; charset=utf-8", data);
	}
}

static void
look_up(struct exchange *exchange, const char *node, const char *side)
{
	struct lookup *lookup = check_calloc(1, sizeof *lookup);

	lookup->exchange = exchange;
	lookup->entry.key = consul_rest(exchange);
	lookup->pending = 1; /* for this function */
	strcpy(lookup->side, side);
	ask(lookup, synod_get, node, on_node);
	ask(lookup, synod_list, side, on_marks);
	settle(lookup);
}

void
consul_kv_get(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	const char *key = consul_rest(exchange);
	struct synod_read_options options = consul_reading(exchange, on_raw, exchange);
	char node[PLACE_SIZE], side[PLACE_SIZE];
	int error = SYNOD_NO_MEMORY;

	if (exchange_has(exchange, "recurse") || exchange_has(exchange, "keys")) {
		consul_prefix_get(exchange);
	} else if (key[0] == '\0') {
		consul_refuse(exchange, 400, "Missing key name");
	} else if (!consul_key_places(key, node, side) || consul_key_is_hidden(key) ||
	           path_check(slice_of(node), NULL) != SYNOD_OK) {
		consul_answer_missing(exchange, 0); /* nobody can have made it */
	} else {
		if (synod != NULL && exchange_has(exchange, "raw"))
			error = synod_get(synod, node, &options, NULL);
		else if (synod != NULL)
			look_up(exchange, node, side), error = SYNOD_OK;
		if (error != SYNOD_OK)
			exchange_fail(exchange, error, NULL);
	}
}

/* ---- writing ---- */

static void
on_written(struct deal *deal, uint64_t revision, bool is_done)
{
	const struct wish *wish = &deal->wishes[0];

	(void)revision;
	if (wish->is_wrong)
		consul_refuse(deal->exchange, 500, "%s", wish->why);
	else
		consul_answer_truth(deal->exchange, is_done);
}

/* False: a number is none, and the exchange was answered. */
static bool
read_number(struct exchange *exchange, const char *name, uint64_t *number)
{
	const char *text = exchange_parameter(exchange, name);
	char *end;

	if (text == NULL)
		return true;
	*number = strtoull(text, &end, 10);
	if (text[0] >= '0' && text[0] <= '9' && *end == '\0')
		return true;
	consul_refuse(exchange, 400, "%s is no whole number", name);
	return false;
}

static bool
read_session(struct exchange *exchange, const char *name, enum wish_verb verb, struct wish *wish)
{
	const char *text = exchange_parameter(exchange, name);

	if (text == NULL)
		return true;
	wish->verb = verb;
	wish->session = consul_session_lease(text);
	if (wish->session != 0)
		return true;
	consul_refuse(exchange, 500, "invalid session \"%.60s\": PUT /v1/session/create makes one",
	              text);
	return false;
}

static void
write_key(struct exchange *exchange, enum wish_verb verb)
{
	struct deal *deal = deal_new(exchange, 1, on_written);
	struct wish *wish = &deal->wishes[0];

	wish->verb = verb;
	wish->key = consul_rest(exchange);
	wish->data = buffer_slice(&exchange->body);
	wish->has_index = exchange_has(exchange, "cas");
	if (read_number(exchange, "flags", &wish->flags) &&
	    read_number(exchange, "cas", &wish->index) &&
	    read_session(exchange, "acquire", WISH_LOCK, wish) &&
	    read_session(exchange, "release", WISH_UNLOCK, wish))
		deal_begin(deal);
	else
		deal_free(deal);
}

void
consul_kv_put(struct exchange *exchange)
{
	write_key(exchange, WISH_SET);
}

void
consul_kv_delete(struct exchange *exchange)
{
	if (exchange_has(exchange, "recurse"))
		consul_prefix_delete(exchange);
	else
		write_key(exchange, WISH_DELETE);
}
