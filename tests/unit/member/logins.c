/* Who a connection is: passwords, tokens and keys at whole members. */
/* test: subject=access */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/auth/verifier.h"
#include "server/base/log.h"
#include "shared/base/error.h"
#include "tests/support/stage.h"

#define PATIENCE_MS 10000
#define TIMEOUT_MS  30000

static uint64_t
ask_login(struct caller *caller, const char *user, const char *secret, const char *key)
{
	const struct operation login = {
		.op = OP_LOGIN,
		.user = user != NULL ? slice_of(user) : (struct slice){NULL, 0},
		.secret = secret != NULL ? slice_of(secret) : (struct slice){NULL, 0},
		.key = key != NULL ? slice_of(key) : (struct slice){NULL, 0},
	};

	return caller_request(caller, &login);
}

/* A new connection to member INDEX that has tried to log in. */
static int
login(struct stage *stage, unsigned index, struct caller *caller, const char *user,
      const char *secret)
{
	caller_open(caller, stage, index);
	return caller_result(caller, ask_login(caller, user, secret, NULL));
}

static int
outcome(struct caller *caller, const struct operation *operation)
{
	struct buffer body = BUFFER_EMPTY;
	uint64_t xid;

	operation_encode(&body, operation, NULL);
	xid = caller_ask(caller, (struct request){.op = operation->op,
	                                          .seq = ++caller->seq,
	                                          .body = buffer_slice(&body)});
	buffer_fini(&body);
	return caller_result(caller, xid);
}

static void
put(struct caller *caller, const char *path, const char *data)
{
	assert_int_equal(outcome(caller, &(struct operation){.op = OP_PUT,
	                                                     .path = slice_of(path),
	                                                     .data = slice_of(data),
	                                                     .flags = OP_PARENTS}),
	                 SYNOD_OK);
}

/* ann has the password "right one", and the token "hers" with a remark behind her name. */
static struct stage *
add_ann(struct stage *stage)
{
	char stored[crypto_pwhash_STRBYTES];
	struct buffer path = BUFFER_EMPTY;
	struct caller caller;

	assert_int_equal(crypto_pwhash_str(stored, "right one", 9, crypto_pwhash_OPSLIMIT_MIN,
	                                   crypto_pwhash_MEMLIMIT_MIN),
	                 0);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	put(&caller, "/synod/access/users/ann/password", stored);
	put(&caller, "/synod/access/users/old/password", "a hash of another kind");
	access_token_path(&path, slice_of("hers"));
	buffer_append(&path, "", 1);
	put(&caller, (const char *)path.bytes, "ann\nfor her laptop");
	buffer_clear(&path);
	access_token_path(&path, slice_of("everybody's"));
	buffer_append(&path, "", 1);
	put(&caller, (const char *)path.bytes, ACCESS_ENSEMBLE);
	buffer_fini(&path);
	caller_close(&caller);
	return stage;
}

static struct stage *
stage_with_ann(unsigned count)
{
	return add_ann(stage_new(count));
}

/* The name that the answer to XID says. */
static bool
is_named(struct caller *caller, uint64_t xid, const char *name)
{
	const struct told *told = caller_await(caller, xid, PATIENCE_MS);
	struct cursor cursor;

	if (told == NULL || told->error != SYNOD_OK)
		return false;
	cursor_init(&cursor, buffer_slice(&told->result));
	cursor_array(&cursor);
	return slice_equal(cursor_string(&cursor), slice_of(name));
}

static void
the_right_password_a_token_and_the_key_make_somebody(void **state)
{
	struct stage *stage = stage_with_ann(1);
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	assert_true(is_named(&caller, ask_login(&caller, "ann", "right one", NULL), "ann"));
	/* And again, as nothing was asked meanwhile. */
	assert_true(is_named(&caller, ask_login(&caller, NULL, "hers", NULL), "ann"));
	assert_true(is_named(&caller, ask_login(&caller, NULL, NULL, STAGE_KEY), ACCESS_ENSEMBLE));
	assert_true(is_named(&caller, ask_login(&caller, "bob", NULL, STAGE_KEY), "bob"));
	caller_close(&caller);
	stage_free(stage);
}

