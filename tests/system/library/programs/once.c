/*
 * What cron starts on every machine, and only one may do: take the lock or leave, do the work with
 * its guard, and end.  Exit status 3: somebody else does it.
 */
#include "tests/support/program.h"

int
main(void)
{
	const struct synod_lock_options at_once = {.try_only = true};
	struct synod *synod = program_open();
	struct synod_write_options fenced = {.make_parents = true};
	struct synod_lock *lock;
	int error = synod_lock_acquire(synod, "/once", &at_once, &lock);

	MUST(error == SYNOD_OK || error == SYNOD_HELD);
	if (error == SYNOD_OK) {
		fenced.guard = synod_lock_guard(lock);
		MUST_DO(synod_put(synod, "/progress/once", "done", 4, &fenced, NULL));
		MUST_DO(synod_lock_release(lock, 0));
	}
	synod_close(synod);
	return error == SYNOD_OK ? 0 : 3;
}
