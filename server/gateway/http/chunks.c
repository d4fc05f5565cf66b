/* Takes the chunks of a body together. */
#include "server/gateway/http/chunks.h"

/* Extensions and trailers are read and forgotten. */
#define EXTRA_MAX 4096

static int
digit_of(uint8_t c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c |= 0x20;
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* A size may have any number of digits (RFC 9112, 7.1).  One that overflows is too large. */
static void
add_digit(struct chunks *chunks, unsigned digit)
{
	chunks->digits++;
	chunks->left = chunks->left < UINT64_MAX / 16 ? chunks->left * 16 + digit : UINT64_MAX;
}

/* A character of "SIZE; extension". */
static void
on_size(struct chunks *chunks, uint8_t c)
{
	int digit = digit_of(c);

	if (chunks->is_in_extension)
		return;
	if ((c == ';' || c == ' ' || c == '\t') && chunks->digits > 0)
		chunks->is_in_extension = true;
	else if (digit < 0)
		chunks->state = CHUNKS_BROKEN;
	else
		add_digit(chunks, (unsigned)digit);
}

static void
on_line_end(struct chunks *chunks)
{
	bool is_empty = chunks->line == 0;

	chunks->line = 0;
	chunks->has_return = false;
	if (chunks->state == CHUNKS_DATA_END)
		*chunks = (struct chunks){.state = CHUNKS_SIZE};
	else if (chunks->state == CHUNKS_TRAILER)
		chunks->state = is_empty ? CHUNKS_DONE : CHUNKS_TRAILER;
	else if (chunks->digits == 0)
		chunks->state = CHUNKS_BROKEN;
	else
		chunks->state = chunks->left > 0 ? CHUNKS_DATA : CHUNKS_TRAILER;
}

/* Lines end with CR and LF, and neither stands alone: others might see another end there. */
static void
on_line(struct chunks *chunks, uint8_t c)
{
	if (++chunks->extra > EXTRA_MAX || chunks->has_return != (c == '\n')) {
		chunks->state = CHUNKS_BROKEN;
	} else if (c == '\n') {
		on_line_end(chunks);
	} else if (c == '\r') {
		chunks->has_return = true;
	} else if (chunks->state == CHUNKS_DATA_END) {
		chunks->state = CHUNKS_BROKEN;
	} else {
		chunks->line++;
		if (chunks->state == CHUNKS_SIZE)
			on_size(chunks, c);
	}
}

size_t
chunks_read(struct chunks *chunks, struct slice bytes, struct buffer *body, size_t most)
{
	size_t used = 0;

	while (used < bytes.size && chunks->state < CHUNKS_DONE) {
		size_t size = bytes.size - used;

		if (chunks->state != CHUNKS_DATA) {
			on_line(chunks, bytes.bytes[used++]);
			continue;
		}
		if (chunks->left > most - body->size)
			break;
		size = size < chunks->left ? size : (size_t)chunks->left;
		buffer_append(body, bytes.bytes + used, size);
		used += size;
		chunks->left -= size;
		if (chunks->left == 0)
			chunks->state = CHUNKS_DATA_END;
	}
	return used;
}
