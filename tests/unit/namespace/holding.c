/* The held history: readers cannot tell it from one that is written at once. */
#include "server/namespace/history/holding.h"
#include "tests/unit/namespace/parties.h"
#include "tests/unit/namespace/random.h"

#define SLOTS_MAX  4096
#define KEPT       200 /* changes */
#define VALUE_SIZE 256

/* Two namespaces that apply the same commands, and the journal of these. */
struct twins {
	struct fixture plain, holder;
	struct buffer journal[SLOTS_MAX];
	uint64_t trimmed;      /* the journal has lost the slots up to this one */
	uint64_t damaged_slot; /* and this one */
	uint64_t step_ms;      /* between two commands */
};

static struct twins *
twins_new(struct namespace_options options)
{
	struct twins *twins = check_calloc(1, sizeof *twins);

	options.chunk_bytes = 1000;
	if (options.change_count_max == 0)
		options.change_count_max = KEPT;
	fixture_open_at_level(&twins->plain, LEVEL_NEWEST, &options);
	options.hold_bytes = 1u << 20;
	fixture_open_at_level(&twins->holder, LEVEL_NEWEST, &options);
	commit(&twins->holder);
	return twins;
}

static void
twins_free(struct twins *twins)
{
	fixture_close(&twins->plain);
	fixture_close(&twins->holder);
	for (unsigned i = 0; i < SLOTS_MAX; i++)
		buffer_fini(&twins->journal[i]);
	free(twins);
}

static void
write_both(struct twins *twins, uint8_t op, struct buffer *body)
{
	struct fixture *plain = &twins->plain;
	struct command command = {.type = COMMAND_CLIENT, .op = op, .body = buffer_slice(body)};
	struct buffer *value;

	assert_in_range(plain->slot, 1, SLOTS_MAX - 2);
	value = &twins->journal[plain->slot + 1];
	command.session = plain->session;
	command.acknowledged = plain->seq++;
	command.seq = plain->seq;
	command.uptime_ms = plain->uptime_ms += twins->step_ms;
	command_encode(value, &command);
	buffer_fini(body);
	assert_int_equal(apply_value(plain, buffer_slice(value)),
	                 apply_value(&twins->holder, buffer_slice(value)));
}

static void
overwrite(struct twins *twins, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		uint8_t data[VALUE_SIZE];
		struct operation put = {
			.op = OP_PUT, .path = slice_of("/a"), .data = {data, sizeof data}};
		struct buffer body = BUFFER_EMPTY;

		memset(data, (int)twins->plain.slot, sizeof data);
		operation_encode(&body, &put, NULL);
		write_both(twins, OP_PUT, &body);
	}
}

static bool
pack_change(void *context, const struct change *change)
{
	change_encode(context, change);
	return true;
}

static void
assert_same_from(struct twins *twins, uint64_t from)
{
	struct buffer expected = BUFFER_EMPTY, found = BUFFER_EMPTY;

	assert_int_equal(
		namespace_each_change(twins->plain.namespace, from, pack_change, &expected),
		SYNOD_OK);
	assert_int_equal(namespace_each_change(twins->holder.namespace, from, pack_change, &found),
	                 SYNOD_OK);
	assert_true(slice_equal(buffer_slice(&expected), buffer_slice(&found)));
	buffer_fini(&expected);
	buffer_fini(&found);
}

static void
assert_same_history(struct twins *twins)
{
	assert_int_equal(namespace_history_from(twins->plain.namespace),
	                 namespace_history_from(twins->holder.namespace));
	assert_same_from(twins, 0);
}

static struct slice
read_journal(void *context, uint64_t slot)
{
	struct twins *twins = context;

	if (slot <= twins->trimmed || slot == twins->damaged_slot)
		return absent();
	return buffer_slice(&twins->journal[slot]);
}

/* Commit, and trim the journal as far as that allows. */
static void
commit_and_trim(struct twins *twins)
{
	commit(&twins->holder);
	twins->trimmed = namespace_journal_needed_after(twins->holder.namespace);
}

