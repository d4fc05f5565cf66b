/* The calls that change who belongs to the ensemble. */
#include "client/api/submit.h"
#include "client/session/request.h"
#include "shared/base/error.h"

_Static_assert((int)SYNOD_GONE == STANDING_GONE && (int)SYNOD_INVITED == STANDING_INVITED &&
                       (int)SYNOD_LEARNER == STANDING_LEARNER && (int)SYNOD_VOTER == STANDING_VOTER,
               "the public names of standings");

static const struct synod_member_options defaults;

int
synod_member_add(struct synod *synod, const char *name, const char *address,
                 const struct synod_member_options *options, struct synod_result **result)
{
	const char *why = NULL;
	struct call *call;
	int error;

	if (options == NULL)
		options = &defaults;
	error = submit_begin(synod, &options->call, OP_MEMBER_ADD, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = request_member_add(&call->body, name, address, options, &why);
	return submit(synod, call, &options->call, error, why, result);
}

int
synod_member_change(struct synod *synod, const char *name,
                    const struct synod_member_options *options, struct synod_result **result)
{
	const char *why = NULL;
	struct call *call;
	int error;

	if (options == NULL)
		options = &defaults;
	error = submit_begin(synod, &options->call, OP_MEMBER_CHANGE, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = request_member_change(&call->body, name, options, &why);
	return submit(synod, call, &options->call, error, why, result);
}
