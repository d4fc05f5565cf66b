/* The tree cache against a model that knows the state of every revision. */
/* test: omit=tsan */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/base/cancel.h"
#include "tests/unit/client/fake_tree.h"

#define PENDING (-1)

static struct synod_cache *cache;

static struct {
	struct model_node mirror[PATHS]; /* kept only from the updates */
	unsigned updates;
	unsigned initial_updates;
	size_t last_change_count;
	struct synod_cache_status status; /* the last one reported */
	bool closes;
} seen;

static struct model_node
model_of(const struct synod_cache_node *node)
{
	struct model_node model = {0};

	if (node == NULL)
		return model;
	model = (struct model_node){node->created, node->modified, node->version, node->owner, ""};
	assert_int_equal(node->size, node->data != NULL ? strlen(node->data) : 0);
	assert_true(node->data == NULL || node->size > 0);
	if (node->data != NULL)
		memcpy(model.data, node->data, node->size);
	return model;
}

static void
assert_node(const struct synod_cache_node *node, const struct model_node *expected)
{
	struct model_node model = model_of(node);

	assert_int_equal(node != NULL, expected->created != 0);
	assert_int_equal(model.created, expected->created);
	assert_int_equal(model.modified, expected->modified);
	assert_int_equal(model.version, expected->version);
	assert_int_equal(model.owner, expected->owner);
	assert_string_equal(model.data, expected->data);
}

/* Check the subtree of NODE, and return its last node in depth-first order. */
static const struct synod_cache_node *
assert_subtree(const struct synod_snapshot *snapshot, const struct model_node *state, unsigned node,
               const struct synod_cache_node *previous)
{
	const struct synod_cache_node *found = synod_snapshot_get(snapshot, world.paths[node]);
	const struct synod_cache_node *child = NULL;

	assert_node(found, &state[node]);
	if (found == NULL)
		return previous;
	assert_ptr_equal(synod_snapshot_next(snapshot, previous), found);
	assert_string_equal(found->name, strrchr(world.paths[node], '/') + 1);
	previous = found;
	for (unsigned i = node * FAN + 1; i <= node * FAN + FAN && i < PATHS; i++) {
		previous = assert_subtree(snapshot, state, i, previous);
		if (state[i].created == 0)
			continue;
		child = synod_snapshot_next_child(snapshot, found->path, child);
		assert_string_equal(child->path, world.paths[i]);
	}
	assert_null(synod_snapshot_next_child(snapshot, found->path, child));
	return previous;
}

static void
assert_state(const struct synod_snapshot *snapshot, const struct model_node *state)
{
	assert_null(synod_snapshot_next(snapshot, assert_subtree(snapshot, state, 0, NULL)));
}

static void
assert_consistent(const struct synod_snapshot *snapshot)
{
	assert_state(snapshot, world.states[synod_snapshot_revision(snapshot)]);
}

static void
on_change(void *context, struct synod_cache *changed, const struct synod_cache_update *update)
{
	struct synod_cache_status status;

	assert_ptr_equal(context, &seen);
	synod_cache_status(changed, &status);
	assert_int_equal(status.revision, update->revision);
	if (update->is_initial)
		memset(seen.mirror, 0, sizeof seen.mirror);
	for (size_t i = 0; i < update->change_count; i++) {
		const struct synod_cache_change *change = &update->changes[i];
		struct model_node *mirrored = &seen.mirror[index_of(change->path)];

		assert_int_equal(change->kind == SYNOD_CREATED, change->before == NULL);
		assert_int_equal(change->kind == SYNOD_DELETED, change->after == NULL);
		assert_node(change->before, mirrored);
		*mirrored = model_of(change->after);
	}
	seen.updates++;
	seen.initial_updates += update->is_initial;
	seen.last_change_count = update->change_count;
	if (seen.closes) {
		synod_cache_close(changed);
		cache = NULL;
	}
	assert_consistent(update->snapshot);
	assert_state(update->snapshot, seen.mirror);
}

static void
on_status(void *context, struct synod_cache *changed, const struct synod_cache_status *status)
{
	(void)context;
	(void)changed;
	seen.status = *status;
}

static void
open_cache(uint64_t seed, struct synod_cache_options options)
{
	world_reset(seed);
	memset(&seen, 0, sizeof seen);
	options.on_change = on_change;
	options.on_status = on_status;
	options.context = &seen;
	assert_int_equal(synod_cache_open(&world.handle, "/t", &options, &cache), SYNOD_OK);
}

