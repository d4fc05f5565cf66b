/* Orders the endpoints for failover, and finds the one for a planned move. */
#include "client/session/route.h"

#include "shared/base/hash_map.h"

/* Longer than a round over all members takes while none has a quorum. */
#define NEAR_AGAIN_US UINT64_C(600000000)
/* A connection that has lasted this long shows that earlier failures are over. */
#define GOOD_STAY_US UINT64_C(10000000)

static bool
is_allowed(const struct route *route, unsigned index)
{
	return endpoints_is_given(route->endpoints, index) ||
	       (route->uses_all && !endpoints_is_retired(route->endpoints, index));
}

/* ---- failover ---- */

bool
route_is_shared(const struct route *route, unsigned index)
{
	return !route->is_direct && route->member_count != 1 &&
	       endpoints_is_given(route->endpoints, index) &&
	       (route->exclusive & route_bit(index)) == 0;
}

bool
route_has_shared(const struct route *route)
{
	for (unsigned i = 0; endpoints_is_given(route->endpoints, i); i++)
		if (route_is_shared(route, i))
			return true;
	return false;
}

unsigned
route_samples(const struct route *route, unsigned index)
{
	unsigned given = route->endpoints->given_count;

	return route_is_shared(route, index) && given < ROUTE_SAMPLES ? ROUTE_SAMPLES / given : 1;
}

bool
route_can_fail_over(const struct route *route)
{
	return endpoints_count(route->endpoints) > 1 ||
	       (route->member_count > 1 && route_is_shared(route, 0));
}

unsigned
route_start(struct route *route, uint64_t seed)
{
	route->seed = seed;
	return (unsigned)(seed % endpoints_count(route->endpoints));
}

void
route_pass(struct route *route, unsigned index, uint64_t now_us)
{
	route->entries[index].passed_us = now_us;
	route->entries[index].turn = ++route->turns;
}

/* The endpoint with the lowest rank is next.  From the highest bits to the lowest: not preferred
 * for its site, its turn, not allowed for planned moves, a random number. */
static uint64_t
rank_of(const struct route *route, unsigned index, uint64_t now_us)
{
	const struct route_entry *entry = &route->entries[index];
	bool is_preferred = (route->near & route_bit(index)) != 0 &&
	                    (entry->passed_us == 0 || now_us >= entry->passed_us + NEAR_AGAIN_US);
	uint64_t lot = hash_integer(route->seed + index);

	return (uint64_t)!is_preferred << 63 | (uint64_t)entry->turn << 31 |
	       (uint64_t)!is_allowed(route, index) << 30 | (lot & 0x3fffffff);
}

unsigned
route_next(const struct route *route, uint64_t choices, uint64_t now_us)
{
	unsigned count = endpoints_count(route->endpoints), best = (unsigned)(route->seed % count);
	uint64_t best_rank = UINT64_MAX;

	if (route->turns == 0 && route->member_count == 0 && (choices & route_bit(best)) != 0)
		return best;
	for (unsigned i = 0; i < count; i++) {
		uint64_t rank = rank_of(route, i, now_us);

		if ((choices & route_bit(i)) != 0 && rank < best_rank) {
			best = i;
			best_rank = rank;
		}
	}
	return best;
}

void
route_on_failure(struct route *route, unsigned index, uint64_t up_us, uint64_t now_us)
{
	struct route_entry *entry = &route->entries[index];

	if (entry->avoid_ms == 0 || up_us >= GOOD_STAY_US)
		entry->avoid_ms = ROUTE_AVOID_MIN_MS;
	else if (entry->avoid_ms < ROUTE_AVOID_MAX_MS)
		entry->avoid_ms *= 2;
	entry->failed_us = now_us;
}

/* ---- members ---- */

/* Return the member at endpoint INDEX: by its address, or else by its last HELLO; or NULL. */
static const struct route_member *
member_at(const struct route *route, unsigned index, const struct route_member *members,
          unsigned count)
{
	struct slice address = slice_of(endpoints_at(route->endpoints, index));
	const struct route_member *greeted = NULL;

	for (unsigned i = 0; i < count; i++) {
		if (slice_equal(members[i].address, address))
			return &members[i];
		if (members[i].id == route->entries[index].member)
			greeted = &members[i];
	}
	return greeted;
}

static bool
is_exclusive(const struct route *route, unsigned index, const struct route_member *members,
             unsigned count)
{
	struct slice address = slice_of(endpoints_at(route->endpoints, index));
	unsigned matches = 0;

	for (unsigned i = 0; i < count; i++)
		matches += slice_equal(members[i].address, address);
	return matches == 1;
}

static bool
is_named(const struct route *route, uint64_t member)
{
	for (unsigned i = 0; endpoints_is_given(route->endpoints, i); i++)
		if (route->entries[i].member == member)
			return true;
	return false;
}

void
route_on_members(struct route *route, const struct route_member *members, unsigned count,
                 uint64_t changed)
{
	unsigned endpoint_count = endpoints_count(route->endpoints), named = 0;

	route->near = route->exclusive = 0;
	route->member_count = count;
	for (unsigned i = 0; i < endpoint_count; i++) {
		const struct route_member *member;

		if ((changed & route_bit(i)) != 0)
			route->entries[i] = (struct route_entry){0};
		if (is_exclusive(route, i, members, count))
			route->exclusive |= route_bit(i);
		member = member_at(route, i, members, count);
		route->entries[i].member = member != NULL ? member->id : 0;
		if (member != NULL && member->is_near)
			route->near |= route_bit(i);
	}
	for (unsigned i = 0; i < count; i++)
		named += is_named(route, members[i].id);
	/* A user who has named every member means the ensemble, including its later members. */
	if (count > 1 && named == count)
		route->uses_all = true;
}

/* ---- planned moves ---- */

bool
route_has_choice(const struct route *route, unsigned current)
{
	unsigned count = endpoints_count(route->endpoints);

	for (unsigned i = 0; i < count; i++)
		if (i != current && is_allowed(route, i))
			return true;
	return false;
}

static bool
is_avoided(const struct route_entry *entry, uint64_t now_us)
{
	return now_us < entry->failed_us + entry->avoid_ms * UINT64_C(1000);
}

/* The user's endpoints come first, because they may lead through a proxy. */
unsigned
route_find(const struct route *route, uint64_t member, unsigned current, uint64_t now_us)
{
	unsigned count = endpoints_count(route->endpoints);
	unsigned known = ROUTE_NONE, unknown = ROUTE_NONE;

	for (unsigned i = count; i-- > 0;) {
		const struct route_entry *entry = &route->entries[i];

		if (i == current || !is_allowed(route, i))
			continue;
		if (entry->member == member && is_avoided(entry, now_us))
			return ROUTE_NONE;
		if (entry->member == member)
			known = i;
		else if (entry->member == 0 && endpoints_is_given(route->endpoints, i) &&
		         !is_avoided(entry, now_us))
			unknown = i;
	}
	return endpoints_is_given(route->endpoints, known) || unknown == ROUTE_NONE ? known
	                                                                            : unknown;
}
