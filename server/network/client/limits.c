/* Payers in a hash table, each with what it has and what it may have. */
#include "server/network/client/limits.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/hash_map.h"
#include "shared/net/address.h"
#include "shared/net/naming.h"
#include "shared/protocol/pack.h"

#define SWEEP_MIN 64
#define NAME_SIZE (ADDRESS_HOST_MAX + 2)

/* Requests come in bunches: one second's may come at once. */
#define BURST_NS UINT64_C(1000000000)
/* Whoever was refused is let in again with so much at once, not one by one: the writes behind one
 * that is refused have to be sent again. */
#define AGAIN_NS UINT64_C(20000000)

/* For a session that was opened here. */
struct session {
	struct hash_entry by_id;
	struct payers payers;
};

struct payer {
	struct hash_entry by_name;
	struct limits *limits;
	unsigned references;
	uint64_t has[LIMIT_COUNT];
	uint64_t may[LIMIT_COUNT]; /* 0: no limit */
	uint64_t paid_ns;          /* until when its requests would have taken, at its pace */
	bool is_refused;           /* the last request was */
	bool is_local;             /* an address of this machine */
	char name[];               /* "u" and a user, or "a" and an address */
};

struct user_limits {
	char name[ACCESS_NAME_MAX + 1];
	uint64_t may[LIMIT_COUNT];
};

struct limits {
	uint64_t most[LIMIT_COUNT];
	struct hash_map payers;
	size_t sweep_at; /* unused payers are freed when there are this many in all */
	unsigned all_connections;
	uint64_t now_ns;
	struct hash_map sessions;
	struct user_limits *users; /* in order */
	size_t user_count;
};

/* The words of people, and what a refusal calls them. */
static const struct {
	const char *word, *singular, *scope;
} words[LIMIT_COUNT] = {
	[LIMIT_CONNECTIONS] = {"connections", "connection", "to this member"},
	[LIMIT_SESSIONS] = {"sessions", "session", "opened at this member"},
	[LIMIT_WATCHES] = {"watches", "watch", "at this member"},
	[LIMIT_REQUESTS] = {"requests", "request", "per second"},
};

/* ---- what users may have ---- */

static bool
parse_one(struct slice word, uint64_t most[LIMIT_COUNT])
{
	for (unsigned i = 0; i < LIMIT_COUNT; i++) {
		size_t size = strlen(words[i].word);
		uint64_t number = 0;

		if (word.size <= size + 1 || word.size > size + 13 ||
		    memcmp(word.bytes, words[i].word, size) != 0 || word.bytes[size] != '=')
			continue;
		for (size_t j = size + 1; j < word.size; j++) {
			if (word.bytes[j] < '0' || word.bytes[j] > '9')
				return false;
			number = number * 10 + (uint64_t)(word.bytes[j] - '0');
		}
		most[i] = number;
		return true;
	}
	return false;
}

bool
limits_parse(struct slice text, uint64_t most[LIMIT_COUNT])
{
	static const char between[] = ", \t\r\n";

	while (text.size > 0) {
		struct slice word = {text.bytes, 0};

		while (word.size < text.size && !memchr(between, word.bytes[word.size], 5))
			word.size++;
		if (word.size > 0 && !parse_one(word, most))
			return false;
		if (word.size == 0)
			word.size = 1;
		text.bytes += word.size;
		text.size -= word.size;
	}
	return true;
}

static int
compare_users(const void *a, const void *b)
{
	return strcmp(((const struct user_limits *)a)->name, ((const struct user_limits *)b)->name);
}

static void
find_limits(struct payer *payer)
{
	const struct limits *limits = payer->limits;
	struct user_limits wanted = {0}, *found = NULL;

	memcpy(payer->may, limits->most, sizeof payer->may);
	if (payer->name[0] == 'a' && !payer->is_local && payer->may[LIMIT_CONNECTIONS] == 0)
		payer->may[LIMIT_CONNECTIONS] =
			limits->all_connections - limits->all_connections / 10;
	if (payer->name[0] != 'u' || limits->user_count == 0)
		return;
	snprintf(wanted.name, sizeof wanted.name, "%s", payer->name + 1);
	found = bsearch(&wanted, limits->users, limits->user_count, sizeof wanted, compare_users);
	if (found != NULL)
		memcpy(payer->may, found->may, sizeof payer->may);
}