static int
set_up(void **state)
{
	(void)state;
	open_cache(1, (struct synod_cache_options){0});
	return 0;
}

static int
tear_down(void **state)
{
	(void)state;
	synod_cache_close(cache);
	cache = NULL;
	world_settle();
	assert_false(world.watch.is_open);
	assert_false(world.hooks[0].is_used);
	return 0;
}

static uint64_t
write_one(unsigned node, const char *data)
{
	world_begin_revision();
	world_put(node, data);
	return world.revision;
}

static struct synod_cache_status
status_now(void)
{
	struct synod_cache_status status;

	synod_cache_status(cache, &status);
	return status;
}

static int
snapshot_error(void)
{
	struct synod_snapshot *snapshot;
	int error = synod_cache_snapshot(cache, &snapshot);

	if (error == SYNOD_OK)
		assert_consistent(snapshot);
	synod_snapshot_free(snapshot);
	return error;
}

static void
note_outcome(void *context, const struct synod_result *result)
{
	assert_int_equal(*(int *)context, PENDING);
	*(int *)context = result->error;
}

static void
start_wait(uint64_t revision, unsigned timeout_ms, int *outcome)
{
	const struct synod_call call = {note_outcome, outcome, timeout_ms};

	*outcome = PENDING;
	assert_int_equal(synod_cache_wait(cache, revision, &call), SYNOD_OK);
}

static void
a_missing_path_loads_as_empty_and_appears_later(void **state)
{
	(void)state;
	assert_int_equal(snapshot_error(), SYNOD_RETRY);
	assert_int_equal(synod_cache_wait(cache, 0, NULL), SYNOD_OK);
	assert_true(seen.status.is_loaded && !seen.status.is_stale);
	assert_int_equal(seen.initial_updates, 1);
	assert_int_equal(status_now().nodes, 0);
	assert_int_equal(synod_cache_wait(cache, write_one(11, "x"), NULL), SYNOD_OK);
	assert_int_equal(status_now().nodes, 3);
	assert_int_equal(seen.last_change_count, 3);
}

static void
each_revision_of_an_event_is_one_update(void **state)
{
	(void)state;
	world_settle();
	for (unsigned i = 0; i < 5; i++)
		write_one(1, "x");
	world_send_changes(SIZE_MAX);
	assert_int_equal(seen.updates, 1 + 5);
}

static void
a_part_of_a_revision_is_not_visible(void **state)
{
	uint64_t before = write_one(0, "old");

	(void)state;
	world_settle();
	write_one(0, "new");
	world_put(1, "new");
	world_send_changes(1);
	assert_int_equal(status_now().revision, before);
	assert_int_equal(snapshot_error(), SYNOD_OK);
	world_settle();
	assert_int_equal(seen.last_change_count, 2);
}

static void
a_node_without_the_watch_permission_is_left_out(void **state)
{
	(void)state;
	world_begin_revision();
	for (unsigned node = 0; node < PATHS; node++)
		world_put(node, "x");
	world_pass(0);
	world_send_state(false);
	assert_int_equal(snapshot_error(), SYNOD_RETRY);
	write_one(1, "meanwhile");
	world_settle();
	assert_int_equal(snapshot_error(), SYNOD_OK);
	assert_int_equal(status_now().nodes, PATHS);
	assert_int_equal(status_now().revision, world.revision);
}

static void
a_node_that_becomes_unreadable_during_the_load_is_left_out(void **state)
{
	(void)state;
	write_one(0, "x");
	world_pass(0);
	world_send_state(false);
	world.is_unwatched_hidden = true;
	world_settle();
	assert_int_equal(snapshot_error(), SYNOD_OK);
	assert_int_equal(status_now().nodes, 1);
}

static void
a_local_permission_check_waits_for_the_watch_to_reach_its_revision(void **state)
{
	tear_down(state);
	open_cache(1, (struct synod_cache_options){.allow_stale = 1});
	world_pass(0);
	write_one(0, "x");
	world_send_state(false);
	world_begin_revision();
	world_serve(SYNOD_OK, NULL);
	assert_int_equal(snapshot_error(), SYNOD_RETRY);
	send_event((struct synod_event){.kind = SYNOD_EVENT_MARK, .revision = world.revision});
	assert_int_equal(snapshot_error(), SYNOD_OK);
	assert_int_equal(status_now().revision, world.revision);
}

