/*
 * The sources of the catalog and of load balancing, compiled into the test with two additions.
 * `work` counts their branches, loop iterations and the bytes that they clear or move, and their
 * allocations fail on request.
 */
#ifndef TESTS_UNIT_DISCOVERY_INSTRUMENTED_H
#define TESTS_UNIT_DISCOVERY_INSTRUMENTED_H

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <xxhash.h>

#include "client/discovery/balance/slate.h"
#include "client/discovery/resolver.h"
#include "shared/base/array.h"
#include "shared/protocol/protocol.h"

static uint64_t work;
static uint64_t allocations;
static uint64_t failing_allocation; /* the value of `allocations` that fails; 0: none */

static inline void *
counted_calloc(size_t count, size_t size)
{
	work += count * size / 64;
	return ++allocations == failing_allocation ? NULL : calloc(count, size);
}

static inline void *
counted_memmove(void *to, const void *from, size_t size)
{
	work += size / 64;
	return memmove(to, from, size);
}

static inline bool
counted_array_grow(void *items, size_t item_size, void *capacity, size_t capacity_size,
                   size_t needed)
{
	work += needed * item_size / 64;
	return ++allocations != failing_allocation &&
	       array_grow(items, item_size, capacity, capacity_size, needed);
}

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdangling-else"
/* clang-format off */
#define calloc     counted_calloc
#define memmove    counted_memmove
#define array_grow counted_array_grow
#define if(...)    if (work++, (__VA_ARGS__))
#define while(...) while (work++, (__VA_ARGS__))
#define for(...)   for (__VA_ARGS__) if (false) {} else
/* NOLINTBEGIN */
#include "client/discovery/balance/balance.c"
#undef DRAWS_MAX
#include "client/discovery/balance/ordered.c"
#include "client/discovery/balance/picker.c"
#include "client/discovery/balance/pool.c"
#include "client/discovery/balance/ring.c"
#include "client/discovery/balance/rules.c"
#include "client/discovery/balance/slate.c"
#include "client/discovery/balance/tally.c"
#include "client/discovery/balance/zones.c"
#include "client/discovery/catalog.c"
#include "client/discovery/resolver_ask.c"
#include "client/discovery/resolver_wait.c"
/* NOLINTEND */
#undef calloc
#undef memmove
#undef array_grow
#undef if
#undef while
#undef for
/* clang-format on */
#pragma GCC diagnostic pop

#endif
