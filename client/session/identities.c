/* Keeps the digest identities of a handle, and sends them on each connection. */
#include "client/session/identities.h"

#include <string.h>

#include "client/session/session.h"
#include "shared/base/error.h"

static void
erase(struct buffer *buffer)
{
	if (buffer->size > 0)
		explicit_bzero(buffer->bytes, buffer->size);
	buffer_fini(buffer);
}

void
identities_init(struct identities *identities)
{
	pthread_mutex_init(&identities->lock, NULL);
	identities->call.op = OP_AUTH_ADD;
}

void
identities_fini(struct identities *identities)
{
	for (unsigned i = 0; i < atomic_load(&identities->count); i++)
		erase(&identities->secrets[i]);
	erase(&identities->call.body);
	pthread_mutex_destroy(&identities->lock);
}

static int
add_locked(struct identities *identities, struct slice secret)
{
	unsigned count = atomic_load(&identities->count);

	for (unsigned i = 0; i < count; i++)
		if (slice_equal(buffer_slice(&identities->secrets[i]), secret))
			return SYNOD_OK;
	if (count == HANDLE_IDENTITIES_MAX)
		return SYNOD_LIMIT;
	buffer_append(&identities->secrets[count], secret.bytes, secret.size);
	if (identities->secrets[count].failed) {
		buffer_fini(&identities->secrets[count]);
		return SYNOD_NO_MEMORY;
	}
	atomic_store(&identities->count, count + 1);
	return SYNOD_OK;
}

int
identities_add(struct identities *identities, struct slice secret)
{
	int error;

	pthread_mutex_lock(&identities->lock);
	error = add_locked(identities, secret);
	pthread_mutex_unlock(&identities->lock);
	return error;
}

bool
identities_pump(struct session *session)
{
	struct identities *identities = &session->identities;
	struct operation operation = {.op = OP_AUTH_ADD};

	if (identities->accepted == atomic_load(&identities->count))
		return true;
	if (identities->call.xid != 0 || !requests_can_send(session))
		return false;
	operation.scheme = slice_of("digest");
	operation.secret = buffer_slice(&identities->secrets[identities->accepted]);
	erase(&identities->call.body);
	request_body_encode(&identities->call.body, &operation);
	if (identities->call.body.failed)
		uplink_switch(&session->uplink, SYNOD_NO_MEMORY, error_text(SYNOD_NO_MEMORY),
		              session->now_us);
	else
		requests_send(session, &identities->call);
	return false;
}

/* After a definite refusal, as by a member older than 0.3.0, calls go on without the identity. */
void
identities_on_response(struct session *session, const struct response *response)
{
	if (requests_is_transient(response->error)) {
		uplink_switch(&session->uplink, response->error, error_text(response->error),
		              session->now_us);
		return;
	}
	if (response->error != SYNOD_OK)
		session_log(session, SYNOD_LOG_WARNING, "the member refused a digest identity: %s",
		            error_text(response->error));
	session->identities.accepted++;
}