static void
a_permission_check_by_a_lagging_member_does_not_count(void **state)
{
	tear_down(state);
	open_cache(1, (struct synod_cache_options){.allow_stale = 1});
	world_pass(0);
	write_one(0, "x");
	world_send_state(false);
	world.revision--;
	world_serve(SYNOD_OK, NULL);
	world.revision++;
	assert_int_equal(snapshot_error(), SYNOD_RETRY);
	world_pass(1000);
	world_settle();
	assert_int_equal(snapshot_error(), SYNOD_OK);
}

static void
send_mark_beyond_reads(void)
{
	send_event((struct synod_event){.kind = SYNOD_EVENT_MARK, .revision = world.revision + 1});
}

static void
a_mark_during_a_walk_does_not_fail_the_permission_check(void **state)
{
	tear_down(state);
	open_cache(1, (struct synod_cache_options){0});
	world.is_too_large = true;
	write_one(11, "x");
	world_begin_revision(); /* of a command that changes nothing */
	world.revision--;
	world_pass(0);
	world_send_state(false);
	world_pass(0);
	world_serve(SYNOD_OK, send_mark_beyond_reads);
	while (world.read_count > 0)
		world_serve(SYNOD_OK, NULL);
	assert_int_equal(snapshot_error(), SYNOD_OK);
}

static void
a_restore_is_delivered_as_a_difference(void **state)
{
	uint64_t backup;

	(void)state;
	write_one(1, "same");
	backup = write_one(2, "old");
	write_one(2, "new");
	write_one(3, "added");
	world_settle();
	world.revision = backup;
	world_send_state(false);
	world_settle();
	assert_int_equal(status_now().revision, backup);
	assert_int_equal(seen.last_change_count, 2);
	/* Another history can reach the same revisions with other data. */
	strcpy(world.states[backup][2].data, "odd");
	world_send_state(false);
	world_settle();
	assert_int_equal(seen.last_change_count, 1);
	assert_int_equal(seen.initial_updates, 1);
}

static void
a_wait_for_a_revision_outside_the_subtree_needs_no_mark(void **state)
{
	int outcome;

	(void)state;
	world_settle();
	world_begin_revision();
	start_wait(world.revision, 0, &outcome);
	world_settle();
	assert_int_equal(outcome, SYNOD_OK);
	assert_int_equal(seen.updates, 1);
}

static void
a_wait_ends_on_timeout_cancellation_and_close(void **state)
{
	struct cancel *cancel = cancel_new();
	int cancelled, closed;

	(void)state;
	assert_int_equal(synod_cache_wait(cache, 99, &(struct synod_call){.timeout_ms = 5}),
	                 SYNOD_TIMEOUT);
	start_wait(99, 0, &closed);
	cancel_use(cancel);
	start_wait(99, 0, &cancelled);
	cancel_call(cancel);
	assert_int_equal(synod_cache_wait(cache, 99, NULL), SYNOD_CANCELLED);
	cancel_use(NULL);
	world_settle();
	assert_int_equal(cancelled, SYNOD_CANCELLED);
	assert_int_equal(closed, PENDING);
	tear_down(NULL);
	assert_int_equal(closed, SYNOD_CLOSED);
	cancel_free(cancel);
}

static void
it_is_stale_until_it_has_caught_up(void **state)
{
	(void)state;
	world_settle();
	world_set_state(SYNOD_SUSPENDED);
	write_one(1, "missed");
	world_set_state(SYNOD_CONNECTED);
	assert_true(seen.status.is_stale);
	assert_int_equal(snapshot_error(), SYNOD_OK);
	world_settle();
	assert_false(seen.status.is_stale);
	assert_int_equal(seen.status.revision, world.revision);

	world.problem = SYNOD_NO_QUORUM;
	world_pass(1000);
	world_serve(SYNOD_NO_QUORUM, NULL);
	assert_true(seen.status.is_stale);
	world.problem = SYNOD_OK;
	synod_dispatch(&world.handle);
	world_settle();
	assert_false(seen.status.is_stale);
}

static void
a_state_from_a_member_without_quorum_is_stale(void **state)
{
	tear_down(state);
	open_cache(1, (struct synod_cache_options){.allow_stale = 1});
	world_pass(0);
	assert_true(world.watch.options.allow_stale);
	write_one(0, "x");
	world_send_state(false);
	while (!seen.status.is_loaded)
		world_serve(SYNOD_OK, NULL);
	assert_true(seen.status.is_loaded && seen.status.is_stale);
	world_settle();
	assert_false(seen.status.is_stale);
}

