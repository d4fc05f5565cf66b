/* Finds the running member and its sockets in /proc. */
#include "server/daemon/port_owner.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PROGRAM     "synodd"
#define SOCKETS_MAX 64
#define PATH_SIZE   (NAME_MAX + 32)

/* The states in /proc/net of a listening TCP socket and of an unconnected UDP socket. */
#define STATE_LISTEN 0x0A
#define STATE_CLOSE  0x07

struct search {
	struct stat lock; /* of the data directory; zero without one */
	ino_t sockets[SOCKETS_MAX];
	unsigned socket_count;
	struct in6_addr wanted; /* an IPv4 address is mapped, here and below */
	uint64_t conflicts;     /* a bit for each socket that overlaps it */
};

struct process {
	bool has_lock;
	uint64_t sockets; /* a bit for each that it has open */
};

static struct in6_addr
parse_host(const char *host)
{
	char text[INET6_ADDRSTRLEN];
	struct in6_addr address = {0};

	snprintf(text, sizeof text, "%s%.*s", strchr(host, ':') == NULL ? "::ffff:" : "",
	         (int)strcspn(host, "%"), host);
	inet_pton(AF_INET6, text, &address);
	return address;
}

/* /proc prints an address as one or four 32-bit words in host byte order. */
static struct in6_addr
parse_words(const char *hex)
{
	struct in6_addr address = parse_host("0.0.0.0");
	size_t count = strlen(hex) / 8;

	for (size_t i = 0; i < count; i++) {
		char word[9] = "";

		memcpy(word, hex + 8 * i, 8);
		address.s6_addr32[4 - count + i] = (uint32_t)strtoul(word, NULL, 16);
	}
	return address;
}

/* A socket on [::] that shares its port with the member must be for IPv6 only. */
static bool
overlaps(const struct in6_addr *wanted, const struct in6_addr *bound)
{
	if (IN6_ARE_ADDR_EQUAL(wanted, bound) || IN6_IS_ADDR_UNSPECIFIED(wanted))
		return true;
	if (!IN6_IS_ADDR_V4MAPPED(wanted))
		return IN6_IS_ADDR_UNSPECIFIED(bound);
	return IN6_IS_ADDR_V4MAPPED(bound) &&
	       (wanted->s6_addr32[3] == INADDR_ANY || bound->s6_addr32[3] == INADDR_ANY);
}

static void
find_sockets(struct search *search, const char *protocol, const char *family, unsigned port)
{
	char line[256], host[33], local[16], state[16], inode[32];
	FILE *table;

	snprintf(line, sizeof line, "/proc/self/net/%s%s", protocol, family);
	table = fopen(line, "re");
	if (table == NULL)
		return;
	while (search->socket_count < SOCKETS_MAX && fgets(line, sizeof line, table) != NULL)
		if (sscanf(line, "%*s %32[0-9A-F]:%15s %*s %15s %*s %*s %*s %*s %*s %31s", host,
		           local, state, inode) == 4 &&
		    strtoul(local, NULL, 16) == port &&
		    (strtoul(state, NULL, 16) == STATE_LISTEN ||
		     strtoul(state, NULL, 16) == STATE_CLOSE)) {
			struct in6_addr bound = parse_words(host);

			if (overlaps(&search->wanted, &bound))
				search->conflicts |= UINT64_C(1) << search->socket_count;
			search->sockets[search->socket_count++] = strtoull(inode, NULL, 10);
		}
	fclose(table);
}

static bool
is_synodd(const char *pid)
{
	char path[PATH_SIZE], name[sizeof PROGRAM] = "";
	bool is_read;
	int file;

	snprintf(path, sizeof path, "/proc/%s/comm", pid);
	file = open(path, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return false;
	is_read = read(file, name, sizeof name - 1) > 0;
	close(file);
	return is_read && strcmp(name, PROGRAM) == 0;
}

static struct process
inspect(const struct search *search, const char *pid)
{
	struct process process = {0};
	char path[PATH_SIZE];
	struct stat status;
	DIR *files;

	snprintf(path, sizeof path, "/proc/%s/fd", pid);
	files = opendir(path);
	if (files == NULL)
		return process;
	for (const struct dirent *file; (file = readdir(files)) != NULL;) {
		if (file->d_name[0] == '.' || fstatat(dirfd(files), file->d_name, &status, 0) != 0)
			continue;
		process.has_lock |= status.st_dev == search->lock.st_dev &&
		                    status.st_ino == search->lock.st_ino;
		for (unsigned i = 0; i < search->socket_count && S_ISSOCK(status.st_mode); i++)
			process.sockets |= (uint64_t)(status.st_ino == search->sockets[i]) << i;
	}
	closedir(files);
	return process;
}

/* A member in another container, or under another name, is not found among the processes. */
bool
port_owner_may_run(const char *data)
{
	char path[PATH_MAX + sizeof "/lock"];
	bool is_locked;
	int file;

	snprintf(path, sizeof path, "%s/lock", data);
	file = open(path, O_RDONLY | O_CLOEXEC);
	is_locked = file < 0 ? errno == EACCES : flock(file, LOCK_SH | LOCK_NB) != 0;
	if (file >= 0)
		close(file);
	return is_locked;
}

enum port_owner
port_owner_of(const char *data, const char *protocol, const char *host, unsigned port)
{
	struct search search = {.wanted = parse_host(host)};
	struct process process = {0};
	char lock[PATH_MAX + sizeof "/lock"];
	bool is_in_doubt = false;
	DIR *processes = opendir("/proc");
	const struct dirent *entry;

	if (processes == NULL)
		return PORT_OF_UNKNOWN;
	snprintf(lock, sizeof lock, "%s/lock", data);
	(void)stat(lock, &search.lock);
	find_sockets(&search, protocol, "", port);
	find_sockets(&search, protocol, "6", port);
	while (!process.has_lock && (entry = readdir(processes)) != NULL) {
		if (strtol(entry->d_name, NULL, 10) <= 0 || !is_synodd(entry->d_name))
			continue;
		process = inspect(&search, entry->d_name);
		is_in_doubt |= process.sockets != 0;
	}
	closedir(processes);
	if (process.has_lock)
		return process.sockets != 0 && (search.conflicts & ~process.sockets) == 0
		               ? PORT_OF_MEMBER
		               : PORT_NOT_OF_MEMBER;
	if (search.socket_count > 0 && (is_in_doubt || port_owner_may_run(data)))
		return PORT_OF_UNKNOWN;
	return PORT_NOT_OF_MEMBER;
}
