/* Counts by sorting; queues and locks, whose nodes come and go, count as one path. */
#include "client/cli/cluster/hot.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"

static int
compare_names(const void *a, const void *b)
{
	const struct hot_path *one = a, *other = b;

	return strcmp(one->path, other->path);
}

static int
compare_counts(const void *a, const void *b)
{
	const struct hot_path *one = a, *other = b;

	if (one->count != other->count)
		return one->count < other->count ? 1 : -1;
	return strcmp(one->path, other->path);
}

/* Each path once, with the sum of its counts. */
static void
unite(struct hot *hot)
{
	size_t kept = 0;

	qsort(hot->paths, hot->count, sizeof *hot->paths, compare_names);
	for (size_t i = 0; i < hot->count; i++) {
		if (kept > 0 && strcmp(hot->paths[kept - 1].path, hot->paths[i].path) == 0) {
			hot->paths[kept - 1].count += hot->paths[i].count;
			free(hot->paths[i].path);
		} else {
			hot->paths[kept++] = hot->paths[i];
		}
	}
	hot->count = kept;
}

static size_t
parent_size(const char *path)
{
	return (size_t)(strrchr(path, '/') - path);
}

static bool
are_siblings(const char *path, const char *other)
{
	size_t size = parent_size(path);

	return size == parent_size(other) && memcmp(path, other, size) == 0;
}

/* Paths that changed once give way to one for all of their parent's. */
static void
gather_singles(struct hot *hot)
{
	for (size_t i = 0; i < hot->count; i++) {
		struct hot_path *one = &hot->paths[i];
		char *name = NULL;

		if (one->count != 1)
			continue;
		for (size_t j = i + 1; j < hot->count; j++) {
			struct hot_path *other = &hot->paths[j];

			if (other->count != 1 || !are_siblings(one->path, other->path))
				continue;
			if (!name)
				name = must_format("%.*s/...", (int)parent_size(one->path),
				                   one->path);
			free(other->path);
			other->path = must_copy(name);
			other->count = 0; /* counted here */
			one->count++;
		}
		/* The siblings have it already, and are united with this one. */
		if (name) {
			free(one->path);
			one->path = name;
		}
	}
}

void
hot_count(struct hot *hot, const struct synod_change *changes, size_t count)
{
	hot->paths = must_calloc(count + 1, sizeof *hot->paths);
	hot->count = 0;
	for (size_t i = 0; i < count; i++) {
		if (changes[i].path && changes[i].path[0] == '/')
			hot->paths[hot->count++] = (struct hot_path){must_copy(changes[i].path), 1};
	}
	unite(hot);
	gather_singles(hot);
	unite(hot);
	qsort(hot->paths, hot->count, sizeof *hot->paths, compare_counts);
}

void
hot_fini(struct hot *hot)
{
	for (size_t i = 0; i < hot->count; i++)
		free(hot->paths[i].path);
	free(hot->paths);
	*hot = (struct hot){0};
}
