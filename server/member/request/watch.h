/* Requests that start and end watches. */
#ifndef SERVER_MEMBER_REQUEST_WATCH_H
#define SERVER_MEMBER_REQUEST_WATCH_H

#include "server/member/pending/pending.h"

struct member;

void watch_on_request(struct member *member, struct pending *pending,
                      const struct request *request);

/* Continue a WATCH whose read index is SLOT, unless ERROR is set. */
void watch_on_index(struct member *member, struct pending *pending, int error, uint64_t slot);

/* Count the watch that PENDING has started or ended against the client's limits. */
void watch_on_finished(struct pending *pending);

/* Note that CLIENT may get events, until it disconnects. */
void watch_note_client(struct member *member, struct client *client);

/* Stop counting COUNT watches against the limits of CLIENT. */
void watch_return_shares(struct client *client, unsigned count);

#endif