static void
everything_else_makes_nobody(void **state)
{
	static const struct {
		const char *user, *secret, *key;
	} wrong[] = {
		{"ann", "wrong one", NULL},   {"ann", "right one ", NULL},
		{"bob", "right one", NULL},   {"old", "right one", NULL},
		{NULL, "right one", NULL},    {NULL, "Hers", NULL},
		{NULL, "everybody's", NULL},  {"ann", NULL, "a key"},
		{"ann", "hers", NULL},        {"ann", NULL, NULL},
		{NULL, NULL, "a key"},        {"a/b", "x", NULL},
		{ACCESS_ENSEMBLE, "x", NULL}, {"everyone", "x", NULL},
		{"ann", "x", STAGE_KEY},      {"ann", "right one", "a key"},
	};
	struct stage *stage = stage_with_ann(1);

	(void)state;
	for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
		struct caller caller;

		caller_open(&caller, stage, 0);
		assert_int_equal(caller_result(&caller, ask_login(&caller, wrong[i].user,
		                                                  wrong[i].secret, wrong[i].key)),
		                 SYNOD_WRONG_LOGIN);
		caller_close(&caller);
		stage_run(stage, 10000); /* nobody has to wait for it */
	}
	stage_free(stage);
}

/* As Consul takes them. */
static void
a_token_of_anybody_counts_for_nothing_until_the_ensemble_is_closed(void **state)
{
	struct stage *stage = stage_with_ann(1);
	struct caller caller, writer;

	(void)state;
	caller_open(&caller, stage, 0);
	assert_true(is_named(&caller, ask_login(&caller, ACCESS_ANONYMOUS, "hers", NULL), "ann"));
	assert_true(is_named(&caller, ask_login(&caller, ACCESS_ANONYMOUS, "nobody's", NULL), ""));
	assert_true(
		is_named(&caller, ask_login(&caller, ACCESS_ANONYMOUS, "everybody's", NULL), ""));
	caller_open(&writer, stage, 0);
	caller_open_session(&writer, TIMEOUT_MS);
	put(&writer, ACCESS_CLOSED_PATH, "");
	assert_true(is_named(&caller, ask_login(&caller, ACCESS_ANONYMOUS, "hers", NULL), "ann"));
	assert_int_equal(
		caller_result(&caller, ask_login(&caller, ACCESS_ANONYMOUS, "nobody's", NULL)),
		SYNOD_WRONG_LOGIN);
	caller_close(&writer);
	caller_close(&caller);
	stage_free(stage);
}

static void
a_connection_logs_in_before_it_asks_for_anything_else(void **state)
{
	struct stage *stage = stage_with_ann(1);
	struct caller caller;
	uint64_t read, first, second;

	(void)state;
	caller_open(&caller, stage, 0);
	stage->members[0].is_executor_stuck = true;
	read = caller_read(&caller, "/", CONSISTENCY_LINEARIZABLE, 0);
	assert_int_equal(caller_result(&caller, ask_login(&caller, NULL, "hers", NULL)),
	                 SYNOD_BAD_ARGUMENT);
	stage->members[0].is_executor_stuck = false;
	assert_int_equal(caller_result(&caller, read), SYNOD_OK);
	stage->members[0].is_executor_stuck = true;
	first = ask_login(&caller, NULL, "hers", NULL);
	second = caller_read(&caller, "/", CONSISTENCY_LINEARIZABLE, 0);
	assert_int_equal(caller_result(&caller, second), SYNOD_RETRY);
	stage->members[0].is_executor_stuck = false;
	assert_int_equal(caller_result(&caller, first), SYNOD_OK);
	caller_open_session(&caller, TIMEOUT_MS);
	assert_int_equal(caller_result(&caller, ask_login(&caller, NULL, "hers", NULL)),
	                 SYNOD_BAD_ARGUMENT);
	caller_close(&caller);
	stage_free(stage);
}

