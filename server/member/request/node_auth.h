/* The identities with which the requests of a connection are checked against node ACLs. */
#ifndef SERVER_MEMBER_REQUEST_NODE_AUTH_H
#define SERVER_MEMBER_REQUEST_NODE_AUTH_H

#include "server/member/pending/pending.h"

struct member;

/* Give PENDING, which a client has just sent as REQUEST, the identities of its connection. */
void node_auth_stamp(struct pending *pending, const struct request *request);

/* Answer AUTH_ADD at once, so that the next request of the connection has the new identity. */
void node_auth_add(struct member *member, struct pending *pending, const struct request *request);

#endif
