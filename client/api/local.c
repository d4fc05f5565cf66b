/* Waiting on a handle whose loop has no descriptor. */
#include "client/internal/local.h"

#include <limits.h>

#include "client/api/handle.h"

uint64_t
handle_turns(struct synod *synod)
{
	return loop_turns(synod->loop);
}

void
handle_await_work(struct synod *synod, uint64_t turns)
{
	loop_await_work(synod->loop, turns, UINT_MAX);
}

void
handle_interrupt(struct synod *synod)
{
	loop_stir(synod->loop);
}