static void
wrong_passwords_slow_down_and_tokens_do_not(void **state)
{
	struct stage *stage = stage_with_ann(1);
	struct caller caller;

	(void)state;
	caller_open(&caller, stage, 0);
	for (unsigned i = 0; i < GUESSES_SOURCE; i++)
		assert_int_equal(caller_result(&caller, ask_login(&caller, "ann", "x", NULL)),
		                 SYNOD_WRONG_LOGIN);
	assert_int_equal(caller_result(&caller, ask_login(&caller, "ann", "right one", NULL)),
	                 SYNOD_BUSY);
	for (unsigned i = 0; i < 3 * GUESSES_SOURCE; i++)
		assert_int_equal(caller_result(&caller, ask_login(&caller, NULL, "x", NULL)),
		                 SYNOD_WRONG_LOGIN);
	assert_int_equal(caller_result(&caller, ask_login(&caller, NULL, "hers", NULL)), SYNOD_OK);
	stage_run(stage, GUESSES_SOURCE_MS);
	assert_int_equal(caller_result(&caller, ask_login(&caller, "ann", "right one", NULL)),
	                 SYNOD_OK);
	caller_close(&caller);
	stage_free(stage);
}

static void
what_was_taken_back_opens_nothing_at_any_member(void **state)
{
	struct stage *stage = stage_with_ann(3);
	struct buffer path = BUFFER_EMPTY;
	struct caller caller, other;
	uint64_t xid;

	(void)state;
	access_token_path(&path, slice_of("hers"));
	buffer_append(&path, "", 1);
	assert_int_equal(login(stage, 2, &other, NULL, "hers"), SYNOD_OK);
	caller_close(&other);
	caller_open(&caller, stage, 0);
	caller_open_session(&caller, TIMEOUT_MS);
	/* The third has not heard of it when it is asked. */
	stage->members[2].is_executor_stuck = true;
	assert_int_equal(caller_result(&caller, caller_write(&caller, OP_DELETE,
	                                                     (const char *)path.bytes, NULL)),
	                 SYNOD_OK);
	caller_open(&other, stage, 2);
	xid = ask_login(&other, NULL, "hers", NULL);
	assert_null(caller_await(&other, xid, 100));
	stage->members[2].is_executor_stuck = false;
	assert_int_equal(caller_result(&other, xid), SYNOD_WRONG_LOGIN);
	caller_close(&other);
	caller_close(&caller);
	buffer_fini(&path);
	stage_free(stage);
}

/* ---- the end of a login ---- */

static void
delete_node(struct caller *caller, const char *path)
{
	assert_int_equal(outcome(caller, &(struct operation){.op = OP_DELETE,
	                                                     .path = slice_of(path),
	                                                     .flags = OP_RECURSIVE}),
	                 SYNOD_OK);
}

static const char *
token_path(const char *token)
{
	static char text[200];
	struct buffer path = BUFFER_EMPTY;

	access_token_path(&path, slice_of(token));
	snprintf(text, sizeof text, "%.*s", (int)path.size, (const char *)path.bytes);
	buffer_fini(&path);
	return text;
}

static bool
has_closed(void *context)
{
	return ((struct caller *)context)->is_closed;
}

static bool
is_turned_out(struct stage *stage, struct caller *caller)
{
	return stage_run_until(stage, PATIENCE_MS, has_closed, caller);
}

