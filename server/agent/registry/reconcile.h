/*
 * Compares the stored registrations with those that the members list.  No I/O.
 *
 * The stored ones are the truth: the members get whatever they lack, for whichever reason, and lose
 * whatever the agent lacks.
 */
#ifndef SERVER_AGENT_REGISTRY_RECONCILE_H
#define SERVER_AGENT_REGISTRY_RECONCILE_H

#include "server/agent/registry/entries.h"

struct listing {
	const cJSON *services;  /* an array of IDs */
	const cJSON *checks;    /* maps IDs to statuses */
	bool is_new_generation; /* the listed definitions may be outdated */
};

enum reconcile_action {
	RECONCILE_REGISTER,      /* send the definition; that of a check with its service */
	RECONCILE_REPORT,        /* send the status */
	RECONCILE_ADOPT,         /* take the listed status of a TTL check */
	RECONCILE_MARK_CRITICAL, /* start the period of DeregisterCriticalServiceAfter */
	RECONCILE_DEREGISTER,    /* forget the entry, and have the members remove it */
	RECONCILE_REMOVE,        /* have the members remove the ID */
};

struct reconcile_step {
	enum reconcile_action action;
	enum agent_definition_kind kind;
	const char *id;
	struct entry *entry; /* NULL if the agent lacks it */
};

struct reconcile_plan {
	struct reconcile_step *steps; /* none for an entry follows its deregistration */
	size_t count, capacity;
};

/* Return the steps, which the caller frees.  Of STORED, only each entry's `listed` changes. */
struct reconcile_plan reconcile(const struct entries *stored, const struct listing *listing,
                                uint64_t now_ms);

#endif
