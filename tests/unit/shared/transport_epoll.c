/* What only the transport on epoll promises: names, reasons, forks, and an end without remains. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "shared/base/descriptor.h"
#include "shared/base/error.h"
#include "shared/net/poller.h"
#include "shared/net/transport.h"

#define PATIENCE_MS 20000

static struct transport *transport;

#define wait_until(condition)                                                                      \
	do {                                                                                       \
		for (unsigned i_ = 0; !(condition) && i_ < PATIENCE_MS; i_++)                      \
			usleep(1000);                                                              \
		assert_true(condition);                                                            \
	} while (0)

/* ---- one end of a stream ---- */

struct end {
	struct stream *stream;
	atomic_uint open_count, close_count;
	atomic_int error;
	atomic_size_t size;
};

static void
on_open(void *context)
{
	struct end *end = context;

	atomic_fetch_add(&end->open_count, 1);
	stream_receive(end->stream);
}

static void
on_data(void *context, struct slice bytes)
{
	struct end *end = context;

	atomic_fetch_add(&end->size, bytes.size);
	stream_receive(end->stream);
}

static void
on_close(void *context, int error)
{
	struct end *end = context;

	atomic_store(&end->error, error);
	atomic_fetch_add(&end->close_count, 1);
}

static const struct stream_handler end_handler = {on_open, on_data, on_close};

static void
dial(struct end *end, const char *address)
{
	assert_int_equal(
		transport->ops->dial(transport, address, 5000, &end_handler, end, &end->stream),
		SYNOD_OK);
}

static void
assert_closes_because(const char *address, const char *why)
{
	struct end end = {0};
	char reason[100];

	dial(&end, address);
	wait_until(atomic_load(&end.close_count) == 1);
	transport->ops->reason(end.stream, reason, sizeof reason);
	assert_string_equal(reason, why);
	assert_int_equal(atomic_load(&end.error), SYNOD_IO);
	stream_release(end.stream);
}

/* A socket at HOST, with PORT or, if that is 0, one that the system chooses. */
static int
listen_at(const char *host, unsigned *port, int backlog)
{
	struct sockaddr_in local = {.sin_family = AF_INET, .sin_port = htons((uint16_t)*port)};
	socklen_t size = sizeof local;
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	inet_pton(AF_INET, host, &local.sin_addr);
	assert_int_equal(bind(fd, (struct sockaddr *)&local, sizeof local), 0);
	assert_int_equal(listen(fd, backlog), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&local, &size), 0);
	*port = ntohs(local.sin_port);
	return fd;
}

/* ---- dialling ---- */

struct late_dial {
	struct end end;
	char address[64];
};

/* Runs in the poller, which therefore gets the deadline's event before the socket's. */
static void
dial_and_block(void *context)
{
	struct late_dial *late = context;

	transport->ops->dial(transport, late->address, 1, &end_handler, &late->end,
	                     &late->end.stream);
	usleep(20000);
}

static void
a_connected_socket_does_not_time_out_in_a_busy_poller(void **state)
{
	struct late_dial late = {0};
	struct timer *timer = transport->ops->timer_new(transport, dial_and_block, &late);
	unsigned port = 0;
	int listener = listen_at("127.0.0.1", &port, 8);

	(void)state;
	snprintf(late.address, sizeof late.address, "127.0.0.1:%u", port);
	transport->ops->timer_set(timer, 0);
	wait_until(late.end.open_count + late.end.close_count > 0);
	stream_close(late.end.stream);
	wait_until(late.end.close_count == 1);
	stream_release(late.end.stream);
	transport->ops->timer_free(timer);
	close(listener);
	assert_int_equal(late.end.open_count, 1);
	assert_int_equal(late.end.error, SYNOD_CLOSED);
}

static void
says_that_an_interface_is_not_there(void **state)
{
	(void)state;
	assert_closes_because("[fe80::1%nope]:7400", "this host has no such network interface");
}

static void
says_that_a_connection_was_refused(void **state)
{
	unsigned port = 0;
	char address[64];

	(void)state;
	close(listen_at("127.0.0.1", &port, 1));
	snprintf(address, sizeof address, "127.0.0.1:%u", port);
	assert_closes_because(address, "connection refused");
}