static void
who_has_lost_his_login_is_turned_out_at_every_member(void **state)
{
	struct stage *stage = stage_with_ann(3);
	struct caller admin, with_password[3], with_token[3], other;

	(void)state;
	caller_open(&admin, stage, 0);
	caller_open_session(&admin, TIMEOUT_MS);
	put(&admin, token_path("another"), "ann");
	for (unsigned i = 0; i < 3; i++) {
		assert_int_equal(login(stage, i, &with_password[i], "ann", "right one"), SYNOD_OK);
		assert_int_equal(login(stage, i, &with_token[i], NULL, "hers"), SYNOD_OK);
	}
	assert_int_equal(login(stage, 1, &other, NULL, "another"), SYNOD_OK);
	delete_node(&admin, token_path("hers"));
	for (unsigned i = 0; i < 3; i++) {
		assert_true(is_turned_out(stage, &with_token[i]));
		assert_int_equal(
			caller_result(&with_password[i], caller_read(&with_password[i], "/",
		                                                     CONSISTENCY_LINEARIZABLE, 0)),
			SYNOD_OK);
	}
	delete_node(&admin, "/synod/access/users/ann");
	for (unsigned i = 0; i < 3; i++) {
		assert_true(is_turned_out(stage, &with_password[i]));
		caller_close(&with_password[i]);
		caller_close(&with_token[i]);
	}
	assert_false(other.is_closed);
	assert_false(admin.is_closed);
	caller_close(&other);
	caller_close(&admin);
	stage_free(stage);
}

/* Its member has not heard of it yet, but the leader has. */
static void
a_write_that_is_under_way_when_its_login_ends_is_not_executed(void **state)
{
	struct stage *stage = stage_with_ann(3);
	struct caller admin, caller;
	uint64_t xid;

	(void)state;
	caller_open(&admin, stage, 0);
	caller_open_session(&admin, TIMEOUT_MS);
	assert_int_equal(login(stage, 2, &caller, NULL, "hers"), SYNOD_OK);
	caller_open_session(&caller, TIMEOUT_MS);
	stage->members[2].is_executor_stuck = true;
	delete_node(&admin, token_path("hers"));
	put(&admin, token_path("hers"), "ann\nissued anew");
	xid = caller_write(&caller, OP_CREATE, "/hers", "data");
	stage->members[2].is_executor_stuck = false;
	assert_true(is_turned_out(stage, &caller));
	assert_int_not_equal(caller_result(&caller, xid), SYNOD_OK);
	assert_int_equal(
		caller_result(&admin, caller_read(&admin, "/hers", CONSISTENCY_LINEARIZABLE, 0)),
		SYNOD_NOT_FOUND);
	caller_close(&caller);
	caller_close(&admin);
	stage_free(stage);
}

static int
try_lock(struct caller *caller)
{
	return outcome(
		caller,
		&(struct operation){.op = OP_ACQUIRE, .path = slice_of("/lock"), .flags = OP_TRY});
}

static void
nobody_keeps_a_session_whose_login_has_ended(void **state)
{
	struct stage *stage = stage_with_ann(3);
	struct caller admin, caller, again;

	(void)state;
	caller_open(&admin, stage, 0);
	caller_open_session(&admin, TIMEOUT_MS);
	assert_int_equal(login(stage, 1, &caller, "ann", "right one"), SYNOD_OK);
	caller_open_session(&caller, TIMEOUT_MS);
	assert_int_equal(try_lock(&caller), SYNOD_OK);
	put(&admin, "/synod/access/users/ann/password", "a new one");
	assert_true(is_turned_out(stage, &caller));
	/* Nor with another login of the same user. */
	assert_int_equal(login(stage, 1, &again, NULL, "hers"), SYNOD_OK);
	assert_int_equal(
		caller_result(&again, caller_attach(&again, caller.session, caller.secret)),
		SYNOD_SESSION_ENDED);
	caller_close(&again);
	/* He may count on it until its time is over. */
	assert_int_equal(try_lock(&admin), SYNOD_HELD);
	stage_run(stage, TIMEOUT_MS / 2);
	caller_keepalive(&admin, 1);
	stage_run(stage, TIMEOUT_MS / 2 + 1000);
	assert_int_equal(try_lock(&admin), SYNOD_OK);
	caller_close(&caller);
	caller_close(&admin);
	stage_free(stage);
}

