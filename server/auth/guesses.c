/* Wrong passwords, counted by where they came from and whom they were for. */
#include "server/auth/guesses.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <xxhash.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/address.h"

#define SETS 1024 /* a power of two */
#define WAYS 4

/* A count that falls by one in each period. */
struct row {
	uint64_t key;           /* of a source, a user, or both; 0: unused */
	uint64_t due;           /* when it is back at 0, ms */
	uint64_t seen;          /* ms */
	uint64_t counted_until; /* this user's failures do not count against the source, ms */
	bool is_known;          /* this user has logged in from there */
};

struct guesses {
	uint64_t seed;
	bool is_by_name;
	struct row rows[SETS][WAYS];
};

struct guesses *
guesses_new(uint64_t seed)
{
	struct guesses *guesses = check_calloc(1, sizeof *guesses);

	guesses->seed = seed;
	return guesses;
}

struct guesses *
guesses_new_by_name(uint64_t seed)
{
	struct guesses *guesses = guesses_new(seed);

	guesses->is_by_name = true;
	return guesses;
}

void
guesses_free(struct guesses *guesses)
{
	free(guesses);
}

/* ---- keys ---- */

static uint64_t
key_of_source(const struct guesses *guesses, const char *source)
{
	struct address address;
	const char *host = source;

	if (address_parse(source, &address) == SYNOD_OK)
		host = address.host;
	return XXH3_64bits_withSeed(host, address_network_size(host), guesses->seed) | 1;
}

static uint64_t
key_of_user(const struct guesses *guesses, struct slice user)
{
	return XXH3_64bits_withSeed(user.bytes, user.size, guesses->seed + 1) | 1;
}

static uint64_t
key_of_both(uint64_t source, uint64_t user)
{
	return (source * UINT64_C(0x9e3779b97f4a7c15) ^ user) | 1;
}

/* ---- rows ---- */

static struct row *
find(struct guesses *guesses, uint64_t key)
{
	struct row *set = guesses->rows[key >> 1 & (SETS - 1)];

	for (unsigned i = 0; i < WAYS; i++)
		if (set[i].key == key)
			return &set[i];
	return NULL;
}

/* What is told of A can be forgotten rather than what is told of B. */
static bool
weighs_less(const struct row *a, const struct row *b)
{
	if (a->is_known != b->is_known)
		return b->is_known;
	if (a->due != b->due)
		return a->due < b->due;
	return a->seen < b->seen;
}

static struct row *
find_or_make(struct guesses *guesses, uint64_t key)
{
	struct row *row = find(guesses, key);
	struct row *set = guesses->rows[key >> 1 & (SETS - 1)];

	if (row != NULL)
		return row;
	row = &set[0];
	for (unsigned i = 1; i < WAYS; i++)
		if (weighs_less(&set[i], row))
			row = &set[i];
	*row = (struct row){.key = key};
	return row;
}

static uint64_t
wait_of(const struct row *row, unsigned most, unsigned period_ms, uint64_t now_ms)
{
	uint64_t free_ms = now_ms + (uint64_t)(most - 1) * period_ms;

	return row != NULL && row->due > free_ms ? row->due - free_ms : 0;
}

static struct row *
count(struct guesses *guesses, uint64_t key, unsigned period_ms, uint64_t now_ms)
{
	struct row *row = find_or_make(guesses, key);

	row->due = (row->due > now_ms ? row->due : now_ms) + period_ms;
	row->seen = now_ms;
	return row;
}

/* Return true if the failure counts against the source too. */
static bool
count_name(struct guesses *guesses, uint64_t both_key, uint64_t now_ms)
{
	struct row *both = count(guesses, both_key, GUESSES_SOURCE_MS, now_ms);

	if (now_ms < both->counted_until)
		return false;
	both->counted_until = now_ms + GUESSES_NAME_MS;
	return true;
}

/* ---- from outside ---- */

uint64_t
guesses_wait_ms(struct guesses *guesses, const char *source, struct slice user, uint64_t now_ms)
{
	uint64_t source_key = key_of_source(guesses, source);
	uint64_t user_key = key_of_user(guesses, user);
	const struct row *both = find(guesses, key_of_both(source_key, user_key));
	uint64_t by_both = wait_of(both, GUESSES_SOURCE, GUESSES_SOURCE_MS, now_ms);
	uint64_t by_source = 0, by_user;

	if (both != NULL && both->is_known)
		return by_both;
	if (both == NULL || now_ms >= both->counted_until)
		by_source = wait_of(find(guesses, source_key), GUESSES_SOURCE, GUESSES_SOURCE_MS,
		                    now_ms);
	by_user = wait_of(find(guesses, user_key), GUESSES_USER, GUESSES_USER_MS, now_ms);
	return MAX(by_both, MAX(by_source, by_user));
}

void
guesses_note(struct guesses *guesses, const char *source, struct slice user, bool is_right,
             uint64_t now_ms)
{
	uint64_t source_key = key_of_source(guesses, source);
	uint64_t user_key = key_of_user(guesses, user);
	uint64_t both_key = key_of_both(source_key, user_key);
	struct row *both = find(guesses, both_key);

	if (is_right) {
		both = find_or_make(guesses, both_key);
		both->is_known = true;
		both->seen = now_ms;
	} else if (both != NULL && both->is_known) {
		count(guesses, both_key, GUESSES_SOURCE_MS, now_ms);
	} else {
		if (!guesses->is_by_name || count_name(guesses, both_key, now_ms))
			count(guesses, source_key, GUESSES_SOURCE_MS, now_ms);
		count(guesses, user_key, GUESSES_USER_MS, now_ms);
	}
}
