/*
 * Wings come and go.
 *
 * Closing a handle ends its session, for which the ensemble has to write something down.  The door
 * waits for nobody: threads of their own close the handles of wings that are not in use any more.
 */
#include "server/gateway/http/wings.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <xxhash.h>

#include "server/gateway/http/annex.h"
#include "server/gateway/http/internal.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"

#define PLACES     4096   /* a power of two */
#define SECRET_MS  600000 /* a secret is believed so long, unless it is taken back */
#define IDLE_MS    120000
#define CLOSERS    16  /* threads */
#define CLOSED_MAX 256 /* that wait for them, beyond which nobody new is let in */

/* Each has a connection, at both ends, and a loop: no more than half of all descriptors are for
 * them. */
#define FILES_EACH 12
#define WINGS_MIN  16

struct wings {
	unsigned count, most;
	uint64_t seed;
	struct door *busy;           /* a list */
	struct door *places[PLACES]; /* by digest */
	struct door *going;          /* a list: given to the threads at the end of the turn */
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	struct wing_list closing; /* what follows is the threads', too */
	unsigned closing_count;   /* until they are free */
	unsigned idle_threads, thread_count;
	pthread_t threads[CLOSERS];
	bool is_ending;
};

struct wings *
wings_new(void)
{
	struct wings *wings = check_calloc(1, sizeof *wings);
	struct rlimit files;

	wings->most = WINGS_MAX;
	if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur / FILES_EACH < WINGS_MAX)
		wings->most = (unsigned)(files.rlim_cur / FILES_EACH);
	if (wings->most < WINGS_MIN)
		wings->most = WINGS_MIN;
	wings->seed = clock_random(clock_real());
	TAILQ_INIT(&wings->closing);
	pthread_mutex_init(&wings->mutex, NULL);
	pthread_cond_init(&wings->changed, NULL);
	return wings;
}

/* ---- who it is for ---- */

bool
wings_has_secret(const struct gate_who *who)
{
	return who->password != NULL || who->token != NULL;
}

