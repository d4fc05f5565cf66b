/* Random numbers for recipes.  In a file of its own, so that a unit test can replace it. */
#include "client/api/handle.h"

uint64_t
handle_random(struct synod *synod)
{
	return clock_random(synod->clock);
}
