/* A namespace with watches, and connections that record their events as text. */
#ifndef TESTS_UNIT_WATCH_LISTENING_H
#define TESTS_UNIT_WATCH_LISTENING_H

#include "server/watch/watches.h"
#include "shared/protocol/acl.h"
#include "shared/protocol/path_watch.h"
#include "tests/support/sink.h"
#include "tests/unit/namespace/rules.h"

#define PEERS 3

struct peer {
	struct sink sink; /* first */
	struct transport_ops ops;
	struct client client;
	bool is_closed;
	struct buffer text;
	unsigned item_count, more_count;
};

struct bench {
	struct fixture fixture;
	struct flusher flusher;
	struct watches *watches;
	struct peer peers[PEERS];
	struct buffer result;
};

static inline void
peer_close(struct stream *stream)
{
	((struct peer *)stream)->is_closed = true;
}

static inline void
peer_address(struct stream *stream, char *text, size_t size)
{
	(void)stream;
	snprintf(text, size, "peer");
}

static inline int
bench_set_up(void **state)
{
	struct bench *bench = check_calloc(1, sizeof *bench);

	fixture_open(&bench->fixture);
	bench->watches = watches_new(&bench->flusher, NULL, 0);
	for (struct peer *peer = bench->peers; peer < bench->peers + PEERS; peer++) {
		sink_init(&peer->sink);
		peer->ops = *peer->sink.base.ops;
		peer->ops.close = peer_close;
		peer->ops.peer_address = peer_address;
		peer->sink.base.ops = &peer->ops;
		peer->client.identities = identities_new();
	}
	*state = bench;
	return 0;
}

static inline int
bench_tear_down(void **state)
{
	struct bench *bench = *state;

	watches_free(bench->watches);
	flusher_flush(&bench->flusher);
	for (struct peer *peer = bench->peers; peer < bench->peers + PEERS; peer++) {
		sink_fini(&peer->sink);
		identities_release(peer->client.identities);
		buffer_fini(&peer->text);
	}
	fixture_close(&bench->fixture);
	buffer_fini(&bench->result);
	free(bench);
	return 0;
}

#define BENCH_TEST(name) cmocka_unit_test_setup_teardown(name, bench_set_up, bench_tear_down)

/* ---- writes ---- */

/* Publish the command that has just ended with ERROR, which must be SYNOD_OK. */
static inline void
publish(struct bench *bench, int error)
{
	struct fixture *fixture = &bench->fixture;

	assert_int_equal(error, SYNOD_OK);
	fixture->acknowledged = fixture->seq;
	assert_int_equal(watches_publish(bench->watches, fixture->namespace, fixture->slot, true),
	                 SYNOD_OK);
}

static inline void
put_node(struct bench *bench, const char *path, const char *data)
{
	publish(bench, put(&bench->fixture, path, data));
}

static inline void
delete_tree(struct bench *bench, const char *path)
{
	publish(bench, write_node(&bench->fixture, OP_DELETE, OP_RECURSIVE, path, NULL));
}

/* Anyone may do all but read, which takes the address 10.0.0.1. */
#define SECRET_ACL "world:anyone:cdwa,ip:10.0.0.1:r"
#define OPEN_ACL   "world:anyone:cdrwa"

/* OP is CREATE or SET_ACL. */
static inline void
write_acl(struct bench *bench, uint8_t op, const char *path, const char *text)
{
	struct operation operation = {.op = op, .path = slice_of(path)};
	struct buffer acl = BUFFER_EMPTY;

	assert_null(acl_parse(&acl, slice_of(text)));
	operation.acl = buffer_slice(&acl);
	if (op == OP_CREATE) {
		operation.flags = OP_WITH_ACL;
		operation.data = slice_of("secret");
	}
	publish(bench, write_operation(&bench->fixture, &operation, NULL));
	buffer_fini(&acl);
}

static inline void
add_secret_identity(struct peer *peer)
{
	const struct acl_identity identity = {slice_of(ACL_IP), slice_of("10.0.0.1")};

	assert_true(identities_add(peer->client.identities, &identity));
}

/* ---- events ---- */

static inline struct pending
pending_of(struct peer *peer, uint8_t op, const struct buffer *body)
{
	return (struct pending){.op = op,
	                        .client = &peer->client,
	                        .connection = peer->sink.connection,
	                        .body = body->bytes,
	                        .body_size = body->size};
}

/* Returns the error. */
static inline int
start_watch(struct bench *bench, unsigned peer, struct watch_request request)
{
	struct buffer body = BUFFER_EMPTY;
	struct pending pending;
	uint64_t revision;
	int error;

	watch_request_encode(&body, &request);
	pending = pending_of(&bench->peers[peer], OP_WATCH, &body);
	pending.session = bench->fixture.session;
	buffer_clear(&bench->result);
	assert_int_equal(watches_start(bench->watches, bench->fixture.namespace, &pending, &error,
	                               &revision, &bench->result),
	                 SYNOD_OK);
	watches_begin(bench->watches);
	buffer_fini(&body);
	return error;
}

/* Append " WORD PATH", and "=DATA" if there is any. */
static inline void
record(struct peer *peer, const char *word, struct slice path, struct slice data)
{
	buffer_append(&peer->text, " ", peer->text.size > 0);
	buffer_append(&peer->text, word, strlen(word));
	buffer_append(&peer->text, path.bytes, path.size);
	buffer_append(&peer->text, "=", data.bytes != NULL);
	buffer_append(&peer->text, data.bytes, data.size);
	peer->item_count++;
}

static inline void
record_item(struct peer *peer, struct event *event)
{
	static const char *const types[] = {"", "+", "-", "~", "*", "!"};
	static const char *const kinds[] = {"", "+", "~", "-", "granted", "acl"};
	struct notification notification;
	struct state_item item;
	struct change change;

	if (event->kind == EVENT_NOTIFY) {
		notification_decode(&event->items, &notification);
		record(peer, types[notification.type], notification.path, absent());
	} else if (event->kind == EVENT_CHANGES) {
		change_decode(&event->items, &change);
		record(peer, kinds[change.kind], change.path, change.data);
	} else {
		state_item_decode(&event->items, &item);
		record(peer, "", item.path, item.data);
	}
	assert_false(event->items.failed);
}

/*
 * Return the events since the last call: + created, - deleted, ~ changed, * children changed and
 * ! denied, each before its path; or "state" and its nodes; or the error that ends a watch.
 */
static inline const char *
heard(struct bench *bench, struct peer *peer)
{
	struct frame frame;

	while (watches_want_to_catch_up(bench->watches, bench->fixture.slot))
		assert_int_equal(watches_catch_up(bench->watches, bench->fixture.namespace),
		                 SYNOD_OK);
	flusher_flush(&bench->flusher);
	buffer_clear(&peer->text);
	peer->item_count = peer->more_count = 0;
	while (sink_frame(&peer->sink, &frame)) {
		struct event event;

		assert_int_equal(event_decode(frame.body, &event), SYNOD_OK);
		peer->more_count += event.more;
		if (event.kind == EVENT_STATE || event.kind == EVENT_END)
			record(peer, event.kind == EVENT_END ? error_name(event.error) : "state",
			       absent(), absent());
		for (uint32_t i = 0; i < event.item_count && event.kind != EVENT_END; i++)
			record_item(peer, &event);
	}
	buffer_append(&peer->text, "", 1);
	return (const char *)peer->text.bytes;
}

#define assert_heard(bench, index, text)                                                           \
	assert_string_equal(heard(bench, &(bench)->peers[index]), text)

#endif