/* What makes no sense stands there by mistake, and limits nobody otherwise than others. */
void
limits_set_users(struct limits *limits, struct slice list)
{
	struct cursor cursor;
	uint32_t count;

	free(limits->users);
	cursor_init(&cursor, list);
	count = cursor_array(&cursor);
	limits->users = check_calloc(count + 1, sizeof *limits->users);
	limits->user_count = 0;
	for (uint32_t i = 0; i < count && !cursor.failed; i++) {
		struct user_limits *user = &limits->users[limits->user_count];
		struct slice name, text;

		cursor_array(&cursor);
		name = cursor_string(&cursor);
		text = cursor_binary(&cursor);
		cursor_leave(&cursor);
		memcpy(user->may, limits->most, sizeof user->may);
		if (name.size > ACCESS_NAME_MAX)
			continue;
		if (!limits_parse(text, user->may)) {
			log_warning(
				"ignoring the invalid limits of user %.*s: expected a list such as "
				"requests=1000, connections=20, sessions=20, watches=500",
				(int)name.size, (const char *)name.bytes);
			continue;
		}
		snprintf(user->name, sizeof user->name, "%.*s", (int)name.size,
		         (const char *)name.bytes);
		limits->user_count++;
	}
	qsort(limits->users, limits->user_count, sizeof *limits->users, compare_users);
	HASH_MAP_EACH (entry, &limits->payers)
		find_limits(HASH_ITEM(entry, struct payer, by_name));
}

/* ---- payers ---- */

struct limits *
limits_new(const uint64_t most[LIMIT_COUNT], unsigned all_connections)
{
	struct limits *limits = check_calloc(1, sizeof *limits);

	memcpy(limits->most, most, sizeof limits->most);
	limits->all_connections = all_connections;
	return limits;
}

void
limits_free(struct limits *limits)
{
	if (limits == NULL)
		return;
	HASH_MAP_EACH (entry, &limits->payers)
		free(HASH_ITEM(entry, struct payer, by_name));
	HASH_MAP_EACH (entry, &limits->sessions)
		free(HASH_ITEM(entry, struct session, by_id));
	hash_map_fini(&limits->payers);
	hash_map_fini(&limits->sessions);
	free(limits->users);
	free(limits);
}

unsigned
limits_payer_count(const struct limits *limits)
{
	return (unsigned)limits->payers.count;
}

/* Who comes back within the second finds what it has asked for before. */
static bool
is_needed(const struct payer *payer)
{
	return payer->references > 0 || payer->paid_ns > payer->limits->now_ns;
}

static void
sweep(struct limits *limits)
{
	HASH_MAP_EACH (entry, &limits->payers) {
		struct payer *payer = HASH_ITEM(entry, struct payer, by_name);

		if (!is_needed(payer)) {
			hash_map_remove(&limits->payers, entry);
			free(payer);
		}
	}
	limits->sweep_at = limits->payers.count * 2 + SWEEP_MIN;
}

static struct payer *
payer_of(struct limits *limits, char kind, const char *text, size_t size, bool is_local)
{
	char name[NAME_SIZE];
	struct payer *payer;
	uint64_t hash;

	snprintf(name, sizeof name, "%c%.*s", kind, (int)size, text);
	hash = hash_bytes(slice_of(name));
	HASH_MAP_EACH_MATCH (entry, &limits->payers, hash) {
		payer = HASH_ITEM(entry, struct payer, by_name);
		if (strcmp(payer->name, name) == 0) {
			payer->references++;
			return payer;
		}
	}
	if (limits->payers.count >= limits->sweep_at)
		sweep(limits);
	payer = check_calloc(1, sizeof *payer + strlen(name) + 1);
	strcpy(payer->name, name);
	payer->limits = limits;
	payer->references = 1;
	payer->is_local = is_local;
	find_limits(payer);
	hash_map_insert(&limits->payers, &payer->by_name, hash);
	return payer;
}

struct payer *
limits_address(struct limits *limits, const char *address)
{
	struct address parsed;
	const char *host = address;

	if (address_parse(address, &parsed) == SYNOD_OK)
		host = parsed.host;
	return payer_of(limits, 'a', host, address_network_size(host),
	                naming_host_is_loopback(address));
}

struct payer *
limits_user(struct limits *limits, const char *user)
{
	return payer_of(limits, 'u', user, strlen(user), false);
}

struct payers
payers_retain(const struct payers *payers)
{
	if (payers->address != NULL)
		payers->address->references++;
	if (payers->user != NULL)
		payers->user->references++;
	return *payers;
}

/* It stays in the table until that is looked through. */
static void
release(struct payer *payer)
{
	if (payer == NULL)
		return;
	CHECK(payer->references > 0);
	payer->references--;
}

void
payers_release(struct payers *payers)
{
	release(payers->address);
	release(payers->user);
	*payers = (struct payers){0};
}

/* ---- counting ---- */