/* ---- replacing a token ---- */

/* HOLDER has opened a session with the token "hers" at a follower, and holds /lock. */
struct rotation {
	struct stage *stage;
	struct caller admin, holder;
};

static void
rotation_begin(struct rotation *rotation)
{
	struct stage *stage = add_ann(stage_new(3));

	rotation->stage = stage;
	caller_open(&rotation->admin, stage, 0);
	caller_open_session(&rotation->admin, TIMEOUT_MS);
	put(&rotation->admin, token_path("second"), "ann");
	put(&rotation->admin, token_path("third"), "ann");
	caller_open(&rotation->holder, stage, 2);
	assert_true(is_named(&rotation->holder, ask_login(&rotation->holder, NULL, "hers", NULL),
	                     "ann"));
	caller_open_session(&rotation->holder, TIMEOUT_MS);
	assert_int_equal(try_lock(&rotation->holder), SYNOD_OK);
}

static void
rotation_end(struct rotation *rotation)
{
	caller_close(&rotation->holder);
	caller_close(&rotation->admin);
	stage_free(rotation->stage);
}

/* Return the result of attaching the holder's session on a new connection. */
static int
reconnect(struct rotation *rotation, const char *user, const char *password_or_token)
{
	struct caller *holder = &rotation->holder;
	const struct caller before = *holder;

	caller_close(holder);
	caller_open(holder, rotation->stage, 2);
	assert_int_equal(caller_result(holder, ask_login(holder, user, password_or_token, NULL)),
	                 SYNOD_OK);
	holder->session = before.session;
	holder->seq = before.seq;
	memcpy(holder->secret, before.secret, sizeof holder->secret);
	return caller_result(holder, caller_attach(holder, holder->session, holder->secret));
}

static int
look_up(struct rotation *rotation, const char *path)
{
	return caller_result(&rotation->admin,
	                     caller_read(&rotation->admin, path, CONSISTENCY_LINEARIZABLE, 0));
}

/* Return the result of OP, which the holder's member forwards before it knows that SECRET is gone.
 */
static int
write_during_revocation(struct rotation *rotation, const char *secret, uint8_t op, const char *path)
{
	struct caller *holder = &rotation->holder;
	uint64_t xid;

	rotation->stage->members[2].is_executor_stuck = true;
	delete_node(&rotation->admin, secret);
	xid = path != NULL ? caller_write(holder, op, path, "data")
	                   : caller_request(holder, &(struct operation){.op = op});
	stage_run(rotation->stage, 100);
	rotation->stage->members[2].is_executor_stuck = false;
	assert_true(is_turned_out(rotation->stage, holder));
	return caller_result(holder, xid);
}

static void
write_of_a_revoked_token_is_refused_and_can_be_resent(void **state)
{
	static const char *const tokens[] = {"hers", "second", "third"}, *const paths[] = {"/a",
	                                                                                   "/b"};
	struct rotation rotation;
	struct caller *holder = &rotation.holder;

	(void)state;
	rotation_begin(&rotation);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(write_during_revocation(&rotation, token_path(tokens[i]),
		                                         OP_CREATE, paths[i]),
		                 SYNOD_RETRY);
		assert_int_equal(look_up(&rotation, paths[i]), SYNOD_NOT_FOUND);
		assert_int_equal(reconnect(&rotation, NULL, tokens[i + 1]), SYNOD_OK);
		for (unsigned copy = 0; copy < 2;
		     copy++) { /* a second execution would give EXISTS */
			holder->seq--;
			assert_int_equal(caller_result(holder, caller_write(holder, OP_CREATE,
			                                                    paths[i], "data")),
			                 SYNOD_OK);
		}
		assert_int_equal(look_up(&rotation, paths[i]), SYNOD_OK);
	}
	assert_int_equal(
		write_during_revocation(&rotation, token_path("third"), OP_SESSION_CLOSE, NULL),
		SYNOD_RETRY);
	assert_int_equal(try_lock(&rotation.admin), SYNOD_HELD);
	rotation_end(&rotation);
}

