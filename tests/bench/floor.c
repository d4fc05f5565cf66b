/*
 * The floor of a benchmark: what its system calls alone cost on this machine, over loopback.
 *
 *     floor commit COUNT SECONDS DIRECTORY
 *
 * prints how many operations of COUNT commits each are done in a second, one at a time.  A commit
 * is a round trip to the leader, within which the leader and a follower sync at the same time.
 *
 *     floor push CLIENTS BYTES
 *
 * prints the milliseconds in which three members send BYTES to each client.
 */
#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

constexpr size_t VALUE_SIZE = 256;
constexpr size_t JOURNAL_SIZE = 4 << 20;
constexpr size_t MEMBER_COUNT = 3;
constexpr size_t RECEIVER_COUNT = 2; /* as many as the load has processes */
constexpr int EVENTS_MAX = 64;

static ssize_t
must(ssize_t result, const char *action)
{
	if (result < 0)
		err(1, "cannot %s", action);
	return result;
}

static void *
allocate(size_t count, size_t size)
{
	void *memory = calloc(count, size);

	if (memory == nullptr)
		err(1, "cannot allocate memory");
	return memory;
}

static double
now_s(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + ((double)now.tv_nsec / 1e9);
}

static pthread_t
start(void *(*run)(void *), void *argument)
{
	pthread_t thread;

	if (pthread_create(&thread, nullptr, run, argument) != 0)
		errx(1, "cannot start a thread");
	return thread;
}

/* Open a TCP connection, and return both of its ends. */
static void
connect_pair(int *client, int *server)
{
	static struct sockaddr_in address = {.sin_family = AF_INET};
	static int listener = -1;
	socklen_t size = sizeof address;
	int yes = 1;

	if (listener < 0) {
		address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
		listener = (int)must(socket(AF_INET, SOCK_STREAM, 0), "open a socket");
		must(bind(listener, (struct sockaddr *)&address, size), "bind");
		must(listen(listener, 1), "listen");
		must(getsockname(listener, (struct sockaddr *)&address, &size), "find the port");
	}
	*client = (int)must(socket(AF_INET, SOCK_STREAM, 0), "open a socket");
	must(connect(*client, (struct sockaddr *)&address, size), "connect");
	*server = (int)must(accept(listener, nullptr, nullptr), "accept");
	setsockopt(*client, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
	setsockopt(*server, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
}

/* ---- commits ---- */

struct member {
	int requests;
	int follower; /* -1 for the follower itself */
	int journal;
};

static void
send_value(int fd, const char *value)
{
	must(send(fd, value, VALUE_SIZE, 0), "send");
}

static void
receive_value(int fd, char *value)
{
	must(recv(fd, value, VALUE_SIZE, MSG_WAITALL), "receive");
}

/* Its blocks are written beforehand, so that a sync needs no metadata. */
static int
open_journal(const char *directory)
{
	int fd = (int)must(open(directory, O_TMPFILE | O_WRONLY, 0600), "create a journal");
	static const char page[4096];

	for (size_t size = 0; size < JOURNAL_SIZE; size += sizeof page)
		must(write(fd, page, sizeof page), "write");
	must(fsync(fd), "sync");
	return fd;
}

static void *
serve(void *context)
{
	const struct member *member = context;
	char value[VALUE_SIZE];

	for (size_t offset = 0;; offset = (offset + VALUE_SIZE) % JOURNAL_SIZE) {
		receive_value(member->requests, value);
		if (member->follower >= 0)
			send_value(member->follower, value);
		must(pwrite(member->journal, value, VALUE_SIZE, (off_t)offset), "write");
		must(fdatasync(member->journal), "sync");
		if (member->follower >= 0)
			receive_value(member->follower, value);
		send_value(member->requests, value);
	}
	return nullptr;
}

static double
commits_per_second(size_t seconds, const char *directory)
{
	static struct member leader, follower = {.follower = -1};
	char value[VALUE_SIZE] = {1};
	size_t count = 0;
	double began_s;
	int client;

	leader.journal = open_journal(directory);
	follower.journal = open_journal(directory);
	connect_pair(&client, &leader.requests);
	connect_pair(&leader.follower, &follower.requests);
	start(serve, &leader);
	start(serve, &follower);
	for (began_s = now_s(); now_s() - began_s < (double)seconds; count++) {
		send_value(client, value);
		receive_value(client, value);
	}
	return (double)count / (now_s() - began_s);
}

/* ---- pushes ---- */

/* The connections of one thread. */
struct side {
	int *sockets;
	size_t count;
	int poller; /* of a receiver */
	char *value;
	size_t value_size;
};

static void *
send_to_all(void *context)
{
	const struct side *side = context;

	for (size_t i = 0; i < side->count; i++)
		must(send(side->sockets[i], side->value, side->value_size, 0), "send");
	return nullptr;
}

static void *
receive_from_all(void *context)
{
	const struct side *side = context;
	struct epoll_event events[EVENTS_MAX];

	for (size_t left = side->count * side->value_size; left > 0;) {
		ssize_t count = must(epoll_wait(side->poller, events, EVENTS_MAX, -1), "wait");

		for (ssize_t i = 0; i < count; i++)
			left -= (size_t)must(read(events[i].data.fd, side->value, side->value_size),
			                     "receive");
	}
	return nullptr;
}

static double
push_ms(size_t client_count, size_t size)
{
	constexpr size_t side_count = RECEIVER_COUNT + MEMBER_COUNT;
	static struct side sides[side_count];
	pthread_t threads[side_count];
	double began_s;

	for (size_t i = 0; i < side_count; i++) {
		sides[i] = (struct side){
			.sockets = allocate(client_count, sizeof(int)),
			.poller = (int)must(epoll_create1(0), "create a poller"),
			.value = memset(allocate(size, 1), 'x', size),
			.value_size = size,
		};
	}
	for (size_t i = 0; i < client_count; i++) {
		struct side *receiver = &sides[i % RECEIVER_COUNT];
		struct side *member = &sides[RECEIVER_COUNT + (i % MEMBER_COUNT)];
		struct epoll_event event = {.events = EPOLLIN};
		int client;

		connect_pair(&client, &member->sockets[member->count++]);
		event.data.fd = client;
		must(epoll_ctl(receiver->poller, EPOLL_CTL_ADD, client, &event), "poll");
		receiver->count++;
	}
	began_s = now_s();
	for (size_t i = 0; i < side_count; i++)
		threads[i] = start(i < RECEIVER_COUNT ? receive_from_all : send_to_all, &sides[i]);
	for (size_t i = 0; i < side_count; i++)
		pthread_join(threads[i], nullptr);
	return (now_s() - began_s) * 1e3;
}

static size_t
parse_count(const char *text)
{
	char *end;
	long number = strtol(text, &end, 10);

	if (number <= 0 || number > INT_MAX || *end != '\0')
		errx(2, "'%s' is not a positive number", text);
	return (size_t)number;
}

int
main(int count, char **words)
{
	if (count == 5 && strcmp(words[1], "commit") == 0)
		printf("%.0f\n", commits_per_second(parse_count(words[3]), words[4]) /
		                         (double)parse_count(words[2]));
	else if (count == 4 && strcmp(words[1], "push") == 0)
		printf("%.1f\n", push_ms(parse_count(words[2]), parse_count(words[3])));
	else
		errx(2, "usage: floor commit COUNT SECONDS DIRECTORY, or floor push CLIENTS BYTES");
	return 0;
}
