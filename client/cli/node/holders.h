/* Finds and describes the holders of a lock, or of a key that a Consul session holds. */
#ifndef CLIENT_CLI_HOLDERS_H
#define CLIENT_CLI_HOLDERS_H

#include "client/cli/cli.h"
#include "client/cli/util/units.h"
#include "client/json/consul_lock.h"

#define HOLDER_SINCE_SIZE (UNIT_TEXT_SIZE + 2)

/* Zero it to initialize. */
struct holders {
	const struct synod_node **nodes; /* each with its value and owner */
	size_t count;
	struct synod_result *contenders, *key, *key_lock;
	const struct synod_result *failure; /* after an error: one of those, or NULL */
	struct consul_lock consul;
};

/* Add the holders of the node at PATH.  Each request takes at most TIMEOUT_MS; 0 is the handle's
 * default.  Returns an error of the library. */
int holders_read(struct synod *synod, const char *path, unsigned timeout_ms,
                 struct holders *holders);
/* The same for the Consul session only. */
int holders_read_consul(struct synod *synod, const char *path, unsigned timeout_ms,
                        struct holders *holders);
void holders_fini(struct holders *holders);

/* Return TEXT with the time since which CONTENDER holds or waits.  It starts with "<=" if only an
 * upper bound is known. */
const char *holder_since(char text[HOLDER_SINCE_SIZE], const struct synod_stat *contender);

/* Return a phrase that says who holds the lock, to be freed; or NULL if that is not known. */
char *holders_describe(const struct holders *holders);

/* Print the holders, of which there is at least one, of the node LOCK at PATH. */
void holders_print(const struct cli *cli, const char *path, const struct synod_stat *lock,
                   const struct holders *holders);

/* Return true while a lock delay keeps LOCK from being granted. */
bool lock_is_delayed(const struct synod_stat *lock);

#endif
