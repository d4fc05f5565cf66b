/* The calls on owners and locks: leases, other sessions, contending. */
#include "client/api/submit.h"
#include "client/internal/lease_grant.h"
#include "client/session/request.h"
#include "shared/base/error.h"
#include "shared/protocol/client_info.h"

static const struct synod_call blocking;

int
lease_grant_call(struct synod *synod, uint64_t ttl_ms, const char *name, const char *address,
                 const struct synod_call *how, struct synod_result **result)
{
	struct buffer client = BUFFER_EMPTY;
	struct client_info info;
	const char *why = NULL;
	struct call *call;
	int error;

	if (how == NULL)
		how = &blocking;
	error = submit_begin(synod, how, OP_LEASE_GRANT, result, &call);
	if (error != SYNOD_OK)
		return error;
	info.name = slice_of(name != NULL ? name : synod->preferences.client_name);
	info.address = slice_of(address != NULL ? address : "");
	if (info.name.size > 0 || info.address.size > 0)
		client_info_encode(&client, &info);
	error = client.failed
	                ? SYNOD_NO_MEMORY
	                : request_lease_grant(&call->body, ttl_ms, buffer_slice(&client), &why);
	buffer_fini(&client);
	return submit(synod, call, how, error, why, result);
}

int
synod_lease_grant(struct synod *synod, uint64_t ttl_ms, const struct synod_call *how,
                  struct synod_result **result)
{
	return lease_grant_call(synod, ttl_ms, NULL, NULL, how, result);
}

static int
revoke(struct synod *synod, uint64_t id, bool is_session, const struct synod_call *how,
       struct synod_result **result)
{
	const char *why = NULL;
	struct call *call;
	int error;

	if (how == NULL)
		how = &blocking;
	error = submit_begin(synod, how, OP_REVOKE, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = request_revoke(&call->body, id, is_session, &why);
	return submit(synod, call, how, error, why, result);
}

int
synod_lease_revoke(struct synod *synod, uint64_t lease, const struct synod_call *how,
                   struct synod_result **result)
{
	return revoke(synod, lease, false, how, result);
}

int
synod_session_end(struct synod *synod, uint64_t session, const struct synod_call *how,
                  struct synod_result **result)
{
	return revoke(synod, session, true, how, result);
}

/* ---- locks ---- */

int
synod_contend(struct synod *synod, const char *path, const struct synod_contend_options *options,
              struct synod_result **result)
{
	static const struct synod_contend_options defaults;
	const char *why = NULL;
	struct call *call;
	int error;

	if (options == NULL)
		options = &defaults;
	error = submit_begin(synod, &options->call, OP_ACQUIRE, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = request_contend(&call->body, path, options, &why);
	return submit(synod, call, &options->call, error, why, result);
}

static int
withdraw(struct synod *synod, const char *path, uint64_t lease, uint64_t token,
         const struct synod_call *how, struct synod_result **result)
{
	const char *why = NULL;
	struct call *call;
	int error;

	if (how == NULL)
		how = &blocking;
	error = submit_begin(synod, how, OP_RELEASE, result, &call);
	if (error != SYNOD_OK)
		return error;
	error = request_withdraw(&call->body, path, lease, token, &why);
	return submit(synod, call, how, error, why, result);
}

int
synod_withdraw(struct synod *synod, const char *path, uint64_t token, const struct synod_call *how,
               struct synod_result **result)
{
	return withdraw(synod, path, 0, token, how, result);
}

int
synod_lease_withdraw(struct synod *synod, const char *path, uint64_t lease, uint64_t token,
                     const struct synod_call *how, struct synod_result **result)
{
	return lease != 0 ? withdraw(synod, path, lease, token, how, result) : SYNOD_BAD_ARGUMENT;
}
