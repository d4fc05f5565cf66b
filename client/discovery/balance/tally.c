/* The tally of circuit breakers: weights of the closed ones, and a set of the open ones. */
#include "client/discovery/balance/tally.h"

#include "client/discovery/balance/balance.h"

static struct health *
health_of(const struct ordered_node *node)
{
	return ORDERED_ITEM(node, struct health, tally.node);
}

void
tally_init(struct tally *tally)
{
	*tally = (struct tally){0};
	pthread_mutex_init(&tally->mutex, NULL);
}

static void
release_opened(void *context, struct ordered_node *node)
{
	(void)context;
	health_release(health_of(node));
}

void
tally_fini(struct tally *tally)
{
	ordered_each(tally->opened, release_opened, NULL);
	pthread_mutex_destroy(&tally->mutex);
}

static int
compare_opened(const struct ordered_node *a, const struct ordered_node *b)
{
	uint64_t a_ms = health_of(a)->tally.open_until_ms, b_ms = health_of(b)->tally.open_until_ms;

	if (a_ms != b_ms)
		return a_ms > b_ms ? -1 : 1;
	return ((uintptr_t)a > (uintptr_t)b) - ((uintptr_t)a < (uintptr_t)b);
}

/* The caller has a reference to HEALTH. */
static void
set_open_until(struct tally *tally, struct health *health, uint64_t until_ms)
{
	struct tally_entry *entry = &health->tally;
	bool was_open = entry->open_until_ms != 0;

	if (entry->open_until_ms == until_ms)
		return;
	if (was_open)
		ordered_remove(&tally->opened, &entry->node, compare_opened);
	entry->open_until_ms = until_ms;
	if (until_ms != 0) {
		health_retain(health);
		entry->node.own.of[ORDERED_COUNT] = 1;
		ordered_insert(&tally->opened, &entry->node, compare_opened);
	}
	if (was_open)
		health_release(health);
}

/* A sum that stays the same must not dip meanwhile, or a key could change its zone. */
static void
set_closed_weight(struct tally *tally, struct tally_entry *entry, struct tally_role role,
                  uint32_t weight)
{
	atomic_uint_fast64_t *from =
		&tally->closed_weights[entry->role.is_remote][entry->role.is_suspect];
	atomic_uint_fast64_t *to = &tally->closed_weights[role.is_remote][role.is_suspect];

	if (from == to) {
		*to += (uint64_t)weight - entry->closed_weight;
	} else {
		*to += weight;
		*from -= entry->closed_weight;
	}
	entry->closed_weight = weight;
	entry->role = role;
}

static void
count_as(struct tally *tally, struct health *health, struct tally_role role)
{
	set_closed_weight(tally, &health->tally, role,
	                  breaker_is_closed(&health->breaker) ? role.weight : 0);
	set_open_until(tally, health,
	               role.is_present ? breaker_open_until_ms(&health->breaker) : 0);
}

void
tally_set_role(struct tally *tally, struct health *health, struct tally_role role)
{
	pthread_mutex_lock(&tally->mutex);
	count_as(tally, health, role);
	pthread_mutex_unlock(&tally->mutex);
}

void
tally_refresh(struct tally *tally, struct health *health)
{
	pthread_mutex_lock(&tally->mutex);
	count_as(tally, health, health->tally.role);
	pthread_mutex_unlock(&tally->mutex);
}

static bool
is_open_at(const struct ordered_node *node, uint64_t now_ms)
{
	return now_ms < health_of(node)->tally.open_until_ms;
}

size_t
tally_open_count(struct tally *tally, uint64_t now_ms)
{
	struct ordered_sums sums;

	pthread_mutex_lock(&tally->mutex);
	sums = ordered_prefix(tally->opened, is_open_at, now_ms);
	pthread_mutex_unlock(&tally->mutex);
	return (size_t)sums.of[ORDERED_COUNT];
}
