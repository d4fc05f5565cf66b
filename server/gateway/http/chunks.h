/* A body that comes in chunks (RFC 9112, 7.1).  Pure. */
#ifndef SERVER_GATEWAY_HTTP_CHUNKS_H
#define SERVER_GATEWAY_HTTP_CHUNKS_H

#include <stdbool.h>

#include "shared/base/buffer.h"

/* All zero at the beginning. */
struct chunks {
	enum {
		CHUNKS_SIZE, /* a line with the size of the next one */
		CHUNKS_DATA,
		CHUNKS_DATA_END, /* CR and LF behind it */
		CHUNKS_TRAILER,  /* lines, which say nothing to us, up to an empty one */
		CHUNKS_DONE,
		CHUNKS_BROKEN,
	} state;
	uint64_t left;  /* of the chunk */
	unsigned extra; /* bytes that were no data, since the last chunk */
	unsigned line;  /* of them in the present line */
	unsigned digits;
	bool is_in_extension;
	bool has_return; /* the line has had its CR */
};

/* Append what is data in BYTES to BODY.  Returns how many bytes are used: all, unless the state is
 * DONE or BROKEN, or BODY would exceed MOST bytes: then it stops before the
 * chunk. */
size_t chunks_read(struct chunks *chunks, struct slice bytes, struct buffer *body, size_t most);

#endif
