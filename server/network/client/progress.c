/*
 * Writes PROGRESS frames.
 *
 * libsynod 0.6 does not know them.  It accepts any frame as a sign of life, but waits longer than a
 * few seconds for a response only while it holds 16 KiB of an incomplete frame.  So once a second
 * it gets a padded frame, whose last byte leaves with the next flush.
 */
#include "server/network/client/progress.h"

#include "server/network/greeting.h"
#include "shared/base/check.h"

#define PADDING_BYTES (20U << 10)
#define PADDING_MS    1000

bool
progress_needs_padding(struct slice software)
{
	return greeting_is_libsynod(software, 6, 6);
}

/* The executor writes responses and events, and must not do so between the two parts of a frame. */
static bool
is_padding_due(const struct client *client, uint64_t now_ms)
{
	return client->upload.needs_padding && now_ms >= client->upload.padded_ms + PADDING_MS &&
	       client->in_progress == 0 && !client->is_watching;
}

void
progress_send(struct client *client, uint64_t now_ms)
{
	static const uint8_t padding[PADDING_BYTES];
	bool is_padded = is_padding_due(client, now_ms);
	struct buffer out = BUFFER_EMPTY;
	size_t begin = frame_begin(&out, FRAME_PROGRESS);

	pack_array(&out, is_padded ? 1 : 0);
	if (is_padded)
		pack_binary(&out, (struct slice){padding, sizeof padding});
	frame_end(&out, begin);
	CHECK(!out.failed);
	connection_write(client->connection, (struct slice){out.bytes, out.size - is_padded});
	connection_flush(client->connection);
	if (is_padded) {
		connection_write(client->connection, (struct slice){out.bytes + out.size - 1, 1});
		client->upload.padded_ms = now_ms;
	}
	buffer_fini(&out);
}
