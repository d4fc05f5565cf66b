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

#define ENTRY_SERVICE   AGENT_DEFINITION_SERVICE
#define ENTRY_CHECK     AGENT_DEFINITION_CHECK

#define ENTRIES_MAX     4096
#define ENTRIES_MAX_MIB 16

/* The members' TTL is this much longer, so that a report has time to reach another one. */
#define TTL_MARGIN_MS 2000

enum entry_state {
	ENTRY_PROPOSED,   /* the members have not accepted this definition */
	ENTRY_REGISTERED, /* they have it */
	ENTRY_LOST,       /* they have accepted it, but may now have none or another */
};

/* The last report to a TTL check, or its initial status. */
struct ttl_report {
	enum synod_health status;
	char *output; /* NULL: there is none */
	uint64_t arrived_ms, expires_ms;
	/* Without a report by then, the program has failed.  0: the members know that it has. */
	uint64_t overdue_ms;
	bool is_certain; /* it came through this agent, and the members can have no later one */
	bool is_undelivered;
	bool is_foreign;   /* undelivered, and from another token than the registration's */
	char *credentials; /* of a foreign report, which only they may deliver */
};

struct entry {
	struct entries *table;
	TAILQ_ENTRY(entry) link;
	struct hash_entry by_id;
	enum agent_definition_kind kind;
	const char *id;
	const char *name;            /* of a service */
	const char *service_id;      /* of a check; "" for a node's check and for a service */
	cJSON *body;                 /* registers this entry alone */
	char *text;                  /* the same, printed */
	char *credentials;           /* of the registration, or NULL */
	char *origin;                /* FILE:LINE, or NULL if it came from the API */
	struct consul_checks parsed; /* of a check: one item */
	struct monitor monitor;
	struct ttl_report report;
	uint64_t critical_ms; /* since when the check is critical, or DEADLINE_NEVER */
	/* Of a service, still to be delivered: the reason to enable it, false, or NULL. */
	cJSON *maintenance;
	bool replaces_checks; /* a proposed service keeps no other checks */
	bool is_shown;        /* in the response that access.c is reading */
	bool is_released;     /* a member has accepted its deregistration by another token */

	enum entry_state state;
	/* When to send its status or maintenance if it is registered, or else its definition; or
	 * DEADLINE_NEVER. */
	uint64_t due_ms;
	unsigned failures; /* of those requests, in a row */
	unsigned refusal;  /* the status of a member's last response, if that was an error */
	struct entry_listing {
		bool exists, is_deregistered;
		bool has_failed; /* a service that is deregistered because of a check */
		enum synod_health status;
	} listed; /* what the last reconcile() found */
};

struct entries {
	TAILQ_HEAD(, entry) list;
	struct hash_map by_id;
	size_t size_bytes;
	struct entries *next; /* in a list of tables */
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

/* TABLE may be NULL. */
struct entry *entries_find(const struct entries *table, enum agent_definition_kind kind,
                           const char *id);

/* Free ENTRY.  The checks of a service stay. */
void entries_remove(struct entries *table, struct entry *entry);

/* Free the checks of SERVICE in TABLE, except those with an ID in KEPT.  Both may be NULL. */
void entries_remove_checks(struct entries *table, const struct entry *service,
                           const struct entries *kept);

/* Move ENTRY to the table TO, where it replaces any with its ID.  An equal one stays instead, with
 * its monitor, and takes the credentials and origin.  Returns the entry in TO. */
struct entry *entries_move(struct entry *entry, struct entries *to);

/* Return false with ERROR if TABLE would exceed its limits with the entries of ADDED. */
bool entries_have_space(const struct entries *table, const struct entries *added,
                        struct definition_error *error);

/* Return the allocated request that registers ENTRY with the checks in its table.  A check that has
 * a status, here or in ACCEPTED, gets the current one in place of its initial Status.  Each TTL
 * gets its margin, and DeregisterCriticalServiceAfter is omitted: only the agent applies it. */
char *entries_encode(const struct entry *entry, const struct entries *accepted, uint64_t now_ms);

/* Give ENTRY the report and the maintenance of OLD, which it replaces, unless it has its own. */
void entry_inherit(struct entry *entry, struct entry *old);

/* ENTRY takes VALUE, which may be NULL. */
void entry_set_maintenance(struct entry *entry, cJSON *value);

/* Return why this host may not probe the target of ENTRY, or NULL.  ALLOWED may be NULL. */
const char *entry_refuse_target(const struct entry *entry, const struct ip_networks *allowed);

/* Return true if ENTRY is a check of OWNER. */
bool entry_belongs_to(const struct entry *entry, const struct entry *owner);

/* Return CREDENTIALS without the name of a header for tokens. */
const char *credentials_token(const char *credentials);

/* Return true if both have the same token, in whichever header, or both are NULL. */
bool credentials_are_equal(const char *a, const char *b);
bool entry_has_credentials(const struct entry *entry, const char *credentials);

/* Return "service" or "check". */
const char *entry_kind_name(enum agent_definition_kind kind);

static inline const struct synod_check_definition *
entry_definition(const struct entry *check)
{
	return &check->parsed.items[0]->definition;
}

/* ---- status.c ---- */

struct check_status {
	enum synod_health status; /* critical without a current result */
	const char *output;
	bool is_certain; /* it overrides what the members have */
};

struct check_status entry_status(const struct entry *check, uint64_t now_ms);

/* Return OLD, which has the ID of CHECK and may be NULL, if its status continues; else CHECK. */
const struct entry *entry_status_source(const struct entry *check, const struct entry *old);

bool entry_has_ttl(const struct entry *entry); /* accepts NULL */
uint64_t entry_ttl_ms(const struct entry *check);

/* Keep track of how long CHECK has been critical. */
void entry_note_status(struct entry *check, enum synod_health status, uint64_t now_ms);

/* Set the status of a TTL check, and restart its TTL. */
void entry_report(struct entry *check, enum synod_health status, const char *output,
                  uint64_t now_ms);

/* Give the program of CHECK a whole TTL from now on to report, unless it has failed. */
void entry_expect_report(struct entry *check, uint64_t now_ms);
bool entry_is_overdue(const struct entry *check, uint64_t now_ms);

/* A client has registered ENTRY.  Restart the period of DeregisterCriticalServiceAfter for the
 * checks of TABLE that are ENTRY or belong to it. */
void entries_restart_critical(struct entries *table, const struct entry *entry, uint64_t now_ms);

/* Say whether the report of CHECK must be delivered with other CREDENTIALS than its own. */
void entry_set_reporter(struct entry *check, bool is_foreign, const char *credentials);

/* Do what a registration does: set the initial status, or restart a TTL that has not expired. */
void entry_restart_ttl(struct entry *check, uint64_t now_ms);

#endif
