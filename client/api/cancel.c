/* Cancels as the application has them. */
#include "client/base/cancel.h"

#include "client/synod.h"

/* One and the same; what is behind it needs no client. */
static struct cancel *
inner(struct synod_cancel *cancel)
{
	return (struct cancel *)cancel;
}

int
synod_cancel_new(struct synod_cancel **cancel)
{
	if (cancel == NULL)
		return SYNOD_BAD_ARGUMENT;
	*cancel = (struct synod_cancel *)cancel_new();
	return *cancel != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;
}

void
synod_cancel_free(struct synod_cancel *cancel)
{
	cancel_free(inner(cancel));
}

void
synod_cancel(struct synod_cancel *cancel)
{
	cancel_call(inner(cancel));
}

bool
synod_is_cancelled(struct synod_cancel *cancel)
{
	return cancel_was_called(inner(cancel));
}

struct synod_cancel *
synod_cancel_use(struct synod_cancel *cancel)
{
	return (struct synod_cancel *)cancel_use(inner(cancel));
}
