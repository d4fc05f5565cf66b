/* Finds and ends the processes below this one. */
#include "client/cli/process/offspring.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "shared/base/array.h"

#define LOOK_MS 2

struct process {
	pid_t pid;
	pid_t parent;
	pid_t group;
	pid_t session;
	char state;
	bool is_below; /* of this process */
};

struct processes {
	struct process *list;
	size_t count;
	size_t capacity;
};

static pid_t session; /* the one in which offspring_adopt() was called */

/* ---- reading ---- */

/* The /proc of another namespace of processes, as a container may see it, has other numbers. */
bool
offspring_can_be_seen(void)
{
	static int is_ours = -1;
	char self[16];
	ssize_t size;

	if (is_ours < 0) {
		size = readlink("/proc/self", self, sizeof self - 1);
		self[size > 0 ? size : 0] = '\0';
		is_ours = atoi(self) == getpid();
	}
	return is_ours;
}

/* proc(5): the name stands in parentheses and may hold some itself. */
static bool
process_read(pid_t pid, struct process *process)
{
	char name[32], text[512];
	const char *rest;
	ssize_t size;
	int file;

	if (!offspring_can_be_seen())
		return false;
	snprintf(name, sizeof name, "/proc/%d/stat", (int)pid);
	file = open(name, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return false;
	size = read(file, text, sizeof text - 1);
	close(file);
	if (size <= 0)
		return false;
	text[size] = '\0';
	rest = strrchr(text, ')');
	*process = (struct process){.pid = pid};
	return rest != NULL && sscanf(rest + 1, " %c %d %d %d", &process->state, &process->parent,
	                              &process->group, &process->session) == 4;
}

static void
processes_read(struct processes *processes)
{
	DIR *directory = opendir("/proc");
	const struct dirent *entry;
	struct process process;

	*processes = (struct processes){0};
	while (directory != NULL && (entry = readdir(directory)) != NULL) {
		if (!isdigit((unsigned char)entry->d_name[0]) ||
		    !process_read((pid_t)atoi(entry->d_name), &process))
			continue;
		ARRAY_RESERVE(processes->list, processes->capacity, processes->count + 1);
		processes->list[processes->count++] = process;
	}
	if (directory != NULL)
		closedir(directory);
}

static bool
is_below(const struct processes *processes, pid_t pid)
{
	if (pid == getpid())
		return true;
	for (size_t i = 0; i < processes->count; i++) {
		if (processes->list[i].pid == pid)
			return processes->list[i].is_below;
	}
	return false;
}

static void
mark_below(struct processes *processes)
{
	bool is_new;

	do {
		is_new = false;
		for (size_t i = 0; i < processes->count; i++) {
			struct process *process = &processes->list[i];

			if (process->is_below || !is_below(processes, process->parent))
				continue;
			process->is_below = true;
			is_new = true;
		}
	} while (is_new);
}

/* The state in /proc/PID/stat is that of the main thread, which may exit before the others. */
bool
process_is_stopped(pid_t pid)
{
	struct process thread = {.state = 'Z'};
	const struct dirent *entry;
	char name[32];
	DIR *threads;

	snprintf(name, sizeof name, "/proc/%d/task", (int)pid);
	threads = opendir(name);
	if (threads == NULL)
		return false;
	while (thread.state == 'Z' && (entry = readdir(threads)) != NULL) {
		if (isdigit((unsigned char)entry->d_name[0]) &&
		    !process_read((pid_t)strtol(entry->d_name, NULL, 10), &thread))
			thread.state = 'Z';
	}
	closedir(threads);
	return thread.state == 'T' || thread.state == 't';
}

/* True once all threads of a child have exited.  Does not collect it. */
static bool
has_exited(pid_t child)
{
	siginfo_t info = {.si_pid = 0};

	return waitid(P_PID, (id_t)child, &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
	       info.si_pid != 0;
}

/* ---- acting ---- */

void
offspring_adopt(void)
{
	session = getsid(0);
	prctl(PR_SET_CHILD_SUBREAPER, 1L, 0L, 0L, 0L);
}

void
offspring_signal(pid_t group, int signal)
{
	struct processes processes;

	processes_read(&processes);
	mark_below(&processes);
	for (size_t i = 0; i < processes.count; i++) {
		if (processes.list[i].is_below && processes.list[i].group == group)
			kill(processes.list[i].pid, signal);
	}
	free(processes.list);
}

/* Without WEXITED, waitid() ignores the children that have exited. */
static bool
has_living_child(void)
{
	siginfo_t info;

	return waitid(P_ALL, 0, &info, WCONTINUED | WNOHANG | WNOWAIT) == 0 || errno != ECHILD;
}

/* A child that exits during a scan can leave children that the scan missed, so it is repeated. */
bool
offspring_remain(enum offspring_which which, pid_t spared)
{
	bool is_running = false, has_collected = true;

	while (has_collected && !is_running && has_living_child()) {
		struct processes processes;

		has_collected = false;
		processes_read(&processes);
		for (size_t i = 0; i < processes.count; i++) {
			const struct process *process = &processes.list[i];

			if (process->parent != getpid() || process->pid == spared)
				continue;
			if (waitpid(process->pid, NULL, WNOHANG) > 0)
				has_collected = true;
			else if (which == OFFSPRING_ALL || process->session == session)
				is_running = true;
		}
		free(processes.list);
	}
	return is_running;
}

/* Kills our children, and counts those that have exited; their children become ours.  Returns one
 * that still runs, or 0. */
static pid_t
kill_children(enum offspring_which which, size_t *exited, int *error)
{
	struct processes processes;
	pid_t living = 0;

	*exited = 0;
	*error = 0;
	processes_read(&processes);
	for (size_t i = 0; i < processes.count; i++) {
		const struct process *process = &processes.list[i];

		if (process->parent != getpid())
			continue;
		if (has_exited(process->pid)) {
			++*exited;
		} else if (which == OFFSPRING_ALL || process->session == session) {
			living = process->pid;
			if (kill(process->pid, SIGKILL) != 0 && errno == EPERM)
				*error = EPERM;
		}
	}
	free(processes.list);
	return living;
}

/* A child that exits during a scan can leave children that the scan missed, so the last scan must
 * find no new exit. */
pid_t
offspring_kill(enum offspring_which which, unsigned wait_ms, int *error)
{
	uint64_t deadline_ns = monotonic_ns() + wait_ms * NANOSECONDS_PER_MS;
	size_t exited = 0;

	for (;;) {
		size_t exited_before = exited;
		pid_t living = kill_children(which, &exited, error);

		if ((living == 0 && exited == exited_before) || monotonic_ns() >= deadline_ns)
			return living;
		monotonic_sleep_ms(LOOK_MS);
	}
}

void
offspring_collect(pid_t spared)
{
	siginfo_t info = {.si_pid = 0};

	while (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid != 0 &&
	       info.si_pid != spared) {
		waitpid(info.si_pid, NULL, 0);
		info.si_pid = 0;
	}
}
