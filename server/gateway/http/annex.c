/* Takes orders for large answers, and carries them out one by one. */
#include "server/gateway/http/annex.h"

#include <stdlib.h>

#include "server/gateway/http/internal.h"
#include "server/gateway/http/wings.h"
#include "shared/base/check.h"

#define TICK_MS 1000

/* A thread without orders goes after a while. */
static const struct {
	const char *name;
	unsigned idle_ms;
} threads[] = {
	[ANNEX_LARGE] = {"http-large", 90000},     /* Prometheus comes once a minute */
	[ANNEX_ERRANDS] = {"http-errands", 20000}, /* thousands may ask now and then */
};

struct order {
	struct order *next;
	struct exchange *exchange; /* (door) */
	void (*function)(struct exchange *exchange);
	atomic_bool is_unwanted; /* nobody waits any more */

	/* (thread) */
	struct exchange stand_in;
	bool is_done;
	int error;
	char *why;
	unsigned status;
	const char *type;
	struct buffer text;
};

struct annex {
	struct door door;     /* (thread) that its exchanges are at */
	struct gate own_gate; /* (thread) a part of its gate */
	enum annex_kind kind;
	struct gate *asker;
	pthread_mutex_t mutex;
	struct order *open, **open_end; /* with the mutex */
	struct order *done;
	size_t count;        /* (door) */
	uint64_t used_ms;    /* (door) */
	bool has_thread;     /* (door) */
	atomic_bool is_over; /* the thread has done everything */
};

/* ---- on the thread ---- */

void
order_answer(struct exchange *exchange, unsigned status, const char *type, struct buffer *text)
{
	struct order *order = exchange->order;

	if (order->is_done) {
		buffer_fini(text);
		return;
	}
	order->status = status;
	order->type = type;
	order->text = *text;
	order->is_done = true;
	*text = BUFFER_EMPTY;
}

void
order_fail(struct exchange *exchange, int error, const char *why)
{
	struct order *order = exchange->order;

	if (order->is_done)
		return;
	order->error = error;
	order->why = why != NULL ? check_strdup(why) : NULL;
	order->is_done = true;
}

static void
turn(struct annex *annex)
{
	struct door *door = &annex->door;

	gate_turn(&door->gate, TICK_MS);
	if (door->gate.now_ms < door->ticked_ms + TICK_MS)
		return;
	door->ticked_ms = door->gate.now_ms;
	offers_tick(door->offers, door->gate.now_ms);
}

/* What would wait for longer than a call takes ends when nobody wants it. */
static void
carry_out(struct annex *annex, struct order *order)
{
	struct gate *gate = &annex->door.gate;
	struct exchange *exchange = &order->stand_in;

	if (atomic_load(&order->is_unwanted)) {
		order_fail(exchange, SYNOD_CANCELLED, NULL);
		return;
	}
	synod_trace_use(exchange->trace.text);
	order->function(exchange);
	synod_trace_use(NULL);
	while (!order->is_done) {
		turn(annex);
		if (!order->is_done && exchange->on_gone != NULL &&
		    (atomic_load(&order->is_unwanted) || atomic_load(&gate->is_closing)))
			exchange->on_gone(exchange);
	}
}

static struct order *
take(struct annex *annex)
{
	struct order *order;

	pthread_mutex_lock(&annex->mutex);
	order = annex->open;
	if (order != NULL)
		annex->open = order->next;
	if (annex->open == NULL)
		annex->open_end = &annex->open;
	pthread_mutex_unlock(&annex->mutex);
	return order;
}

static void
hand_back(struct annex *annex, struct order *order)
{
	pthread_mutex_lock(&annex->mutex);
	order->next = annex->done;
	annex->done = order;
	pthread_mutex_unlock(&annex->mutex);
	gate_wake(annex->asker);
}

static void *
run(void *context)
{
	struct annex *annex = context;
	struct gate *gate = &annex->door.gate;

	pthread_setname_np(pthread_self(), threads[annex->kind].name);
	annex->door.offers = offers_new();
	annex->own_gate =
		(struct gate){.options = gate->options, .kick = gate->kick, .whole = gate};
	annex->door.own_gate = &annex->own_gate;
	while (!atomic_load(&gate->is_closing)) {
		struct order *order = take(annex);

		if (order == NULL) {
			turn(annex);
			continue;
		}
		carry_out(annex, order);
		hand_back(annex, order);
	}
	offers_free(annex->door.offers);
	gate_disconnect(gate);
	gate_disconnect(&annex->own_gate);
	atomic_store(&annex->is_over, true);
	return NULL;
}

/* ---- at the door ---- */

static void
end_thread(struct annex *annex)
{
	if (!annex->has_thread)
		return;
	gate_stop(&annex->door.gate);
	gate_fini(&annex->door.gate);
	annex->has_thread = false;
}

/* For the first order, or after a while without one.  False: the system has no more threads, or
 * descriptors. */
static bool
has_thread(struct annex *annex)
{
	struct gate *gate = &annex->door.gate;

	if (annex->has_thread && !atomic_load(&gate->is_closing))
		return true;
	end_thread(annex);
	atomic_store(&annex->is_over, false);
	if (gate_init(gate, &annex->asker->options, false) == SYNOD_OK) {
		gate->who = annex->asker->who;
		annex->has_thread = gate_start(gate, run, annex) == SYNOD_OK;
	}
	if (!annex->has_thread)
		gate_fini(gate);
	return annex->has_thread;
}