static void
write_is_checked_against_its_connection_while_the_opening_token_is_valid(void **state)
{
	struct rotation rotation;

	(void)state;
	rotation_begin(&rotation);
	assert_int_equal(reconnect(&rotation, NULL, "second"), SYNOD_OK);
	assert_int_equal(write_during_revocation(&rotation, token_path("second"), OP_CREATE, "/a"),
	                 SYNOD_RETRY);
	assert_int_equal(reconnect(&rotation, "ann", "right one"), SYNOD_OK);
	rotation.holder.seq--;
	assert_int_equal(write_during_revocation(&rotation, ACCESS_USERS_PATH "/ann/password",
	                                         OP_CREATE, "/a"),
	                 SYNOD_RETRY);
	assert_int_equal(look_up(&rotation, "/a"), SYNOD_NOT_FOUND);
	rotation_end(&rotation);
}

static void
session_outlives_an_expired_token_and_a_restart(void **state)
{
	struct rotation rotation;

	(void)state;
	rotation_begin(&rotation);
	assert_int_equal(
		outcome(&rotation.admin, &(struct operation){.op = OP_CREATE,
	                                                     .path = slice_of(token_path("brief")),
	                                                     .data = slice_of("ann"),
	                                                     .kind = NODE_TTL,
	                                                     .ttl_ms = 3000}),
		SYNOD_OK);
	caller_close(&rotation.holder);
	assert_int_equal(login(rotation.stage, 2, &rotation.holder, NULL, "brief"), SYNOD_OK);
	caller_open_session(&rotation.holder, TIMEOUT_MS);
	assert_true(is_turned_out(rotation.stage, &rotation.holder));
	stage_stop(rotation.stage, 2);
	assert_int_equal(stage_start(rotation.stage, 2), SYNOD_OK);
	stage_run(rotation.stage, 3000);
	assert_int_equal(reconnect(&rotation, "ann", "right one"), SYNOD_OK);
	put(&rotation.holder, "/a", "data");
	rotation_end(&rotation);
}

static void
other_and_recreated_users_cannot_continue_a_session(void **state)
{
	struct rotation rotation;
	struct caller *holder = &rotation.holder;
	struct buffer rules = BUFFER_EMPTY;

	(void)state;
	rotation_begin(&rotation);
	put(&rotation.admin, token_path("of bob"), "bob");
	access_rules_path(&rules, slice_of("/"));
	buffer_append(&rules, "", 1);
	put(&rotation.admin, (const char *)rules.bytes, "/");
	rules.size--;
	buffer_append(&rules, "/everyone", sizeof "/everyone");
	put(&rotation.admin, (const char *)rules.bytes, "admin");
	buffer_fini(&rules);
	put(&rotation.admin, ACCESS_CLOSED_PATH, "");
	delete_node(&rotation.admin, token_path("hers"));

	assert_int_equal(reconnect(&rotation, NULL, "of bob"), SYNOD_DENIED);
	caller_open_session(holder, TIMEOUT_MS); /* the same secret binds the same session */
	assert_int_equal(caller_result(holder, caller_write(holder, OP_CREATE, "/a", "data")),
	                 SYNOD_SESSION_ENDED);
	assert_int_equal(reconnect(&rotation, NULL, "second"), SYNOD_OK);

	delete_node(&rotation.admin, ACCESS_USERS_PATH "/ann");
	assert_int_equal(reconnect(&rotation, NULL, "second"), SYNOD_SESSION_ENDED);
	put(&rotation.admin, ACCESS_USERS_PATH "/ann", "");
	assert_int_equal(reconnect(&rotation, NULL, "second"), SYNOD_SESSION_ENDED);
	rotation_end(&rotation);
}

