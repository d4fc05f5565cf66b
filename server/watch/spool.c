/* Memory and temporary files for large states. */
#include "server/watch/spool.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"

static int
check_space(const struct spools *spools, uint64_t size_bytes)
{
	struct disk *disk = spools->disk;
	uint64_t free_bytes = 0;

	if (spools->size_bytes + size_bytes > SPOOLS_BYTES_MAX)
		return SYNOD_BUSY;
	if (disk == NULL ||
	    disk->ops->free_bytes(disk, spools->directory, &free_bytes) != SYNOD_OK ||
	    free_bytes < SPOOLS_FREE_BYTES_MIN + size_bytes)
		return SYNOD_NO_SPACE;
	return SYNOD_OK;
}

int
spools_check_room(const struct spools *spools, uint64_t size_bytes)
{
	return spools->count == SPOOLS_MAX ? SYNOD_BUSY : check_space(spools, size_bytes);
}

static struct spool *
create_file(struct spools *spools)
{
	struct disk *disk = spools->disk;
	struct disk_file *file = NULL;
	struct spool *spool;
	char path[PATH_MAX];

	snprintf(path, sizeof path, "%s/spool.tmp", spools->directory);
	if (disk->ops->open(disk, path, DISK_CREATE, &file) != SYNOD_OK)
		return NULL;
	if (disk->ops->remove(disk, path) != SYNOD_OK) {
		file->ops->close(file);
		return NULL;
	}
	spool = check_calloc(1, sizeof *spool);
	spool->spools = spools;
	spool->file = file;
	spools->count++;
	return spool;
}

int
spool_write(struct spools *spools, struct spool **spool, struct slice pieces)
{
	int error = (*spool == NULL ? spools_check_room : check_space)(spools, pieces.size);
	struct disk_file *file;

	if (error != SYNOD_OK)
		return error;
	if (*spool == NULL)
		*spool = create_file(spools);
	if (*spool == NULL)
		return SYNOD_NO_SPACE;
	file = (*spool)->file;
	if (file->ops->write(file, (*spool)->size_bytes, pieces.bytes, pieces.size) != SYNOD_OK)
		return SYNOD_NO_SPACE;
	(*spool)->size_bytes += pieces.size;
	spools->size_bytes += pieces.size;
	return SYNOD_OK;
}

struct spool *
spool_keep(struct buffer *pieces, const struct stream *stream)
{
	struct spool *spool = check_malloc(sizeof *spool);

	*spool = (struct spool){.memory = *pieces, .stream = stream, .size_bytes = pieces->size};
	*pieces = BUFFER_EMPTY;
	/* A state that is larger than a small budget must not keep small messages waiting. */
	budget_charge(stream, BUDGET_OUTPUT, &spool->charged,
	              MIN(budget_size(&spool->memory), budget_bytes() / 2));
	return spool;
}

void
spool_free(struct spool *spool)
{
	if (spool == NULL)
		return;
	if (spool->file != NULL) {
		spool->file->ops->close(spool->file);
		spool->spools->count--;
		spool->spools->size_bytes -= spool->size_bytes;
	} else {
		budget_charge(spool->stream, BUDGET_OUTPUT, &spool->charged, 0);
		buffer_fini(&spool->memory);
	}
	free(spool);
}

static int
read_bytes(struct spool *spool, struct buffer *scratch, size_t size, struct slice *bytes)
{
	uint64_t offset = spool->read_bytes;

	if (size > spool->size_bytes - offset)
		return SYNOD_CORRUPT;
	spool->read_bytes += size;
	if (spool->file == NULL) {
		*bytes = (struct slice){spool->memory.bytes + offset, size};
		return SYNOD_OK;
	}
	buffer_clear(scratch);
	buffer_reserve(scratch, size);
	CHECK(!scratch->failed);
	*bytes = (struct slice){scratch->bytes, size};
	return spool->file->ops->read(spool->file, offset, scratch->bytes, size);
}

int
spool_read(struct spool *spool, struct buffer *scratch, struct slice *items, uint32_t *count)
{
	struct piece_header header;
	int error = read_bytes(spool, scratch, sizeof header, items);

	if (error != SYNOD_OK)
		return error;
	memcpy(&header, items->bytes, sizeof header);
	*count = header.count;
	return read_bytes(spool, scratch, header.size_bytes, items);
}
