/* Opens and closes the handles through which a gateway reaches its member. */
#include "server/gateway/member_client.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/error.h"

#define CALL_TIMEOUT_MS 10000

/*
 * The member trusts the user name of a client that has its access key.  Other members recognize
 * this member's certificate instead; without TLS they get the caller's own credentials.
 */
static void
fill_login(const struct member_client *client, bool is_for_other_members, char key[PATH_MAX],
           struct synod_login *login)
{
	snprintf(key, PATH_MAX, "%s/access.key", client->options.data ? client->options.data : "");
	*login = (struct synod_login){
		.user = client->identity.user,
		.password = client->identity.password,
		.token = client->identity.token,
		.origin = client->identity.source,
		.access_key = access(key, R_OK) == 0 ? key : NULL,
	};
	if (is_for_other_members && client->options.authority == NULL)
		login->access_key = NULL;
	if (login->access_key == NULL && login->password == NULL)
		login->user = NULL;
}

static void
log_failure(const struct member_client *client, int error)
{
	log_error("a gateway cannot connect to this member at %s: %s", client->options.member,
	          error_text(error));
}

static int
open_handle(const struct member_client *client, bool is_blocking, struct synod **synod)
{
	const struct synod_tls tls = {
		.authority = client->options.authority,
		.certificate = client->options.certificate,
		.key = client->options.key,
	};
	char key[PATH_MAX], origin[400];
	struct synod_login login;
	struct synod_options options = {
		.login = &login,
		.endpoints = client->options.member,
		.call_timeout_ms = CALL_TIMEOUT_MS,
		.own_loop = !is_blocking,
		.credentials = "", /* ignore the server's environment */
		.tls = tls.authority != NULL ? &tls : NULL,
	};
	int error;

	fill_login(client, is_blocking, key, &login);
	if (client->identity.certificate != NULL) {
		snprintf(origin, sizeof origin, "%.300s %s", client->identity.source,
		         client->identity.certificate);
		login.origin = origin;
	}
	error = synod_open(&options, synod);
	if (error != SYNOD_OK)
		log_failure(client, error);
	return error;
}

int
member_client_open_blocking(const struct member_client *client, struct synod **synod)
{
	return open_handle(client, true, synod);
}

/* The caller is about to start a call, which the next dispatch sends. */
struct synod *
member_client_synod(struct member_client *client)
{
	if (client->is_disconnected || client->loop == NULL)
		return client->synod;
	event_loop_schedule(client->loop, client);
	if (client->synod != NULL || open_handle(client, false, &client->synod) != SYNOD_OK ||
	    event_loop_add(client->loop, client))
		return client->synod;
	log_failure(client, SYNOD_NO_MEMORY);
	synod_close(client->synod);
	client->synod = NULL;
	return NULL;
}

void
member_client_disconnect(struct member_client *client)
{
	client->is_disconnected = true;
	synod_close(client->synod);
	client->synod = NULL;
}

void
member_client_detach(struct member_client *client)
{
	event_loop_remove(client->loop, client);
	client->loop = NULL;
}
