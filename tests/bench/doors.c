/*
 * Load for the doors of a member, from one thread: `make bench-gateways`.
 *
 *     doors dns PORT NAME SECONDS OUTSTANDING       SRV questions over UDP
 *     doors GET|PUT PORT PATH SECONDS CONNECTIONS   one request at a time on each connection
 *     doors wait PORT KEY COUNT                     COUNT blocking queries, then one change
 *     doors watch PORT KEY COUNT                    COUNT event streams, then one change
 *
 * The first two print how many were answered in a second, and half and 99 % of them within how
 * many microseconds.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define TIMES_MAX 4000000

static struct sockaddr_in door = {.sin_family = AF_INET};
static unsigned *times_us;
static size_t time_count;

static unsigned long long
now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (unsigned long long)now.tv_sec * 1000000 + (unsigned long long)now.tv_nsec / 1000;
}

static void
die(const char *what)
{
	perror(what);
	exit(1);
}

static void
note(unsigned long long since_us)
{
	if (time_count < TIMES_MAX)
		times_us[time_count++] = (unsigned)(now_us() - since_us);
}

static int
compare(const void *a, const void *b)
{
	unsigned first = *(const unsigned *)a, second = *(const unsigned *)b;

	return (first > second) - (first < second);
}

static void
report(unsigned long long begun_us)
{
	double seconds = (double)(now_us() - begun_us) / 1e6;

	if (time_count == 0)
		exit(1);
	qsort(times_us, time_count, sizeof *times_us, compare);
	printf("%.0f per second, p50 %u us, p99 %u us\n", (double)time_count / seconds,
	       times_us[time_count / 2], times_us[time_count * 99 / 100]);
}

/* ---- DNS ---- */

static size_t
write_question(unsigned char *bytes, const char *name)
{
	size_t size = 12;

	memset(bytes, 0, 12);
	bytes[5] = 1;
	while (*name != '\0') {
		size_t label = strcspn(name, ".");

		bytes[size] = (unsigned char)label;
		memcpy(bytes + size + 1, name, label);
		size += label + 1;
		name += label + (name[label] == '.');
	}
	memcpy(bytes + size, "\0\0\x21\0\1", 5);
	return size + 5;
}

static void
ask_dns(const char *name, unsigned seconds, unsigned outstanding)
{
	static unsigned long long sent_us[65536];
	unsigned char question[300], answer[9000];
	size_t size = write_question(question, name);
	int fd = socket(AF_INET, SOCK_DGRAM, 0);
	unsigned long long begun_us = now_us();
	unsigned number = 0, waiting = 0;

	if (connect(fd, (struct sockaddr *)&door, sizeof door) != 0)
		die("connect");
	while (now_us() - begun_us < seconds * 1000000ull) {
		struct pollfd ready = {.fd = fd, .events = POLLIN};

		for (; waiting < outstanding; waiting++) {
			number = (number + 1) & 0xffff;
			question[0] = (unsigned char)(number >> 8);
			question[1] = (unsigned char)number;
			sent_us[number] = now_us();
			if (send(fd, question, size, 0) < 0)
				die("send");
		}
		if (poll(&ready, 1, 200) == 0)
			waiting = 0; /* lost */
		while (waiting > 0 && recv(fd, answer, sizeof answer, MSG_DONTWAIT) > 12) {
			if ((answer[3] & 15) != 0 || answer[7] == 0)
				exit(1);
			note(sent_us[answer[0] << 8 | answer[1]]);
			waiting--;
		}
	}
	report(begun_us);
}

/* ---- HTTP ---- */

struct connection {
	int fd;
	unsigned long long sent_us;
	size_t size, wanted; /* of the answer: what has come, and all of it, once that is known */
	char head[2048];
};

static void
open_connection(struct connection *connection, int loop)
{
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};

	connection->fd = socket(AF_INET, SOCK_STREAM, 0);
	if (connection->fd < 0 ||
	    connect(connection->fd, (struct sockaddr *)&door, sizeof door) != 0)
		die("connect");
	epoll_ctl(loop, EPOLL_CTL_ADD, connection->fd, &event);
}

static void
ask(struct connection *connection, const char *request, size_t size)
{
	connection->size = connection->wanted = 0;
	connection->sent_us = now_us();
	if (send(connection->fd, request, size, MSG_NOSIGNAL) != (ssize_t)size)
		die("send");
}

/* Is the answer whole? */
static int
take_answer(struct connection *connection)
{
	static char rest[65536];
	char *end, *length;
	ssize_t size;

	if (connection->wanted == 0) {
		size = recv(connection->fd, connection->head + connection->size,
		            sizeof connection->head - 1 - connection->size, 0);
		if (size <= 0)
			die("recv");
		connection->size += (size_t)size;
		connection->head[connection->size] = '\0';
		end = strstr(connection->head, "\r\n\r\n");
		if (end == NULL)
			return 0;
		if (strncmp(connection->head, "HTTP/1.1 2", 10) != 0) {
			fprintf(stderr, "%s\n", connection->head);
			exit(1);
		}
		length = strcasestr(connection->head, "\r\ncontent-length:");
		connection->wanted = (size_t)(end - connection->head) + 4 +
		                     (length != NULL ? strtoul(length + 17, NULL, 10) : 0);
	} else {
		size = recv(connection->fd, rest, sizeof rest, 0);
		if (size <= 0)
			die("recv");
		connection->size += (size_t)size;
	}
	return connection->size >= connection->wanted;
}