/* For this process alone; false without the right to. */
static bool
replace_hosts(const char *text)
{
	char path[] = "/tmp/synod-hosts.XXXXXX";
	int fd = mkstemp(path);
	bool is_mounted;

	assert_int_equal(write(fd, text, strlen(text)), strlen(text));
	close(fd);
	is_mounted = unshare(CLONE_NEWNS) == 0 &&
	             mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
	             mount(path, "/etc/hosts", NULL, MS_BIND, NULL) == 0;
	unlink(path);
	return is_mounted;
}

static void
reaches_a_name_whose_first_address_is_dead(void **state)
{
	enum {
		FILLERS = 4
	};
	struct transport *before = transport;
	unsigned port = 0;
	/* Choose the port on 127.0.0.1, where concurrent tests occupy many. */
	int alive = listen_at("127.0.0.1", &port, 8);
	int dead = listen_at("127.0.0.2", &port, 0);
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
	int fillers[FILLERS];
	struct end end = {0};
	char address[64];

	(void)state;
	/* The one that never accepts: with its queue full, the system drops what comes. */
	inet_pton(AF_INET, "127.0.0.2", &to.sin_addr);
	for (unsigned i = 0; i < FILLERS; i++) {
		fillers[i] = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
		connect(fillers[i], (struct sockaddr *)&to, sizeof to);
	}
	if (!replace_hosts("# here\n127.0.0.2 other two-homes\n127.0.0.1\tTWO-homes # there\n"))
		skip();
	transport = transport_epoll_new(true); /* threads made before see the other file */
	snprintf(address, sizeof address, "two-homes:%u", port);
	dial(&end, address);
	wait_until(atomic_load(&end.open_count) + atomic_load(&end.close_count) > 0);
	assert_int_equal(atomic_load(&end.open_count), 1);
	transport->ops->peer_address(end.stream, address, sizeof address);
	assert_non_null(strstr(address, "127.0.0.1:"));
	stream_close(end.stream);
	wait_until(atomic_load(&end.close_count) == 1);
	stream_release(end.stream);
	transport->ops->free(transport);
	transport = before;
	for (unsigned i = 0; i < FILLERS; i++)
		close(fillers[i]);
	close(dead);
	close(alive);
}

/* ---- out of descriptors ---- */

static atomic_uint accepted_count, refused_count, unheard_count;

static void
on_accept(void *context, struct stream *stream)
{
	(void)context;
	atomic_fetch_add(&accepted_count, 1);
	stream_release(stream);
}

static void
on_unheard(void *context)
{
	(void)context;
	atomic_fetch_add(&unheard_count, 1);
}

static struct slice
on_no_room(void *context)
{
	(void)context;
	atomic_fetch_add(&refused_count, 1);
	return slice_of("no room");
}

