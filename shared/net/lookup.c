/*
 * Name resolution: /etc/hosts is read here, and getaddrinfo() runs on a thread.
 *
 * getaddrinfo() cannot be interrupted.  The thread of a cancelled lookup therefore keeps running,
 * and returns into this code later, so the library then asks the loader never to unmap it.
 */
#include "shared/net/lookup.h"

#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "shared/base/error.h"

#define HOSTS_FILE     "/etc/hosts"
#define HOSTS_SIZE_MAX (256 * 1024) /* a larger one is left to a thread */

struct lookup {
	pthread_mutex_t mutex;
	atomic_uint references; /* the thread's and the caller's */
	struct address address;
	enum lookup_purpose purpose;
	void (*on_done)(void *context); /* NULL: cancelled */
	void *context;
	pthread_t thread;
	bool is_done;
	int error; /* getaddrinfo's */
	struct socket_addresses addresses;
};

static const unsigned threads_max[] = {
	[LOOKUP_FOR_DIAL] = 16,
	[LOOKUP_FOR_PEER] = 16,
	[LOOKUP_FOR_CHECK] = 32,
	[LOOKUP_FOR_MEMBER_CHECK] = 256,
};
static atomic_uint thread_counts[LOOKUP_FOR_MEMBER_CHECK + 1];

/* ---- addresses ---- */

void
socket_address_format(const struct socket_address *address, char *text, size_t size)
{
	char host[ADDRESS_NUMBER_MAX], port[ADDRESS_PORT_MAX + 1];

	if (address->size == 0 ||
	    getnameinfo(&address->to.any, address->size, host, sizeof host, port, sizeof port,
	                NI_NUMERICHOST | NI_NUMERICSERV) != 0)
		snprintf(text, size, "?");
	else
		snprintf(text, size, address->to.any.sa_family == AF_INET6 ? "[%s]:%s" : "%s:%s",
		         host, port);
}

unsigned
socket_addresses_format(const struct socket_addresses *addresses, struct address_number *numbers,
                        unsigned max)
{
	static const int families[] = {AF_INET, AF_INET6};
	unsigned count = 0;

	for (unsigned family = 0; family < 2; family++)
		for (unsigned i = 0; i < addresses->count && count < max; i++)
			if (addresses->all[i].to.any.sa_family == families[family])
				socket_address_format(&addresses->all[i], numbers[count++].text,
				                      ADDRESS_NUMBER_MAX);
	return count;
}

static void
add(struct socket_addresses *addresses, const struct addrinfo *info)
{
	struct socket_address *address = &addresses->all[addresses->count];

	if (addresses->count == LOOKUP_ADDRESSES_MAX || info->ai_addrlen > sizeof address->to)
		return;
	address->size = info->ai_addrlen;
	memcpy(&address->to, info->ai_addr, info->ai_addrlen);
	addresses->count++;
}

/* The next of FAMILY, or of any other, from INFO on. */
static const struct addrinfo *
find(const struct addrinfo *info, int family, bool is_other)
{
	while (info != NULL && (info->ai_family == family) == is_other)
		info = info->ai_next;
	return info;
}

/* The system's order within each family, beginning with the family that it prefers. */
static void
add_by_turns(struct socket_addresses *addresses, const struct addrinfo *results)
{
	int family = results->ai_family;
	const struct addrinfo *one = results;
	const struct addrinfo *other = find(results, family, true);

	while (one != NULL || other != NULL) {
		if (one != NULL) {
			add(addresses, one);
			one = find(one->ai_next, family, false);
		}
		if (other != NULL) {
			add(addresses, other);
			other = find(other->ai_next, family, true);
		}
	}
}

/* Not AI_ADDRCONFIG: it denies 127.0.0.1 on a machine without other IPv4 addresses, and ::1
 * likewise. */
static int
resolve(const char *host, const char *port, int flags, struct socket_addresses *addresses)
{
	const struct addrinfo hints = {
		.ai_family = AF_UNSPEC,
		.ai_socktype = SOCK_STREAM,
		.ai_flags = AI_NUMERICSERV | flags,
	};
	struct addrinfo *results;
	int error = getaddrinfo(host, port, &hints, &results);

	if (error != 0)
		return error;
	add_by_turns(addresses, results);
	freeaddrinfo(results);
	return 0;
}

void
lookup_blocking(const struct address *address, struct socket_addresses *addresses)
{
	addresses->count = 0;
	resolve(address->host, address->port, address->is_number ? AI_NUMERICHOST : 0, addresses);
}

/* ---- without a query ---- */

static bool
names_host(char *names, const char *host)
{
	char *rest;

	for (char *name = strtok_r(names, " \t\n", &rest); name != NULL;
	     name = strtok_r(NULL, " \t\n", &rest)) {
		if (strcasecmp(name, host) == 0)
			return true;
	}
	return false;
}

