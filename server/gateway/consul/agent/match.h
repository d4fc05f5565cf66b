/*
 * Decides which instance a request to /v1/agent means.  No I/O.
 *
 * In Consul an ID is unique per agent, and each host has an agent.  Here any member serves any
 * client, so several instances can have the ID of a request.  The caller's host takes the place of
 * the agent: a client reaches the instance that its host registered through every member.  Other
 * clients reach the instance that this member took, or the only one with that ID.
 */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_MATCH_H
#define SERVER_GATEWAY_CONSUL_AGENT_MATCH_H

#include <stdbool.h>
#include <stddef.h>

struct catalog_instance;

struct agent_caller {
	const char *member; /* the member that received the request */
	const char *host;
};

/* An instance that has the service ID or the check ID of a request. */
struct agent_candidate {
	const struct catalog_instance *instance;
	const char *node;
	const char *host; /* "": unknown, as in the records of release 0.2.0 */
	const char *address;
	unsigned port;
	bool has_generic_id; /* see agent_id_is_generic() */
};

enum agent_match_kind {
	AGENT_MATCH_NONE,
	AGENT_MATCH_EXACT,   /* the caller's, through this member; for a registration, any member */
	AGENT_MATCH_HOST,    /* the caller's host registered it through another member */
	AGENT_MATCH_FOREIGN, /* another host registered it */
	AGENT_MATCH_AMBIGUOUS,
};

struct agent_match {
	enum agent_match_kind kind;
	const struct agent_candidate *candidate; /* NULL: none, or ambiguous */
};

/* Return true if every host that runs SERVICE is likely to choose ID: it is the name of the
 * service, with or without the port. */
bool agent_id_is_generic(const char *id, const char *service, unsigned port);

/* Return true if the caller's host registered CANDIDATE, or is its address. */
bool agent_is_from_caller(const struct agent_caller *caller,
                          const struct agent_candidate *candidate);

/* Find the instance that a report, a change or a read means. */
struct agent_match agent_match(const struct agent_caller *caller,
                               const struct agent_candidate *candidates, size_t count);

/* Find the instance that a registration at ADDRESS and PORT replaces: EXACT, FOREIGN or NONE. */
struct agent_match agent_match_registration(const struct agent_caller *caller, const char *address,
                                            unsigned port, const struct agent_candidate *candidates,
                                            size_t count);

/* Return true if A and B are two records of one instance.  That happens when two members take a
 * client's first registration at the same time, or when it registered with several members of
 * release 0.2.0. */
bool agent_is_duplicate(const struct agent_candidate *a, const struct agent_candidate *b);

#endif