/* The stopped ensemble does not count the time, so the token's node remains. */
static void
token_expires_while_the_ensemble_is_stopped(void **state)
{
	struct rotation rotation;
	struct caller other;

	(void)state;
	rotation_begin(&rotation);
	assert_int_equal(
		outcome(&rotation.admin, &(struct operation){.op = OP_CREATE,
	                                                     .path = slice_of(token_path("brief")),
	                                                     .data = slice_of("ann"),
	                                                     .kind = NODE_TTL,
	                                                     .ttl_ms = 60000}),
		SYNOD_OK);
	caller_close(&rotation.holder);
	assert_int_equal(login(rotation.stage, 2, &rotation.holder, NULL, "brief"), SYNOD_OK);
	caller_open_session(&rotation.holder, TIMEOUT_MS);
	for (unsigned i = 0; i < 3; i++)
		stage_stop(rotation.stage, i);
	fake_world_run_for(rotation.stage->world, 60000);
	for (unsigned i = 0; i < 3; i++)
		assert_int_equal(stage_start(rotation.stage, i), SYNOD_OK);
	stage_run(rotation.stage, 3000);
	assert_int_equal(login(rotation.stage, 0, &other, NULL, "brief"), SYNOD_WRONG_LOGIN);
	assert_int_equal(caller_result(&other, caller_read(&other, token_path("brief"),
	                                                   CONSISTENCY_LINEARIZABLE, 0)),
	                 SYNOD_OK);
	caller_close(&other);
	assert_int_equal(reconnect(&rotation, NULL, "second"), SYNOD_OK);
	rotation_end(&rotation);
}

/* The answer comes before the end, also through a member that does not lead. */
static void
who_changes_his_own_password_hears_that_it_is_done(void **state)
{
	struct stage *stage = stage_with_ann(3);

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		char stored[crypto_pwhash_STRBYTES];
		struct caller caller;

		assert_int_equal(crypto_pwhash_str(stored, "right one", 9,
		                                   crypto_pwhash_OPSLIMIT_MIN,
		                                   crypto_pwhash_MEMLIMIT_MIN),
		                 0);
		assert_int_equal(login(stage, i, &caller, "ann", "right one"), SYNOD_OK);
		caller_open_session(&caller, TIMEOUT_MS);
		put(&caller, "/synod/access/users/ann/password", stored);
		assert_true(is_turned_out(stage, &caller));
		caller_close(&caller);
	}
	stage_free(stage);
}

/* People have to find out what the matter is. */
static void
who_could_log_in_before_still_can_when_there_is_no_leader(void **state)
{
	struct stage *stage = stage_with_ann(3);
	struct caller caller;

	(void)state;
	stage_part_first(stage, true);
	stage_run(stage, 3000);
	assert_int_equal(login(stage, 0, &caller, "ann", "right one"), SYNOD_OK);
	caller_close(&caller);
	/* What it does not know the others may. */
	assert_int_equal(login(stage, 0, &caller, NULL, "new"), SYNOD_NO_QUORUM);
	caller_close(&caller);
	assert_int_equal(login(stage, 0, &caller, "ann", "x"), SYNOD_NO_QUORUM);
	caller_close(&caller);
	stage_part_first(stage, false);
	stage_free(stage);
}

/* A thousand clients come at once then, and have no time for a second try. */
static void
the_death_of_the_leader_keeps_nobody_from_logging_in(void **state)
{
	struct stage *stage = stage_with_ann(3);
	struct caller caller;

	(void)state;
	stage_stop(stage, 0);
	assert_int_equal(login(stage, 1, &caller, NULL, "hers"), SYNOD_OK);
	caller_open_session(&caller, TIMEOUT_MS);
	caller_close(&caller);
	stage_free(stage);
}

