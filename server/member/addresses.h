/*
 * Peer addresses that the operator changes in the `peers` setting.
 *
 * An entry of `peers` is an edit if it differs from the agreed address and has not had its effect
 * yet (server/storage/used_peers.h).  So an entry that `synod member move` has overtaken is none.
 *
 *   1. A member dials the others at their edited addresses (server/network/peer/address_book.h). If
 * its own entry is an edit, it listens there and announces the move in FACTS.
 *   2. The leader records the announced moves (server/namespace/membership/readdress.h).  A
 * member's address changes only at its own request, and only if its certificate is valid for the
 * new one.
 *   3. An edit ends when the agreed address becomes the same, or is changed to another one.
 *
 * If `peers` keeps no address of the membership, either all members have moved, or this disk is a
 * copy and the originals still run.  The two cases look the same, so the agreed addresses of all
 * other members become former ones: they are not dialled, and the client addresses recorded with
 * them are not given to clients.  The mark is durable.  It ends when the member's agreed address
 * changes, when `peers` has that address again, or when the member connects and reports it.
 *
 * The leader records its marks in the membership, so a member that joins
 * or rejoins has them before it dials anything.  While a mark is not recorded, the leader admits
 * none.
 *
 * Without `peers`, the sign of a copy is that the machine no longer has the member's agreed
 * address. The other addresses then count as former ones for as long as that lasts.  After `synod
 * member move`, the others connect to this member, and it learns its new address.
 *
 * Addresses never decide who a peer is; the ensemble, member and disk ids and the certificate do.
 */
#ifndef SERVER_MEMBER_ADDRESSES_H
#define SERVER_MEMBER_ADDRESSES_H

#include "server/network/peer/address_book.h"
#include "server/network/peer/links.h"
#include "shared/protocol/fields.h"

#define ADDRESSES_FACT_COUNT 2

struct member;
struct operation;
struct peer_facts;

/* Find the edits, and create member->links from OPTIONS at the address that follows from them.
 * Results are those of links_new().  The caller frees member->addresses. */
int addresses_open_links(struct member *member, struct links_options *options, char *why);

const struct address_book *addresses_book(const struct member *member);
/* Return the address at which the other members should reach this one. */
const char *addresses_own(const struct member *member);
/* The same, but "" if the membership's address for this member is one that it has never had. */
const char *addresses_reported(const struct member *member);

/* Call when identity.members has changed. */
void addresses_on_members(struct member *member);

/* On the leader: return false, and explain it in WHY, if a new member might dial a former address.
 */
bool addresses_allow_join(const struct member *member, char *why, size_t size);

/* On the leader: return false if CHANGE moves a running member to an address at which it would
 * refuse to start. */
bool addresses_allow_move(const struct member *member, const struct operation *change);

/* Append the last ADDRESSES_FACT_COUNT fields of the FACTS for PEER to OUT. */
void addresses_encode_facts(const struct member *member, uint64_t peer, struct buffer *out);
/* Read these fields into FACTS, which has the peer address.  Returns false if they are malformed.
 */
bool addresses_decode_facts(struct fields *fields, struct peer_facts *facts);
/* Call before FACTS replace those of PEER.  Returns true if PEER must be sent new FACTS. */
bool addresses_on_facts(struct member *member, uint64_t peer, struct peer_facts *facts);

void addresses_tick(struct member *member);

#endif
