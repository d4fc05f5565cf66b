/* Writing down what disks have been said to hold, in an actor of its own. */
#include "server/worker/keeper.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

struct keeper {
	struct actor *actor;
	struct disk *disk;
	const char *directory;
	struct actor_item item;
	atomic_bool has_failed;
	atomic_bool is_busy; /* what follows is the actor's meanwhile */
	struct pledge pledges[MEMBERS_MAX];
	unsigned count;
	enum pledge_place place;
};

/* A member does without this file, so an error is told once and the next write is another try. */
static void
on_item(void *owner, struct actor_item *item)
{
	struct keeper *keeper = owner;
	int error = pledges_write(keeper->disk, keeper->directory, keeper->place, keeper->pledges,
	                          keeper->count);

	(void)item;
	if (error && !keeper->has_failed)
		log_warning("cannot save the high-water marks of the members' disks: %s (%s); will "
		            "retry",
		            error_text(error), keeper->disk->ops->why(keeper->disk));
	/* After a failure the other place stays as it is: it is the one that can be read. */
	if (!error)
		keeper->place = keeper->place == PLEDGE_PLACE_A ? PLEDGE_PLACE_B : PLEDGE_PLACE_A;
	keeper->has_failed = error != SYNOD_OK;
	keeper->is_busy = false;
}

struct keeper *
keeper_new(enum actor_mode mode, struct disk *disk, const char *directory)
{
	static const struct actor_handler handler = {on_item, NULL};
	struct keeper *keeper = check_calloc(1, sizeof *keeper);

	keeper->disk = disk;
	keeper->directory = directory;
	keeper->actor = actor_new("keeper", mode, &handler, keeper);
	CHECK(keeper->actor);
	return keeper;
}

bool
keeper_write(struct keeper *keeper, const struct pledge *pledges, unsigned count)
{
	CHECK(count <= MEMBERS_MAX);

	if (atomic_exchange(&keeper->is_busy, true))
		return false;
	memcpy(keeper->pledges, pledges, count * sizeof *pledges);
	keeper->count = count;
	actor_post(keeper->actor, &keeper->item);
	return true;
}

bool
keeper_is_busy(const struct keeper *keeper)
{
	return keeper->is_busy;
}

bool
keeper_has_failed(const struct keeper *keeper)
{
	return keeper->has_failed;
}

bool
keeper_run(struct keeper *keeper)
{
	return actor_run(keeper->actor);
}

void
keeper_stop(struct keeper *keeper)
{
	actor_stop(keeper->actor);
}

void
keeper_free(struct keeper *keeper)
{
	if (!keeper)
		return;
	actor_free(keeper->actor);
	free(keeper);
}
