/*
 * The CPU time and memory of the most expensive commands: `make bench-commands`.
 *
 *     bench-commands DIRECTORY [PART_OF_A_NAME]
 *
 * Each case fills a database in DIRECTORY, opens it again with default settings and empty caches,
 * and applies and commits one command.  Memory is the growth of the process's peak resident size.
 * Nothing here passes or fails by time.
 */
#include <malloc.h>
#include <sys/wait.h>
#include <time.h>

#include "server/storage/database/database.h"
#include "server/storage/sqlite_setup.h"
#include "tests/unit/namespace/bulk.h"
#include "tests/unit/namespace/parties.h"

static struct fixture the_fixture, *const fixture = &the_fixture;
static struct database *database;
static char file[PATH_SIZE_MAX];
static clock_t started;
static long resident_kib;

/* ---- measuring ---- */

static long
peak_kib(void)
{
	FILE *status = fopen("/proc/self/status", "r");
	char line[256];
	long kib = 0;

	CHECK(status != NULL);
	while (fgets(line, sizeof line, status) != NULL)
		if (strncmp(line, "VmHWM:", strlen("VmHWM:")) == 0)
			kib = strtol(line + strlen("VmHWM:"), NULL, 10);
	fclose(status);
	return kib;
}

static void
open_database(void)
{
	char why[WHY_SIZE];

	CHECK(database_open(file, NULL, &database, why) == SYNOD_OK);
	CHECK(namespace_open(&fixture->namespace, database_handle(database), NULL, why) ==
	      SYNOD_OK);
}

static void
commit_database(void)
{
	CHECK(namespace_write_back(fixture->namespace) == SYNOD_OK);
	CHECK(database_commit(database) == SYNOD_OK);
	namespace_committed(fixture->namespace);
}

static void
close_database(void)
{
	namespace_close(fixture->namespace);
	database_close(database);
}

/* End the set-up of a case. */
static void
start(void)
{
	FILE *references = fopen("/proc/self/clear_refs", "w");

	commit_database();
	close_database();
	open_database();
	malloc_trim(0);
	CHECK(references != NULL);
	fputs("5", references); /* resets the peak */
	fclose(references);
	resident_kib = peak_kib();
	started = clock();
}

/* ---- the cases ---- */

static int
transact(struct bulk stored, struct bulk request)
{
	bulk_fill(fixture, stored);
	start();
	return bulk_run(fixture, request);
}

static int
delete_prefix(struct bulk stored, const char *prefix)
{
	bulk_fill(fixture, stored);
	start();
	return kv_do(fixture, KV_DELETE_TREE, prefix, 0);
}

/* After a tombstone, SQLite keeps every changed page in memory. */
static void
begin_with_tombstone(struct batch *batch)
{
	bulk_fill(fixture, bulk_put("/old/#", NAMESPACE_CUT_NODES, 0));
	batch_add(batch, THEN, OP_DELETE, OP_RECURSIVE, "/old", NULL);
	start();
}

static int
create_deep(size_t name_size, unsigned depth, unsigned count)
{
	struct batch batch = {0};

	begin_with_tombstone(&batch);
	return bulk_run_after(fixture, &batch, bulk_put(deep_pattern(name_size, depth), count, 0));
}

static int
close_session(struct bulk owned)
{
	owned.operation.kind = NODE_EPHEMERAL;
	bulk_fill(fixture, owned);
	start();
	return write_body(fixture, OP_SESSION_CLOSE, slice_of("\x90"));
}

static int
many_puts(void)
{
	return transact((struct bulk){0}, bulk_put("/t/#/value", 10000, 150));
}

static int
many_parents(void)
{
	return transact((struct bulk){0}, bulk_put(deep_pattern(0, 9), 10000, 0));
}

static int
scattered_writes(void)
{
	struct batch batch = {0};

	bulk_fill(fixture, bulk_put("/t/#", 1000000, 100));
	begin_with_tombstone(&batch);
	return bulk_run_after(fixture, &batch, bulk_put("/t/#00", 9999, 100));
}

static int
large_subtree(void)
{
	return transact(bulk_put("/t/#/leaf", 500000, 10),
	                bulk_of(OP_DELETE, OP_RECURSIVE, "/t", 1));
}

static int
heavy_subtree(void)
{
	return transact(bulk_put("/t/#", 400, MEGABYTE), bulk_of(OP_DELETE, OP_RECURSIVE, "/t", 1));
}

static int
many_subtrees(void)
{
	return transact(bulk_put(deep_pattern(0, 30), 10000, 0),
	                bulk_of(OP_DELETE, OP_RECURSIVE, "/t/#", 10000));
}

static int
large_folder(void)
{
	return delete_prefix(bulk_put("/t/#", 750000, 10), "t/");
}

static int
many_keys(void)
{
	return delete_prefix(bulk_put("/t/key#", 150000, 10), "t/key");
}

static int
too_many_keys(void)
{
	return delete_prefix(bulk_put("/t/key#", 250000, 10), "t/key");
}

static int
run_on_flagged_keys(unsigned count, enum kv_verb verb)
{
	struct kv_operation set = {.verb = KV_SET, .value = value_of_size(10), .flags = 1};

	for (unsigned i = 0; i < count; i++) {
		set.key = slice_of(numbered("t/key#", i));
		assert_int_equal(kv_one(fixture, set), SYNOD_OK);
	}
	start();
	return kv_do(fixture, verb, "t/key", 0);
}