/* The first test of all: descriptors that others closed would be room. */
static void
tells_those_who_find_no_descriptor(void **state)
{
	static const struct listener_handler handler = {
		.on_accept = on_accept, .on_close = on_unheard, .on_no_room = on_no_room};
	struct sockaddr_in to = {.sin_family = AF_INET};
	struct rlimit before, none;
	struct listener *listener;
	int silent[300], fds[3];

	(void)state;
	assert_int_equal(
		transport->ops->listen(transport, "127.0.0.1:0", &handler, NULL, &listener),
		SYNOD_OK);
	to.sin_port =
		htons((uint16_t)atoi(strrchr(transport->ops->listener_address(listener), ':') + 1));
	to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	for (unsigned i = 0; i < 300; i++)
		silent[i] = socket(AF_INET, SOCK_STREAM, 0);
	for (unsigned i = 0; i < 3; i++)
		fds[i] = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
	none = before;
	none.rlim_cur = (rlim_t)fds[2] + 1;
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
	/* These never close, and must not delay the others for minutes. */
	for (unsigned i = 0; i < 300; i++)
		assert_int_equal(connect(silent[i], (struct sockaddr *)&to, sizeof to), 0);
	wait_until(atomic_load(&refused_count) == 300);
	for (unsigned i = 0; i < 2; i++) {
		char words[16] = "";

		assert_int_equal(connect(fds[i], (struct sockaddr *)&to, sizeof to), 0);
		assert_int_equal(recv(fds[i], words, sizeof words - 1, MSG_WAITALL), 7);
		assert_string_equal(words, "no room");
		shutdown(fds[i], SHUT_RDWR);
	}
	assert_int_equal(atomic_load(&accepted_count), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
	assert_int_equal(connect(fds[2], (struct sockaddr *)&to, sizeof to), 0);
	wait_until(atomic_load(&accepted_count) == 1);
	transport->ops->listener_close(listener);
	wait_until(atomic_load(&unheard_count) == 1);
	assert_int_equal(atomic_load(&refused_count), 302);
	for (unsigned i = 0; i < 300; i++)
		close(silent[i]);
	for (unsigned i = 0; i < 3; i++)
		close(fds[i]);
}

static atomic_int next_accept_error;

/* Replaces the C library's function, because no test can make the kernel report these errors. */
int
accept4(int fd, __SOCKADDR_ARG address, socklen_t *restrict size, int flags)
{
	errno = atomic_exchange(&next_accept_error, 0);
	return errno != 0 ? -1 : (int)syscall(SYS_accept4, fd, address.__sockaddr__, size, flags);
}

static void
a_network_error_of_accept_turns_no_client_away(void **state)
{
	static const struct listener_handler handler = {
		.on_accept = on_accept, .on_close = on_unheard, .on_no_room = on_no_room};
	struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM, 0);
	struct listener *listener;

	(void)state;
	accepted_count = refused_count = unheard_count = 0;
	assert_int_equal(
		transport->ops->listen(transport, "127.0.0.1:0", &handler, nullptr, &listener),
		SYNOD_OK);
	to.sin_port =
		htons((uint16_t)atoi(strrchr(transport->ops->listener_address(listener), ':') + 1));
	next_accept_error = ENETDOWN;
	assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof to), 0);
	wait_until(accepted_count + refused_count == 1);
	close(fd);
	transport->ops->listener_close(listener);
	wait_until(unheard_count == 1);
	assert_int_equal(next_accept_error, 0);
	assert_int_equal(refused_count, 0);
}

/* ---- fork ---- */

static void
a_forked_child_keeps_no_connection_open(void **state)
{
	unsigned port = 0, generation = process_generation();
	int listener = listen_at("127.0.0.1", &port, 8), hold[2], fd;
	struct end end = {0};
	char address[64], byte = 0;
	pid_t child;

	(void)state;
	snprintf(address, sizeof address, "127.0.0.1:%u", port);
	dial(&end, address);
	fd = accept(listener, NULL, NULL);
	wait_until(atomic_load(&end.open_count) == 1);
	assert_int_equal(pipe(hold), 0);
	child = fork();
	if (child == 0) {
		close(hold[1]);
		(void)!read(hold[0], &byte, 1); /* as long as the parent likes */
		_exit(process_generation() == generation);
	}
	assert_int_equal(send(fd, "x", 1, 0), 1);
	wait_until(atomic_load(&end.size) == 1); /* the parent's goes on */
	stream_close(end.stream);
	wait_until(atomic_load(&end.close_count) == 1);
	assert_int_equal(recv(fd, &byte, 1, 0), 0); /* although the child lives */
	stream_release(end.stream);
	close(hold[0]);
	close(hold[1]);
	assert_int_equal(waitpid(child, &fd, 0), child);
	assert_int_equal(fd, 0);
	assert_int_equal(process_generation(), generation);
	close(listener);
}

/* ---- sending ---- */

