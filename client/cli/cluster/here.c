/* Looks at this machine by what /proc and the system say. */
#include "client/cli/cluster/here.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/timex.h>
#include <unistd.h>

#define PROCESS_PATH_SIZE 64
#define DATABASE          "/namespace.db" /* which a member has open for as long as it runs */

static bool
is_called_synodd(unsigned process)
{
	char path[PROCESS_PATH_SIZE], name[32] = "";
	FILE *file;

	snprintf(path, sizeof path, "/proc/%u/comm", process);
	file = fopen(path, "re");
	if (!file)
		return false;
	if (!fgets(name, sizeof name, file))
		name[0] = '\0';
	fclose(file);
	return strcmp(name, "synodd\n") == 0;
}

static uint64_t
descriptors_max(unsigned process)
{
	char path[PROCESS_PATH_SIZE], line[256];
	unsigned long long most = 0;
	FILE *file;

	snprintf(path, sizeof path, "/proc/%u/limits", process);
	file = fopen(path, "re");
	while (file && fgets(line, sizeof line, file)) {
		if (sscanf(line, "Max open files %llu", &most) == 1)
			break;
	}
	if (file)
		fclose(file);
	return most;
}

/* The directory may be one of a container. */
static void
look_at_data(struct here_member *member)
{
	char path[PROCESS_PATH_SIZE + PATH_MAX];
	struct statvfs disk;

	snprintf(path, sizeof path, "/proc/%u/root%s", member->process, member->data);
	if (statvfs(path, &disk) == 0)
		member->space_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
	else
		member->data[0] = '\0';
}

/* Count what it has open, and find its database among that.  False: it is not ours to see. */
static bool
look_at_descriptors(struct here_member *member)
{
	char path[PROCESS_PATH_SIZE], target[PATH_MAX];
	const size_t suffix = strlen(DATABASE);
	struct dirent *entry;
	DIR *open;

	snprintf(path, sizeof path, "/proc/%u/fd", member->process);
	open = opendir(path);
	if (!open)
		return false;
	while ((entry = readdir(open))) {
		ssize_t size = readlinkat(dirfd(open), entry->d_name, target, sizeof target - 1);

		if (size < 0)
			continue;
		target[size] = '\0';
		member->descriptors++;
		if ((size_t)size > suffix && strcmp(target + size - suffix, DATABASE) == 0)
			snprintf(member->data, sizeof member->data, "%.*s",
			         (int)((size_t)size - suffix), target);
	}
	closedir(open);
	return member->descriptors > 0;
}

static int
compare_processes(const void *a, const void *b)
{
	const struct here_member *one = a, *other = b;

	return (one->process > other->process) - (one->process < other->process);
}

static void
look_at_members(struct here *here)
{
	DIR *processes = opendir("/proc");
	struct dirent *entry;

	while (processes && here->member_count < HERE_MEMBERS_MAX && (entry = readdir(processes))) {
		struct here_member *member = &here->members[here->member_count];
		unsigned process = (unsigned)strtoul(entry->d_name, NULL, 10);

		if (process == 0 || !is_called_synodd(process))
			continue;
		*member = (struct here_member){.process = process};
		member->descriptors_max = descriptors_max(process);
		if (member->descriptors_max == 0 || !look_at_descriptors(member))
			continue;
		if (member->data[0])
			look_at_data(member);
		here->member_count++;
	}
	if (processes)
		closedir(processes);
	qsort(here->members, here->member_count, sizeof *here->members, compare_processes);
}

void
here_look(struct here *here)
{
	struct timex clock = {.modes = 0}; /* only read */
	int state = adjtimex(&clock);

	memset(here, 0, sizeof *here);
	here->is_clock_known = state >= 0;
	here->is_clock_synchronised = state != TIME_ERROR && !(clock.status & STA_UNSYNC);
	look_at_members(here);
}
