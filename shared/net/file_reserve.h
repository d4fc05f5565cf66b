/*
 * The file descriptors that a server keeps for its storage and its peers.
 *
 * The system hands out the lowest free number, so a number near the limit shows that few are left.
 * The highest 128 numbers, or an eighth of a low limit, are reserved.  Each use must leave a part
 * of them to the more important uses, and only the storage may take the last.
 */
#ifndef SHARED_NET_FILE_RESERVE_H
#define SHARED_NET_FILE_RESERVE_H

#include <stdbool.h>

/* The value is the number of quarters of the reserve that the use must leave. */
enum file_use {
	FILE_USE_PEER = 1,   /* a connection to the peer port */
	FILE_USE_WORK = 3,   /* health probes and worker threads */
	FILE_USE_CLIENT = 4, /* a connection to any other port */
};

/* Is FD, which has just been opened, in the part that USE must leave? */
bool file_reserve_contains(int fd, enum file_use use);

/* Would the next descriptor be? */
bool file_reserve_is_reached(enum file_use use);

#endif
