/* The list of descriptors, and what becomes of them in a forked child. */
#include "shared/base/descriptor.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <sys/epoll.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct descriptor *first;
static atomic_uint generation;

static void
before_fork(void)
{
	pthread_mutex_lock(&lock);
}

static void
in_parent(void)
{
	pthread_mutex_unlock(&lock);
}

/* Another epoll set, an empty one, under the same number. */
static void
replace(int fd)
{
	int empty = epoll_create1(EPOLL_CLOEXEC);

	if (empty < 0)
		return;
	dup3(empty, fd, O_CLOEXEC);
	close(empty);
}

/* Only what is allowed between fork() and exec() in a program with threads. */
static void
in_child(void)
{
	atomic_fetch_add(&generation, 1);
	for (struct descriptor *descriptor = first; descriptor != NULL;
	     descriptor = descriptor->next) {
		if (descriptor->is_lent) {
			replace(descriptor->fd);
			continue;
		}
		close(descriptor->fd);
		descriptor->fd = -1;
	}
	pthread_mutex_unlock(&lock);
}

/* The handlers go with the library when it is unloaded. */
static void
watch_forks(void)
{
	pthread_atfork(before_fork, in_parent, in_child);
}

/* Locked. */
static void
link_in(struct descriptor *descriptor)
{
	descriptor->next = first;
	if (first != NULL)
		first->link = &descriptor->next;
	descriptor->link = &first;
	first = descriptor;
}

/* Locked.  Returns what it had, or -1. */
static int
take_out(struct descriptor *descriptor)
{
	int fd = descriptor->fd;

	descriptor->fd = -1;
	if (descriptor->link == NULL)
		return -1;
	*descriptor->link = descriptor->next;
	if (descriptor->next != NULL)
		descriptor->next->link = descriptor->link;
	descriptor->link = NULL;
	return fd;
}

void
descriptor_set(struct descriptor *descriptor, int fd)
{
	pthread_once(&once, watch_forks);
	pthread_mutex_lock(&lock);
	*descriptor = (struct descriptor){.fd = fd};
	link_in(descriptor);
	pthread_mutex_unlock(&lock);
}

void
descriptor_lend(struct descriptor *descriptor)
{
	pthread_mutex_lock(&lock);
	descriptor->is_lent = true;
	pthread_mutex_unlock(&lock);
}

void
descriptor_move(struct descriptor *from, struct descriptor *to)
{
	pthread_mutex_lock(&lock);
	*to = (struct descriptor){.fd = take_out(from)};
	link_in(to);
	pthread_mutex_unlock(&lock);
}

void
descriptor_close(struct descriptor *descriptor)
{
	int fd;

	pthread_mutex_lock(&lock);
	fd = take_out(descriptor);
	pthread_mutex_unlock(&lock);
	if (fd >= 0)
		close(fd);
}

unsigned
process_generation(void)
{
	pthread_once(&once, watch_forks);
	return atomic_load_explicit(&generation, memory_order_relaxed);
}
