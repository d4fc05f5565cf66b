/*
 * The head of an HTTP/1.x request, read strictly (RFC 9112).
 *
 * What two programs on the way could read differently is refused, since somebody
 * could hide a second request in it: a blank before the colon, a folded line, two
 * lengths, a length beside chunks, a number with a sign.  Pure: no I/O, no memory of its
 * own.
 */
#ifndef SERVER_GATEWAY_HTTP_HEAD_H
#define SERVER_GATEWAY_HTTP_HEAD_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define HEAD_SIZE_MAX   16384
#define HEAD_FIELDS_MAX 64

enum method {
	METHOD_GET = 1 << 0,
	METHOD_HEAD = 1 << 1,
	METHOD_PUT = 1 << 2,
	METHOD_POST = 1 << 3,
	METHOD_DELETE = 1 << 4,
	METHOD_OPTIONS = 1 << 5,
};

struct field {
	struct slice name;
	struct slice value; /* without blanks around it */
};

struct head {
	enum method method;
	struct slice target; /* "/path?query", as it came */
	struct slice host;   /* the authority of an absolute target, else Host; may be absent */
	bool is_last;        /* the connection ends with the answer */
	bool is_old;         /* HTTP/1.0 */
	bool has_chunks;
	bool wants_continue; /* before it sends the body */
	uint64_t body_size;  /* unless it comes in chunks */
	unsigned field_count;
	/* Offsets from `text`: slices would take 2 KiB for each request that waits. */
	const uint8_t *text;
	struct {
		uint16_t name, name_size, value, value_size;
	} fields[HEAD_FIELDS_MAX];
};

/* The size of the head at the start of BYTES, empty lines before it included; 0: it is not whole.
 * Of the first LOOKED bytes that is known already.  A line that ends without CR ends the head, so
 * that head_read() refuses it at once. */
size_t head_size(struct slice bytes, size_t looked);

/*
 * Read BYTES, a whole head.  0, or the status with which to refuse it, and in *WHY a static text.
 * Slices point into BYTES, whose size is at most HEAD_SIZE_MAX.
 */
unsigned head_read(struct slice bytes, struct head *head, const char **why);

/* The same for the head of a response.  Returns its status, or 0 if it is malformed. */
unsigned head_read_response(struct slice bytes, struct head *head);

/* Percent-decode TEXT in place; in parameters, '+' is a space.  Return false for a malformed
 * escape, or for %00, which would truncate the string. */
bool head_decode(char *text, bool is_parameter);

/* Likewise for the VALUE of the parameter NAME.  A "note" is the output of a check, and is never
 * refused: U+FFFD replaces %00, and a malformed escape stays as it is. */
bool head_decode_value(const char *name, char *value);

/* INDEX is below `field_count`. */
struct field head_field_at(const struct head *head, unsigned index);

/* The field called NAME, in any letter case; absent: there is none.  The first of several. */
struct slice head_field(const struct head *head, const char *name);

unsigned head_count(const struct head *head, const char *name);

const char *head_method_name(enum method method);

/* The same text, in any letter case? */
bool slice_is_word(struct slice slice, const char *word);

#endif