static bool
is_same(const char *a, const char *b)
{
	return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

/* "HOST:PORT" without the port: each connection has another one. */
static size_t
host_size(const char *source)
{
	const char *port = strrchr(source, ':');

	return port != NULL ? (size_t)(port - source) : strlen(source);
}

static bool
is_same_host(const char *a, const char *b)
{
	return host_size(a) == host_size(b) && memcmp(a, b, host_size(a)) == 0;
}

/* A secret counts where it came from: others who guess it have to wait, see
 * server/auth/guesses.h.  Tokens that nobody has will do until the ensemble is closed. */
static bool
is_for(const struct door *wing, const struct gate_who *who)
{
	const struct gate_who *own = &wing->gate.who;

	return gate_now_ms(&wing->gate) < wing->until_ms &&
	       wing->is_of_closed == atomic_load(wing->gate.options.is_closed) &&
	       is_same(own->user, who->user) && is_same(own->password, who->password) &&
	       is_same(own->token, who->token) && is_same(own->certificate, who->certificate) &&
	       (!wings_has_secret(who) || is_same_host(own->source, who->source));
}

static uint64_t
digest_of(const struct wings *wings, const struct gate_who *who)
{
	const char *const texts[] = {who->user, who->password, who->token, who->certificate};
	uint64_t digest = wings->seed;

	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		if (texts[i] != NULL)
			digest = XXH3_64bits_withSeed(texts[i], strlen(texts[i]), digest + i);
	if (wings_has_secret(who))
		digest = XXH3_64bits_withSeed(who->source, host_size(who->source), digest);
	return digest;
}

/* ---- threads that close ---- */

static void
free_text(const char *text)
{
	if (text != NULL)
		explicit_bzero((char *)text, strlen(text));
	free((char *)text);
}

/* Calls that are under way are answered first. */
static void
close_wing(struct door *wing)
{
	annexes_free(wing);
	offers_free(wing->offers);
	wing->offers = offers_new();
	gate_disconnect(&wing->gate);
	leases_end(wing);
	annexes_free(wing); /* the last callbacks may have started one */
}

static void
free_wing(struct door *wing)
{
	consul_tick(wing); /* frees what is over */
	offers_free(wing->offers);
	free_text(wing->gate.who.user);
	free_text(wing->gate.who.password);
	free_text(wing->gate.who.token);
	free_text(wing->gate.who.source);
	free_text(wing->gate.who.certificate);
	free(wing);
}

static void *
run(void *context)
{
	struct wings *wings = context;
	struct door *wing;

	pthread_setname_np(pthread_self(), "http-closing");
	pthread_mutex_lock(&wings->mutex);
	while (!wings->is_ending || !TAILQ_EMPTY(&wings->closing)) {
		wing = TAILQ_FIRST(&wings->closing);
		if (wing == NULL) {
			wings->idle_threads++;
			pthread_cond_wait(&wings->changed, &wings->mutex);
			wings->idle_threads--;
			continue;
		}
		TAILQ_REMOVE(&wings->closing, wing, order);
		pthread_mutex_unlock(&wings->mutex);
		close_wing(wing);
		free_wing(wing);
		pthread_mutex_lock(&wings->mutex);
		wings->closing_count--;
	}
	pthread_mutex_unlock(&wings->mutex);
	return NULL;
}

/* The mutex is held. */
static void
add_thread(struct wings *wings)
{
	if (wings->idle_threads == 0 && wings->thread_count < CLOSERS &&
	    pthread_create(&wings->threads[wings->thread_count], NULL, run, wings) == 0)
		wings->thread_count++;
}

static void
give_to_threads(struct door *door)
{
	struct wings *wings = door->wings;
	struct door *wing;

	if (wings->going == NULL)
		return;
	pthread_mutex_lock(&wings->mutex);
	while ((wing = wings->going) != NULL) {
		wings->going = wing->next_alike;
		gate_leave(&wing->gate);
		TAILQ_REMOVE(&door->wing_list, wing, order);
		TAILQ_INSERT_TAIL(&wings->closing, wing, order);
		wings->closing_count++;
		add_thread(wings);
	}
	pthread_cond_broadcast(&wings->changed);
	pthread_mutex_unlock(&wings->mutex);
}

static bool
are_behind(struct wings *wings)
{
	unsigned count;

	pthread_mutex_lock(&wings->mutex);
	count = wings->closing_count;
	pthread_mutex_unlock(&wings->mutex);
	return count >= CLOSED_MAX;
}

/* All that were given to them are free after it. */
static void
end_threads(struct wings *wings)
{
	struct door *wing;

	pthread_mutex_lock(&wings->mutex);
	wings->is_ending = true;
	pthread_cond_broadcast(&wings->changed);
	pthread_mutex_unlock(&wings->mutex);
	for (unsigned i = 0; i < wings->thread_count; i++)
		pthread_join(wings->threads[i], NULL);
	while ((wing = TAILQ_FIRST(&wings->closing)) != NULL) { /* there was no thread to be had */
		TAILQ_REMOVE(&wings->closing, wing, order);
		close_wing(wing);
		free_wing(wing);
	}
}

/* ---- coming and going ---- */

static bool
is_in_use(const struct door *wing)
{
	return wing->is_going || wing->served > 0 || wing->keepings != NULL || wing->held != NULL ||
	       wing->claims != NULL || annexes_are_busy(wing);
}

/* WING is not in use.  Its handle may be the one whose callback runs now, and somebody may be going
 * through the list: it stays there until the end of the turn. */
static void
let_go(struct door *door, struct door *wing)
{
	struct door **link = &door->wings->places[wing->digest % PLACES];

	while (*link != wing)
		link = &(*link)->next_alike;
	*link = wing->next_alike;
	wing->next_alike = door->wings->going;
	door->wings->going = wing;
	wing->is_going = true;
	door->wings->count--;
}

/* The first in the list was used last. */
static bool
make_room(struct door *door)
{
	struct door *wing = TAILQ_LAST(&door->wing_list, wing_list);

	if (are_behind(door->wings))
		return false;
	while (wing != NULL && is_in_use(wing))
		wing = TAILQ_PREV(wing, wing_list, order);
	if (wing != NULL)
		let_go(door, wing);
	return wing != NULL;
}

static char *
copy(const char *text)
{
	return text != NULL ? check_strdup(text) : NULL;
}

static struct door *
add_wing(struct door *door, const struct gate_who *who, uint64_t digest)
{
	struct door **place = &door->wings->places[digest % PLACES];
	struct door *wing = check_calloc(1, sizeof *wing);

	wing->whole = door;
	wing->own_gate = &door->gate;
	wing->gate = (struct gate){
		.options = door->gate.options,
		.kick = door->gate.kick,
		.whole = &door->gate,
		.who = {copy(who->user), copy(who->password), copy(who->token), copy(who->source),
	                copy(who->certificate)},
	};
	wing->tls = door->tls;
	wing->host = door->host;
	wing->offers = offers_new();
	wing->until_ms = wings_has_secret(who) ? door->gate.now_ms + SECRET_MS : UINT64_MAX;
	wing->is_of_closed = atomic_load(door->gate.options.is_closed);
	wing->digest = digest;
	wing->next_alike = *place;
	*place = wing;
	TAILQ_INSERT_HEAD(&door->wing_list, wing, order);
	door->wings->count++;
	return wing;
}

struct door *
wings_find(struct door *door, const struct gate_who *who)
{
	uint64_t digest = digest_of(door->wings, who);
	struct door *wing = door->wings->places[digest % PLACES];

	while (wing != NULL && !(wing->digest == digest && is_for(wing, who)))
		wing = wing->next_alike;
	if (wing == NULL && door->wings->count >= door->wings->most && !make_room(door))
		return NULL;
	if (wing == NULL)
		return add_wing(door, who, digest);
	TAILQ_REMOVE(&door->wing_list, wing, order);
	TAILQ_INSERT_HEAD(&door->wing_list, wing, order);
	return wing;
}

/* ---- time ---- */

void
wings_note_work(struct door *wing)
{
	struct wings *wings = door_whole(wing)->wings;

	if (wing->is_busy)
		return;
	wing->is_busy = true;
	wing->next_busy = wings->busy;
	wings->busy = wing;
}

void
wings_turn(struct door *door)
{
	struct door *wing = door->wings->busy;

	door->wings->busy = NULL;
	while (wing != NULL) {
		struct door *next = wing->next_busy;

		wing->is_busy = false;
		leases_turn(wing);
		annexes_collect(wing);
		if (wing->keepings != NULL || annexes_are_busy(wing))
			wings_note_work(wing);
		wing = next;
	}
	give_to_threads(door);
}

bool
wings_are_in_a_hurry(const struct door *door)
{
	const struct door *wing = door->wings->busy;

	while (wing != NULL && wing->keepings == NULL)
		wing = wing->next_busy;
	return wing != NULL;
}

void
wings_tick(struct door *door)
{
	struct door *wing = TAILQ_FIRST(&door->wing_list);

	while (wing != NULL && !door->wings->is_ending) {
		struct door *next = TAILQ_NEXT(wing, order);
		bool is_over = door->gate.now_ms >= wing->until_ms ||
		               door->gate.now_ms >= wing->used_ms + IDLE_MS;

		offers_tick(wing->offers, door->gate.now_ms);
		consul_tick(wing);
		locks_tick(wing);
		annexes_tick(wing);
		if (is_over && !is_in_use(wing))
			let_go(door, wing);
		wing = next;
	}
}

void
wings_end_waits(struct door *door)
{
	struct door *wing;

	TAILQ_FOREACH(wing, &door->wing_list, order)
	{
		atomic_store(&wing->gate.is_closing, true);
		consul_tick(wing);
		locks_tick(wing);
	}
}

/* Whoever still waits is answered by this thread. */
void
wings_close(struct door *door)
{
	struct door *wing;

	door->wings->busy = NULL; /* some of those in it are about to be freed */
	TAILQ_FOREACH(wing, &door->wing_list, order)
	{
		if (!is_in_use(wing))
			let_go(door, wing);
	}
	give_to_threads(door);
	TAILQ_FOREACH(wing, &door->wing_list, order)
	{
		close_wing(wing);
	}
	end_threads(door->wings);
}

void
wings_free(struct door *door)
{
	struct door *wing;

	while ((wing = TAILQ_FIRST(&door->wing_list)) != NULL) {
		TAILQ_REMOVE(&door->wing_list, wing, order);
		free_wing(wing);
	}
	pthread_mutex_destroy(&door->wings->mutex);
	pthread_cond_destroy(&door->wings->changed);
	free(door->wings);
	door->wings = NULL;
}