static int
list_flagged_keys(void)
{
	return run_on_flagged_keys(83000, KV_GET_TREE);
}

static int
delete_flagged_keys(void)
{
	return run_on_flagged_keys(39000, KV_DELETE_TREE);
}

static int
short_paths(void)
{
	return create_deep(0, 50, 9999);
}

static int
middle_paths(void)
{
	return create_deep(1000, 50, 1800);
}

static int
long_paths(void)
{
	return create_deep(3500, 249, 397);
}

static int
repeated_reads(void)
{
	struct bulk reads = bulk_of(OP_STAT, 0, "/t/#", 10000);

	reads.modulus = 90;
	return transact(bulk_put("/t/#", 90, MEGABYTE), reads);
}

static int
large_parents(void)
{
	struct bulk creates = bulk_of(OP_CREATE, OP_SEQUENTIAL, "/t/#/", 10000);

	creates.modulus = 12;
	return transact(bulk_put("/t/#", 12, MEGABYTE), creates);
}

static int
large_overwrites(void)
{
	return transact(bulk_put("/t/#", 200, MEGABYTE), bulk_put("/t/#", 200, 1));
}

static int
many_listings(void)
{
	return transact(bulk_put("/t/#", 12, MEGABYTE), bulk_of(OP_LIST, 0, "/t", 10000));
}

static int
many_ephemerals(void)
{
	return close_session(bulk_put("/t/#", 500000, 10));
}

static int
large_ephemerals(void)
{
	return close_session(bulk_put("/t/#", 300, MEGABYTE));
}

static int
large_expiry(void)
{
	struct bulk expiring = bulk_put("/t/#", 250, MEGABYTE);

	expiring.operation.kind = NODE_TTL;
	expiring.operation.ttl_ms = 1;
	bulk_fill(fixture, expiring);
	start();
	collect_at(fixture, 1000);
	return fixture->applied.error;
}

static int
large_grants(void)
{
	const struct operation share = {.op = OP_ACQUIRE,
	                                .flags = OP_SHARED,
	                                .path = slice_of("/l"),
	                                .data = value_of_size(MEGABYTE)};
	struct party holder = join(fixture, 1000);

	take(fixture, &holder, "/l");
	for (unsigned i = 0; i < 200; i++) {
		struct party waiter = join(fixture, i);

		assert_int_equal(act(fixture, &waiter, &share, NULL), SYNOD_OK);
	}
	start();
	return release(fixture, &holder, "/l");
}

static const struct {
	const char *name;
	int (*run)(void);
} cases[] = {
	{"10,000 puts, each with a new parent", many_puts},
	{"10,000 puts, each with 9 new parents", many_parents},
	{"10,000 puts scattered over 1,000,000 nodes", scattered_writes},
	{"recursive delete of 1,000,000 nodes", large_subtree},
	{"recursive delete of 400 values of 1 MB", heavy_subtree},
	{"10,000 recursive deletes of 31 nodes", many_subtrees},
	{"Consul: delete a folder of 750,000 keys", large_folder},
	{"Consul: delete 150,000 keys by a partial name", many_keys},
	{"Consul: delete 250,000 keys by a partial name", too_many_keys},
	{"Consul: list 83,000 keys with flags", list_flagged_keys},
	{"Consul: delete 39,000 keys with flags", delete_flagged_keys},
	{"create 500,000 parents with short paths", short_paths},
	{"create 90,000 parents with paths of 1 KB", middle_paths},
	{"create 100,000 parents with paths of 4 KB", long_paths},
	{"10,000 reads of 90 values of 1 MB", repeated_reads},
	{"10,000 creates below 12 values of 1 MB", large_parents},
	{"overwrite 200 values of 1 MB", large_overwrites},
	{"10,000 listings of 12 values of 1 MB", many_listings},
	{"end a session with 500,000 nodes", many_ephemerals},
	{"end a session with 300 values of 1 MB", large_ephemerals},
	{"expire 250 values of 1 MB", large_expiry},
	{"grant a lock to 200 readers with 1 MB each", large_grants},
};

static void
run_case(size_t index)
{
	int error;

	open_database();
	assert_int_equal(open_session_as(fixture, 10000, 1), SYNOD_OK);
	fixture->session = fixture->applied.session_opened;
	raise_level(fixture);
	commit_database();
	error = cases[index].run();
	commit_database();
	printf("| %s | %s | %.1f | %ld | %ld |\n", cases[index].name, error_name(error),
	       (double)fixture->namespace->meter.work / 1e6,
	       (long)((clock() - started) / (CLOCKS_PER_SEC / 1000)),
	       (peak_kib() - resident_kib) / 1024);
	close_database();
	unlink(file);
}

int
main(int argc, char **argv)
{
	int status = 0;

	if (argc < 2) {
		fprintf(stderr, "usage: bench-commands DIRECTORY [PART_OF_A_NAME]\n");
		return 2;
	}
	sqlite_setup();
	printf("| Command | Result | Million units | CPU, ms | Memory, MiB "
	       "|\n|---|---|--:|--:|--:|\n");
	for (size_t i = 0; i < sizeof cases / sizeof *cases && status == 0; i++) {
		if (argc > 2 && strstr(cases[i].name, argv[2]) == NULL)
			continue;
		snprintf(file, sizeof file, "%s/%zu.db", argv[1], i);
		fflush(stdout);
		if (fork() == 0) {
			run_case(i);
			return 0;
		}
		CHECK(wait(&status) > 0);
	}
	return status != 0;
}
