/*
 * A table of services and checks.  No I/O.
 *
 * Each check is an entry of its own, also if it was defined inside its service, because it can be
 * replaced or removed alone.
 */
#ifndef SERVER_AGENT_REGISTRY_ENTRIES_H
#define SERVER_AGENT_REGISTRY_ENTRIES_H

#include <sys/queue.h>

#include "server/agent/config/config.h"
#include "server/agent/registry/monitor.h"
#include "shared/base/hash_map.h"

#define ENTRY_SERVICE AGENT_DEFINITION_SERVICE
#define ENTRY_CHECK   AGENT_DEFINITION_CHECK

enum entry_state {
	ENTRY_PROPOSED,   /* the members have not accepted this definition */
	ENTRY_REGISTERED, /* they have it */
	ENTRY_LOST,       /* they have accepted it, but may now have none or another */
};

struct entry {
	TAILQ_ENTRY(entry) link;
	struct hash_entry by_id;
	enum agent_definition_kind kind;
	const char *id;
	const char *service_id;      /* of a check; "" for a node's check and for a service */
	cJSON *body;                 /* registers this entry alone */
	char *text;                  /* the same, printed */
	char *credentials;           /* of the registration, or NULL */
	char *origin;                /* FILE:LINE, or NULL if it came from the API */
	struct consul_checks parsed; /* of a check: one item */
	struct monitor monitor;

	enum entry_state state;
	/* When to send its status if it is registered, or else its definition; or DEADLINE_NEVER.
	 */
	uint64_t due_ms;
	unsigned failures; /* of those requests, in a row */
	unsigned refusal;  /* the status of a member's last response, if that was an error */
	bool is_listed;    /* in the response to the last sync */
};

struct entries {
	TAILQ_HEAD(, entry) list;
	struct hash_map by_id;
	size_t size_bytes;
};

/* The body may remove the current entry, but no other. */
#define ENTRIES_EACH(item, table)                                                                  \
	for (struct entry *item = TAILQ_FIRST(&(table)->list), *item##_next = NULL;                \
	     item != NULL && (item##_next = TAILQ_NEXT(item, link), 1); item = item##_next)

void entries_init(struct entries *table);
void entries_clear(struct entries *table);

/* Parse the registration BODY, and add proposed entries for it and its checks.  Returns the first,
 * or NULL with ERROR.  A script is refused unless there is an ORIGIN. */
struct entry *entries_add(struct entries *table, enum agent_definition_kind kind, const cJSON *body,
                          const char *credentials, const char *origin,
                          struct definition_error *error);

struct entry *entries_find(const struct entries *table, enum agent_definition_kind kind,
                           const char *id);

/* Free ENTRY.  The checks of a service stay. */
void entries_remove(struct entries *table, struct entry *entry);

/* Move ENTRY to the table TO, where it replaces any with its ID.  An equal one stays instead, with
 * its monitor, and takes the credentials and origin.  Returns the entry in TO. */
struct entry *entries_move(struct entries *from, struct entry *entry, struct entries *to);

/* Return false with ERROR if TABLE would exceed its limits with the entries of ADDED. */
bool entries_have_space(const struct entries *table, const struct entries *added,
                        struct definition_error *error);

/* Return the allocated request that registers ENTRY with its checks in TABLE.  A check that is in
 * ACCEPTED loses its initial Status, which may have become wrong. */
char *entries_encode(const struct entries *table, const struct entry *entry,
                     const struct entries *accepted);

/* Return true if ENTRY is a check of OWNER. */
bool entry_belongs_to(const struct entry *entry, const struct entry *owner);

bool entry_has_credentials(const struct entry *entry, const char *credentials);

/* Return "service" or "check". */
const char *entry_kind_name(enum agent_definition_kind kind);

#endif
