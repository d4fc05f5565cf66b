/* Finds out what is known of keys, and has the transaction done. */
#include "server/gateway/consul/deal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/offer.h"
#include "server/gateway/consul/plan.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define ATTEMPTS_MAX 20

/* ---- where keys are ---- */

bool
consul_key_is_hidden(const char *key)
{
	static const char *const places[] = {"consul", "services", "synod"};
	size_t size = strcspn(key, "/");

	for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
		if (strlen(places[i]) == size && memcmp(places[i], key, size) == 0)
			return true;
	return false;
}

/* What stands beside a key cannot be one. */
static bool
is_mark(const char *key)
{
	static const char *const marks[] = {"flags", "lock", "delay", "folder"};

	for (const char *part = strstr(key, "/!"); part != NULL; part = strstr(part + 1, "/!")) {
		size_t size = strcspn(part + 2, "/");

		for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
			if (strlen(marks[i]) == size && memcmp(marks[i], part + 2, size) == 0)
				return true;
	}
	return false;
}

bool
consul_key_places(const char *key, char node[PLACE_SIZE], char side[PLACE_SIZE])
{
	size_t size = strlen(key);

	if (size == 0 || size > PATH_SIZE_MAX)
		return false;
	if (key[size - 1] == '/') {
		snprintf(side, PLACE_SIZE, "%s/%s!folder", KEYS_PLACE, key);
		strcpy(node, side);
	} else {
		snprintf(side, PLACE_SIZE, "%s/%s", KEYS_PLACE, key);
		snprintf(node, PLACE_SIZE, "/%s", key);
	}
	return true;
}

/* ---- making and ending ---- */

struct deal *
deal_new(struct exchange *exchange, size_t count,
         void (*done)(struct deal *deal, uint64_t revision, bool is_done))
{
	struct deal *deal = check_calloc(1, sizeof *deal);

	deal->exchange = exchange;
	deal->done = done;
	deal->count = count;
	deal->wishes = check_calloc(count > 0 ? count : 1, sizeof *deal->wishes);
	return deal;
}

void
deal_free(struct deal *deal)
{
	for (size_t i = 0; i < deal->count; i++)
		free(deal->wishes[i].value);
	free(deal->wishes);
	free(deal->data);
	cJSON_Delete(deal->json);
	free(deal);
}

static void
tidy(const struct deal *deal)
{
	struct door *door = deal->exchange->door;

	for (size_t i = 0; i < deal->count; i++) {
		const struct wish *wish = &deal->wishes[i];

		/* Uninformed it was tried, and so it was there. */
		if (wish->verb != WISH_DELETE || (deal->is_informed && !wish->facts.has_data))
			continue;
		consul_tidy(door, wish->node, deal->revision);
		if (wish->facts.flags != 0 || wish->facts.has_lock)
			consul_tidy(door, wish->flags_node, deal->revision);
	}
}

static void
end(struct deal *deal, bool is_done)
{
	if (is_done)
		tidy(deal);
	deal->done(deal, deal->revision, is_done);
	deal_free(deal);
}

static void
fail(struct deal *deal, int error, const char *why)
{
	exchange_fail(deal->exchange, error, why);
	deal_free(deal);
}

/* ---- the transaction ---- */

static void inform(struct deal *deal);

/* Somebody was faster, or what was taken for granted is not so. */
static bool
is_overtaken(int error)
{
	return error == SYNOD_CONFLICT || error == SYNOD_NOT_FOUND || error == SYNOD_NOT_EMPTY ||
	       error == SYNOD_EXISTS;
}

static void
take_result(const struct step *step, const struct synod_result *result)
{
	struct wish *wish = step->wish;

	if (wish == NULL)
		return;
	wish->facts.created = result->node.stat.created;
	wish->facts.modified = result->node.stat.modified;
	if (wish->verb >= WISH_GET)
		wish->value = consul_base64(result->node.data, result->node.size);
}

static void
on_done(void *context, const struct synod_result *result)
{
	struct plan *plan = context;
	struct deal *deal = plan->deal;

	for (size_t i = 0; result->error == SYNOD_OK && i < result->result_count; i++)
		take_result(&plan->steps[i], &result->results[i]);
	free(plan);
	deal->revision = result->revision;
	if (result->error == SYNOD_OK)
		end(deal, true);
	else if (is_overtaken(result->error) && ++deal->attempts < ATTEMPTS_MAX)
		inform(deal);
	else
		fail(deal, result->error, result->message);
}

static void
attempt(struct deal *deal)
{
	struct synod *synod = gate_synod(&deal->exchange->door->gate);
	struct plan *plan = plan_new(deal);
	struct synod_transaction transaction = {.then_operations = plan->operations,
	                                        .then_count = plan->count};
	struct synod_write_options options = {.call = {.done = on_done, .context = plan}};
	bool is_denied = false, is_full = plan->is_full;
	int error = SYNOD_NO_MEMORY;

	for (size_t i = 0; i < deal->count; i++)
		is_denied = is_denied || deal->wishes[i].why[0] != '\0';
	if (is_denied || is_full || plan->count == 0) {
		free(plan);
		if (is_full)
			fail(deal, SYNOD_TOO_LARGE,
			     "flags and locks make too many operations of it");
		else
			end(deal, !is_denied);
		return;
	}
	if (synod != NULL)
		error = synod_txn(synod, &transaction, &options, NULL);
	if (error == SYNOD_OK)
		return;
	free(plan);
	fail(deal, error, NULL);
}

/* ---- what is known ---- */

/* NOT_FOUND is an answer, too. */
static bool
is_there(struct deal *deal, const struct synod_result *result)
{
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		failure_set(&deal->failure, result->error, result->message);
	if (result->revision > deal->revision)
		deal->revision = result->revision;
	return result->error == SYNOD_OK;
}