static struct annex *
annex_new(struct door *wing, enum annex_kind kind)
{
	struct annex *annex = check_calloc(1, sizeof *annex);

	annex->kind = kind;
	pthread_mutex_init(&annex->mutex, NULL);
	annex->open_end = &annex->open;
	annex->asker = &wing->gate;
	annex->door.whole = door_whole(wing);
	return annex;
}

/* The exchange stays until the thread has done with it. */
static void
on_gone(struct exchange *exchange)
{
	struct order *order = exchange->work;

	if (exchange->alike != NULL)
		return;
	atomic_store(&order->is_unwanted, true);
	gate_wake(&order->stand_in.door->gate);
}

static struct order *
order_new(struct annex *annex, struct exchange *exchange,
          void (*function)(struct exchange *exchange))
{
	struct order *order = check_calloc(1, sizeof *order);
	struct exchange *stand_in = &order->stand_in;

	order->exchange = exchange;
	order->function = function;
	*stand_in = *exchange;
	stand_in->order = order;
	stand_in->door = &annex->door;
	stand_in->visitor = NULL;
	stand_in->alike = NULL;
	stand_in->tally = NULL;
	stand_in->fields = BUFFER_EMPTY;
	stand_in->work = NULL;
	stand_in->on_gone = NULL;
	return order;
}

static void
give_order(struct exchange *exchange, enum annex_kind kind,
           void (*function)(struct exchange *exchange))
{
	struct door *wing = exchange->door;
	struct annex *annex = wing->annexes[kind];
	struct order *order;

	if (annex == NULL)
		annex = wing->annexes[kind] = annex_new(wing, kind);
	if (annex->count == ANNEX_ORDERS_MAX || !has_thread(annex)) {
		exchange_fail(exchange, SYNOD_BUSY, NULL);
		return;
	}
	order = order_new(annex, exchange, function);
	exchange->work = order;
	exchange->on_gone = on_gone;
	annex->count++;
	annex->used_ms = gate_now_ms(&wing->gate);
	wings_note_work(wing);
	pthread_mutex_lock(&annex->mutex);
	*annex->open_end = order;
	annex->open_end = &order->next;
	pthread_mutex_unlock(&annex->mutex);
	gate_wake(&annex->door.gate);
}

void
annex_send(struct exchange *exchange, void (*function)(struct exchange *exchange))
{
	give_order(exchange, ANNEX_LARGE, function);
}

void
annex_send_errand(struct exchange *exchange, void (*function)(struct exchange *exchange))
{
	give_order(exchange, ANNEX_ERRANDS, function);
}

static void
finish(struct order *order)
{
	struct exchange *exchange = order->exchange;
	struct buffer *fields = &order->stand_in.fields;

	exchange->on_gone = NULL;
	exchange->work = NULL;
	exchange->told = order->stand_in.told;
	if (order->error != SYNOD_OK) {
		exchange_fail(exchange, order->error, order->why);
	} else {
		buffer_append(&exchange->fields, fields->bytes, fields->size);
		exchange_answer_text(exchange, order->status, order->type, &order->text);
	}
	buffer_fini(fields);
	buffer_fini(&order->text);
	free(order->why);
	free(order);
}

static void
collect(struct annex *annex)
{
	struct order *order;

	pthread_mutex_lock(&annex->mutex);
	order = annex->done;
	annex->done = NULL;
	pthread_mutex_unlock(&annex->mutex);
	while (order != NULL) {
		struct order *next = order->next;

		annex->count--;
		finish(order);
		order = next;
	}
}

/* Closing its handle may take long: nobody waits for the thread before it has. */
static void
tick(struct annex *annex)
{
	struct gate *gate = &annex->door.gate;

	if (atomic_load(&annex->is_over)) {
		end_thread(annex);
	} else if (annex->has_thread && annex->count == 0 &&
	           gate_now_ms(annex->asker) >= annex->used_ms + threads[annex->kind].idle_ms) {
		atomic_store(&gate->is_closing, true);
		gate_wake(gate);
	}
}

static void
annex_free(struct annex *annex)
{
	struct order *order;

	end_thread(annex);
	while ((order = take(annex)) != NULL) {
		order->error = SYNOD_CLOSED;
		finish(order);
	}
	collect(annex);
	pthread_mutex_destroy(&annex->mutex);
	free(annex);
}

/* ---- both of them ---- */

bool
annexes_are_busy(const struct door *wing)
{
	for (unsigned kind = 0; kind < ANNEX_KINDS; kind++)
		if (wing->annexes[kind] != NULL && wing->annexes[kind]->count > 0)
			return true;
	return false;
}

void
annexes_collect(struct door *wing)
{
	for (unsigned kind = 0; kind < ANNEX_KINDS; kind++)
		if (wing->annexes[kind] != NULL)
			collect(wing->annexes[kind]);
}

void
annexes_tick(struct door *wing)
{
	for (unsigned kind = 0; kind < ANNEX_KINDS; kind++)
		if (wing->annexes[kind] != NULL)
			tick(wing->annexes[kind]);
}

void
annexes_free(struct door *wing)
{
	for (unsigned kind = 0; kind < ANNEX_KINDS; kind++) {
		if (wing->annexes[kind] != NULL)
			annex_free(wing->annexes[kind]);
		wing->annexes[kind] = NULL;
	}
}