static void
replay(struct twins *twins)
{
	while (twins->holder.slot < twins->plain.slot)
		apply_value(&twins->holder, buffer_slice(&twins->journal[twins->holder.slot + 1]));
}

/* Return true if history was lost. */
static bool
restart(struct twins *twins)
{
	bool has_lost;

	crash(&twins->holder);
	assert_int_equal(
		namespace_rebuild_held(twins->holder.namespace, read_journal, twins, &has_lost),
		SYNOD_OK);
	replay(twins);
	return has_lost;
}

static void
roll_back(struct twins *twins)
{
	struct held_chunks *old = namespace_detach_held(twins->holder.namespace);
	bool has_lost;

	crash(&twins->holder);
	assert_int_equal(namespace_adopt_held(twins->holder.namespace, old, &has_lost), SYNOD_OK);
	assert_false(has_lost);
	held_chunks_free(old);
	replay(twins);
}

static void
write_due(struct twins *twins, uint64_t now_ms)
{
	bool has_more = true;

	while (has_more)
		assert_int_equal(namespace_write_held(twins->holder.namespace, now_ms, &has_more),
		                 SYNOD_OK);
}

static void
a_commit_stores_outlines_until_the_chunks_are_due(void **state)
{
	static const char chunks[] = "SELECT total(length(changes)) FROM change";
	static const char outlines[] = "SELECT total(length(outlines)) FROM change_outline";
	struct twins *twins = twins_new((struct namespace_options){0});
	struct fixture *holder = &twins->holder;

	(void)state;
	overwrite(twins, 3 * KEPT);
	commit_and_trim(twins);
	assert_in_range(number_of_sql(holder, chunks), 0, 1000);
	assert_in_range(number_of_sql(holder, outlines), 1, 3 * KEPT * VALUE_SIZE / 6);
	assert_in_range(twins->trimmed, KEPT, holder->slot - KEPT);

	write_due(twins, 1000);
	write_due(twins, 1000 + HOLD_MS - 1);
	assert_false(namespace_is_dirty(holder->namespace));
	write_due(twins, 1000 + HOLD_MS);
	assert_true(namespace_is_dirty(holder->namespace));
	commit_and_trim(twins);
	assert_int_equal(twins->trimmed, holder->slot);
	assert_int_equal(number_of_sql(holder, outlines), 0);
	assert_int_equal(holder->namespace->holding.queue.bytes, 0);
	assert_same_rows(&twins->plain, holder);
	twins_free(twins);
}

static bool
holds(struct twins *twins)
{
	bool has_held;

	overwrite(twins, 2 * KEPT);
	has_held = namespace_has_held(twins->holder.namespace);
	twins_free(twins);
	return has_held;
}

static void
only_a_history_that_fits_and_is_replaced_quickly_is_held(void **state)
{
	const struct namespace_options usual = {0};
	struct twins *twins;

	(void)state;
	twins = twins_new(usual);
	twins->step_ms = HOLD_TURNOVER_MS / KEPT * 3 / 4;
	assert_true(holds(twins));

	twins = twins_new(usual);
	twins->step_ms = HOLD_TURNOVER_MS / KEPT * 5 / 4;
	assert_false(holds(twins));

	twins = twins_new(usual);
	namespace_pause_holding(twins->holder.namespace, true);
	assert_false(holds(twins));

	assert_false(holds(twins_new((struct namespace_options){.change_count_max = 5000})));
}

static void
memory_is_bounded_even_if_nothing_is_committed(void **state)
{
	struct twins *twins = twins_new((struct namespace_options){0});
	struct namespace *namespace = twins->holder.namespace;

	(void)state;
	namespace->options.hold_bytes = 100000;
	overwrite(twins, KEPT);
	assert_false(namespace_wants_commit(namespace));
	overwrite(twins, 10 * KEPT);
	assert_true(namespace_wants_commit(namespace));
	assert_in_range(namespace->holding.queue.bytes, 100000, 125000);
	assert_same_history(twins);
	twins_free(twins);
}

