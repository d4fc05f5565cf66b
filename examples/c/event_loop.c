/*
 * A single-threaded epoll server that never blocks on the ensemble.
 *
 *     ./event_loop alice &  ./event_loop bob &
 *
 * Each process registers as a worker and campaigns.  The leader sends tasks to the workers that its
 * resolver picks.  A worker performs a task by writing its name under a lock.  On SIGTERM or SIGINT
 * a process drains, gives everything up, and exits.
 */
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <synod/discovery.h>

#define SERVICE  "example-loop"
#define DRAIN_MS 1000

/* Callbacks run inside synod_dispatch(), so this needs no mutex. */
struct server {
	const char *name;
	int tasks, timer, signals; /* descriptors */
	struct synod *synod;
	struct synod_service *service;
	struct synod_resolver *workers;
	struct synod_candidate *candidate;
	struct synod_hook *drain;
	struct synod_lock *lock; /* NULL: no task is in progress */
	uint64_t term;           /* the token of the latest term */
	bool is_draining, is_done;
};

static void
must(bool is_ok, const char *what)
{
	if (is_ok)
		return;
	fprintf(stderr, "cannot %s\n", what);
	exit(1);
}

/* ---- a worker: lock, write, release ---- */

/* In a callback, releasing does not wait for the response. */
static void
end_task(struct server *server)
{
	struct synod_lock *lock = server->lock;

	server->lock = NULL;
	synod_lock_release(lock, 0);
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct server *server = context;

	printf("%s: task: %s\n", server->name, synod_error_name(result->error));
	end_task(server);
}

static void
on_acquired(void *context, struct synod_lock *lock, int error)
{
	struct server *server = context;
	struct synod_write_options fenced = {.call = {.done = on_written, .context = server}};

	if (error == SYNOD_OK) {
		fenced.guard = synod_lock_guard(lock); /* the write fails if the lock is lost */
		error = synod_put(server->synod, "/example/loop/last", server->name,
		                  strlen(server->name), &fenced, NULL);
	}
	if (error != SYNOD_OK && lock != NULL)
		end_task(server);
}

/* This example drops the tasks that arrive during another. */
static void
receive_task(struct server *server)
{
	const struct synod_lock_options options = {.on_acquired = on_acquired, .context = server};
	char task[16];

	if (recv(server->tasks, task, sizeof task, 0) > 0 && server->lock == NULL)
		synod_lock_acquire(server->synod, "/example/loop/lock", &options, &server->lock);
}

/* ---- the leader: look up a worker ---- */

static void
on_elected(void *context, struct synod_candidate *candidate, const struct synod_term *term)
{
	struct server *server = context;

	(void)candidate;
	server->term = term->token;
	printf("%s leads\n", server->name);
}

static void
send_task(struct server *server)
{
	struct sockaddr_in to = {.sin_family = AF_INET};
	struct synod_pick pick;
	uint64_t ticks;
	ssize_t sent;

	if (read(server->timer, &ticks, sizeof ticks) < 0 ||
	    synod_candidate_remaining_ms(server->candidate, server->term) == 0 ||
	    synod_resolver_pick(server->workers, NULL, &pick) != SYNOD_OK)
		return;
	to.sin_port = htons((uint16_t)pick.instance->port);
	inet_pton(AF_INET, pick.instance->address, &to.sin_addr);
	sent = sendto(server->tasks, "task", 4, 0, (struct sockaddr *)&to, sizeof to);
	synod_pick_done(&pick, sent > 0 ? SYNOD_SUCCEEDED : SYNOD_FAILED);
}

/* ---- shutting down: drain, and then give everything up in a callback ---- */

static void
start_draining(struct server *server)
{
	struct signalfd_siginfo info;

	if (read(server->signals, &info, sizeof info) < 0 || server->is_draining)
		return;
	server->is_draining = true;
	synod_service_set_health(server->service, SYNOD_DRAINING);
	synod_hook_after(server->drain, DRAIN_MS);
}

