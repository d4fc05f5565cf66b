/* A VFS of SQLite over the disks of the world: deterministic, and as faulty as they are. */
#include <sqlite3.h>
#include <stdio.h>

#include "server/storage/database/database.h"
#include "server/storage/database/pages.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "tests/sim/disk.h"
#include "tests/sim/memory.h"
#include "tests/support/vfs_memory.h"

static struct world *world_now;

static struct host *
host_at(void *context)
{
	return world_now->hosts[(intptr_t)context];
}

static struct host *
host_of(sqlite3_vfs *vfs)
{
	return host_at(((struct memory_vfs *)vfs->pAppData)->context);
}

static struct disk *
disk_of(void *context)
{
	return sim_disk_table(host_at(context)->disk);
}

static void
interleave(void *context)
{
	host_interleave(host_at(context));
}

/* In some worlds nobody knows how much is free before a COMMIT fails for the lack of it. */
static int
control(void *context, const char *path, int op, void *argument)
{
	struct disk *disk = disk_of(context);

	if (op != DATABASE_FREE_BYTES || !world_now->options.sees_space)
		return SQLITE_NOTFOUND;
	if (disk->ops->free_bytes(disk, path, argument) != SYNOD_OK)
		return SQLITE_NOTFOUND;
	world_now->statistics.space_looks++;
	return SQLITE_OK;
}

static int
vfs_randomness(sqlite3_vfs *vfs, int size, char *bytes)
{
	struct host *host = host_of(vfs);

	host->clock.ops->random(&host->clock, bytes, (size_t)size);
	return size;
}

static int
vfs_sleep(sqlite3_vfs *vfs, int us)
{
	(void)vfs;
	return us;
}

static int
vfs_current_time_ms(sqlite3_vfs *vfs, sqlite3_int64 *ms)
{
	struct host *host = host_of(vfs);

	*ms = 24405875 * (sqlite3_int64)8640000 +
	      (sqlite3_int64)host->clock.ops->wall_ms(&host->clock);
	return SQLITE_OK;
}

static int
vfs_current_time(sqlite3_vfs *vfs, double *days)
{
	sqlite3_int64 ms;

	vfs_current_time_ms(vfs, &ms);
	*days = (double)ms / 86400000.0;
	return SQLITE_OK;
}

static int
vfs_last_error(sqlite3_vfs *vfs, int size, char *text)
{
	(void)vfs;
	(void)size;
	(void)text;
	return 0;
}

/* ---- a small cache, so that pages are written in the middle of transactions ---- */

static sqlite3_pcache_methods2 cache_methods;

/* The settings of the product do not count, in worlds that have a size of their own. */
static void
set_cache_size(sqlite3_pcache *cache, int pages)
{
	if (world_now && world_now->options.cache_pages != 0)
		pages = (int)world_now->options.cache_pages;
	cache_methods.xCachesize(cache, pages);
}

static void
bound_caches(void)
{
	sqlite3_pcache_methods2 methods;

	CHECK(sqlite3_config(SQLITE_CONFIG_GETPCACHE2, &cache_methods) == SQLITE_OK);
	methods = cache_methods;
	methods.xCachesize = set_cache_size;
	CHECK(sqlite3_config(SQLITE_CONFIG_PCACHE2, &methods) == SQLITE_OK);
}

static char vfs_names[MEMBERS_LIMIT][8];

void
sim_vfs_init(void)
{
	static sqlite3_vfs tables[MEMBERS_LIMIT];
	static struct memory_vfs owners[MEMBERS_LIMIT];

	if (tables[0].iVersion != 0)
		return;
	/* One thread, and no locks to be left behind by a process that vanishes. */
	CHECK(sqlite3_config(SQLITE_CONFIG_SINGLETHREAD) == SQLITE_OK);
	CHECK(sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0) == SQLITE_OK);
	memory_init();
	bound_caches();
	CHECK(sqlite3_initialize() == SQLITE_OK);
	for (intptr_t i = 0; i < MEMBERS_LIMIT; i++) {
		snprintf(vfs_names[i], sizeof vfs_names[i], "sim%d", (int)i);
		tables[i] = (sqlite3_vfs){
			.iVersion = 2,
			.zName = vfs_names[i],
			.xRandomness = vfs_randomness,
			.xSleep = vfs_sleep,
			.xCurrentTime = vfs_current_time,
			.xGetLastError = vfs_last_error,
			.xCurrentTimeInt64 = vfs_current_time_ms,
		};
		owners[i] = (struct memory_vfs){disk_of, interleave, control, (void *)i};
		memory_vfs_attach(&tables[i], &owners[i]);
		CHECK(sqlite3_vfs_register(&tables[i], 0) == SQLITE_OK);
		pages_vfs(vfs_names[i]); /* SQLite remembers this one too, longer than a seed */
	}
}

void
sim_vfs_use(struct world *world)
{
	world_now = world;
}

const char *
sim_vfs_name(const struct host *host)
{
	return vfs_names[host->index];
}
