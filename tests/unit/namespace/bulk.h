/* Many nodes, large values and large transactions, on the fixture. */
#ifndef TESTS_UNIT_NAMESPACE_BULK_H
#define TESTS_UNIT_NAMESPACE_BULK_H

#include "tests/unit/namespace/acls.h"

#define MEGABYTE 1000000

/* OPERATION on the paths that PATTERN gives with the numbers below COUNT in place of its '#'. */
struct bulk {
	struct operation operation;
	const char *pattern;
	unsigned count;
	unsigned modulus; /* of the numbers, or 0 */
};

static inline struct slice
value_of_size(size_t size)
{
	static uint8_t value[DATA_SIZE_MAX];

	return (struct slice){value, size};
}

static inline struct bulk
bulk_put(const char *pattern, unsigned count, size_t size)
{
	return (struct bulk){
		.operation = {.op = OP_PUT, .flags = OP_PARENTS, .data = value_of_size(size)},
		.pattern = pattern,
		.count = count};
}

static inline struct bulk
bulk_of(uint8_t op, uint32_t flags, const char *pattern, unsigned count)
{
	return (struct bulk){
		.operation = {.op = op, .flags = flags}, .pattern = pattern, .count = count};
}

/* The path is valid until the next call. */
static inline const char *
numbered(const char *pattern, unsigned number)
{
	static char path[PATH_SIZE_MAX + 1];
	const char *mark = strchr(pattern, '#');

	if (mark == NULL)
		return pattern;
	snprintf(path, sizeof path, "%.*s%u%s", (int)(mark - pattern), pattern, number, mark + 1);
	return path;
}

/* "/t/#nnn.../d/d/...", valid until the next call. */
static inline const char *
deep_pattern(size_t name_size, unsigned depth)
{
	static char pattern[PATH_SIZE_MAX + 1] = "/t/#";
	char *at = pattern + strlen("/t/#");

	memset(at, 'n', name_size);
	at += name_size;
	*at = '\0';
	for (unsigned i = 0; i < depth; i++)
		at = stpcpy(at, "/d");
	return pattern;
}

static inline void
bulk_add_one(struct batch *batch, struct bulk bulk, unsigned number)
{
	bulk.operation.path =
		slice_of(numbered(bulk.pattern, bulk.modulus > 0 ? number % bulk.modulus : number));
	batch_add_with(batch, THEN, &bulk.operation, NULL);
}

/* Run BATCH, followed by BULK, as one transaction. */
static inline int
bulk_run_after(struct fixture *fixture, struct batch *batch, struct bulk bulk)
{
	for (unsigned i = 0; i < bulk.count; i++)
		bulk_add_one(batch, bulk, i);
	fixture->acknowledged = fixture->seq;
	return batch_run(fixture, batch);
}

static inline int
bulk_run(struct fixture *fixture, struct bulk bulk)
{
	return bulk_run_after(fixture, &(struct batch){0}, bulk);
}

/* Run each operation of BULK as a command of its own. */
static inline void
bulk_fill(struct fixture *fixture, struct bulk bulk)
{
	for (unsigned i = 0; i < bulk.count; i++) {
		bulk.operation.path = slice_of(numbered(bulk.pattern, i));
		fixture->acknowledged = fixture->seq;
		assert_int_equal(write_operation(fixture, &bulk.operation, NULL), SYNOD_OK);
	}
}

#endif
