/*
 * Follows a claim while a command works on its item.
 *
 * The command may acknowledge the item itself, which also ends the claim.  So the claim counts as
 * lost only if the item has outlasted it.
 */
#ifndef CLIENT_CLI_CLAIM_H
#define CLIENT_CLI_CLAIM_H

#include "client/synod.h"

struct claim;

/* Follow the claim of SESSION with TOKEN on ITEM, a child of QUEUE. */
struct claim *claim_new(struct synod *synod, const char *queue, const char *item, uint64_t token,
                        uint64_t session);
void claim_free(struct claim *claim);

/* Return for how long no other worker can get the item: UINT_MAX once it is finished.  This does
 * not block.  Call it regularly, because it also looks for the end of the claim. */
unsigned claim_remaining_ms(struct claim *claim);

/* Return true if the item is known to be gone.  This may wait for a read. */
bool claim_is_finished(const struct claim *claim);

#endif
