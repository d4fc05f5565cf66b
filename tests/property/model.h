/*
 * The reference model.  It does not predict whether a request succeeds.  From the requests that
 * did, it derives what must be at each path of the profile, and compares that with one replica.
 */
#ifndef TESTS_PROPERTY_MODEL_H
#define TESTS_PROPERTY_MODEL_H

#include "server/namespace/command.h"
#include "shared/protocol/kv_key.h"
#include "tests/property/profile.h"

/* What the requests so far have asked for at one path. */
struct requested {
	uint64_t value;   /* value_digest() */
	uint8_t lifetime; /* enum node_kind */
	uint64_t ttl_ms, written_ms;
	uint64_t consul_holder;
	bool is_automatic; /* the server created the node by itself */
};

struct model_path {
	struct slice path;
	unsigned depth;
	struct buffer key; /* of Consul; a similar one unless `is_key` */
	bool is_key, is_checked;
	struct node_view node; /* after the last command */
	struct requested requested;
	uint64_t last_token;
};

struct model_owner {
	bool deletes_keys; /* a Consul session with the Behavior "delete" */
	bool has_ended;
};

struct model {
	const struct group_member *member;
	struct model_path paths[PATHS_MAX];
	unsigned path_count;
	bool is_enforced; /* before feature level 3, the model only follows the replica */
	uint64_t revision;
	struct buffer owners; /* struct model_owner, by id */
};

struct model_event {
	const struct command *command;
	struct slice user;
	struct outcome outcome;
};

void model_init(struct model *model, const struct profile *profile,
                const struct group_member *member);
void model_fini(struct model *model);
/* Check the effects of a command.  This invalidates the result of its outcome. */
void model_update(struct model *model, const struct model_event *event);
/* Call when nothing is due any more: check that all is gone that had to go. */
void model_check_settled(struct model *model);

/* Return the session or lease ID, valid until the next call. */
struct model_owner *model_owner(struct model *model, uint64_t id);
bool model_permits(const struct model *model, struct slice user, unsigned rights,
                   struct slice path);

#endif
