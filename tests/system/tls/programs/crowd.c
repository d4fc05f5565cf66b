/*
 * A thousand clients in one process, each with a session: none of them ends with the member that it
 * was connected to.
 *
 * The program prints a line when all sessions are open, and checks them when its standard input
 * ends.
 */
#include <pthread.h>

#include "tests/support/program.h"

#define CLIENTS 1000

/* Concurrent writes share their commits, and a thousand sequential ones take many seconds. */
#define THREADS 20

/* One thread of this process does the TLS handshakes of all clients that reconnect.  They take
 * about a second of CPU time, which a loaded machine may not provide within the default timeout. */
#define SESSION_TIMEOUT_MS 120000

struct client {
	struct synod *synod;
	uint64_t session;
	char path[32];
};

static struct client clients[CLIENTS];
static void (*step)(struct client *client);
static unsigned expired_count;

static void
on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	(void)context;
	(void)remaining_ms;
	if (state == SYNOD_EXPIRED)
		__atomic_add_fetch(&expired_count, 1, __ATOMIC_RELAXED);
}

static void
open_client(struct client *client)
{
	const struct synod_write_options mine = {.kind = SYNOD_EPHEMERAL, .make_parents = true};
	const struct synod_options options = {
		.session_timeout_ms = SESSION_TIMEOUT_MS,
		.call_timeout_ms = SESSION_TIMEOUT_MS,
		.on_state = on_state,
	};

	snprintf(client->path, sizeof client->path, "/crowd/%u", (unsigned)(client - clients));
	MUST_DO(synod_open(&options, &client->synod));
	MUST_DO(synod_put(client->synod, client->path, "", 0, &mine, NULL));
	client->session = synod_session_id(client->synod);
	MUST(client->session != 0);
}

static void
check_client(struct client *client)
{
	MUST_DO(synod_put(client->synod, client->path, "again", 5, NULL, NULL));
	MUST(synod_session_id(client->synod) == client->session);
}

static void
close_client(struct client *client)
{
	synod_close(client->synod);
}

static void *
run_step(void *first)
{
	for (size_t i = (size_t)((struct client *)first - clients); i < CLIENTS; i += THREADS)
		step(&clients[i]);
	return NULL;
}

static void
for_each_client(void (*function)(struct client *client))
{
	pthread_t threads[THREADS];

	step = function;
	for (unsigned i = 0; i < THREADS; i++)
		MUST(pthread_create(&threads[i], NULL, run_step, &clients[i]) == 0);
	for (unsigned i = 0; i < THREADS; i++)
		MUST(pthread_join(threads[i], NULL) == 0);
}

int
main(void)
{
	for_each_client(open_client);
	puts("open");
	fflush(stdout);
	while (getchar() != EOF)
		continue;
	for_each_client(check_client);
	MUST(__atomic_load_n(&expired_count, __ATOMIC_RELAXED) == 0);
	for_each_client(close_client);
	return 0;
}