static size_t
write_request(char *request, size_t room, const char *method, const char *path, unsigned number)
{
	size_t body = strcmp(method, "PUT") == 0 ? 256 : 0;
	int size = snprintf(request, room, "%s %s%.0u HTTP/1.1\r\nHost: localhost\r\n", method,
	                    path, body > 0 ? number : 0);

	if (body > 0)
		size += snprintf(request + size, room - (size_t)size, "Content-Length: %zu\r\n",
		                 body);
	size += snprintf(request + size, room - (size_t)size, "\r\n");
	memset(request + size, 'x', body);
	return (size_t)size + body;
}

static void
ask_http(const char *method, const char *path, unsigned seconds, unsigned count)
{
	struct connection *connections = calloc(count, sizeof *connections);
	struct epoll_event events[256];
	int loop = epoll_create1(0);
	unsigned long long begun_us;
	char request[1024];

	for (unsigned i = 0; i < count; i++)
		open_connection(&connections[i], loop);
	begun_us = now_us();
	for (unsigned i = 0; i < count; i++)
		ask(&connections[i], request,
		    write_request(request, sizeof request, method, path, i));
	while (now_us() - begun_us < seconds * 1000000ull) {
		int ready = epoll_wait(loop, events, 256, 1000);

		for (int i = 0; i < ready; i++) {
			struct connection *connection = events[i].data.ptr;

			if (!take_answer(connection))
				continue;
			note(connection->sent_us);
			ask(connection, request,
			    write_request(request, sizeof request, method, path,
			                  (unsigned)(connection - connections)));
		}
	}
	report(begun_us);
}

/* Writes KEY once whoever has started this says so, and waits until COUNT CONNECTIONS heard of it.
 */
static void
change_once(struct connection *connections, unsigned count, int loop, const char *key)
{
	struct connection *writer = &connections[count];
	struct epoll_event events[256];
	unsigned long long begun_us;
	char request[1024], path[512];
	unsigned told = 0;

	printf("waiting\n");
	fflush(stdout);
	getchar();
	snprintf(path, sizeof path, "/v1/kv/%s", key);
	begun_us = now_us();
	ask(writer, request, write_request(request, sizeof request, "PUT", path, 0));
	while (told < count) {
		int ready = epoll_wait(loop, events, 256, 10000);

		if (ready <= 0)
			die("not everybody was told");
		for (int i = 0; i < ready; i++) {
			struct connection *connection = events[i].data.ptr;

			told += take_answer(connection) && connection != writer;
		}
	}
	printf("the last of %u was told after %llu us\n", count, now_us() - begun_us);
}

static void
wait_for_change(const char *key, unsigned count)
{
	struct connection *connections = calloc(count + 1, sizeof *connections), *writer;
	struct epoll_event event;
	int loop = epoll_create1(0);
	unsigned long index;
	char request[1024], path[512];

	for (unsigned i = 0; i <= count; i++)
		open_connection(&connections[i], loop);
	writer = &connections[count];
	snprintf(path, sizeof path, "/v1/kv/%s", key);
	ask(writer, request, write_request(request, sizeof request, "GET", path, 0));
	while (!take_answer(writer))
		;
	index = strtoul(strcasestr(writer->head, "x-consul-index:") + 15, NULL, 10);
	snprintf(path, sizeof path, "/v1/kv/%s?wait=5m&index=%lu", key, index);
	for (unsigned i = 0; i < count; i++)
		ask(&connections[i], request,
		    write_request(request, sizeof request, "GET", path, 0));
	if (epoll_wait(loop, &event, 1, 1500) > 0) {
		take_answer(event.data.ptr);
		fprintf(stderr, "answered too early: %s\n",
		        ((struct connection *)event.data.ptr)->head);
		exit(1);
	}
	change_once(connections, count, loop, key);
}

static void
watch_for_change(const char *key, unsigned count)
{
	struct connection *connections = calloc(count + 1, sizeof *connections);
	struct epoll_event event;
	int loop = epoll_create1(0);
	char request[1024], path[512];
	unsigned begun = 0;

	for (unsigned i = 0; i <= count; i++)
		open_connection(&connections[i], loop);
	snprintf(path, sizeof path, "/v1/watch/%s", key);
	for (unsigned i = 0; i < count; i++)
		ask(&connections[i], request,
		    write_request(request, sizeof request, "GET", path, 0));
	/* What a stream begins with is an answer without a length: all after it is an event. */
	while (epoll_wait(loop, &event, 1, 1500) > 0) {
		struct connection *connection = event.data.ptr;

		begun += connection->wanted == 0 && take_answer(connection);
	}
	if (begun != count)
		die("a stream did not begin");
	change_once(connections, count, loop, key);
}

int
main(int count, char **words)
{
	struct rlimit files = {20000, 20000};

	if (count < 5) {
		fprintf(stderr, "usage: see the head of tests/bench/doors.c\n");
		return 2;
	}
	setrlimit(RLIMIT_NOFILE, &files);
	times_us = calloc(TIMES_MAX, sizeof *times_us);
	door.sin_port = htons((uint16_t)atoi(words[2]));
	door.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	if (strcmp(words[1], "dns") == 0 && count > 5)
		ask_dns(words[3], (unsigned)atoi(words[4]), (unsigned)atoi(words[5]));
	else if (strcmp(words[1], "wait") == 0)
		wait_for_change(words[3], (unsigned)atoi(words[4]));
	else if (strcmp(words[1], "watch") == 0)
		watch_for_change(words[3], (unsigned)atoi(words[4]));
	else if (count > 5)
		ask_http(words[1], words[3], (unsigned)atoi(words[4]), (unsigned)atoi(words[5]));
	return 0;
}
