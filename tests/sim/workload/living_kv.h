/* Keys of Consul's KV store: what living_kv.c does with them, for check_kv.c. */
#ifndef TESTS_SIM_LIVING_KV_H
#define TESTS_SIM_LIVING_KV_H

#include "tests/sim/workload/living.h"

#define KEYS_ROOT      LIVING_ROOT "/kv"
#define KEYS_LOCK      KEYS_ROOT "/native" /* a native lock among the keys */
#define KEY_COUNT      4
#define KEY_DELAY_MS   1500
#define KEY_NEVER_TEXT "never" /* the value that only failing transactions write */

struct sim_key {
	const char *name, *node;
};

extern const struct sim_key sim_keys[KEY_COUNT];

/* A listing of all keys.  Missing keys are zero. */
struct key_listing {
	uint64_t revision, index;
	uint64_t modified[KEY_COUNT], session[KEY_COUNT];
};

#endif