static void
revoked_permission_drops_the_data_until_it_returns(void **state)
{
	static const int errors[] = {SYNOD_DENIED, SYNOD_WRONG_LOGIN, SYNOD_UNTRUSTED};
	int outcome;

	(void)state;
	write_one(1, "secret");
	world_settle();
	for (unsigned i = 0; i < 3; i++) {
		start_wait(99, 0, &outcome);
		world_end_watch(errors[i]);
		world_settle();
		assert_int_equal(outcome, errors[i]);
		assert_int_equal(snapshot_error(), errors[i]);
		assert_int_equal(seen.status.error, errors[i]);
		assert_string_equal(seen.status.message, "why");
		assert_false(seen.status.is_loaded);
		world_pass(1000);
		world_settle();
		assert_int_equal(seen.status.error, SYNOD_OK);
		assert_int_equal(seen.initial_updates, 2 + i);
	}
}

static void
the_memory_limit_holds_for_changes_states_and_walks(void **state)
{
	tear_down(state);
	open_cache(1, (struct synod_cache_options){.bytes_max = 500});
	world.watches_all = true;
	write_one(11, "x");
	world_settle();
	assert_in_range(status_now().bytes, 400, 500);
	write_one(12, "x");
	for (unsigned i = 0; i < 3; i++) {
		world.is_too_large = i == 2;
		world_settle();
		assert_int_equal(snapshot_error(), SYNOD_TOO_LARGE);
		assert_non_null(strstr(seen.status.message, "limit of 500 bytes"));
		assert_int_equal(world.hooks[0].delay_ms, 1000u << i);
		world_pass(60000);
	}
	world_begin_revision();
	world_delete(11);
	world_settle();
	assert_int_equal(snapshot_error(), SYNOD_OK);
}

static void
a_walk_that_misses_a_readable_node_fails(void **state)
{
	tear_down(state);
	open_cache(1, (struct synod_cache_options){0});
	world.is_too_large = true;
	world.unlistable = 1;
	write_one(11, "x");
	world_settle();
	assert_int_equal(snapshot_error(), SYNOD_TOO_LARGE);
	assert_non_null(strstr(seen.status.message, "split it"));
	assert_true(status_now().is_stale);
	world.unlistable = 0;
	world_pass(60000);
	world_settle();
	assert_int_equal(snapshot_error(), SYNOD_OK);
}

static void
a_callback_may_close_the_cache(void **state)
{
	(void)state;
	world_settle();
	seen.closes = true;
	write_one(1, "x");
	write_one(1, "y");
	world_settle();
	assert_int_equal(seen.updates, 2);
}

static void
the_cache_and_its_snapshots_outlive_the_handle(void **state)
{
	struct synod_snapshot *snapshot;
	int outcome;

	write_one(1, "x");
	world_settle();
	assert_int_equal(synod_cache_snapshot(cache, &snapshot), SYNOD_OK);
	start_wait(99, 0, &outcome);
	world_pass(0);
	world_close();
	assert_int_equal(outcome, SYNOD_CLOSED);
	assert_int_equal(snapshot_error(), SYNOD_CLOSED);
	assert_int_equal(synod_cache_wait(cache, 0, NULL), SYNOD_CLOSED);
	tear_down(state);
	assert_consistent(snapshot);
	synod_snapshot_free(snapshot);
}

