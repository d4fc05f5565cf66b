/* A new ensemble of one, made of what one member of an old one has left. */
/* test: subject=backup */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "server/member/startup/recovery.h"
#include "server/member/startup/startup.h"
#include "server/member/state.h"
#include "server/storage/backup/restore.h"
#include "server/storage/pledge.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define DATA    "data"
#define SECRET  32
#define SESSION 2 /* the slot in which it was opened */

/* The machine's own disk, with operations on names that fail from a certain one on. */
struct brittle {
	struct disk disk;
	struct disk_ops ops;
	int left;
};

static struct brittle brittle;

static bool
breaks(void)
{
	return brittle.left == 0 || --brittle.left == 0;
}

static int
brittle_rename(struct disk *disk, const char *from, const char *to)
{
	return breaks() ? SYNOD_IO : disk_real()->ops->rename(disk, from, to);
}

static int
brittle_remove(struct disk *disk, const char *path)
{
	return breaks() ? SYNOD_IO : disk_real()->ops->remove(disk, path);
}

static int
brittle_make_directory(struct disk *disk, const char *path)
{
	return breaks() ? SYNOD_IO : disk_real()->ops->make_directory(disk, path);
}

static int
brittle_sync_directory(struct disk *disk, const char *path)
{
	return breaks() ? SYNOD_IO : disk_real()->ops->sync_directory(disk, path);
}

static int
brittle_open(struct disk *disk, const char *path, unsigned flags, struct disk_file **file)
{
	return (flags & DISK_CREATE) && breaks() ? SYNOD_IO
	                                         : disk_real()->ops->open(disk, path, flags, file);
}

static void
set_left(int left)
{
	brittle.disk.ops = &brittle.ops;
	brittle.ops = *disk_real()->ops;
	brittle.ops.rename = brittle_rename;
	brittle.ops.remove = brittle_remove;
	brittle.ops.make_directory = brittle_make_directory;
	brittle.ops.sync_directory = brittle_sync_directory;
	brittle.ops.open = brittle_open;
	brittle.left = left;
}

#define NEVER (-1)

/* ---- the old member ---- */

struct fixture {
	char directory[64];
	struct member_options options;
	struct member *member;
	struct opened opened;
	char why[MEMBER_WHY_SIZE];
};

static void
open_as(struct fixture *fixture, const char *name)
{
	fixture->member = check_calloc(1, sizeof *fixture->member);
	fixture->opened = (struct opened){0};
	fixture->member->options = fixture->options;
	fixture->member->options.name = name;
	snprintf(fixture->member->name, sizeof fixture->member->name, "%s", name);
	int error = startup_open(fixture->member, &fixture->opened, fixture->why);
	if (error)
		fail_msg("%s: %s", error_name(error), fixture->why);
}

static void
close_member(struct fixture *fixture)
{
	startup_undo(fixture->member, &fixture->opened);
	fixture->member->lock->ops->close(fixture->member->lock);
	free(fixture->member);
	fixture->member = NULL;
}

static struct entry *
entry_of(struct command command, const struct operation *operation)
{
	struct buffer body = BUFFER_EMPTY, value = BUFFER_EMPTY;

	if (operation->op == OP_SESSION_OPEN)
		request_body_encode(&body, operation);
	else
		operation_encode(&body, operation, NULL);
	command.type = COMMAND_CLIENT;
	command.op = operation->op;
	command.wall_ms = 1700000000000;
	command.body = buffer_slice(&body);
	command_encode(&value, &command);
	struct entry *entry = entry_new_copy(ENTRY_COMMAND, value.bytes, (uint32_t)value.size);
	buffer_fini(&body);
	buffer_fini(&value);
	return entry;
}

/* Accepted, and neither known to be chosen nor applied: a session, and what it wrote. */
static void
accept(struct fixture *fixture)
{
	static const uint8_t secret[SECRET];
	struct operation open = {.op = OP_SESSION_OPEN, .secret = {secret, SECRET}};
	struct operation put = {.op = OP_PUT, .path = slice_of("/kept"), .data = slice_of("x")};
	struct ballot ballot = {1, 1, 2};
	struct entry *entries[3] = {
		entry_new_copy(ENTRY_LEADER_START, "\x93\x01\x01\x02", 4),
		entry_of((struct command){0}, &open),
		entry_of((struct command){.session = SESSION, .seq = 1}, &put),
	};

	fixture->member->identity.promised = ballot;
	assert_int_equal(identity_save(fixture->opened.identity_store, &fixture->member->identity),
	                 SYNOD_OK);
	journal_sync(fixture->opened.journal, ballot, 0);
	journal_append(fixture->opened.journal, ballot, 0, entries, 3);
	assert_int_equal(journal_commit(fixture->opened.journal), SYNOD_OK);
	for (unsigned i = 0; i < 3; i++)
		entry_release(entries[i]);
}