static void
refuse(const struct payer *payer, enum limit limit, char *why)
{
	if (limit == LIMIT_CONNECTIONS && payer->name[0] == 'a' &&
	    payer->limits->most[limit] == 0) {
		snprintf(why, LIMITS_WHY_SIZE,
		         "address %.100s is limited to %" PRIu64
		         " connection%s (90%% of connections_max)",
		         payer->name + 1, payer->may[limit], payer->may[limit] == 1 ? "" : "s");
		return;
	}
	snprintf(why, LIMITS_WHY_SIZE, "%s %.100s is limited to %" PRIu64 " %s %s (limit_%s)",
	         payer->name[0] == 'u' ? "user" : "address", payer->name + 1, payer->may[limit],
	         payer->may[limit] == 1 ? words[limit].singular : words[limit].word,
	         words[limit].scope, words[limit].word);
}

static bool
take(struct payer *payer, enum limit limit, char *why)
{
	if (payer == NULL)
		return true;
	if (payer->may[limit] != 0 && payer->has[limit] >= payer->may[limit]) {
		refuse(payer, limit, why);
		return false;
	}
	payer->has[limit]++;
	return true;
}

static void
give(struct payer *payer, enum limit limit)
{
	if (payer == NULL)
		return;
	CHECK(payer->has[limit] > 0);
	payer->has[limit]--;
}

bool
payers_take(const struct payers *payers, enum limit limit, char *why)
{
	if (!take(payers->address, limit, why))
		return false;
	if (take(payers->user, limit, why))
		return true;
	give(payers->address, limit);
	return false;
}

void
payers_give(const struct payers *payers, enum limit limit)
{
	give(payers->address, limit);
	give(payers->user, limit);
}

static bool
is_limited(const struct payer *payer, enum limit limit, uint64_t bound)
{
	return payer != NULL && payer->may[limit] != 0 && payer->may[limit] < bound;
}

bool
payers_are_limited(const struct payers *payers, enum limit limit, uint64_t bound)
{
	return is_limited(payers->address, limit, bound) || is_limited(payers->user, limit, bound);
}

/* ---- sessions ---- */

static struct session *
find_session(const struct limits *limits, uint64_t id)
{
	return HASH_ITEM(hash_map_find(&limits->sessions, hash_integer(id)), struct session, by_id);
}

void
limits_begin_session(struct limits *limits, uint64_t id, const struct payers *payers)
{
	struct session *session;

	if (find_session(limits, id) != NULL) {
		payers_give(payers, LIMIT_SESSIONS);
		return;
	}
	session = check_calloc(1, sizeof *session);
	session->payers = payers_retain(payers);
	hash_map_insert(&limits->sessions, &session->by_id, hash_integer(id));
}

void
limits_end_session(struct limits *limits, uint64_t id)
{
	struct session *session = find_session(limits, id);

	if (session == NULL)
		return;
	hash_map_remove(&limits->sessions, &session->by_id);
	payers_give(&session->payers, LIMIT_SESSIONS);
	payers_release(&session->payers);
	free(session);
}

/* ---- requests ---- */

/* The generic cell rate algorithm (ITU-T I.371): a request moves the time until which all have
 * been paid for, which may be BURST_NS ahead. */
static bool
may_ask(struct payer *payer, uint64_t now_ns, char *why)
{
	uint64_t ahead_ns, most_ns;

	if (payer == NULL || payer->may[LIMIT_REQUESTS] == 0)
		return true;
	payer->limits->now_ns = now_ns;
	if (payer->paid_ns < now_ns)
		payer->paid_ns = now_ns;
	ahead_ns = payer->paid_ns - now_ns;
	most_ns = BURST_NS - (payer->is_refused ? AGAIN_NS : 0);
	payer->is_refused = ahead_ns >= most_ns;
	if (payer->is_refused)
		refuse(payer, LIMIT_REQUESTS, why);
	return !payer->is_refused;
}

static void
pay(struct payer *payer)
{
	if (payer != NULL && payer->may[LIMIT_REQUESTS] != 0)
		payer->paid_ns += BURST_NS / payer->may[LIMIT_REQUESTS];
}

bool
payers_may_ask(const struct payers *payers, uint64_t now_ms)
{
	uint64_t now_ns = now_ms * UINT64_C(1000000);
	char why[LIMITS_WHY_SIZE];

	return may_ask(payers->address, now_ns, why) && may_ask(payers->user, now_ns, why);
}

bool
payers_ask(const struct payers *payers, uint64_t now_ms, char *why)
{
	uint64_t now_ns = now_ms * UINT64_C(1000000);

	if (!may_ask(payers->address, now_ns, why) || !may_ask(payers->user, now_ns, why))
		return false;
	pay(payers->address);
	pay(payers->user);
	return true;
}
