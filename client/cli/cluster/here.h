/* What can be known of the machine that a command runs on, and of the members on it. */
#ifndef CLIENT_CLI_HERE_H
#define CLIENT_CLI_HERE_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HERE_MEMBERS_MAX 16

/* A process called synodd that we may look into. */
struct here_member {
	unsigned process;
	uint64_t descriptors;
	uint64_t descriptors_max;
	char data[PATH_MAX];  /* its directory; "": not found */
	uint64_t space_bytes; /* that it can still use there */
};

struct here {
	bool is_clock_known; /* false: the system does not tell us */
	bool is_clock_synchronised;
	struct here_member members[HERE_MEMBERS_MAX]; /* by process */
	size_t member_count;
};

void here_look(struct here *here);

#endif
