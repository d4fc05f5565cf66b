/*
 * What the files of the registry share.
 *
 * One rule applies: the members hold exactly the entries that they have accepted, with the status
 * of each monitor.  A sync finds the differences, and updates remove them.
 *
 * The registry has one call to a member in flight, and adds or removes no entry meanwhile.  So
 * requests stay in order, and the response to a sync reflects every accepted entry.
 */
#ifndef SERVER_AGENT_REGISTRY_STATE_H
#define SERVER_AGENT_REGISTRY_STATE_H

#include "server/agent/forward/request.h"
#include "server/agent/registry/entries.h"
#include "server/agent/registry/registry.h"

#define REGISTRY_TEXT_SIZE 128
#define REGISTRY_SYNC_MS   10000 /* also the longest pause between two attempts */

enum registry_phase {
	REGISTRY_UNSYNCED, /* updates and checks wait for the first sync */
	REGISTRY_STARTING, /* the checks wait, because the files may have changed them */
	REGISTRY_RUNNING,
};

enum node_state {
	NODE_JOINING, /* a sync creates the node */
	NODE_JOINED,
	NODE_REMOVED, /* by an operator */
	NODE_IN_USE,  /* by another agent; updates wait */
};

struct registry_request {
	TAILQ_ENTRY(registry_request) link;
	struct agent_request *http;
	const struct registry_route *route;
	uint64_t arrived_ms;
};

struct registry {
	struct agent *agent;
	enum registry_phase phase;
	struct monitors monitors;
	char current_boot[REGISTRY_TEXT_SIZE];
	uint64_t review_ms; /* when to look for the next step */
	uint64_t resume_ms; /* after a failure, updates pause until then */

	/* Stored in the data directory. */
	struct entries accepted;
	char generation[REGISTRY_TEXT_SIZE], boot[REGISTRY_TEXT_SIZE]; /* at the last sync */
	uint64_t synced_ms;                                            /* likewise, in Unix time */

	/* The call in flight. */
	struct call *call;
	struct entry *subject; /* of a registration or a report */

	struct {
		uint64_t due_ms;
		struct store_write *write; /* in flight */
		unsigned char digest[32];  /* of the file's contents */
	} store;

	struct {
		struct entries proposed;
		cJSON *node_meta;
		bool is_reload_due;
	} files;

	struct {
		uint64_t due_ms;
		uint64_t sequence; /* the last one sent, also with a report */
		enum node_state node;
		cJSON *unwanted[2]; /* by kind: arrays of the IDs to remove */
		/* By kind: maps each ID that an unanswered request may still remove to the time of
		 * that. */
		cJSON *in_doubt[2];
		bool is_minimal; /* the members have just refused a complete request */
		bool has_failed;
		char problem[AGENT_WHY_SIZE]; /* the last one in the log */
	} sync;

	struct {
		TAILQ_HEAD(, registry_request) waiting;
		size_t count;
		struct registry_request *current;
		struct entries proposed;    /* by the current request */
		char error[AGENT_WHY_SIZE]; /* its result, once a member has accepted it */
	} requests;
};

/* ---- registry.c ---- */

/* Send BODY to TARGET.  DONE gets the registry. */
void registry_call(struct registry *registry, const char *target, const char *credentials,
                   bool has_key, struct slice body, call_done *done);

/* Every call's callback begins with this.  Returns the registry. */
struct registry *registry_end_call(void *context, const struct call_response *response);

/* Return a higher number than any that the members have seen from this agent. */
uint64_t registry_next_sequence(struct registry *registry);

/* ---- store.c ---- */

bool store_load(struct registry *registry, char why[AGENT_WHY_SIZE]);
/* Have the state written soon. */
void store_schedule(struct registry *registry);
/* Start writing the state, unless it is unchanged. */
void store_start(struct registry *registry);
/* Wait for the write in flight, if there is one. */
void store_wait(struct registry *registry);

/* ---- files.c ---- */

/* Propose the definitions of CONFIG, and withdraw those that it no longer has.  If one is invalid,
 * change nothing and return false. */
bool files_apply(struct registry *registry, const struct agent_config *config,
                 char why[AGENT_WHY_SIZE]);
/* The same for the present contents of the directory.  An error is logged too. */
bool files_reload(struct registry *registry, char why[AGENT_WHY_SIZE]);
/* Return true while a definition has not been sent once. */
bool files_are_pending(const struct registry *registry);

/* ---- sync.c ---- */

void sync_start(struct registry *registry);
/* Forget the accepted ENTRY, and have the members remove it. */
void sync_withdraw(struct registry *registry, struct entry *entry);
/* Record whether a request to remove ID got no response.  If the ID is registered again and then
 * disappears, that counts as a loss. */
void sync_set_in_doubt(struct registry *registry, enum agent_definition_kind kind, const char *id,
                       bool is_in_doubt);
/* Join and register everything again. */
void sync_assume_loss(struct registry *registry);

/* ---- updates.c ---- */

/* Return the entry whose update is due first, or NULL. */
struct entry *updates_next(const struct registry *registry);
/* Register ENTRY, or report its status. */
void updates_start(struct registry *registry, struct entry *entry);
void updates_schedule(struct registry *registry, struct entry *entry);
/* Record that the members have accepted ENTRY of TABLE, with its checks there. */
void updates_accept(struct registry *registry, struct entries *table, struct entry *entry);
/* Have the accepted ENTRY, which may be NULL, registered again; a check with its service. */
void updates_assume_loss(struct registry *registry, struct entry *entry);

/* ---- requests.c ---- */

bool requests_intercept(void *context, struct agent_request *http);
/* Relay the first waiting request, or refuse it. */
void requests_start(struct registry *registry);
/* Respond to the current request, which a member has accepted. */
void requests_finish(struct registry *registry);
/* Fail the requests that have waited since ARRIVED_MS or longer. */
void requests_fail_waiting(struct registry *registry, uint64_t arrived_ms, const char *why);
/* Return true if the current request is a reload. */
bool requests_is_reloading(const struct registry *registry);

#endif
