/* Keys of Consul's KV store: what living_kv.c does with them, for check_kv.c. */
#ifndef TESTS_SIM_LIVING_KV_H
#define TESTS_SIM_LIVING_KV_H

#include "tests/sim/workload/living.h"

#define KEYS_ROOT      LIVING_ROOT "/kv"
#define KEYS_LOCK      KEYS_ROOT "/native" /* a native lock among the keys */
#define KEPT_ROOT      LIVING_ROOT "/kept" /* locks with data or an ACL */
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

/* With LEASE only if the lock is free; with 0 the session waits for it. */
void kv_contend_natively(struct living_client *client, const char *path, uint64_t lease);
void kv_withdraw_natively(struct living_client *client, const char *path);

/* living_lifetime.c */
void lifetime_act(struct living_client *client);
void check_lifetimes(struct living *living);

#endif
