/*
 * The keeper: the actor that writes down what disks have been said to hold, see
 * pledges.c.  That can take as long as the disk likes, and nobody waits for it.
 */
#ifndef SERVER_WORKER_KEEPER_H
#define SERVER_WORKER_KEEPER_H

#include "server/storage/pledge.h"
#include "shared/base/actor.h"

struct keeper;

/* DIRECTORY must stay valid. */
struct keeper *keeper_new(enum actor_mode mode, struct disk *disk, const char *directory);

/* Copies PLEDGES, at most MEMBERS_MAX.  False: it still writes what it got before. */
bool keeper_write(struct keeper *keeper, const struct pledge *pledges, unsigned count);
bool keeper_is_busy(const struct keeper *keeper);
/* The last write came to nothing. */
bool keeper_has_failed(const struct keeper *keeper);

bool keeper_run(struct keeper *keeper);
/* Finishes what it was given. */
void keeper_stop(struct keeper *keeper);
void keeper_free(struct keeper *keeper); /* accepts NULL */

#endif
