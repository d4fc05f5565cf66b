/* Users, rules and a closed ensemble, on the fixture. */
#ifndef TESTS_UNIT_NAMESPACE_RULES_H
#define TESTS_UNIT_NAMESPACE_RULES_H

#include "shared/protocol/access.h"
#include "tests/unit/namespace/living.h"

static inline uint64_t
open_session_of(struct fixture *fixture, const char *user, uint8_t secret)
{
	struct command command = {.type = COMMAND_CLIENT, .op = OP_SESSION_OPEN};
	struct operation open = {
		.op = OP_SESSION_OPEN, .timeout_ms = 10000, .user = slice_of(user)};
	struct buffer body = BUFFER_EMPTY;
	uint8_t secret_hash[32];

	memset(secret_hash, secret, sizeof secret_hash);
	open.secret = (struct slice){secret_hash, sizeof secret_hash};
	request_body_encode(&body, &open);
	command.body = buffer_slice(&body);
	assert_int_equal(apply(fixture, &command), SYNOD_OK);
	buffer_fini(&body);
	return fixture->applied.session_opened;
}

/* Somebody's writes and reads from now on. */
struct person {
	const char *name;
	uint64_t session;
	uint64_t seq;
};

static inline void
become(struct fixture *fixture, struct person *from, struct person *to)
{
	if (from != NULL)
		from->seq = fixture->seq;
	fixture->user = to->name;
	fixture->session = to->session;
	fixture->seq = to->seq;
}

/* In one revision, as `synod access grant` does. */
static inline void
grant(struct fixture *fixture, const char *path, const char *subject, const char *rights)
{
	struct buffer at = BUFFER_EMPTY, rule = BUFFER_EMPTY;
	struct batch batch = {0};

	access_rules_path(&at, slice_of(path));
	buffer_append(&at, "", 1);
	access_rule_path(&rule, slice_of(path), slice_of(subject));
	buffer_append(&rule, "", 1);
	batch_add(&batch, THEN, OP_PUT, OP_PARENTS, (const char *)at.bytes, path);
	batch_add(&batch, THEN, OP_PUT, 0, (const char *)rule.bytes, rights);
	assert_int_equal(batch_run(fixture, &batch), SYNOD_OK);
	buffer_fini(&at);
	buffer_fini(&rule);
}

static inline void
ungrant(struct fixture *fixture, const char *path, const char *subject)
{
	struct buffer at = BUFFER_EMPTY;

	access_rule_path(&at, slice_of(path), slice_of(subject));
	buffer_append(&at, "", 1);
	assert_int_equal(delete_node(fixture, (const char *)at.bytes), SYNOD_OK);
	buffer_fini(&at);
}

/* WHO administers everything, and writes from now on. */
static inline void
close_ensemble(struct fixture *fixture, struct person *who)
{
	who->session = open_session_of(fixture, who->name, 2);
	who->seq = 0;
	become(fixture, NULL, who);
	grant(fixture, "/", who->name, "admin");
	assert_int_equal(put(fixture, ACCESS_CLOSED_PATH, ""), SYNOD_OK);
}

#endif
