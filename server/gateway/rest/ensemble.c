/* /v1/status and /v1/members. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/json/ensemble.h"
#include "server/gateway/http/server.h"
#include "server/gateway/http/worker_pool.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define STATUS_TIMEOUT_MS  1000
#define DISCOVERY_TRIES    4
#define DISCOVERY_DELAY_US 50000

/* The TLS handshake has already verified a certificate. */
bool
status_needs_login(const struct exchange *exchange)
{
	const struct member_client *client = &exchange->user->client;

	return atomic_load(client->options.has_access_control) &&
	       client->identity.certificate == NULL;
}

int
status_check_access(const struct exchange *exchange, struct synod_status *status)
{
	int error = status_needs_login(exchange) ? SYNOD_BUSY : SYNOD_OK;

	for (size_t i = 0; i < status->member_count; i++) {
		if (status->members[i].error == SYNOD_OK)
			return SYNOD_OK;
		if (status->members[i].error == SYNOD_DENIED ||
		    status->members[i].error == SYNOD_WRONG_LOGIN)
			error = status->members[i].error;
	}
	if (error != SYNOD_OK)
		synod_status_free(status);
	return error;
}

/* A new handle learns of the other members shortly after it connects, so retry until it has. */
static int
query_all_members(struct synod *synod, struct synod_members **members, struct synod_status **status)
{
	int error = synod_members(synod, STATUS_TIMEOUT_MS, members);
	size_t count = error == SYNOD_OK ? (*members)->member_count : 0;

	error = synod_status(synod, STATUS_TIMEOUT_MS, status);
	for (unsigned i = 0; i < DISCOVERY_TRIES && error == SYNOD_OK; i++) {
		if ((*status)->member_count >= count)
			break;
		synod_status_free(*status);
		usleep(DISCOVERY_DELAY_US);
		error = synod_status(synod, STATUS_TIMEOUT_MS, status);
	}
	return error;
}

/* With tls = optional, other members may not speak TLS yet.  Return a handle without TLS for them,
 * or NULL. */
static struct synod *
open_plain(const struct exchange *exchange)
{
	struct member_client client = {.options = exchange->user->client.options,
	                               .identity = exchange->user->client.identity};
	struct synod *synod = NULL;

	if (client.options.authority == NULL || !exchange->user->server->tls.allows_plain)
		return NULL;
	client.options.authority = NULL;
	member_client_open_blocking(&client, &synod);
	return synod;
}

/* Ask MEMBER again without TLS if its handshake failed.  Returns NULL if that does not help. */
static struct synod_status *
retry_plain(const struct exchange *exchange, const struct synod_member_status *member)
{
	struct synod *plain = member->error == SYNOD_UNTRUSTED ? open_plain(exchange) : NULL;
	struct synod_status *status = NULL;

	if (plain != NULL &&
	    synod_status_of(plain, member->endpoint, STATUS_TIMEOUT_MS, &status) == SYNOD_OK &&
	    status->members[0].error == SYNOD_UNTRUSTED) {
		synod_status_free(status);
		status = NULL;
	}
	synod_close(plain);
	return status;
}

/* A member that does not respond cannot report its name, so find it by its client address. */
static void
name_silent_member(struct synod_member_status *row, const struct synod_members *members)
{
	for (size_t i = 0; row->error != SYNOD_OK && members != NULL && i < members->member_count;
	     i++)
		if (strcmp(members->members[i].client_address, row->endpoint) == 0)
			row->name = members->members[i].name;
}

static void
write_merged_status(const struct exchange *exchange, struct json_writer *json,
                    const struct synod_members *members, const struct synod_status *status)
{
	size_t count = status->member_count;
	struct synod_status merged = {check_calloc(count + 1, sizeof *merged.members), count};
	struct synod_status **retried = check_calloc(count + 1, sizeof(struct synod_status *));
	struct verdict verdict;

	for (size_t i = 0; i < count; i++) {
		retried[i] = retry_plain(exchange, &status->members[i]);
		merged.members[i] =
			retried[i] != NULL ? retried[i]->members[0] : status->members[i];
		name_silent_member(&merged.members[i], members);
	}
	verdict_of(&merged, &verdict);
	json_status(json, &merged, &verdict, STATUS_FORMAT_HTTP);
	for (size_t i = 0; i < count; i++)
		synod_status_free(retried[i]);
	free(retried);
	free(merged.members);
}

static int
write_status(const struct exchange *exchange, struct json_writer *json)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_members *members = NULL;
	struct synod_status *status;
	int error = query_all_members(synod, &members, &status);

	if (error == SYNOD_OK)
		error = status_check_access(exchange, status);
	if (error == SYNOD_OK) {
		write_merged_status(exchange, json, members, status);
		synod_status_free(status);
	}
	synod_members_free(members);
	return error;
}

void
status_get(struct exchange *exchange)
{
	worker_run_blocking(exchange, WORKER_ALL_MEMBERS, status_get, NULL, write_status);
}

/* Only the leader knows the progress of the others. */
static size_t
count_with_progress(const struct synod_members *members)
{
	size_t count = 0;

	for (size_t i = 0; i < members->member_count; i++)
		count += members->members[i].matched > 0;
	return count;
}

/* Replace *MEMBERS by the leader's list, if the leader does not speak TLS yet. */
static void
query_plain_leader(const struct exchange *exchange, struct synod_members **members)
{
	bool is_complete = count_with_progress(*members) > 1 || (*members)->member_count < 2;
	struct synod *plain = is_complete ? NULL : open_plain(exchange);
	struct synod_members *better = NULL;

	if (plain != NULL && synod_members(plain, STATUS_TIMEOUT_MS, &better) == SYNOD_OK &&
	    count_with_progress(better) > 1) {
		synod_members_free(*members);
		*members = better;
	} else {
		synod_members_free(better);
	}
	synod_close(plain);
}

static int
write_members(const struct exchange *exchange, struct json_writer *json)
{
	struct synod *synod = exchange->user->client.synod;
	struct synod_members *members;
	int error = synod_members(synod, STATUS_TIMEOUT_MS, &members);

	if (error != SYNOD_OK)
		return error;
	query_plain_leader(exchange, &members);
	json_members(json, members);
	synod_members_free(members);
	return SYNOD_OK;
}

void
members_get(struct exchange *exchange)
{
	worker_run_blocking(exchange, WORKER_LEADER, members_get, NULL, write_members);
}
