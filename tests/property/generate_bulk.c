/* Generates much work from few choices: a short pattern of operations, repeated on numbered paths.
 */
#include "tests/property/generate.h"

#include <stdio.h>

#define PATTERN_MAX     2
#define DIRECTORIES     12 /* with values of 1 MiB, they exceed the default cache */
#define BRANCH_SIZE_MAX (FRAME_CLIENT_MAX - 8192)
#define CHURN_ROUNDS    300
#define CHURN_DEPTH     24 /* the more tombstones there are, the more nodes a new one needs */

/* Where round N goes, below a base path. */
enum layout {
	LAYOUT_CHILDREN,    /* /N */
	LAYOUT_DIRECTORIES, /* /(N mod DIRECTORIES) */
	LAYOUT_SCATTERED,   /* /(N mod DIRECTORIES)/N/x */
	LAYOUT_UNCHANGED,   /* the operation's own path */
	LAYOUT_LONG,        /* /N/x..., at the limit of size */
	LAYOUT_DEEP,        /* the same, and at the limit of depth */
	LAYOUTS,
};

struct pattern {
	struct slice base;
	enum layout layout;
	struct draft drafts[PATTERN_MAX];
	unsigned length;
};

static struct slice
path_of_round(struct slice base, enum layout layout, unsigned round, struct buffer *path)
{
	char tail[32];

	if (layout == LAYOUT_SCATTERED)
		snprintf(tail, sizeof tail, "/%u/%u/x", round % DIRECTORIES, round);
	else
		snprintf(tail, sizeof tail, "/%u",
		         layout == LAYOUT_DIRECTORIES ? round % DIRECTORIES : round);
	buffer_clear(path);
	pack_raw(path, base);
	pack_raw(path, slice_of(tail));
	if (layout >= LAYOUT_LONG)
		path_extend(path, PATH_SIZE_MAX - 1 - SEQUENCE_DIGITS_MAX,
		            layout == LAYOUT_DEEP ? PATH_DEPTH_MAX - 1 : 0);
	return buffer_slice(path);
}

/* Append up to COUNT operations, as many as fit in a frame, and return their number. */
static unsigned
repeat(struct pattern *pattern, unsigned count, struct buffer *out)
{
	struct buffer path = BUFFER_EMPTY;
	unsigned done = 0;

	for (; done < count && out->size < BRANCH_SIZE_MAX; done++) {
		struct draft *draft = &pattern->drafts[done % pattern->length];

		if (pattern->layout != LAYOUT_UNCHANGED)
			draft->operation.path = path_of_round(pattern->base, pattern->layout,
			                                      done / pattern->length, &path);
		pack_array(out, 2);
		pack_u64(out, draft->operation.op);
		operation_encode(out, &draft->operation, draft->conditions);
	}
	buffer_fini(&path);
	return done;
}

static unsigned
draw_count(struct driver *driver)
{
	struct choice *choice = driver->choice;

	if (driver->profile.is_heavy)
		return around(choice, ONE_OF(choice, TXN_OPERATIONS_LEGACY_MAX, COLLECT_SLICE, 500,
		                             CONTENDERS_PER_SESSION_MAX, TXN_OPERATIONS_MAX));
	return around(choice, one_in(choice, 32) ? TXN_OPERATIONS_LEGACY_MAX : 8);
}

static void
send_transaction(struct driver *driver, struct slice base)
{
	struct buffer operations = BUFFER_EMPTY, body = BUFFER_EMPTY;
	struct choice *choice = driver->choice;
	struct pattern pattern = {.base = base};
	uint8_t op = one_in(choice, 8) ? OP_READ_TXN : OP_TXN;

	pattern.layout = choose(choice, driver->profile.is_heavy ? LAYOUTS : LAYOUT_LONG);
	pattern.length = one_in(choice, 3) ? PATTERN_MAX : 1;
	for (unsigned i = 0; i < pattern.length; i++)
		generate_draft(driver, generate_inner_op(driver, op), &pattern.drafts[i]);
	pack_array(&body, 2);
	pack_array(&body, 0);
	pack_array(&body, repeat(&pattern, draw_count(driver), &operations));
	pack_raw(&body, buffer_slice(&operations));
	driver_send(driver, op, &body);
	buffer_fini(&operations);
	for (unsigned i = 0; i < pattern.length; i++)
		buffer_fini(&pattern.drafts[i].bytes);
}

static void
fill_directories(struct driver *driver, struct slice base)
{
	struct operation put = {.op = OP_PUT, .flags = OP_PARENTS};
	struct buffer path = BUFFER_EMPTY;

	put.data = generate_bytes(driver, DATA_SIZE_MAX);
	for (unsigned i = 0; i < DIRECTORIES; i++) {
		put.path = path_of_round(base, LAYOUT_DIRECTORIES, i, &path);
		driver_send_operation(driver, &put);
	}
	buffer_fini(&path);
}

/* Without a COLLECT in between, this piles up tombstones, and hidden rows of one name and owner. */
static void
churn(struct driver *driver, struct slice base)
{
	const struct operation removal = {.op = OP_DELETE, .flags = OP_RECURSIVE, .path = base};
	struct operation put = {.op = OP_PUT, .flags = OP_PARENTS, .kind = NODE_EPHEMERAL};
	struct buffer path = BUFFER_EMPTY;

	pack_raw(&path, base);
	path_extend(&path, 0, CHURN_DEPTH);
	put.path = buffer_slice(&path);
	for (unsigned i = 0; i < CHURN_ROUNDS; i++) {
		driver_send_operation(driver, &put);
		driver_send_operation(driver, &removal);
	}
	driver_send_operation(driver, &(struct operation){.op = OP_SESSION_CLOSE});
	buffer_fini(&path);
}

/* Release 0.3.0 never finishes that close, so it cannot be compared. */
static bool
may_churn(const struct driver *driver)
{
	const struct run_options *options = driver->options;

	return options->sizes == SIZES_MIXED && driver->profile.settings[0].cut_nodes == 1 &&
	       (options->released == NULL || options->tests_released);
}

void
act_bulk(struct driver *driver)
{
	struct slice base = generate_path(driver)->path;

	if (one_in(driver->choice, 1000) && may_churn(driver)) {
		churn(driver, driver->model.paths[0].path);
		return;
	}
	if (driver->profile.is_heavy && one_in(driver->choice, 4))
		fill_directories(driver, base);
	send_transaction(driver, base);
}