static void
a_child_process_gets_forked(void **state)
{
	pid_t child;
	int status;

	(void)state;
	world_settle();
	child = fork();
	if (child == 0) {
		bool is_right = snapshot_error() == SYNOD_FORKED &&
		                status_now().error == SYNOD_FORKED && !status_now().is_loaded &&
		                synod_cache_wait(cache, 0, NULL) == SYNOD_FORKED;

		synod_cache_close(cache);
		_exit(!is_right);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

static void
bad_arguments_are_refused(void **state)
{
	struct synod_cache *other;

	(void)state;
	assert_int_equal(synod_cache_open(&world.handle, "t/", NULL, &other), SYNOD_BAD_PATH);
	assert_int_equal(synod_cache_open(NULL, "/t", NULL, &other), SYNOD_BAD_ARGUMENT);
	assert_null(other);
	world.depth++;
	assert_int_equal(synod_cache_wait(cache, 0, NULL), SYNOD_BAD_ARGUMENT);
	world.depth--;
}

/* ---- random schedules ---- */

static void
write_at_random(void)
{
	world_begin_revision();
	for (unsigned count = draw(10); count > 0; count--) {
		char data[12] = "";

		if (draw(5) > 0)
			snprintf(data, sizeof data, "%u", draw(1000));
		if (draw(6) > 0)
			world_put(draw(PATHS), data);
		else
			world_delete(draw(4) == 0 ? draw(FAN + 1) : draw(PATHS));
	}
}

/* A result can be older than events that overtake it. */
static void
overtake_result(void)
{
	write_at_random();
	for (unsigned count = draw(4); count > 0; count--)
		world_send_changes(1 + draw(6));
}

static void
inject_fault(void)
{
	static const int errors[] = {SYNOD_TIMEOUT, SYNOD_CONFLICT, SYNOD_NO_MEMORY};

	switch (draw(6)) {
	case 0: world.is_too_large = draw(3) > 0; break;
	case 1: world_serve(errors[draw(3)], NULL); break;
	case 2: world_set_state(draw(2) == 0 ? SYNOD_SUSPENDED : SYNOD_CONNECTED); break;
	case 3: world_end_watch(draw(2) == 0 ? SYNOD_DENIED : SYNOD_LIMIT); break;
	default: world_send_state(draw(3) == 0);
	}
}

static void
step_at_random(void)
{
	switch (draw(16)) {
	case 0: inject_fault(); break;
	case 1:
	case 2: world_pass(60000); break;
	case 3:
	case 4:
	case 5: write_at_random(); break;
	case 6:
	case 7:
	case 8: world_send_changes(1 + draw(12)); break;
	case 9:
	case 10: world_serve(SYNOD_OK, overtake_result); break;
	default: world_serve(SYNOD_OK, NULL);
	}
}

static void
every_snapshot_is_the_state_of_its_revision(void **state)
{
	unsigned lists = 0;

	for (uint64_t seed = 1; seed <= 60; seed++) {
		struct synod_snapshot *kept = NULL;

		tear_down(state);
		open_cache(seed, (struct synod_cache_options){0});
		world.is_too_large = seed % 2 == 0;
		world.watches_all = seed % 5 == 0;
		while (world.revision < 120) {
			step_at_random();
			if (world.watches_all) /* the count of a complete walk is exact */
				assert_int_not_equal(status_now().error, SYNOD_TOO_LARGE);
			if (draw(16) > 0)
				continue;
			if (kept != NULL)
				assert_consistent(kept);
			synod_snapshot_free(kept);
			synod_cache_snapshot(cache, &kept);
		}
		synod_snapshot_free(kept);
		/* An attempt fails if UNWATCHED was created during its walk. */
		for (unsigned attempt = 0; attempt < 2; attempt++) {
			world_pass(60000);
			world_settle();
		}
		world_pass(60000);
		assert_int_equal(synod_cache_wait(cache, world.revision, NULL), SYNOD_OK);
		assert_int_equal(snapshot_error(), SYNOD_OK);
		lists += world.lists;
	}
	assert_true(lists > 1000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int
main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_missing_path_loads_as_empty_and_appears_later),
		TEST(each_revision_of_an_event_is_one_update),
		TEST(a_part_of_a_revision_is_not_visible),
		TEST(a_node_without_the_watch_permission_is_left_out),
		TEST(a_node_that_becomes_unreadable_during_the_load_is_left_out),
		TEST(a_local_permission_check_waits_for_the_watch_to_reach_its_revision),
		TEST(a_permission_check_by_a_lagging_member_does_not_count),
		TEST(a_mark_during_a_walk_does_not_fail_the_permission_check),
		TEST(a_restore_is_delivered_as_a_difference),
		TEST(a_wait_for_a_revision_outside_the_subtree_needs_no_mark),
		TEST(a_wait_ends_on_timeout_cancellation_and_close),
		TEST(it_is_stale_until_it_has_caught_up),
		TEST(a_state_from_a_member_without_quorum_is_stale),
		TEST(revoked_permission_drops_the_data_until_it_returns),
		TEST(the_memory_limit_holds_for_changes_states_and_walks),
		TEST(a_walk_that_misses_a_readable_node_fails),
		TEST(a_callback_may_close_the_cache),
		TEST(the_cache_and_its_snapshots_outlive_the_handle),
		TEST(a_child_process_gets_forked),
		TEST(bad_arguments_are_refused),
		TEST(every_snapshot_is_the_state_of_its_revision),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
