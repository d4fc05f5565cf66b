/* Reads the memory limits of this process: see cgroups(7) and getrlimit(2). */
#include "server/base/memory_limit.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

static const struct limit_file {
	const char *controller; /* as in /proc/self/cgroup; version 2 has none */
	const char *mount, *name;
} limit_files[] = {
	{"::", "/sys/fs/cgroup", "memory.max"},
	{"::", "/sys/fs/cgroup", "memory.high"},
	{":memory:", "/sys/fs/cgroup/memory", "memory.limit_in_bytes"},
};

/* A file without a limit is missing, or says "max". */
static void
lower_to_file(uint64_t *limit, const char *path)
{
	FILE *file = fopen(path, "re");
	char text[32];

	if (file == NULL)
		return;
	if (fgets(text, sizeof text, file) != NULL && text[0] >= '0' && text[0] <= '9')
		*limit = MIN(*limit, strtoull(text, NULL, 10));
	fclose(file);
}

/* A container may see its group's full name, but have that group mounted as the top one. */
static void
lower_to_group(uint64_t *limit, const char *root, const struct limit_file *file, const char *line)
{
	const char *group = strstr(line, file->controller);
	char path[2 * PATH_MAX];

	if (group == NULL)
		return;
	group += strlen(file->controller);
	for (const char *end = strpbrk(group, "/\n"); end != NULL; end = strpbrk(end + 1, "/\n")) {
		snprintf(path, sizeof path, "%s%s%.*s/%s", root, file->mount, (int)(end - group),
		         group, file->name);
		lower_to_file(limit, path);
	}
}

uint64_t
memory_limit_bytes(const char *root)
{
	uint64_t limit =
		(uint64_t)MAX(sysconf(_SC_PHYS_PAGES), 0) * (uint64_t)sysconf(_SC_PAGESIZE);
	struct rlimit resource;
	char line[PATH_MAX];
	FILE *groups;

	if (getrlimit(RLIMIT_AS, &resource) == 0)
		limit = MIN(limit, resource.rlim_cur);
	if (getrlimit(RLIMIT_DATA, &resource) == 0)
		limit = MIN(limit, resource.rlim_cur);
	snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
	groups = fopen(line, "re");
	if (groups == NULL)
		return limit;
	while (fgets(line, sizeof line, groups) != NULL) {
		for (size_t i = 0; i < sizeof limit_files / sizeof *limit_files; i++)
			lower_to_group(&limit, root, &limit_files[i], line);
	}
	fclose(groups);
	return limit;
}
