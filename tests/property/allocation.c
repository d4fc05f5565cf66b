/* Counts allocations.  The linker redirects malloc() and its relatives here with --wrap. */
#include "tests/property/allocation.h"

#include <malloc.h>
#include <sqlite3.h>
#include <stdbool.h>

#include "shared/base/check.h"
#include "tests/property/failure.h"

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *memory, size_t size);
void __real_free(void *memory);

EXPORTED void *__wrap_malloc(size_t size);
EXPORTED void *__wrap_calloc(size_t count, size_t size);
EXPORTED void *__wrap_realloc(void *memory, size_t size);
EXPORTED void __wrap_free(void *memory);

static _Thread_local bool is_counting; /* libFuzzer has a thread of its own */
static int64_t growth, peak;

static void *
add(void *memory)
{
	if (!is_counting)
		return memory;
	growth += (int64_t)malloc_usable_size(memory);
	if (growth > peak)
		peak = growth;
	if (growth > ALLOCATION_MAX)
		property_fail("memory", "one request allocated more than %d MiB",
		              (int)(ALLOCATION_MAX >> 20));
	return memory;
}

static void *
subtract(void *memory)
{
	if (is_counting)
		growth -= (int64_t)malloc_usable_size(memory);
	return memory;
}

void *
__wrap_malloc(size_t size)
{
	return add(__real_malloc(size));
}

void *
__wrap_calloc(size_t count, size_t size)
{
	return add(__real_calloc(count, size));
}

void *
__wrap_realloc(void *memory, size_t size)
{
	return add(__real_realloc(subtract(memory), size));
}

void
__wrap_free(void *memory)
{
	__real_free(subtract(memory));
}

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
	return (int)malloc_usable_size(memory);
}

void
allocation_init(void)
{
	sqlite3_mem_methods methods;

	CHECK(sqlite3_config(SQLITE_CONFIG_GETMALLOC, &methods) == SQLITE_OK);
	methods.xMalloc = sqlite_malloc;
	methods.xRealloc = sqlite_realloc;
	methods.xFree = __wrap_free;
	methods.xSize = sqlite_size;
	CHECK(sqlite3_config(SQLITE_CONFIG_MALLOC, &methods) == SQLITE_OK);
	CHECK(sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0) == SQLITE_OK);
	CHECK(sqlite3_config(SQLITE_CONFIG_SINGLETHREAD) == SQLITE_OK);
}

void
allocation_begin(void)
{
	growth = peak = 0;
	is_counting = true;
}

uint64_t
allocation_end(void)
{
	is_counting = false;
	return (uint64_t)peak;
}