static void
restarted_member_serves_no_local_reads_before_it_knows_what_is_revoked(void **state)
{
	struct stage *stage = stage_with_ann(3);
	struct caller caller;

	(void)state;
	stage_run(stage, 3000); /* the token is in every database */
	stage_stop(stage, 2);
	stage->members[0].is_asleep = stage->members[1].is_asleep = true;
	assert_int_equal(stage_start(stage, 2), SYNOD_OK);
	assert_int_equal(login(stage, 2, &caller, NULL, "hers"), SYNOD_OK);
	assert_int_equal(caller_result(&caller, caller_read(&caller, "/", CONSISTENCY_LOCAL, 0)),
	                 SYNOD_RETRY);
	/* Without a quorum it relies on its own database after a while. */
	stage_run(stage, 3000);
	assert_int_equal(caller_result(&caller, caller_read(&caller, "/", CONSISTENCY_LOCAL, 0)),
	                 SYNOD_OK);
	caller_close(&caller);
	stage->members[0].is_asleep = stage->members[1].is_asleep = false;
	stage_free(stage);
}

/* A wrong password that was hashed would be logged. */
static void
the_password_of_a_closed_connection_is_not_hashed(void **state)
{
	struct stage *stage = stage_with_ann(3);
	const struct member *member = stage->members[1].member;
	struct caller caller;

	(void)state;
	stage_run(stage, 2000);
	caller_open(&caller, stage, 1);
	stage->members[1].is_executor_stuck = true;
	assert_null(caller_await(&caller, ask_login(&caller, "ann", "wrong one", NULL), 100));
	caller_close(&caller);
	stage_run(stage, 100);
	stage->members[1].is_executor_stuck = false;
	stage_run(stage, 500);
	assert_int_equal(member->access.login_logged_ms, 0);
	assert_int_equal(login(stage, 1, &caller, "ann", "wrong one"), SYNOD_WRONG_LOGIN);
	assert_int_not_equal(member->access.login_logged_ms, 0);
	caller_close(&caller);
	stage_free(stage);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_right_password_a_token_and_the_key_make_somebody),
		cmocka_unit_test(the_password_of_a_closed_connection_is_not_hashed),
		cmocka_unit_test(everything_else_makes_nobody),
		cmocka_unit_test(
			a_token_of_anybody_counts_for_nothing_until_the_ensemble_is_closed),
		cmocka_unit_test(a_connection_logs_in_before_it_asks_for_anything_else),
		cmocka_unit_test(wrong_passwords_slow_down_and_tokens_do_not),
		cmocka_unit_test(what_was_taken_back_opens_nothing_at_any_member),
		cmocka_unit_test(who_has_lost_his_login_is_turned_out_at_every_member),
		cmocka_unit_test(a_write_that_is_under_way_when_its_login_ends_is_not_executed),
		cmocka_unit_test(nobody_keeps_a_session_whose_login_has_ended),
		cmocka_unit_test(write_of_a_revoked_token_is_refused_and_can_be_resent),
		cmocka_unit_test(
			write_is_checked_against_its_connection_while_the_opening_token_is_valid),
		cmocka_unit_test(session_outlives_an_expired_token_and_a_restart),
		cmocka_unit_test(token_expires_while_the_ensemble_is_stopped),
		cmocka_unit_test(other_and_recreated_users_cannot_continue_a_session),
		cmocka_unit_test(who_changes_his_own_password_hears_that_it_is_done),
		cmocka_unit_test(who_could_log_in_before_still_can_when_there_is_no_leader),
		cmocka_unit_test(
			restarted_member_serves_no_local_reads_before_it_knows_what_is_revoked),
		cmocka_unit_test(the_death_of_the_leader_keeps_nobody_from_logging_in),
	};

	if (sodium_init() < 0)
		return 1;
	alarm(120);
	log_open("/dev/null", "stage", LOG_LEVEL_ERROR);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
