/* Keeps the live checkers and their votes, and places checks on them. */
#include "server/health/roster.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/health/address_rules.h"
#include "shared/base/array.h"

struct vote {
	struct hash_entry by_key;
	uint64_t session;
};

void
roster_clear(struct roster *roster)
{
	HASH_MAP_EACH (entry, &roster->votes)
		free(HASH_ITEM(entry, struct vote, by_key));
	hash_map_fini(&roster->votes);
	free(roster->members);
	*roster = (struct roster){0};
}

const struct roster_member *
roster_find(const struct roster *roster, const char *name)
{
	for (size_t i = 0; i < roster->count; i++)
		if (strcmp(roster->members[i].name, name) == 0)
			return &roster->members[i];
	return NULL;
}

void
roster_remove(struct roster *roster, const char *name)
{
	const struct roster_member *member = roster_find(roster, name);

	if (member != NULL)
		roster->members[member - roster->members] = roster->members[--roster->count];
}

void
roster_put(struct roster *roster, const char *name, const char *host, uint64_t session)
{
	struct roster_member member = {.session = session, .seed = hash_bytes(slice_of(name))};

	snprintf(member.name, sizeof member.name, "%s", name);
	snprintf(member.host, sizeof member.host, "%s", host);
	roster_remove(roster, name);
	ARRAY_RESERVE(roster->members, roster->capacity, roster->count + 1);
	roster->members[roster->count++] = member;
}

static struct vote *
find_vote(const struct roster *roster, uint64_t key, uint64_t session)
{
	HASH_MAP_EACH_MATCH (entry, &roster->votes, key) {
		struct vote *vote = HASH_ITEM(entry, struct vote, by_key);

		if (vote->session == session)
			return vote;
	}
	return NULL;
}

void
roster_set_vote(struct roster *roster, uint64_t key, uint64_t session, bool exists)
{
	struct vote *vote = find_vote(roster, key, session);

	if (vote == NULL && exists) {
		vote = check_calloc(1, sizeof *vote);
		vote->session = session;
		hash_map_insert(&roster->votes, &vote->by_key, key);
	} else if (vote != NULL && !exists) {
		hash_map_remove(&roster->votes, &vote->by_key);
		free(vote);
	}
}

bool
roster_has_vote(const struct roster *roster, uint64_t key, uint64_t session)
{
	return find_vote(roster, key, session) != NULL;
}

bool
roster_is_on_host(const struct roster_member *member, const struct member_host *host)
{
	return strcmp(member->name, host->member) == 0 ||
	       strcasecmp(member->host, host->host) == 0 ||
	       (address_rules_means_origin(member->host) && address_rules_means_origin(host->host));
}

struct placement
roster_place(const struct roster *roster, uint64_t hash, const struct member_host *host)
{
	struct placement placement = {0};
	uint64_t best = 0, next = 0;

	for (size_t i = 0; i < roster->count; i++) {
		const struct roster_member *member = &roster->members[i];
		uint64_t score = hash_integer(hash ^ member->seed);

		if (host != NULL && !roster_is_on_host(member, host))
			continue;
		if (placement.first == NULL || score > best) {
			placement = (struct placement){member, placement.first};
			next = best;
			best = score;
		} else if (placement.second == NULL || score > next) {
			placement.second = member;
			next = score;
		}
	}
	return placement;
}
