/* The memory that this process may use. */
#ifndef SERVER_BASE_MEMORY_LIMIT_H
#define SERVER_BASE_MEMORY_LIMIT_H

#include <stdint.h>

/* Return the least of the machine's memory, the resource limits of the process, and the limits of
 * its cgroup and that group's ancestors.  ROOT precedes the paths /proc and /sys. */
uint64_t memory_limit_bytes(const char *root);

#endif