static void
read_hosts(FILE *file, const struct address *address, struct socket_addresses *addresses)
{
	char *line = NULL;
	size_t size = 0;

	while (getline(&line, &size, file) >= 0) {
		size_t length;

		line[strcspn(line, "#")] = '\0';
		length = strcspn(line, " \t\n");
		if (length == 0 || line[length] == '\0')
			continue;
		line[length] = '\0';
		if (names_host(line + length + 1, address->host))
			resolve(line, address->port, AI_NUMERICHOST, addresses);
	}
	free(line);
}

static void
find_in_hosts(const struct address *address, struct socket_addresses *addresses)
{
	FILE *file = fopen(HOSTS_FILE, "re");
	struct stat status;

	if (file == NULL)
		return;
	if (fstat(fileno(file), &status) == 0 && status.st_size <= HOSTS_SIZE_MAX)
		read_hosts(file, address, addresses);
	fclose(file);
}

bool
lookup_at_once(const struct address *address, struct socket_addresses *addresses)
{
	addresses->count = 0;
	if (address->is_number) {
		lookup_blocking(address, addresses);
		return true;
	}
	find_in_hosts(address, addresses);
	if (addresses->count == 0 && strcasecmp(address->host, "localhost") == 0) {
		resolve("127.0.0.1", address->port, AI_NUMERICHOST, addresses);
		resolve("::1", address->port, AI_NUMERICHOST, addresses);
	}
	return addresses->count > 0;
}

/* ---- with a thread ---- */

static void
release(struct lookup *lookup)
{
	if (atomic_fetch_sub(&lookup->references, 1) > 1)
		return;
	pthread_mutex_destroy(&lookup->mutex);
	free(lookup);
}

static void *
thread_main(void *argument)
{
	struct lookup *lookup = argument;
	struct socket_addresses addresses = {0};
	int error = resolve(lookup->address.host, lookup->address.port, 0, &addresses);

	atomic_fetch_sub(&thread_counts[lookup->purpose], 1);
	pthread_mutex_lock(&lookup->mutex);
	lookup->is_done = true;
	lookup->error = error;
	lookup->addresses = addresses;
	if (lookup->on_done != NULL)
		lookup->on_done(lookup->context);
	pthread_mutex_unlock(&lookup->mutex);
	release(lookup);
	return NULL;
}

static int
start_thread(struct lookup *lookup)
{
	sigset_t all, before;
	int error;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(&lookup->thread, NULL, thread_main, lookup);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return error;
}

int
lookup_start(const struct address *address, enum lookup_purpose purpose,
             void (*on_done)(void *context), void *context, struct lookup **result)
{
	struct lookup *lookup = calloc(1, sizeof *lookup);

	if (lookup == NULL)
		return SYNOD_NO_MEMORY;
	if (atomic_fetch_add(&thread_counts[purpose], 1) >= threads_max[purpose]) {
		atomic_fetch_sub(&thread_counts[purpose], 1);
		free(lookup);
		return SYNOD_BUSY;
	}
	pthread_mutex_init(&lookup->mutex, NULL);
	atomic_init(&lookup->references, 2);
	lookup->address = *address;
	lookup->purpose = purpose;
	lookup->on_done = on_done;
	lookup->context = context;
	pthread_mutex_lock(&lookup->mutex); /* so that `thread` is set before on_done is called */
	if (start_thread(lookup) != 0) {
		pthread_mutex_unlock(&lookup->mutex);
		atomic_fetch_sub(&thread_counts[purpose], 1);
		pthread_mutex_destroy(&lookup->mutex);
		free(lookup);
		return SYNOD_NO_MEMORY;
	}
	*result = lookup;
	pthread_mutex_unlock(&lookup->mutex);
	return SYNOD_OK;
}

/* The object that this code is in stays mapped.  In a program it does anyhow, and dlopen()
 * refuses. */
static void
stay_loaded(void)
{
	Dl_info here;

	if (dladdr((void *)thread_counts, &here) != 0 && here.dli_fname != NULL)
		(void)dlopen(here.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}

static const char *
describe(int error)
{
	switch (error) {
	case 0: return NULL;
	case EAI_NONAME:
	case EAI_NODATA: return "unknown host name";
	case EAI_AGAIN: return "no name server responded";
	case EAI_MEMORY: return "out of memory while resolving the host name";
	default: return "cannot resolve the host name";
	}
}

const char *
lookup_end(struct lookup *lookup, struct socket_addresses *addresses)
{
	const char *why = "resolving the host name timed out";
	bool is_done;

	pthread_mutex_lock(&lookup->mutex);
	is_done = lookup->is_done;
	lookup->on_done = NULL;
	if (is_done) {
		*addresses = lookup->addresses;
		why = describe(lookup->error);
	}
	pthread_mutex_unlock(&lookup->mutex);
	if (is_done) {
		pthread_join(lookup->thread, NULL); /* it has a few instructions left */
	} else {
		stay_loaded();
		pthread_detach(lookup->thread);
	}
	release(lookup);
	return why;
}