static void
on_fact(struct deal *deal)
{
	if (--deal->pending > 0)
		return;
	if (deal->failure.error != SYNOD_OK)
		fail(deal, deal->failure.error, deal->failure.why);
	else
		attempt(deal);
}

static void
on_node(void *context, const struct synod_result *result)
{
	struct wish *wish = context;
	const struct synod_stat *stat = &result->node.stat;

	if (is_there(wish->deal, result)) {
		wish->facts.exists = true;
		wish->facts.has_data = stat->has_data;
		wish->facts.created = stat->created;
		wish->facts.modified = stat->modified;
		wish->facts.owner = stat->owner;
		wish->facts.children = stat->children;
	}
	on_fact(wish->deal);
}

static void
on_flags(void *context, const struct synod_result *result)
{
	struct wish *wish = context;

	if (is_there(wish->deal, result) && result->node.data != NULL)
		wish->facts.flags = strtoull(result->node.data, NULL, 10);
	on_fact(wish->deal);
}

static void
on_lock(void *context, const struct synod_result *result)
{
	struct wish *wish = context;
	struct key_facts *facts = &wish->facts;

	if (is_there(wish->deal, result)) {
		facts->has_lock = true;
		facts->lock_version = result->node.stat.children_version;
		facts->locks = result->node.stat.sequence;
	}
	if (result->child_count > 0) {
		snprintf(facts->holder, sizeof facts->holder, "%s", result->children[0].path);
		facts->held_by = result->children[0].stat.owner;
	}
	on_fact(wish->deal);
}

static void
on_delay(void *context, const struct synod_result *result)
{
	struct wish *wish = context;

	wish->facts.has_delay = is_there(wish->deal, result);
	on_fact(wish->deal);
}

static void
on_session(void *context, const struct synod_result *result)
{
	struct wish *wish = context;

	wish->session_lives = is_there(wish->deal, result) && result->node.data != NULL;
	if (wish->session_lives) {
		cJSON *session = cJSON_ParseWithLength(result->node.data, result->node.size);

		wish->session_deletes = strcmp(offer_text(session, "Behavior"), "delete") == 0;
		wish->shadow = strtoull(offer_text(session, SESSION_SHADOW), NULL, 10);
		cJSON_Delete(session);
	}
	on_fact(wish->deal);
}

static void
ask(struct wish *wish, const char *path, synod_done *done,
    int (*call)(struct synod *synod, const char *path, const struct synod_read_options *options,
                struct synod_result **result))
{
	struct synod *synod = gate_synod(&wish->deal->exchange->door->gate);
	struct synod_read_options options = {.call = {.done = done, .context = wish},
	                                     .with_stat = true};
	int error = synod != NULL ? call(synod, path, &options, NULL) : SYNOD_NO_MEMORY;

	if (error == SYNOD_OK)
		wish->deal->pending++;
	else
		failure_set(&wish->deal->failure, error, NULL);
}

static void
inform(struct deal *deal)
{
	char path[sizeof SESSIONS_PLACE + SESSION_SIZE + 1] = SESSIONS_PLACE "/";

	deal->is_informed = true;
	deal->pending = 1; /* for this function */
	for (size_t i = 0; i < deal->count; i++) {
		struct wish *wish = &deal->wishes[i];

		wish->facts = (struct key_facts){0};
		ask(wish, wish->node, on_node, synod_stat);
		ask(wish, wish->flags_node, on_flags, synod_get);
		ask(wish, wish->lock_node, on_lock, synod_list);
		ask(wish, wish->delay_node, on_delay, synod_stat);
		if (wish->verb != WISH_LOCK)
			continue;
		consul_session_name(wish->session, path + sizeof SESSIONS_PLACE);
		ask(wish, path, on_session, synod_get);
	}
	on_fact(deal);
}

/* ---- beginning ---- */

/* False: it is no good key, and the exchange was answered. */
static bool
find_place(struct wish *wish)
{
	struct exchange *exchange = wish->deal->exchange;
	struct slice node;
	const char *why = "too long";

	if (consul_key_is_hidden(wish->key) || is_mark(wish->key)) {
		consul_refuse(exchange, 403,
		              "the key \"%.200s\" is kept for services, sessions and locks: choose "
		              "another name",
		              wish->key);
		return false;
	}
	if (consul_key_places(wish->key, wish->node, wish->side)) {
		snprintf(wish->flags_node, PLACE_SIZE, "%.*s/!flags", PLACE_SIZE - 10, wish->side);
		snprintf(wish->delay_node, PLACE_SIZE, "%.*s/!delay", PLACE_SIZE - 10, wish->side);
		snprintf(wish->lock_node, PLACE_SIZE, "%.*s/!lock", PLACE_SIZE - 10, wish->side);
		node = slice_of(wish->node);
		if (path_check(node, &why) == SYNOD_OK)
			return true;
	}
	consul_refuse(exchange, 400, "the key \"%.200s\" cannot be a node's path: %s", wish->key,
	              wish->key[0] != '\0' ? why : "it is empty");
	return false;
}

void
deal_begin(struct deal *deal)
{
	const struct wish *first = &deal->wishes[0];

	for (size_t i = 0; i < deal->count; i++) {
		deal->wishes[i].deal = deal;
		if (!find_place(&deal->wishes[i])) {
			deal_free(deal);
			return;
		}
	}
	if (deal->count == 0)
		end(deal, true);
	else if (deal->count == 1 && first->flags == 0 &&
	         (first->verb == WISH_SET || first->verb == WISH_DELETE))
		attempt(deal);
	else
		inform(deal);
}