static void
add_peer(struct member_options *options, const char *name, const char *address)
{
	struct member_identity *peer = &options->peers[options->peer_count++];

	snprintf(peer->name, sizeof peer->name, "%s", name);
	snprintf(peer->address, sizeof peer->address, "%s", address);
}

/* The directory of bob, one of three. */
static void
fixture_init(struct fixture *fixture)
{
	/* Hundreds of syncs: in memory where the system has a place for that. */
	*fixture = (struct fixture){.directory = "/tmp/synod-recovery-XXXXXX"};
	if (access("/dev/shm", W_OK) == 0)
		strcpy(fixture->directory, "/dev/shm/synod-recovery-XXXXXX");
	assert_non_null(mkdtemp(fixture->directory));
	assert_int_equal(chdir(fixture->directory), 0);
	set_left(NEVER);
	fixture->options = (struct member_options){
		.disk = &brittle.disk,
		.clock = clock_real(),
		.name = "somebody",
		.data = DATA,
		.segment_bytes = 64 << 10,
		.space_reserve = 64 << 10,
	};
	add_peer(&fixture->options, "alice", "127.0.0.1:7401");
	add_peer(&fixture->options, "bob", "127.0.0.1:7402");
	add_peer(&fixture->options, "carol", "127.0.0.1:7403");
	open_as(fixture, "bob");
	accept(fixture);
	close_member(fixture);
}

static void
fixture_fini(struct fixture *fixture)
{
	char command[128];

	assert_int_equal(chdir("/"), 0);
	snprintf(command, sizeof command, "rm -r %s", fixture->directory);
	assert_int_equal(system(command), 0);
}

/* ---- the new one ---- */

static int
recover(struct fixture *fixture)
{
	struct identity alone;

	return recovery_run(&fixture->options, &alone, fixture->why);
}

static bool
has_kept(struct namespace *namespace)
{
	struct operation get = {.op = OP_GET, .path = slice_of("/kept")};
	struct buffer body = BUFFER_EMPTY, result = BUFFER_EMPTY;
	uint64_t revision;
	int error;

	operation_encode(&body, &get, NULL);
	assert_int_equal(namespace_read(namespace, slice_of(""), OP_GET, buffer_slice(&body),
	                                &error, &revision, &result),
	                 SYNOD_OK);
	buffer_fini(&body);
	buffer_fini(&result);
	return error == SYNOD_OK;
}

/* Also with the old list of peers in the configuration. */
static void
assert_recovered(struct fixture *fixture, const struct identity *old)
{
	open_as(fixture, "bob");
	const struct identity *identity = &fixture->member->identity;
	struct namespace *namespace = fixture->opened.namespace;

	assert_int_equal(identity->member_count, 1);
	assert_string_equal(identity->members[0].address, "127.0.0.1:7402");
	assert_memory_not_equal(identity->cluster_id, old->cluster_id, CLUSTER_ID_SIZE);
	assert_memory_not_equal(identity->disk_id, old->disk_id, DISK_ID_SIZE);
	assert_true(has_kept(namespace));
	assert_int_equal(namespace_sessions(namespace), 0);
	assert_true(namespace_applied(namespace) > RESTORE_JUMP);
	close_member(fixture);
}

static void
identity_of(struct fixture *fixture, const char *directory, struct identity *identity)
{
	assert_int_equal(identity_look(disk_real(), directory, identity, fixture->why), SYNOD_OK);
}

static void
what_was_accepted_is_kept(void **state)
{
	struct fixture fixture;
	struct recovery found;
	struct identity old;

	(void)state;
	fixture_init(&fixture);
	identity_of(&fixture, DATA, &old);
	assert_int_equal(recovery_look(&fixture.options, &found, fixture.why), SYNOD_OK);
	assert_false(found.is_interrupted);
	assert_int_equal(found.applied, 0);
	assert_int_equal(found.last, 3);
	assert_int_equal(found.held.length, 3);
	assert_int_equal(found.wall_ms, 1700000000000);
	assert_string_equal(found.refusal, "");
	assert_int_equal(recover(&fixture), SYNOD_OK);
	assert_recovered(&fixture, &old);
	fixture_fini(&fixture);
}

