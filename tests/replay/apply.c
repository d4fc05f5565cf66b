/*
 * Apply a log from standard input, as commands.c writes it, and print what each command answers and
 * leaves behind.  It is compiled with the sources of the first release too: nothing here may need
 * more.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/namespace/namespace.h"
#if __has_include("server/namespace/tree/hash.h")
#include "server/namespace/tree/hash.h"
#include "shared/base/error.h"
#elif __has_include("server/namespace/hash.h") /* 0.3.0 to 0.6.0 */
#include "server/namespace/hash.h"
#include "shared/base/error.h"
#else /* the layout of the first release */
#include "server/namespace/internal.h"
#include "shared/error.h"
#endif

#if __has_include("server/namespace/level.h")
#include "server/namespace/level.h"
#else
#define LEVEL_NEWEST 0
#endif

#define VALUE_MAX    (1u << 20)
#define COMMIT_EVERY 50

static int
commit(struct namespace *namespace, sqlite3 *db)
{
	if (namespace_write_back(namespace) != SYNOD_OK ||
	    sqlite3_exec(db, "COMMIT; BEGIN", NULL, NULL, NULL) != SQLITE_OK)
		return 1;
	namespace_committed(namespace);
	return 0;
}

static uint32_t
digest_of(struct state_hash hash)
{
	return (uint32_t)(hash.low ^ hash.high);
}

static void
print(const struct namespace *namespace, uint64_t slot, const struct applied *applied,
      const struct buffer *result)
{
	bool is_whole;
	uint32_t changes = digest_of(hash_of(namespace_last_changes(namespace, &is_whole)));
	/* A message may be reworded, unless the state hash covers it. */
	uint32_t answer = applied->error == SYNOD_OK ? digest_of(hash_of(buffer_slice(result))) : 0;
	uint64_t work = 0;

#if LEVEL_NEWEST >= 3
	if (namespace_level(namespace) >= 3)
		work = namespace_work(namespace);
#endif
	printf("%" PRIu64 " %s revision=%" PRIu64 " opened=%" PRIu64 " ended=%" PRIu64
	       " timeout=%" PRIu64 " due=%" PRIu64 " work=%" PRIu64 " answer=%" PRIx32
	       " changes=%" PRIx32 " state=%" PRIx32 "\n",
	       slot, error_name(applied->error), applied->revision, applied->session_opened,
	       applied->session_ended, applied->timeout_ms, namespace_next_due_ms(namespace), work,
	       answer, changes, digest_of(namespace_hash(namespace)));
}

int
main(void)
{
	static uint8_t bytes[VALUE_MAX];
	const struct namespace_options options = {.change_count_max = 400};
	struct namespace *namespace;
	struct buffer result = BUFFER_EMPTY;
	char why[256] = "";
	uint64_t slot = 0;
	uint32_t size;
	sqlite3 *db;

	if (sqlite3_open(":memory:", &db) != SQLITE_OK ||
	    sqlite3_exec(db, "BEGIN", NULL, NULL, NULL) != SQLITE_OK ||
	    namespace_open(&namespace, db, &options, why) != SYNOD_OK) {
		fprintf(stderr, "no namespace: %s\n", why);
		return 1;
	}
	while (fread(&size, sizeof size, 1, stdin) == 1 && size <= sizeof bytes &&
	       fread(bytes, 1, size, stdin) == size) {
		struct applied applied = {0};

		buffer_clear(&result);
		if (namespace_apply(namespace, ++slot, (struct slice){bytes, size}, &applied,
		                    &result) != SYNOD_OK)
			return 1;
		print(namespace, slot, &applied, &result);
		if (slot % COMMIT_EVERY == 0 && commit(namespace, db) != 0)
			return 1;
	}
	namespace_close(namespace);
	sqlite3_close(db);
	buffer_fini(&result);
	return 0;
}
