/*
 * A single-threaded load generator for any server of ZooKeeper's protocol: `make bench-zookeeper`.
 *
 *     zookeeper PORT,... write|read|mixed SECONDS OUTSTANDING CONNECTIONS
 *     zookeeper PORT,... sessions COUNT
 *
 * The first form sets or gets 256-byte values of 1,000 nodes; "mixed" alternates the two on every
 * connection.  It prints requests per second, p50 and p99 in microseconds, and the number of
 * requests.  The second form opens all sessions at once, and prints the milliseconds until the last
 * one is open.  Any error or response out of order ends the program with status 1.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "shared/base/error.h"
#include "shared/zookeeper/jute.h"

#define NODES           1000
#define VALUE_SIZE      256
#define PORTS_MAX       16
#define CONNECTIONS_MAX 10000
#define WINDOW          256 /* the most outstanding requests of one connection */
#define SAMPLES_MAX     (16U << 20)
#define READ_SIZE       65536
#define SILENCE_MS      30000

enum phase {
	CONNECTING,
	CREATING,
	WRITING,
	READING,
	MIXING,
	CLOSING
};

struct connection {
	int fd;
	struct buffer in, out;
	uint32_t sent, received; /* requests, and so also their last xids */
	uint64_t sent_us[WINDOW];
};

static struct {
	struct connection *connections;
	unsigned count;
	int poller;
	enum phase phase;
	unsigned outstanding;
	unsigned created;
	uint64_t end_us; /* of the measurement */
	uint32_t *samples_us;
	size_t sample_count;
	uint32_t random;
} load;

static _Noreturn void
die(const char *why)
{
	fprintf(stderr, "zookeeper load: %s\n", why);
	exit(1);
}

static uint64_t
now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static unsigned
number_of(const char *text, unsigned long most)
{
	char *end;
	unsigned long number = strtoul(text, &end, 10);

	if (*end != '\0' || number == 0 || number > most)
		die("an argument is not a number in its range");
	return (unsigned)number;
}

/* ---- requests ---- */

static void
write_path(struct buffer *out, unsigned node)
{
	char path[32];

	snprintf(path, sizeof path, "/bench-%u", node);
	jute_write_bytes(out, slice_of(path));
}

static void
write_record(struct buffer *out, int opcode)
{
	static const uint8_t value[VALUE_SIZE];

	load.random = load.random * 1664525 + 1013904223;
	write_path(out, opcode == ZK_OP_CREATE ? load.created++ : (load.random >> 8) % NODES);
	if (opcode == ZK_OP_GET_DATA) {
		jute_write_bool(out, false);
		return;
	}
	jute_write_bytes(out, (struct slice){value, sizeof value});
	if (opcode == ZK_OP_SET_DATA) {
		jute_write_int(out, -1);
		return;
	}
	jute_write_int(out, 1);
	jute_write_acl(out, &(struct zk_acl){ZK_PERMIT_ALL, slice_of("world"), slice_of("anyone")});
	jute_write_int(out, ZK_PERSISTENT);
}

static int
next_opcode(const struct connection *connection)
{
	if (load.phase == CLOSING)
		return ZK_OP_CLOSE_SESSION;
	if (load.phase == CREATING)
		return ZK_OP_CREATE;
	if (load.phase == WRITING || (load.phase == MIXING && connection->sent % 2 == 0))
		return ZK_OP_SET_DATA;
	return ZK_OP_GET_DATA;
}

static void
add_request(struct connection *connection, uint64_t time_us)
{
	int opcode = next_opcode(connection);
	size_t begin = jute_packet_begin(&connection->out);

	connection->sent_us[++connection->sent % WINDOW] = time_us;
	jute_write_int(&connection->out, (int32_t)connection->sent);
	jute_write_int(&connection->out, opcode);
	if (opcode != ZK_OP_CLOSE_SESSION)
		write_record(&connection->out, opcode);
	jute_packet_end(&connection->out, begin);
	load.outstanding++;
}

static void
flush(struct connection *connection)
{
	struct buffer *out = &connection->out;

	if (out->failed || (out->size > 0 && send(connection->fd, out->bytes, out->size,
	                                          MSG_NOSIGNAL) != (ssize_t)out->size))
		die("cannot send");
	buffer_clear(out);
}

/* ---- responses ---- */

static void
on_handshake(struct jute_reader *reader)
{
	jute_read_int(reader);
	if (jute_read_int(reader) <= 0)
		die("the server has refused a session");
}

static void
on_response(struct connection *connection, struct jute_reader *reader, uint64_t time_us)
{
	int32_t xid = jute_read_int(reader), error;

	jute_read_long(reader);
	error = jute_read_int(reader);
	if (xid != (int32_t)++connection->received)
		die("a response is out of order");
	if (error != ZK_OK && !(error == ZK_NODE_EXISTS && load.phase == CREATING))
		die(zk_error_text(error));
	if (load.phase == CREATING && load.created < NODES)
		add_request(connection, time_us);
	if (load.phase == CLOSING)
		close(connection->fd);
	if (time_us >= load.end_us || load.phase == CLOSING)
		return;
	if (load.sample_count == SAMPLES_MAX)
		die("too many samples: use a shorter run");
	load.samples_us[load.sample_count++] =
		(uint32_t)(time_us - connection->sent_us[connection->received % WINDOW]);
	add_request(connection, time_us);
}

