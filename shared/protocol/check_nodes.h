/*
 * Check nodes: the definitions and TTL markers of an instance's health checks.
 *
 * The check nodes of the record /services/SERVICE/ID are /synod/checks/SERVICE/ID/NAME.  Only
 * REGISTER writes them, in the same revision as the record.  They are deleted in the revision that
 * deletes the record.  A persistent check node is a *definition*; a leased one is a *marker*, which
 * also disappears when its lease ends.  The data of both is
 *
 *     HOST [ " " MEMBER ] "\n" CONTENT
 *
 * The first line is the origin, set by the member that received the request.  HOST alone is the
 * numeric address of the client.  With MEMBER, the client ran on the host of that member, and HOST
 * is the member's advertised host, which can be a name.  CONTENT is opaque to the ensemble.
 *
 * The `checks` argument of REGISTER holds a packed array of changes: [action, name, content,
 * lease].
 */
#ifndef SHARED_PROTOCOL_CHECK_NODES_H
#define SHARED_PROTOCOL_CHECK_NODES_H

#include "shared/protocol/pack.h"

#define CHECK_NODES_PATH "/synod/checks"
#define SERVICES_PATH    "/services"
/* Where the members that run checks coordinate.  Only the user ACCESS_ENSEMBLE may write there. */
#define CHECKERS_PATH            "/synod/checkers"

#define CHECK_CONTENT_SIZE_MAX   (64U << 10)
#define CHECK_NODES_PER_KIND_MAX 32      /* definitions of one instance; the same for markers */
#define CHECK_NODES_MAX          1000000 /* in the ensemble */
#define CHECK_CHANGES_MAX        128     /* in one REGISTER */
#define CHECK_ORIGIN_PART_MAX    255     /* bytes of HOST, and of MEMBER */

enum check_node_action {
	CHECK_NODE_SET = 0,    /* create or replace; an identical node is not rewritten */
	CHECK_NODE_REMOVE = 1, /* a missing node is no error */
	CHECK_NODE_KEEP = 2,   /* exempt from `replaces_checks`; a missing node is no error */
};

struct check_node_change {
	uint8_t action;       /* enum check_node_action */
	struct slice name;    /* one path component */
	struct slice content; /* SET; may be absent */
	uint64_t lease;       /* SET: a marker on this lease; 0: a definition */
};

/* The data of a check node.  The slices point into that data. */
struct check_node {
	struct slice host;
	struct slice member; /* empty unless the origin is a member's own host */
	struct slice content;
};

void check_node_encode(struct buffer *out, const struct check_node *node);
/* Return false if DATA has no origin line. */
bool check_node_decode(struct slice data, struct check_node *node);

void check_changes_encode(struct buffer *out, const struct check_node_change *changes,
                          uint32_t count);

/*
 * Decode and validate PACKED into CHANGES, which has room for CHECK_CHANGES_MAX.  Absent bytes are
 * an empty list.  Returns SYNOD_OK, or an error with a static text in *WHY.
 */
int check_changes_decode(struct slice packed, struct check_node_change *changes, uint32_t *count,
                         const char **why);

/* Return true if PATH has the form /services/SERVICE/ID. */
bool check_is_record_path(struct slice path);
/* Return true for CHECKERS_PATH and its descendants. */
bool check_is_checkers_path(struct slice path);

#endif
