/* Generates the life cycle of sessions and leases. */
#include "tests/property/generate.h"

#include <stdio.h>

#include "server/namespace/session/resume.h"
#include "shared/base/error.h"
#include "shared/protocol/client_info.h"

/* Create a Consul session as the gateway does: a lease, and a node that describes it. */
static void
grant_lease(struct driver *driver, struct choice *choice)
{
	struct operation grant = {.op = OP_LEASE_GRANT};
	struct operation create = {.op = OP_CREATE, .flags = OP_PARENTS, .kind = NODE_LEASED};
	struct client *client = driver->client;
	bool deletes_keys = one_in(choice, 3);
	struct kv_text path;
	char json[64];

	grant.ttl_ms = one_in(choice, 8)
	                       ? around(choice, ONE_OF(choice, LEASE_TTL_MIN_MS, LEASE_TTL_MAX_MS))
	                       : 10000;
	client->lease = driver_send_operation(driver, &grant).opened;
	if (client->lease == 0)
		return;
	model_owner(&driver->model, client->lease)->deletes_keys = deletes_keys;
	snprintf(json, sizeof json, "{\"Behavior\":\"%s\",\"LockDelay\":%s}",
	         deletes_keys ? "delete" : "release", ONE_TEXT_OF(choice, "0", "15000000000"));
	kv_session_node(client->lease, &path);
	create.path = kv_slice(&path);
	create.data = slice_of(json);
	create.lease = client->lease;
	driver_send_operation(driver, &create);
}

uint64_t
generate_lease(struct driver *driver)
{
	struct client *client = driver->client;
	/* A copy, so that the rest of the step does not depend on whether the lease existed. */
	struct choice choice = *driver->choice;

	if (one_in(driver->choice, 8))
		return PICK(driver->choice, driver->clients).lease;
	if (client->lease == 0 && client->lease_step != driver->totals->steps) {
		client->lease_step = driver->totals->steps;
		choice.used = STEP_SIZE;
		grant_lease(driver, &choice);
	}
	return client->lease;
}

void
act_end_owner(struct driver *driver)
{
	const struct client *client = driver->client;
	bool is_session = one_in(driver->choice, 2);
	uint64_t owner = is_session ? client->session : client->lease;
	struct command expiry = {.type = COMMAND_EXPIRE,
	                         .session = owner,
	                         .generation = is_session ? client->generation : 1,
	                         .ballot = driver->ballot};

	switch (choose(driver->choice, 4)) {
	case 0: driver_send_operation(driver, &(struct operation){.op = OP_SESSION_CLOSE}); break;
	case 1:
		driver->client = &PICK(driver->choice, driver->clients);
		driver_send_operation(driver, &(struct operation){.op = OP_REVOKE,
		                                                  .owner = owner,
		                                                  .is_session = is_session});
		break;
	default:
		expiry.ballot.round += one_in(driver->choice, 16);
		driver_propose(driver, expiry);
		break;
	}
}

static void
reconnect(struct driver *driver, uint8_t op)
{
	struct client *client = driver->client;
	struct operation request = {.op = op,
	                            .owner = client->session,
	                            .secret = {client->secret, sizeof client->secret},
	                            .user = client->user};
	struct client_info info = {.address = slice_of("192.0.2.1")};
	struct buffer packed = BUFFER_EMPTY;

	info.name = generate_bytes(
		driver, around(driver->choice, ONE_OF(driver->choice, 1, CLIENT_NAME_MAX)));
	client_info_encode(&packed, &info);
	request.client = buffer_slice(&packed);
	request.timeout_ms = around(driver->choice, ONE_OF(driver->choice, SESSION_TIMEOUT_MIN_MS,
	                                                   SESSION_TIMEOUT_MAX_MS));
	if (driver_send_operation(driver, &request).error == SYNOD_OK && op == OP_SESSION_RESUME) {
		client->acknowledged = client->seq += SESSION_RESUME_GAP;
		client->generation++;
	}
	buffer_fini(&packed);
}

/* A repeated or premature number gets a stored response or an error, whatever the request is. */
static void
send_refusal(struct driver *driver)
{
	const struct client *client = driver->client;
	struct command command = {
		.type = COMMAND_CLIENT, .op = OP_REFUSED, .session = client->session};
	struct buffer body = BUFFER_EMPTY;

	pack_u64(&body, SYNOD_NO_SPACE);
	command.seq = ONE_OF(driver->choice, client->seq, client->acknowledged, client->seq + 2);
	command.body = buffer_slice(&body);
	driver_propose(driver, command);
	driver_send(driver, OP_REFUSED, &body);
}

void
act_session(struct driver *driver)
{
	const struct client *client = driver->client;
	uint8_t op = ONE_OF(driver->choice, OP_SESSION_RESUME, OP_SESSION_LOCATE, OP_SESSION_ATTACH,
	                    OP_REFUSED);

	driver_open_session(driver);
	if (op == OP_REFUSED)
		send_refusal(driver);
	else if (op != OP_SESSION_ATTACH)
		reconnect(driver, op);
	else
		driver_execute(driver,
		               &(struct input){.kind = INPUT_READ,
		                               .op = op,
		                               .bytes = {client->secret, sizeof client->secret},
		                               .user = client->user,
		                               .session = client->session});
}