static void
receive(struct connection *connection)
{
	static uint8_t bytes[READ_SIZE];
	ssize_t size = recv(connection->fd, bytes, sizeof bytes, 0);
	uint64_t time_us = now_us();
	struct slice rest, body;
	size_t used;

	if (size <= 0)
		die("the server has closed a connection");
	buffer_append(&connection->in, bytes, (size_t)size);
	rest = buffer_slice(&connection->in);
	while (jute_packet_parse(rest, READ_SIZE, &body, &used) == SYNOD_OK) {
		struct jute_reader reader = jute_reader_of(body);

		load.outstanding--;
		if (load.phase == CONNECTING)
			on_handshake(&reader);
		else
			on_response(connection, &reader, time_us);
		rest = (struct slice){rest.bytes + used, rest.size - used};
	}
	buffer_consume(&connection->in, connection->in.size - rest.size);
	flush(connection);
}

static void
await_responses(void)
{
	struct epoll_event events[64];

	while (load.outstanding > 0) {
		int count = epoll_wait(load.poller, events, 64, SILENCE_MS);

		if (count == 0 || (count < 0 && errno != EINTR))
			die("the server does not respond");
		for (int i = 0; i < count; i++)
			receive(events[i].data.ptr);
	}
}

/* ---- phases ---- */

static void
connect_to(struct connection *connection, unsigned port)
{
	static const uint8_t password[16];
	struct sockaddr_in server = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};
	size_t begin = jute_packet_begin(&connection->out);
	int yes = 1;

	server.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	connection->fd = socket(AF_INET, SOCK_STREAM, 0);
	if (connection->fd < 0 ||
	    connect(connection->fd, (struct sockaddr *)&server, sizeof server) != 0 ||
	    setsockopt(connection->fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) != 0 ||
	    epoll_ctl(load.poller, EPOLL_CTL_ADD, connection->fd, &event) != 0)
		die(strerror(errno));
	jute_write_int(&connection->out, 0);
	jute_write_long(&connection->out, 0);
	jute_write_int(&connection->out, SILENCE_MS);
	jute_write_long(&connection->out, 0);
	jute_write_bytes(&connection->out, (struct slice){password, sizeof password});
	jute_packet_end(&connection->out, begin);
	flush(connection);
	load.outstanding++;
}

static void
open_sessions(char *port_list, unsigned count)
{
	unsigned ports[PORTS_MAX], port_count = 0;

	while (port_list != NULL && port_count < PORTS_MAX)
		ports[port_count++] = number_of(strsep(&port_list, ","), UINT16_MAX);
	load.count = count;
	load.connections = calloc(count, sizeof *load.connections);
	load.poller = epoll_create1(0);
	if (load.connections == NULL || load.poller < 0 || port_count == 0)
		die("cannot start");
	for (unsigned i = 0; i < count; i++)
		connect_to(&load.connections[i], ports[i % port_count]);
	await_responses();
}

/* Spread OUTSTANDING requests over the connections, and run until no more follow them. */
static void
run_phase(enum phase phase, unsigned outstanding)
{
	uint64_t time_us = now_us();

	load.phase = phase;
	for (unsigned i = 0; i < outstanding; i++)
		add_request(&load.connections[i % load.count], time_us);
	for (unsigned i = 0; i < load.count; i++)
		flush(&load.connections[i]);
	await_responses();
}

static int
compare_samples(const void *a, const void *b)
{
	uint32_t first = *(const uint32_t *)a, second = *(const uint32_t *)b;

	return (first > second) - (first < second);
}

static void
measure(enum phase phase, unsigned seconds, unsigned outstanding)
{
	load.samples_us = malloc(SAMPLES_MAX * sizeof *load.samples_us);
	if (load.samples_us == NULL)
		die("out of memory");
	run_phase(CREATING, load.count);
	/* One more write on each connection brings its server up to date with the other ones. */
	run_phase(WRITING, load.count);
	load.end_us = now_us() + seconds * UINT64_C(1000000);
	run_phase(phase, outstanding);
	if (load.sample_count == 0)
		die("no response arrived in time");
	qsort(load.samples_us, load.sample_count, sizeof *load.samples_us, compare_samples);
	printf("%zu %" PRIu32 " %" PRIu32 " %zu\n", load.sample_count / seconds,
	       load.samples_us[load.sample_count / 2],
	       load.samples_us[load.sample_count * 99 / 100], load.sample_count);
}

static enum phase
phase_of(const char *word)
{
	if (strcmp(word, "write") == 0)
		return WRITING;
	if (strcmp(word, "read") == 0)
		return READING;
	if (strcmp(word, "mixed") != 0)
		die("the workload must be write, read or mixed");
	return MIXING;
}

int
main(int argc, char **argv)
{
	uint64_t start_us = now_us();

	if (argc == 4 && strcmp(argv[2], "sessions") == 0) {
		open_sessions(argv[1], number_of(argv[3], CONNECTIONS_MAX));
		printf("%" PRIu64 "\n", (now_us() - start_us) / 1000);
	} else if (argc == 6) {
		open_sessions(argv[1], number_of(argv[5], NODES));
		measure(phase_of(argv[2]), number_of(argv[3], 3600),
		        number_of(argv[4], (unsigned long)load.count * WINDOW));
	} else {
		die("usage: see the top of tests/bench/zookeeper.c");
	}
	run_phase(CLOSING, load.count);
	return 0;
}
