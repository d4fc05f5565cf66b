/* Keeps the digest identities of a handle, and sends them on each connection. */
#include "client/session/digests.h"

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
digests_init(struct digests *digests)
{
	pthread_mutex_init(&digests->lock, NULL);
	digests->call.op = OP_AUTH_ADD;
}

void
digests_fini(struct digests *digests)
{
	for (unsigned i = 0; i < atomic_load(&digests->count); i++)
		erase(&digests->secrets[i]);
	erase(&digests->call.body);
	pthread_mutex_destroy(&digests->lock);
}

static int
add_locked(struct digests *digests, struct slice secret)
{
	unsigned count = atomic_load(&digests->count);

	for (unsigned i = 0; i < count; i++)
		if (slice_equal(buffer_slice(&digests->secrets[i]), secret))
			return SYNOD_OK;
	if (count == DIGESTS_MAX)
		return SYNOD_LIMIT;
	buffer_append(&digests->secrets[count], secret.bytes, secret.size);
	if (digests->secrets[count].failed) {
		buffer_fini(&digests->secrets[count]);
		return SYNOD_NO_MEMORY;
	}
	atomic_store(&digests->count, count + 1);
	return SYNOD_OK;
}

int
digests_add(struct digests *digests, struct slice secret)
{
	int error;

	pthread_mutex_lock(&digests->lock);
	error = add_locked(digests, secret);
	pthread_mutex_unlock(&digests->lock);
	return error;
}

static int
replace(struct buffer *old, struct slice secret)
{
	struct buffer copy = BUFFER_EMPTY;

	buffer_append(&copy, secret.bytes, secret.size);
	if (copy.failed)
		return SYNOD_NO_MEMORY;
	erase(old);
	*old = copy;
	return SYNOD_OK;
}

int
digests_configure(struct digests *digests, struct slice secret)
{
	unsigned count;
	int error;

	if (secret.size == 0)
		return SYNOD_OK;
	pthread_mutex_lock(&digests->lock);
	count = atomic_load(&digests->count);
	error = digests->configured != NULL ? replace(digests->configured, secret)
	                                    : add_locked(digests, secret);
	if (atomic_load(&digests->count) > count)
		digests->configured = &digests->secrets[count];
	pthread_mutex_unlock(&digests->lock);
	return error;
}

bool
digests_pump(struct session *session)
{
	struct digests *digests = &session->digests;
	struct operation operation = {.op = OP_AUTH_ADD};

	if (digests->accepted == atomic_load(&digests->count))
		return true;
	if (digests->call.xid != 0 || !requests_can_send(session))
		return false;
	operation.scheme = slice_of("digest");
	operation.secret = buffer_slice(&digests->secrets[digests->accepted]);
	erase(&digests->call.body);
	request_body_encode(&digests->call.body, &operation);
	if (digests->call.body.failed)
		uplink_switch(&session->uplink, SYNOD_NO_MEMORY, error_text(SYNOD_NO_MEMORY),
		              session->now_us);
	else
		requests_send(session, &digests->call);
	return false;
}

/* After a definite refusal, calls go on without the identity. */
void
digests_on_response(struct session *session, const struct response *response)
{
	if (requests_is_transient(response->error)) {
		uplink_switch(&session->uplink, response->error, error_text(response->error),
		              session->now_us);
		return;
	}
	if (response->error != SYNOD_OK)
		session_log(session, SYNOD_LOG_WARNING, "the member refused a digest identity: %s",
		            error_text(response->error));
	session->digests.accepted++;
}
