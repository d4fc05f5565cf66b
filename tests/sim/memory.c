/* An arena, with a list of free blocks for each size. */
#include "tests/sim/memory.h"

#include <sqlite3.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>

#include "shared/base/check.h"

#define ARENA_BYTES   ((size_t)16 << 30) /* of addresses; memory is what is touched */
#define ALIGNMENT     16
#define SMALL_BITS    10 /* up to this size there is a list for every multiple of ALIGNMENT */
#define SMALL_CLASSES ((1u << SMALL_BITS) / ALIGNMENT)
#define CLASSES       (SMALL_CLASSES + 4 * 24) /* above it, four to a power of two */

/* In front of what is allocated. */
struct block {
	struct block *next; /* while it is free */
	size_t class;
};

_Static_assert(sizeof(struct block) == ALIGNMENT, "what follows a block is aligned");

static struct arena {
	uint8_t *start, *end;
	/* Between the two nothing is allocated. */
	uint8_t *low, *high;
	/* And between these nothing ever was: all is zero. */
	uint8_t *low_zero, *high_zero;
	bool is_downward;
	void *variables; /* the program's own, as they were then */
	struct block *free[CLASSES];
} arena;

/* Where the linker has put them. */
extern uint8_t __data_start[], _end[];

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *memory, size_t size);
void __real_free(void *memory);

void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *memory, size_t size);
void __wrap_free(void *memory);

/* ---- sizes ---- */

static size_t
class_of(size_t size)
{
	unsigned bits;

	if (size <= 1u << SMALL_BITS)
		return size == 0 ? 0 : (size - 1) / ALIGNMENT;
	bits = 63 - (unsigned)__builtin_clzll(size - 1);
	return SMALL_CLASSES + (bits - SMALL_BITS) * 4 + ((size - 1) >> (bits - 2) & 3);
}

static size_t
size_of(size_t class)
{
	size_t large = class - SMALL_CLASSES;

	if (class < SMALL_CLASSES)
		return (class + 1) * ALIGNMENT;
	return (large % 4 + 5) << (large / 4 + SMALL_BITS - 2);
}

/* ---- blocks ---- */

static bool
is_inside(const void *memory)
{
	return (const uint8_t *)memory >= arena.start && (const uint8_t *)memory < arena.end;
}

static void
reserve(void)
{
	arena.start = mmap(NULL, ARENA_BYTES, PROT_READ | PROT_WRITE,
	                   MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	CHECK(arena.start != MAP_FAILED);
	arena.end = arena.start + ARENA_BYTES;
	arena.low = arena.low_zero = arena.start;
	arena.high = arena.high_zero = arena.end;
	madvise(arena.start, ARENA_BYTES, MADV_HUGEPAGE);
}

/* Where nobody has been yet, from either end. */
static struct block *
take_new(size_t size, bool *is_zero)
{
	struct block *block;

	CHECK(size <= (size_t)(arena.high - arena.low));
	if (arena.is_downward) {
		*is_zero = arena.high == arena.high_zero;
		arena.high -= size;
		block = (struct block *)arena.high;
	} else {
		*is_zero = arena.low == arena.low_zero;
		block = (struct block *)arena.low;
		arena.low += size;
	}
	if (arena.high < arena.high_zero)
		arena.high_zero = arena.high;
	if (arena.low > arena.low_zero)
		arena.low_zero = arena.low;
	return block;
}

static void *
take(size_t size, bool *is_zero)
{
	size_t class = class_of(size);
	struct block *block;

	CHECK(class < CLASSES);
	if (!arena.start)
		reserve();
	block = arena.free[class];
	if (block) {
		*is_zero = false;
		arena.free[class] = block->next;
		return block + 1;
	}
	block = take_new(sizeof *block + size_of(class), is_zero);
	block->class = class;
	return block + 1;
}

static size_t
usable(const void *memory)
{
	return size_of(((const struct block *)memory - 1)->class);
}

void *
__wrap_malloc(size_t size)
{
	bool is_zero;

	return HAS_ARENA ? take(size, &is_zero) : __real_malloc(size);
}

void *
__wrap_calloc(size_t count, size_t size)
{
	bool is_zero;
	void *memory;

	if (!HAS_ARENA)
		return __real_calloc(count, size);
	CHECK(size == 0 || count <= ARENA_BYTES / size);
	memory = take(count * size, &is_zero);
	return is_zero ? memory : memset(memory, 0, count * size);
}

void
__wrap_free(void *memory)
{
	struct block *block;

	if (!is_inside(memory)) {
		__real_free(memory);
		return;
	}
	block = (struct block *)memory - 1;
	block->next = arena.free[block->class];
	arena.free[block->class] = block;
}

void *
__wrap_realloc(void *memory, size_t size)
{
	void *moved;

	if (!HAS_ARENA || (memory && !is_inside(memory)))
		return __real_realloc(memory, size);
	if (memory && size <= usable(memory))
		return memory;
	moved = __wrap_malloc(size);
	if (memory)
		memcpy(moved, memory, usable(memory));
	__wrap_free(memory);
	return moved;
}

/* ---- SQLite's ---- */

static void *
sqlite_malloc(int size)
{
	return __wrap_malloc((size_t)size);
}

static void *
sqlite_realloc(void *memory, int size)
{
	return __wrap_realloc(memory, (size_t)size);
}

static int
sqlite_size(void *memory)
{
	return memory ? (int)usable(memory) : 0;
}

static int
sqlite_round_up(int size)
{
	return (int)size_of(class_of((size_t)size));
}

static int
sqlite_init(void *context)
{
	(void)context;
	return SQLITE_OK;
}

static void
sqlite_shut_down(void *context)
{
	(void)context;
}

void
memory_init(void)
{
	static const sqlite3_mem_methods methods = {
		sqlite_malloc,   __wrap_free, sqlite_realloc,   sqlite_size,
		sqlite_round_up, sqlite_init, sqlite_shut_down, NULL,
	};

	if (HAS_ARENA)
		CHECK(sqlite3_config(SQLITE_CONFIG_MALLOC, &methods) == SQLITE_OK);
}

/* ---- seeds ---- */

/* The program's own variables, the arena's among them, whatever the compiler knows about those. */
static uint8_t *
variables(size_t *size)
{
	uint8_t *start = __data_start;

	__asm__ volatile("" : "+r"(start) : : "memory");
	*size = (size_t)((uintptr_t)_end - (uintptr_t)start);
	return start;
}

void
memory_turn(void)
{
	arena.is_downward = !arena.is_downward;
}

void
memory_begin(void)
{
	size_t size;

	if (!HAS_ARENA)
		return;
	if (!arena.variables) {
		variables(&size);
		arena.variables = __wrap_malloc(size);
	}
	memset(arena.free, 0, sizeof arena.free);
	const uint8_t *from = variables(&size);
	memcpy(arena.variables, from, size);
}

void
memory_end(void)
{
	uint8_t *low_zero = arena.low_zero, *high_zero = arena.high_zero;
	size_t size;

	if (!HAS_ARENA)
		return;
	uint8_t *to = variables(&size);
	memcpy(to, arena.variables, size);
	variables(&size);
	arena.low_zero = low_zero;
	arena.high_zero = high_zero;
}
