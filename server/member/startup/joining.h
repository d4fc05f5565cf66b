/*
 * Joining: how a new machine becomes a member of an ensemble that is there.
 *
 * `synod member add` has made a place for its name, with a token.  The machine draws
 * the id of its disk, keeps it in DATA/joining, and asks any member with JOIN, again and
 * again, until the configuration that comes back has it as a learner.  Only then it makes
 * its promise files, for that configuration, and starts like any other member.
 *
 * The id is on the disk before anybody hears of it, so whatever interrupts this, the next
 * try is one of the same disk.  It goes before the member starts: whoever finds no promise
 * files later must not take the place again.
 */
#ifndef SERVER_MEMBER_JOINING_H
#define SERVER_MEMBER_JOINING_H

#include "server/namespace/membership/configuration.h"
#include "server/storage/disk.h"
#include "shared/base/clock.h"
#include "shared/net/transport.h"

/* A join fails when all members have refused its connections for this long.  It waits without a
 * limit for an ensemble that is slow or has no quorum. */
#define JOINING_PATIENCE_MS 60000

struct joining {
	struct transport *transport; /* to the port of clients */
	struct clock *clock;
	const char *members; /* "HOST:PORT,...": where they listen for clients */
	const char *name;
	const char *token;
	const char *software;
	/* Asked again and again: true ends it. */
	bool (*is_given_up)(void);
};

/* SYNOD_OK, with this member a learner of CONFIGURATION; else WHY (MEMBER_WHY_SIZE bytes) says what
 * to do.  Blocks. */
int joining_ask(const struct joining *joining, const uint8_t disk_id[DISK_ID_SIZE],
                struct configuration *configuration, char *why);

struct question;

/* Ask QUESTION, which needs no actor or handler, and block until it is settled. */
void joining_put(struct question *question, struct clock *clock);

/* The id in DATA/joining, made if there is none.  SYNOD_OK, NO_SPACE or IO. */
int joining_disk_id(struct disk *disk, const char *data, struct clock *clock,
                    uint8_t disk_id[DISK_ID_SIZE]);
/* Remove it, durably, if it is there. */
int joining_forget(struct disk *disk, const char *data);

#endif