/* Outside a callback, these calls would wait for their responses. */
static void
on_drained(void *context)
{
	struct server *server = context;

	synod_service_deregister(server->service, 0);
	synod_candidate_close(server->candidate, 0);
	synod_resolver_close(server->workers);
	end_task(server);
	server->is_done = true;
}

/* ---- starting ---- */

static void
on_status(void *context, struct synod_service *service, enum synod_service_status status, int error)
{
	const struct server *server = context;

	(void)service;
	if (status == SYNOD_SERVICE_REGISTERED)
		printf("%s is registered\n", server->name);
	else if (error != SYNOD_OK)
		printf("%s is not registered: %s\n", server->name, synod_error_text(error));
}

/* Return the port for tasks. */
static unsigned
open_descriptors(struct server *server)
{
	const struct itimerspec tick = {{.tv_nsec = 100000000}, {.tv_nsec = 100000000}};
	struct sockaddr_in local = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	socklen_t size = sizeof local;
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGTERM);
	sigaddset(&signals, SIGINT);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	server->signals = signalfd(-1, &signals, SFD_NONBLOCK);
	server->timer = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK);
	server->tasks = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
	must(server->signals >= 0 && server->timer >= 0 && server->tasks >= 0, "open descriptors");
	must(timerfd_settime(server->timer, 0, &tick, NULL) == 0, "start the timer");
	must(bind(server->tasks, (struct sockaddr *)&local, size) == 0 &&
	             getsockname(server->tasks, (struct sockaddr *)&local, &size) == 0,
	     "bind a port");
	return ntohs(local.sin_port);
}

/* Each of these calls returns at once, also while the ensemble is down. */
static void
join(struct server *server, unsigned port)
{
	const struct synod_options options = {.own_loop = true};
	const struct synod_service_options worker = {
		.instance = {.id = server->name, .address = "127.0.0.1", .port = port},
		.on_status = on_status,
		.context = server};
	const struct synod_candidate_options campaign = {.on_elected = on_elected,
	                                                 .context = server};
	const struct synod_hook_options drain = {.on_time = on_drained, .context = server};

	must(synod_open(&options, &server->synod) == SYNOD_OK, "open a handle");
	must(synod_service_register(server->synod, SERVICE, &worker, &server->service) == SYNOD_OK,
	     "register");
	must(synod_resolver_open(server->synod, SERVICE, NULL, &server->workers) == SYNOD_OK,
	     "open a resolver");
	must(synod_candidate_open(server->synod, "/example/loop/leader", server->name,
	                          strlen(server->name), &campaign, &server->candidate) == SYNOD_OK,
	     "campaign");
	must(synod_hook_add(server->synod, &drain, &server->drain) == SYNOD_OK, "add a hook");
}

static void
watch(int epoll, int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};

	must(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0, "watch a descriptor");
}

int
main(int argc, char **argv)
{
	struct server server = {.name = argc > 1 ? argv[1] : "worker"};
	int epoll = epoll_create1(0);
	struct epoll_event event;

	setvbuf(stdout, NULL, _IOLBF, 0);
	join(&server, open_descriptors(&server));
	watch(epoll, synod_fd(server.synod));
	watch(epoll, server.tasks);
	watch(epoll, server.timer);
	watch(epoll, server.signals);
	printf("%s is serving\n", server.name);
	while (!server.is_done) {
		if (epoll_wait(epoll, &event, 1, -1) < 1)
			continue;
		if (event.data.fd == server.tasks)
			receive_task(&server);
		else if (event.data.fd == server.timer)
			send_task(&server);
		else if (event.data.fd == server.signals)
			start_draining(&server);
		else
			synod_dispatch(server.synod);
	}
	/* The only call that waits: for the end of the session, and for about a second at most. */
	synod_close(server.synod);
	printf("%s has stopped\n", server.name);
	return 0;
}