/* Wherever it stops, the directory is that of the old member, or the next try makes the new one. */
static void
a_recovery_that_was_broken_off_anywhere_is_done_again(void **state)
{
	int error = SYNOD_IO;

	(void)state;
	for (int left = 1; error; left++) {
		struct fixture fixture;
		struct recovery found;
		struct identity old;

		fixture_init(&fixture);
		identity_of(&fixture, DATA, &old);
		set_left(left);
		error = recover(&fixture);
		set_left(NEVER);
		assert_int_equal(recovery_look(&fixture.options, &found, fixture.why), SYNOD_OK);
		/* The new member may be whole, and only that not certain. */
		if (!found.is_interrupted && found.identity.member_count > 1)
			assert_int_equal(found.last, 3);
		assert_int_equal(recovery_is_interrupted(&fixture.options), found.is_interrupted);
		if (found.is_interrupted || found.identity.member_count > 1)
			assert_int_equal(recover(&fixture), SYNOD_OK);
		assert_recovered(&fixture, &old);
		fixture_fini(&fixture);
		assert_true(left < 200);
	}
}

static void
a_directory_without_a_member_is_refused(void **state)
{
	struct fixture fixture;
	struct recovery found;

	(void)state;
	fixture_init(&fixture);
	fixture.options.data = fixture.directory;
	assert_int_equal(recovery_look(&fixture.options, &found, fixture.why), SYNOD_NOT_FOUND);
	assert_non_null(strstr(fixture.why, "is not a member's data directory"));
	fixture_fini(&fixture);
}

/* What was set aside may be all that is left of something. */
static void
what_was_set_aside_is_not_overwritten(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_init(&fixture);
	assert_int_equal(recover(&fixture), SYNOD_OK);
	assert_int_equal(recover(&fixture), SYNOD_EXISTS);
	assert_non_null(strstr(fixture.why, RECOVERY_ASIDE));
	fixture_fini(&fixture);
}

/* An earlier state of a disk is better than none. */
static void
a_member_that_would_be_refused_can_be_recovered(void **state)
{
	struct fixture fixture;
	struct recovery found;
	struct identity old;

	(void)state;
	fixture_init(&fixture);
	identity_of(&fixture, DATA, &old);
	struct pledge pledge = {.held = {{1, 2, 1}, {1, 2, 1}, 9}};
	memcpy(pledge.disk_id, old.disk_id, DISK_ID_SIZE);
	assert_int_equal(pledges_write(disk_real(), DATA, PLEDGE_PLACE_LAST, &pledge, 1), SYNOD_OK);
	assert_int_equal(recovery_look(&fixture.options, &found, fixture.why), SYNOD_OK);
	assert_non_null(strstr(found.refusal, "rolled back to an earlier state"));
	assert_int_equal(recover(&fixture), SYNOD_OK);
	assert_recovered(&fixture, &old);
	fixture_fini(&fixture);
}

/* The directory may have changed since recovery_look(). */
static void
a_directory_without_data_is_not_recovered(void **state)
{
	struct fixture fixture;

	(void)state;
	fixture_init(&fixture);
	assert_int_equal(system("rm " DATA "/journal/*"), 0);
	assert_int_equal(recover(&fixture), SYNOD_NOT_FOUND);
	assert_non_null(strstr(fixture.why, "contains none of the ensemble's data"));
	assert_int_equal(access(DATA "/promise.a", F_OK), 0);
	assert_int_not_equal(access(DATA "/" RECOVERY_SAVED, F_OK), 0);
	fixture_fini(&fixture);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_was_accepted_is_kept),
		cmocka_unit_test(a_recovery_that_was_broken_off_anywhere_is_done_again),
		cmocka_unit_test(a_directory_without_a_member_is_refused),
		cmocka_unit_test(a_directory_without_data_is_not_recovered),
		cmocka_unit_test(what_was_set_aside_is_not_overwritten),
		cmocka_unit_test(a_member_that_would_be_refused_can_be_recovered),
	};

	log_threshold = LOG_LEVEL_ERROR;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
