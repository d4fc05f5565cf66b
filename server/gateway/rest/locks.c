/* /v1/locks: who holds, and who waits. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/annex.h"
#include "server/gateway/http/internal.h"
#include "server/gateway/rest/subtree.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define LOCKS_MAX    10000 /* that an answer tells of */
#define LISTING_MAX  1000
#define LISTINGS_MAX 4 /* at a time */

/* ---- all of them ---- */

/* A node that may have locks below it, or is one. */
struct place {
	struct survey *survey;
	struct place *next;
	struct synod_stat stat;
	char *after; /* its children up to this one were seen; NULL: none */
	char path[];
};

struct lock {
	char *path;
	struct buffer text;
};

struct survey {
	struct exchange *exchange;
	struct place *places; /* to be looked into, the next one first */
	unsigned asked;       /* listings that are on their way */
	struct failure failure;
	struct lock *locks;
	size_t count;
};

static void look_further(struct survey *survey);

static void
free_place(struct place *place)
{
	free(place->after);
	free(place);
}

static void
add_place(struct survey *survey, const char *parent, const char *name,
          const struct synod_stat *stat)
{
	size_t size = strlen(parent) + strlen(name) + 2;
	struct place *place = check_malloc(sizeof *place + size);

	*place = (struct place){.survey = survey, .next = survey->places, .stat = *stat};
	snprintf(place->path, size, "%s/%s", parent[1] != '\0' ? parent : "", name);
	survey->places = place;
}

/* By name, level by level: a slash comes before all that names may have. */
static int
compare_locks(const void *left, const void *right)
{
	const uint8_t *a = (const uint8_t *)((const struct lock *)left)->path;
	const uint8_t *b = (const uint8_t *)((const struct lock *)right)->path;

	while (*a == *b && *a != '\0') {
		a++;
		b++;
	}
	return (*a == '/' ? 1 : *a) - (*b == '/' ? 1 : *b);
}

static void
answer(struct survey *survey)
{
	struct json_writer document = {0};

	if (survey->count > 0)
		qsort(survey->locks, survey->count, sizeof *survey->locks, compare_locks);
	json_open(&document, NULL, '[');
	for (size_t i = 0; i < survey->count; i++) {
		const struct buffer *text = &survey->locks[i].text;

		if (i > 0)
			buffer_append(&document.text, ",", 1);
		buffer_append(&document.text, text->bytes, text->size);
	}
	json_close(&document, ']');
	answer_document(survey->exchange, 200, &document);
}

static void
end(struct survey *survey)
{
	if (survey->failure.error != SYNOD_OK)
		exchange_fail(survey->exchange, survey->failure.error, survey->failure.why);
	else
		answer(survey);
	while (survey->places != NULL) {
		struct place *place = survey->places;

		survey->places = place->next;
		free_place(place);
	}
	for (size_t i = 0; i < survey->count; i++) {
		free(survey->locks[i].path);
		buffer_fini(&survey->locks[i].text);
	}
	free(survey->locks);
	free(survey);
}

static void
keep_lock(struct survey *survey, const struct place *place, const struct synod_result *contenders)
{
	struct json_writer document = {0};

	if (survey->count == LOCKS_MAX) {
		failure_set(&survey->failure, SYNOD_LIMIT, "there are more than 10,000 locks");
		return;
	}
	if ((survey->count & (survey->count - 1)) == 0) /* a power of two: full */
		survey->locks = check_realloc(survey->locks,
		                              (survey->count * 2 + 1) * sizeof *survey->locks);
	json_lock(&document, place->path, &place->stat, contenders);
	survey->locks[survey->count++] = (struct lock){check_strdup(place->path), document.text};
}

/* Those below the last ones are looked into first, so that never many wait. */
static void
keep_places(struct survey *survey, struct place *place, const struct synod_result *result)
{
	if (result->more) {
		free(place->after);
		place->after = check_strdup(result->children[result->child_count - 1].path);
		place->next = survey->places;
		survey->places = place;
	}
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];

		if (child->stat.kind == SYNOD_LOCK || subtree_may_have_children(&child->stat))
			add_place(survey, place->path, child->path, &child->stat);
	}
}

static void
on_listing(void *context, const struct synod_result *result)
{
	struct place *place = context;
	struct survey *survey = place->survey;
	bool is_lock = place->stat.kind == SYNOD_LOCK;

	survey->asked--;
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND)
		failure_set(&survey->failure, result->error, result->message);
	else if (result->error == SYNOD_OK && is_lock)
		keep_lock(survey, place, result);
	else if (result->error == SYNOD_OK)
		keep_places(survey, place, result);
	if (is_lock || !result->more)
		free_place(place);
	look_further(survey);
}

static int
ask(struct survey *survey, struct place *place)
{
	struct synod *synod = gate_synod(&survey->exchange->door->gate);
	bool is_lock = place->stat.kind == SYNOD_LOCK;
	struct synod_read_options options = {
		.call = {.done = on_listing, .context = place},
		.consistency = SYNOD_LOCAL,
		.with_stat = true,
		.with_data = is_lock,
		.after = place->after,
		.limit = is_lock ? 0 : LISTING_MAX,
	};

	return synod != NULL ? synod_list(synod, place->path, &options, NULL) : SYNOD_NO_MEMORY;
}

static void
look_further(struct survey *survey)
{
	while (survey->failure.error == SYNOD_OK && survey->places != NULL &&
	       survey->asked < LISTINGS_MAX) {
		struct place *place = survey->places;

		survey->places = place->next;
		failure_set(&survey->failure, ask(survey, place), NULL);
		if (survey->failure.error == SYNOD_OK)
			survey->asked++;
		else
			free_place(place);
	}
	if (survey->asked == 0)
		end(survey);
}

/* It ends with the listings that are on their way. */
static void
on_gone(struct exchange *exchange)
{
	struct survey *survey = exchange->work;

	failure_set(&survey->failure, SYNOD_CANCELLED, NULL);
}

/* How many nodes there are to look into is not known before: an annex does it. */
void
locks_get(struct exchange *exchange)
{
	const struct synod_stat root = {0};
	struct survey *survey;

	if (exchange->order == NULL) {
		annex_send(exchange, locks_get);
		return;
	}
	survey = check_calloc(1, sizeof *survey);
	survey->exchange = exchange;
	exchange->work = survey;
	exchange->on_gone = on_gone;
	add_place(survey, "/", "", &root);
	look_further(survey);
}

/* ---- one ---- */

static void
on_contenders(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	const struct synod_stat *stat = &result->node.stat;
	struct json_writer document = {0};

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	if (stat->kind != SYNOD_LOCK) {
		exchange_fail(exchange, SYNOD_NOT_A_LOCK, NULL);
		return;
	}
	exchange_field_number(exchange, "Synod-Revision", result->revision);
	json_lock(&document, tree_path(exchange), stat, result);
	answer_document(exchange, 200, &document);
}

void
lock_get(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = {.call = {.done = on_contenders, .context = exchange},
	                                     .with_stat = true,
	                                     .with_data = true};
	int error = SYNOD_NO_MEMORY;

	if (!tree_read_options(exchange, &options))
		return;
	if (synod != NULL)
		error = synod_list(synod, tree_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}
