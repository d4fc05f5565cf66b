/*
 * Descriptors that a forked child does not keep.
 *
 * fork() gives the child a copy of each.  A child that lives on would hold the
 * parent's connections open, and what it does to an epoll set happens to the
 * parent's set.  So ours stand in one list, and a child closes them before anything
 * else runs in it: whatever it then does with what it inherited reaches nobody.
 */
#ifndef SHARED_DESCRIPTOR_H
#define SHARED_DESCRIPTOR_H

#include <stdbool.h>

struct descriptor {
	int fd; /* -1: none */
	bool is_lent;
	struct descriptor *next, **link;
};

#define DESCRIPTOR_NONE ((struct descriptor){.fd = -1})

/* FD is DESCRIPTOR's from now on. */
void descriptor_set(struct descriptor *descriptor, int fd);

/* The application may have FD in a loop of its own: in a child the number stays valid, and is
 * never ready. */
void descriptor_lend(struct descriptor *descriptor);

/* TO, which has none, takes over what FROM has. */
void descriptor_move(struct descriptor *from, struct descriptor *to);

/* Without one, nothing happens. */
void descriptor_close(struct descriptor *descriptor);

/* Differs between a process and its forked children: what was made under another number was
 * inherited, and its threads are not here. */
unsigned process_generation(void);

#endif
