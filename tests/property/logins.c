/*
 * Replaces the tokens of a user while its session writes, and checks each write against a model.
 *
 * A revoked token writes nothing, and its write uses up no number.  From feature level 7 on, the
 * session continues with another token until the user is removed.  A resent write is applied once.
 */
#include <stdio.h>

#include "shared/base/error.h"
#include "tests/property/generate.h"

#define USER      "carol"
#define USER_PATH ACCESS_USERS_PATH "/" USER
#define TOKENS    3
#define ROUNDS    24

struct token {
	char login[ACCESS_LOGIN_MAX + 1];
	bool is_valid;
};

struct scene {
	struct driver *driver;
	struct token tokens[TOKENS]; /* the first one opens the session; none is issued twice */
	unsigned issued;
	bool was_user_removed;
	uint64_t session, seq;
	uint64_t response_digest; /* of the write SEQ */
};

/* Return the revision of the change, or 0 if a quota or a budget of this seed has refused it. */
static uint64_t
administer(struct driver *driver, uint8_t op, const char *path)
{
	const struct operation operation = {
		.op = op,
		.flags = op == OP_PUT ? OP_PARENTS : 0,
		.path = slice_of(path),
		.data = op == OP_PUT ? slice_of(USER) : (struct slice){NULL, 0},
	};
	struct outcome outcome = driver_send_operation(driver, &operation);

	return outcome.error == SYNOD_OK ? outcome.revision : 0;
}

static uint64_t
change_token(struct scene *scene, uint8_t op, unsigned index)
{
	char path[sizeof ACCESS_TOKENS_PATH + 16];

	snprintf(path, sizeof path, ACCESS_TOKENS_PATH "/t%u", index);
	return administer(scene->driver, op, path);
}

static void
issue(struct scene *scene)
{
	unsigned index = scene->issued;
	uint64_t revision = index < TOKENS ? change_token(scene, OP_PUT, index) : 0;

	if (revision == 0)
		return;
	snprintf(scene->tokens[index].login, sizeof scene->tokens[index].login, USER "/%llu/t%u",
	         (unsigned long long)revision, index);
	scene->tokens[scene->issued++].is_valid = true;
}

static void
revoke(struct scene *scene, unsigned index)
{
	if (change_token(scene, OP_DELETE, index) != 0)
		scene->tokens[index].is_valid = false;
}

static void
recreate_user(struct scene *scene)
{
	scene->was_user_removed |= administer(scene->driver, OP_DELETE, USER_PATH) != 0;
	if (one_in(scene->driver->choice, 2))
		administer(scene->driver, OP_PUT, USER_PATH);
}

/* Return the refusal of a write with TOKEN, which is NULL for a command that names no login. */
static int
expected_refusal(const struct scene *scene, const struct token *token)
{
	bool has_login = token != NULL && level_has(scene->driver->level, RULE_TOKEN_ROTATION);

	if (!scene->tokens[0].is_valid && (!has_login || scene->was_user_removed))
		return SYNOD_SESSION_ENDED;
	return has_login && !token->is_valid ? SYNOD_RETRY : SYNOD_OK;
}

static struct outcome
send(struct scene *scene, struct command command, const struct operation *operation)
{
	struct buffer body = BUFFER_EMPTY;
	struct outcome outcome;

	if (operation->op == OP_SESSION_OPEN)
		request_body_encode(&body, operation);
	else
		operation_encode(&body, operation, NULL);
	command.type = COMMAND_CLIENT;
	command.op = operation->op;
	command.body = buffer_slice(&body);
	outcome = driver_propose(scene->driver, command);
	buffer_fini(&body);
	return outcome;
}

/* Each execution has another response, because the node gets another name. */
static void
write_with(struct scene *scene, const struct token *token, bool is_resent)
{
	const struct operation create = {
		.op = OP_CREATE, .flags = OP_SEQUENTIAL, .path = slice_of("/" USER "-")};
	const struct command command = {
		.session = scene->session,
		.seq = scene->seq + !is_resent,
		.login = slice_of(token != NULL ? token->login : ""),
	};
	int expected = expected_refusal(scene, token);
	struct outcome outcome = send(scene, command, &create);
	bool is_refused = outcome.error == SYNOD_SESSION_ENDED || outcome.error == SYNOD_RETRY ||
	                  outcome.error == SYNOD_OUT_OF_ORDER;

	if ((is_refused ? outcome.error : SYNOD_OK) != expected)
		property_fail("login", "a write got %s, but its refusal must be %s",
		              error_name(outcome.error), error_name(expected));
	if (is_refused)
		return;
	if (is_resent && outcome.error == SYNOD_OK &&
	    outcome.response_digest != scene->response_digest)
		property_fail("login", "a resent write got another response");
	scene->seq = command.seq;
	scene->response_digest = outcome.response_digest;
}

static void
play_round(struct scene *scene)
{
	struct choice *choice = scene->driver->choice;
	unsigned index = choose(choice, scene->issued), action = choose(choice, 16);

	if (action < 2)
		issue(scene);
	else if (action < 4)
		revoke(scene, index);
	else if (action == 4)
		recreate_user(scene);
	else
		write_with(scene, action > 5 ? &scene->tokens[index] : NULL,
		           scene->seq > 0 && one_in(choice, 3));
}

void
act_logins(struct driver *driver)
{
	static const uint8_t secret[32] = {CLIENTS + 1};
	struct operation open = {.op = OP_SESSION_OPEN, .secret = {secret, sizeof secret}};
	struct scene scene = {.driver = driver};

	driver->client = &driver->clients[0];
	driver->space = COMMAND_SPACE_AMPLE;
	if (administer(driver, OP_PUT, USER_PATH) != 0)
		issue(&scene);
	if (scene.issued == 0)
		return;
	open.user = slice_of(scene.tokens[0].login);
	scene.session = send(&scene, (struct command){0}, &open).opened;
	for (unsigned i = 0; i < ROUNDS; i++)
		play_round(&scene);
}
