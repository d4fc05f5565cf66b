/* The origin of health checks: where the client that registers them runs. */
#ifndef SERVER_MEMBER_ORIGIN_H
#define SERVER_MEMBER_ORIGIN_H

#include "shared/net/address.h"
#include "shared/protocol/protocol.h"

struct client;
struct member;

/*
 * Replace the `address` and `member` arguments of the REGISTER in REQUEST by the origin of CLIENT
 * (shared/protocol/check_nodes.h).  The new body is in member->body.
 *
 * A write must use up its sequence number, so a refusal travels through the log: the address is
 * left out, and the operation fails when it is applied.
 */
void origin_stamp(struct member *member, const struct client *client, struct request *request);

/* Write the numeric host of CLIENT's connection in canonical form; empty if it has none. */
void origin_peer_host(const struct client *client, char text[ADDRESS_HOST_MAX + 1]);

/* The same, but a gateway may name its own client in SUPPLIED. */
void origin_client_host(const struct member *member, const struct client *client,
                        struct slice supplied, char text[ADDRESS_HOST_MAX + 1]);

#endif
