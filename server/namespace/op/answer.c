/* Sets the error of a response.  Every layer calls this, so it depends on no operation. */
#include "server/namespace/op/operation.h"
#include "shared/base/error.h"

int
answer_error(struct answer *answer, int error, const char *why)
{
	answer->error = error;
	answer->why = why;
	return SYNOD_OK;
}
