/* Collects the notifications of one revision for each connection, and writes them as events. */
#include "server/base/log.h"
#include "server/watch/path_table.h"
#include "shared/base/check.h"

/* A longer run of notifications is split into several events. */
#define ITEMS_SIZE_MAX (64U << 10)

void
path_output_close(struct path_watcher *watcher, const char *why)
{
	struct stream *stream = watcher->connection->stream;
	char address[64];

	if (watcher->is_closed)
		return;
	watcher->is_closed = true;
	stream->ops->peer_address(stream, address, sizeof address);
	log_info("closing a connection that would miss watch events: %s address=%s watches=%llu",
	         why, address, (unsigned long long)watcher->count);
	stream_close(stream);
}

void
path_watches_close_all(struct path_watches *watches, const char *why)
{
	for (struct path_watcher *watcher = LIST_FIRST(&watches->connected); watcher != NULL;
	     watcher = LIST_NEXT(watcher, link))
		if (watcher->count > 0 || watcher->has_output)
			path_output_close(watcher, why);
	path_suspects_forget_all(watches);
}

static void
write_event(struct path_watches *watches, struct path_watcher *watcher, uint64_t revision,
            bool more)
{
	struct buffer *frame = &watches->frame;
	size_t begin;

	buffer_clear(frame);
	begin = frame_begin(frame, FRAME_EVENT);
	event_encode_head(frame, 0, EVENT_NOTIFY, revision, more);
	pack_array(frame, watcher->item_count);
	buffer_append(frame, watcher->items.bytes, watcher->items.size);
	pack_bool(frame, false);
	frame_end(frame, begin);
	CHECK(!frame->failed);
	connection_write(watcher->connection, buffer_slice(frame));
	flusher_touch(watches->flusher, watcher->connection);
	buffer_clear(&watcher->items);
	watcher->item_count = 0;
}

void
path_output_add(struct path_watches *watches, struct path_watcher *watcher, uint64_t revision,
                const struct notification *notification)
{
	/* A later response must not suggest to the client that nothing has changed. */
	if (admission_end(watcher->admission) != NULL) {
		path_output_close(watcher, "its login has ended");
		return;
	}
	if (!watcher->has_output) {
		watcher->has_output = true;
		watcher->next_output = watches->output;
		watches->output = watcher;
	}
	if (watcher->items.size >= ITEMS_SIZE_MAX)
		write_event(watches, watcher, revision, true);
	notification_encode(&watcher->items, notification);
	CHECK(!watcher->items.failed);
	watcher->item_count++;
}

void
path_output_finish(struct path_watches *watches, uint64_t revision)
{
	while (watches->output != NULL) {
		struct path_watcher *watcher = watches->output;

		watches->output = watcher->next_output;
		watcher->has_output = false;
		if (!watcher->is_closed)
			write_event(watches, watcher, revision, false);
		buffer_fini(&watcher->items);
		watcher->item_count = 0;
	}
}