static void
check_loss(bool is_altered)
{
	struct twins *twins = twins_new((struct namespace_options){0});
	uint64_t slot, from;

	overwrite(twins, 2 * KEPT);
	commit_and_trim(twins);
	slot = twins->plain.slot - KEPT / 2;
	if (is_altered)
		twins->journal[slot].bytes[VALUE_SIZE / 2] ^= 1;
	else
		twins->damaged_slot = slot;
	assert_true(restart(twins));
	from = namespace_history_from(twins->holder.namespace);
	assert_in_range(from, slot + 1, slot + 4);
	assert_same_from(twins, from);
	commit_and_trim(twins);
	assert_false(restart(twins));
	overwrite(twins, KEPT);
	assert_same_history(twins);
	twins_free(twins);
}

static void
the_history_starts_after_a_command_that_is_lost_or_altered(void **state)
{
	(void)state;
	check_loss(false);
	check_loss(true);
}

static void
a_damaged_outline_is_corruption(void **state)
{
	struct twins *twins = twins_new((struct namespace_options){0});
	struct namespace *other;
	char why[WHY_SIZE];

	(void)state;
	overwrite(twins, KEPT);
	commit(&twins->holder);
	execute(twins->holder.db,
	        "UPDATE change_outline SET outlines = substr(outlines, 1, length(outlines) - 1)");
	assert_int_equal(namespace_open(&other, twins->holder.db, NULL, why), SYNOD_CORRUPT);
	twins_free(twins);
}

/* Among these are transactions that are undone, locks, and subtrees that are deleted in slices. */
static void
write_at_random(struct twins *twins, struct chance *chance)
{
	struct buffer body = BUFFER_EMPTY;
	struct random_operation random;
	struct batch batch = {0};

	if (!chance_one_in(chance, 4)) {
		random_operation_or_lock(chance, &random, sizeof random.data);
		operation_encode(&body, &random.operation, &random.condition);
		write_both(twins, random.operation.op, &body);
		return;
	}
	random_batch(chance, &batch, 3, sizeof random.data);
	batch_encode(&batch, &body);
	buffer_fini(&batch.conditions);
	buffer_fini(&batch.branches[THEN]);
	buffer_fini(&batch.branches[ELSE]);
	write_both(twins, OP_TXN, &body);
}

static void
disturb(struct twins *twins, struct chance *chance)
{
	switch (chance_below(chance, 400)) {
	case 0: assert_false(restart(twins)); break;
	case 1: roll_back(twins); break;
	case 2:
	case 3:
	case 4:
	case 5: commit_and_trim(twins); break;
	case 6:
	case 7:
	case 8: write_due(twins, twins->plain.slot); break;
	case 9: assert_same_history(twins); break;
	case 10: assert_same_from(twins, chance_below(chance, (unsigned)twins->plain.slot)); break;
	default: break;
	}
}

/* Return after how many commands some chunks were held. */
static unsigned
run_seed(uint64_t seed)
{
	struct namespace_options options = {.hold_ms = seed % 2 ? 150 : 100000};
	struct chance chance = {.random.state = seed};
	unsigned holder = 0;
	struct twins *twins;

	options.cut_nodes = seed % 3 == 0 ? 2 : 0;
	twins = twins_new(options);
	while (twins->plain.slot < 3000) {
		write_at_random(twins, &chance);
		disturb(twins, &chance);
		holder += namespace_has_held(twins->holder.namespace);
	}
	assert_same_history(twins);
	namespace_pause_holding(twins->holder.namespace, true);
	write_due(twins, 0);
	assert_same_rows(&twins->plain, &twins->holder);
	twins_free(twins);
	return holder;
}

static void
random_commands_crashes_and_rollbacks_leave_the_same_history(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 6; seed++)
		assert_in_range(run_seed(seed), 1500, 3000);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_commit_stores_outlines_until_the_chunks_are_due),
		cmocka_unit_test(only_a_history_that_fits_and_is_replaced_quickly_is_held),
		cmocka_unit_test(memory_is_bounded_even_if_nothing_is_committed),
		cmocka_unit_test(the_history_starts_after_a_command_that_is_lost_or_altered),
		cmocka_unit_test(a_damaged_outline_is_corruption),
		cmocka_unit_test(random_commands_crashes_and_rollbacks_leave_the_same_history),
	};

	alarm(280);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
