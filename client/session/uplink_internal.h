/* Internal to the uplink: what its three source files share. */
#ifndef CLIENT_SESSION_UPLINK_INTERNAL_H
#define CLIENT_SESSION_UPLINK_INTERNAL_H

#include "client/session/uplink.h"

static inline bool
uplink_is_connected(const struct uplink *uplink)
{
	return uplink->state == UPLINK_HANDSHAKE || uplink->state == UPLINK_UP;
}

/* ---- uplink.c ---- */

void uplink_dial(struct uplink *uplink, uint64_t now_us);
void uplink_dial_hedge(struct uplink *uplink, uint64_t now_us);
void uplink_drop_hedge(struct uplink *uplink);

/* Record the failure, close the connection, and move on to the next endpoint. */
void uplink_fail(struct uplink *uplink, int error, const char *why, uint64_t now_us);

/* ---- uplink_frames.c ---- */

void uplink_go_up(struct uplink *uplink, uint64_t now_us);
int uplink_on_frame(struct connection *connection, const struct frame *frame);

/* Append a PING or PONG to the output. */
void uplink_write_number(struct uplink *uplink, uint8_t type, uint64_t number);

/* ---- uplink_timers.c ---- */

uint64_t uplink_heard_us(const struct uplink *uplink);
void uplink_fail_timeout(struct uplink *uplink, uint64_t now_us);

#endif
