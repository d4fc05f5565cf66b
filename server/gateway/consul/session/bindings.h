/*
 * The checks and nodes that sessions depend on (see session.h), and the rule for when one of them
 * has failed.  This module does no I/O.
 */
#ifndef SERVER_GATEWAY_CONSUL_SESSION_BINDINGS_H
#define SERVER_GATEWAY_CONSUL_SESSION_BINDINGS_H

#include <cjson/cJSON.h>

#include "server/gateway/catalog/index.h"
#include "shared/base/hash_map.h"

struct session_binding {
	struct hash_entry by_record;
	char *service, *name; /* of the record */
	char *check;          /* NULL: the record only has to exist */
	uint64_t revision;    /* the binding held at this revision */
	uint64_t since_ms;    /* of the check's status then; 0: unknown */
	uint64_t lease;       /* of the session */
};

/* Bind SESSION to the check with CHECK_ID of INSTANCE, or to INSTANCE itself if that is NULL. */
void session_bind(cJSON *session, const struct catalog_instance *instance, const char *check_id);

/* Return true if the check is there and not critical.  INSTANCE may be NULL.  Mass-expiry
 * protection does not count: it keeps instances in use, but must not keep a lock held. */
bool session_binding_holds(const struct catalog_instance *instance, const char *check_id);

/* Add the bindings of SESSION, whose node has STAT, to TABLE, and return them and their number. */
struct session_binding *session_bindings_add(struct hash_map *table, const cJSON *session,
                                             const struct synod_stat *stat, size_t *count);
void session_bindings_remove(struct hash_map *table, struct session_binding *bindings,
                             size_t count);

/* Call ON_BROKEN, which must not change TABLE, for each binding that TRANSITIONS break. */
void session_bindings_apply(const struct hash_map *table,
                            const struct catalog_transition *transitions, size_t count,
                            void (*on_broken)(void *context, const struct session_binding *binding),
                            void *context);

/* Return true if RECORD alone shows that nothing has happened to BINDING since it was made. */
bool session_binding_is_unchanged(const struct session_binding *binding,
                                  const struct catalog_instance *record);

/* Return true if BINDING held throughout CHANGES, the history of its record. */
bool session_binding_survives(const struct session_binding *binding,
                              const struct synod_change *changes, size_t count);

#endif