/* The socket takes only a part of the first write, and the second must stay behind the rest. */
static void
large_writes_leave_without_a_copy_and_in_order(void **state)
{
	static uint8_t sent[12 << 20], received[sizeof sent];
	const size_t first_size = sizeof sent - (1 << 20);
	size_t early_size;
	unsigned port = 0;
	int listener = listen_at("127.0.0.1", &port, 8), fd;
	struct end end = {0};
	char address[64];

	(void)state;
	for (size_t i = 0; i < sizeof sent; i++)
		sent[i] = (uint8_t)(i % 251);
	snprintf(address, sizeof address, "127.0.0.1:%u", port);
	dial(&end, address);
	fd = accept(listener, NULL, NULL);
	wait_until(atomic_load(&end.open_count) == 1);
	stream_write(end.stream, (struct slice){sent, first_size});
	early_size = first_size - transport->ops->pending(end.stream);
	assert_true(early_size > 0);
	assert_int_equal(recv(fd, received, early_size, MSG_WAITALL), early_size);
	stream_write(end.stream, (struct slice){sent + first_size, sizeof sent - first_size});
	stream_flush(end.stream);
	assert_int_equal(recv(fd, received + early_size, sizeof sent - early_size, MSG_WAITALL),
	                 sizeof sent - early_size);
	assert_int_equal(memcmp(sent, received, sizeof sent), 0);
	stream_close(end.stream);
	wait_until(atomic_load(&end.close_count) == 1);
	stream_release(end.stream);
	close(fd);
	close(listener);
}

static void
keep_data(void *context, struct slice bytes)
{
	((struct end *)context)->size += bytes.size;
}

static void
reports_input_until_the_reader_has_finished_with_it(void **state)
{
	static const struct stream_handler handler = {on_open, keep_data, on_close};
	struct transport *manual = transport_epoll_new(false);
	struct poller *poller = transport_poller(manual);
	unsigned port = 0;
	int listener = listen_at("127.0.0.1", &port, 8), fd;
	struct end end = {0};
	char address[64];

	(void)state;
	snprintf(address, sizeof address, "127.0.0.1:%u", port);
	assert_int_equal(
		manual->ops->dial(manual, address, PATIENCE_MS, &handler, &end, &end.stream),
		SYNOD_OK);
	wait_until((poller_turn(poller), end.open_count == 1));
	fd = accept(listener, NULL, NULL);
	assert_false(stream_has_input(end.stream));
	assert_int_equal(send(fd, "x", 1, 0), 1);
	wait_until(stream_has_input(end.stream));
	wait_until((poller_turn(poller), end.size == 1));
	assert_true(stream_has_input(end.stream));
	stream_receive(end.stream);
	assert_false(stream_has_input(end.stream));
	stream_close(end.stream);
	stream_release(end.stream);
	manual->ops->free(manual);
	close(fd);
	close(listener);
}

/* ---- the end ---- */

static unsigned
count_entries(const char *path)
{
	DIR *directory = opendir(path);
	unsigned count = 0;

	while (readdir(directory) != NULL)
		count++;
	closedir(directory);
	return count;
}

static void
leaves_neither_threads_nor_descriptors(void **state)
{
	unsigned threads = count_entries("/proc/self/task"), fds = count_entries("/proc/self/fd");

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		struct transport *other = transport_epoll_new(i == 0);

		assert_int_equal(count_entries("/proc/self/task"), threads + (i == 0));
		other->ops->free(other);
		/* The system lists a thread that was joined for a moment longer. */
		wait_until(count_entries("/proc/self/task") == threads);
		assert_int_equal(count_entries("/proc/self/fd"), fds);
	}
}

static int
make_transport(void **state)
{
	(void)state;
	transport = transport_epoll_new(true);
	return transport == NULL;
}

static int
free_transport(void **state)
{
	(void)state;
	transport->ops->free(transport);
	return 0;
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(tells_those_who_find_no_descriptor),
		cmocka_unit_test(a_network_error_of_accept_turns_no_client_away),
		cmocka_unit_test(says_that_an_interface_is_not_there),
		cmocka_unit_test(says_that_a_connection_was_refused),
		cmocka_unit_test(a_connected_socket_does_not_time_out_in_a_busy_poller),
		cmocka_unit_test(a_forked_child_keeps_no_connection_open),
		cmocka_unit_test(large_writes_leave_without_a_copy_and_in_order),
		cmocka_unit_test(reports_input_until_the_reader_has_finished_with_it),
		cmocka_unit_test(leaves_neither_threads_nor_descriptors),
		cmocka_unit_test(reaches_a_name_whose_first_address_is_dead),
	};

	alarm(120);
	return cmocka_run_group_tests(tests, make_transport, free_transport);
}
