/*
 * Finds the instance for a service ID or a check ID in the catalog index (match.h).
 *
 * Only instances that the user may read count, so no response depends on the others.
 *
 * Claims.  When a host's instance is gone, its next request must not reach another host's instance
 * with the same ID.  So when an ID is in use more than once, each registration and deregistration
 * leaves a claim: the node CLAIMS_PATH/HASH(kind, host, ID), which lasts 30 days.  A host with a
 * claim reaches only its own instance.  Hosts behind one proxy cannot be told apart, so the claim
 * of a deregistration names the member, where a repeated deregistration then has no effect.  A host
 * that deregisters another host's instance is an operator: its claim is "*", and it still reaches
 * the instance of each member through that member.
 */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_LOOKUP_H
#define SERVER_GATEWAY_CONSUL_AGENT_LOOKUP_H

#include "server/gateway/consul/agent/match.h"
#include "server/gateway/consul/agent/request.h"

#define CLAIMS_PATH "/consul/claims"

/* The text of the 409 response; it takes the ID. */
#define AGENT_AMBIGUOUS_FORMAT                                                                     \
	"the ID \"%.512s\" is ambiguous: several instances have it.  Send the request from the "   \
	"host "                                                                                    \
	"that registered yours, to the member that took the registration, or use "                 \
	"/v1/catalog/deregister"

enum agent_id_kind {
	AGENT_SERVICE_ID,
	AGENT_CHECK_ID,
};

/* Valid as long as the view.  A zeroed list is empty. */
struct agent_candidates {
	struct agent_candidate *items;
	size_t count, capacity;
};

/* Collect the instances that have ID, and that GRANT (NULL: any) lets the user read. */
void agent_candidates_find(struct agent_candidates *candidates, const struct catalog_view *view,
                           const struct catalog_grant *grant, const struct agent_client *client,
                           enum agent_id_kind kind, const char *id);
void agent_candidates_fini(struct agent_candidates *candidates);

/* Return the check of INSTANCE that has ID, or NULL. */
const struct catalog_check *agent_check_of(const struct catalog_instance *instance, const char *id);

/* Match ID without regard to claims.  *INSTANCE is NULL if there is none, or if ID is ambiguous. */
enum agent_match_kind agent_resolve(const struct catalog_view *view,
                                    const struct catalog_grant *grant,
                                    const struct agent_client *client, enum agent_id_kind kind,
                                    const char *id, const struct catalog_instance **instance);

/* Return the check that a request of EXCHANGE to /v1/agent would mean by ID, or NULL if there is
 * none, or if ID is ambiguous.  Without a GRANT, all checks count. */
const struct catalog_check *agent_find_check(const struct exchange *exchange,
                                             const struct catalog_view *view,
                                             const struct catalog_grant *grant, const char *id);

/* INSTANCE is NULL if the client has none. */
typedef void agent_found(struct agent_request *request, const struct catalog_instance *instance);

enum agent_purpose {
	AGENT_REPORT,   /* or another change that takes nothing out of service */
	AGENT_WITHDRAW, /* a deregistration, or maintenance */
};

/* Find the instance that has request->id, and call FOUND.  The request ends instead if the ID is
 * ambiguous, or if request->legacy has to serve it. */
void agent_find(struct agent_request *request, enum agent_id_kind kind, enum agent_purpose purpose,
                agent_found *found);

/* Find the instance that the registration request->service replaces, and call FOUND. */
void agent_find_replaced(struct agent_request *request, agent_found *found);

/* Add the notes for the claims on ID, if an instance other than OWN (may be NULL) has it too. */
void agent_claim(struct agent_request *request, enum agent_id_kind kind, const char *id,
                 const struct catalog_instance *own, bool is_deregistration);

#endif
